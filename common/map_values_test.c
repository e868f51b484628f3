#include "common/map_values.h"

#include "common/mem.h"
#include "tests/lib/test.h"

static const char *const sorted_keys[] = { "", "a", "a.b", "ab", "b" };

/* Each value is a copy of its key. */
static struct map make_map(void)
{
    struct map m = { .seed = 7 };

    for (size_t i = ARRAY_LEN(sorted_keys); i-- > 0;)
        assert_null(map_set(&m, sorted_keys[i], strlen(sorted_keys[i]), mem_strdup(sorted_keys[i])));
    return m;
}

static void iteration_returns_each_value_once(void **state)
{
    struct map m = make_map(), seen = { 0 };
    char *value;

    (void)state;
    for (size_t at = 0; (value = map_next_value(&m, &at));)
        assert_null(map_set(&seen, value, strlen(value), value));
    assert_int_equal(seen.n, ARRAY_LEN(sorted_keys));
    map_done(&seen);
    map_free_values(&m);
}

static void values_are_sorted_by_key(void **state)
{
    struct map m = make_map();
    void **values = map_sort_values(&m);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(sorted_keys); i++)
        assert_string_equal(values[i], sorted_keys[i]);
    mem_free((void *)values);
    map_free_values(&m);
}

static void a_freed_map_is_empty_and_keeps_its_seed(void **state)
{
    struct map m = make_map();
    size_t at = 0;

    (void)state;
    map_free_values(&m);
    assert_null(map_next_value(&m, &at));
    assert_int_equal(m.seed, 7);
    mem_free((void *)map_sort_values(&m));
}

TEST_MAIN(TEST(iteration_returns_each_value_once), TEST(values_are_sorted_by_key),
          TEST(a_freed_map_is_empty_and_keeps_its_seed))
