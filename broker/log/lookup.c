/* Offsets by timestamp (ListOffsets): time index, offset index, heads, and only in the one
 * batch that holds the answer the records. */
#include "broker/log/lookup.h"

#include "api/kafka/batch.h"
#include "broker/log/log_internal.h"
#include "broker/log/trust.h"
#include "common/invariant.h"
#include "common/limits.h"

/* Not ERR_NOT_FOUND, which means that a file is missing. Never leaves this file. */
#define NO_RECORD ERR_CONFLICT

/* The work of one step, in batch headers. */
enum { STEP_WORK = 2048, SEGMENT_LOAD_WORK = 32 };

/* First record of the batch that fits; NO_RECORD when none does, ERR_TOO_LARGE past `limit`. */
static err_t find_record(struct fs *fs, const struct log_span *at, size_t limit, struct time_search *s)
{
    OWNED_BUF bytes = { 0 };
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;
    struct kf_batch batch;
    err_t e;

    e = fs_pread(fs, at->fd, buf_reserve(&bytes, at->n), at->n, at->position);
    if (e)
        return e;
    bytes.n = at->n;
    e = kf_batch_parse(buf_slice(&bytes), &batch);
    if (!e)
        e = kf_records_open(&batch, &scratch, limit, &records);
    while (!e && !(e = kf_records_next(&records, &record)))
        if (record.timestamp >= s->timestamp && record.offset >= s->from) {
            s->found_offset = record.offset;
            s->found_timestamp = record.timestamp;
            return ERR_OK;
        }
    return e == ERR_OUT_OF_RANGE ? NO_RECORD : e;
}

void time_search_batch(struct time_search *s)
{
    s->batch_result = find_record(s->batch.ref->fs, &s->batch, STORED_PLAIN_BYTES_MAX, s);
}

void time_search_done(struct time_search *s)
{
    log_span_done(&s->batch);
    s->paused = segment_unref(s->paused);
}

static err_t pass_batch(struct time_search *s, int64_t last)
{
    s->from = last + 1;
    return ERR_AGAIN;
}

static err_t search_batch(struct segment *seg, int64_t position, const struct head *h, struct time_search *s)
{
    struct log_span at = { .fd = seg->fd, .position = position, .n = (size_t)h->size, .cut = seg->cut };
    err_t e = ERR_TOO_LARGE;

    if (h->size <= TIME_SEARCH_INLINE_BYTES)
        e = find_record(seg->fs, &at, TIME_SEARCH_INLINE_BYTES, s);
    if (e != ERR_TOO_LARGE)
        return e == NO_RECORD ? pass_batch(s, h->last) : e;
    at.ref = segment_hold(seg);
    s->batch = at;
    s->batch_base = h->base;
    s->batch_last = h->last;
    return ERR_AGAIN;
}

/* NO_RECORD: the segment has no such record. */
static err_t search_segment(struct segment *seg, struct time_search *s, int *work)
{
    uint8_t buf[SCAN_STACK_BYTES];
    struct offset_entry entry;
    struct time_entry time;
    struct scan scan;
    struct head h;
    err_t e;

    e = segment_open(seg);
    /* Below the entry every timestamp is smaller: its own batch may hold the answer only when
     * the timestamps are equal. */
    if (!e)
        e = index_find_time(&seg->index, s->timestamp - 1, &time);
    if (!e)
        e = index_find_offset(&seg->index, time.offset > s->from ? time.offset : s->from, &entry);
    if (e)
        return e;
    if (s->paused == seg && s->paused_cut == seg->cut) /* the index can be very sparse */
        entry.position = s->paused_position;
    s->paused = segment_unref(s->paused);
    scan_init(&scan, seg->fs, seg->fd, entry.position, seg->size, buf, sizeof(buf));
    for (; !(e = scan_next(&scan, &h)); scan_skip(&scan, &h)) {
        if (h.last < s->from)
            continue;
        if (h.max_timestamp >= s->timestamp)
            return search_batch(seg, scan.pos, &h, s);
        if (++*work < STEP_WORK)
            continue;
        s->paused = segment_ref(seg);
        s->paused_position = scan.pos;
        s->paused_cut = seg->cut;
        return pass_batch(s, h.last);
    }
    return e == ERR_AGAIN ? NO_RECORD : e;
}

