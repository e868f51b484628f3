#include "broker/tier/eviction.h"

#include "common/buf.h"
#include "common/mem.h"
#include "tests/lib/test.h"

/* The owner of a test segment is its name. */
#define SEALED(name, later, ms, uploaded) { (char[]){ name }, later, 10, ms, uploaded, EVICTION_KEEP }
#define ACTIVE(name, bytes) { (char[]){ name }, 0, bytes, 0, false, EVICTION_KEEP }

/* `expected` lists the actions in order: '-' drops, '?' awaits and '|' rolls the named segment. */
static void check_choice(struct eviction_segment *v, size_t n, int64_t excess, const char *expected)
{
    static const char signs[] = { [EVICTION_DROP] = '-', [EVICTION_AWAIT] = '?', [EVICTION_ROLL] = '|' };
    OWNED_BUF text = { 0 };

    eviction_choose(v, n, excess, true);
    for (size_t i = 0; i < n; i++)
        if (v[i].act != EVICTION_KEEP)
            buf_printf(&text, "%c%s", signs[v[i].act], (const char *)v[i].owner);
    assert_string_equal(buf_text(&text), expected);
}

static void the_logs_may_fill_half_of_the_usable_space(void **state)
{
    (void)state;
    assert_int_equal(eviction_find_excess((struct eviction_space){ 0, 0, 0 }), 0);
    assert_int_equal(eviction_find_excess((struct eviction_space){ 500, 0, 500 }), 0);
    assert_int_equal(eviction_find_excess((struct eviction_space){ 510, 0, 490 }), 60);
    assert_int_equal(eviction_find_excess((struct eviction_space){ 310, 200, 490 }), 40);
    assert_int_equal(eviction_find_excess((struct eviction_space){ 1000, 0, 0 }), 550);
}

static void large_pinned_logs_leave_a_smaller_cache(void **state)
{
    (void)state;
    assert_int_equal(eviction_find_excess((struct eviction_space){ 100, 600, 300 }), 0);
    assert_int_equal(eviction_find_excess((struct eviction_space){ 120, 600, 280 }), 30);
    assert_int_equal(eviction_find_excess((struct eviction_space){ 0, 1000, 0 }), 0);
}

static void the_oldest_uploaded_segments_go_first(void **state)
{
    struct eviction_segment v[] = { SEALED("a1", 2, 1, true), SEALED("a2", 1, 4, true), ACTIVE("a3", 99),
                                    SEALED("b1", 2, 2, true), SEALED("b2", 1, 3, true), ACTIVE("b3", 5) };

    (void)state;
    check_choice(NULL, 0, 1, "");
    check_choice(v, ARRAY_LEN(v), 0, "");
    check_choice(v, ARRAY_LEN(v), 20, "-a1-b1");
    check_choice(v, ARRAY_LEN(v), 21, "-a1-b1-b2");
}

static void segments_of_one_age_keep_their_order(void **state)
{
    struct eviction_segment v[] = { SEALED("a3", 1, 7, true), SEALED("a2", 2, 7, true),
                                    SEALED("a1", 3, 7, true), ACTIVE("a4", 1) };

    (void)state;
    check_choice(v, ARRAY_LEN(v), 20, "-a1-a2");
}

static void a_segment_that_is_not_uploaded_is_never_dropped(void **state)
{
    struct eviction_segment v[] = { SEALED("a1", 2, 1, false), SEALED("a2", 1, 4, false), ACTIVE("a3", 9),
                                    SEALED("b1", 1, 2, true), ACTIVE("b2", 5) };

    (void)state;
    check_choice(v, ARRAY_LEN(v), 10, "?a1-b1");
    check_choice(v, ARRAY_LEN(v), 30, "?a1-b1?a2");
    eviction_choose(v, ARRAY_LEN(v), 10, false);
    assert_true(v[0].act == EVICTION_AWAIT && v[1].act == EVICTION_KEEP);
}

static void active_segments_roll_only_if_the_sealed_ones_are_too_few(void **state)
{
    struct eviction_segment v[] = { SEALED("a1", 1, 1, false), ACTIVE("a2", 5), ACTIVE("b1", 20),
                                    ACTIVE("c1", 0) };

    (void)state;
    check_choice(v, ARRAY_LEN(v), 10, "?a1");
    check_choice(v, ARRAY_LEN(v), 30, "?a1|b1");
    check_choice(v, ARRAY_LEN(v), 99, "?a1|b1|a2");
}

TEST_MAIN(TEST(the_logs_may_fill_half_of_the_usable_space), TEST(large_pinned_logs_leave_a_smaller_cache),
          TEST(the_oldest_uploaded_segments_go_first), TEST(segments_of_one_age_keep_their_order),
          TEST(a_segment_that_is_not_uploaded_is_never_dropped),
          TEST(active_segments_roll_only_if_the_sealed_ones_are_too_few))
