/* Compares an object with a replica's own records: by the summary in its name, or else batch by batch. */
#include "broker/tier/remote_io.h"

#include "broker/log/files/scan.h"
#include "broker/tier/summary.h"

/* The headers of the local batches that overlap a range. */
struct local_cursor {
    const struct local_records *local;
    int64_t from, to;
    uint8_t *memory;
    unsigned spans_begun;
    struct scan scan;
    struct head head;
    bool has_head;
    bool has_failed; /* the rest of a span was skipped */
};

struct comparison {
    const struct remote_place *at;
    const struct remote_segment *s;
    struct remote_index index;
    struct local_cursor cursor;
    struct summary local;
    int64_t object_next; /* the offset after the object's last compared batch */
    struct tier_findings *found;
    struct why *reterr;
};

static void advance_cursor(struct local_cursor *c)
{
    for (;;) {
        err_t e = c->spans_begun ? scan_next(&c->scan, &c->head) : ERR_AGAIN;
        const struct log_span *span;

        c->has_head = !e && c->head.base < c->to;
        if (c->has_head)
            scan_skip(&c->scan, &c->head);
        if (!e && (!c->has_head || c->head.last >= c->from))
            return;
        if (!e)
            continue;
        c->has_failed |= e != ERR_AGAIN;
        if (c->spans_begun == c->local->spans_n)
            return;
        span = &c->local->spans[c->spans_begun++];
        scan_init(&c->scan, fs_posix(), span->fd, span->position, span->position + (int64_t)span->n,
                  c->memory, SCAN_HEAP_BYTES);
    }
}

static void rewind_cursor(struct local_cursor *c)
{
    c->spans_begun = 0;
    advance_cursor(c);
}

/* Only the first problem is described. */
static void note_lack(struct comparison *c, const char *problem, int64_t offset)
{
    if (!c->found->object_lacks && !c->found->is_damaged)
        (void)why(c->reterr, ERR_CONFLICT, "the object %s %s at offset %lld",
                  remote_print_key(&c->at->folder, c->s).text, problem, (long long)offset);
    c->found->object_lacks = true;
}

static void pass_local_below(struct comparison *c, int64_t offset)
{
    for (; c->cursor.has_head && c->cursor.head.base < offset; advance_cursor(&c->cursor))
        note_lack(c, "lacks this replica's records", c->cursor.head.base);
}

static bool is_same_batch(const struct head *a, const struct head *b)
{
    return a->base == b->base && a->last == b->last && a->epoch == b->epoch && a->size == b->size &&
           a->count == b->count && a->crc == b->crc;
}

static void compare_batch(struct comparison *c, const struct head *h, bool is_aborted)
{
    c->found->object_has_gaps |= h->base > c->object_next;
    c->object_next = h->last + 1;
    pass_local_below(c, h->base);
    if (!c->cursor.has_head || !is_same_batch(&c->cursor.head, h)) {
        c->found->object_exceeds = true;
        return;
    }
    if (summary_is_aborted(&c->local, &c->cursor.head) != is_aborted)
        note_lack(c, "has another outcome than this replica for the transaction", h->base);
    advance_cursor(&c->cursor);
}

/* Turns ERR_CORRUPT into a finding. */
static err_t note_read(struct comparison *c, err_t e, const struct why *reason)
{
    if (e && (e != ERR_CORRUPT || !c->found->is_damaged))
        *c->reterr = *reason;
    c->found->is_damaged |= e == ERR_CORRUPT;
    return e == ERR_CORRUPT ? ERR_OK : e;
}

static err_t compare_block(struct comparison *c, uint32_t number)
{
    struct loaded_block b;
    struct summary remote;
    struct slice batches;
    struct why reason;
    struct head h;
    int64_t end;
    err_t e = remote_load_block(c->at, c->s, number, &c->index.blocks[number], &b, &reason);

    if (e)
        return note_read(c, e, &reason);
    summary_init(&remote, b.block.aborted);
    batches = remote_cut_batches(b.block.batches, c->cursor.from, c->cursor.to, SIZE_MAX, true, &end);
    for (size_t at = 0; at < batches.n && head_parse(batches.p + at, &h); at += (size_t)h.size)
        compare_batch(c, &h, summary_is_aborted(&remote, &h));
    summary_done(&remote);
    mem_free(b.memory);
    return ERR_OK;
}

static err_t compare_blocks(struct comparison *c)
{
    const struct remote_index *x = &c->index;
    err_t e = ERR_OK;

    c->object_next = c->cursor.from;
    rewind_cursor(&c->cursor);
    for (uint32_t i = remote_find_block(x, c->cursor.from); !e && i < x->blocks_n; i++) {
        e = compare_block(c, i);
        if (x->blocks[i].end >= c->cursor.to)
            break;
    }
    if (e)
        return e;
    pass_local_below(c, INT64_MAX);
    c->found->object_has_gaps |= c->object_next < c->cursor.to;
    if (c->cursor.has_failed) {
        note_lack(c, "cannot be compared with the unreadable local records", c->cursor.from);
        c->found->object_exceeds = true;
    }
    return ERR_OK;
}

/* A small object is always read, because it takes only one more request. */
static bool agrees_by_summary(const struct comparison *c)
{
    return c->cursor.from == c->s->base && c->cursor.to == c->s->end && !c->cursor.has_failed &&
           !c->cursor.local->reads_blocks && !remote_is_small(c->s) &&
           summary_matches_name(&c->local, c->s);
}

static err_t compare_object(struct comparison *c)
{
    struct why reason;
    err_t e = remote_load_index(c->at, c->s, &c->index, &reason);

    if (c->index.may_need_other_key)
        e = ERR_UNSUPPORTED;
    if (e && e != ERR_CORRUPT)
        return note_read(c, e, &reason);
    for (rewind_cursor(&c->cursor); c->cursor.has_head; advance_cursor(&c->cursor))
        summary_add(&c->local, &c->cursor.head);
    c->found->local_has_gaps = c->cursor.has_failed || c->local.records_n < c->cursor.to - c->cursor.from;
    if (e)
        return note_read(c, e, &reason);
    e = note_read(c, remote_check_state(c->at, c->s, &c->index, &reason), &reason);
    return e || agrees_by_summary(c) ? e : compare_blocks(c);
}

err_t remote_compare(const struct remote_place *at, const struct remote_segment *s,
                     const struct local_records *local, struct tier_findings *ret, struct why *reterr)
{
    OWNED_MEM uint8_t *memory = mem_resize(NULL, SCAN_HEAP_BYTES);
    struct comparison c = {
        .at = at, .s = s, .found = ret, .reterr = reterr,
        .cursor = { .local = local, .memory = memory, .has_failed = local->is_incomplete,
                    .from = s->base > local->from ? s->base : local->from,
                    .to = s->end < local->to ? s->end : local->to },
    };
    err_t e;

    *ret = (struct tier_findings){ 0 };
    summary_init(&c.local, buf_slice(&local->aborted));
    e = compare_object(&c);
    summary_done(&c.local);
    remote_index_done(&c.index);
    for (unsigned i = 0; i < local->spans_n; i++)
        if (!log_span_valid(&local->spans[i]))
            return ERR_STALE;
    return e;
}
