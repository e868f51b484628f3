#include "broker/replica/client_batch.h"

#include "api/kafka/batch.h"
#include "api/kafka/errors.h"
#include "api/kafka/record_walk.h"
#include "broker/replica/record_errors.h"
#include "common/invariant.h"
#include "common/limits.h"

enum {
    ZSTD_SINCE = 7,
    BATCH_BYTES_MIN = 14, /* behind the length, of any magic */

    COMPRESSION_COST = 32, /* relative to decompression */
    PIECE = 12 * 1024, /* fits the first cache, and crc32c's lanes */
};

/* One batch on its way through the rules. */
struct check {
    const struct client_batch_place *at;
    struct client_batch *b;
    size_t plain_bytes; /* client_batch_check_up_to */
    struct record_walk walk;
    struct slice records; /* unpacked */
    struct buf unpacked;
};

static bool refuse_batch(struct client_batch *b, int16_t error, const char *message)
{
    b->error = error;
    b->message = message;
    return false;
}

static bool give_up(struct client_batch *b)
{
    b->too_costly = true;
    return refuse_batch(b, KF_ERR_UNKNOWN_SERVER_ERROR, NULL);
}

/* --- the frame: exactly one whole batch --- */

enum next { NEXT_NONE, NEXT_BATCH, NEXT_DAMAGE };

/* What begins at `s`, as Kafka splits a field of records; less than a whole batch is none. */
static enum next next_batch(struct slice s, size_t *ret_size)
{
    int64_t length;

    if (s.n < HEAD_OVERHEAD)
        return NEXT_NONE;
    length = (int32_t)be32_get(s.p + BATCH_AT_LENGTH);
    if (length < BATCH_BYTES_MIN)
        return NEXT_DAMAGE;
    if (s.n <= BATCH_AT_MAGIC)
        return NEXT_NONE;
    if (s.p[BATCH_AT_MAGIC] > 2)
        return NEXT_DAMAGE;
    *ret_size = (size_t)length + HEAD_OVERHEAD;
    return *ret_size > s.n ? NEXT_NONE : NEXT_BATCH;
}

static bool check_frame(struct check *c, struct slice records)
{
    struct client_batch *b = c->b;
    enum next next;
    size_t n, more;

    next = next_batch(records, &n);
    if (next == NEXT_DAMAGE)
        return refuse_batch(b, KF_ERR_CORRUPT_MESSAGE, "The records do not start with a valid record batch");
    if (next == NEXT_NONE)
        return refuse_batch(b, KF_ERR_INVALID_RECORD, "The records do not contain a complete record batch");
    if (records.p[BATCH_AT_MAGIC] != 2)
        return refuse_batch(b, KF_ERR_INVALID_RECORD,
                            "Only record batches with magic value 2 are accepted");
    b->bytes = slice_make(records.p, n);
    if (c->at->version < ZSTD_SINCE && n > HEAD_CRC_FROM + 1 &&
        (be16_get(records.p + HEAD_CRC_FROM) & HEAD_ATTR_CODEC) == KF_CODEC_ZSTD)
        return refuse_batch(b, KF_ERR_UNSUPPORTED_COMPRESSION_TYPE,
                            "zstd compression requires Produce version 7 or later");
    next = next_batch(slice_make(records.p + n, records.n - n), &more);
    if (next == NEXT_DAMAGE)
        return refuse_batch(b, KF_ERR_CORRUPT_MESSAGE, "The record batch is followed by invalid data");
    return next == NEXT_NONE || refuse_batch(b, KF_ERR_INVALID_RECORD,
                                             "Exactly one record batch per partition is allowed");
}

/* --- the header --- */

/* The checksum, and the walk over each piece while it is in cache. */
static bool checksum_ok(struct slice batch, struct record_walk *walk)
{
    uint32_t crc = 0;

    for (size_t at = HEAD_CRC_FROM; at < batch.n; at += PIECE) {
        size_t n = batch.n - at < PIECE ? batch.n - at : PIECE;

        crc = crc32c(crc, batch.p + at, n);
        record_walk_to(walk, batch.p + at + n);
    }
    return crc == be32_get(batch.p + BATCH_AT_CRC);
}

static bool walk_batch(struct slice s, struct record_walk *walk)
{
    bool is_compressed = be16_get(s.p + HEAD_CRC_FROM) & HEAD_ATTR_CODEC;

    record_walk_begin(walk, slice_make(s.p + HEAD_BYTES, s.n - HEAD_BYTES),
                      is_compressed ? 0 : (int32_t)be32_get(s.p + BATCH_AT_COUNT),
                      (int64_t)be64_get(s.p + BATCH_AT_BASE_TIMESTAMP));
    return checksum_ok(s, walk);
}

