/* Compares local records with their objects before the replica deletes them (T4 in tier_core.h). */
#include "broker/tiering/tiering_internal.h"

#include "broker/log/aborted.h"
#include "broker/log/evict.h"
#include "broker/log/restore.h"
#include "broker/log/trust.h"
#include "broker/server/housekeeping.h"
#include "broker/server/producers.h"
#include "broker/server/replica_events.h"

enum {
    BUSY_RETRY_MS = 200,
    REPLACE_PAUSE_MS = 100,
    STALLED_TICKS = 4,
    KEPT_PAUSE_FACTOR = 50, /* an unsettled dispute spends at most 2 % of the time on downloads */
    REVIEW_AGAIN_MS = 10 * 60 * 1000, /* a peer may have been down during the last review */
    RESTART_WAIT_MS = 30 * 1000,      /* a follower then replicates what is not confirmed */
    RESTART_VALID_MS = 10 * 1000,     /* followers that ask together share one check */
};

struct confirm_task {
    struct tier_task task;
    struct remote_segment range;
    struct local_records local;
    struct catalog objects;
    enum tier_review review;
    int64_t begun_ms;
    /* The first object that is not accepted, if `task.result` is an error. */
    struct remote_segment refused;
    enum tier_verdict verdict;
};

static void run_confirmation(struct job *j)
{
    struct confirm_task *c = container_of(j, struct confirm_task, task.job);

    for (size_t i = 0; !c->task.result && i < c->objects.n; i++) {
        struct tier_findings found;

        c->refused = c->objects.v[i];
        c->task.result = remote_compare(&c->task.t->place, &c->refused, &c->local, &found, &c->task.why);
        if (c->task.result) {
            c->verdict = c->task.result == ERR_UNSUPPORTED ? TIER_KEEP : TIER_ACCEPT;
            return;
        }
        c->verdict = tier_judge(&found, c->review);
        c->task.result = c->verdict == TIER_ACCEPT ? ERR_OK : ERR_CONFLICT;
    }
}

static void release_local(struct local_records *local)
{
    while (local->spans_n)
        log_span_done(&local->spans[--local->spans_n]);
    buf_done(&local->aborted);
}

static void free_confirmation(struct confirm_task *c)
{
    release_local(&c->local);
    catalog_done(&c->objects);
    mem_free(c);
}

static int64_t limit_to_confirmed(const struct tier_partition *t, int64_t offset)
{
    const struct log *l = t->p->log;
    int64_t confirmed = tier_find_confirmed(&t->core, tier_make_lineage(l), log_local_start_offset(l));

    return confirmed < offset ? confirmed : offset;
}

void tier_release_records(struct tier_partition *t)
{
    struct log *l = t->p->log;
    bool had_to_wait = !log_inspect_segment(l, 0).is_uploaded && log_find_awaited_end(l);

    log_set_uploaded(l, limit_to_confirmed(t, tier_find_released(t)));
    if (had_to_wait && log_inspect_segment(l, 0).is_uploaded)
        house_retain(t->all->b->house, t->p);
}

static void request_review(struct tier_partition *t)
{
    t->dispute.doubted_ms = tier_now_ms(t->all);
    log_doubt(t->p->log, t->dispute.from, t->dispute.to);
}

static void keep_both(struct tier_partition *t, const struct confirm_task *c)
{
    int64_t now_ms = tier_now_ms(t->all), until_ms = now_ms + KEPT_PAUSE_FACTOR * (now_ms - c->begun_ms);

    if (!t->dispute.is_kept)
        replica_status_event(t->all->b, t->p, REPLICA_DIFFERS,
                             "%s; this replica cannot replace the object, and keeps its local records",
                             c->task.why.text);
    t->dispute.is_kept = true;
    if (c->task.result != ERR_CONFLICT)
        return;
    if (t->backoff[LANE_CONFIRM].until_ms < until_ms)
        t->backoff[LANE_CONFIRM].until_ms = until_ms;
    if (now_ms - t->dispute.doubted_ms > REVIEW_AGAIN_MS)
        request_review(t);
}

static void open_dispute(struct tier_partition *t, const struct confirm_task *c)
{
    t->dispute = (struct tier_dispute){ .from = c->range.base, .to = c->range.end };
    request_review(t);
}

