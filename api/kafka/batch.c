#include "api/kafka/batch.h"

#include "api/kafka/batch_head.h"
#include "common/crc32c.h"
#include "common/invariant.h"

static err_t check_header(const struct kf_batch *b, int32_t last_delta)
{
    if (last_delta < 0 || b->count < 0 || b->count > last_delta + (int64_t)1)
        return ERR_CORRUPT;
    if (b->base_offset < 0 || b->base_offset > INT64_MAX - last_delta - 1)
        return ERR_CORRUPT;
    /* Every record takes at least 7 bytes unless they are compressed. */
    if (kf_batch_codec(b) == KF_CODEC_NONE && (uint64_t)b->count * 7 > b->bytes.n - KF_BATCH_HEADER)
        return ERR_CORRUPT;
    return ERR_OK;
}

err_t kf_batch_parse(struct slice s, struct kf_batch *ret)
{
    const uint8_t *p = s.p;
    int32_t length;

    if (s.n < KF_BATCH_OVERHEAD)
        return ERR_AGAIN;
    length = (int32_t)be32_get(p + BATCH_AT_LENGTH);
    if (length < 14) /* the smallest batch of any magic */
        return ERR_CORRUPT;
    if (s.n < 17)
        return ERR_AGAIN;
    if (p[BATCH_AT_MAGIC] < 2)
        return ERR_UNSUPPORTED;
    if (p[BATCH_AT_MAGIC] != 2 || length < KF_BATCH_HEADER - KF_BATCH_OVERHEAD)
        return ERR_CORRUPT;
    if ((size_t)length > s.n - KF_BATCH_OVERHEAD)
        return ERR_AGAIN;
    *ret = (struct kf_batch){
        .bytes = slice_make(p, (size_t)length + KF_BATCH_OVERHEAD),
        .base_offset = (int64_t)be64_get(p),
        .last_offset = (int64_t)(be64_get(p) + be32_get(p + BATCH_AT_LAST_DELTA)),
        .leader_epoch = (int32_t)be32_get(p + BATCH_AT_LEADER_EPOCH),
        .crc = be32_get(p + BATCH_AT_CRC),
        .attributes = (int16_t)be16_get(p + BATCH_AT_ATTRIBUTES),
        .base_timestamp = (int64_t)be64_get(p + BATCH_AT_BASE_TIMESTAMP),
        .max_timestamp = (int64_t)be64_get(p + BATCH_AT_MAX_TIMESTAMP),
        .producer_id = (int64_t)be64_get(p + BATCH_AT_PRODUCER_ID),
        .producer_epoch = (int16_t)be16_get(p + BATCH_AT_PRODUCER_EPOCH),
        .base_sequence = (int32_t)be32_get(p + BATCH_AT_SEQUENCE),
        .count = (int32_t)be32_get(p + BATCH_AT_COUNT),
    };
    return check_header(ret, (int32_t)be32_get(p + BATCH_AT_LAST_DELTA));
}

bool kf_batch_crc_ok(const struct kf_batch *b)
{
    return crc32c(0, b->bytes.p + KF_BATCH_CRC_FROM, b->bytes.n - KF_BATCH_CRC_FROM) == b->crc;
}

void kf_batch_set_base_offset(uint8_t *p, int64_t offset)
{
    be64_put(p, (uint64_t)offset);
}

void kf_batch_set_leader_epoch(uint8_t *p, int32_t epoch)
{
    be32_put(p + BATCH_AT_LEADER_EPOCH, (uint32_t)epoch);
}

static void set_crc(uint8_t *p, size_t n)
{
    be32_put(p + BATCH_AT_CRC, crc32c(0, p + KF_BATCH_CRC_FROM, n - KF_BATCH_CRC_FROM));
}

void kf_batch_set_create_time(uint8_t *p, size_t n, int64_t max_timestamp)
{
    be16_put(p + BATCH_AT_ATTRIBUTES, be16_get(p + BATCH_AT_ATTRIBUTES) & (uint16_t)~KF_ATTR_LOG_APPEND_TIME);
    be64_put(p + BATCH_AT_MAX_TIMESTAMP, (uint64_t)max_timestamp);
    set_crc(p, n);
}

void kf_batch_set_producer_id(uint8_t *p, size_t n, int64_t id)
{
    be64_put(p + BATCH_AT_PRODUCER_ID, (uint64_t)id);
    set_crc(p, n);
}

