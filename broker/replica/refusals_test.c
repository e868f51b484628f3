#include "tests/lib/test.h"

#include "broker/replica/refusals.h"

static struct refusals table;
static int64_t now_ms, elected_ms;

static void reset_table(void)
{
    refusals_done(&table);
    refusals_init(&table, 1);
    now_ms = elected_ms = 1;
}

static struct batch_arrival make_arrival(uintptr_t connection, int32_t sequence)
{
    return (struct batch_arrival){ .producer_id = 7, .sequence = sequence, .connection = connection,
                                   .number = refusals_number_arrival(&table) };
}

/* Decides as a leader without producer state does. */
static bool decide_arrival(struct batch_arrival a)
{
    bool is_admitted = refusals_admit_start(&table, &a, elected_ms, now_ms);

    if (!is_admitted)
        refusals_note(&table, &a, now_ms);
    return is_admitted;
}

static bool send_batch(uintptr_t connection, int32_t sequence)
{
    return decide_arrival(make_arrival(connection, sequence));
}

/* The batch fails for another reason. */
static void fail_batch(uintptr_t connection, int32_t sequence)
{
    struct batch_arrival a = make_arrival(connection, sequence);

    refusals_note(&table, &a, now_ms);
}

static void no_batch_overtakes_one_that_fails_repeatedly(void **state)
{
    (void)state;
    for (int variant = 0; variant < 4; variant++) {
        int32_t first = variant / 2 * 500;

        reset_table();
        elected_ms = variant % 2;
        for (uintptr_t round = 0; round < 6; round++) {
            fail_batch(round / 2, first);
            for (int32_t i = 1; i < 5; i++)
                assert_false(send_batch(round / 2, first + i));
        }
        assert_true(send_batch(9, first));
        assert_int_equal(table.by_key.n, 0);
    }
}

static void a_stable_leader_admits_any_sequence_unless_it_has_refused_a_batch(void **state)
{
    (void)state;
    reset_table();
    now_ms += REFUSAL_UNKNOWN_MS;
    assert_true(send_batch(1, 500));
    reset_table();
    elected_ms = 0;
    assert_true(send_batch(1, 500));
}

static void a_new_leader_admits_a_retry_on_any_connection(void **state)
{
    (void)state;
    reset_table();
    assert_true(send_batch(1, 0));
    for (uintptr_t connection = 1; connection <= 2; connection++) {
        assert_false(send_batch(1, 500));
        assert_false(send_batch(1, 501));
        assert_true(send_batch(connection, 500));
    }
}

static void abandoned_connections_do_not_admit_each_others_batches(void **state)
{
    (void)state;
    reset_table();
    for (uintptr_t connection = 1; connection <= 3; connection++)
        fail_batch(connection, 0);
    for (int32_t sequence = 1; sequence < 5; sequence++)
        for (uintptr_t connection = 1; connection <= 3; connection++)
            assert_false(send_batch(connection, sequence));
}

static void a_batch_that_never_returns_does_not_block_its_producer(void **state)
{
    (void)state;
    reset_table();
    fail_batch(1, 0);
    assert_false(send_batch(1, 500));
    assert_true(send_batch(1, 500));

    fail_batch(1, 0);
    assert_false(send_batch(2, 500));
    assert_false(send_batch(3, 500));
    now_ms += REFUSAL_LOWEST_KEEP_MS;
    assert_false(send_batch(4, 500));
    assert_true(send_batch(5, 500));
}

static void results_count_in_the_order_of_arrival(void **state)
{
    struct batch_arrival queued, waiting;

    (void)state;
    reset_table();
    queued = make_arrival(1, 1);
    fail_batch(1, 2);
    assert_false(decide_arrival(queued));

    reset_table();
    waiting = make_arrival(1, 1);
    fail_batch(1, 0);
    refusals_note(&table, &waiting, now_ms);
    assert_false(send_batch(1, 1));
}

static void a_refusal_admits_no_other_epoch_partition_or_producer(void **state)
{
    (void)state;
    for (int field = 0; field < 4; field++) {
        struct batch_arrival a;

        reset_table();
        fail_batch(1, 500);
        a = make_arrival(1, 1);
        a.epoch = (int16_t)(field == 0);
        a.partition = field == 1;
        a.topic = field == 2;
        a.producer_id += field == 3;
        assert_false(decide_arrival(a));
    }
}

static void sequences_wrap(void **state)
{
    (void)state;
    reset_table();
    fail_batch(1, INT32_MAX - 1);
    assert_false(send_batch(1, 3));
    assert_true(send_batch(1, INT32_MAX - 1));
}

static void more_producers_than_the_table_holds_all_start(void **state)
{
    enum { COUNT = 2 * REFUSALS_MAX + 10, ROUNDS = 6 };
    static bool has_started[COUNT];
    int started = 0;

    (void)state;
    reset_table();
    for (int round = 0; round < ROUNDS; round++, now_ms += 100) {
        for (int i = 0; i < COUNT; i++) {
            struct batch_arrival a = make_arrival(1, 500);

            a.producer_id = i;
            if (!has_started[i] && decide_arrival(a)) {
                has_started[i] = true;
                started++;
            }
            assert_true(table.by_key.n <= REFUSALS_MAX);
        }
    }
    assert_int_equal(started, COUNT);
}

static void a_full_table_stays_safe_and_makes_room(void **state)
{
    (void)state;
    reset_table();
    for (int i = 1; i <= REFUSALS_MAX; i++) {
        struct batch_arrival a = make_arrival(1, 0);

        a.partition = i;
        refusals_note(&table, &a, now_ms);
    }
    elected_ms = 0;
    fail_batch(1, 0); /* is not recorded */
    assert_false(send_batch(1, 1));
    now_ms += REFUSAL_KEEP_FULL_MS;
    assert_false(send_batch(1, 500));
    assert_true(send_batch(1, 500));
    now_ms += REFUSAL_KEEP_MS;
    for (int i = 0; i < REFUSALS_MAX; i++) {
        fail_batch(1, 0);
        assert_true(send_batch(1, 0));
    }
    assert_int_equal(table.by_key.n, 0);
    refusals_done(&table);
}

TEST_MAIN(TEST(no_batch_overtakes_one_that_fails_repeatedly),
          TEST(a_stable_leader_admits_any_sequence_unless_it_has_refused_a_batch),
          TEST(a_new_leader_admits_a_retry_on_any_connection),
          TEST(abandoned_connections_do_not_admit_each_others_batches),
          TEST(a_batch_that_never_returns_does_not_block_its_producer),
          TEST(results_count_in_the_order_of_arrival),
          TEST(a_refusal_admits_no_other_epoch_partition_or_producer), TEST(sequences_wrap),
          TEST(more_producers_than_the_table_holds_all_start),
          TEST(a_full_table_stays_safe_and_makes_room))
