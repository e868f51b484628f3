#include "common/list.h"

#include "common/list_take.h"
#include "tests/lib/test.h"

struct number {
    int value;
    struct list node;
};

static int join_digits(const struct list *head)
{
    int digits = 0;

    list_each_item (n, head, const struct number, node)
        digits = 10 * digits + n->value;
    return digits;
}

static void items_are_visited_in_order_and_can_be_removed(void **state)
{
    struct number numbers[] = { { .value = 1 }, { .value = 2 }, { .value = 3 } };
    struct list all, odd;

    (void)state;
    list_init(&all);
    list_init(&odd);
    assert_int_equal(join_digits(&all), 0);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
        list_push(&all, &numbers[i].node);
    assert_int_equal(join_digits(&all), 123);
    list_each_item (n, &all, struct number, node) {
        if (n->value % 2 == 0)
            continue;
        list_remove(&n->node);
        list_push(&odd, &n->node);
    }
    assert_int_equal(join_digits(&all), 2);
    assert_int_equal(join_digits(&odd), 13);
}

static void taking_a_list_keeps_its_order(void **state)
{
    struct number first = { .value = 1 }, second = { .value = 2 };
    struct list from, to;

    (void)state;
    list_init(&from);
    list_push(&from, &first.node);
    list_push(&from, &second.node);
    list_take(&from, &to);
    assert_true(list_empty(&from));
    assert_int_equal(join_digits(&to), 12);
    list_take(&from, &to);
    assert_true(list_empty(&to));
}

TEST_MAIN(TEST(items_are_visited_in_order_and_can_be_removed), TEST(taking_a_list_keeps_its_order))
