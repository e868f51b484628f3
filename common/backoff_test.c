#include "common/backoff.h"

#include "tests/lib/test.h"

static void delays_double_up_to_the_limit(void **state)
{
    const int64_t expected[] = { 100, 200, 400, 800, 801, 801 };
    int64_t ms = 0;

    (void)state;
    for (unsigned i = 0; i < sizeof(expected) / sizeof(*expected); i++) {
        ms = backoff_next_ms(ms, 100, 801);
        assert_int_equal(ms, expected[i]);
        assert_int_equal(backoff_nth_ms(i, 100, 801), expected[i]);
    }
}

static void the_limit_applies_to_the_first_delay(void **state)
{
    (void)state;
    assert_int_equal(backoff_next_ms(0, 100, 30), 30);
    assert_int_equal(backoff_nth_ms(0, 100, 30), 30);
}

static void large_values_do_not_overflow(void **state)
{
    (void)state;
    assert_int_equal(backoff_next_ms(INT64_MAX - 1, 1, INT64_MAX), INT64_MAX);
    assert_int_equal(backoff_nth_ms(62, 2, INT64_MAX), INT64_MAX);
    assert_int_equal(backoff_nth_ms(UINT32_MAX, 100, 5000), 5000);
}

static void jitter_stays_within_the_spread(void **state)
{
    (void)state;
    assert_int_equal(backoff_add_jitter(1000, 200, 0), 1000);
    assert_int_equal(backoff_add_jitter(1000, 200, 99), 1198);
    assert_in_range(backoff_add_jitter(1000, 200, UINT32_MAX), 1000, 1199);
}

TEST_MAIN(TEST(delays_double_up_to_the_limit), TEST(the_limit_applies_to_the_first_delay),
          TEST(large_values_do_not_overflow), TEST(jitter_stays_within_the_spread))
