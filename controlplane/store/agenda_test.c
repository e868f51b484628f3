#include "tests/lib/test.h"

#include "common/rng.h"
#include "controlplane/store/agenda.h"

enum { ITEMS = 40, STEPS = 20000 };

static void count_wake(void *ctx)
{
    ++*(int *)ctx;
}

static void a_mark_is_passed_only_after_all_earlier_items_are_taken(void **state)
{
    struct agenda_item first, second;
    struct agenda a;
    uint64_t mark;
    int wakes = 0;

    (void)state;
    agenda_init(&a);
    a.wake = count_wake;
    a.ctx = &wakes;
    agenda_add(&a, &first);
    agenda_add(&a, &second);
    agenda_mark(&a, &first);
    mark = a.marks;
    assert_int_equal(wakes, 1);
    assert_ptr_equal(agenda_take(&a, 1), &first);
    agenda_mark(&a, &first);
    assert_false(agenda_has_passed(&a, mark));
    assert_ptr_equal(agenda_take(&a, 1), &second);
    assert_true(agenda_has_passed(&a, mark));
    assert_int_equal(agenda_get_wait_ms(&a, 1), 0);
    agenda_remove(&a, &first);
    assert_int_equal(agenda_get_wait_ms(&a, 1), -1);
    assert_ptr_equal(agenda_rotate(&a), &second);
    assert_ptr_equal(agenda_rotate(&a), &second);
    agenda_done(&a);
}

static int64_t find_earliest(const int64_t due[ITEMS])
{
    int64_t earliest = 0;

    for (int i = 0; i < ITEMS; i++)
        if (due[i] && (!earliest || due[i] < earliest))
            earliest = due[i];
    return earliest;
}

static void timers_expire_exactly_when_they_are_due(void **state)
{
    struct agenda_item items[ITEMS], *item;
    int64_t due[ITEMS] = { 0 };
    struct agenda a;
    struct rng rng;

    (void)state;
    rng_seed(&rng, 1);
    agenda_init(&a);
    for (int i = 0; i < ITEMS; i++) {
        agenda_add(&a, &items[i]);
        assert_ptr_equal(agenda_take(&a, 0), &items[i]);
    }
    for (int64_t now = 1; now < STEPS; now++) {
        size_t i = rng_below(&rng, ITEMS);

        due[i] = rng_below(&rng, 5) ? now + (int64_t)rng_below(&rng, 100) : 0;
        agenda_set_timer(&a, &items[i], due[i]);
        while ((item = agenda_take(&a, now))) {
            assert_int_equal(due[item - items], now);
            due[item - items] = 0;
        }
        assert_int_equal(agenda_get_wait_ms(&a, now), find_earliest(due) ? find_earliest(due) - now : -1);
    }
    agenda_done(&a);
}

TEST_MAIN(TEST(a_mark_is_passed_only_after_all_earlier_items_are_taken),
          TEST(timers_expire_exactly_when_they_are_due))
