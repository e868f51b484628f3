/* tiered_topics - when a topic may enable or disable tiered storage, and the records that such a change adds
 * (broker/config/tiering_config.h). Pure. */
#ifndef KLAMM_BROKER_CONTROLLER_CORE_TIERED_TOPICS_H
#define KLAMM_BROKER_CONTROLLER_CORE_TIERED_TOPICS_H

#include "broker/config/config_set.h"
#include "broker/controller/core/core.h"

struct kf_broker_registration_request;

/* No refusal if `message` is NULL. */
static inline struct refusal refuse_config(const char *message)
{
    return (struct refusal){ message ? KF_ERR_INVALID_CONFIG : KF_ERR_NONE, message };
}

bool tiered_is_express(const struct call *k);
/* Whether the topic's policy in `s`, or else the one that it inherits on this node, includes compaction. */
bool tiered_is_compacted(const struct call *k, struct str topic, const struct config_set *s);

/* `after` is the topic's complete configuration, and has passed config_set_refusal. The topic need not exist
 * yet. */
struct refusal tiered_check_topic(const struct call *k, struct str topic, const struct config_set *after);
/* The number of records that tiered_put_records would add. */
int tiered_count_records(const struct call *k, struct str topic, const struct config_set *after);
/* Not for a change that is only validated. */
void tiered_put_records(struct call *k, struct str topic, const struct config_set *after);
/* Does nothing if the cluster has a store ID. */
void tiered_put_store_id(struct call *k);
/* Does nothing unless the cluster was restored, and has no owner ID yet. */
void tiered_put_owner_id(struct call *k);
/* The leader epoch with which a new partition begins. The topic need not exist yet. */
int32_t tiered_find_first_epoch(const struct call *k, const struct uuid *topic_id);

/* False if the cluster has tiered topics, and the broker cannot serve them. */
bool tiered_admits_broker(const struct call *k, const struct kf_broker_registration_request *r);

#endif
