/* throttle - the replication throttle (KIP-73) for the replicas that a higher replication factor adds.
 *
 * It uses the same topic and broker properties as a rebalance. A broker's rate that a rebalance or an
 * administrator has set is obeyed, and never changed or removed. The rates set here are recognized by their
 * lowest bits, so any agent can remove them without a record of its own.
 *
 * klammd repeats the operation throttle-replicas until the copies are complete. Each run restores a missing
 * throttle, and the last one removes it (controlplane/fleet/replicas/throttles.h). */
#ifndef KLAMM_AGENT_ADMIN_THROTTLE_H
#define KLAMM_AGENT_ADMIN_THROTTLE_H

#include "agent/admin/work.h"
#include "common/buf.h"

/* Values of a topic's {leader,follower}.replication.throttled.replicas. */
struct throttled_replicas {
    struct buf leaders, followers;
};

void throttled_replicas_add(struct buf *list, int32_t partition, int32_t broker);
void throttled_replicas_done(struct throttled_replicas *r);

/* Throttles these replicas of `topic` to `rate` of the request, in bytes per second. Without it, the rate is
 * a rebalance's default. Does nothing if there are no followers. */
bool throttle_topic(struct work *w, const char *topic, struct throttled_replicas *r);

#endif
