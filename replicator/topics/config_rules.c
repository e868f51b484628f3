#include "replicator/topics/config_rules.h"

#include "api/config/config_keys.h"
#include "api/replicator/handover.h"
#include "common/map_values.h"
#include "common/mem.h"

#define UNLIMITED "9223372036854775807"
#define TIMESTAMP_TYPE "message.timestamp.type"
#define OLD_BOUND "message.timestamp.difference.max.ms"

/* Kafka 3.6 added the first two, and 4.0 removed the last. */
static const char *const bounds[] = { "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
                                      OLD_BOUND };

enum {
    PREFIXED_INTERVAL_MS = 30000,
    IDENTICAL_INTERVAL_MS = 10000,
    /* Longer than the opposite replicator's interval. */
    KNOWN_CHANGE_DELAY_MS = 15000,
    /* Longer than the opposite replicator takes to copy a change whose origin it knows. */
    UNKNOWN_CHANGE_DELAY_MS = 45000,
    PRECEDENCE_STEP_MS = 30000,
};

enum origin { ORIGIN_NONE, ORIGIN_SOURCE, ORIGIN_UNKNOWN };

struct sighting {
    char *value; /* NULL: unknown */
    bool is_override;
};

struct entry {
    struct sighting source, target;
    enum origin origin; /* of the difference that is waiting to be copied */
    int64_t due_ms;
};

/* One setting on both sides. The target's value is NULL if the target does not have the setting. */
struct pair {
    struct topic_setting source, target;
};

void topic_config_add(struct topic_config *c, struct topic_setting setting, struct arena *a)
{
    if (!(c->n & (c->n - 1))) { /* the capacity is a power of two */
        struct topic_setting *items = arena_array(a, c->n ? 2 * c->n : 1, sizeof(*items));

        if (c->n)
            memcpy(items, c->items, c->n * sizeof(*items));
        c->items = items;
    }
    c->items[c->n++] = setting;
}

static struct topic_setting find_setting(const struct topic_config *c, const char *name)
{
    for (size_t i = 0; i < c->n; i++)
        if (strcmp(c->items[i].name, name) == 0)
            return c->items[i];
    return (struct topic_setting){ .name = name };
}

const char *topic_config_find(const struct topic_config *c, const char *name)
{
    return find_setting(c, name).value;
}

const char *topic_config_find_override(const struct topic_config *c, const char *name)
{
    struct topic_setting s = find_setting(c, name);

    return s.is_override ? s.value : NULL;
}

static void add_override(struct topic_config *c, const char *name, const char *value, struct arena *a)
{
    topic_config_add(c, (struct topic_setting){ name, value, value != NULL }, a);
}

static bool is_same(const char *a, const char *b)
{
    return a && b && strcmp(a, b) == 0;
}

static bool is_copied(const char *name)
{
    static const char *const excluded_prefixes[] = {
        "follower.replication.throttled.replicas",
        "leader.replication.throttled.replicas",
        "min.insync.replicas",
        "unclean.leader.election.enable",
        "message.timestamp.",
        "message.format.version",
        "message.downconversion.enable",
        "remote.",
        "local.retention.",
        "internal.",
        "klamm.",
    };

    for (size_t i = 0; i < ARRAY_LEN(excluded_prefixes); i++)
        if (strncmp(name, excluded_prefixes[i], strlen(excluded_prefixes[i])) == 0)
            return false;
    return true;
}

static bool is_policy(const char *name)
{
    return is_same(name, "cleanup.policy");
}

static bool decides_what_is_kept(const char *name)
{
    static const char *const names[] = {
        "cleanup.policy",      "retention.ms",          "retention.bytes",
        "delete.retention.ms", "min.compaction.lag.ms", "max.message.bytes"
    };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (is_same(name, names[i]))
            return true;
    return false;
}

int64_t config_parse_limit(const char *text)
{
    int64_t limit;

    return config_parse_int64(text, &limit) && limit >= 0 ? limit : INT64_MAX;
}