static void apply_verdict(struct tier_partition *t, const struct confirm_task *c)
{
    struct tier_view v = tier_make_view(t);

    if (c->verdict == TIER_REVIEW) {
        open_dispute(t, c);
    } else if (c->verdict == TIER_REPLACE && tier_reject(&t->core, &v, &c->refused)) {
        int64_t retries = (int64_t)t->core.rejected.n - 1; /* a store can damage every upload */

        t->backoff[LANE_CONFIRM].until_ms = tier_now_ms(t->all) + REPLACE_PAUSE_MS * retries * retries;
        t->dispute = (struct tier_dispute){ 0 };
        replica_status_event(t->all->b, t->p, REPLICA_DIFFERS, "%s; this replica is replacing the object",
                             c->task.why.text);
    } else {
        keep_both(t, c);
    }
}

static void end_confirmation(struct job *j)
{
    struct confirm_task *c = container_of(j, struct confirm_task, task.job);
    struct tier_partition *t = c->task.t;
    bool is_missing = c->task.result == ERR_NOT_FOUND;

    /* Nothing has failed yet while a listing, the scrub or a first replacement can settle the matter. */
    if ((is_missing && t->missing_nonce != c->refused.nonce) || c->verdict == TIER_REVIEW ||
        (c->verdict == TIER_REPLACE && !t->dispute.is_kept && !t->core.rejected.n))
        c->task.result = ERR_STALE;
    if (tier_end_task(&c->task)) {
        if (is_missing) {
            tier_note_missing(&t->core, &c->refused);
            t->missing_nonce = c->refused.nonce;
        }
        if (!c->task.result)
            tier_note_confirmed(&t->core, &c->range);
        if (is_missing || !c->task.result)
            t->dispute = (struct tier_dispute){ 0 };
        else if (c->verdict != TIER_ACCEPT)
            apply_verdict(t, c);
    }
    free_confirmation(c);
}

/* The comparison checks the batches. A gap is repaired first, because the object may have been uploaded with
 * it. Shortens a range of too many segments. */
static err_t read_local(struct log *l, struct local_records *local)
{
    int64_t at = local->from;
    err_t e = log_check_outlines(l, at, local->to);

    if (e)
        return e;
    while (at < local->to && local->spans_n < LOCAL_SPANS_MAX) {
        struct log_span *span = &local->spans[local->spans_n];
        const struct segment *s = log_find_segment(l, at);
        int64_t end;

        e = s ? log_read_kept(l, at, INT32_MAX, span) : ERR_STALE;
        local->is_incomplete |= e == ERR_CORRUPT;
        if (e && e != ERR_CORRUPT)
            return e;
        if (!e && span->n) {
            local->spans_n++;
            s = span->ref;
        }
        end = s->next < local->to ? s->next : local->to;
        e = log_has_aborted(l, at) ? log_aborted(l, at, end, &local->aborted) : ERR_OK;
        local->is_incomplete |= e == ERR_CORRUPT;
        if (e && e != ERR_CORRUPT)
            return e;
        at = end;
    }
    local->to = at;
    return ERR_OK;
}

/* ERR_BUSY while the scrub is at work. */
static err_t await_review(struct tier_partition *t, struct confirm_task *c)
{
    const struct tier_dispute *d = &t->dispute;
    err_t e;

    if (c->range.base < d->from || c->range.base >= d->to)
        return ERR_OK;
    if (c->range.end > d->to)
        c->range.end = d->to;
    e = log_require_scrub(t->p->log, d->from, d->to);
    if (e == ERR_BUSY)
        return e;
    c->review = e ? TIER_LOCAL_DAMAGED
                  : log_is_vouched(t->p->log, d->from, d->to) ? TIER_LOCAL_VOUCHED : TIER_LOCAL_SOUND;
    return ERR_OK;
}

static err_t read_present(struct tier_partition *t, struct confirm_task *c)
{
    err_t e;

    do {
        release_local(&c->local);
        c->local = (struct local_records){ .from = c->range.base, .to = c->range.end };
        preload_look(&t->absent);
        e = read_local(t->p->log, &c->local);
    } while (!preload_looked(t->all->b->preload, &t->absent, &e));
    c->range.end = c->local.to;
    return e;
}

static bool has_overlap(const struct catalog *objects, const struct remote_segment *range)
{
    for (size_t i = 0; i < objects->n; i++)
        if (objects->v[i].base < range->end && range->base < objects->v[i].end)
            return true;
    return false;
}

