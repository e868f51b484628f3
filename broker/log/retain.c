#include "broker/log/log_internal.h"

#include <sys/stat.h>

#include "broker/log/evict.h"
#include "broker/log/files/names.h"
#include "broker/log/prepared.h"
#include "broker/log/trust.h"
#include "common/fs.h"
#include "common/invariant.h"

/* The largest record timestamp, or the file's own time if there is none or it exceeds `latest`. */
static int64_t segment_time(struct segment *s, int64_t latest)
{
    struct path p;
    struct stat st;
    err_t e = segment_load(s);

    if (e == ERR_NOMEM)
        return INT64_MAX;
    if (!e && s->max_timestamp >= 0 && s->max_timestamp <= latest)
        return s->max_timestamp;
    p = path_of(s->dir, s->base, FILE_LOG, FILE_LIVE);
    return stat(fs_local(p.text), &st) ? INT64_MAX : (int64_t)st.st_mtime * 1000;
}

/* Whether retention removes only the local copy of a segment. */
static bool is_uploading(const struct log *l)
{
    return log_is_tiered(l) && !l->config.remote_copy_disabled;
}

/* The limit on the local segments, or a negative number. */
static int64_t choose_limit(const struct log *l, int64_t total, int64_t local)
{
    if (is_uploading(l))
        return local;
    return l->config.delete_ ? total : -1;
}

static bool due_by_time(const struct log *l, struct segment *s, int64_t now_ms)
{
    int64_t limit = choose_limit(l, l->config.retention_ms, l->config.local_retention_ms), t;

    if (limit < 0)
        return false;
    /* Without uploads, a deletion moves the log start. The older remote records must expire first. */
    if (!is_uploading(l) && log_start_offset(l) < l->start)
        return false;
    /* A timestamp in the future delays the expiry of the records, but not the removal of a local copy. */
    t = segment_time(s, is_uploading(l) ? now_ms : INT64_MAX);
    return t <= now_ms && now_ms - t > limit;
}

static bool due_by_size(const struct log *l, const struct segment *s, int64_t bytes)
{
    int64_t limit = choose_limit(l, l->config.retention_bytes, l->config.local_retention_bytes);

    return limit >= 0 && bytes - limit >= s->size;
}

/* A damaged time index can make a segment look old. */
static bool has_expired(struct log *l, struct segment *s, int64_t now_ms)
{
    return due_by_time(l, s, now_ms) && !trust_check_outline(l, s);
}

/* Whether segment `i` may go if it and its successors have `bytes`; the active one only if it has records. */
static bool is_due(struct log *l, uint32_t i, int64_t bytes, int64_t now_ms, int64_t high_watermark)
{
    struct segment *s = l->segments[i];
    bool is_sealed = i + 1 < l->segments_n;
    int64_t upper = is_sealed ? l->segments[i + 1]->base : l->end;

    INVARIANT(s->base <= upper);
    if (segment_empty(s) && !is_sealed)
        return false;
    if (high_watermark < upper)
        return false;
    return (is_sealed && upper <= l->start) || due_by_size(l, s, bytes) || has_expired(l, s, now_ms);
}

static int64_t find_due_end(struct log *l, int64_t now_ms, int64_t high_watermark)
{
    int64_t bytes = l->bytes;
    uint32_t i = 0;

    while (i + 1 < l->segments_n && is_due(l, i, bytes, now_ms, high_watermark))
        bytes -= l->segments[i++]->size;
    return l->segments[i]->base;
}

static void await_offset(struct log *l, int64_t offset)
{
    if (l->awaited_end < offset)
        l->awaited_end = offset;
}

static void raise_start(struct log *l, int64_t offset)
{
    if (l->start < offset)
        PUBLISH(l->start, offset);
    if (l->recovery_point < l->start)
        PUBLISH(l->recovery_point, l->start);
    if (l->high_watermark < l->start)
        PUBLISH(l->high_watermark, l->start);
}

/* Recovery takes a segment for lost if it is missing while the stored epochs still cover it. A full disk must
 * not prevent the deletion. */
static err_t announce_start(struct log *l, int64_t offset)
{
    err_t e;

    raise_start(l, offset);
    epochs_truncate_start(&l->epochs, l->start);
    e = log_store_epochs(l);
    return err_is_shortage(e) ? ERR_OK : e;
}

