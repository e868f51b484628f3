#include "broker/log/log_internal.h"

#include "common/clock.h"
#include "common/invariant.h"

/* Offsets that may not stay above the new end. */
static void lower_to(struct log *l, int64_t end)
{
    PUBLISH(l->end, end);
    if (l->recovery_point > end)
        PUBLISH(l->recovery_point, end);
    if (l->high_watermark > end)
        PUBLISH(l->high_watermark, end);
    if (l->uploaded > end)
        l->uploaded = end;
    if (l->awaited_end > end)
        l->awaited_end = 0;
    if (l->unsynced_start > end)
        PUBLISH(l->unsynced_start, end);
    log_flush_cut(l, end);
    if (l->held >= end)
        l->held = INT64_MAX;
}

/* The checkpoint on disk must not promise what is cut next. */
static err_t announce(struct log *l, int64_t end)
{
    int64_t promised = l->recovery_point;
    err_t e;

    if (!l->lowered || end >= promised)
        return ERR_OK;
    PUBLISH(l->recovery_point, end);
    log_flush_cut(l, end);
    e = chore_lower(l, end);
    if (e) /* nothing is cut, and the next try announces again */
        PUBLISH(l->recovery_point, promised);
    return e;
}

/* Newest first: whatever interrupts this, what is left is a prefix. */
static err_t drop_above(struct log *l, int64_t offset)
{
    err_t e = ERR_OK;

    while (!e && l->segments_n > 1 && log_active(l)->base > offset)
        e = log_drop_segment(l, l->segments_n - 1);
    return e;
}

/* ret_end: `offset`, or where the batch begins that holds it. No later flush looks at a segment
 * that ends at the recovery point, which was at `promised`: were the cut not durable then, a power
 * cut could bring the old batches back into it for good. */
static err_t cut_segment(struct log *l, int64_t offset, int64_t promised, int64_t *ret_end)
{
    struct segment *s = log_active(l);
    int64_t position, size = s->size;
    struct head h;
    err_t e;

    *ret_end = offset;
    e = segment_find(s, offset, &position, &h);
    if (e)
        return e == ERR_AGAIN ? ERR_OK : e;
    if (h.base < s->base)
        return ERR_CORRUPT;
    if (h.base < offset)
        *ret_end = h.base;
    e = segment_cut(s, *ret_end, position);
    PUBLISH(l->bytes, l->bytes - size + s->size);
    if (!e && *ret_end <= promised) /* what is left has been flushed */
        file_pin_free(segment_mark_clean(s));
    return e ? e : chore_cut(l, s, *ret_end, *ret_end <= promised);
}

/* A leader may have announced an epoch and written nothing in it: its entry goes. */
static err_t drop_empty_epoch(struct log *l)
{
    bool wait = !l->epochs.changed || l->epochs_wait;

    epochs_truncate_end(&l->epochs, l->end);
    l->epochs_wait = wait && l->epochs.changed;
    return l->epochs_wait ? ERR_OK : log_store_epochs(l);
}

/* With a flusher the files follow: until then nothing is appended, which could be cut with them. */
static err_t settle_files(struct log *l)
{
    err_t e = chore_prune(l, l->end);

    l->cutting = l->flusher != NULL;
    return e ? e : log_store_epochs(l);
}

/* A truncation that fails halfway breaks the log, so it gets its descriptors first. */
static err_t open_for_cut(struct segment *s)
{
    err_t e = segment_open(s);

    if (!e)
        e = segment_load(s);
    return e || !(s->index.offset.filed + s->index.time.filed) ? e : index_open_files(&s->index);
}

static err_t may_cut(const struct log *l)
{
    INVARIANT(!l->writing);
    return l->broken ? ERR_IO : l->cutting ? ERR_BUSY : ERR_OK;
}

err_t log_truncate(struct log *l, int64_t offset)
{
    int64_t end = offset, promised = l->recovery_point;
    err_t e = may_cut(l);

    if (e)
        return e;
    if (offset >= l->end)
        return drop_empty_epoch(l);
    if (offset <= log_start_offset(l))
        return log_restart_at(l, offset);
    if (offset < l->start)
        return log_restart_remote(l, offset, &(struct log_history){ l->remote_start, &l->epochs, { 0 } });
    if (open_for_cut(l->segments[log_floor(l, offset)]) == ERR_NOMEM)
        return ERR_NOMEM;
    e = announce(l, offset);
    if (e)
        return e;
    if (l->tail)
        l->tail->n = 0;
    e = drop_above(l, offset);
    if (!e)
        e = cut_segment(l, offset, promised, &end);
    if (e) { /* half cut: only a new start can tell what is there */
        l->broken = true;
        return e;
    }
    lower_to(l, end > l->start ? end : l->start);
    log_active(l)->next = l->end;
    epochs_truncate_end(&l->epochs, l->end);
    log_check(l);
    return settle_files(l);
}

/* `h` is NULL unless the log is tiered. */
static err_t restart_log(struct log *l, int64_t offset, const struct log_history *h)
{
    struct segment *s;
    int64_t now_ms = clock_wall_ms();
    err_t e = may_cut(l);

    if (!e)
        e = announce(l, 0);
    if (e)
        return e;
    if (l->tail)
        l->tail->n = 0;
    if (h)
        e = log_install_history(l, offset, h);
    else
        epochs_clear(&l->epochs);
    s = segment_new(l->fs, l->dir, offset, now_ms);
    s->index_loaded = true;
    log_push_segment(l, s);
    while (!e && l->segments_n > 1)
        e = log_drop_segment(l, l->segments_n - 2);
    if (!e)
        e = chore_create(l, s);
    l->names_dirty = true;
    l->broken |= e != ERR_OK;
    PUBLISH(l->start, offset);
    lower_to(l, offset);
    PUBLISH(l->unsynced_start, h && h->start < offset ? offset : 0);
    PUBLISH(l->end, offset);
    PUBLISH(l->recovery_point, offset);
    PUBLISH(l->high_watermark, offset);
    if (!e)
        log_check(l);
    return e ? e : settle_files(l);
}

err_t log_restart_at(struct log *l, int64_t offset)
{
    struct log_history none = { .start = offset, .epochs = &(struct epochs){ 0 } };

    return restart_log(l, offset, log_is_tiered(l) ? &none : NULL);
}

err_t log_restart_remote(struct log *l, int64_t offset, const struct log_history *h)
{
    return restart_log(l, offset, h);
}

err_t log_raise_start(struct log *l, int64_t offset)
{
    err_t e = ERR_OK;

    if (l->broken)
        return ERR_IO;
    if (offset <= log_start_offset(l))
        return ERR_OK;
    if (offset > l->end)
        return ERR_OUT_OF_RANGE;
    if (l->start < offset)
        PUBLISH(l->start, offset);
    if (log_is_tiered(l))
        e = log_set_remote_start(l, offset);
    if (l->high_watermark < offset)
        PUBLISH(l->high_watermark, offset);
    epochs_truncate_start(&l->epochs, offset);
    while (!e && l->segments_n > 1 && l->segments[1]->base <= offset)
        e = log_drop_segment(l, 0);
    if (l->recovery_point < l->segments[0]->base)
        PUBLISH(l->recovery_point, l->segments[0]->base);
    log_check(l);
    return e ? e : log_store_epochs(l);
}
