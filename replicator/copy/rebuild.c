#include "replicator/copy/rebuild.h"

#include "api/replicator/names.h"
#include "common/invariant.h"
#include "common/limits.h"
#include "common/mem.h"

enum {
    RECORD_FRAME_BYTES_MAX = 64, /* the lengths, deltas and origin key of a record */
    CODEC_FRAME_BYTES_MAX = 128,
    KEPT_BYTES_MAX = 4 << 20,
};

void rebuilt_free(struct rebuilt *batch)
{
    list_remove(&batch->node);
    slice_drop(&batch->bytes);
    mem_free(batch->runs);
    mem_free(batch);
}

void rebuild_memory_done(struct rebuild_memory *m)
{
    buf_done(&m->plain);
    buf_done(&m->batch);
    buf_done(&m->runs);
}

/* The plain size up to which a batch is certain to fit. Snappy can expand data by a sixth. */
static size_t compute_safe_size(const struct rebuild *r)
{
    size_t max = r->message_bytes_max;

    if (r->codec != KF_CODEC_NONE)
        max = max > CODEC_FRAME_BYTES_MAX ? (max - CODEC_FRAME_BYTES_MAX) / 5 * 4 : 0;
    return max < REBUILD_BATCH_BYTES ? max : REBUILD_BATCH_BYTES;
}

static void open_batch(struct rebuild *r)
{
    if (r->keeps_codec)
        r->codec = r->source_codec;
    buf_clear(&r->memory->batch);
    buf_clear(&r->memory->runs);
    (void)buf_reserve(&r->memory->batch, REBUILD_BATCH_BYTES + RECORD_FRAME_BYTES_MAX);
    kf_batch_begin(&r->builder, &r->memory->batch, 0, -1, (int16_t)(r->codec | KF_ATTR_TRANSACTIONAL));
    kf_batch_producer(&r->builder, r->producer_id, r->producer_epoch, r->sequence);
    r->oldest_timestamp = INT64_MAX;
}

/* Returns false, and discards the batch, if it is too large. */
static bool close_batch(struct rebuild *r)
{
    struct rebuild_memory *m = r->memory;
    int32_t count = r->builder.count;
    struct rebuilt *batch;

    if (!count)
        return true;
    MUST(kf_batch_end(&r->builder) == ERR_OK);
    r->builder.count = 0;
    if (m->runs.n && m->batch.n > r->message_bytes_max) {
        INVARIANT(count == 1);
        r->oversize = m->batch.n;
        return false;
    }
    batch = mem_new(struct rebuilt);
    *batch = (struct rebuilt){ .runs_n = m->runs.n / sizeof(struct run),
                               .count = count,
                               .sequence = r->sequence,
                               .oldest_timestamp = r->oldest_timestamp };
    if (m->runs.n)
        batch->runs = memcpy(mem_resize(NULL, m->runs.n), m->runs.p, m->runs.n);
    list_push(r->batches, &batch->node);
    r->sequence = (int32_t)(((int64_t)r->sequence + count) & INT32_MAX);
    r->batches_n++;
    r->bytes += m->batch.n + m->runs.n;
    if (m->batch.n >= REBUILD_BATCH_BYTES / 4 * 3) {
        if (m->batch.capacity > KEPT_BYTES_MAX) /* it held a large record before compression */
            m->batch.p = mem_resize(m->batch.p, m->batch.n);
        batch->bytes = buf_slice(&m->batch);
        m->batch = (struct buf){ 0 };
    } else {
        batch->bytes = slice_keep(buf_slice(&m->batch));
    }
    return true;
}

static uint64_t zigzag(int64_t number)
{
    return ((uint64_t)number << 1) ^ (number < 0 ? UINT64_MAX : 0);
}

static size_t measure_number(int64_t number)
{
    return (size_t)(63 - __builtin_clzll(zigzag(number) | 1)) / 7 + 1;
}

static uint8_t *write_number(uint8_t *to, int64_t number)
{
    uint64_t left = zigzag(number);

    for (; left >= 0x80; left >>= 7)
        *to++ = (uint8_t)(left | 0x80);
    *to++ = (uint8_t)left;
    return to;
}

static size_t measure_field(struct slice field)
{
    return measure_number((int64_t)field.n) + field.n;
}

static uint8_t *write_field(uint8_t *to, struct slice field)
{
    to = write_number(to, field.p ? (int64_t)field.n : -1);
    return field.p ? mempcpy(to, field.p, field.n) : to;
}

/* Unlike kf_batch_copy, this computes the length first, and so moves each byte only once. */
static void write_record(struct rebuild *r, const struct kf_record *record, struct slice origin)
{
    struct slice origin_key = slice_make(REPLICATOR_ORIGIN_HEADER, strlen(REPLICATOR_ORIGIN_HEADER));
    struct kf_batch_builder *b = &r->builder;
    size_t header_bytes = cursor_left(&record->headers), n;
    int64_t headers_n = (int64_t)record->headers_n + (origin.p != NULL), delta;
    uint8_t *to;

    if (!b->count)
        b->base_timestamp = b->max_timestamp = record->timestamp;
    if (record->timestamp > b->max_timestamp)
        b->max_timestamp = record->timestamp;
    if (record->timestamp >= 0 && record->timestamp < r->oldest_timestamp)
        r->oldest_timestamp = record->timestamp;
    delta = (int64_t)((uint64_t)record->timestamp - (uint64_t)b->base_timestamp);
    n = 1 + measure_number(delta) + measure_number(b->count) + measure_field(record->key) +
        measure_field(record->value) + measure_number(headers_n) + header_bytes +
        (origin.p ? measure_field(origin_key) + measure_field(origin) : 0);
    to = write_number(buf_reserve(b->out, n + RECORD_FRAME_BYTES_MAX), (int64_t)n);
    *to++ = 0;
    to = write_number(write_number(to, delta), b->count++);
    to = write_number(write_field(write_field(to, record->key), record->value), headers_n);
    if (header_bytes)
        to = mempcpy(to, record->headers.p, header_bytes);
    if (origin.p)
        to = write_field(write_field(to, origin_key), origin);
    b->out->n = (size_t)(to - b->out->p);
}

