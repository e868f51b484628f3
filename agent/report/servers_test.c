#include "agent/report/servers.h"

#include <string.h>

#include "api/agent/generation.h"
#include "tests/lib/test.h"

static struct servers *open_servers(const char *dir, const char *list)
{
    struct servers *s = NULL;
    struct why reason;

    if (servers_new(list, dir, &s, &reason))
        fail_msg("%s", reason.text);
    return s;
}

static void expect_current(struct servers *s, const char *url)
{
    unsigned at;
    OWNED_MEM char *now = servers_url(s, "/x", &at);
    OWNED_MEM char *wanted = mem_printf("%s/x", url);

    assert_string_equal(now, wanted);
}

static bool hear(struct servers *s, const char *answer)
{
    json_t *o = json_loads(answer, 0, NULL);
    bool counts;

    assert_non_null(o);
    counts = servers_heard(s, o);
    json_decref(o);
    return counts;
}

static void the_next_one_has_its_turn_once_a_failure(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct servers *s = open_servers(dir, " https://a:1/, HTTPS://b:2,https://a:1");
    unsigned at;

    (void)state;
    mem_free(servers_url(s, "", &at));
    expect_current(s, "https://a:1");
    assert_true(servers_failed(s, at));
    expect_current(s, "HTTPS://b:2");
    assert_true(servers_failed(s, at)); /* the other thread's call to the same one */
    expect_current(s, "HTTPS://b:2");
    mem_free(servers_url(s, "", &at));
    assert_true(servers_failed(s, at));
    expect_current(s, "https://a:1");
    assert_null(servers_nth(s, 2, ""));
    servers_free(s);
}

static void what_is_no_url_is_refused(void **state)
{
    static const char *const lists[] = { "",         "a:1",          "http://a:1",
                                         "https://", "https://a:1,", "https://a:1/agent" };
    OWNED_MEM char *dir = test_dir();

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        struct servers *s = NULL;
        struct why reason;

        assert_int_equal(servers_new(lists[i], dir, &s, &reason), ERR_INVALID);
        assert_non_null(strstr(reason.text, "--server"));
    }
}

static void what_klammd_has_told_is_known_after_a_start(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct servers *s = open_servers(dir, "https://a:1");
    unsigned at;

    (void)state;
    mem_free(servers_url(s, "", &at));
    assert_false(servers_failed(s, at)); /* there is no other */
    assert_true(hear(s, "{\"urls\": [\"https://b:2\", \"https://a:1\", 7]}"));
    expect_current(s, "https://a:1");
    servers_free(s);
    s = open_servers(dir, "https://a:1");
    mem_free(servers_url(s, "", &at));
    assert_true(servers_failed(s, at));
    expect_current(s, "https://b:2");
    assert_true(hear(s, "{\"revision\": 1}")); /* says nothing of them */
    assert_true(hear(s, "{\"urls\": []}"));
    expect_current(s, "https://a:1");
    servers_free(s);
}

static void a_klammd_of_a_lower_generation_does_not_count(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct servers *s = open_servers(dir, "https://a:1");
    json_t *said = json_object();

    (void)state;
    servers_tell(s, said);
    assert_null(json_object_get(said, "generation"));
    assert_true(hear(s, "{\"generation\": \"10.ab\"}"));
    servers_free(s);
    s = open_servers(dir, "https://a:1");
    assert_false(hear(s, "{}"));
    assert_false(hear(s, "{\"generation\": \"9.ff\", \"urls\": [\"https://b:2\"]}"));
    assert_null(servers_nth(s, 1, ""));
    assert_true(hear(s, "{\"generation\": \"10.ab\"}"));
    assert_false(hear(s, "{\"generation\": \"99999999999999999999.ab\"}")); /* none is that high */
    servers_tell(s, said);
    assert_string_equal(generation_in(said), "10.ab");
    json_decref(said);
    servers_free(s);
}

static bool follow(struct servers *s, const char *leader, int term)
{
    json_auto_t *hint = json_pack("{s:s, s:i}", "leader", leader, "term", term);

    return servers_follow_leader(s, hint);
}

static void a_former_leader_does_not_count(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(servers) s = open_servers(dir, "https://a:1");

    (void)state;
    assert_true(hear(s, "{\"urls\": [\"https://a:1\", \"https://b:1\"], \"term\": 5}"));
    assert_false(follow(s, "https://b:1", 5));
    assert_true(follow(s, "https://b:1", 6));
    expect_current(s, "https://b:1");
    assert_false(hear(s, "{\"urls\": [], \"term\": 5}"));
    assert_true(follow(s, "https://c:1", 7)); /* it joined while this agent was not listening */
    expect_current(s, "https://c:1");
    assert_true(hear(s, "{\"urls\": []}")); /* it runs alone again */
    assert_int_equal(servers_get_term(s), 0);
}

static void the_position_of_the_last_instructions_survives_a_start(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct servers *s = open_servers(dir, "https://a:1");
    json_auto_t *poll = json_object();

    (void)state;
    assert_true(hear(s, "{\"urls\": [], \"term\": 5, \"revision\": 1, \"position\": \"seen\"}"));
    assert_false(hear(s, "{\"urls\": [], \"term\": 4, \"revision\": 2, \"position\": \"deposed\"}"));
    assert_true(hear(s, "{\"urls\": [], \"term\": 6, \"position\": \"not a poll\"}"));
    servers_free(s);
    s = open_servers(dir, "https://a:1");
    servers_add_position(s, poll);
    assert_string_equal(json_string_value(json_object_get(poll, "position")), "seen");
    servers_free(s);
}

TEST_MAIN(TEST(the_position_of_the_last_instructions_survives_a_start),
          TEST(the_next_one_has_its_turn_once_a_failure), TEST(what_is_no_url_is_refused),
          TEST(what_klammd_has_told_is_known_after_a_start),
          TEST(a_klammd_of_a_lower_generation_does_not_count), TEST(a_former_leader_does_not_count))
