#include "broker/log/clean/clean.h"

#include <stdlib.h>

#include "broker/log/aborted.h"
#include "broker/log/clean/clean_internal.h"
#include "broker/log/files/names.h"
#include "broker/log/trust.h"
#include "common/clock.h"
#include "common/fs_memory.h"
#include "common/invariant.h"
#include "common/rng.h"

static const enum file_kind kinds[] = { FILE_LOG, FILE_INDEX, FILE_TIMEINDEX, FILE_TXNINDEX };

/* --- what is dirty --- */

/* -1 when nobody knows; then it counts as old. */
static int64_t largest_timestamp(struct segment *s)
{
    bool loaded = s->index_loaded;
    err_t e = segment_load(s);

    if (e)
        return e == ERR_NOMEM ? INT64_MAX : -1;
    if (!loaded) /* its largest timestamp stays known */
        index_close_files(&s->index);
    return s->max_timestamp;
}

/* The active segment is not touched, nor one with a record that is too young, nor the one that holds
 * the last stable offset: segments are written anew as a whole, and how transactions above that
 * offset end is not known yet. */
static int64_t first_untouchable(struct log *l, int64_t first_dirty, int64_t stable, int64_t now_ms)
{
    int64_t limit = l->segments[log_floor(l, stable)]->base;

    if (l->config.min_compaction_lag_ms <= 0)
        return limit;
    for (uint32_t i = log_floor(l, first_dirty); l->segments[i]->base < limit; i++)
        if (largest_timestamp(l->segments[i]) > now_ms - l->config.min_compaction_lag_ms)
            return l->segments[i]->base;
    return limit;
}

static bool is_overdue(struct log *l, const struct clean_state *s, int64_t now_ms)
{
    if (l->config.max_compaction_lag_ms == INT64_MAX || s->first_dirty >= s->limit)
        return false;
    for (uint32_t i = log_floor(l, s->first_dirty); l->segments[i]->base < s->limit; i++) {
        struct segment *seg = l->segments[i];
        int64_t t = log_first_timestamp(seg);

        if (!segment_empty(seg) && t >= 0 && now_ms - t > l->config.max_compaction_lag_ms)
            return true;
    }
    return false;
}

err_t log_clean_look(struct log *l, int64_t first_dirty, int64_t stable)
{
    int64_t limit = l->segments[log_floor(l, stable)]->base;
    err_t e = ERR_OK;

    if (l->config.min_compaction_lag_ms <= 0 && l->config.max_compaction_lag_ms == INT64_MAX)
        return ERR_OK;
    if (first_dirty < l->start || first_dirty > l->end)
        first_dirty = l->start;
    for (uint32_t i = log_floor(l, first_dirty); !e && l->segments[i]->base < limit; i++) {
        bool loaded = l->segments[i]->index_loaded;

        e = segment_load(l->segments[i]);
        if (!loaded)
            index_close_files(&l->segments[i]->index);
        if (!e && !segment_empty(l->segments[i]) && log_first_timestamp(l->segments[i]) < 0 &&
            fs_memory_holds())
            e = ERR_BUSY;
    }
    return e;
}

struct clean_state log_clean_state(struct log *l, int64_t first_dirty, int64_t stable,
                                   int64_t now_ms)
{
    struct clean_state s = { .first_dirty = first_dirty };

    if (first_dirty < l->start || first_dirty > l->end)
        s.first_dirty = l->start;
    s.limit = first_untouchable(l, s.first_dirty, stable, now_ms);
    for (uint32_t i = 0; i + 1 < l->segments_n && l->segments[i]->base < s.limit; i++) {
        if (l->segments[i]->next <= s.first_dirty)
            s.clean_bytes += l->segments[i]->size;
        else
            s.dirty_bytes += l->segments[i]->size;
    }
    s.overdue = is_overdue(l, &s, now_ms);
    return s;
}

bool log_clean_due(const struct log *l, const struct clean_state *s)
{
    double all = (double)(s->clean_bytes + s->dirty_bytes);

    if (s->first_dirty >= s->limit || !s->dirty_bytes)
        return false;
    return s->overdue || (double)s->dirty_bytes / all > l->config.min_cleanable_dirty_ratio;
}

