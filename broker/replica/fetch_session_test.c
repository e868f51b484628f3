#include "broker/replica/fetch_session.h"

#include "tests/lib/test.h"

/* The same question once more, after an answer that told a high watermark of 9. */
static int64_t told_after_a_question(int32_t replica)
{
    struct fetch_wish w = { .topic = STR_LIT("t"), .offset = 5, .max_bytes = 100, .leader_epoch = 1 };
    struct fetch_session *s = fetch_session_new(false, replica);
    struct fetch_sessions all;
    struct fetch_partition *p;
    int64_t told;

    fetch_sessions_init(&all, 10, 1);
    fetch_session_set(s, &w, true);
    p = list_item(s->all.next, struct fetch_partition, node);
    assert_int_equal(p->sent_high_watermark, -1);
    p->sent_high_watermark = 9;
    fetch_session_set(s, &w, true);
    told = p->sent_high_watermark;
    fetch_session_free(&all, s);
    fetch_sessions_done(&all);
    return told;
}

static void a_follower_that_asks_is_told_the_high_watermark_again(void **state)
{
    (void)state;
    assert_int_equal(told_after_a_question(2), -1);
}

static void a_consumer_that_asks_is_told_news_alone(void **state)
{
    (void)state;
    assert_int_equal(told_after_a_question(-1), 9);
}

static struct fetch_session *session_with(int32_t replica, int32_t partitions)
{
    struct fetch_session *s = fetch_session_new(false, replica);

    for (int32_t i = 0; i < partitions; i++)
        fetch_session_set(s, &(struct fetch_wish){ .topic = STR_LIT("t"), .index = i }, true);
    return s;
}

static void sessions_stay_within_their_memory(void **state)
{
    struct fetch_session *first = session_with(-1, 10), *second = session_with(-1, 10);
    struct fetch_sessions all;

    (void)state;
    fetch_sessions_init(&all, 10, 1);
    all.bytes_max = first->bytes;
    assert_true(fetch_session_keep(&all, first, 1));
    assert_false(fetch_session_keep(&all, second, 2));
    assert_true(fetch_session_keep(&all, second, 1 + FETCH_SESSION_EVICT_MS)); /* evicts the first */
    fetch_session_forget(second, str_of("t"), NULL, 0);
    fetch_session_set(second, &(struct fetch_wish){ .topic = STR_LIT("t"), .index = 10 }, true);
    assert_true(fetch_session_charge(&all, second, 1 + FETCH_SESSION_EVICT_MS));
    fetch_session_set(second, &(struct fetch_wish){ .topic = STR_LIT("t"), .index = 11 }, true);
    assert_false(fetch_session_charge(&all, second, 1 + FETCH_SESSION_EVICT_MS));
    fetch_session_free(&all, second);
    assert_int_equal(all.consumers.bytes + all.consumers.n, 0);
    fetch_sessions_done(&all);
}

static void consumers_do_not_take_the_sessions_of_followers(void **state)
{
    struct fetch_session *late = session_with(-1, 1);
    struct fetch_sessions all;

    (void)state;
    fetch_sessions_init(&all, 1, 1);
    assert_true(fetch_session_keep(&all, session_with(-1, 1), 1));
    assert_false(fetch_session_keep(&all, late, 2));
    assert_true(fetch_session_keep(&all, session_with(2, 1), 2));
    fetch_session_free(&all, late);
    fetch_sessions_done(&all);
}

TEST_MAIN(TEST(a_follower_that_asks_is_told_the_high_watermark_again),
          TEST(sessions_stay_within_their_memory), TEST(consumers_do_not_take_the_sessions_of_followers),
          TEST(a_consumer_that_asks_is_told_news_alone))
