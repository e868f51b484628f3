#include "agent/supervise/engine.h"

#include "tests/lib/test.h"

static void a_default_of_a_newer_klammd_does_not_outdate_a_running_broker(void **state)
{
    char text[] = "x", kind[] = "broker";
    struct wanted_process w = { .id = text, .cluster_name = text, .kind = kind, .zone = text, .address = text,
                                .voters = text, .properties = json_pack("{ss}", "num.partitions", "1") };
    OWNED_BUF running = { 0 };

    (void)state;
    engine_properties(&w, "/d", &running);
    assert_false(engine_is_outdated(&w, "/d", buf_slice(&running)));
    json_object_set_new(w.properties, "queued.max.request.bytes", json_string("268435456"));
    assert_false(engine_is_outdated(&w, "/d", buf_slice(&running)));
    json_object_set_new(w.properties, "num.partitions", json_string("2"));
    assert_true(engine_is_outdated(&w, "/d", buf_slice(&running)));
    json_decref(w.properties);
}

static void a_broker_that_an_older_agent_launched_is_not_outdated(void **state)
{
    static const char line[] = "klamm.managed.directory=/d\n";
    char text[] = "x", kind[] = "broker";
    struct wanted_process w = { .id = text, .cluster_name = text, .kind = kind, .zone = text, .address = text,
                                .voters = text };
    OWNED_BUF running = { 0 };
    uint8_t *at;

    (void)state;
    engine_properties(&w, "/d", &running);
    at = memmem(running.p, running.n, line, strlen(line));
    assert_non_null(at);
    running.n -= strlen(line);
    memmove(at, at + strlen(line), running.n - (size_t)(at - running.p));
    assert_false(engine_is_outdated(&w, "/d", buf_slice(&running)));
    w.zone = kind;
    assert_true(engine_is_outdated(&w, "/d", buf_slice(&running)));
}

TEST_MAIN(TEST(a_default_of_a_newer_klammd_does_not_outdate_a_running_broker),
          TEST(a_broker_that_an_older_agent_launched_is_not_outdated))
