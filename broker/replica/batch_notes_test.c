#include "broker/replica/batch_notes.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/batch.h"
#include "api/kafka/frame.h"
#include "broker/replica/client_batch.h"
#include "common/crc32c.h"
#include "common/rng.h"
#include "tests/lib/test.h"

enum { VERSION = 9, NOW_MS = 1000000, PARTITIONS = 3, SIZE_BYTES = 4 };

static void put_random_batch(struct buf *b, struct rng *rng)
{
    static const uint8_t value[1000];
    struct kf_batch_builder builder;
    bool has_keys = rng_below(rng, 2);

    kf_batch_begin(&builder, b, 0, -1, rng_below(rng, 8) ? 0 : KF_CODEC_LZ4);
    for (uint64_t n = 1 + rng_below(rng, 40); n; n--)
        kf_batch_put(&builder, NOW_MS + (int64_t)rng_below(rng, 100), slice_make(has_keys ? value : NULL, 0),
                     slice_make(value, rng_below(rng, sizeof(value))), NULL, 0);
    assert_ok(kf_batch_end(&builder));
    if (rng_below(rng, 2))
        return;
    b->p[rng_below(rng, b->n < 80 ? b->n : 80)] ^= (uint8_t)(1U << rng_below(rng, 8));
    if (rng_below(rng, 4))
        be32_put(b->p + BATCH_AT_CRC, crc32c(0, b->p + HEAD_CRC_FROM, b->n - HEAD_CRC_FROM));
}

static void encode_request(const struct buf *batches, struct buf *frame)
{
    struct kf_produce_request_partition_produce_data partitions[PARTITIONS] = { 0 };
    struct kf_produce_request_topic_produce_data topic = { .name = str_of("t"), .partition_data = partitions,
                                                           .partition_data_n = PARTITIONS };
    struct kf_produce_request request = { .topic_data = &topic, .topic_data_n = 1 };
    struct kf_header header = { KF_API_PRODUCE, VERSION, 1, str_of("test") };

    for (int i = 0; i < PARTITIONS; i++)
        partitions[i].records = buf_slice(&batches[i]);
    assert_ok(kf_request_encode(&header, &request, frame, NULL));
}

/* Returns whether the batch had a note. `original` is the same batch in other memory. */
static bool compare_checks(struct slice records, const struct buf *original, const struct buf *notes,
                           struct rng *rng)
{
    struct log_config config = log_config_default();
    OWNED_ARENA arena = { 0 };
    struct client_batch_place at = { .topic = str_of("t"), .config = &config, .version = VERSION,
                                     .now_ms = NOW_MS, .arena = &arena };
    struct client_batch full, noted;

    config.compact = !rng_below(rng, 4);
    config.log_append_time = !rng_below(rng, 4);
    config.timestamp_after_max_ms = rng_below(rng, 4) ? INT64_MAX : 90;
    config.max_message_bytes = rng_below(rng, 4) ? INT32_MAX : 10000;
    full = client_batch_check(buf_slice(original), &at);
    at.summary = batch_notes_find(notes, records);
    noted = client_batch_check(records, &at);
    assert_int_equal(noted.error, full.error);
    assert_int_equal(noted.records_n, full.records_n);
    assert_int_equal(noted.bytes.n, full.bytes.n);
    assert_memory_equal(noted.bytes.p, full.bytes.p, full.bytes.n);
    client_batch_done(&full);
    client_batch_done(&noted);
    return at.summary != NULL;
}

static void a_note_never_changes_the_result_of_a_check(void **state)
{
    int noted_n = 0;
    struct rng rng;

    (void)state;
    rng_seed(&rng, 1);
    for (int round = 0; round < 1000; round++) {
        struct buf batches[PARTITIONS] = { 0 };
        OWNED_BUF frame = { 0 };
        OWNED_BUF notes = { 0 };
        const uint8_t *at;

        for (int i = 0; i < PARTITIONS; i++)
            put_random_batch(&batches[i], &rng);
        encode_request(batches, &frame);
        batch_notes_add(slice_make(frame.p + SIZE_BYTES, frame.n - SIZE_BYTES), &notes);
        at = frame.p;
        for (int i = 0; i < PARTITIONS; i++) {
            at = memmem(at, frame.n - (size_t)(at - frame.p), batches[i].p, batches[i].n);
            assert_non_null(at);
            noted_n += compare_checks(slice_make(at, batches[i].n), &batches[i], &notes, &rng);
            at += batches[i].n;
            buf_done(&batches[i]);
        }
    }
    assert_in_range(noted_n, 1000, 2500);
}

TEST_MAIN(TEST(a_note_never_changes_the_result_of_a_check))
