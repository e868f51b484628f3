/* target - chooses the node that receives a broker or controller of a drained node.
 *
 * A broker and its temporary broker share one broker's load, so the target needs vCPUs and memory for one.
 * Replicas exist twice while they are copied between the two, so it needs storage for one volume plus the
 * broker's data, or for two volumes if the node allocates logical volumes. */
#ifndef KLAMM_CONTROLPLANE_FLEET_DRAIN_TARGET_H
#define KLAMM_CONTROLPLANE_FLEET_DRAIN_TARGET_H

#include "controlplane/fleet/act.h"
#include "controlplane/placement/placement.h"

/* Why the node's agent cannot take part in a drain, to follow "is"; NULL if it can. */
const char *target_agent_problem(const struct node *n);

/* Checks the agents of all nodes that host a process of `c`. ERR_CONFLICT names the first unfit node. */
err_t target_check_agents(struct store *s, const struct cluster *c, struct why *reterr);

/* Returns the input of placement for processes of `c` that leave `source`. The caller frees its `nodes`. */
struct placement target_placement(const struct act *a, const struct cluster *c, const char *source);

/* Chooses a node for `p` and counts `p` there. For a broker, `ret` also has a free address for the temporary
 * broker. ERR_CONFLICT: there is no such node, and `reterr` says what each node of the zone lacks; or the
 * cluster's KMS key is not enabled. An encrypted volume moves only to a node that can encrypt. */
err_t target_choose(const struct act *a, struct placement *placement, const struct process *p,
                    struct placed *ret, struct why *reterr);

#endif
