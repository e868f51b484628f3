#include "broker/tiering/remote_read.h"

#include "broker/tiering/remote_cache.h"
#include "broker/tiering/tiering_internal.h"

enum { READ_AHEAD_MAX = 16 }; /* blocks */

/* The block that a reader at some offset needs. */
struct position {
    struct remote_cached *block; /* NULL: the object has no further records */
    int64_t end;                 /* the reader continues here after the block */
};

/* ERR_BUSY until the object's index is loaded, and while the cache refuses. */
static err_t find_block(struct tier_partition *t, const struct remote_segment *s, int64_t offset,
                        bool is_read_ahead, struct position *at)
{
    struct remote_part part = { .segment = s, .number = remote_is_small(s) ? 0 : REMOTE_PART_INDEX };
    const struct remote_cached *head;

    at->block = NULL;
    if (!s->record_bytes)
        return ERR_OK;
    if (part.number == REMOTE_PART_INDEX) {
        head = remote_cache_get(t, &part, is_read_ahead);
        if (!head || head->result)
            return head ? head->result : ERR_BUSY;
        part.number = (int32_t)remote_find_block(&head->index, offset);
        if ((uint32_t)part.number == head->index.blocks_n)
            return ERR_CORRUPT;
        part.entry = head->index.blocks[part.number];
        if (at->end > part.entry.end)
            at->end = part.entry.end;
    }
    at->block = remote_cache_get(t, &part, is_read_ahead);
    return at->block ? ERR_OK : ERR_BUSY;
}

/* The window doubles with each block that a reader enters, so a single read loads little in vain. */
static void read_ahead(struct tier_partition *t, const struct position *current)
{
    struct lineage l = tier_make_lineage(t->p->log);
    unsigned window = current->block->read_ahead ? current->block->read_ahead : 1;
    int64_t offset = current->end;

    for (unsigned i = 0; i < window && offset < log_local_start_offset(t->p->log); i++) {
        struct position next;
        const struct remote_segment *s = catalog_find(&t->core.catalog, l, offset, &next.end);

        if (!s)
            return;
        /* While an index is loading, this skips to the next object, whose index is then loaded too. */
        if (find_block(t, s, offset, true, &next))
            i += 3;
        else if (next.block)
            next.block->read_ahead = 2 * window < READ_AHEAD_MAX ? 2 * window : READ_AHEAD_MAX;
        offset = next.end;
    }
}

static struct slice copy_aborted(struct slice aborted, int64_t from, int64_t to, struct arena *a)
{
    OWNED_BUF found = { 0 };

    remote_select_aborted(aborted, from, to, &found);
    return slice_make(found.n ? memcpy(arena_alloc(a, found.n), found.p, found.n) : NULL, found.n);
}

/* ERR_AGAIN: the object has no records at r->offset, which has been advanced. */
static err_t read_object(struct tier_partition *t, struct remote_read *r, struct arena *a)
{
    const struct remote_block *block;
    struct remote_segment s;
    struct position at;
    int64_t end;
    err_t e = tier_find_object(t, r->offset, &s, &at.end);

    if (!e)
        e = find_block(t, &s, r->offset, false, &at);
    if (!e && at.block && (!at.block->result || at.block->result == ERR_BUSY))
        read_ahead(t, &at);
    if (e || (at.block && at.block->result))
        return e ? e : at.block->result;
    block = at.block ? &at.block->block : NULL;
    if (!block || !remote_cut_batches(block->batches, r->offset, at.end, 0, true, &end).n) {
        r->offset = at.end;
        return ERR_AGAIN;
    }
    r->batches = remote_cut_batches(block->batches, r->offset, at.end < r->limit ? at.end : r->limit,
                                    r->max_bytes, r->at_least_one, &end);
    if (a && r->batches.n)
        r->aborted = copy_aborted(block->aborted, r->offset, end, a);
    if (end >= at.end)
        remote_cache_release(t->all->cache, at.block);
    return ERR_OK;
}

int16_t remote_read(struct partition *p, struct remote_read *r, struct arena *a)
{
    err_t e = ERR_AGAIN;

    r->batches = r->aborted = slice_make(NULL, 0);
    while (e == ERR_AGAIN && r->offset < log_local_start_offset(p->log))
        e = read_object(p->tier, r, a);
    if (e == ERR_NOT_FOUND && p->tier->core.wants_all && !p->tier->backoff[LANE_LIST].pause_ms)
        e = ERR_BUSY; /* the listing may find a replacement */
    r->is_pending = e == ERR_BUSY;
    return tier_map_error(e == ERR_BUSY || e == ERR_AGAIN ? ERR_OK : e);
}

int64_t remote_read_wait_ms(const struct broker *b)
{
    return b->tiering ? b->tiering->fetch_wait_ms : 0;
}
