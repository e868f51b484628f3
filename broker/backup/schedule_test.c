/* A cluster stores a point every round, and keeps and deletes them as the schedule says. */
#include "tests/lib/test.h"

#include "broker/backup/schedule.h"
#include "common/mem.h"

#define HOUR_MS INT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)

enum { ROUND_MS = 10000, SLOTS = 2 * SCHEDULE_POINTS_MAX };

struct world {
    struct schedule schedule;
    struct kept_point *slots[SLOTS];
    struct point_history history;
    int64_t number, now_ms;
};

static void keep_newest(struct world *w, bool is_scheduled)
{
    struct kept_point *k = mem_new(struct kept_point);

    assert_true(w->history.n < SLOTS);
    k->name = (struct point_name){ .number = w->number, .time_ms = w->now_ms };
    k->keep = (struct point_keep){ .kept_ms = w->now_ms, .is_scheduled = is_scheduled };
    memmove((void *)(w->slots + 1), (void *)w->slots, w->history.n++ * sizeof(struct kept_point *));
    w->slots[0] = k;
}

static void run_for(struct world *w, int64_t ms)
{
    struct point_history *h = &w->history;

    for (; ms > 0; ms -= ROUND_MS) {
        w->number++;
        w->now_ms += ROUND_MS + 7;
        if (schedule_is_due(&w->schedule, h, w->now_ms))
            keep_newest(w, true);
        while (h->n && schedule_has_expired(&w->schedule, h, h->n - 1, w->number, w->now_ms))
            mem_free(h->v[--h->n]);
    }
}

static struct world *create_world(void)
{
    struct world *w = mem_new(struct world);

    w->schedule = (struct schedule){ .retention_ms = DAY_MS, .interval_ms = HOUR_MS, .round_ms = ROUND_MS };
    w->history.v = w->slots;
    w->now_ms = 1000 * DAY_MS;
    return w;
}

static void free_world(struct world *w)
{
    while (w->history.n)
        mem_free(w->slots[--w->history.n]);
    mem_free(w);
}

static int64_t find_oldest_age_ms(const struct world *w)
{
    return w->now_ms - w->slots[w->history.n - 1]->name.time_ms;
}

static void a_day_has_one_point_per_hour(void **state)
{
    struct world *w = create_world();

    (void)state;
    run_for(w, DAY_MS);
    for (int i = 0; i < 200; i++) {
        run_for(w, HOUR_MS / 7);
        assert_in_range(w->history.n, 23, 25);
        assert_in_range(find_oldest_age_ms(w), DAY_MS - HOUR_MS - ROUND_MS, DAY_MS);
    }
    w->schedule.retention_ms = 2 * HOUR_MS;
    run_for(w, ROUND_MS);
    assert_in_range(w->history.n, 1, 2);
    w->schedule.retention_ms = 0;
    run_for(w, ROUND_MS);
    assert_int_equal(w->history.n, 0);
    free_world(w);
}

static void the_history_survives_a_jump_of_the_clock_and_then_renews_itself(void **state)
{
    static const int64_t jumps_ms[] = { 400 * DAY_MS, -800 * DAY_MS, 2 * DAY_MS };
    struct world *w = create_world();

    (void)state;
    run_for(w, 2 * DAY_MS);
    for (size_t i = 0; i < ARRAY_LEN(jumps_ms); i++) {
        int64_t number = w->number;

        w->now_ms += jumps_ms[i];
        run_for(w, HOUR_MS / 2);
        assert_in_range(w->history.n, 23, 25);
        assert_true(w->slots[0]->name.number > number && w->slots[1]->name.number <= number);
        run_for(w, DAY_MS);
        assert_true(w->slots[w->history.n - 1]->name.number > number);
    }
    free_world(w);
}

static void a_point_with_a_cause_lasts_a_day_although_the_history_is_off(void **state)
{
    struct world *w = create_world();

    (void)state;
    w->schedule.retention_ms = 0;
    run_for(w, HOUR_MS);
    keep_newest(w, false);
    run_for(w, DAY_MS - HOUR_MS);
    assert_int_equal(w->history.n, 1);
    run_for(w, HOUR_MS);
    assert_int_equal(w->history.n, 0);
    free_world(w);
}

static void a_cluster_that_is_restored_much_later_without_the_property_keeps_the_history(void **state)
{
    struct world *w = create_world();
    size_t n;

    (void)state;
    run_for(w, DAY_MS);
    n = w->history.n;
    w->schedule.retention_ms = -1;
    w->now_ms += 30 * DAY_MS;
    w->number = POINT_NUMBER_MARGIN;
    run_for(w, 11 * HOUR_MS);
    assert_int_equal(w->history.n, n);
    run_for(w, 2 * HOUR_MS);
    assert_int_equal(w->history.n, 0);
    free_world(w);
}

static void extreme_settings_keep_a_bounded_history(void **state)
{
    struct world *w = create_world();

    (void)state;
    w->schedule.interval_ms = INT64_MAX;
    run_for(w, 3 * DAY_MS + HOUR_MS);
    assert_int_equal(w->history.n, 1);
    w->schedule.interval_ms = 100;
    run_for(w, 2 * DAY_MS);
    assert_in_range(w->history.n, SCHEDULE_POINTS_MAX * 9 / 10, SCHEDULE_POINTS_MAX + 1);
    w->schedule.interval_ms = w->schedule.retention_ms = INT64_MAX;
    run_for(w, DAY_MS);
    assert_true(w->history.n > SCHEDULE_POINTS_MAX / 2);
    free_world(w);
}

TEST_MAIN(TEST(a_day_has_one_point_per_hour),
          TEST(the_history_survives_a_jump_of_the_clock_and_then_renews_itself),
          TEST(a_point_with_a_cause_lasts_a_day_although_the_history_is_off),
          TEST(a_cluster_that_is_restored_much_later_without_the_property_keeps_the_history),
          TEST(extreme_settings_keep_a_bounded_history))
