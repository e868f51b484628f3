#include "broker/config/topic_config.h"
#include "broker/config/tiering_config.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/kafka/resource.h"
#include "common/invariant.h"

/* An Express broker frees its disk a segment at a time. */
#define EXPRESS_SEGMENT_BYTES "134217728"

struct config_levels config_levels(const struct config *c, const struct image *i)
{
    struct config_levels l = { .config = c, .image = i };

    snprintf(l.node, sizeof(l.node), "%d", c->node_id);
    return l;
}

bool config_dynamic_valid(const char *name, const char *value, bool per_broker)
{
    OWNED_ARENA a = { 0 };

    return config_record_text(RESOURCE_BROKER, str_of(per_broker ? "0" : ""), name, value, &a);
}

const char *config_at_level(const struct config_levels *l, enum config_source source,
                            const char *name)
{
    const struct config_key *k;

    switch (source) {
    case SOURCE_DYNAMIC_BROKER:
        return image_config(l->image, RESOURCE_BROKER, str_of(l->node), name);
    case SOURCE_DYNAMIC_DEFAULT:
        return image_config(l->image, RESOURCE_BROKER, str_make("", 0), name);
    case SOURCE_STATIC:
        return config_get(l->config, name);
    case SOURCE_DEFAULT:
        if (strcmp(name, "log.segment.bytes") == 0 && tiering_is_express(l->config))
            return EXPRESS_SEGMENT_BYTES;
        k = config_broker_key(name);
        return k ? k->value : NULL;
    case SOURCE_TOPIC:
    case SOURCE_LOGGER:
    case SOURCE_CLIENT_METRICS:
    case SOURCE_GROUP:
        return NULL;
    }
    return NULL;
}

static const enum config_source levels[] = { SOURCE_DYNAMIC_BROKER, SOURCE_DYNAMIC_DEFAULT,
                                             SOURCE_STATIC, SOURCE_DEFAULT };

/* "log.retention.hours*3600000" */
static const char *split_synonym(struct str s, struct arena *a, int64_t *ret_factor)
{
    const char *star = memchr(s.p, '*', s.n);

    *ret_factor = 1;
    if (star)
        (void)config_parse_int64(arena_text(a, str_make(star + 1, s.n - (size_t)(star + 1 - s.p))),
                                 ret_factor);
    return arena_text(a, str_make(s.p, star ? (size_t)(star - s.p) : s.n));
}

bool topic_config_inherits(const struct config_levels *l, struct str topic, const struct config_key *k,
                           const char *value)
{
    const char *tiered;

    if (!value || strcmp(k->name, "cleanup.policy") != 0 || !config_list_has(value, "compact"))
        return true;
    tiered = image_config(l->image, RESOURCE_TOPIC, topic, "remote.storage.enable");
    return !tiered || strcmp(tiered, "true") != 0;
}

unsigned topic_config_chain(const struct config_levels *l, struct str topic,
                            const struct config_key *k, struct arena *a, struct config_entry *ret,
                            unsigned most)
{
    const char *own = image_config(l->image, RESOURCE_TOPIC, topic, k->name);
    unsigned n = 0;

    INVARIANT(most >= 2);
    if (own)
        ret[n++] = (struct config_entry){ k->name, own, SOURCE_TOPIC, 1 };
    for (unsigned i = 0; k->synonyms && i < ARRAY_LEN(levels); i++) {
        const char *at = k->synonyms;
        struct str s;

        while (n < most && config_next_item(&at, &s)) {
            int64_t factor;
            const char *name = split_synonym(s, a, &factor);
            const char *value = config_at_level(l, levels[i], name);
            int64_t v;

            /* Of brokers any number below 0 means without end, of topics -1 alone. */
            if (value && k->low == -1 && config_parse_int64(value, &v) && v < 0)
                value = "-1";
            if (value && topic_config_inherits(l, topic, k, value))
                ret[n++] = (struct config_entry){ name, value, levels[i], factor };
        }
    }
    if (!n || !k->synonyms)
        ret[n++] = (struct config_entry){ k->name, k->value, SOURCE_DEFAULT, 1 };
    return n;
}

const char *config_entry_text(const struct config_entry *e, struct arena *a)
{
    int64_t v;

    if (e->factor == 1 || !e->value || !config_parse_int64(e->value, &v))
        return e->value;
    return arena_printf(a, "%lld", (long long)(v < 0 ? -1 : v * e->factor));
}

static const char *effective(const struct config_levels *l, struct str topic, const char *name,
                             struct arena *a)
{
    const struct config_key *k = config_topic_key(name);
    struct config_entry chain[CONFIG_CHAIN_MAX];

    INVARIANT(k != NULL);
    if (!topic_config_chain(l, topic, k, a, chain, ARRAY_LEN(chain)))
        return k->value;
    return config_entry_text(&chain[0], a);
}

static int64_t number(const struct config_levels *l, struct str topic, const char *name,
                      struct arena *a)
{
    int64_t v = 0;

    MUST(config_parse_int64(effective(l, topic, name, a), &v));
    return v;
}

