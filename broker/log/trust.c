#include "broker/log/trust.h"

#include "broker/log/log_internal.h"

enum { VERIFY_BYTES = 1024 * 1024 }; /* bounds the work of one read; its first batch may be larger */

static err_t request_scrub(struct log *l, struct segment *s)
{
    if (!s->trust.urgent) {
        s->trust.urgent = true;
        l->wants_scrub(l->wants_scrub_arg, l);
    }
    return ERR_BUSY;
}

void log_distrust(struct log *l, void (*wants_scrub)(void *arg, struct log *l), void *arg)
{
    l->wants_scrub = wants_scrub;
    l->wants_scrub_arg = arg;
    for (uint32_t i = 0; i < l->segments_n; i++) {
        struct segment *s = l->segments[i];

        if (s->next > s->base)
            s->trust = (struct segment_trust){ .health = SEGMENT_UNCHECKED, .bytes = s->size,
                                               .end = s->next };
    }
    if (log_is_lost_head(l, l->segments[0]))
        (void)request_scrub(l, l->segments[0]);
}

bool log_is_lost_head(const struct log *l, const struct segment *s)
{
    return s == l->segments[0] && segment_empty(s) && s->next > s->base &&
           (!l->config.compact || s->next == l->recovered.lost_head_end);
}

static err_t suspect_segment(struct log *l, struct segment *s)
{
    if (!l->wants_scrub || s->trust.health == SEGMENT_DAMAGED || s->next == s->base)
        return ERR_CORRUPT;
    if (s->trust.health == SEGMENT_SUSPECT)
        return ERR_BUSY;
    s->trust = (struct segment_trust){ .health = SEGMENT_SUSPECT, .bytes = s->size, .end = s->next,
                                       .has_gaps = s->trust.has_gaps };
    return request_scrub(l, s);
}

err_t log_suspect(struct log *l, int64_t offset)
{
    return suspect_segment(l, l->segments[log_floor(l, offset)]);
}

bool log_has_health(const struct log *l, enum segment_health health)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (l->segments[i]->trust.health == health)
            return true;
    return false;
}

bool log_has_damage(const struct log *l)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (l->segments[i]->trust.reported)
            return true;
    return false;
}

bool log_differs_from_peers(const struct log *l)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (l->segments[i]->trust.differs)
            return true;
    return false;
}

void log_retry_damaged(struct log *l)
{
    for (uint32_t i = 0; l->wants_scrub && i < l->segments_n; i++)
        if (l->segments[i]->trust.health >= SEGMENT_SUSPECT)
            (void)request_scrub(l, l->segments[i]);
}

struct segment *log_find_urgent(const struct log *l)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (l->segments[i]->trust.urgent)
            return l->segments[i];
    return NULL;
}

err_t log_require_scrub(struct log *l, int64_t from, int64_t to)
{
    for (uint32_t i = log_floor(l, from); i < l->segments_n && l->segments[i]->base < to; i++) {
        struct segment *s = l->segments[i];

        if (s->trust.health == SEGMENT_DAMAGED)
            return ERR_CORRUPT;
        if (s->trust.health != SEGMENT_GOOD)
            return s->trust.health == SEGMENT_SUSPECT ? ERR_BUSY : request_scrub(l, s);
    }
    return ERR_OK;
}

void log_doubt(struct log *l, int64_t from, int64_t to)
{
    for (uint32_t i = log_floor(l, from); l->wants_scrub && i < l->segments_n; i++) {
        struct segment *s = l->segments[i];

        if (s->next == s->base)
            continue;
        if (s->trust.health == SEGMENT_GOOD)
            s->trust.health = SEGMENT_PLAUSIBLE;
        s->trust.bytes = s->size;
        s->trust.end = s->next;
        s->trust.compares_all = s->base < to;
        s->trust.has_transactions |= s->base < to;
    }
}

bool log_is_vouched(const struct log *l, int64_t from, int64_t to)
{
    for (uint32_t i = log_floor(l, from); i < l->segments_n && l->segments[i]->base < to; i++)
        if (!l->segments[i]->trust.is_vouched)
            return false;
    return true;
}

