#include "agent/network/address_choice.h"

#include <string.h>

#include "tests/lib/test.h"

#define OLD "\"10.0.0.5\": \"eth0\""
#define NEW "\"10.0.0.9\": \"eth0\""
#define OTHER "\"192.168.0.2\": \"eth1\""

struct world {
    struct address_choice choice;
    struct address_survey survey;
    const char *named; /* JSON, or NULL */
};

static struct world start_at_old_address(void)
{
    return (struct world){ .choice = { .address = "10.0.0.5", .interface = "eth0" } };
}

/* Checks once a second, from now until `ms` later. Returns the address afterwards. */
static const char *observe(struct world *w, const char *held, const char *routed, int64_t ms)
{
    json_auto_t *map = json_loads(held, 0, NULL);
    json_auto_t *named = w->named ? json_loads(w->named, 0, NULL) : NULL;

    assert_non_null(map);
    for (int64_t end_ms = w->survey.now_ms + ms; w->survey.now_ms <= end_ms; w->survey.now_ms += 1000) {
        struct address_survey s = w->survey;
        struct address_choice before = w->choice;
        bool has_changed;

        s.held = map;
        s.named = named;
        s.routed = routed;
        s.has_fixed = s.fixed && json_object_get(map, s.fixed);
        has_changed = address_choice_update(&w->choice, &s);
        assert_int_equal(has_changed, strcmp(before.address, w->choice.address) != 0);
    }
    return w->choice.address;
}

static void the_first_address_is_taken_at_once(void **state)
{
    struct world w = { 0 }, alone = { 0 };

    (void)state;
    assert_string_equal(observe(&w, "{}", NULL, 0), "");
    assert_string_equal(observe(&w, "{" OLD "}", "10.0.0.5", 0), "10.0.0.5");
    assert_string_equal(w.choice.interface, "eth0");
    assert_string_equal(observe(&alone, "{\"127.0.0.1\": \"lo\"}", "127.0.0.1", 0), "127.0.0.1");
}

static void a_new_address_replaces_a_lost_one_once_it_has_settled(void **state)
{
    struct world w = start_at_old_address();

    (void)state;
    assert_string_equal(observe(&w, "{}", NULL, 60000), "10.0.0.5");
    assert_string_equal(observe(&w, "{" NEW "}", "10.0.0.9", ADDRESS_SETTLE_MS - 1000), "10.0.0.5");
    assert_string_equal(observe(&w, "{" NEW "}", "10.0.0.9", 0), "10.0.0.9");
    assert_string_equal(observe(&w, "{" OLD "," NEW "}", "10.0.0.5", 60000), "10.0.0.9");
}

static void a_flapping_address_is_kept(void **state)
{
    struct world w = start_at_old_address();

    (void)state;
    for (int i = 0; i < 100; i++) {
        assert_string_equal(observe(&w, "{" NEW "}", "10.0.0.9", ADDRESS_SETTLE_MS - 1000), "10.0.0.5");
        assert_string_equal(observe(&w, "{" OLD "}", "10.0.0.5", 0), "10.0.0.5");
    }
}

static void another_interface_takes_over_only_after_a_long_absence(void **state)
{
    struct world w = start_at_old_address();
    int64_t long_ms = ADDRESS_OTHER_INTERFACE_MS;

    (void)state;
    assert_string_equal(observe(&w, "{" OLD "," OTHER "}", "192.168.0.2", 2 * long_ms), "10.0.0.5");
    assert_string_equal(observe(&w, "{" OTHER "}", "192.168.0.2", long_ms - 1000), "10.0.0.5");
    assert_string_equal(observe(&w, "{" OTHER "}", "192.168.0.2", 0), "192.168.0.2");
    assert_string_equal(w.choice.interface, "eth1");
}

static void a_local_address_replaces_no_other(void **state)
{
    static const char held[] = "{\"169.254.7.7\": \"eth0\", \"127.0.0.1\": \"lo\"}";
    struct world w = start_at_old_address();

    (void)state;
    w.named = "[\"127.0.0.1\"]";
    assert_string_equal(observe(&w, held, "169.254.7.7", ADDRESS_OTHER_INTERFACE_MS), "10.0.0.5");
    assert_string_equal(observe(&w, held, "127.0.0.1", ADDRESS_OTHER_INTERFACE_MS), "10.0.0.5");
}

static void a_configured_address_is_taken_once_it_is_there_and_never_replaced(void **state)
{
    struct world w = start_at_old_address();

    (void)state;
    w.survey.fixed = "192.168.0.2";
    assert_string_equal(observe(&w, "{" OLD "}", "10.0.0.5", 60000), "10.0.0.5");
    assert_string_equal(observe(&w, "{" OLD "," OTHER "}", "10.0.0.5", 0), "192.168.0.2");
    assert_string_equal(observe(&w, "{" OLD "}", "10.0.0.5", 2 * (int64_t)ADDRESS_OTHER_INTERFACE_MS),
                        "192.168.0.2");
}

static void a_configured_address_is_superseded_while_another_has_taken_its_place(void **state)
{
    struct world w = start_at_old_address();

    (void)state;
    w.survey.fixed = "10.0.0.5";
    (void)observe(&w, "{}", NULL, 60000);
    (void)observe(&w, "{" OTHER "}", "192.168.0.2", 60000);
    (void)observe(&w, "{" NEW "}", "10.0.0.9", ADDRESS_SETTLE_MS - 1000);
    assert_false(w.choice.is_superseded);
    assert_string_equal(observe(&w, "{" NEW "}", "10.0.0.9", 0), "10.0.0.5");
    assert_true(w.choice.is_superseded);
    (void)observe(&w, "{" OLD "," NEW "}", "10.0.0.9", 0);
    assert_false(w.choice.is_superseded);
}

static void a_name_selects_an_address_that_the_node_has(void **state)
{
    struct world w = start_at_old_address();

    (void)state;
    w.named = "[\"192.168.0.2\", \"10.0.0.5\"]";
    assert_string_equal(observe(&w, "{" OLD "," OTHER "}", "10.0.0.5", 60000), "10.0.0.5");
    w.named = "[\"10.0.0.77\"]";
    assert_string_equal(observe(&w, "{" OLD "," OTHER "}", "192.168.0.2", 60000), "10.0.0.5");
    w.named = "[\"10.0.0.5\"]"; /* DNS is late */
    assert_string_equal(observe(&w, "{" NEW "," OTHER "}", "10.0.0.9", ADDRESS_SETTLE_MS), "10.0.0.9");
    w.named = "[\"192.168.0.2\"]";
    assert_string_equal(observe(&w, "{" NEW "," OTHER "}", "10.0.0.9", 0), "192.168.0.2");
}

TEST_MAIN(TEST(the_first_address_is_taken_at_once),
          TEST(a_new_address_replaces_a_lost_one_once_it_has_settled), TEST(a_flapping_address_is_kept),
          TEST(another_interface_takes_over_only_after_a_long_absence),
          TEST(a_local_address_replaces_no_other),
          TEST(a_configured_address_is_taken_once_it_is_there_and_never_replaced),
          TEST(a_configured_address_is_superseded_while_another_has_taken_its_place),
          TEST(a_name_selects_an_address_that_the_node_has))