/* Afterwards its largest timestamp is known. */
static err_t load_segment(struct log *l, struct segment *seg, int *work)
{
    bool loaded = seg->index_loaded;
    err_t e;

    *work += loaded && seg->trust.health != SEGMENT_UNCHECKED ? 1 : SEGMENT_LOAD_WORK;
    e = trust_check_outline(l, seg);
    if (seg->trust.health == SEGMENT_SUSPECT || (e == ERR_BUSY && seg->trust.urgent))
        return ERR_STALE;
    if (!e)
        e = segment_load(seg);
    if (!loaded)
        index_close_files(&seg->index);
    return e;
}

static err_t check_damage(struct log *l, int64_t offset, err_t e)
{
    if (e != ERR_CORRUPT && e != ERR_OUT_OF_RANGE) /* or the file is shorter than it was */
        return e;
    return log_suspect(l, offset) == ERR_BUSY ? ERR_STALE : ERR_CORRUPT;
}

/* Turns the search into one for the largest timestamp. NO_RECORD: no record has any. */
static err_t find_largest(struct log *l, struct time_search *s, int *work)
{
    if (!s->from)
        s->timestamp = -1;
    for (uint32_t i = log_floor(l, s->from); i < l->segments_n; i++) {
        struct segment *seg = l->segments[i];
        err_t e;

        s->from = seg->base;
        if (*work >= STEP_WORK)
            return ERR_AGAIN;
        e = load_segment(l, seg, work);
        if (e)
            return check_damage(l, seg->base, e);
        if (seg->max_timestamp > s->timestamp)
            s->timestamp = seg->max_timestamp;
    }
    s->wants_largest = false;
    s->from = 0;
    return s->timestamp < 0 ? NO_RECORD : ERR_OK;
}

static err_t search_segments(struct log *l, struct time_search *s, int *work)
{
    if (s->from < l->start)
        s->from = l->start;
    for (uint32_t i = log_floor(l, s->from); i < l->segments_n; i++) {
        struct segment *seg = l->segments[i];
        err_t e;

        if (s->from < seg->base)
            s->from = seg->base;
        if (*work >= STEP_WORK)
            return ERR_AGAIN;
        e = load_segment(l, seg, work);
        if (!e && (segment_empty(seg) || seg->max_timestamp < s->timestamp))
            continue;
        log_warm(l, seg);
        if (!e)
            e = search_segment(seg, s, work);
        if (e != NO_RECORD)
            return check_damage(l, seg->base, e);
    }
    return NO_RECORD;
}

/* The result is void if the batch has left the log meanwhile. */
static err_t take_batch_result(struct log *l, struct time_search *s)
{
    bool valid = l->segments[log_floor(l, s->batch_base)] == s->batch.ref && log_span_valid(&s->batch);

    log_span_done(&s->batch);
    if (!valid || (!s->batch_result && s->found_offset < l->start))
        return ERR_AGAIN;
    return s->batch_result == NO_RECORD ? pass_batch(s, s->batch_last)
                                            : check_damage(l, s->batch_base, s->batch_result);
}

err_t log_search_time(struct log *l, struct time_search *s)
{
    int work = 0;
    err_t e;

    l->used = true;
    if (s->batch.n)
        e = take_batch_result(l, s);
    else if (!s->wants_largest || !(e = find_largest(l, s, &work)))
        e = search_segments(l, s, &work);
    if (e) {
        s->found_offset = s->found_timestamp = s->found_epoch = -1;
        return e == NO_RECORD ? ERR_OK : e;
    }
    INVARIANT(s->found_offset >= l->start && s->found_timestamp >= s->timestamp);
    s->found_epoch = epochs_of(&l->epochs, s->found_offset);
    return ERR_OK;
}

err_t log_offset_for_time(struct log *l, int64_t timestamp, int64_t *ret_offset, int64_t *ret_timestamp,
                          int32_t *ret_epoch)
{
    struct time_search s = { .timestamp = timestamp };
    err_t e;

    while ((e = log_search_time(l, &s)) == ERR_AGAIN && !s.batch.n)
        ;
    if (s.batch.n) {
        s.found_offset = s.batch_base > s.from ? s.batch_base : s.from;
        s.found_epoch = epochs_of(&l->epochs, s.found_offset);
        e = ERR_OK;
    }
    time_search_done(&s);
    *ret_offset = s.found_offset;
    *ret_timestamp = s.found_timestamp;
    *ret_epoch = s.found_epoch;
    return e;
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
