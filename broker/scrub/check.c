/* scrub_check (job.h). */
#include "broker/scrub/audit.h"

enum { COMPARE_AHEAD_BYTES = 1024 * 1024 };

enum comparison { UNKNOWN, SAME, DIFFERENT };

struct check {
    struct scrub_job *job;
    struct scrub_findings *found;
    struct audit audit;
    unsigned peer;         /* compared with first; the number of peers when none answers any more */
    struct head disputed;  /* the first batch that a peer has differently */
    bool has_dispute;
    int64_t gap;           /* the last gap between valid batches; -1 if none */
    int64_t gap_end;
    bool was_compacted;    /* a batch has lost records, or there are several gaps */
};

static void describe(struct check *c, const char *problem, int64_t offset)
{
    if (!c->found->reason.text[0])
        (void)why(&c->found->reason, ERR_CORRUPT, "segment %lld, offset %lld: %s",
                  (long long)c->job->segment.base, (long long)offset, problem);
}

static void describe_gap(struct check *c, int64_t from, int64_t to)
{
    if (!c->found->reason.text[0])
        (void)why(&c->found->reason, ERR_CORRUPT, "the records at the offsets %lld to %lld are missing",
                  (long long)from, (long long)to - 1);
}

/* Compaction removes records from a batch and sets its delete horizon, but keeps its offsets. */
static bool is_untouched(const struct head *h)
{
    return h->count == h->last - h->base + 1 && !(h->attributes & HEAD_ATTR_HORIZON);
}

static enum comparison compare_heads(const struct head *a, const struct head *b)
{
    if (a->base > b->last || b->base > a->last)
        return UNKNOWN;
    if (a->base != b->base || a->last != b->last || a->epoch != b->epoch)
        return DIFFERENT;
    if (a->crc == b->crc && a->size == b->size)
        return SAME;
    return is_untouched(a) && is_untouched(b) ? DIFFERENT : UNKNOWN;
}

static err_t read_eligible(struct check *c, unsigned peer, int64_t offset, int32_t ahead_bytes,
                           struct head *ret)
{
    const uint8_t *bytes;

    if (!scrub_peer_is_eligible(c->job->peers, peer) || offset >= c->job->high_watermark)
        return ERR_UNREACHABLE;
    return scrub_peer_read(c->job->peers, peer, offset, ahead_bytes, ret, &bytes);
}

static void compare_batch(struct check *c, const struct head *h)
{
    int32_t ahead_bytes = c->job->compares_all ? COMPARE_AHEAD_BYTES : 0;
    struct head remote = { 0 };

    if (c->has_dispute || h->last >= c->job->high_watermark || h->base < c->job->log_start)
        return;
    while (c->peer < scrub_peers_count(c->job->peers) &&
           read_eligible(c, c->peer, h->base, ahead_bytes, &remote))
        c->peer++;
    if (c->peer == scrub_peers_count(c->job->peers)) {
        c->found->uncompared_bytes += c->job->compares_all && c->job->is_replicated ? h->size : 0;
        return;
    }
    c->found->compared_bytes += h->size;
    c->has_dispute = compare_heads(h, &remote) == DIFFERENT;
    c->found->has_unmatched |= compare_heads(h, &remote) == UNKNOWN;
    c->disputed = *h;
}

/* The local indexes count as a vote: they were written together with the right batches. */
static void settle_dispute(struct check *c)
{
    unsigned against = c->audit.contradicts, in_favour = 0;
    struct head remote, first = { .base = -1 };

    for (unsigned i = 0; i < scrub_peers_count(c->job->peers); i++) {
        enum comparison result = UNKNOWN;

        if (!read_eligible(c, i, c->disputed.base, 0, &remote))
            result = compare_heads(&c->disputed, &remote);
        in_favour += result == SAME;
        if (result != DIFFERENT)
            continue;
        if (first.base < 0)
            first = remote;
        against += compare_heads(&first, &remote) == SAME;
    }
    if (in_favour || first.base < 0)
        return;
    c->found->foreign = against >= 2;
    c->found->differs = !c->found->foreign;
    describe(c, "the records differ from those on other replicas", c->disputed.base);
}

/* ERR_OUT_OF_RANGE if the peer has no records between the offsets. */
static err_t find_peer_records(struct check *c, unsigned peer, int64_t from, int64_t to)
{
    struct head h;
    err_t e;

    for (; from < to; from = h.last + 1) {
        e = read_eligible(c, peer, from, 0, &h);
        if (e || (h.base < to && h.count))
            return e;
        c->found->is_gap_compacted = true;
    }
    return ERR_OUT_OF_RANGE;
}