static double fraction(const struct config_levels *l, struct str topic, const char *name,
                       struct arena *a)
{
    double v = 0;

    MUST(config_parse_double(effective(l, topic, name, a), &v));
    return v;
}

int64_t topic_config_int(const struct config_levels *l, struct str topic, const char *name)
{
    OWNED_ARENA a = { 0 };

    return number(l, topic, name, &a);
}

bool topic_config_bool(const struct config_levels *l, struct str topic, const char *name)
{
    OWNED_ARENA a = { 0 };

    return strcmp(effective(l, topic, name, &a), "true") == 0;
}

static void read_compression(const struct config_levels *l, struct str topic, struct log_config *c,
                             struct arena *a)
{
    static const struct {
        const char *type, *level;
        enum kf_codec codec;
    } codecs[] = {
        { "uncompressed", NULL, KF_CODEC_NONE },
        { "gzip", "compression.gzip.level", KF_CODEC_GZIP },
        { "snappy", NULL, KF_CODEC_SNAPPY },
        { "lz4", "compression.lz4.level", KF_CODEC_LZ4 },
        { "zstd", "compression.zstd.level", KF_CODEC_ZSTD },
    };
    const char *type = effective(l, topic, "compression.type", a);

    for (size_t i = 0; i < ARRAY_LEN(codecs); i++) {
        if (strcmp(codecs[i].type, type) != 0)
            continue;
        c->recompress = true;
        c->codec = codecs[i].codec;
        c->codec_level = codecs[i].level ? (int)number(l, topic, codecs[i].level, a) : 0;
    }
}

/* Inherited values are not checked against each other, so the total limit also bounds the local one. */
static int64_t resolve_local_limit(int64_t local, int64_t total, bool deletes)
{
    if (total < 0)
        return local < 0 ? -1 : local;
    return local == -2 || (deletes && (local < 0 || local > total)) ? total : local;
}

static void read_tiering(const struct config_levels *l, struct str topic, struct log_config *c,
                         struct arena *a)
{
    c->remote_generation = tiering_find_generation(l->image, topic);
    if (!c->remote_generation)
        return;
    if (strcmp(effective(l, topic, "remote.storage.enable", a), "true") != 0) {
        c->backup_generation = c->remote_generation;
        c->remote_generation = 0;
        return;
    }
    c->compact = false; /* even if a controller of another implementation has accepted it */
    c->remote_copy_disabled = strcmp(effective(l, topic, "remote.log.copy.disable", a), "true") == 0;
    c->local_retention_ms =
        resolve_local_limit(number(l, topic, "local.retention.ms", a), c->retention_ms, c->delete_);
    c->local_retention_bytes =
        resolve_local_limit(number(l, topic, "local.retention.bytes", a), c->retention_bytes, c->delete_);
}

struct log_config topic_log_config(const struct config_levels *l, struct str topic)
{
    struct log_config c = log_config_default();
    OWNED_ARENA a = { 0 };
    const char *policy = effective(l, topic, "cleanup.policy", &a);
    const char *type = effective(l, topic, "message.timestamp.type", &a);

    c.segment_bytes = number(l, topic, "segment.bytes", &a);
    c.segment_ms = number(l, topic, "segment.ms", &a);
    c.segment_jitter_ms = number(l, topic, "segment.jitter.ms", &a);
    c.index_interval_bytes = (int32_t)number(l, topic, "index.interval.bytes", &a);
    c.segment_index_bytes = (int32_t)number(l, topic, "segment.index.bytes", &a);
    c.max_message_bytes = (int32_t)number(l, topic, "max.message.bytes", &a);
    c.min_cleanable_dirty_ratio = fraction(l, topic, "min.cleanable.dirty.ratio", &a);
    c.min_compaction_lag_ms = number(l, topic, "min.compaction.lag.ms", &a);
    c.max_compaction_lag_ms = number(l, topic, "max.compaction.lag.ms", &a);
    c.delete_retention_ms = number(l, topic, "delete.retention.ms", &a);
    c.flush_messages = number(l, topic, "flush.messages", &a);
    c.flush_ms = number(l, topic, "flush.ms", &a);
    c.retention_bytes = number(l, topic, "retention.bytes", &a);
    c.retention_ms = number(l, topic, "retention.ms", &a);
    c.file_delete_delay_ms = number(l, topic, "file.delete.delay.ms", &a);
    c.timestamp_before_max_ms = number(l, topic, "message.timestamp.before.max.ms", &a);
    c.timestamp_after_max_ms = number(l, topic, "message.timestamp.after.max.ms", &a);
    c.compact = config_list_has(policy, "compact");
    c.delete_ = config_list_has(policy, "delete");
    read_tiering(l, topic, &c, &a);
    if (c.compact && c.max_compaction_lag_ms < c.segment_ms) /* only what is sealed is compacted */
        c.segment_ms = c.max_compaction_lag_ms;
    c.log_append_time = strcmp(type, "LogAppendTime") == 0;
    read_compression(l, topic, &c, &a);
    return c;
}
