/* logging - checks the destination of a cluster's broker logs (loggingInfo). */
#ifndef KLAMM_CONTROLPLANE_MSK_LOGGING_H
#define KLAMM_CONTROLPLANE_MSK_LOGGING_H

#include "controlplane/call/call.h"

/* If `spec` names a log group that the cluster does not deliver to yet, refuses the call unless the caller
 * has logs:CreateLogDelivery on the group, the group exists, and the agents can deliver logs. `cluster` is
 * NULL for a new cluster. `spec` may be NULL.
 *
 * The same applies to a new bucket or prefix, which klammd must be able to write to. Until that has been
 * tested, the call is refused provisionally (object_check in call.h). */
void logging_check_destination(struct call *c, const json_t *spec, struct cluster *cluster);
/* The same for the new and the old logDelivery of a replicator. Either may be NULL. */
void logging_check_replicator(struct call *c, const json_t *log_delivery, const json_t *old);

#endif