/* ERR_AGAIN if the segment is not uploaded. */
static err_t drop_oldest(struct log *l, int64_t now_ms)
{
    int64_t upper;
    err_t e = ERR_OK;

    if (l->segments_n == 1)
        e = log_roll(l, l->end, now_ms);
    if (e)
        return e;
    upper = l->segments[1]->base;
    if (is_uploading(l) && upper > l->uploaded && upper > l->start)
        return ERR_AGAIN;
    /* The file's generation tells a later start whether the dropped records are still in the store. */
    if (is_uploading(l) && !l->has_remote_file)
        e = log_set_remote_start(l, l->remote_start);
    if (!log_is_tiered(l) && !l->metadata_log)
        e = announce_start(l, upper);
    if (!e)
        e = log_drop_segment(l, 0);
    if (e)
        return e;
    if (log_is_tiered(l) && l->recovery_point < upper)
        PUBLISH(l->unsynced_start, upper);
    raise_start(l, upper);
    return ERR_OK;
}

bool log_is_evictable(const struct log *l)
{
    return is_uploading(l) && !l->broken;
}

uint32_t log_count_segments(const struct log *l)
{
    return l->segments_n;
}

struct log_segment_facts log_inspect_segment(const struct log *l, uint32_t i)
{
    const struct segment *next = i + 1 < l->segments_n ? l->segments[i + 1] : NULL;

    INVARIANT(i < l->segments_n);
    return (struct log_segment_facts){
        .bytes = l->segments[i]->size,
        .sealed_ms = next ? next->created_ms : 0,
        .is_uploaded = next && next->base <= l->uploaded && next->base <= l->high_watermark,
    };
}

err_t log_evict_oldest(struct log *l, int64_t now_ms)
{
    return log_is_evictable(l) && log_inspect_segment(l, 0).is_uploaded ? drop_oldest(l, now_ms) : ERR_OK;
}

void log_await_segment(struct log *l, uint32_t successors)
{
    INVARIANT(successors > 0);
    if (successors < l->segments_n)
        await_offset(l, l->segments[l->segments_n - successors]->base);
}

bool log_has_chores(const struct log *l)
{
    return l->doing || !list_empty(&l->chores);
}

err_t log_seal_active(struct log *l, int64_t now_ms)
{
    if (l->broken)
        return ERR_IO;
    return l->cutting ? ERR_BUSY : log_roll(l, l->end, now_ms);
}

/* Nothing was appended or read since the last call: descriptors and buffers go. */
static void rest(struct log *l)
{
    l->used |= l->writing;
    for (uint32_t i = 0; i < l->segments_n; i++) {
        struct segment *s = l->segments[i];

        if (l->used && s == log_active(l))
            continue;
        s->expects_appends = false;
        if (s->dir && (!s->index.pending || !index_flush(&s->index)))
            segment_close_files(s);
        if (!s->dirty)
            s->pin = file_pin_free(s->pin);
    }
    if (!l->used) {
        mem_free(l->tail);
        l->tail = NULL;
        prepared_close(l);
    }
    l->used = false;
}

err_t log_retain_look(struct log *l, int64_t now_ms)
{
    struct segment *active = log_active(l);
    err_t e = ERR_OK;

    if (l->config.segment_ms != INT64_MAX && !segment_empty(active) && log_first_timestamp(active) < 0)
        return ERR_BUSY;
    for (uint32_t i = 0; !e && i + 1 < l->segments_n; i++) {
        e = segment_load(l->segments[i]);
        if (!e && !due_by_time(l, l->segments[i], now_ms))
            break;
        if (!e)
            e = trust_check_outline(l, l->segments[i]);
    }
    return e;
}

err_t log_retain(struct log *l, int64_t now_ms, int64_t high_watermark, int64_t *ret_freed)
{
    int64_t before = l->bytes, start = l->start;
    bool waits;
    err_t e = ERR_OK;

    *ret_freed = 0;
    if (l->broken)
        return ERR_IO;
    if (!l->metadata_log && log_roll_due(l, 0, l->end, -1, now_ms))
        e = log_roll(l, l->end, now_ms);
    while (!e && is_due(l, 0, l->bytes, now_ms, high_watermark))
        e = drop_oldest(l, now_ms);
    if (e == ERR_AGAIN)
        await_offset(l, find_due_end(l, now_ms, high_watermark));
    waits = e == ERR_BUSY;
    if (waits || e == ERR_AGAIN)
        e = ERR_OK;
    *ret_freed = before - l->bytes;
    if (l->start != start && !is_uploading(l)) {
        epochs_truncate_start(&l->epochs, l->start);
        if (log_is_tiered(l) && log_set_remote_start(l, l->start))
            l->broken = true;
        if (!e)
            e = log_store_epochs(l);
    }
    log_check(l); /* every segment has been looked at anyway */
    rest(l);
    return !e && waits ? ERR_BUSY : e;
}
