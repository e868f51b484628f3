#include "tests/lib/test.h"

#include "agent/rebalance/handover.h"

enum { FROM = 1, TO = 11001 };

static const struct rebalance_broker brokers[] = { { .id = FROM, .state = REBALANCE_DRAINS },
                                                   { .id = TO }, { .id = 2 }, { .id = 3 } };

/* Plans for one partition, while the first `brokers_n` brokers are available. */
static struct rebalance_plan plan_one(struct arena *a, unsigned brokers_n, const int32_t *replicas, int32_t n)
{
    struct rebalance_partition p = { .topic = str_of("t"), .replicas = replicas, .replicas_n = n,
                                     .bytes = 7 };
    struct rebalance_input in = { brokers, brokers_n, &p, 1, false };
    struct rebalance_plan plan;

    assert_ok(handover_plan(&in, &(struct handover){ TO, 3 }, a, &plan, NULL));
    return plan;
}

static void expect_move(struct rebalance_plan plan, const int32_t *replicas, int32_t n, int64_t bytes)
{
    assert_int_equal(plan.moves_n, 1);
    assert_int_equal(plan.moves[0].replicas_n, n);
    assert_memory_equal(plan.moves[0].replicas, replicas, (size_t)n * sizeof(*replicas));
    assert_int_equal(plan.bytes, bytes);
}

static void the_successor_takes_the_same_position_and_nothing_else_moves(void **state)
{
    OWNED_ARENA a = { 0 };

    (void)state;
    expect_move(plan_one(&a, 4, (int32_t[]){ FROM }, 1), (int32_t[]){ TO }, 1, 7);
    expect_move(plan_one(&a, 4, (int32_t[]){ 3, FROM, 2 }, 3), (int32_t[]){ 3, TO, 2 }, 3, 7);
    assert_int_equal(plan_one(&a, 4, (int32_t[]){ 3, TO }, 2).moves_n, 0);
}

static void a_partition_on_both_brokers_keeps_its_replication_factor(void **state)
{
    OWNED_ARENA a = { 0 };
    struct rebalance_plan plan;

    (void)state;
    expect_move(plan_one(&a, 4, (int32_t[]){ TO, FROM, 2 }, 3), (int32_t[]){ TO, 3, 2 }, 3, 7);
    plan = plan_one(&a, 3, (int32_t[]){ TO, FROM, 2 }, 3);
    assert_int_equal(plan.moves_n, 0);
    assert_int_equal(plan.stuck_n, 1);
}

static void a_replica_beyond_the_size_of_the_cluster_is_dropped(void **state)
{
    OWNED_ARENA a = { 0 };

    (void)state;
    expect_move(plan_one(&a, 4, (int32_t[]){ 2, FROM, TO, 3 }, 4), (int32_t[]){ 2, TO, 3 }, 3, 0);
}

static void a_handover_needs_one_draining_broker(void **state)
{
    OWNED_ARENA a = { 0 };
    struct rebalance_input in = { brokers + 1, 3, NULL, 0, false };
    struct rebalance_plan plan;

    (void)state;
    assert_int_equal(handover_plan(&in, &(struct handover){ TO, 3 }, &a, &plan, NULL), ERR_INVALID);
    in.brokers = brokers;
    assert_int_equal(handover_plan(&in, &(struct handover){ FROM, 3 }, &a, &plan, NULL), ERR_INVALID);
}

TEST_MAIN(TEST(the_successor_takes_the_same_position_and_nothing_else_moves),
          TEST(a_partition_on_both_brokers_keeps_its_replication_factor),
          TEST(a_replica_beyond_the_size_of_the_cluster_is_dropped),
          TEST(a_handover_needs_one_draining_broker))
