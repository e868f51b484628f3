#include "api/config/config_rules.h"

#include <inttypes.h>
#include <string.h>

#include "api/config/config_keys.h"
#include "common/invariant.h"

enum { DEDUPE_BYTES_MIN = 1024 * 1024, CODEC_ID_MAX = 4 };

static const char *text_of(const struct properties *p, const char *name)
{
    const char *text = properties_get(p, name);

    return text ? text : config_broker_key(name)->value;
}

static int64_t number(const struct properties *p, const char *name)
{
    int64_t v = 0;

    MUST(config_parse_int64(text_of(p, name), &v));
    return v;
}

/* The first of the names that is given, in its unit; else the last one's default. */
static int64_t first_given(const struct properties *p, const char *const names[],
                           const int64_t units[])
{
    int i = 0;

    while (names[i + 1] && !properties_get(p, names[i]))
        i++;
    return number(p, names[i]) * units[i];
}

static int64_t retention_ms(const struct properties *p)
{
    static const char *const names[] = { "log.retention.ms", "log.retention.minutes",
                                         "log.retention.hours", NULL };
    static const int64_t units[] = { 1, 60000, 3600000 };
    int64_t ms = first_given(p, names, units);

    return ms < 0 ? -1 : ms;
}

static err_t check_ages(const struct properties *p, struct why *reterr)
{
    static const char *const roll[] = { "log.roll.ms", "log.roll.hours", NULL };
    static const char *const jitter[] = { "log.roll.jitter.ms", "log.roll.jitter.hours", NULL };
    static const int64_t units[] = { 1, 3600000 };

    if (first_given(p, roll, units) < 1)
        return why(reterr, ERR_INVALID, "log.roll.ms must be greater than or equal to 1");
    if (first_given(p, jitter, units) < 0)
        return why(reterr, ERR_INVALID, "log.roll.jitter.ms must be greater than or equal to 0");
    if (!retention_ms(p))
        return why(reterr, ERR_INVALID,
                   "log.retention.ms must be unlimited (-1) or, greater than or equal to 1 "
                   "(the same applies to log.retention.minutes and log.retention.hours)");
    return ERR_OK;
}

/* Only a node with the broker role has logs; a configuration is for brokers. */
static bool has_logs(const struct properties *p)
{
    const char *roles = properties_get(p, "process.roles");

    return !roles || config_list_has(roles, "broker");
}

static err_t check_logs(const struct properties *p, struct why *reterr)
{
    static const char *const flush[] = { "log.flush.interval.ms", "log.flush.scheduler.interval.ms",
                                         NULL };
    static const int64_t units[] = { 1, 1 };
    int64_t least = number(p, "log.cleaner.min.compaction.lag.ms");
    int64_t most = number(p, "log.cleaner.max.compaction.lag.ms");
    int64_t threads = number(p, "log.cleaner.threads");

    if (!threads || number(p, "log.cleaner.dedupe.buffer.size") / threads <= DEDUPE_BYTES_MIN)
        return why(reterr, ERR_INVALID,
                   "log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread.");
    if (!has_logs(p))
        return ERR_OK;
    if (first_given(p, flush, units) < 0)
        return why(reterr, ERR_INVALID,
                   "log.flush.interval.ms and log.flush.scheduler.interval.ms must not be below 0");
    if (least > most)
        return why(reterr, ERR_INVALID,
                   "log.cleaner.min.compaction.lag.ms (%" PRId64 ") must not exceed "
                   "log.cleaner.max.compaction.lag.ms (%" PRId64 ")",
                   least, most);
    return ERR_OK;
}

/* host:number, with commas between. */
static err_t check_overrides(const char *at, struct why *reterr)
{
    static const char key[] = "max.connections.per.ip.overrides";
    struct str item;

    while (config_next_item(&at, &item)) {
        const char *colon = item.n ? memrchr(item.p, ':', item.n) : NULL;
        size_t n = colon ? (size_t)(colon - item.p) : 0;
        char count[24] = "";
        int64_t most;

        if (colon && item.n - n - 1 < sizeof(count))
            memcpy(count, colon + 1, item.n - n - 1);
        if (!config_parse_int64(count, &most) || most < INT32_MIN || most > INT32_MAX ||
            !config_is_host(config_trim(str_make(item.p, n))))
            return why(reterr, ERR_INVALID,
                       "Invalid value %.*s for configuration %s: each item must have the form host:count",
                       STR_ARG(item), key);
    }
    return ERR_OK;
}

static err_t check_sockets(const struct properties *p, struct why *reterr)
{
    int64_t queued = number(p, "queued.max.request.bytes"),
            idle = number(p, "connections.max.idle.ms");
    const char *overrides = text_of(p, "max.connections.per.ip.overrides");

    if (queued > 0 && queued < number(p, "socket.request.max.bytes"))
        return why(reterr, ERR_INVALID,
                   "queued.max.request.bytes must be larger or equal to socket.request.max.bytes");
    if (!number(p, "max.connections.per.ip") && !*overrides)
        return why(reterr, ERR_INVALID,
                   "max.connections.per.ip can be set to zero only if "
                   "max.connections.per.ip.overrides property is set.");
    if (idle >= 0 && number(p, "connection.failed.authentication.delay.ms") >= idle)
        return why(reterr, ERR_INVALID,
                   "connection.failed.authentication.delay.ms=%" PRId64 " should always be "
                   "less than connections.max.idle.ms=%" PRId64
                   " to prevent failed authentication responses "
                   "from timing out",
                   number(p, "connection.failed.authentication.delay.ms"), idle);
    return check_overrides(overrides, reterr);
}

