#include "common/search.h"

#include "tests/lib/test.h"

static const int values[] = { 2, 4, 4, 4, 8 };

static size_t count_below(size_t n, int key)
{
    return SEARCH_LOWER_BOUND(i, n, values[i] < key);
}

static void every_prefix_and_key_matches_a_linear_search(void **state)
{
    (void)state;
    for (size_t n = 0; n <= sizeof(values) / sizeof(*values); n++)
        for (int key = 1; key <= 9; key++) {
            size_t expected = 0;

            while (expected < n && values[expected] < key)
                expected++;
            assert_int_equal(count_below(n, key), expected);
        }
}

static void large_counts_do_not_overflow(void **state)
{
    const int32_t n = INT32_MAX;
    int32_t found = SEARCH_LOWER_BOUND(i, n, i < n - 1);

    (void)state;
    assert_int_equal(found, n - 1);
}

TEST_MAIN(TEST(every_prefix_and_key_matches_a_linear_search), TEST(large_counts_do_not_overflow))
