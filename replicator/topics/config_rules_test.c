#include "replicator/topics/config_rules.h"

#include <stdio.h>

#include "common/invariant.h"
#include "common/mem.h"
#include "common/rng.h"
#include "tests/lib/test.h"

#define DEFAULTS                                                                                             \
    "cleanup.policy=delete retention.ms=7 retention.bytes=-1 max.message.bytes=1000 segment.ms=7 "

/* Parses "name=value name:value ...", where ':' marks an override. A later setting replaces an earlier one.
 */
static struct topic_config parse_config(const char *text, struct arena *a)
{
    struct topic_config c = { 0 };
    char *rest = arena_text(a, str_of(text));

    for (char *word; (word = strtok_r(rest, " ", &rest));) {
        char *sign = strpbrk(word, "=:");
        struct topic_setting s = { word, sign + 1, *sign == ':' };
        size_t i = 0;

        *sign = '\0';
        while (i < c.n && strcmp(c.items[i].name, word) != 0)
            i++;
        if (i < c.n)
            c.items[i] = s;
        else
            topic_config_add(&c, s, a);
    }
    return c;
}

static const char *print_config(struct topic_config c, struct arena *a)
{
    const char *text = "";

    for (size_t i = 0; i < c.n; i++)
        text = arena_printf(a, "%s%s%s:%s", text, i ? " " : "", c.items[i].name,
                            c.items[i].value ? c.items[i].value : "(removed)");
    return text;
}

static void check_creation(bool has_identical_names, const char *source, const char *reference,
                           const char *expected)
{
    OWNED_ARENA a = { 0 };
    struct topic_config from = parse_config(source, &a), defaults = parse_config(reference, &a);
    struct config_context x = { .has_identical_names = has_identical_names, .reference = &defaults };

    assert_string_equal(print_config(config_plan_creation(&x, &from, &a), &a), expected);
}

#define CREATE_TIME "message.timestamp.type:CreateTime"

static void a_new_topic_gets_the_overrides_that_are_not_specific_to_a_cluster(void **state)
{
    (void)state;
    check_creation(false,
                   DEFAULTS
                   "retention.ms:1 segment.ms:2 min.insync.replicas:3 remote.storage.enable:true "
                   "local.retention.ms:1 message.timestamp.type:LogAppendTime message.format.version:1 "
                   "message.timestamp.after.max.ms:1 unclean.leader.election.enable:true "
                   "leader.replication.throttled.replicas:* follower.replication.throttled.replicas:*",
                   DEFAULTS, "retention.ms:1 segment.ms:2 " CREATE_TIME);
}

static void a_new_topic_gets_the_timestamp_bounds_that_the_target_knows(void **state)
{
    (void)state;
    check_creation(false, "", "message.timestamp.difference.max.ms=5",
                   CREATE_TIME " message.timestamp.difference.max.ms:9223372036854775807");
    check_creation(false, "", "message.timestamp.before.max.ms=5 message.timestamp.after.max.ms=5",
                   CREATE_TIME " message.timestamp.before.max.ms:9223372036854775807 "
                               "message.timestamp.after.max.ms:9223372036854775807");
}

static void a_new_topic_keeps_as_much_as_the_defaults_of_the_source(void **state)
{
    (void)state;
    check_creation(false, DEFAULTS, DEFAULTS, CREATE_TIME);
    check_creation(
        false, DEFAULTS "cleanup.policy=compact retention.ms=-1 max.message.bytes=2000 segment.ms=9",
        DEFAULTS "retention.bytes=5",
        "cleanup.policy:compact retention.ms:-1 retention.bytes:-1 max.message.bytes:2000 " CREATE_TIME);
    check_creation(false, DEFAULTS "retention.ms=1", DEFAULTS, CREATE_TIME);
    check_creation(true, DEFAULTS "retention.ms=1", DEFAULTS, "retention.ms:1 " CREATE_TIME);
    check_creation(false, DEFAULTS, DEFAULTS "cleanup.policy:delete", "cleanup.policy:delete " CREATE_TIME);
}

static void the_state_topic_is_compacted_and_durable(void **state)
{
    OWNED_ARENA a = { 0 };
    struct topic_config three = config_plan_state_topic(3, &a), two = config_plan_state_topic(2, &a);
    struct topic_config both = parse_config("cleanup.policy:compact,delete", &a), none = { 0 };

    (void)state;
    assert_true(config_is_only_compacted(&three));
    assert_string_equal(topic_config_find(&three, "min.insync.replicas"), "2");
    assert_null(topic_config_find(&two, "min.insync.replicas"));
    assert_false(config_is_only_compacted(&both) || config_is_only_compacted(&none));
}