static bool adds_policy(const struct pair *p, const char *policy)
{
    return config_list_has(p->target.value, policy) && !config_list_has(p->source.value, policy);
}

static bool target_keeps_less(const struct pair *p)
{
    if (!p->target.value || !decides_what_is_kept(p->source.name))
        return false;
    if (!is_policy(p->source.name))
        return config_parse_limit(p->target.value) < config_parse_limit(p->source.value);
    /* A topic that was deliberately made compacted would lose its old keys if it changed to deletion. */
    return adds_policy(p, "delete") || (adds_policy(p, "compact") && !p->target.is_override);
}

/* Whether the target needs an override to follow a value that the source takes from its brokers. */
static bool needs_override(const struct config_context *x, const struct topic_setting *source)
{
    struct pair defaults = { *source, find_setting(x->reference, source->name) };

    if (!defaults.target.value || !decides_what_is_kept(source->name))
        return false;
    if (defaults.target.is_override) /* the target's default is unknown */
        return true;
    if (x->has_identical_names || is_policy(source->name))
        return !is_same(source->value, defaults.target.value);
    return target_keeps_less(&defaults);
}

int64_t config_choose_interval_ms(bool has_identical_names)
{
    return has_identical_names ? IDENTICAL_INTERVAL_MS : PREFIXED_INTERVAL_MS;
}

struct topic_config config_plan_state_topic(int16_t replicas, struct arena *a)
{
    struct topic_config c = { 0 };

    add_override(&c, "cleanup.policy", "compact", a);
    add_override(&c, TIMESTAMP_TYPE, "CreateTime", a);
    add_override(&c, "unclean.leader.election.enable", "false", a);
    add_override(&c, "segment.bytes", "16777216", a);
    add_override(&c, "segment.ms", "600000", a);
    if (replicas == PREFERRED_REPLICAS)
        add_override(&c, "min.insync.replicas", "2", a);
    return c;
}

bool config_is_only_compacted(const struct topic_config *c)
{
    const char *policy = topic_config_find(c, "cleanup.policy");

    return policy && config_list_has(policy, "compact") && !config_list_has(policy, "delete");
}

/* Any type and any one bound are enough, so that a finished topic is usually still recognized. */
bool config_is_of_a_copy(const struct topic_config *c)
{
    for (size_t i = 0; i < ARRAY_LEN(bounds); i++)
        if (is_same(topic_config_find_override(c, bounds[i]), UNLIMITED))
            return topic_config_find_override(c, TIMESTAMP_TYPE);
    return false;
}

bool config_is_blocked(const struct topic_config *c)
{
    return is_same(topic_config_find_override(c, BLOCK_LIMIT_NAME), BLOCK_LIMIT_VALUE) &&
           is_same(topic_config_find_override(c, BLOCK_CODEC_NAME), BLOCK_CODEC_VALUE);
}

/* The limit alone decides, because half of a block must not be copied either. */
static bool is_part_of_block(const struct topic_config *c, const char *name)
{
    return (is_same(name, BLOCK_LIMIT_NAME) || is_same(name, BLOCK_CODEC_NAME)) &&
           is_same(topic_config_find_override(c, BLOCK_LIMIT_NAME), BLOCK_LIMIT_VALUE);
}

bool config_is_risky(const struct config_context *x, const struct topic_setting *change,
                     const struct topic_config *target)
{
    /* The setting before and after the change. */
    struct pair p = { find_setting(target, change->name),
                      change->value ? *change : find_setting(x->reference, change->name) };

    if (!decides_what_is_kept(change->name) && !is_same(change->name, "max.compaction.lag.ms"))
        return false;
    if (!p.source.value || !p.target.value || (!change->value && p.target.is_override))
        return true; /* one of the values is unknown */
    if (is_policy(change->name))
        return adds_policy(&p, "delete") || adds_policy(&p, "compact");
    return config_parse_limit(p.target.value) < config_parse_limit(p.source.value);
}