bool client_batch_summarize(struct slice records, struct record_walk *ret)
{
    struct head h;

    if (records.n < HEAD_BYTES || !head_parse(records.p, &h) || h.size != (int64_t)records.n ||
        (h.attributes & (HEAD_ATTR_CODEC | HEAD_ATTR_APPEND_TIME)))
        return false;
    return walk_batch(records, ret) && !record_walk_end(ret) && !ret->shifted && !ret->odd_null &&
           ret->max_timestamp == h.max_timestamp;
}

static bool check_bytes(struct check *c)
{
    struct slice s = c->b->bytes;
    int codec;

    if (be64_get(s.p))
        return refuse_batch(c->b, KF_ERR_INVALID_RECORD,
                            "The base offset of a client's batch must be 0");
    if (s.n > (size_t)c->at->config->max_message_bytes)
        return refuse_batch(c->b, KF_ERR_MESSAGE_TOO_LARGE,
                            "The batch is larger than max.message.bytes");
    if (s.n < HEAD_BYTES)
        return refuse_batch(c->b, KF_ERR_CORRUPT_MESSAGE, "The batch is shorter than its header");
    codec = be16_get(s.p + HEAD_CRC_FROM) & HEAD_ATTR_CODEC;
    if (c->at->summary)
        c->walk = *c->at->summary;
    else if (!walk_batch(s, &c->walk))
        return refuse_batch(c->b, KF_ERR_CORRUPT_MESSAGE, "The batch has an invalid checksum");
    return codec < KF_CODECS || refuse_batch(c->b, KF_ERR_UNKNOWN_SERVER_ERROR,
                                             "The batch's compression type is unknown");
}

static bool check_head(struct check *c)
{
    struct client_batch *b = c->b;
    const struct head *h = &b->head;

    if (!head_parse(b->bytes.p, &b->head) || h->count <= 0 || h->count != h->last + 1)
        return refuse_batch(b, KF_ERR_INVALID_RECORD,
                            "The record count must be positive and match the "
                            "batch's last offset delta");
    if (h->attributes & HEAD_ATTR_CONTROL)
        return refuse_batch(b, KF_ERR_INVALID_RECORD,
                            "Clients are not allowed to write control records");
    if (h->producer_id >= 0 && (h->producer_epoch < 0 || h->base_sequence < 0))
        return refuse_batch(b, KF_ERR_INVALID_RECORD,
                            "A batch with a producer id must have a producer epoch and a base sequence");
    return !(h->attributes & HEAD_ATTR_TRANSACTIONAL) || h->producer_id >= 0 ||
           refuse_batch(b, KF_ERR_INVALID_RECORD, "A transactional batch must have a producer id");
}

/* --- the records --- */

static bool refuse_fault(struct client_batch *b, enum record_fault fault)
{
    switch (fault) {
    case RECORD_FINE:
        return true;
    case RECORD_BROKEN:
        return refuse_batch(b, KF_ERR_INVALID_RECORD,
                            "A record's field lengths do not match its total length");
    case RECORD_BAD_LENGTH:
        return refuse_batch(b,
                            b->head.attributes & HEAD_ATTR_CODEC ? KF_ERR_INVALID_RECORD
                                                                 : KF_ERR_UNKNOWN_SERVER_ERROR,
                            "A record's length is not a valid varint");
    case RECORD_CUT:
        return refuse_batch(b, KF_ERR_INVALID_RECORD,
                            "The batch contains fewer records than its header declares");
    case RECORDS_LEFT_OVER:
        return refuse_batch(b, KF_ERR_INVALID_RECORD,
                            "The batch contains extra data after the records that its header declares");
    }
    return false;
}

/* Whoever reads record by record meets a broken one before the damage that is behind it. */
static bool unpack(struct check *c)
{
    struct slice s = c->b->bytes;
    const struct head *h = &c->b->head;
    size_t limit = c->plain_bytes;
    err_t e = kf_decompress_some((enum kf_codec)(h->attributes & HEAD_ATTR_CODEC),
                                 slice_make(s.p + HEAD_BYTES, s.n - HEAD_BYTES),
                                 limit ? limit : PRODUCED_PLAIN_BYTES_MAX, &c->unpacked);

    if (e == ERR_TOO_LARGE && limit)
        return give_up(c->b);
    c->records = buf_slice(&c->unpacked);
    record_walk_begin(&c->walk, c->records, h->count, h->base_timestamp);
    if (!e)
        return true;
    (void)record_walk_end(&c->walk);
    if (c->walk.fault == RECORD_BROKEN || c->walk.fault == RECORD_BAD_LENGTH)
        return refuse_fault(c->b, c->walk.fault);
    return e == ERR_TOO_LARGE
               ? refuse_batch(c->b, KF_ERR_MESSAGE_TOO_LARGE, "The batch decompresses to more than 256 MiB")
               : refuse_batch(c->b, KF_ERR_UNKNOWN_SERVER_ERROR,
                              "The records could not be decompressed");
}