void tier_begin_confirmation(struct tier_partition *t, const struct remote_segment *range)
{
    struct confirm_task *c;
    err_t e;

    if (tier_await_thread(t))
        return;
    c = mem_new(struct confirm_task);
    c->range = *range;
    e = await_review(t, c);
    if (!e)
        e = read_present(t, c);
    if (e) {
        free_confirmation(c);
        if (e == ERR_BUSY || e == ERR_NOMEM)
            tier_schedule(t, BUSY_RETRY_MS);
        else
            tier_report_read_error(t->all->b, t->p, range->base, e);
        return;
    }
    t->absent.misses = 0;
    tier_collect_overlapping(&t->core, &c->range, &c->objects);
    /* A summary shows neither a damaged block, nor that the blocks of a replacement are intact. */
    c->local.reads_blocks =
        has_overlap(&t->scrub.losses.damaged, &c->range) || has_overlap(&t->core.rejected, &c->range);
    c->begun_ms = tier_now_ms(t->all);
    c->task = (struct tier_task){ .job = { .run = run_confirmation, .done = end_confirmation },
                                  .lane = LANE_CONFIRM };
    tier_begin_task(t, POOL_UPLOAD, &c->task);
}

bool tiering_differs_from_store(const struct partition *p)
{
    return p->tier && (p->tier->dispute.is_kept || p->tier->core.rejected.n);
}

void tier_check_progress(struct tier_partition *t)
{
    bool waits = !t->is_copy && !t->p->leads && t->p->log && log_find_awaited_end(t->p->log) > t->uploaded;

    t->waited_ticks = waits && t->uploaded == t->waited_at ? t->waited_ticks + 1 : 0;
    t->waited_at = t->uploaded;
    if (t->waited_ticks && t->waited_ticks % STALLED_TICKS == 0)
        t->all->ask_uploaded(t->p);
}

/* A reassignment may delete every replica that has the skipped records. An Express leader only lists their
 * objects again unless the last one is damaged, because comparing its whole cache can take minutes. */
bool tiering_find_restart(struct partition *p, int64_t *ret)
{
    struct tier_partition *t = p->tier;
    struct tier_restart *r;
    int64_t now_ms;
    bool compares, is_checked;

    if (!tiering_find_uploaded(p, ret))
        return false;
    r = &t->restart;
    now_ms = tier_now_ms(t->all);
    if (!r->asked_ms || (r->answered_ms && now_ms - r->answered_ms > RESTART_VALID_MS)) {
        *r = (struct tier_restart){ .asked_ms = now_ms, .end = t->all->is_express ? 0 : *ret };
        tier_expect_objects(&t->core, *ret);
        t->core.wants_all |= t->all->is_express;
        tier_verify_restart(t, *ret);
        tier_schedule(t, 0);
    }
    compares = !t->all->is_express || r->has_damage;
    if (compares || t->dispute.is_kept)
        *ret = limit_to_confirmed(t, *ret);
    is_checked = compares ? *ret >= r->end : !t->core.wants_all;
    if (!r->answered_ms && (is_checked || t->dispute.is_kept || now_ms - r->asked_ms > RESTART_WAIT_MS))
        r->answered_ms = now_ms;
    return r->answered_ms != 0;
}

void tiering_note_uploaded(struct partition *p, int64_t end)
{
    if (!p->tier)
        return;
    tier_expect_objects(&p->tier->core, end);
    tier_schedule(p->tier, 0);
}

err_t tier_prepare_discard(struct tier_partition *t)
{
    const struct log *l = t->p->log;
    struct tier_view v;
    int64_t stable;
    err_t e;

    if (log_end_offset(l) == log_local_start_offset(l))
        return ERR_OK;
    e = producers_last_stable(t->p, &stable);
    if (e)
        return e == ERR_CORRUPT ? ERR_CONFLICT : ERR_BUSY;
    t->discard_end = stable;
    tier_expect_objects(&t->core, stable);
    v = tier_make_view(t);
    if (!tier_has_unconfirmed(&t->core, &v, stable))
        return ERR_OK;
    tier_schedule(t, 0);
    return t->dispute.is_kept || log_has_damage(l) ? ERR_CONFLICT : ERR_BUSY;
}