struct topic_config config_plan_creation(const struct config_context *x, const struct topic_config *source,
                                         struct arena *a)
{
    struct topic_config c = { 0 };

    for (size_t i = 0; i < source->n; i++) {
        const struct topic_setting *s = &source->items[i];

        if (is_copied(s->name) && !is_part_of_block(source, s->name) &&
            (s->is_override || needs_override(x, s)))
            add_override(&c, s->name, s->value, a);
    }
    add_override(&c, TIMESTAMP_TYPE, "CreateTime", a);
    for (size_t i = 0; i < ARRAY_LEN(bounds); i++)
        if (topic_config_find(x->reference, bounds[i]))
            add_override(&c, bounds[i], UNLIMITED, a);
    return c;
}

static void record_sighting(struct sighting *s, const struct topic_setting *setting)
{
    s->is_override = setting->is_override;
    if (is_same(s->value, setting->value))
        return;
    mem_free(s->value);
    s->value = setting->value ? mem_strdup(setting->value) : NULL;
}

static void set_origin(const struct config_context *x, struct entry *e, const struct pair *p,
                       enum origin origin)
{
    int precedence = !p->source.is_override && p->target.is_override ? 2 : x->yields;

    e->origin = origin;
    if (!x->has_identical_names)
        e->due_ms = x->now_ms;
    else if (origin == ORIGIN_SOURCE)
        e->due_ms = x->now_ms + KNOWN_CHANGE_DELAY_MS;
    else
        e->due_ms = x->now_ms + UNKNOWN_CHANGE_DELAY_MS + (int64_t)precedence * PRECEDENCE_STEP_MS;
}

/* The source has changed, and not by a copy from the target. */
static enum origin judge_source_change(const struct config_context *x, const struct entry *e,
                                       const struct pair *p, bool has_target_changed)
{
    bool is_new_default = !p->source.is_override && !e->source.is_override;

    if (x->has_identical_names && has_target_changed)
        return ORIGIN_UNKNOWN;
    if (is_new_default &&
        !(decides_what_is_kept(p->source.name) && is_same(p->target.value, e->source.value)))
        return ORIGIN_UNKNOWN;
    return ORIGIN_SOURCE;
}

static void update_origin(const struct config_context *x, struct entry *e, const struct pair *p)
{
    bool has_new_value = !is_same(p->source.value, e->source.value);
    bool has_source_changed = has_new_value || p->source.is_override != e->source.is_override;
    bool has_target_changed = e->target.value && !is_same(p->target.value, e->target.value);
    bool is_echo = x->has_identical_names && has_new_value && is_same(p->source.value, e->target.value);

    if (has_source_changed && !is_echo)
        set_origin(x, e, p, judge_source_change(x, e, p, has_target_changed));
    else if (has_target_changed && !p->target.is_override && !e->target.is_override)
        set_origin(x, e, p, ORIGIN_UNKNOWN); /* the target's brokers have a new default */
    else if (has_target_changed || is_echo)
        e->origin = ORIGIN_NONE;
    if (!x->has_identical_names && e->origin == ORIGIN_NONE)
        set_origin(x, e, p, ORIGIN_UNKNOWN);
}

static struct entry *observe_pair(const struct config_context *x, struct config_history *h,
                                  const struct pair *p)
{
    struct entry *e = map_get_str(&h->by_name, str_of(p->source.name));

    if (e) {
        update_origin(x, e, p);
    } else {
        e = mem_new(struct entry);
        (void)map_set(&h->by_name, p->source.name, strlen(p->source.name), e);
        set_origin(x, e, p, ORIGIN_UNKNOWN);
        /* The target must not delete the first copied records. */
        if (h->is_own_topic || target_keeps_less(p))
            e->due_ms = x->now_ms;
    }
    record_sighting(&e->source, &p->source);
    record_sighting(&e->target, &p->target);
    return e;
}

