/* handover - the plan that gives all replicas of a draining broker to one successor. Pure.
 *
 * The successor takes the draining broker's position in each replica list, so preferred leaders are kept and
 * a second handover in the opposite direction restores the original assignment. No other replica moves.
 *
 * A partition that was created while both brokers existed may have a replica on each. Its replica goes to any
 * other broker instead. If the partition has more replicas than `replicas_max`, no such broker exists, and
 * the replica is dropped. */
#ifndef KLAMM_AGENT_REBALANCE_HANDOVER_H
#define KLAMM_AGENT_REBALANCE_HANDOVER_H

#include "agent/rebalance/plan.h"

struct handover {
    int32_t successor;    /* a broker ID; 0: the rebalance is not a handover */
    int32_t replicas_max; /* the number of permanent brokers in the cluster */
};

/* `ret` lives in `a`, and has no shares. ERR_INVALID unless exactly one broker of `in` drains. */
err_t handover_plan(const struct rebalance_input *in, const struct handover *h, struct arena *a,
                    struct rebalance_plan *ret, struct why *reterr);

#endif
