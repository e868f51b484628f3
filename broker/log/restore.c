#include "broker/log/restore.h"

#include "broker/log/log_internal.h"
#include "common/clock.h"

struct segment *log_find_segment(const struct log *l, int64_t offset)
{
    struct segment *s = l->segments[log_floor(l, offset)];

    return s->next > offset && s->next > s->base ? s : NULL;
}

err_t log_describe_segment(const struct log *l, const struct segment *s, struct segment_facts *ret)
{
    if (l->cutting || s->unnamed || s->index.arriving || s->aborted.chores)
        return ERR_BUSY;
    *ret = (struct segment_facts){
        .base = s->base, .next = s->next, .size = s->size, .max_timestamp = s->max_timestamp,
        .truncations = s->cut, .indexes_pending = s == log_active(l) && s->index_loaded,
        .suspect = s->trust.health == SEGMENT_SUSPECT,
    };
    return ERR_OK;
}

bool log_has_segment(const struct log *l, const struct segment *s, const struct segment_facts *facts)
{
    return !l->broken && l->segments[log_floor(l, facts->base)] == s && s->cut == facts->truncations;
}

struct epochs log_copy_epochs(const struct log *l)
{
    struct epochs copy = { .n = l->epochs.n };

    copy.entries = mem_resize_array(NULL, copy.n + 1, sizeof(*copy.entries));
    if (copy.n)
        memcpy(copy.entries, l->epochs.entries, copy.n * sizeof(*copy.entries));
    return copy;
}

err_t log_seal_for_rewrite(struct log *l, struct segment *s, int64_t now_ms)
{
    err_t e = log_may_append(l);

    if (!e && s == log_active(l)) {
        e = log_roll(l, l->end, now_ms);
        log_flusher_note(l);
    }
    return e ? e : log_active(l)->unnamed ? ERR_BUSY : ERR_OK;
}

struct segment *log_swap_rewritten(struct log *l, struct segment *s, int64_t size, struct buf *aborted)
{
    uint32_t at = log_floor(l, s->base);
    struct segment *fresh = segment_new(l->fs, l->dir, s->base, clock_wall_ms());

    fresh->size = size;
    fresh->next = s->next;
    fresh->aborted.entries = *aborted;
    *aborted = (struct buf){ 0 };
    if (chore_swap(l, fresh, (const struct segment *const *)&l->segments[at], 1)) {
        segment_unref(fresh);
        l->broken = true;
        return NULL;
    }
    PUBLISH(l->bytes, l->bytes - s->size + size);
    l->segments[at] = fresh;
    file_cache_add(l->cache, fresh);
    segment_detach(s);
    l->names_dirty = true;
    log_flusher_note(l);
    return fresh;
}

err_t log_correct_epochs(struct log *l, int64_t base, int64_t next, const struct epochs *seen)
{
    struct epochs fixed = { 0 };
    uint32_t i = 0;

    for (; i < l->epochs.n && l->epochs.entries[i].start < base; i++)
        epochs_assign(&fixed, l->epochs.entries[i].epoch, l->epochs.entries[i].start);
    for (uint32_t k = 0; k < seen->n; k++)
        epochs_assign(&fixed, seen->entries[k].epoch, seen->entries[k].start);
    for (; i < l->epochs.n; i++) {
        const struct epoch_entry *later = &l->epochs.entries[i];

        if (later->epoch > epochs_last(&fixed))
            epochs_assign(&fixed, later->epoch, later->start > next ? later->start : next);
    }
    epochs_truncate_start(&fixed, log_start_offset(l));
    epochs_done(&l->epochs);
    l->epochs = fixed;
    l->epochs.changed = true;
    return log_store_epochs(l);
}
