#include "tests/bench/feed_frame.h"

#include <err.h>
#include <string.h>

#include "api/kafka/batch.h"
#include "common/clock.h"

enum { PRODUCE_KEY = 0, PRODUCE_VERSION = 9, CORRELATION_ID = 1, TIMEOUT_MS = 60000, NO_TAGS = 0 };

static void encode_batch(const struct frame_options *options, int32_t partition, struct buf *out)
{
    size_t size = options->record_bytes, values = options->payload.n / size;
    size_t first = (size_t)partition * (size_t)options->batch_records;
    struct kf_batch_builder builder;

    kf_batch_begin(&builder, out, 0, -1, (int16_t)options->codec);
    for (size_t i = 0; i < (size_t)options->batch_records; i++)
        kf_batch_put(&builder, clock_wall_ms(), slice_make(NULL, 0),
                     slice_make(options->payload.p + (first + i) % values * size, size), NULL, 0);
    if (kf_batch_end(&builder))
        errx(1, "cannot build a batch");
}

void frame_encode_request(const struct frame_options *options, const int32_t *partitions, size_t count,
                          struct buf *out)
{
    static const char client_id[] = "feed";
    size_t start = out->n;

    buf_put_be32(out, 0);
    buf_put_be16(out, PRODUCE_KEY);
    buf_put_be16(out, PRODUCE_VERSION);
    buf_put_be32(out, CORRELATION_ID);
    buf_put_be16(out, sizeof(client_id) - 1);
    buf_put_text(out, client_id);
    buf_put_u8(out, NO_TAGS);
    buf_put_uvarint(out, 0); /* no transactional ID */
    buf_put_be16(out, (uint16_t)options->acks);
    buf_put_be32(out, TIMEOUT_MS);
    buf_put_uvarint(out, 2); /* one topic; a compact length is one more than the count */
    buf_put_uvarint(out, (uint32_t)strlen(options->topic) + 1);
    buf_put_text(out, options->topic);
    buf_put_uvarint(out, (uint32_t)count + 1);
    for (size_t i = 0; i < count; i++) {
        OWNED_BUF batch = { 0 };

        encode_batch(options, partitions[i], &batch);
        buf_put_be32(out, (uint32_t)partitions[i]);
        buf_put_uvarint(out, (uint32_t)batch.n + 1);
        buf_put(out, batch.p, batch.n);
        buf_put_u8(out, NO_TAGS);
    }
    buf_put_u8(out, NO_TAGS);
    buf_put_u8(out, NO_TAGS);
    be32_put(out->p + start, (uint32_t)(out->n - start - sizeof(uint32_t)));
}

static void skip_string(struct cursor *c)
{
    uint32_t length = cursor_uvarint(c);

    if (length)
        (void)cursor_take(c, length - 1);
}

static void skip_tags(struct cursor *c)
{
    for (uint32_t left = cursor_uvarint(c); left && !cursor_bad(c); left--) {
        (void)cursor_uvarint(c);
        (void)cursor_take(c, cursor_uvarint(c));
    }
}

static void check_partition(struct cursor *c)
{
    int32_t partition = (int32_t)cursor_be32(c);
    int16_t error = (int16_t)cursor_be16(c);

    if (error)
        errx(1, "partition %d returned error code %d", partition, error);
    (void)cursor_take(c, 3 * sizeof(int64_t)); /* base offset, append time and log start offset */
    if (cursor_uvarint(c) != 1)                /* record errors */
        cursor_fail(c);
    skip_string(c);
    skip_tags(c);
}

void frame_check_response(struct slice response, size_t count)
{
    struct cursor c = cursor_over(response);

    if (cursor_be32(&c) != CORRELATION_ID)
        cursor_fail(&c);
    skip_tags(&c);
    if (cursor_uvarint(&c) != 2)
        cursor_fail(&c);
    skip_string(&c);
    if (cursor_uvarint(&c) != count + 1)
        cursor_fail(&c);
    for (size_t i = 0; i < count; i++)
        check_partition(&c);
    skip_tags(&c);
    (void)cursor_be32(&c); /* throttle time */
    skip_tags(&c);
    if (cursor_bad(&c) || cursor_left(&c))
        errx(1, "a produce response is malformed");
}
