/* operation - carries out the decisions of move.h for one cluster, each in one transaction. */
#ifndef KLAMM_CONTROLPLANE_FLEET_DRAIN_OPERATION_H
#define KLAMM_CONTROLPLANE_FLEET_DRAIN_OPERATION_H

#include "controlplane/fleet/act.h"

/* In the open transaction. `c` is ACTIVE, and becomes UPDATING. */
struct operation *drain_operation_begin(const struct act *a, struct cluster *c, const char *node,
                                        int64_t rate_bytes);

/* Takes all steps that are possible now. An error means that the store is broken. */
err_t drain_operation_advance(const struct act *a, struct cluster *c, struct operation *o,
                              struct why *reterr);

/* Writes what the operation is doing or waiting for to `ret`. Returns the process that is being moved, and
 * its target node in `ret_to`; NULL between two processes. */
const struct process *drain_operation_describe(struct store *s, const struct cluster *c,
                                               const struct operation *o, const char **ret_to,
                                               struct why *ret);

#endif
