#include "tests/lib/test.h"

#include "api/kafka/batch.h"
#include "api/kafka/record_walk.h"
#include "common/endian.h"
#include "common/rng.h"

enum { BASE = 1000 };

/* A batch of `count` random records; its records are `ret_records`. */
static void random_batch(struct rng *r, int count, struct buf *out, struct slice *ret_records)
{
    static const uint8_t bytes[3000];
    struct kf_record_header headers[] = { { STR_LIT("h"), { NULL, 0 } }, { STR_LIT(""), { bytes, 20 } } };
    struct kf_batch_builder b;

    buf_clear(out);
    kf_batch_begin(&b, out, 0, 0, 0);
    for (int i = 0; i < count; i++)
        kf_batch_put(&b, BASE + (int64_t)rng_below(r, i ? 1ull << rng_below(r, 40) : 1),
                     slice_make(rng_below(r, 3) ? bytes : NULL, 0),
                     slice_make(bytes, rng_below(r, 1ull << rng_below(r, 12))), headers,
                     (int32_t)(rng_below(r, 4) ? 0 : rng_below(r, 3)));
    assert_ok(kf_batch_end(&b));
    *ret_records = slice_make(out->p + KF_BATCH_HEADER, out->n - KF_BATCH_HEADER);
}

static struct record_walk walk(struct slice records, int32_t count)
{
    struct record_walk w;

    record_walk_begin(&w, records, count, BASE);
    record_walk_end(&w);
    return w;
}

static struct record_walk walk_in_pieces(struct slice records, int32_t count, size_t piece)
{
    struct record_walk w;

    record_walk_begin(&w, records, count, BASE);
    for (size_t at = 0; at < records.n; at += piece)
        record_walk_to(&w, records.p + at);
    record_walk_end(&w);
    return w;
}

/* What kf_records_next, which is slower, says of the same bytes. */
static void same_as_the_reader(const struct buf *batch, const struct record_walk *w)
{
    int64_t max = -1, min = INT64_MAX;
    struct kf_records records;
    struct kf_record record;
    int32_t n = 0, keyless = 0;
    bool regular = true;
    struct kf_batch b;
    err_t e;

    assert_ok(kf_batch_parse(buf_slice(batch), &b));
    assert_ok(kf_records_open(&b, NULL, 0, &records));
    while (!(e = kf_records_next(&records, &record))) {
        max = record.timestamp > max ? record.timestamp : max;
        min = record.timestamp < min ? record.timestamp : min;
        keyless += !record.key.p;
        regular &= record.offset == n++;
    }
    assert_int_equal(w->fault == RECORD_FINE, e == ERR_OUT_OF_RANGE);
    if (w->fault)
        return;
    assert_int_equal(w->seen, n);
    assert_int_equal(w->keyless, keyless);
    assert_int_equal(w->max_timestamp, max);
    assert_int_equal(w->min_timestamp, min);
    assert_int_equal(w->shifted, !regular);
}

static void it_sees_what_the_reader_sees_whole_or_in_pieces(void **state)
{
    struct rng r;

    (void)state;
    rng_seed(&r, 1);
    for (int i = 0; i < 3000; i++) {
        int32_t count = 1 + (int32_t)rng_below(&r, 100);
        OWNED_BUF batch = { 0 };
        struct record_walk whole, pieces;
        struct slice records;

        random_batch(&r, count, &batch, &records);
        for (uint64_t flips = rng_below(&r, 3); flips; flips--)
            batch.p[KF_BATCH_HEADER + rng_below(&r, records.n)] = (uint8_t)rng_next(&r);
        whole = walk(records, count);
        pieces = walk_in_pieces(records, count, 1 + rng_below(&r, 500));
        same_as_the_reader(&batch, &whole);
        assert_int_equal(whole.fault, pieces.fault);
        assert_int_equal(whole.seen, pieces.seen);
        assert_int_equal(whole.max_timestamp, pieces.max_timestamp);
    }
}

static void a_count_that_is_not_the_records_is_a_fault(void **state)
{
    OWNED_BUF batch = { 0 };
    struct slice records;
    struct rng r;

    (void)state;
    rng_seed(&r, 2);
    random_batch(&r, 50, &batch, &records);
    assert_int_equal(walk(records, 50).fault, RECORD_FINE);
    assert_int_equal(walk(records, 51).fault, RECORD_CUT);
    assert_int_equal(walk(records, 49).fault, RECORDS_LEFT_OVER);
    for (size_t n = 0; n < records.n; n++)
        assert_int_equal(walk(slice_make(records.p, n), 50).fault, RECORD_CUT);
}

