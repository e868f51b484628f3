#include "tests/lib/test.h"

#include "api/kafka/batch.h"
#include "api/kafka/errors.h"
#include "broker/replica/client_batch.h"
#include "common/mem.h"

enum { NOW = 1000000000, LARGE = 129 << 20 };

struct sent {
    struct buf bytes;
    struct arena arena;
    struct log_config config;
    struct client_batch b;
};

static struct sent *sent_new(void)
{
    struct sent *s = mem_new(struct sent);

    s->config = log_config_default();
    return s;
}

static void sent_free(struct sent *s)
{
    client_batch_done(&s->b);
    arena_done(&s->arena);
    buf_done(&s->bytes);
    mem_free(s);
}

/* Three records, a second apart; the middle one with `key` and `timestamp`. */
static void put(struct sent *s, enum kf_codec codec, struct slice key, int64_t timestamp)
{
    struct kf_batch_builder b;
    struct slice k = slice_make("k", 1);

    kf_batch_begin(&b, &s->bytes, 0, -1, (int16_t)codec);
    kf_batch_put(&b, NOW - 2000, k, k, NULL, 0);
    kf_batch_put(&b, timestamp, key, k, NULL, 0);
    kf_batch_put(&b, NOW, k, k, NULL, 0);
    assert_ok(kf_batch_end(&b));
}

static int16_t check(struct sent *s)
{
    client_batch_done(&s->b);
    s->b = client_batch_check(buf_slice(&s->bytes), &(struct client_batch_place){
        STR_LIT("t"), 4, &s->config, 8, NOW, &s->arena, 0, 0, NULL });
    return s->b.error;
}

static struct kf_batch stored(const struct sent *s)
{
    struct kf_batch b;

    assert_int_equal(s->b.error, 0);
    assert_ok(kf_batch_parse(s->b.bytes, &b));
    assert_true(kf_batch_crc_ok(&b));
    assert_int_equal(b.count, 3);
    return b;
}

static void a_record_without_a_key_is_named_whatever_the_codec(void **state)
{
    (void)state;
    for (int codec = 0; codec < KF_CODECS; codec++) {
        struct sent *s = sent_new();

        put(s, (enum kf_codec)codec, slice_make(NULL, 0), NOW);
        assert_int_equal(check(s), 0);
        s->config.compact = true;
        assert_int_equal(check(s), KF_ERR_INVALID_RECORD);
        assert_int_equal(s->b.records_n, 1);
        assert_int_equal(s->b.records[0].batch_index, 1);
        assert_true(str_is(s->b.records[0].batch_index_error_message,
                           "Compacted topic cannot accept message without key in topic partition t-4"));
        assert_string_equal(s->b.message, "One or more records have been rejected due to 1 record errors in "
            "total, and only showing the first three errors at most: [RecordError(batchIndex=1, message='"
            "Compacted topic cannot accept message without key in topic partition t-4')]");
        sent_free(s);
    }
}

static void the_header_says_the_largest_timestamp_of_the_records(void **state)
{
    struct sent *s = sent_new();

    (void)state;
    put(s, KF_CODEC_ZSTD, slice_make("k", 1), NOW + 5);
    kf_batch_set_create_time(s->bytes.p, s->bytes.n, -1);
    assert_int_equal(check(s), 0);
    assert_ptr_equal(s->b.bytes.p, s->bytes.p); /* in place */
    assert_int_equal(stored(s).max_timestamp, NOW + 5);
    assert_int_equal(s->b.head.max_timestamp, NOW + 5);
    sent_free(s);
}

static void a_timestamp_out_of_bounds_is_named(void **state)
{
    struct sent *s = sent_new();

    (void)state;
    put(s, KF_CODEC_NONE, slice_make("k", 1), NOW + 3600001);
    assert_int_equal(check(s), KF_ERR_INVALID_TIMESTAMP);
    assert_int_equal(s->b.records_n, 1);
    assert_int_equal(s->b.records[0].batch_index, 1);
    s->config.timestamp_after_max_ms = 3600001;
    assert_int_equal(check(s), 0);
    s->config.timestamp_before_max_ms = 1999;
    assert_int_equal(check(s), KF_ERR_INVALID_TIMESTAMP);
    assert_int_equal(s->b.records[0].batch_index, 0);
    s->config.log_append_time = true;
    assert_int_equal(check(s), 0);
    sent_free(s);
}

static void the_topics_codec_is_obeyed(void **state)
{
    (void)state;
    for (int from = 0; from < KF_CODECS; from++)
        for (int to = 0; to < KF_CODECS; to++) {
            struct sent *s = sent_new();

            put(s, (enum kf_codec)from, slice_make("k", 1), NOW - 5000);
            s->config.recompress = true;
            s->config.codec = (enum kf_codec)to;
            s->config.codec_level = kf_codec_default_level((enum kf_codec)to);
            assert_int_equal(check(s), 0);
            assert_int_equal(kf_batch_codec(&(struct kf_batch){ .attributes = stored(s).attributes }), to);
            assert_int_equal(stored(s).max_timestamp, NOW);
            assert_int_equal(s->b.bytes.p == s->bytes.p, from == to); /* else it stays as it is */
            sent_free(s);
        }
}

static void what_unpacks_to_too_much_is_refused(void **state)
{
    static const enum kf_codec codecs[] = { KF_CODEC_GZIP, KF_CODEC_ZSTD };
    uint8_t *zeros = mem_zero(LARGE);

    (void)state;
    for (unsigned i = 0; i < ARRAY_LEN(codecs); i++) {
        struct sent *s = sent_new();
        struct kf_batch_builder b;

        kf_batch_begin(&b, &s->bytes, 0, -1, (int16_t)codecs[i]);
        kf_batch_put(&b, NOW, slice_make("k", 1), slice_make(zeros, LARGE), NULL, 0);
        kf_batch_put(&b, NOW, slice_make("k", 1), slice_make(zeros, LARGE), NULL, 0);
        assert_ok(kf_batch_end(&b));
        assert_int_equal(check(s), KF_ERR_MESSAGE_TOO_LARGE);
        sent_free(s);
    }
    mem_free(zeros);
}

static void counts_that_are_not_the_records_are_refused(void **state)
{
    (void)state;
    for (int32_t count = 0; count < 6; count++) {
        struct sent *s = sent_new();

        put(s, KF_CODEC_NONE, slice_make("k", 1), NOW);
        be32_put(s->bytes.p + 23, (uint32_t)count - 1);
        be32_put(s->bytes.p + 57, (uint32_t)count);
        kf_batch_set_create_time(s->bytes.p, s->bytes.n, NOW);
        assert_int_equal(check(s), count == 3 ? 0 : KF_ERR_INVALID_RECORD);
        sent_free(s);
    }
}

TEST_MAIN(TEST(a_record_without_a_key_is_named_whatever_the_codec),
          TEST(the_header_says_the_largest_timestamp_of_the_records),
          TEST(a_timestamp_out_of_bounds_is_named), TEST(the_topics_codec_is_obeyed),
          TEST(what_unpacks_to_too_much_is_refused), TEST(counts_that_are_not_the_records_are_refused))
