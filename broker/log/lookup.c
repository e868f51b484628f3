/* Offsets by timestamp (ListOffsets): time index, offset index, heads, and only in the one
 * batch that holds the answer the records. */
#include "broker/log/log_internal.h"

#include "api/kafka/batch.h"
#include "broker/log/trust.h"
#include "common/invariant.h"
#include "common/limits.h"

/* What a record is looked for by. */
struct wanted {
    int64_t timestamp;  /* at least this */
    int64_t offset;     /* at least this */
};

struct found {
    int64_t offset, timestamp;
};

/* First record of the batch at the scan's place that fits; ERR_AGAIN when none does. */
static err_t record_find(struct scan *scan, const struct head *h, const struct wanted *w, struct found *ret)
{
    OWNED_BUF bytes = { 0 };
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;
    struct kf_batch batch;
    err_t e;

    e = fs_pread(scan->fs, scan->fd, buf_reserve(&bytes, (size_t)h->size), (size_t)h->size, scan->pos);
    if (e)
        return e;
    bytes.n = (size_t)h->size;
    e = kf_batch_parse(buf_slice(&bytes), &batch);
    if (!e)
        e = kf_records_open(&batch, &scratch, REQUEST_BYTES_MAX, &records);
    while (!e && !(e = kf_records_next(&records, &record)))
        if (record.timestamp >= w->timestamp && record.offset >= w->offset) {
            *ret = (struct found){ record.offset, record.timestamp };
            return ERR_OK;
        }
    return e == ERR_OUT_OF_RANGE ? ERR_AGAIN : e;
}

static err_t segment_find_time(struct segment *s, const struct wanted *w, struct found *ret)
{
    uint8_t buf[SCAN_STACK_BYTES];
    struct offset_entry entry;
    struct time_entry time;
    struct scan scan;
    struct head h;
    err_t e;

    e = segment_open(s);
    if (!e)
        e = segment_load(s);
    /* Below the entry every timestamp is smaller: its own batch may hold the answer only when
     * the timestamps are equal. */
    if (!e)
        e = index_find_time(&s->index, w->timestamp - 1, &time);
    if (!e)
        e = index_find_offset(&s->index, time.offset, &entry);
    if (e)
        return e;
    scan_init(&scan, s->fs, s->fd, entry.position, s->size, buf, sizeof(buf));
    while (!(e = scan_next(&scan, &h))) {
        if (h.max_timestamp >= w->timestamp && h.last >= w->offset) {
            e = record_find(&scan, &h, w, ret);
            if (e != ERR_AGAIN)
                return e;
        }
        scan_skip(&scan, &h);
    }
    return e;
}

err_t log_offset_for_time(struct log *l, int64_t timestamp, int64_t *ret_offset, int64_t *ret_timestamp,
                          int32_t *ret_epoch)
{
    struct wanted w = { timestamp, l->start };
    struct found found;

    *ret_offset = *ret_timestamp = *ret_epoch = -1;
    l->used = true;
    for (uint32_t i = log_floor(l, l->start); i < l->segments_n; i++) {
        struct segment *s = l->segments[i];
        bool loaded = s->index_loaded;
        err_t e;

        e = trust_check_outline(l, s);
        if (s->trust.health == SEGMENT_SUSPECT)
            return ERR_STALE;
        if (!e)
            e = segment_load(s);
        if (!loaded)
            index_close_files(&s->index);
        if (!e && (segment_empty(s) || s->max_timestamp < timestamp))
            continue;
        log_warm(l, s);
        if (!e)
            e = segment_find_time(s, &w, &found);
        if (e == ERR_AGAIN)
            continue;
        if (e == ERR_CORRUPT || e == ERR_OUT_OF_RANGE) /* or the file is shorter than it was */
            return log_suspect(l, s->base) == ERR_BUSY ? ERR_STALE : ERR_CORRUPT;
        if (e)
            return e;
        INVARIANT(found.offset >= l->start && found.timestamp >= timestamp);
        *ret_offset = found.offset;
        *ret_timestamp = found.timestamp;
        *ret_epoch = epochs_of(&l->epochs, found.offset);
        return ERR_OK;
    }
    return ERR_OK;
}

err_t log_max_timestamp(struct log *l, int64_t *ret_offset, int64_t *ret_timestamp, int32_t *ret_epoch)
{
    int64_t largest = log_largest_timestamp(l);

    *ret_offset = *ret_timestamp = *ret_epoch = -1;
    return largest < 0 ? ERR_OK : log_offset_for_time(l, largest, ret_offset, ret_timestamp, ret_epoch);
}

static err_t bytes_below(struct log *l, int64_t offset, int64_t *ret)
{
    uint32_t at = log_floor(l, offset);
    int64_t position = 0;
    err_t e = segment_find_from(l->segments[at], offset, &position);

    for (*ret = position; at; at--)
        *ret += l->segments[at - 1]->size;
    return e;
}

static err_t bytes_between(struct log *l, int64_t from, int64_t to, int64_t *ret)
{
    int64_t below;
    err_t e;

    e = bytes_below(l, from, &below);
    if (!e)
        e = bytes_below(l, to, ret);
    *ret -= below;
    return e;
}

bool log_is_copy(struct log *l, struct log *copy)
{
    int64_t from = log_kept_offset(l), end = copy->end, epoch_end, mine, its;
    int32_t last = log_last_epoch(copy), epoch;

    if (from < log_kept_offset(copy))
        from = log_kept_offset(copy);
    if (end <= from)
        return end <= l->end;
    log_end_offset_for_epoch(l, last, &epoch, &epoch_end);
    if (last >= 0 && (epoch != last || epoch_end < end))
        return false;
    return end <= l->end && !bytes_between(l, from, end, &mine) &&
           !bytes_between(copy, from, end, &its) && mine == its;
}
