#include "broker/controller/core/config_checks.h"

#include <stdlib.h>

#include "api/kafka/resource.h"
#include "broker/config/config.h"
#include "common/invariant.h"
#include "common/mem.h"
#include "common/regex/regex.h"

enum {
    INTERVAL_MS_MIN = 100,
    INTERVAL_MS_MAX = 3600000,
    PATTERNS_MAX = 16, /* of a subscription; there are six attributes to match */
};

static const struct refusal fine;

static struct refusal invalid_config(const char *message)
{
    return message ? (struct refusal){ KF_ERR_INVALID_CONFIG, message } : fine;
}

/* A key of the set by its rule alone; `k` NULL: unknown. */
static const char *misfit(const struct call *c, const struct config_key *k, const char *what,
                          const struct config_pair_of *p)
{
    struct why why;

    if (!k)
        return core_text(c, "Unknown %s config name: %.*s", what, STR_ARG(p->key));
    return config_key_check(k, p->value.p, &why) ? core_text(c, "%s", why.text) : NULL;
}

/* A number of the set, else the node's own by the key's synonyms, else the default. */
static int64_t number_in_force(const struct call *c, const struct config_set *s,
                               const struct config_key *k)
{
    const char *text = config_set_get(s, k->name), *synonyms = k->synonyms;
    struct str name;
    int64_t v = 0;

    INVARIANT(k); /* a name that stands in this file */
    (void)config_parse_int64(k->value, &v);
    if (text)
        (void)config_parse_int64(text, &v);
    else if (synonyms && config_next_item(&synonyms, &name) && !memchr(name.p, '*', name.n))
        v = core_config_int(c->c, arena_text(c->a, name), v);
    return v;
}

static const char *topic_refusal(const struct call *c, const struct config_set *s)
{
    int64_t least = number_in_force(c, s, config_topic_key("min.compaction.lag.ms"));
    int64_t most = number_in_force(c, s, config_topic_key("max.compaction.lag.ms"));

    if (least > most)
        return core_text(c,
                         "conflict topic config setting min.compaction.lag.ms (%lld) > "
                         "max.compaction.lag.ms (%lld)",
                         (long long)least, (long long)most);
    return NULL;
}

/* What a group may choose lies between two properties of the node. */
static const struct bound {
    const char *key, *low, *high;
} bounds[] = {
#define BETWEEN(of, what) { #of "." what, "group." #of ".min." what, "group." #of ".max." what }
    BETWEEN(consumer, "heartbeat.interval.ms"),
    BETWEEN(consumer, "session.timeout.ms"),
    BETWEEN(consumer, "assignment.interval.ms"),
    BETWEEN(share, "heartbeat.interval.ms"),
    BETWEEN(share, "session.timeout.ms"),
    BETWEEN(share, "record.lock.duration.ms"),
    BETWEEN(share, "delivery.count.limit"),
    BETWEEN(share, "partition.max.record.locks"),
    BETWEEN(share, "assignment.interval.ms"),
    BETWEEN(streams, "heartbeat.interval.ms"),
    BETWEEN(streams, "session.timeout.ms"),
    { "streams.num.standby.replicas", NULL, "group.streams.max.standby.replicas" },
    BETWEEN(streams, "assignment.interval.ms"),
};

static int64_t node_number(const struct call *c, const char *name)
{
    const struct config_key *k = config_broker_key(name);
    int64_t v = 0;

    MUST(k && config_parse_int64(k->value, &v));
    return core_config_int(c->c, name, v);
}

static const char *bound_refusal(const struct call *c, const struct config_set *s,
                                 const struct bound *b)
{
    int64_t v;

    if (!config_set_get(s, b->key)) /* the node's own values were checked at its start */
        return NULL;
    v = number_in_force(c, s, config_group_key(b->key));
    if (b->low && v < node_number(c, b->low))
        return core_text(c, "%s must be greater than or equal to %s", b->key, b->low);
    return v > node_number(c, b->high)
               ? core_text(c, "%s must be less than or equal to %s", b->key, b->high)
               : NULL;
}

