/* express_rules - the additional rules of a cluster of Express brokers (klamm.express=true).
 *
 * Every topic has three replicas, two of which acknowledge a write. A topic is either tiered or backed up
 * (broker/config/tiering_config.h). Its creation decides which, and that never changes.
 *
 * In a standard cluster these functions change nothing, and refuse only what involves an Express broker.
 * Pure. */
#ifndef KLAMM_BROKER_CONTROLLER_CORE_EXPRESS_RULES_H
#define KLAMM_BROKER_CONTROLLER_CORE_EXPRESS_RULES_H

#include "broker/config/config_set.h"
#include "broker/controller/core/core.h"

struct kf_broker_registration_request;
struct kf_create_topics_request_creatable_topic;

/* Sets the replication factor of a requested topic, and enables tiering unless it is only backed up. */
void express_complete_topic(const struct call *k, struct kf_create_topics_request_creatable_topic *t);
/* The arguments are those of tiered_check_topic. */
struct refusal express_check_topic(const struct call *k, struct str topic, const struct config_set *after);
/* A new value of a dynamic broker property. */
struct refusal express_check_broker_config(const struct call *k, const char *name, const char *value);
/* The length of a manual assignment, or of the one that a cancellation would restore. */
struct refusal express_check_replicas(const struct call *k, int32_t n);
/* ElectLeaders for a partition without a leader. The controller holds every safe election by itself. */
struct refusal express_check_unclean_election(const struct call *k);

/* False if the broker and the cluster are not of the same kind. */
bool express_admits_broker(const struct call *k, const struct kf_broker_registration_request *r);

#endif