static void add_to_runs(struct rebuild *r, int64_t offset)
{
    struct buf *runs = &r->memory->runs;
    struct run *last = runs->n ? (struct run *)(void *)(runs->p + runs->n) - 1 : NULL;

    if (last && last->source + last->length == offset)
        last->length++;
    else
        buf_put(runs, &(struct run){ offset, r->builder.count - 1, 1 }, sizeof(struct run));
}

/* Opens a batch that has room for the record, or is empty. */
static void make_room(struct rebuild *r, const struct kf_record *record)
{
    size_t n = record->key.n + record->value.n + cursor_left(&record->headers) + r->origin.n;

    if (r->builder.count && r->memory->batch.n + n + RECORD_FRAME_BYTES_MAX > compute_safe_size(r))
        MUST(close_batch(r));
    if (!r->builder.count)
        open_batch(r);
}

/* Whether `origin` names the same topic as `loop`, but on a third cluster. */
static bool names_third_cluster(const struct rebuild *r, struct slice origin)
{
    const uint8_t *colon = memrchr(r->loop.p, ':', r->loop.n);
    size_t n = colon ? (size_t)(r->loop.p + r->loop.n - colon) : 0;

    return n && origin.n >= n && memcmp(origin.p + origin.n - n, colon, n) == 0 &&
           !slice_eq(origin, r->loop) && !slice_eq(origin, r->origin);
}

/* In a ring of three or more clusters, no runs connect a record to its original, so the header decides. */
static enum record_origin judge_origin(const struct rebuild *r, struct cursor headers)
{
    struct kf_record_header header;
    struct slice last = { 0 };
    bool names_target = false;

    while (r->loop.p && kf_record_header_next(&headers, &header))
        if (str_is(header.key, REPLICATOR_ORIGIN_HEADER)) {
            names_target |= slice_eq(header.value, r->loop);
            last = header.value;
        }
    if (!names_target)
        return RECORD_NEW;
    return names_third_cluster(r, last) ? RECORD_LOOPS : r->verdict;
}

static err_t add_record(struct rebuild *r, const struct kf_record *record)
{
    enum record_origin origin = judge_origin(r, record->headers);

    r->offset = record->offset;
    if (origin == RECORD_UNKNOWN)
        return ERR_BUSY;
    if (origin == RECORD_LOOPS) {
        r->loop_records++;
        r->offset++;
        return ERR_OK;
    }
    if (r->withholds)
        return ERR_FORBIDDEN;
    if ((r->records_max && r->records == r->records_max) || r->bytes >= REBUILD_OUTPUT_BYTES_MAX)
        return ERR_AGAIN;
    if (record->key.n + record->value.n + cursor_left(&record->headers) > PRODUCED_PLAIN_BYTES_MAX)
        return ERR_CORRUPT; /* there is no memory for a copy */
    make_room(r, record);
    write_record(r, record, r->origin);
    add_to_runs(r, record->offset);
    if (r->memory->batch.n > compute_safe_size(r) && !close_batch(r))
        return ERR_TOO_LARGE;
    r->records++;
    r->offset++;
    return ERR_OK;
}

err_t rebuild_add(struct rebuild *r, const struct kf_batch *source)
{
    int64_t previous = source->base_offset - 1;
    struct kf_records records;
    struct kf_record record;
    err_t e;

    if (kf_records_open(source, &r->memory->plain, STORED_PLAIN_BYTES_MAX, &records))
        return ERR_CORRUPT;
    /* Producers leave some batches uncompressed. These may join a compressed batch, but not the reverse. */
    r->source_codec = kf_batch_codec(source);
    if (r->keeps_codec && r->codec == KF_CODEC_NONE && r->source_codec != KF_CODEC_NONE)
        MUST(close_batch(r));
    r->last_added = cursor_left(&records.c) + (size_t)source->count * (r->origin.n ? r->origin.n + 10 : 2);
    while (!(e = kf_records_next(&records, &record))) {
        if (record.offset <= previous || record.offset > source->last_offset)
            return ERR_CORRUPT;
        previous = record.offset;
        e = record.offset < r->offset ? ERR_OK : add_record(r, &record);
        if (e)
            return e;
    }
    if (e != ERR_OUT_OF_RANGE)
        return ERR_CORRUPT;
    if (r->offset <= source->last_offset)
        r->offset = source->last_offset + 1;
    return ERR_OK;
}

void rebuild_put(struct rebuild *r, const struct kf_record *record)
{
    make_room(r, record);
    write_record(r, record, slice_make(NULL, 0));
}

bool rebuild_is_full(const struct rebuild *r)
{
    return r->batches_n ||
           (r->builder.count && r->memory->batch.n + r->last_added > compute_safe_size(r));
}

void rebuild_end(struct rebuild *r)
{
    MUST(close_batch(r));
    if (r->memory->plain.capacity > KEPT_BYTES_MAX || r->memory->batch.capacity > KEPT_BYTES_MAX)
        rebuild_memory_done(r->memory);
}
