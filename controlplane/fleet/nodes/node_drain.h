/* node_drain - keeps a node's administrative state and events in step with the drain engine. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NODES_NODE_DRAIN_H
#define KLAMM_CONTROLPLANE_FLEET_NODES_NODE_DRAIN_H

#include "controlplane/fleet/act.h"

/* Cordons the node and starts the drain, in the open transaction. The arguments are those of drain_start. */
void node_drain_start(const struct act *a, const struct node *n, const json_t *moves, int64_t rate_bytes);

/* Records the end of every drain that has ended. An error means that the store is broken. */
err_t node_drain_follow(struct store *s, const struct node *n, struct why *reterr);

#endif
