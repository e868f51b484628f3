#include "tests/lib/test.h"

#include "api/agent/heartbeat.h"
#include "common/mem.h"

static json_t *make_report(const char *state, int used, int age_ms, int cpu_ms, int partitions)
{
    return json_pack("{s:[{s:s, s:s}, {s:s, s:s, s:i, s:{s:i}, s:{s:i, s:i}}]}",
                     "processes", "id", "u/controller-1", "state", "running", "id", "u/broker-1", "state",
                     state, "usedBytes", used, "figures", "cpuMs", cpu_ms, "view", "ageMs", age_ms,
                     "partitions", partitions);
}

static void expect_heartbeat(json_t *report, const char *expected)
{
    json_auto_t *before = make_report("running", 1, 1, 1, 1);

    assert_int_equal(heartbeat_is_same_report(before, report), expected != NULL);
    if (expected) {
        json_auto_t *heartbeat = heartbeat_encode(7, before, report);
        OWNED_MEM char *text = json_dumps(heartbeat, JSON_COMPACT);

        assert_string_equal(text, expected);
    }
    json_decref(report);
}

static void a_heartbeat_has_only_the_measurements_that_have_changed(void **state)
{
    (void)state;
    expect_heartbeat(make_report("running", 1, 1, 1, 1),
                     "{\"tag\":7,\"processes\":{\"u/broker-1\":{\"ageMs\":1}}}");
    expect_heartbeat(make_report("running", 2, 3, 4, 1),
                     "{\"tag\":7,\"processes\":{\"u/broker-1\":{\"ageMs\":3,\"usedBytes\":2,"
                     "\"figures\":{\"cpuMs\":4}}}}");
}

static void any_other_change_needs_a_report(void **state)
{
    (void)state;
    expect_heartbeat(make_report("failed", 1, 1, 1, 1), NULL);
    expect_heartbeat(make_report("running", 1, 1, 1, 2), NULL);
    expect_heartbeat(NULL, NULL);
    assert_false(heartbeat_is_same_report(NULL, NULL));
}

static void a_new_cursor_needs_no_poll_but_a_new_certificate_does(void **state)
{
    json_auto_t *before = json_pack("{s:i, s:{s:s}}", "certificates", 1, "identities", "cursor", "a:1");
    json_auto_t *poll = json_pack("{s:i, s:{s:s}, s:[s]}", "certificates", 1, "identities", "cursor", "b:1",
                                  "firewallSources", "list");

    (void)state;
    assert_true(heartbeat_is_same_poll(before, poll));
    json_object_set_new(poll, "certificates", json_integer(2));
    assert_false(heartbeat_is_same_poll(before, poll));
}

TEST_MAIN(TEST(a_new_cursor_needs_no_poll_but_a_new_certificate_does),
          TEST(a_heartbeat_has_only_the_measurements_that_have_changed),
          TEST(any_other_change_needs_a_report))