void kf_batch_set_append_time(uint8_t *p, size_t n, int64_t now_ms)
{
    be16_put(p + BATCH_AT_ATTRIBUTES, be16_get(p + BATCH_AT_ATTRIBUTES) | KF_ATTR_LOG_APPEND_TIME);
    be64_put(p + BATCH_AT_MAX_TIMESTAMP, (uint64_t)now_ms);
    set_crc(p, n);
}

err_t kf_records_open(const struct kf_batch *b, struct buf *scratch, size_t limit, struct kf_records *ret)
{
    struct slice body = slice_make(b->bytes.p + KF_BATCH_HEADER, b->bytes.n - KF_BATCH_HEADER);
    bool append_time = b->attributes & KF_ATTR_LOG_APPEND_TIME;
    err_t e;

    if (kf_batch_codec(b) != KF_CODEC_NONE) {
        buf_clear(scratch);
        e = kf_decompress(kf_batch_codec(b), body, limit, scratch);
        if (e)
            return e == ERR_UNSUPPORTED ? ERR_CORRUPT : e;
        body = buf_slice(scratch);
    }
    *ret = (struct kf_records){ cursor_over(body), b->count, b->base_offset, b->base_timestamp,
                                append_time ? b->max_timestamp : -1 };
    return ERR_OK;
}

/* A length and so many bytes; a negative one is null. */
static struct slice read_part(struct cursor *c)
{
    static const uint8_t empty[1];
    int32_t n = cursor_varint(c);

    if (n <= 0)
        return slice_make(n == 0 ? empty : NULL, 0);
    return slice_make(cursor_take(c, (size_t)n), (size_t)n);
}

bool kf_record_header_next(struct cursor *headers, struct kf_record_header *ret)
{
    struct slice key;

    if (!cursor_left(headers))
        return false;
    key = read_part(headers);
    ret->key = str_make((const char *)key.p, key.n);
    ret->value = read_part(headers);
    if (!key.p)
        cursor_fail(headers);
    return !cursor_bad(headers);
}

static err_t check_headers(struct cursor headers, int32_t n)
{
    struct kf_record_header h;

    while (n > 0 && kf_record_header_next(&headers, &h))
        n--;
    return n || cursor_bad(&headers) || cursor_left(&headers) ? ERR_CORRUPT : ERR_OK;
}

err_t kf_records_next(struct kf_records *r, struct kf_record *ret)
{
    struct cursor c;
    int32_t n;

    if (!r->left)
        return cursor_left(&r->c) ? ERR_CORRUPT : ERR_OUT_OF_RANGE;
    n = cursor_varint(&r->c);
    c = cursor_over(slice_make(n > 0 ? cursor_take(&r->c, (size_t)n) : NULL, n > 0 ? (size_t)n : 0));
    if (cursor_bad(&r->c) || n <= 0)
        return ERR_CORRUPT;
    r->left--;
    (void)cursor_u8(&c); /* attributes: none are defined */
    ret->timestamp = (int64_t)((uint64_t)r->base_timestamp + (uint64_t)cursor_varlong(&c));
    if (r->append_time >= 0)
        ret->timestamp = r->append_time;
    ret->offset = r->base_offset + cursor_varint(&c);
    ret->key = read_part(&c);
    ret->value = read_part(&c);
    ret->headers_n = cursor_varint(&c);
    ret->headers = c;
    if (cursor_bad(&c) || ret->headers_n < 0)
        return ERR_CORRUPT;
    return check_headers(c, ret->headers_n);
}

static enum kf_codec codec_of(int16_t attributes)
{
    return (enum kf_codec)(attributes & KF_ATTR_CODEC);
}

void kf_batch_begin(struct kf_batch_builder *b, struct buf *out, int64_t base_offset, int32_t leader_epoch,
                    int16_t attributes)
{
    uint8_t *p;

    *b = (struct kf_batch_builder){ out, out->n, attributes, 0, -1, -1,
                                    kf_codec_default_level(codec_of(attributes)) };
    buf_put_zero(out, KF_BATCH_HEADER);
    p = out->p + b->begin;
    kf_batch_set_base_offset(p, base_offset);
    kf_batch_set_leader_epoch(p, leader_epoch);
    p[BATCH_AT_MAGIC] = 2;
    be16_put(p + BATCH_AT_ATTRIBUTES, (uint16_t)attributes);
    kf_batch_producer(b, -1, -1, -1);
}

void kf_batch_producer(struct kf_batch_builder *b, int64_t id, int16_t epoch, int32_t base_sequence)
{
    uint8_t *p = b->out->p + b->begin;

    be64_put(p + BATCH_AT_PRODUCER_ID, (uint64_t)id);
    be16_put(p + BATCH_AT_PRODUCER_EPOCH, (uint16_t)epoch);
    be32_put(p + BATCH_AT_SEQUENCE, (uint32_t)base_sequence);
}

