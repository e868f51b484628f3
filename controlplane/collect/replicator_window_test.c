#include "tests/lib/test.h"

#include <stdio.h>

#include "controlplane/collect/replicator_window.h"

enum { START_MS = 1000000 };

static void collect_sample(void *ctx, const struct replicator_sample *s)
{
    static const char *const suffixes[] = { "", "/source", "/target", "/" };
    char key[100];

    (void)snprintf(key, sizeof(key), "%s%s%s", s->name, suffixes[s->scope], s->topic ? s->topic : "");
    assert_null(json_object_get(ctx, key));
    json_object_set_new(ctx, key, json_real(s->value));
}

/* -1: the metric has no sample. */
static int find_value(const struct replicator_window *w, const char *key)
{
    json_auto_t *samples = json_object();

    replicator_window_emit(w, collect_sample, samples);
    return (int)replicator_read_figure(samples, key);
}

static json_t *make_status(int started_ms, int at_ms, int bytes, int failures)
{
    return json_pack("{s:s, s:i, s:i, s:i, s:{s:i, s:n, s:i, s:i, s:i}, s:{s:b, s:i, s:i}, s:{s:b, s:i, s:i},"
                     " s:[{s:s, s:n, s:i, s:i}], s:{s:i, s:i}}",
                     "state", "RUNNING", "startedMs", started_ms, "atMs", at_ms, "topicCount", 1, "totals",
                     "messageLag", 7, "latencyMs", "bytes", bytes, "bytesIn", 2 * bytes, "failures", failures,
                     "source", "reachable", 1, "authErrors", 0, "throttleMs", 10 * failures, "target",
                     "reachable", 0, "authErrors", failures, "throttleMs", 0, "topics", "name", "orders",
                     "messageLag", "latencyMs", 40, "bytes", bytes, "groups", "count", 3, "syncFailures",
                     failures);
}

static bool add_status(struct replicator_window *w, int64_t minute, json_t *status)
{
    bool is_new = replicator_window_add(w, status, minute);

    json_decref(status);
    return is_new;
}

static void every_metric_is_derived_and_unknown_values_are_absent(void **state)
{
    static const struct {
        const char *key;
        int value;
    } expected[] = {
        { "MessageLag", 7 },
        { "MessageLag/orders", -1 },
        { "ReplicationLatency", -1 },
        { "ReplicationLatency/orders", 40 },
        { "ReplicatorThroughput", 1000 },
        { "ReplicatorThroughput/orders", 1000 },
        { "ReplicatorBytesInPerSec", 2000 },
        { "ReplicatorFailure", 2 },
        { "ReplicationFailures", 2 },
        { "AuthError/source", 0 },
        { "AuthError/target", 2 },
        { "ThrottleTime/source", 20 },
        { "KafkaClusterPingSuccessCount/source", 1 },
        { "KafkaClusterPingSuccessCount/target", 0 },
        { "TopicCount", 1 },
        { "ConsumerGroupCount", 3 },
        { "ConsumerGroupOffsetSyncFailure", 2 },
    };
    struct replicator_window w = { 0 };

    (void)state;
    assert_true(add_status(&w, 1, make_status(START_MS, START_MS + 4000, 4000, 2)));
    assert_false(add_status(&w, 2, make_status(START_MS, START_MS + 4000, 4000, 2)));
    for (size_t i = 0; i < sizeof(expected) / sizeof(expected[0]); i++)
        if (find_value(&w, expected[i].key) != expected[i].value)
            fail_msg("%s is %d", expected[i].key, find_value(&w, expected[i].key));
    replicator_window_done(&w);
}

static void the_first_status_of_an_old_process_is_only_a_baseline(void **state)
{
    struct replicator_window w = { 0 };

    (void)state;
    assert_true(add_status(&w, 1, make_status(0, START_MS, 900000, 50)));
    assert_int_equal(find_value(&w, "MessageLag"), 7);
    assert_int_equal(find_value(&w, "ReplicatorFailure"), -1);
    assert_int_equal(find_value(&w, "ReplicatorThroughput"), -1);
    assert_int_equal(find_value(&w, "ReplicatorThroughput/orders"), -1);
    assert_true(add_status(&w, 1, make_status(0, START_MS + 5000, 900500, 51)));
    assert_int_equal(find_value(&w, "ReplicatorFailure"), 1);
    assert_int_equal(find_value(&w, "ReplicatorThroughput"), 100);
    replicator_window_done(&w);
}

static void counts_continue_across_a_restart_and_begin_again_each_minute(void **state)
{
    struct replicator_window w = { 0 };

    (void)state;
    assert_true(add_status(&w, 1, make_status(START_MS, START_MS + 5000, 1000, 2)));
    assert_true(add_status(&w, 1, make_status(START_MS + 5000, START_MS + 10000, 3000, 3)));
    assert_int_equal(find_value(&w, "ReplicatorFailure"), 5);
    assert_int_equal(find_value(&w, "ReplicatorThroughput"), 400);
    assert_int_equal(find_value(&w, "ReplicatorThroughput/orders"), 400);
    assert_true(add_status(&w, 2, make_status(START_MS + 5000, START_MS + 15000, 3000, 3)));
    assert_int_equal(find_value(&w, "ReplicatorFailure"), 0);
    assert_int_equal(find_value(&w, "ReplicatorThroughput"), 0);
    replicator_window_done(&w);
}

static void a_clock_that_is_set_back_gives_counts_but_no_rate(void **state)
{
    struct replicator_window w = { 0 };

    (void)state;
    assert_true(add_status(&w, 1, make_status(0, START_MS, 0, 0)));
    assert_true(add_status(&w, 1, make_status(0, START_MS - 5000, 500, 1)));
    assert_int_equal(find_value(&w, "ReplicatorFailure"), 1);
    assert_int_equal(find_value(&w, "ReplicatorThroughput"), -1);
    replicator_window_done(&w);
}

TEST_MAIN(TEST(every_metric_is_derived_and_unknown_values_are_absent),
          TEST(the_first_status_of_an_old_process_is_only_a_baseline),
          TEST(counts_continue_across_a_restart_and_begin_again_each_minute),
          TEST(a_clock_that_is_set_back_gives_counts_but_no_rate))
