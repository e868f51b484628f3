/* asking - decides whether an agent can be reached, and which broker receives an ask.
 *
 * asking.c also defines fleet_node_connected, fleet_can_ask and fleet_is_too_old of fleet/agents.h. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NODES_ASKING_H
#define KLAMM_CONTROLPLANE_FLEET_NODES_ASKING_H

#include "controlplane/fleet/agents.h"

/* True if the node's agent has a poll open, or has just received a response and will poll again. */
bool asking_can_reach(const struct node *n);
/* Returns NULL if no broker can be asked. Prefers a broker whose replicas are in sync. */
struct process *asking_choose_broker(struct fleet *f, struct cluster *c, const struct ask *a);

#endif
