/* The choice of a leader when every eligible replica is damaged (core.h). */
#include "broker/controller/core/core.h"

#include "tests/lib/test.h"

static int32_t replicas[] = { 1, 2, 3 };

/* A leaderless partition whose first `eligible` replicas are in the ELR and first `damaged` are damaged. */
static struct partition_state make_partition(int32_t eligible, int32_t damaged, struct uuid directories[3])
{
    for (int32_t i = 0; i < 3; i++)
        directories[i] = i < damaged ? directory_lost : (struct uuid){ { 7 } };
    return (struct partition_state){ .leader = -1, .replicas = replicas, .replicas_n = 3, .elr = replicas,
                                     .elr_n = eligible, .directories = directories };
}

static int32_t choose(int32_t eligible, const struct log_reach *answers, int32_t n)
{
    struct uuid directories[3];
    struct partition_state p = make_partition(eligible, eligible, directories);
    const struct log_reach *found = core_find_substitute(&p, answers, n);

    return found ? found->replica : -1;
}

static bool needs_substitute(int32_t eligible, int32_t damaged)
{
    struct uuid directories[3];
    struct partition_state p = make_partition(eligible, damaged, directories);

    return core_needs_substitute(&p);
}

static void a_substitute_is_sought_only_when_all_eligible_replicas_are_damaged(void **state)
{
    (void)state;
    assert_true(needs_substitute(1, 1));
    assert_true(needs_substitute(2, 2));
    assert_false(needs_substitute(1, 0));
    assert_false(needs_substitute(2, 1));
    assert_false(needs_substitute(0, 1));
    assert_false(needs_substitute(1, 3));
}

static void the_substitute_has_as_much_in_the_same_epoch(void **state)
{
    (void)state;
    assert_int_equal(choose(1, (struct log_reach[]){ { 1, 4, 100 }, { 2, 4, 99 }, { 3, 4, 100 } }, 3), 3);
    assert_int_equal(choose(1, (struct log_reach[]){ { 1, 4, 100 }, { 2, 4, 99 } }, 2), -1);
    assert_int_equal(choose(1, (struct log_reach[]){ { 1, 4, 100 }, { 2, 3, 200 }, { 3, 5, 200 } }, 3), -1);
}

static void every_eligible_replica_must_have_answered_and_be_covered(void **state)
{
    (void)state;
    assert_int_equal(choose(1, (struct log_reach[]){ { 2, 4, 100 }, { 3, 4, 100 } }, 2), -1);
    assert_int_equal(choose(2, (struct log_reach[]){ { 1, 4, 90 }, { 3, 4, 100 } }, 2), -1);
    assert_int_equal(choose(2, (struct log_reach[]){ { 1, 4, 90 }, { 2, 4, 101 }, { 3, 4, 100 } }, 3), -1);
    assert_int_equal(choose(2, (struct log_reach[]){ { 1, 4, 90 }, { 2, 4, 100 }, { 3, 4, 100 } }, 3), 3);
}

TEST_MAIN(TEST(a_substitute_is_sought_only_when_all_eligible_replicas_are_damaged),
          TEST(the_substitute_has_as_much_in_the_same_epoch),
          TEST(every_eligible_replica_must_have_answered_and_be_covered))
