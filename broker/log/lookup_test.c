#include "tests/lib/test.h"

#include "broker/log/lookup.h"
#include "tests/lib/batches.h"

enum { RECORDS = 4, FIRST_MS = 1000 };

static struct log *open_log(int64_t segment_bytes)
{
    OWNED_MEM char *top = test_dir();
    OWNED_MEM char *dir = mem_printf("%s/t-0", top);
    struct log_open o = { .fs = fs_posix(), .dir = dir, .config = log_config_default(), .log_start = -1 };
    struct log *l;

    o.config.segment_bytes = segment_bytes;
    assert_ok(log_new(&o, &l, NULL));
    return l;
}

static void append_batch(struct log *l, int32_t count, int64_t timestamp, size_t value_bytes,
                         enum kf_codec codec)
{
    OWNED_BUF b = { 0 };

    test_batch_put(&b, &(struct test_batch){ .base = log_end_offset(l), .count = count,
                                             .timestamp = timestamp, .value_bytes = value_bytes });
    if (codec != KF_CODEC_NONE)
        test_batch_pack(&b, codec);
    assert_ok(log_append_as_is(l, b.p, b.n));
}

/* Returns the number of steps. */
static int finish_search(struct log *l, struct time_search *s)
{
    int steps = 1;
    err_t e;

    for (; (e = log_search_time(l, s)) == ERR_AGAIN; steps++)
        if (s->batch.n)
            time_search_batch(s);
    assert_ok(e);
    time_search_done(s);
    return steps;
}

static void a_costly_batch_is_left_to_the_caller(void **state)
{
    (void)state;
    for (enum kf_codec codec = KF_CODEC_NONE; codec < KF_CODECS; codec++) {
        struct time_search small = { .timestamp = 2 }, large = { .timestamp = FIRST_MS + 2 };
        struct log *l = open_log(INT32_MAX);
        int64_t offset, timestamp;
        int32_t epoch;

        append_batch(l, RECORDS, 1, 10, codec);
        append_batch(l, RECORDS, FIRST_MS, TIME_SEARCH_INLINE_BYTES / RECORDS, codec);
        assert_int_equal(finish_search(l, &small), 1);
        assert_int_equal(small.found_offset, 1);
        assert_int_equal(finish_search(l, &large), 2);
        assert_int_equal(large.found_offset, RECORDS + 2);
        assert_int_equal(large.found_timestamp, FIRST_MS + 2);
        assert_ok(log_offset_for_time(l, FIRST_MS + 2, &offset, &timestamp, &epoch));
        assert_int_equal(offset, RECORDS);
        assert_ok(log_close(l, false));
    }
}

static void a_batch_that_leaves_the_log_meanwhile_does_not_count(void **state)
{
    struct time_search s = { .timestamp = FIRST_MS + 2 };
    struct log *l = open_log(INT32_MAX);

    (void)state;
    append_batch(l, 1, 1, 10, KF_CODEC_NONE);
    append_batch(l, RECORDS, FIRST_MS, TIME_SEARCH_INLINE_BYTES, KF_CODEC_NONE);
    assert_int_equal(log_search_time(l, &s), ERR_AGAIN);
    time_search_batch(&s);
    assert_ok(log_truncate(l, 1));
    append_batch(l, 1, FIRST_MS + 9, 10, KF_CODEC_NONE);
    (void)finish_search(l, &s);
    assert_int_equal(s.found_offset, 1);
    assert_int_equal(s.found_timestamp, FIRST_MS + 9);
    assert_ok(log_close(l, false));
}

/* Equal timestamps give the time index no entries. */
static void many_batches_or_segments_take_several_steps(void **state)
{
    static const struct { int64_t segment_bytes, batches; } cases[] = { { INT32_MAX, 10000 }, { 100, 2500 } };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct time_search after = { .timestamp = 2 }, largest = { .wants_largest = true };
        struct log *l = open_log(cases[i].segment_bytes);

        for (int64_t k = 0; k < cases[i].batches; k++)
            append_batch(l, 1, 1, 10, KF_CODEC_NONE);
        append_batch(l, 1, FIRST_MS, 10, KF_CODEC_NONE);
        append_batch(l, 1, 5, 10, KF_CODEC_NONE);
        assert_in_range(finish_search(l, &after), 2, 10);
        assert_in_range(finish_search(l, &largest), 2, 10);
        assert_int_equal(after.found_offset, cases[i].batches);
        assert_int_equal(largest.found_offset, cases[i].batches);
        assert_int_equal(largest.found_timestamp, FIRST_MS);
        assert_ok(log_close(l, false));
    }
}

TEST_MAIN(TEST(a_costly_batch_is_left_to_the_caller),
          TEST(a_batch_that_leaves_the_log_meanwhile_does_not_count),
          TEST(many_batches_or_segments_take_several_steps))