/* --- begin --- */

static int by_id(const void *a, const void *b)
{
    const struct clean_producer *p = a, *q = b;

    return (p->id > q->id) - (p->id < q->id);
}

static void copy_producers(struct clean *c, const struct clean_options *o)
{
    c->producers = mem_zero((o->producers_n + 1) * sizeof(*c->producers));
    if (o->producers_n)
        memcpy(c->producers, o->producers, o->producers_n * sizeof(*c->producers));
    for (size_t i = 0; i < o->producers_n; i++)
        c->producers[i].before = -1;
    qsort(c->producers, o->producers_n, sizeof(*c->producers), by_id);
    c->o.producers = c->producers;
}

/* Whole segments: what is gathered about the log below the limit is all that is known of it. */
static void take_sources(struct clean *c, struct log *l)
{
    INVARIANT(l->segments[log_floor(l, c->limit)]->base == c->limit);
    c->sources = mem_zero(l->segments_n * sizeof(*c->sources));
    for (uint32_t i = 0; i < l->segments_n; i++) {
        struct segment *s = l->segments[i];

        c->sources_n += i + 1 < l->segments_n && s->base < c->limit;
        c->sources[c->all_n++] = (struct clean_source){
            .s = segment_ref(s), .base = s->base, .next = s->next, .size = s->size, .cut = s->cut,
            .index_bytes = s->size / (l->config.index_interval_bytes + 1) * TIME_ENTRY,
        };
    }
}

void clean_free_groups(struct clean *c)
{
    for (uint32_t i = 0; i < c->groups_n; i++)
        buf_done(&c->groups[i].aborted);
    mem_free(c->groups);
    c->groups = NULL;
    c->groups_n = 0;
}

static void clean_free(struct clean *c)
{
    for (uint32_t i = 0; i < c->all_n; i++)
        segment_unref(c->sources[i].s);
    clean_map_done(&c->map);
    buf_done(&c->aborted);
    buf_done(&c->missing);
    mem_free(c->sources);
    clean_free_groups(c);
    mem_free(c->producers);
    mem_free(c->dir);
    mem_free(c);
}

err_t log_clean_begin(struct log *l, const struct clean_state *s, const struct clean_options *o,
                      struct clean **ret)
{
    struct clean *c = mem_new(struct clean);
    err_t e = ERR_OK;

    c->fs = l->fs;
    c->dir = mem_strdup(l->dir);
    c->config = l->config;
    c->o = *o;
    c->first_dirty = s->first_dirty;
    c->limit = s->limit;
    rng_system(&c->seeds, sizeof(c->seeds));
    copy_producers(c, o);
    take_sources(c, l);
    if (!c->sources_n || c->first_dirty >= c->limit)
        e = ERR_AGAIN;
    if (!e)
        e = log_aborted(l, c->sources[0].base, c->limit, &c->aborted);
    if (e) {
        clean_free(c);
        return e;
    }
    *ret = c;
    return ERR_OK;
}

/* --- end --- */

static uint32_t place_of(const struct log *l, const struct segment *s)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (l->segments[i] == s)
            return i;
    return UINT32_MAX;
}

/* The group's sources are what they were, side by side. */
static bool still_there(const struct log *l, const struct clean *c, const struct clean_group *g,
                        uint32_t *ret_at)
{
    uint32_t at = place_of(l, c->sources[g->first].s);

    if (at == UINT32_MAX || at + g->n >= l->segments_n) /* the last one is active */
        return false;
    for (uint32_t i = 0; i < g->n; i++)
        if (l->segments[at + i] != c->sources[g->first + i].s ||
            c->sources[g->first + i].s->cut != c->sources[g->first + i].cut)
            return false;
    *ret_at = at;
    return true;
}

static void remove_output(const struct clean *c, const struct clean_group *g)
{
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct path p = path_of(c->dir, c->sources[g->first].base, kinds[i], FILE_CLEANED);

        (void)fs_unlink(c->fs, p.text);
    }
}