/* One topic in one cluster. */
struct site {
    struct topic_config defaults, config;
};

struct flow {
    struct site *from, *to;
    struct config_context context;
    struct config_history history;
    bool is_running;
    int64_t next_ms;
};

struct world {
    struct arena arena;
    struct site a, b;
    struct flow forward, back;
    int64_t now_ms;
    unsigned writes;
};

static void start_world(struct world *w, bool has_identical_names, const char *a, const char *b)
{
    *w = (struct world){ 0 };
    w->a.defaults = parse_config(DEFAULTS, &w->arena);
    w->b.defaults = parse_config(DEFAULTS, &w->arena);
    w->a.config = parse_config(arena_printf(&w->arena, DEFAULTS "%s", a), &w->arena);
    w->b.config = parse_config(arena_printf(&w->arena, DEFAULTS "%s", b), &w->arena);
    w->forward =
        (struct flow){ &w->a, &w->b, { has_identical_names, false, &w->b.defaults, 0 }, .is_running = true };
    w->back = (struct flow){ &w->b, &w->a, { true, true, &w->a.defaults, 0 }, .is_running = false };
}

static void end_world(struct world *w)
{
    config_history_done(&w->forward.history);
    config_history_done(&w->back.history);
    arena_done(&w->arena);
}

static struct topic_setting *find_item(const struct topic_config *c, const char *name)
{
    size_t i = 0;

    while (i < c->n && strcmp(c->items[i].name, name) != 0)
        i++;
    INVARIANT(i < c->n);
    return &c->items[i];
}

static void set_override(struct site *s, const char *name, const char *value)
{
    *find_item(&s->config, name) =
        value ? (struct topic_setting){ name, value, true } : *find_item(&s->defaults, name);
}

static void set_default(struct site *s, const char *name, const char *value)
{
    find_item(&s->defaults, name)->value = value;
    if (!find_item(&s->config, name)->is_override)
        set_override(s, name, NULL);
}

static void step_flow(struct world *w, struct flow *f)
{
    struct topic_config changes;

    if (!f->is_running || w->now_ms < f->next_ms)
        return;
    f->next_ms = w->now_ms + config_choose_interval_ms(f->context.has_identical_names);
    f->context.now_ms = w->now_ms;
    changes = config_plan_changes(&f->context, &f->history, &f->from->config, &f->to->config, &w->arena);
    for (size_t i = 0; i < changes.n; i++, w->writes++) {
        set_override(f->to, changes.items[i].name, changes.items[i].value);
        config_history_confirm(&f->history, &changes.items[i]);
    }
}

static void pass_seconds(struct world *w, int seconds)
{
    for (int i = 0; i < seconds; i++, w->now_ms += 1000) {
        step_flow(w, &w->forward);
        step_flow(w, &w->back);
    }
}

/* `expected` is "=value" or ":value", as in parse_config. */
static void check_setting(const struct site *s, const char *name, const char *expected)
{
    const struct topic_setting *item = find_item(&s->config, name);
    char text[64];

    (void)snprintf(text, sizeof(text), "%c%s", item->is_override ? ':' : '=', item->value);
    assert_string_equal(text, expected);
}

static void overrides_and_their_removal_are_copied_within_30_seconds(void **state)
{
    (void)state;
    for (int identical = 0; identical < 2; identical++) {
        struct world w;

        start_world(&w, identical, "", "");
        pass_seconds(&w, 1);
        set_override(&w.a, "retention.ms", "3");
        set_override(&w.a, "segment.ms", "4");
        pass_seconds(&w, 30);
        check_setting(&w.b, "retention.ms", ":3");
        check_setting(&w.b, "segment.ms", ":4");
        set_override(&w.a, "retention.ms", NULL);
        set_override(&w.a, "segment.ms", NULL);
        pass_seconds(&w, 30);
        check_setting(&w.b, "retention.ms", "=7");
        check_setting(&w.b, "segment.ms", "=7");
        pass_seconds(&w, 300);
        assert_int_equal(w.writes, 4);
        end_world(&w);
    }
}

static void removing_an_override_does_not_expose_a_shorter_default(void **state)
{
    struct world w;

    (void)state;
    start_world(&w, false, "retention.ms:9", "retention.ms:9");
    set_default(&w.b, "retention.ms", "1");
    pass_seconds(&w, 1);
    set_override(&w.a, "retention.ms", NULL);
    pass_seconds(&w, 30);
    check_setting(&w.b, "retention.ms", ":7");
    assert_int_equal(w.writes, 1);
    end_world(&w);
}

