#include "broker/controller/core/tiered_topics.h"

#include "api/kafka/msg/broker_registration.h"
#include "api/kafka/msg/config_record.h"
#include "broker/config/tiering_config.h"
#include "broker/config/topic_config.h"
#include "broker/metadata/topic_name.h"
#include "common/invariant.h"

enum { AS_RETENTION = -2 };

static bool is_true(const struct config_set *s, const char *key)
{
    const char *text = config_set_get(s, key);
    bool flag;

    return text && config_parse_bool(text, &flag) && flag;
}

bool tiered_is_express(const struct call *k)
{
    /* Asked several times for each topic. The property is static, so the image is not searched. */
    const char *text = k->c->config ? k->c->config(k->c->config_ctx, "klamm.express") : NULL;
    bool is_express = false;

    return text && config_parse_bool(text, &is_express) && is_express;
}

static const char *find_value(const struct call *k, struct str topic, const struct config_set *s,
                              const char *name)
{
    const struct config_key *key = config_topic_key(name);
    struct config_entry chain[CONFIG_CHAIN_MAX];
    const char *own = config_set_get(s, name);
    struct config_levels levels;

    if (own || !k->c->node)
        return own ? own : key->value;
    levels = config_levels(k->c->node, k->c->image);
    MUST(topic_config_chain(&levels, topic, key, k->a, chain, ARRAY_LEN(chain)));
    /* `s` replaces the topic's stored values. */
    return config_entry_text(&chain[chain[0].source == SOURCE_TOPIC], k->a);
}

bool tiered_is_compacted(const struct call *k, struct str topic, const struct config_set *s)
{
    return config_list_has(find_value(k, topic, s, "cleanup.policy"), "compact");
}

static int64_t find_number(const struct call *k, const struct config_set *s, const char *name)
{
    int64_t v = 0;

    MUST(config_parse_int64(find_value(k, str_of(""), s, name), &v));
    return v;
}

static bool has_store(const struct broker_registration *b)
{
    return registration_find_feature(b, TIERING_FEATURE) >= 0;
}

static const char *check_brokers(const struct call *k)
{
    const struct broker_registration *b, *lacking = NULL;
    bool has_any = false;

    for (size_t at = 0; (b = image_broker_next(k->c->image, &at));) {
        has_any |= has_store(b);
        if (!lacking && !has_store(b))
            lacking = b;
    }
    if (!has_any)
        return "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with "
               "remote log storage.";
    if (!lacking)
        return NULL;
    return core_text(k,
                     "Tiered storage requires klamm.remote.endpoint on every broker. Broker %d lacks that "
                     "property, or is an Apache Kafka broker, which cannot read klamm's objects.",
                     lacking->id);
}

static const char *check_local_limit(const struct call *k, const struct config_set *s, const char *total_name,
                                     const char *local_name)
{
    int64_t total = find_number(k, s, total_name), local = find_number(k, s, local_name);

    if (local == AS_RETENTION)
        return NULL;
    if (total >= 0 && (local < 0 || local > total))
        return core_text(k, "Invalid value %lld for configuration %s: it must not exceed %s, which is %lld.",
                         (long long)local, local_name, total_name, (long long)total);
    if (local != total && is_true(s, "remote.log.copy.disable"))
        return core_text(k, "When remote.log.copy.disable is true, %s must be -2 or equal to %s.", local_name,
                         total_name);
    return NULL;
}

static const char *check_tiered(const struct call *k, struct str topic, const struct config_set *s)
{
    const char *message = tiering_find_generation(k->c->image, topic) ? NULL : check_brokers(k);

    if (!message && topic_is_internal(topic))
        message = "Internal topics cannot use tiered storage.";
    if (!message && tiered_is_compacted(k, topic, s))
        message = "Tiered storage requires cleanup.policy to be delete or empty.";
    if (!message)
        message = check_local_limit(k, s, "retention.bytes", "local.retention.bytes");
    return message ? message : check_local_limit(k, s, "retention.ms", "local.retention.ms");
}

struct refusal tiered_check_topic(const struct call *k, struct str topic, const struct config_set *after)
{
    const char *message = NULL;

    if (is_true(after, "remote.storage.enable"))
        message = check_tiered(k, topic, after);
    else if (!tiered_is_express(k) && tiering_find_generation(k->c->image, topic) &&
             !is_true(after, "remote.log.delete.on.disable"))
        message = "Disabling tiered storage deletes the topic's remote records. To confirm, also set "
                  "remote.log.delete.on.disable=true. To keep them and only stop uploading, set "
                  "remote.log.copy.disable=true instead.";
    return refuse_config(message);
}

static bool needs_store_id(const struct call *k)
{
    struct uuid id;

    return !k->has_put_store_id && !tiering_find_store_id(k->c->image, &id);
}

static bool needs_generation(const struct call *k, const struct config_set *after)
{
    return tiered_is_express(k) || is_true(after, "remote.storage.enable");
}

int tiered_count_records(const struct call *k, struct str topic, const struct config_set *after)
{
    bool enables = needs_generation(k, after);

    if (enables == (tiering_find_generation(k->c->image, topic) != 0))
        return 0;
    return enables && needs_store_id(k) ? 2 + tiered_is_express(k) : 1;
}

static void put_config(struct call *k, struct str topic, const char *key, const char *value)
{
    records_put(k->out, RECORD_CONFIG, 0,
                &(struct kf_config_record){ RESOURCE_TOPIC, topic, str_of(key), str_of(value) });
}

void tiered_put_store_id(struct call *k)
{
    struct uuid id;

    if (!needs_store_id(k))
        return;
    id = core_new_id(k->c);
    put_config(k, str_of(TIERING_STORE_ID_TOPIC), TIERING_STORE_ID, uuid_print(&id).text);
    if (tiered_is_express(k))
        put_config(k, str_of(TIERING_STORE_ID_TOPIC), TIERING_HISTORY_DEFAULT, "1");
    k->has_put_store_id = true;
}

void tiered_put_owner_id(struct call *k)
{
    struct uuid id;

    if (!tiering_find_number(k->c->image, TIERING_POINT_BASE) || tiering_find_owner_id(k->c->image, &id))
        return;
    id = core_new_id(k->c);
    put_config(k, str_of(TIERING_STORE_ID_TOPIC), TIERING_OWNER_ID, uuid_print(&id).text);
}

void tiered_put_records(struct call *k, struct str topic, const struct config_set *after)
{
    int64_t generation;

    if (!tiered_count_records(k, topic, after))
        return;
    if (!needs_generation(k, after)) {
        put_config(k, topic, TIERING_GENERATION, NULL);
        return;
    }
    tiered_put_store_id(k);
    generation = tiering_find_generation_base(k->c->image) + k->next_offset + k->out->n;
    put_config(k, topic, TIERING_GENERATION, core_text(k, "%lld", (long long)generation));
}

/* The folder of a restored topic can have objects of a partition that an earlier cluster added later. */
int32_t tiered_find_first_epoch(const struct call *k, const struct uuid *topic_id)
{
    const struct image *image = k->c->image;
    const struct topic_state *t = image_topic_by_id(image, topic_id);
    int64_t generation = t && t->partitions_n ? tiering_find_generation(image, str_of(t->name)) : 0;

    return generation && generation < tiering_find_generation_base(image) ? t->partitions[0].leader_epoch : 0;
}

bool tiered_admits_broker(const struct call *k, const struct kf_broker_registration_request *r)
{
    for (int32_t i = 0; i < r->features_n; i++)
        if (str_is(r->features[i].name, TIERING_FEATURE))
            return true;
    return !tiering_has_topics(k->c->image);
}