enum action { ACTION_NONE, ACTION_SET, ACTION_REMOVE };

static enum action choose_action(const struct config_context *x, enum origin origin, const struct pair *p)
{
    bool differs = !is_same(p->source.value, p->target.value);

    if (origin == ORIGIN_NONE)
        return ACTION_NONE;
    if (p->source.is_override && !differs)
        return p->target.is_override || x->has_identical_names ? ACTION_NONE : ACTION_SET;
    if (origin == ORIGIN_UNKNOWN && (!p->source.is_override || is_same(p->source.name, "max.message.bytes")))
        return target_keeps_less(p) ? ACTION_SET : ACTION_NONE;
    if (p->source.is_override || needs_override(x, &p->source))
        return differs ? ACTION_SET : ACTION_NONE;
    return p->target.is_override ? ACTION_REMOVE : ACTION_NONE;
}

struct topic_config config_plan_changes(const struct config_context *x, struct config_history *h,
                                        const struct topic_config *source, const struct topic_config *target,
                                        struct arena *a)
{
    struct topic_config changes = { 0 };

    for (size_t i = 0; i < source->n; i++) {
        struct pair p = { source->items[i], find_setting(target, source->items[i].name) };
        enum action action;
        struct entry *e;

        if (!is_copied(p.source.name) || is_part_of_block(source, p.source.name) ||
            is_part_of_block(target, p.source.name))
            continue;
        e = observe_pair(x, h, &p);
        action = choose_action(x, e->origin, &p);
        if (action == ACTION_NONE)
            e->origin = ORIGIN_NONE;
        else if (x->now_ms >= e->due_ms)
            add_override(&changes, p.source.name, action == ACTION_SET ? p.source.value : NULL, a);
    }
    return changes;
}

void config_history_confirm(struct config_history *h, const struct topic_setting *change)
{
    struct entry *e = map_get_str(&h->by_name, str_of(change->name));

    e->origin = ORIGIN_NONE;
    record_sighting(&e->target, change);
}

void config_history_done(struct config_history *h)
{
    struct entry *e;

    for (size_t at = 0; (e = map_next_value(&h->by_name, &at));) {
        mem_free(e->source.value);
        mem_free(e->target.value);
        mem_free(e);
    }
    map_done(&h->by_name);
    *h = (struct config_history){ 0 };
}

static void add_difference(struct topic_config *changes, const struct topic_config *target, const char *name,
                           const char *value, struct arena *a)
{
    const char *current = topic_config_find(target, name);

    if (value && current && !is_same(value, current))
        add_override(changes, name, value, a);
}

struct topic_config config_plan_finish(const struct topic_config *source, const struct topic_config *target,
                                       struct arena *a)
{
    const char *old_bound = topic_config_find(source, OLD_BOUND);
    struct topic_config changes = { 0 };

    add_difference(&changes, target, TIMESTAMP_TYPE, topic_config_find(source, TIMESTAMP_TYPE), a);
    for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
        const char *value = topic_config_find(source, bounds[i]);

        /* The old setting applies in each direction that has no limit of its own. */
        if (old_bound && (!value || is_same(value, UNLIMITED)))
            value = old_bound;
        add_difference(&changes, target, bounds[i], value, a);
    }
    return changes;
}

struct topic_config config_list_left(const struct topic_config *source, const struct topic_config *target,
                                     struct arena *a)
{
    struct topic_config left = { 0 };

    for (size_t i = 0; i < source->n; i++) {
        const struct topic_setting *s = &source->items[i];
        const char *current = topic_config_find(target, s->name);
        bool is_finished = strstr(s->name, "message.timestamp.") && (current || is_same(s->name, OLD_BOUND));

        /* Throttles name the source's brokers. */
        if (s->is_override && !is_same(s->value, current) && !is_finished &&
            !is_part_of_block(source, s->name) && !strstr(s->name, ".throttled."))
            topic_config_add(&left, *s, a);
    }
    return left;
}