static void an_existing_target_is_protected_from_its_defaults(void **state)
{
    (void)state;
    for (int identical = 0; identical < 2; identical++) {
        struct world w;

        start_world(&w, identical, "cleanup.policy=compact retention.ms=30", "retention.ms:1");
        pass_seconds(&w, 1);
        check_setting(&w.b, "cleanup.policy", ":compact");
        check_setting(&w.b, "retention.ms", ":30");
        set_default(&w.b, "retention.bytes", "100");
        pass_seconds(&w, 60);
        check_setting(&w.b, "retention.bytes", ":-1");
        end_world(&w);
    }
}

static void defaults_of_the_source_do_not_remove_overrides_of_the_target(void **state)
{
    struct world w;

    (void)state;
    start_world(&w, false, "", "retention.ms:-1 cleanup.policy:compact segment.ms:1");
    pass_seconds(&w, 100);
    set_default(&w.a, "retention.ms", "8");
    set_default(&w.a, "segment.ms", "8");
    pass_seconds(&w, 100);
    assert_int_equal(w.writes, 0);
    end_world(&w);
}

static void a_prefixed_topic_returns_to_the_source_except_for_a_larger_message_size(void **state)
{
    struct world w;

    (void)state;
    start_world(&w, false, "segment.ms:1 max.message.bytes:500", "segment.ms:1 max.message.bytes:500");
    pass_seconds(&w, 1);
    set_override(&w.b, "segment.ms", "2");
    set_override(&w.b, "max.message.bytes", "9000");
    pass_seconds(&w, 100);
    config_history_done(&w.forward.history);
    pass_seconds(&w, 100);
    check_setting(&w.b, "segment.ms", ":1");
    check_setting(&w.b, "max.message.bytes", ":9000");
    set_override(&w.a, "max.message.bytes", "600");
    pass_seconds(&w, 30);
    check_setting(&w.b, "max.message.bytes", ":600");
    end_world(&w);
}

static void a_change_that_is_not_confirmed_is_planned_again(void **state)
{
    OWNED_ARENA a = { 0 };
    struct topic_config source = parse_config("vendor.setting:1", &a), target = parse_config(DEFAULTS, &a);
    struct config_context x = { .has_identical_names = true, .reference = &target };
    struct config_history h = { .is_own_topic = true };

    (void)state;
    for (int i = 0; i < 3; i++)
        assert_string_equal(print_config(config_plan_changes(&x, &h, &source, &target, &a), &a),
                            "vendor.setting:1");
    config_history_done(&h);
}

static void start_two_ways(struct world *w, const char *a, const char *b, int phase_seconds)
{
    start_world(w, true, a, b);
    w->back.is_running = true;
    w->back.next_ms = phase_seconds * 1000LL;
}

/* A user changes one site at random times, and often returns to an earlier value. */
static void opposite_replicators_never_undo_a_change(void **state)
{
    static const char *const values[] = { NULL, "1", "7", "9" };

    (void)state;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        const char *name = seed % 3 ? "retention.ms" : "segment.ms";
        struct rng rng;
        struct world w;
        struct site *changed = seed % 2 ? &w.a : &w.b, *other = seed % 2 ? &w.b : &w.a;

        rng_seed(&rng, seed);
        start_two_ways(&w, "", "", (int)rng_below(&rng, 10));
        if (seed % 3 == 1) {
            set_default(changed, name, "3");
            set_override(other, name, "3");
        }
        pass_seconds(&w, 20);
        for (int i = 0; i <= 10; i++) {
            const char *value;

            set_override(changed, name, values[rng_below(&rng, ARRAY_LEN(values))]);
            value = topic_config_find(&changed->config, name);
            pass_seconds(&w, i < 10 ? (int)rng_below(&rng, 45) : 300);
            assert_string_equal(topic_config_find(&changed->config, name), value);
        }
        assert_string_equal(topic_config_find(&other->config, name),
                            topic_config_find(&changed->config, name));
        end_world(&w);
    }
}

static void a_restarted_replicator_waits_for_the_opposite_one(void **state)
{
    struct world w;

    (void)state;
    start_two_ways(&w, "retention.ms:5", "retention.ms:5", 3);
    pass_seconds(&w, 20);
    set_override(&w.b, "retention.ms", "6");
    config_history_done(&w.forward.history);
    pass_seconds(&w, 300);
    check_setting(&w.a, "retention.ms", ":6");
    check_setting(&w.b, "retention.ms", ":6");
    end_world(&w);
}