/* A topic that was once compacted has gaps, so a gap is harmless if a peer has it too. A missing end is what
 * a lost file looks like, so it counts as damage until a peer says so, or on a sole replica unless there are
 * other signs of compaction. */
static bool is_gap_damage(struct check *c, int64_t from, int64_t to, bool is_tail)
{
    const struct scrub_job *job = c->job;
    bool may_be_compaction = job->compacted ? !(is_tail && job->keeps_last_batch)
                                            : !is_tail && c->was_compacted;
    unsigned damaged_n = 1;
    bool is_shared = false;

    if (is_tail && c->audit.contradicts)
        return true;
    if (from < job->log_start)
        from = job->log_start;
    if (from >= to || may_be_compaction)
        return false;
    for (unsigned i = 0; i < scrub_peers_count(job->peers); i++) {
        err_t e = find_peer_records(c, i, from, to);

        if (!e)
            return true;
        is_shared |= e == ERR_OUT_OF_RANGE;
        damaged_n += e == ERR_CORRUPT;
    }
    if (!is_tail || !job->keeps_last_batch || (job->is_lost_head && damaged_n >= job->replicas_n))
        return false;
    if (job->is_replicated)
        return !is_shared && from < job->high_watermark;
    return job->segment.size && !job->compacted && c->gap < 0 && !c->was_compacted;
}

static void check_batch(struct check *c, const struct scrub_batch *b, int64_t expected, int64_t skipped)
{
    const struct head *h = &b->head;
    int32_t listed_epoch = epochs_of(&c->job->epochs, h->last);
    bool is_new_epoch = h->epoch != epochs_last(&c->found->epochs);

    if (skipped) {
        c->found->bad_records = true;
        describe(c, "a batch is corrupt", expected);
    } else if (h->base > expected) {
        c->was_compacted |= c->gap >= 0;
        c->gap = expected;
        c->gap_end = h->base;
    }
    c->was_compacted |= !is_untouched(h);
    if (h->epoch >= 0 && listed_epoch >= 0 && listed_epoch != h->epoch)
        c->found->bad_epochs = true;
    if (c->job->compares_all || expected == c->job->segment.base || (is_new_epoch && c->found->bad_epochs))
        compare_batch(c, h);
    epochs_assign(&c->found->epochs, h->epoch, h->base);
    audit_batch(&c->audit, b);
}

static void conclude(struct check *c, int64_t end, int64_t skipped)
{
    const struct segment_facts *segment = &c->job->segment;
    struct scrub_findings *found = c->found;

    audit_finish(&c->audit);
    found->open_since = audit_open_since(&c->audit);
    found->lacks_snapshot = !c->audit.knows_producers;
    found->lacks_tail = end < segment->next && (skipped || is_gap_damage(c, end, segment->next, true));
    if (skipped || found->lacks_tail) {
        found->bad_records = true;
        if (skipped)
            describe(c, "a batch is corrupt", end);
        else
            describe_gap(c, end, segment->next);
    }
    if (!found->bad_records && c->gap >= 0 && is_gap_damage(c, c->gap, c->gap_end, false)) {
        found->bad_records = true;
        describe_gap(c, c->gap, c->gap_end);
    }
    if (c->has_dispute)
        settle_dispute(c);
    found->has_gaps = c->gap >= 0;
    found->contradicted = c->audit.contradicts;
    found->bad_indexes = c->audit.problem != NULL;
    if (found->bad_indexes)
        describe(c, c->audit.problem, segment->base);
    if (found->bad_epochs)
        describe(c, "leader-epoch-checkpoint does not match the batches", segment->base);
}

err_t scrub_check(struct scrub_job *job)
{
    struct check c = { .job = job, .found = &job->findings, .gap = -1 };
    struct head last = { .base = -1 };
    struct scrub_reader reader;
    struct scrub_batch batch;
    int64_t expected = job->segment.base;
    err_t e = scrub_reader_open(&reader, job);

    if (audit_load(&c.audit, job))
        e = ERR_NOMEM;
    while (!e && !(e = scrub_reader_next(&reader, &batch))) {
        check_batch(&c, &batch, expected, reader.skipped);
        expected = batch.head.last + 1;
        if (expected <= job->high_watermark)
            last = batch.head;
    }
    if (c.audit.error)
        e = c.audit.error;
    if (e == ERR_AGAIN) {
        if (last.base > job->segment.base && !job->compares_all)
            compare_batch(&c, &last);
        conclude(&c, expected, reader.skipped);
        e = ERR_OK;
    }
    audit_done(&c.audit);
    scrub_reader_close(&reader);
    return e;
}
