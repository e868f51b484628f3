#include "agent/supervise/engine.h"

#include "common/fs.h"
#include "common/mem.h"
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

static void check_host(const char *dir, const char *listeners, const char *expected)
{
    char text[] = "x", kind[] = "broker", host[ENGINE_HOST_BYTES];
    struct wanted_process w = { .id = text, .cluster_name = text, .kind = kind, .zone = text, .address = text,
                                .voters = text,
                                .properties = json_pack("{ss, ss}", "advertised.listeners", "A://other:1",
                                                        "listeners", listeners) };

    assert_ok(engine_write_properties(&w, dir, NULL));
    engine_read_host(dir, host);
    assert_string_equal(host, expected);
    json_decref(w.properties);
}

static void the_address_of_the_last_launch_is_read_from_its_properties(void **state)
{
    OWNED_MEM char *dir = test_dir();
    char host[ENGINE_HOST_BYTES] = "stale";

    (void)state;
    engine_read_host(dir, host);
    assert_string_equal(host, "");
    check_host(dir, "A://10.0.0.5:20003,B://10.0.0.5:20002", "10.0.0.5");
    check_host(dir, "CONTROLLER://[fd00::5]:20001", "fd00::5");
    assert_ok(fs_remove_tree(fs_posix(), dir));
}

TEST_MAIN(TEST(the_address_of_the_last_launch_is_read_from_its_properties),
          TEST(a_default_of_a_newer_klammd_does_not_outdate_a_running_broker),
          TEST(a_broker_that_an_older_agent_launched_is_not_outdated))