static void a_change_survives_while_the_opposite_replicator_is_down(void **state)
{
    struct world w;

    (void)state;
    start_world(&w, true, "retention.ms:5", "retention.ms:5");
    pass_seconds(&w, 20);
    set_override(&w.b, "retention.ms", "2");
    pass_seconds(&w, 3600);
    assert_int_equal(w.writes, 0);
    end_world(&w);
}

static void differences_of_unknown_origin_end_with_one_write(void **state)
{
    (void)state;
    for (int phase = 0; phase < 10; phase++) {
        struct world w;

        start_two_ways(&w, "segment.ms:1", "segment.ms:2 retention.ms:1", phase);
        pass_seconds(&w, 600);
        check_setting(&w.b, "segment.ms", ":1");
        check_setting(&w.a, "retention.ms", "=7");
        check_setting(&w.b, "retention.ms", ":7");
        assert_int_equal(w.writes, 2);
        end_world(&w);
    }
}

static void changes_that_keep_less_are_risky(void **state)
{
    static const struct {
        const char *target, *name, *value;
        bool is_risky;
    } cases[] = {
        { "retention.ms:-1", "retention.ms", "9", true },
        { "retention.ms:9", "retention.ms", "-1", false },
        { "retention.ms:9", "retention.ms", NULL, true },
        { "retention.ms:5", "retention.ms", NULL, false },
        { "max.compaction.lag.ms=9", "max.compaction.lag.ms", "1", true },
        { "cleanup.policy=delete", "cleanup.policy", "compact", true },
        { "cleanup.policy:compact,delete", "cleanup.policy", "compact", false },
        { "segment.ms=7", "segment.ms", "1", false },
    };
    OWNED_ARENA a = { 0 };
    struct topic_config defaults = parse_config(DEFAULTS, &a);
    struct config_context x = { .reference = &defaults };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct topic_config target = parse_config(cases[i].target, &a);
        struct topic_setting change = { .name = cases[i].name, .value = cases[i].value };

        assert_int_equal(config_is_risky(&x, &change, &target), cases[i].is_risky);
    }
}

#define BLOCK "max.message.bytes:78 compression.type:gzip"

static void a_write_block_is_neither_copied_nor_overwritten(void **state)
{
    struct world w;

    (void)state;
    check_creation(true, DEFAULTS BLOCK, DEFAULTS, CREATE_TIME);
    start_two_ways(&w, BLOCK, "compression.type:lz4", 3);
    pass_seconds(&w, 300);
    assert_int_equal(w.writes, 0);
    end_world(&w);
}

static void finishing_translates_the_old_timestamp_bound(void **state)
{
    OWNED_ARENA a = { 0 };
    struct topic_config source =
        parse_config("message.timestamp.difference.max.ms:5 min.insync.replicas:3 " BLOCK, &a);
    struct topic_config target = parse_config(CREATE_TIME " message.timestamp.after.max.ms:9", &a);

    (void)state;
    assert_string_equal(print_config(config_plan_finish(&source, &target, &a), &a),
                        "message.timestamp.after.max.ms:5");
    assert_string_equal(print_config(config_list_left(&source, &target, &a), &a), "min.insync.replicas:3");
}

TEST_MAIN(TEST(a_new_topic_gets_the_overrides_that_are_not_specific_to_a_cluster),
          TEST(a_new_topic_gets_the_timestamp_bounds_that_the_target_knows),
          TEST(a_new_topic_keeps_as_much_as_the_defaults_of_the_source),
          TEST(the_state_topic_is_compacted_and_durable),
          TEST(overrides_and_their_removal_are_copied_within_30_seconds),
          TEST(removing_an_override_does_not_expose_a_shorter_default),
          TEST(an_existing_target_is_protected_from_its_defaults),
          TEST(defaults_of_the_source_do_not_remove_overrides_of_the_target),
          TEST(a_prefixed_topic_returns_to_the_source_except_for_a_larger_message_size),
          TEST(a_change_that_is_not_confirmed_is_planned_again),
          TEST(changes_that_keep_less_are_risky), TEST(a_write_block_is_neither_copied_nor_overwritten),
          TEST(finishing_translates_the_old_timestamp_bound),
          TEST(opposite_replicators_never_undo_a_change),
          TEST(a_restarted_replicator_waits_for_the_opposite_one),
          TEST(a_change_survives_while_the_opposite_replicator_is_down),
          TEST(differences_of_unknown_origin_end_with_one_write))