static enum record_fault fault_of(const char *bytes, size_t n)
{
    return walk(slice_make(bytes, n), 1).fault;
}

static void every_field_is_checked(void **state)
{
    struct record_walk w;

    (void)state;
    assert_int_equal(fault_of("\x10\0\0\0\x02k\x02v\0", 9), RECORD_FINE);
    assert_int_equal(fault_of("garbage!", 8), RECORD_BROKEN);
    assert_int_equal(fault_of("\xff\xff\xff\xff\xff\0\0\0\0\0", 10), RECORD_BAD_LENGTH);
    assert_int_equal(fault_of("\x10\0\0\0\x04k\x02v\0", 9), RECORD_BROKEN);  /* the key's length */
    assert_int_equal(fault_of("\x10\0\0\0\x02k\x02v\x01", 9), RECORD_BROKEN); /* -1 headers */
    assert_int_equal(fault_of("\x12\0\0\0\x02k\x02v\0\0", 10), RECORD_BROKEN); /* a byte too many */
    assert_int_equal(fault_of("\x14\0\0\0\x02k\x02v\x02\x01", 11), RECORD_BROKEN); /* a header without name */
    w = walk(slice_make("\x10\0\0\x02\x02k\x02v\0", 9), 1);
    assert_true(!w.fault && w.shifted); /* the first record's offset delta is 1 */
    w = walk(slice_make("\x0e\0\0\0\x03\x02v\0", 8), 1);
    assert_true(!w.fault && w.odd_null && w.keyless == 1); /* a key of -2 bytes */
}

/* Walks one record with `headers` as its last field, followed by enough bytes for the fast path. */
static struct record_walk walk_with_headers(const char *headers, size_t n)
{
    uint8_t bytes[64] = { (uint8_t)(2 * (5 + n)), 0, 0, 0, 1, 1 };

    memcpy(bytes + 6, headers, n);
    return walk(slice_make(bytes, sizeof(bytes)), 1);
}

static void headers_are_checked_on_the_fast_path(void **state)
{
    (void)state;
    assert_int_equal(walk_with_headers("\x02\x02h\x02v", 5).seen, 1);
    assert_int_equal(walk_with_headers("\x04\x02h\x01\0\0", 6).seen, 1);      /* a null value, then empty */
    assert_int_equal(walk_with_headers("\x02\x01\x02v", 4).fault, RECORD_BROKEN);    /* a null name */
    assert_int_equal(walk_with_headers("\x02\x02h\x04v", 5).fault, RECORD_BROKEN);   /* a long value */
    assert_int_equal(walk_with_headers("\x02\x02h\x02v\0", 6).fault, RECORD_BROKEN); /* an extra byte */
    assert_int_equal(walk_with_headers("\x04\x02h\x02v", 5).fault, RECORD_BROKEN);   /* a missing header */
    assert_int_equal(walk_with_headers("\x01\0", 2).fault, RECORD_BROKEN);           /* a negative count */
    assert_int_equal(walk_with_headers("", 0).fault, RECORD_BROKEN);                 /* no count */
    assert_int_equal(walk_with_headers("\x02\x02h\x03v", 5).fault, RECORD_BROKEN);   /* -2 is not 1 byte */
    assert_true(walk_with_headers("\x02\x02h\x03", 4).odd_null);
}

static void a_timestamp_that_overflows_does_not_hide_the_others(void **state)
{
    /* The deltas are 0 and 5. */
    static const uint8_t bytes[64] = { 12, 0, 0, 0, 1, 1, 0, 12, 0, 10, 2, 1, 1, 0 };
    struct record_walk w;

    (void)state;
    record_walk_begin(&w, slice_make(bytes, sizeof(bytes)), 2, INT64_MAX - 1);
    record_walk_end(&w);
    assert_int_equal(w.seen, 2);
    assert_int_equal(w.max_timestamp, INT64_MAX - 1);
    assert_int_equal(w.min_timestamp, INT64_MIN + 3);
}

TEST_MAIN(TEST(it_sees_what_the_reader_sees_whole_or_in_pieces),
          TEST(a_count_that_is_not_the_records_is_a_fault), TEST(every_field_is_checked),
          TEST(headers_are_checked_on_the_fast_path),
          TEST(a_timestamp_that_overflows_does_not_hide_the_others))
