/* replicator_check - has a node examine the clusters of a new or an existing replicator, and responds with
 * {node, findings} (api/replicator/check.h). Nothing is stored.
 *
 * The caller needs all permissions for creating that replicator. The query parameters are timeoutSeconds and
 * onlyFilters. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_REPLICATOR_CHECK_H
#define KLAMM_CONTROLPLANE_ADMIN_REPLICATOR_CHECK_H

#include "controlplane/call/call.h"

/* The body is that of CreateReplicator. Without serviceExecutionRoleArn, the check acts as the caller, who
 * must be allowed to create and pass the role of `klamm replicator create`. */
void rest_klamm_check_new_replicator(struct call *c);
/* The body is empty, or that of an UpdateReplicationInfo whose result is checked. */
void rest_klamm_check_replicator(struct call *c);

#endif