static const char *group_refusal(const struct call *c, const struct config_set *s)
{
    static const char *const kinds[][2] = {
        { "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms" },
        { "share.session.timeout.ms", "share.heartbeat.interval.ms" },
        { "streams.session.timeout.ms", "streams.heartbeat.interval.ms" },
    };
    const char *message = NULL;

    for (size_t n = 0; n < ARRAY_LEN(bounds) && !message; n++)
        message = bound_refusal(c, s, &bounds[n]);
    for (size_t n = 0; n < ARRAY_LEN(kinds) && !message; n++) {
        const char *session = kinds[n][0], *beat = kinds[n][1];

        if (!config_set_get(s, session) && !config_set_get(s, beat))
            continue;
        if (number_in_force(c, s, config_group_key(session)) <=
            number_in_force(c, s, config_group_key(beat)))
            message = core_text(c, "%s must be greater than %s", session, beat);
    }
    return message;
}

/* `attribute=regular expression`. Not regcomp: nested repetitions make it take gigabytes. */
static bool is_pattern(struct str item)
{
    static const char *const attributes[] = { "client_instance_id",    "client_id",
                                              "client_software_name",  "client_software_version",
                                              "client_source_address", "client_source_port" };
    const char *equals = memchr(item.p, '=', item.n);
    size_t n = equals ? (size_t)(equals - item.p) : item.n;
    struct str name = config_trim(str_make(item.p, n)), pattern;
    OWNED(regex) compiled = NULL;
    bool known = false;
    struct why why;

    for (size_t i = 0; i < ARRAY_LEN(attributes); i++)
        known |= str_is(name, attributes[i]);
    if (!known || n + 1 >= item.n || memchr(equals + 1, '=', item.n - n - 1))
        return false;
    pattern = config_trim(str_make(equals + 1, item.n - n - 1));
    return regex_new_java(pattern, &compiled, &why) == ERR_OK;
}

static struct refusal metrics_refusal(const struct call *c, const struct config_set *s)
{
    const char *text = config_set_get(s, "interval.ms"), *match = config_set_get(s, "match");
    struct str item;
    int64_t ms;

    if (text && config_parse_int64(text, &ms) && (ms < INTERVAL_MS_MIN || ms > INTERVAL_MS_MAX))
        return (struct refusal){
            KF_ERR_INVALID_REQUEST,
            core_text(
                c,
                "Invalid value %lld for interval.ms, interval must be between %d and %d (1 hour)",
                (long long)ms, INTERVAL_MS_MIN, INTERVAL_MS_MAX)
        };
    for (int n = 1; match && *match && config_next_item(&match, &item); n++) {
        if (n > PATTERNS_MAX)
            return invalid_config(core_text(c, "At most %d matching patterns are allowed", PATTERNS_MAX));
        if (!is_pattern(item))
            return invalid_config(
                core_text(c, "Illegal client matching pattern: %.*s", STR_ARG(item)));
    }
    return fine;
}

static struct refusal unknown_subscription_key(const struct call *c, struct str key)
{
    return (
        struct refusal){ KF_ERR_INVALID_REQUEST,
                         core_text(c, "Unknown client metrics configuration: %.*s", STR_ARG(key)) };
}

static struct refusal each(const struct call *c, int8_t type, const struct config_pair_of *p)
{
    const char *name = p->key.p;

    if (type == RESOURCE_TOPIC)
        return invalid_config(misfit(c, config_topic_key(name), "topic", p));
    if (type == RESOURCE_GROUP)
        return invalid_config(misfit(c, config_group_key(name), "group", p));
    if (type == RESOURCE_CLIENT_METRICS && !config_client_metrics_key(name))
        return unknown_subscription_key(c, p->key);
    return type == RESOURCE_CLIENT_METRICS
               ? invalid_config(misfit(c, config_client_metrics_key(name), "", p))
               : fine;
}

struct refusal config_set_refusal(const struct call *k, int8_t type, const struct config_set *s)
{
    struct refusal f = fine;

    for (int32_t n = 0; n < s->n && !f.error; n++)
        f = each(k, type, &s->v[n]);
    if (f.error)
        return f;
    switch (type) {
    case RESOURCE_TOPIC:
        return invalid_config(topic_refusal(k, s));
    case RESOURCE_GROUP:
        return invalid_config(group_refusal(k, s));
    case RESOURCE_CLIENT_METRICS:
        return metrics_refusal(k, s);
    default:
        return fine;
    }
}