/* Ids of Kafka's compression types. */
static err_t check_codecs(const struct properties *p, struct why *reterr)
{
    static const char *const names[] = { "offsets.topic.compression.codec",
                                         "share.coordinator.state.topic.compression.codec" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (number(p, names[i]) < 0 || number(p, names[i]) > CODEC_ID_MAX)
            return why(reterr, ERR_INVALID, "Unknown compression type id: %" PRId64 " (%s)",
                       number(p, names[i]), names[i]);
    return ERR_OK;
}

static err_t check_groups(const struct properties *p, struct why *reterr)
{
    const char *assignors = text_of(p, "group.share.assignors");

    if (!config_list_has(text_of(p, "group.coordinator.rebalance.protocols"), "classic"))
        return why(reterr, ERR_INVALID,
                   "Disabling the 'classic' protocol is not supported "
                   "(group.coordinator.rebalance.protocols).");
    if (strchr(assignors, ','))
        return why(reterr, ERR_INVALID,
                   "group.share.assignors must contain exactly one assignor, but is %s", assignors);
    return ERR_OK;
}

/* `what` is at least (or more than) `least`. */
struct order {
    const char *what, *least;
    bool more;
};

#define BETWEEN(of, what)                                                                          \
    { "group." #of ".max." what, "group." #of ".min." what, false },                               \
        { "group." #of "." what, "group." #of ".min." what, false },                               \
    {                                                                                              \
        "group." #of ".max." what, "group." #of "." what, false                                    \
    }
#define MEMBERS(of)                                                                                \
    BETWEEN(of, "heartbeat.interval.ms"), BETWEEN(of, "session.timeout.ms"),                       \
        { "group." #of ".session.timeout.ms", "group." #of ".heartbeat.interval.ms", true },       \
        BETWEEN(of, "assignment.interval.ms")

static const struct order orders[] = {
    { "replica.socket.timeout.ms", "replica.fetch.wait.max.ms", false },
    { "replica.lag.time.max.ms", "replica.fetch.wait.max.ms", false },
    MEMBERS(consumer),
    MEMBERS(share),
    MEMBERS(streams),
    { "group.streams.max.standby.replicas", "group.streams.num.standby.replicas", false },
    BETWEEN(share, "delivery.count.limit"),
    BETWEEN(share, "partition.max.record.locks"),
    BETWEEN(share, "record.lock.duration.ms"),
    { "group.share.max.share.sessions", "group.share.max.size", false },
};

static err_t check_orders(const struct properties *p, struct why *reterr)
{
    for (size_t i = 0; i < ARRAY_LEN(orders); i++) {
        const struct order *o = &orders[i];
        int64_t v = number(p, o->what), least = number(p, o->least);

        if (v < least || (o->more && v == least))
            return why(reterr, ERR_INVALID,
                       "%s (%" PRId64 ") must be greater than %s%s (%" PRId64 ")", o->what, v,
                       o->more ? "" : "or equal to ", o->least, least);
    }
    return ERR_OK;
}

err_t config_rules_check(const struct properties *p, struct why *reterr)
{
    static err_t (*const checks[])(const struct properties *p, struct why *reterr) = {
        check_ages, check_logs, check_sockets, check_codecs, check_groups, check_orders,
    };
    err_t e = ERR_OK;

    for (size_t i = 0; i < ARRAY_LEN(checks) && !e; i++)
        e = checks[i](p, reterr);
    return e;
}

static bool keeps_its_rule(const char *name, const char *value, struct why *reterr)
{
    const struct config_key *k = config_broker_key_of(name, NULL);

    return !k || config_key_check(k, value, reterr) == ERR_OK;
}

/* The first property without which the rule of `broken` is kept. */
static size_t misfit(const struct properties *p, const struct why *broken)
{
    for (size_t i = 0; i < properties_n(p); i++) {
        OWNED(properties) rest = properties_new();
        struct why why;

        for (size_t n = 0; n < properties_n(p); n++)
            if (n != i)
                properties_set(rest, properties_key(p, n), properties_value(p, n));
        if (!config_rules_check(rest, &why) || strcmp(why.text, broken->text) != 0)
            return i;
    }
    return properties_n(p) - 1;
}

static void leave_out(struct properties *p, size_t i, const struct why *why,
                      void (*told)(void *ctx, const char *key, const char *why), void *ctx)
{
    OWNED_MEM char *key = mem_strdup(properties_key(p, i));

    told(ctx, key, why->text);
    properties_remove(p, key);
}

void config_rules_mend(struct properties *p,
                       void (*told)(void *ctx, const char *key, const char *why), void *ctx)
{
    struct why why;

    for (size_t i = 0; i < properties_n(p);)
        if (keeps_its_rule(properties_key(p, i), properties_value(p, i), &why))
            i++;
        else
            leave_out(p, i, &why, told, ctx);
    while (properties_n(p) && config_rules_check(p, &why))
        leave_out(p, misfit(p, &why), &why, told, ctx);
}