/* Walks from the last offset index entry to the end of the file. ERR_AGAIN if a compacted segment ends early:
 * klamm's compaction never causes that, but Apache Kafka's does. */
static err_t check_last_batches(const struct log *l, struct segment *s)
{
    uint8_t buffer[SCAN_STACK_BYTES];
    struct offset_entry entry;
    int64_t next = s->base;
    struct scan scan;
    struct head h;
    err_t e = index_find_offset(&s->index, s->next, &entry);

    if (e || entry.position > s->size)
        return e ? e : ERR_CORRUPT;
    scan_init(&scan, s->fs, s->fd, entry.position, s->size, buffer, sizeof(buffer));
    while (!(e = scan_next(&scan, &h))) {
        if (h.base < next || h.last >= s->next || h.max_timestamp > s->max_timestamp)
            return ERR_CORRUPT;
        next = h.last + 1;
        scan_skip(&scan, &h);
    }
    if (e != ERR_AGAIN)
        return e;
    return next == s->next ? ERR_OK : l->config.compact ? ERR_AGAIN : ERR_CORRUPT;
}

/* Timestamps differ between topics and over time, so this entry also identifies the file. */
static err_t check_last_time_entry(struct segment *s)
{
    int64_t position;
    struct head h;
    err_t e;

    if (!s->index.time.n)
        return ERR_OK;
    e = segment_find(s, s->index.last_time_offset, &position, &h);
    if (e)
        return e == ERR_AGAIN ? ERR_CORRUPT : e;
    return h.max_timestamp == s->index.last_timestamp ? ERR_OK : ERR_CORRUPT;
}

err_t trust_check_outline(struct log *l, struct segment *s)
{
    err_t e;

    if (s->trust.health != SEGMENT_UNCHECKED)
        return s->trust.health == SEGMENT_SUSPECT ? ERR_BUSY : ERR_OK;
    log_warm(l, s);
    e = segment_open(s);
    if (!e)
        e = segment_load(s);
    if (!e)
        e = s->index.ragged ? ERR_CORRUPT : check_last_batches(l, s);
    if (!e)
        e = check_last_time_entry(s);
    if (e == ERR_CORRUPT || e == ERR_OUT_OF_RANGE)
        return suspect_segment(l, s);
    if (e == ERR_AGAIN)
        return request_scrub(l, s);
    if (!e)
        s->trust.health = SEGMENT_PLAUSIBLE;
    return e;
}

err_t log_check_outlines(struct log *l, int64_t from, int64_t to)
{
    err_t e = ERR_OK;

    for (uint32_t i = log_floor(l, from); !e && i + 1 < l->segments_n && l->segments[i]->base < to; i++)
        e = trust_check_outline(l, l->segments[i]);
    return e;
}

/* Sets `ret_end` behind the last valid batch. ERR_CORRUPT if an invalid one follows. */
static err_t verify_batches(const struct log *l, struct segment *s, int64_t offset,
                            const struct log_span *span,
                            int64_t *ret_end)
{
    OWNED_MEM uint8_t *buffer = mem_resize(NULL, SCAN_HEAP_BYTES);
    struct batch_order order = { offset, s->next, l->config.compact || s->trust.health == SEGMENT_DAMAGED,
                                 false };
    struct scan scan;
    struct head h;
    err_t e = ERR_OK;

    scan_init(&scan, s->fs, s->fd, span->position, span->position + (int64_t)span->n, buffer,
              SCAN_HEAP_BYTES);
    while (!e && scan.pos - span->position < VERIFY_BYTES && !(e = scan_next(&scan, &h))) {
        e = batch_order_accept(&order, &h) ? scan_check_crc(&scan, &h) : ERR_CORRUPT;
        if (e)
            break;
        s->trust.has_transactions |= (h.attributes & HEAD_ATTR_TRANSACTIONAL) != 0;
        scan_skip(&scan, &h);
    }
    *ret_end = scan.pos;
    return e == ERR_AGAIN ? ERR_OK : e;
}