void clean_remove_outputs(const struct clean *c)
{
    for (uint32_t i = 0; i < c->groups_n; i++)
        if (!c->groups[i].swapped)
            remove_output(c, &c->groups[i]);
}

static struct segment *new_segment(const struct log *l, const struct clean *c,
                                   struct clean_group *g)
{
    struct segment *s = segment_new(l->fs, l->dir, c->sources[g->first].base, clock_wall_ms());

    s->size = g->size;
    s->next = c->sources[g->first + g->n - 1].next;
    s->max_timestamp = g->max_timestamp;
    s->max_timestamp_offset = g->max_timestamp_offset;
    s->aborted.entries = g->aborted;
    g->aborted = (struct buf){ 0 };
    return s;
}

static void replace_in_array(struct log *l, uint32_t at, uint32_t n, struct segment *s)
{
    int64_t bytes = s->size;

    for (uint32_t i = 0; i < n; i++) {
        bytes -= l->segments[at + i]->size;
        segment_detach(l->segments[at + i]);
    }
    l->segments[at] = s;
    file_cache_add(l->cache, s);
    memmove(l->segments + at + 1, l->segments + at + n,
            (l->segments_n - at - n) * sizeof(*l->segments));
    l->segments_n -= n - 1;
    PUBLISH(l->bytes, l->bytes + bytes);
}

/* Who reads has the new segment from now on, while its files get their names. */
static err_t swap(struct log *l, struct clean *c, struct clean_group *g, uint32_t at)
{
    struct segment *s = new_segment(l, c, g);
    err_t e = chore_swap(l, s, (const struct segment *const *)(l->segments + at), g->n);

    if (e) { /* only a start can tell what is there */
        segment_unref(s);
        l->broken = true;
        return ERR_IO;
    }
    g->swapped = true;
    replace_in_array(l, at, g->n, s);
    l->names_dirty = true;
    log_flusher_note(l);
    return ERR_OK;
}

static bool all_gone(const struct log *l, const struct clean *c, const struct clean_group *g)
{
    return place_of(l, c->sources[g->first + g->n - 1].s) == UINT32_MAX;
}

/* One after the other, oldest first: what is in its place stays there whatever becomes of the rest.
 * The first ones may have been deleted meanwhile. What needs no other file must be there, too: the
 * offsets below `first_dirty` would be those of other records. */
static err_t swap_all(struct log *l, struct clean *c)
{
    uint32_t at, i = 0;
    err_t e = ERR_OK;

    for (; i + 1 < c->groups_n && all_gone(l, c, &c->groups[i]); i++)
        remove_output(c, &c->groups[i]);
    for (; !e && i < c->groups_n; i++) {
        if (!still_there(l, c, &c->groups[i], &at))
            e = ERR_STALE;
        else if (!c->groups[i].unchanged)
            e = swap(l, c, &c->groups[i], at);
    }
    return e;
}

static err_t put_in_place(struct log *l, struct clean *c, struct clean_result *ret)
{
    int64_t bytes = l->bytes;
    err_t e = l->broken ? ERR_STALE : swap_all(l, c);

    ret->freed_bytes = bytes - l->bytes;
    if (!e)
        ret->first_dirty = c->map.latest + 1;
    return e;
}

bool log_clean_settled(const struct log *l)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (l->segments[i]->index.arriving)
            return false;
    return true;
}

err_t log_clean_end(struct log *l, struct clean *c, err_t run, struct clean_result *ret)
{
    err_t e = run;

    *ret = (struct clean_result){ .first_dirty = c->first_dirty, .keys = c->map.n,
                                  .read_bytes = c->read_bytes, .written_bytes = c->written_bytes };
    if (!e && !l)
        e = ERR_STALE;
    if (!e)
        e = put_in_place(l, c, ret);
    if (run == ERR_CORRUPT && l) {
        log_doubt(l, c->reading, c->reading + 1);
        (void)log_require_scrub(l, c->reading, c->reading + 1);
    }
    if (e && e != ERR_IO) /* of a broken log nothing is removed: a start looks at it */
        clean_remove_outputs(c);
    clean_free(c);
    return e;
}
