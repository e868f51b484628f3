/* restored_topics - the rules for topics that are created from a restore point
 * (broker/config/topic_source.h).
 *
 * Their partitions begin in the state LEADER_RESTORING, with only the leader in the ISR. Pure. */
#ifndef KLAMM_BROKER_CONTROLLER_CORE_RESTORED_TOPICS_H
#define KLAMM_BROKER_CONTROLLER_CORE_RESTORED_TOPICS_H

#include "broker/config/config_set.h"
#include "broker/controller/core/core.h"

/* The arguments are those of tiered_check_topic. */
struct refusal restored_check_topic(const struct call *k, struct str topic, const struct config_set *after);
/* The first leader epoch of a new topic with these accepted properties; 0 unless it is restored. */
int32_t restored_find_epoch(const struct config_set *s);

#endif
