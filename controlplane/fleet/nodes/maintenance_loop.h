/* maintenance_loop - takes the steps of every node's maintenance, as part of the reconcile loop.
 *
 * Each stop is preceded by its own check of the guard. While the guard fails or the node's agent is
 * disconnected, the maintenance waits and its record gives the reason. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NODES_MAINTENANCE_LOOP_H
#define KLAMM_CONTROLPLANE_FLEET_NODES_MAINTENANCE_LOOP_H

#include "controlplane/store/store.h"

struct fleet;

/* `ret_again_ms`: call again after this time; 0 if only an event requires it. An error means that the store
 * is broken. */
err_t maintenance_advance(struct fleet *f, const struct node *n, int64_t *ret_again_ms, struct why *reterr);
/* Abandons the checks in progress. Call this before the fleet's asks are freed. */
void maintenance_loop_done(struct fleet *f);

#endif
