#include "replicator/groups/cutover.h"

#include <string.h>

#include "tests/lib/test.h"

enum { QUIET_MS = 1000 };

static bool observe_calm(struct cutover *c, int64_t now_ms)
{
    return cutover_observe(c, &(struct cutover_observation){ .now_ms = now_ms });
}

static struct cutover reach_verdict(bool is_ready)
{
    struct cutover c = cutover_begin(1, QUIET_MS);

    assert_false(observe_calm(&c, 0));
    assert_false(observe_calm(&c, QUIET_MS - 1));
    assert_int_equal(c.phase, CUTOVER_WAITING_FOR_PRODUCERS);
    assert_true(observe_calm(&c, QUIET_MS));
    cutover_record_verdict(&c, is_ready, QUIET_MS);
    assert_int_equal(c.phase, CUTOVER_VERIFYING);
    return c;
}

static void the_earliest_obstacle_gives_the_phase(void **state)
{
    struct cutover_observation o = { .obstacles = { { "a" }, { "b" }, { "c" }, { "d" } } };
    struct cutover c = cutover_begin(1, 0);

    (void)state;
    for (int phase = 0; phase < CUTOVER_VERIFYING; phase++) {
        assert_false(cutover_observe(&c, &o));
        assert_int_equal(c.phase, phase);
        assert_int_equal(c.message.text[strlen("Waiting because ")], 'a' + phase);
        o.obstacles[phase].text[0] = '\0';
    }
    assert_true(cutover_observe(&c, &o));
    assert_string_equal(cutover_phase_name(c.phase), "VERIFYING");
}

static void every_change_withdraws_ready(void **state)
{
    const struct {
        struct cutover_observation change;
        enum cutover_phase phase;
    } cases[] = {
        { { .written = { "orders" } }, CUTOVER_WAITING_FOR_PRODUCERS },
        { { .unknown = { "down" } }, CUTOVER_WAITING_FOR_PRODUCERS },
        { { .committed = { "readers" } }, CUTOVER_WAITING_FOR_CONSUMERS },
        { { .obstacles[CUTOVER_WAITING_FOR_CONSUMERS] = { "readers" } }, CUTOVER_WAITING_FOR_CONSUMERS },
        { { .fingerprint = 1 }, CUTOVER_VERIFYING },
    };

    (void)state;
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(*cases); i++) {
        struct cutover_observation o = cases[i / 2].change;
        struct cutover c = reach_verdict(true);

        /* Each change comes once during the verification, and once after it. */
        if (i % 2) {
            assert_false(observe_calm(&c, 5000));
            assert_int_equal(c.phase, CUTOVER_READY);
        }
        o.now_ms = 6000;
        (void)cutover_observe(&c, &o);
        assert_int_equal(c.phase, cases[i / 2].phase);
        assert_int_equal(observe_calm(&c, 6001), !o.written.text[0] && !o.committed.text[0]);
        assert_true(observe_calm(&c, 6000 + QUIET_MS));
    }
}

static void quiet_starts_when_the_offsets_are_first_known(void **state)
{
    struct cutover c = cutover_begin(1, QUIET_MS);

    (void)state;
    assert_false(cutover_observe(&c, &(struct cutover_observation){ .unknown = { "down" } }));
    assert_false(observe_calm(&c, 5000));
    assert_true(observe_calm(&c, 5000 + QUIET_MS));
}

static void a_failed_check_is_repeated(void **state)
{
    struct cutover c = reach_verdict(false);

    (void)state;
    assert_false(observe_calm(&c, QUIET_MS + 1));
    assert_true(observe_calm(&c, QUIET_MS + CUTOVER_RETRY_MS));
    assert_int_equal(c.phase, CUTOVER_FAILED);
    cutover_record_verdict(&c, true, 20000);
    assert_false(observe_calm(&c, 90000));
    assert_int_equal(c.phase, CUTOVER_READY);
}

TEST_MAIN(TEST(the_earliest_obstacle_gives_the_phase), TEST(every_change_withdraws_ready),
          TEST(quiet_starts_when_the_offsets_are_first_known), TEST(a_failed_check_is_repeated))