static void put_part(struct buf *b, struct slice s)
{
    buf_put_varint(b, s.p ? (int32_t)s.n : -1);
    buf_put(b, s.p, s.n);
}

enum { LENGTH_BYTES_MAX = 5 };

/* A record's body goes behind room for its length, which is known at its end. */
static size_t put_record_begin(struct kf_batch_builder *b, int64_t timestamp, struct slice key,
                               struct slice value)
{
    size_t at = b->out->n;

    if (!b->count)
        b->base_timestamp = timestamp;
    if (!b->count || timestamp > b->max_timestamp)
        b->max_timestamp = timestamp;
    buf_put_zero(b->out, LENGTH_BYTES_MAX + 1); /* and the attributes */
    buf_put_varlong(b->out, timestamp - b->base_timestamp);
    buf_put_varint(b->out, b->count);
    put_part(b->out, key);
    put_part(b->out, value);
    return at;
}

static void put_record_end(struct kf_batch_builder *b, size_t at)
{
    size_t n = b->out->n - at - LENGTH_BYTES_MAX, length_n;

    b->out->n = at;
    buf_put_varint(b->out, (int32_t)n);
    length_n = b->out->n - at;
    memmove(b->out->p + at + length_n, b->out->p + at + LENGTH_BYTES_MAX, n);
    b->out->n += n;
    b->count++;
}

static void put_header(struct buf *out, const struct kf_record_header *h)
{
    put_part(out, slice_make(h->key.p, h->key.n));
    put_part(out, h->value);
}

void kf_batch_put(struct kf_batch_builder *b, int64_t timestamp, struct slice key, struct slice value,
                  const struct kf_record_header *headers, int32_t headers_n)
{
    size_t at = put_record_begin(b, timestamp, key, value);

    buf_put_varint(b->out, headers_n);
    for (int32_t i = 0; i < headers_n; i++)
        put_header(b->out, &headers[i]);
    put_record_end(b, at);
}

void kf_batch_copy(struct kf_batch_builder *b, const struct kf_record *r)
{
    size_t at = put_record_begin(b, r->timestamp, r->key, r->value);
    struct cursor headers = r->headers;
    struct kf_record_header h;

    buf_put_varint(b->out, r->headers_n);
    while (kf_record_header_next(&headers, &h))
        put_header(b->out, &h);
    put_record_end(b, at);
}

err_t kf_batch_end(struct kf_batch_builder *b)
{
    struct buf *out = b->out;
    size_t body = b->begin + KF_BATCH_HEADER;
    uint8_t *p;

    if (b->attributes & KF_ATTR_CODEC) {
        OWNED_BUF packed = { 0 };
        err_t e = kf_compress_level(codec_of(b->attributes), b->level,
                                    slice_make(out->p + body, out->n - body), &packed);

        out->n = e ? b->begin : body;
        if (e)
            return e;
        buf_put(out, packed.p, packed.n);
    }
    p = out->p + b->begin;
    be32_put(p + BATCH_AT_LENGTH, (uint32_t)(out->n - b->begin - KF_BATCH_OVERHEAD));
    be32_put(p + BATCH_AT_LAST_DELTA, (uint32_t)(b->count ? b->count - 1 : 0));
    be64_put(p + BATCH_AT_BASE_TIMESTAMP, (uint64_t)b->base_timestamp);
    be64_put(p + BATCH_AT_MAX_TIMESTAMP, (uint64_t)b->max_timestamp);
    be32_put(p + BATCH_AT_COUNT, (uint32_t)b->count);
    set_crc(p, out->n - b->begin);
    return ERR_OK;
}

void kf_batch_put_empty(struct buf *out, int64_t base_offset, int32_t offsets_n, int32_t leader_epoch)
{
    struct kf_batch_builder b;

    kf_batch_begin(&b, out, base_offset, leader_epoch, 0);
    (void)kf_batch_end(&b); /* only compression can fail */
    be32_put(out->p + b.begin + BATCH_AT_LAST_DELTA, (uint32_t)(offsets_n - 1));
    set_crc(out->p + b.begin, out->n - b.begin);
}

int kf_control_type(struct slice key)
{
    if (key.n < 4)
        return -1;
    return (int16_t)be16_get(key.p + 2);
}

struct kf_control_key kf_control_key(enum kf_control type)
{
    return (struct kf_control_key){ { 0, 0, 0, (uint8_t)type } };
}