static bool check_records(struct check *c)
{
    struct slice s = c->b->bytes;

    c->records = slice_make(s.p + HEAD_BYTES, s.n - HEAD_BYTES);
    if ((c->b->head.attributes & HEAD_ATTR_CODEC) && !unpack(c))
        return false;
    if (!refuse_fault(c->b, record_walk_end(&c->walk)))
        return false;
    if (!record_errors_none(&c->walk, &c->b->head, c->at))
        record_errors_find(c->records, c->at, c->b);
    return !c->b->error;
}

/* --- what is stored --- */

static bool write_anew(struct check *c, enum kf_codec codec)
{
    const struct head *h = &c->b->head;
    struct kf_records records = { cursor_over(c->records), h->count, 0, h->base_timestamp, -1 };
    struct buf *out = &c->b->anew;
    struct kf_batch_builder builder;
    struct kf_record r;

    if (codec && c->at->inline_bytes && c->records.n > c->at->inline_bytes / COMPRESSION_COST)
        return give_up(c->b);
    if (c->walk.min_timestamp < -1 && (codec || (h->attributes & HEAD_ATTR_CODEC)))
        return refuse_batch(c->b, KF_ERR_UNKNOWN_SERVER_ERROR, "A record's timestamp is negative");
    kf_batch_begin(&builder, out, 0, h->epoch,
                   (int16_t)((h->attributes & HEAD_ATTR_TRANSACTIONAL) | (int16_t)codec));
    if (c->at->config->recompress)
        builder.level = c->at->config->codec_level;
    kf_batch_producer(&builder, h->producer_id, h->producer_epoch, h->base_sequence);
    while (!kf_records_next(&records, &r)) {
        if (h->attributes & HEAD_ATTR_APPEND_TIME)
            r.timestamp = h->max_timestamp; /* as it reads */
        kf_batch_copy(&builder, &r);
    }
    if (kf_batch_end(&builder))
        return refuse_batch(c->b, KF_ERR_UNKNOWN_SERVER_ERROR,
                            "The records could not be compressed");
    c->b->bytes = buf_slice(out);
    return true;
}

/* Compressed as the topic wants it, with the header that the records deserve. */
static bool settle_batch(struct check *c)
{
    const struct log_config *config = c->at->config;
    struct client_batch *b = c->b;
    enum kf_codec codec = (enum kf_codec)(b->head.attributes & HEAD_ATTR_CODEC);
    enum kf_codec wanted = config->recompress ? config->codec : codec;

    if (codec && codec == wanted && c->walk.shifted)
        return refuse_batch(b, KF_ERR_UNKNOWN_SERVER_ERROR,
                            "The offsets in a compressed batch must be consecutive");
    if (codec != wanted || c->walk.shifted || c->walk.odd_null) {
        if (!write_anew(c, wanted))
            return false;
    } else if (!config->log_append_time && (b->head.max_timestamp != c->walk.max_timestamp ||
                                            (b->head.attributes & HEAD_ATTR_APPEND_TIME))) {
        kf_batch_set_create_time((uint8_t *)(uintptr_t)b->bytes.p, b->bytes.n, c->walk.max_timestamp);
    }
    if (!head_parse(b->bytes.p, &b->head))
        return refuse_batch(b, KF_ERR_UNKNOWN_SERVER_ERROR, "The broker could not rewrite the batch");
    if (b->head.size > config->max_message_bytes)
        return refuse_batch(b, KF_ERR_MESSAGE_TOO_LARGE,
                            "The batch is larger than max.message.bytes after recompression to the topic's "
                            "compression.type");
    return b->head.size <= config->segment_bytes ||
           refuse_batch(b, KF_ERR_RECORD_LIST_TOO_LARGE, "The batch is larger than segment.bytes");
}

struct client_batch client_batch_check_up_to(struct slice records, const struct client_batch_place *at,
                                             size_t plain_bytes)
{
    struct client_batch b = { .error = 0 };
    struct check c = { .at = at, .b = &b, .plain_bytes = plain_bytes };
    bool fine = check_frame(&c, records) && check_bytes(&c) && check_head(&c) &&
                check_records(&c) && settle_batch(&c);

    INVARIANT(fine == !b.error);
    buf_done(&c.unpacked);
    return b;
}

struct client_batch client_batch_check(struct slice records, const struct client_batch_place *at)
{
    return client_batch_check_up_to(records, at, at->inline_bytes);
}

void client_batch_done(struct client_batch *b)
{
    buf_done(&b->anew);
}
