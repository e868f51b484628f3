#include "common/threads/balance.h"

#include "tests/lib/test.h"

static void repeat_step(struct balance *b, int windows, unsigned loop_load, unsigned other_load)
{
    for (int i = 0; i < windows; i++)
        balance_step(b, loop_load, other_load);
}

static void a_moderate_load_or_a_short_burst_moves_nothing(void **state)
{
    struct balance b = { 0 };

    (void)state;
    repeat_step(&b, 100, BALANCE_BUSY_LOAD - 1, 0);
    for (int i = 0; i < 10; i++) {
        repeat_step(&b, BALANCE_BUSY_WINDOWS - 1, 1000, 0);
        repeat_step(&b, 1, 0, 0);
    }
    assert_int_equal(b.threshold_bytes, 0);
}

static void heavy_connections_move_first_and_light_ones_while_the_loop_stays_busy(void **state)
{
    struct balance b = { 0 };

    (void)state;
    repeat_step(&b, BALANCE_BUSY_WINDOWS, BALANCE_BUSY_LOAD, 0);
    assert_int_equal(b.threshold_bytes, BALANCE_HEAVY_BYTES);
    repeat_step(&b, 1, 1000, 500);
    assert_in_range(b.threshold_bytes, 2, BALANCE_HEAVY_BYTES - 1);
    repeat_step(&b, 100, 1000, 500);
    assert_int_equal(b.threshold_bytes, 1);
    repeat_step(&b, 100, 100, 900);
    assert_int_equal(b.threshold_bytes, BALANCE_HEAVY_BYTES);
}

static void connections_return_only_when_all_work_would_fit_on_the_loop(void **state)
{
    struct balance b = { 0 };

    (void)state;
    repeat_step(&b, BALANCE_BUSY_WINDOWS, 1000, 0);
    repeat_step(&b, 100, 50, BALANCE_CALM_LOAD);
    repeat_step(&b, BALANCE_CALM_WINDOWS - 1, 50, 50);
    assert_int_not_equal(b.threshold_bytes, 0);
    repeat_step(&b, 1, 50, 50);
    assert_int_equal(b.threshold_bytes, 0);
}

static void a_thread_starts_only_when_the_others_are_loaded_and_the_limit_allows(void **state)
{
    const struct balance_thread threads[] = { { 900, 3 }, { 600, 2 }, { 100, 1 } };

    (void)state;
    assert_int_equal(balance_choose_thread(threads, 0, 4), 0);
    assert_int_equal(balance_choose_thread(threads, 3, 4), 2);
    assert_int_equal(balance_choose_thread(threads, 2, 4), 2);
    assert_int_equal(balance_choose_thread(threads, 2, 2), 1);
    assert_int_equal(balance_choose_thread(threads, 3, 1), 0);
}

static void a_crowded_thread_gives_away_half_of_the_difference(void **state)
{
    const struct balance_thread threads[] = { { 1000, 1 }, { 900, 4 }, { 700, 2 }, { 100, 1 } };
    unsigned from = 0;

    (void)state;
    assert_int_equal(balance_find_excess(threads, 1, 8, &from), 0);
    assert_int_equal(balance_find_excess(threads, 3, 3, &from), 0);
    assert_int_equal(balance_find_excess(threads, 3, 4, &from), 450);
    assert_int_equal(from, 1);
    assert_int_equal(balance_find_excess(threads, 4, 4, &from), 400);
}

TEST_MAIN(TEST(a_moderate_load_or_a_short_burst_moves_nothing),
          TEST(heavy_connections_move_first_and_light_ones_while_the_loop_stays_busy),
          TEST(connections_return_only_when_all_work_would_fit_on_the_loop),
          TEST(a_thread_starts_only_when_the_others_are_loaded_and_the_limit_allows),
          TEST(a_crowded_thread_gives_away_half_of_the_difference))
