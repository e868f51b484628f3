#include "broker/controller/core/express_rules.h"

#include "api/config/config_managed.h"
#include "api/kafka/msg/broker_registration.h"
#include "api/kafka/msg/create_topics.h"
#include "broker/config/express_config.h"
#include "broker/config/tiering_config.h"
#include "broker/controller/core/tiered_topics.h"
#include "broker/metadata/topic_name.h"

#define TIERED_KEY "remote.storage.enable"
#define MIN_ISR_KEY "min.insync.replicas"
#define UNCLEAN_KEY "unclean.leader.election.enable"

static bool is_true(const char *text)
{
    bool flag;

    return text && config_parse_bool(text, &flag) && flag;
}

void express_complete_topic(const struct call *k, struct kf_create_topics_request_creatable_topic *t)
{
    struct kf_create_topics_request_creatable_topic_config *configs;
    struct config_set own;

    if (!tiered_is_express(k) || t->configs_n > CONFIG_KEYS_MAX)
        return;
    if (!t->assignments_n && (t->replication_factor == -1 || t->replication_factor > 0))
        t->replication_factor = EXPRESS_REPLICAS;
    own = config_set_of(k->c->image, k->a, RESOURCE_TOPIC, str_of(""), t->configs_n);
    for (int32_t i = 0; i < t->configs_n; i++)
        config_set_put(&own, t->configs[i].name, t->configs[i].value);
    if (topic_is_internal(t->name) || tiered_is_compacted(k, t->name, &own) ||
        config_set_get(&own, TIERED_KEY))
        return;
    configs = arena_array(k->a, (size_t)t->configs_n + 1, sizeof(*configs));
    for (int32_t i = 0; i < t->configs_n; i++)
        configs[i] = t->configs[i];
    configs[t->configs_n].name = str_of(TIERED_KEY);
    configs[t->configs_n++].value = str_of("true");
    t->configs = configs;
}

/* Topics and brokers use the same names for these properties. */
static const char *check_durability(const struct call *k, const char *name, const char *value)
{
    int64_t n;

    if (strcmp(name, MIN_ISR_KEY) == 0 && !(config_parse_int64(value, &n) && n == EXPRESS_MIN_ISR))
        return core_text(k, "min.insync.replicas must be %d on Express brokers.", EXPRESS_MIN_ISR);
    if (strcmp(name, UNCLEAN_KEY) == 0 && is_true(value))
        return "unclean.leader.election.enable must be false on Express brokers.";
    return NULL;
}

static const char *check_mode(const struct call *k, struct str topic, const struct config_set *after)
{
    bool exists = image_topic(k->c->image, topic) != NULL;
    bool is_tiered = exists ? tiering_is_topic_tiered(k->c->image, topic)
                            : !topic_is_internal(topic) && !tiered_is_compacted(k, topic, after);
    bool enables = is_true(config_set_get(after, TIERED_KEY));

    if (is_tiered && !enables)
        return TIERED_KEY " must be true: Express brokers tier every topic that is not created as compacted.";
    if (is_tiered && tiered_is_compacted(k, topic, after))
        return "cleanup.policy cannot include compact, because this topic is tiered. On Express brokers, a "
               "compacted topic must be created with that policy.";
    if (!is_tiered && enables)
        return TIERED_KEY " cannot be true: Express brokers back up internal topics and topics that are "
                          "created as compacted, but do not tier them.";
    if (is_true(config_set_get(after, "remote.log.copy.disable")))
        return "remote.log.copy.disable cannot be true: Express brokers upload every topic.";
    return NULL;
}

static bool is_express_broker(const struct broker_registration *b)
{
    return registration_find_feature(b, EXPRESS_FEATURE) >= 0;
}

/* Brokers do not register again when a controller with other properties takes over. */
static const char *check_brokers(const struct call *k)
{
    bool is_express = tiered_is_express(k);
    const struct broker_registration *b;

    for (size_t at = 0; (b = image_broker_next(k->c->image, &at));)
        if (is_express_broker(b) != is_express)
            return core_text(k, "klamm.express differs between controller %d and broker %d.", k->c->node_id,
                             b->id);
    return NULL;
}

struct refusal express_check_topic(const struct call *k, struct str topic, const struct config_set *after)
{
    const char *message = check_brokers(k);

    if (message || !tiered_is_express(k))
        return refuse_config(message);
    for (int32_t i = 0; i < after->n && !message; i++)
        message = check_durability(k, after->v[i].key.p, after->v[i].value.p);
    return refuse_config(message ? message : check_mode(k, topic, after));
}

/* The rules also hold while a controller without klamm.express is active. */
static bool has_express_rules(const struct call *k)
{
    const struct broker_registration *b;

    for (size_t at = 0; (b = image_broker_next(k->c->image, &at));)
        if (is_express_broker(b))
            return true;
    return tiered_is_express(k);
}

static const char *check_managed(const struct call *k, const char *name)
{
    const struct config_key *key = config_broker_key_of(name, NULL);

    if (!key || !core_config_text(k->c, CONFIG_MANAGED_DIRECTORY) ||
        !config_managed_is_fixed_on_express(key->name))
        return NULL;
    return core_text(k, "%s is read-only on Express brokers.", key->name);
}

struct refusal express_check_broker_config(const struct call *k, const char *name, const char *value)
{
    bool is_durability = strcmp(name, MIN_ISR_KEY) == 0 || strcmp(name, UNCLEAN_KEY) == 0;

    if (!has_express_rules(k))
        return refuse_config(NULL);
    return refuse_config(is_durability ? check_durability(k, name, value) : check_managed(k, name));
}

struct refusal express_check_replicas(const struct call *k, int32_t n)
{
    if (n == EXPRESS_REPLICAS || !has_express_rules(k))
        return (struct refusal){ 0 };
    return (struct refusal){ KF_ERR_INVALID_REPLICA_ASSIGNMENT,
                             core_text(k, "A partition on Express brokers must have %d replicas, not %d.",
                                       EXPRESS_REPLICAS, n) };
}

struct refusal express_check_unclean_election(const struct call *k)
{
    if (!has_express_rules(k))
        return (struct refusal){ 0 };
    return (struct refusal){
        KF_ERR_POLICY_VIOLATION,
        "Express brokers do not allow an unclean leader election, because it can drop acknowledged records. "
        "Start a broker that has an eligible replica. If those brokers are lost for good, replace them with "
        "empty brokers; the partition then recovers automatically."
    };
}

/* Such a topic was created by a standard cluster, and would never be backed up. */
static bool has_topic_without_generation(const struct image *i)
{
    const struct topic_state *t;

    for (size_t at = 0; (t = image_topic_next(i, &at));)
        if (!tiering_find_generation(i, str_of(t->name)))
            return true;
    return false;
}

bool express_admits_broker(const struct call *k, const struct kf_broker_registration_request *r)
{
    bool is_express = false, has_store = false;

    for (int32_t i = 0; i < r->features_n; i++) {
        is_express |= str_is(r->features[i].name, EXPRESS_FEATURE);
        has_store |= str_is(r->features[i].name, TIERING_FEATURE);
    }
    if (!tiered_is_express(k))
        return !is_express;
    return is_express && has_store && !has_topic_without_generation(k->c->image);
}