static err_t verify_span(struct log *l, int64_t offset, struct log_span *span)
{
    struct segment *s = span->ref;
    struct segment_trust *t = &s->trust;
    int64_t end = span->position + (int64_t)span->n;
    err_t e;

    if (t->health == SEGMENT_GOOD || span->position >= t->bytes ||
        (span->position >= t->verified_from && end <= t->verified_to))
        return ERR_OK;
    e = verify_batches(l, s, offset > s->base ? offset : s->base, span, &end);
    if (end == span->position)
        return e == ERR_CORRUPT || e == ERR_OUT_OF_RANGE ? suspect_segment(l, s) : e;
    span->n = (size_t)(end - span->position); /* the next read meets the error, if there was one */
    if (span->position < t->verified_from || span->position > t->verified_to)
        t->verified_from = t->verified_to = span->position;
    if (end > t->verified_to)
        t->verified_to = end;
    return ERR_OK;
}

/* A read passes over segments that lack its offset, which is how a truncated file loses records. */
static err_t check_segments_up_to(struct log *l, int64_t offset, const struct segment *last)
{
    err_t e = ERR_OK;

    for (uint32_t i = log_floor(l, offset); !e && i < l->segments_n; i++) {
        struct segment *s = l->segments[i];

        if (offset < s->trust.end)
            e = trust_check_outline(l, s);
        if (s == last)
            break;
        if (!e && s->trust.lacks_tail)
            e = ERR_CORRUPT;
    }
    return e;
}

err_t trust_check_span(struct log *l, int64_t offset, struct log_span *span)
{
    err_t e = check_segments_up_to(l, offset, span->n ? span->ref : l->segments[log_floor(l, offset)]);

    if (!e && span->n)
        e = verify_span(l, offset, span);
    if (e)
        log_span_done(span);
    return e;
}

err_t trust_check_copy(struct log *l, int64_t offset, int64_t limit, struct log_span *span,
                       struct batch_order *ret_order)
{
    const struct segment *s = span->n ? span->ref : l->segments[log_floor(l, limit - 1)];
    err_t e = check_segments_up_to(l, offset, s);

    if (!e && !span->n && s->trust.lacks_tail)
        e = ERR_CORRUPT;
    if (e)
        log_span_done(span);
    *ret_order = (struct batch_order){ .next = offset > s->base ? offset : s->base,
                                       .end = limit < s->next ? limit : s->next,
                                       .allows_gaps = l->config.compact || s->trust.has_gaps };
    return e;
}

bool log_knows_transactions(const struct log_span *span)
{
    return !span->n || span->position >= span->ref->trust.bytes || span->ref->trust.has_transactions;
}

void log_note_transactions(struct log *l, int64_t offset)
{
    l->segments[log_floor(l, offset)]->trust.has_transactions = true;
}

/* The marker of a transaction, and so its index entry, may be in any later segment. */
err_t trust_check_aborted(struct log *l, int64_t offset, int64_t upper)
{
    uint32_t i = log_floor(l, upper - 1 > offset ? upper - 1 : offset);
    const struct segment_trust *first = &l->segments[i]->trust;

    if (!first->has_open_transaction && (!first->has_transactions || offset >= first->end))
        return ERR_OK;
    for (; i < l->segments_n; i++) {
        struct segment *s = l->segments[i];
        bool may_pass_through = s->trust.lacks_snapshot && &s->trust != first;

        if (s->trust.health == SEGMENT_SUSPECT)
            return ERR_BUSY;
        if (s->trust.health == SEGMENT_UNCHECKED || s->trust.health == SEGMENT_PLAUSIBLE)
            return request_scrub(l, s);
        if (!may_pass_through && (!s->trust.has_open_transaction || s->trust.open_since >= upper))
            break;
        if (s->trust.lacks_tail) /* the marker may be among the lost records */
            return ERR_CORRUPT;
    }
    return ERR_OK;
}
