/* Simulates one tiered partition with three replicas around the real tier_core, catalog, epochs and follower.
 *
 * A record is one byte, and is identified by its offset and epoch. Each replica has the true epochs of its
 * records in `ids`, which only the checks and replication use; the core sees just the leader epochs.
 * One random event occurs per virtual minute, so a run spans several periods of TIER_RELIST_MS. */
#include <stdio.h>
#include <string.h>

#include "api/kafka/errors.h"
#include "broker/replica/follower.h"
#include "common/mem.h"
#include "tests/sim/tier.h"

static struct {
    long long uploads, deletions, reads, bootstraps, histories, deep_truncations, repairs, discards, points;
} totals;

/* --- the log, as in broker/log --- */

static int64_t find_segment_base(const struct replica *r, int64_t offset)
{
    while (offset > r->local_start && !r->is_base[offset])
        offset--;
    return offset;
}

/* -1 for the active segment. */
static int64_t find_segment_end(const struct replica *r, int64_t offset)
{
    while (++offset <= r->end)
        if (r->is_base[offset])
            return offset;
    return -1;
}

static void append_record(struct world *w, struct replica *r, int32_t epoch)
{
    epochs_assign(&r->epochs, epoch, r->end);
    r->ids[r->end++] = (int8_t)epoch;
    r->is_base[r->end] = sim_chance(&w->sim, w->roll_rate);
}

static void raise_start(struct replica *r, int64_t offset)
{
    if (offset <= r->start)
        return;
    r->start = offset;
    r->highest_start = choose_higher(r->highest_start, offset);
    r->local_start = choose_higher(r->local_start, offset);
    r->high_watermark = choose_higher(r->high_watermark, offset);
    epochs_truncate_start(&r->epochs, offset);
}

static void restart_log(struct replica *r, int64_t start, int64_t offset, const struct epochs *history)
{
    struct epochs kept = { 0 };

    epochs_prepend(&kept, history, offset);
    epochs_truncate_start(&kept, start);
    epochs_truncate_end(&kept, offset);
    epochs_done(&r->epochs);
    r->epochs = kept;
    r->start = start;
    r->highest_start = choose_higher(r->highest_start, start);
    r->local_start = r->high_watermark = r->end = offset;
    r->uploaded = choose_lower(r->uploaded, offset);
}

static void truncate_log(struct replica *r, int64_t offset)
{
    totals.deep_truncations += offset > r->start && offset < r->local_start;
    if (offset < r->local_start)
        restart_log(r, choose_lower(r->start, offset), offset, &r->epochs);
    r->end = offset;
    r->high_watermark = choose_lower(r->high_watermark, offset);
    r->uploaded = choose_lower(r->uploaded, offset);
    epochs_truncate_end(&r->epochs, offset);
}

/* The end of the first segment if local retention wants to drop it, otherwise -1. */
static int64_t find_due_end(const struct world *w, const struct replica *r)
{
    int64_t end = find_segment_end(r, r->local_start);

    return end <= r->high_watermark && r->end - end >= w->local_retention_bytes ? end : -1;
}

static int64_t find_awaited_end(const struct world *w, const struct replica *r)
{
    return choose_higher(find_due_end(w, r) > r->uploaded ? find_due_end(w, r) : 0, r->discard_end);
}

static void apply_local_retention(struct world *w, struct replica *r)
{
    for (int64_t end; (end = find_due_end(w, r)) >= 0 && end <= r->uploaded;)
        r->local_start = end;
    store_check_covers(w, r);
}

/* --- the shell, as in broker/tiering/tiering_step.c --- */

static int64_t find_agreed_start(const struct replica *r)
{
    int64_t start = r->start;

    for (int i = 0; i < REPLICAS; i++)
        if (i != r->id && has_member(r->live, i))
            start = choose_lower(start, r->follower_starts[i]);
    return start;
}

static struct tier_view make_view(struct world *w, const struct replica *r)
{
    bool is_confirmed = r->leads && (r->epoch == w->epoch || sim_chance(&w->sim, 700));

    return (struct tier_view){
        .leads = r->leads,
        .leader_epoch = r->epoch,
        .lineage = make_lineage(r),
        .start = r->start,
        .local_start = r->local_start,
        .high_watermark = r->high_watermark,
        .local_bytes = r->end - r->local_start,
        .sealed_end = r->leads ? find_segment_base(r, r->high_watermark) : 0,
        .is_confirmed = is_confirmed,
        .agreed_start = r->leads ? find_agreed_start(r) : -1,
        .awaited_end = find_awaited_end(w, r),
        .stable_end = r->high_watermark,
        .may_confirm = w->is_calm || sim_chance(&w->sim, 900),
        .may_repair = true,
        .may_upload = w->is_calm || sim_chance(&w->sim, 900),
        .may_delete = w->is_calm || sim_chance(&w->sim, 900),
        .retention_ms = w->retention_ms,
        .retention_bytes = w->retention_bytes,
        .wall_ms = w->wall_ms,
        .now_ms = sim_ms(&w->sim),
        .has_points = w->has_points,
        .restorable_start = r->restorable_start,
        .pins = w->pins,
        .pins_n = KEPT_POINTS,
    };
}

static bool is_old(const struct world *w, int64_t timestamp)
{
    return w->retention_ms >= 0 && w->wall_ms - timestamp > w->retention_ms;
}

/* Timestamps ascend, so the last record decides. */
static void check_raise(struct world *w, const struct replica *r, int64_t offset)
{
    int64_t last = offset - 1;

    CHECK(w, offset > r->start && offset <= r->end, "the new log start is outside the log");
    CHECK(w,
          store_has_marker(w, last, r->ids[last]) || is_old(w, w->written_ms[r->ids[last]][last]) ||
              (w->retention_bytes >= 0 && r->end - offset >= w->retention_bytes),
          "replica %d raises its start to %lld without a reason", r->id, (long long)offset);
}

static void check_task(struct world *w, const struct replica *r)
{
    const struct task *t = &r->task;
    const struct remote_segment *s = &t->action.segment;
    bool uploads = t->action.act == TIER_UPLOAD || t->action.act == TIER_REPAIR;

    for (size_t i = 0; t->action.act == TIER_DELETE && i < t->objects.n; i++) {
        CHECK(w, t->objects.v[i].end <= w->marked[r->epoch],
              "T2: a deletion is not below the leader's marker");
        CHECK(w, t->objects.v[i].writer_epoch <= r->epoch, "T3: a later leader's object is deleted");
    }
    for (int i = 0; t->action.act == TIER_MARK_START && i < REPLICAS; i++)
        CHECK(w, !has_member(r->live, i) || w->replicas[i].highest_start >= s->end,
              "T2: replica %d has not adopted the marked start", i);
    for (int64_t at = s->base; uploads && at < s->end; at++)
        CHECK(w, at >= r->local_start && at < r->high_watermark && r->ids[at] == s->epoch,
              "offset %lld is uploaded, but is not a committed local record of the epoch", (long long)at);
}

static void prepare_object(struct world *w, struct replica *r)
{
    struct remote_segment *s = &r->task.action.segment;
    struct object *o = &w->objects[w->objects_n];

    CHECK(w, w->objects_n++ < OBJECTS, "too many objects were written");
    *o = (struct object){ .added_us = INT64_MAX, .removed_us = INT64_MAX };
    if (!remote_is_marker(s)) {
        if (find_segment_end(r, s->base) >= 0)
            s->end = choose_lower(s->end, find_segment_end(r, s->base));
        if (sim_chance(&w->sim, 100))
            s->end = sim_between(&w->sim, s->base + 1, s->end);
        s->max_timestamp = w->written_ms[s->epoch][s->end - 1];
        s->record_bytes = (uint32_t)(s->end - s->base);
        s->nonce = (uint64_t)w->objects_n;
        epochs_prepend(&o->history, &r->epochs, s->end);
        totals.uploads++;
    }
    o->name = *s;
    r->task.written = o;
}

/* As in broker/tiering/tiering_confirm.c. */
static void apply_confirmation(struct world *w, struct replica *r, const struct task *t)
{
    struct tier_view v = make_view(w, r);

    for (size_t i = 0; i < t->objects.n; i++) {
        const struct remote_segment *s = &t->objects.v[i];
        const struct object *o = store_find_object(w, s);
        struct tier_findings found = { .is_damaged = o && o->is_damaged };
        enum tier_verdict verdict = tier_judge(&found, r->is_reviewed ? TIER_LOCAL_SOUND : TIER_UNREVIEWED);

        if (!o)
            tier_note_missing(&r->core, s);
        r->is_reviewed |= verdict == TIER_REVIEW;
        r->is_kept = verdict == TIER_REPLACE && !tier_reject(&r->core, &v, s);
        if (!o || verdict != TIER_ACCEPT)
            return;
    }
    r->is_reviewed = false;
    tier_note_confirmed(&r->core, &t->action.segment);
}

static void apply_task(struct world *w, struct replica *r, struct task *t)
{
    const struct object *o;

    if (t->action.act == TIER_LIST) {
        store_list_objects(w, t->action.offset, t->begun_us, &t->objects);
        tier_note_listed(&r->core, t->action.offset, &t->objects, t->leader_epoch, sim_ms(&w->sim));
        r->is_history_pending = true;
    } else if (t->action.act == TIER_DELETE) {
        tier_note_deleted(&r->core, &t->objects);
    } else if (t->action.act == TIER_CONFIRM) {
        apply_confirmation(w, r, t);
    } else if (t->action.act == TIER_DISCARD) {
        tier_note_discarded(&r->core);
        totals.discards++;
    } else if (t->written) {
        tier_note_stored(&r->core, &t->action.segment);
    } else if (t->leader_epoch == r->epoch) {
        tier_note_history(&r->core, t->action.offset);
        o = store_find_object(w, &t->action.segment);
        if (!o)
            return;
        epochs_prepend(&r->epochs, &o->history, r->end);
        epochs_truncate_start(&r->epochs, r->start);
        totals.histories++;
    }
}

static void clear_task(struct replica *r)
{
    catalog_done(&r->task.objects);
    r->task = (struct task){ 0 };
}

static void step_replica(struct world *w, struct replica *r);

static void end_task(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct replica *r = &w->replicas[ev->node];
    bool has_failed = store_fails_request(w);

    if (ev->incarnation != r->incarnation)
        return;
    TRACE(w, r, has_failed ? "fails" : "completes", r->task.action.act, r->task.action.segment.end);
    store_send_changes(w, &r->task, has_failed);
    if (!has_failed)
        apply_task(w, r, &r->task);
    clear_task(r);
    if (!has_failed)
        step_replica(w, r);
}

static int64_t choose_latency_us(struct world *w)
{
    return sim_between(&w->sim, 1, (!w->is_calm && sim_chance(&w->sim, 50) ? 60 : 3) * (int64_t)STEP_US);
}

static void step_replica(struct world *w, struct replica *r)
{
    static const char *const names[] = { "idles", "lists", "loads history", "raises", "marks", "deletes",
                                         "uploads", "confirms", "repairs", "discards" };
    struct tier_action a;
    struct tier_view v;

    if (r->task.action.act != TIER_IDLE)
        return;
    r->uploaded = choose_lower(tier_find_uploaded(&r->core, make_lineage(r), r->local_start),
                               tier_find_confirmed(&r->core, make_lineage(r), r->local_start));
    v = make_view(w, r);
    if (v.is_confirmed)
        w->agreed_start = choose_higher(w->agreed_start, v.agreed_start);
    a = tier_decide(&r->core, &v);
    r->is_history_pending &= a.act == TIER_LIST || a.act == TIER_LOAD_HISTORY;
    if (a.act == TIER_IDLE)
        return;
    TRACE(w, r, names[a.act], a.offset + a.segment.base, a.segment.end);
    sim_mix(&w->sim, (uint64_t)(a.act + 16 * (a.offset + a.segment.end)));
    CHECK(w, r->leads || a.act == TIER_LIST || a.act == TIER_LOAD_HISTORY || a.act >= TIER_CONFIRM,
          "a follower acts as a leader");
    if (a.act == TIER_RAISE_START) {
        check_raise(w, r, a.offset);
        raise_start(r, a.offset);
        return;
    }
    r->task = (struct task){ .action = a, .leader_epoch = r->epoch, .begun_us = w->sim.now_us };
    if (a.act == TIER_DELETE)
        tier_collect_expired(&r->core, &v, &r->task.objects);
    if (a.act == TIER_CONFIRM)
        tier_collect_overlapping(&r->core, &a.segment, &r->task.objects);
    for (size_t i = 0; a.act == TIER_DISCARD && i < r->core.rejected.n; i++)
        catalog_push(&r->task.objects, &r->core.rejected.v[i]);
    check_task(w, r);
    totals.repairs += a.act == TIER_REPAIR;
    if (a.act == TIER_UPLOAD || a.act == TIER_REPAIR || a.act == TIER_MARK_START)
        prepare_object(w, r);
    sim_after(&w->sim, choose_latency_us(w),
              (struct sim_event){ .run = end_task, .ctx = w, .node = r->id, .incarnation = r->incarnation });
}

/* Reads all remote records. Returns the first offset that is unreadable, or -1. */
static int64_t read_remote(struct world *w, struct replica *r)
{
    int64_t missing = -1;

    for (int64_t at = r->start, end; at < r->local_start; at = end) {
        const struct remote_segment *s = catalog_find(&r->core.catalog, make_lineage(r), at, &end);

        if (!s && (!r->core.is_complete || sim_ms(&w->sim) - r->core.listed_ms >= READER_RELIST_MS))
            r->core.wants_all = true;
        if (missing < 0 && (!s || !w->copies[s->epoch][at]))
            missing = at;
        if (!s)
            end = at + 1;
        for (; s && at < end; at++, totals.reads++)
            CHECK(w, at >= s->base && at < s->end && s->epoch == r->ids[at],
                  "replica %d reads offset %lld of another lineage", r->id, (long long)at);
    }
    return missing;
}

/* --- replication --- */

static void advance_high_watermark(struct world *w, struct replica *l)
{
    int64_t reached = l->end;

    for (int i = 0; i < REPLICAS; i++)
        if (i != l->id && has_member(l->in_sync, i))
            reached = choose_lower(reached, l->follower_ends[i]);
    l->high_watermark = choose_higher(l->high_watermark, reached);
    for (; w->committed < l->high_watermark; w->committed++)
        w->committed_ids[w->committed] = l->ids[w->committed];
}

static void end_bootstrap(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct replica *r = &w->replicas[ev->node];
    const struct replica *l = ev->object;
    struct catalog listed = { 0 };
    const struct remote_segment *s;
    const struct object *o;

    if (ev->incarnation != r->incarnation || ev->number != r->epoch)
        return;
    r->is_bootstrapping = false;
    store_list_objects(w, r->bootstrap_end - 1, w->sim.now_us, &listed);
    s = catalog_find_epoch(&listed, r->bootstrap_end - 1, r->bootstrap_epoch);
    o = s && l->epoch == r->epoch && !store_fails_request(w) ? store_find_object(w, s) : NULL;
    catalog_done(&listed);
    if (!o)
        return;
    restart_log(r, choose_higher(r->start, r->bootstrap_start), r->bootstrap_end, &o->history);
    memcpy(r->ids, l->ids, sizeof(r->ids));
    r->core.is_complete = false;
    totals.bootstraps++;
    TRACE(w, r, "has bootstrapped from", o->name.base, o->name.end);
    store_check_covers(w, r);
}

static void begin_bootstrap(struct world *w, struct replica *r, struct replica *l)
{
    struct tier_view v = make_view(w, r);

    if (!tier_is_current(&l->core, l->epoch))
        return;
    r->discard_end = r->high_watermark; /* as in tier_prepare_discard */
    tier_expect_objects(&r->core, r->discard_end);
    if (tier_has_unconfirmed(&r->core, &v, r->discard_end) && !r->is_kept)
        return;
    r->is_bootstrapping = true;
    r->bootstrap_start = l->start;
    r->bootstrap_end = tier_find_uploaded(&l->core, make_lineage(l), l->local_start);
    r->bootstrap_epoch = epochs_of(&l->epochs, r->bootstrap_end - 1);
    sim_after(&w->sim, choose_latency_us(w),
              (struct sim_event){ .run = end_bootstrap, .ctx = w, .node = r->id,
                                  .incarnation = r->incarnation, .number = r->epoch, .object = l });
}

static void take_records(struct world *w, struct replica *r, struct replica *l)
{
    l->follower_starts[r->id] = r->start;
    l->follower_ends[r->id] = r->end;
    if (l->epoch == w->epoch && r->end == l->end && r->start >= l->start)
        l->in_sync = w->in_sync |= 1u << r->id;
    advance_high_watermark(w, l);
    for (int64_t n = sim_between(&w->sim, 1, 30); n && r->end < l->end; n--)
        append_record(w, r, l->ids[r->end]);
    r->high_watermark = choose_higher(r->start, choose_lower(l->high_watermark, r->end));
    if (l->start <= r->high_watermark)
        raise_start(r, l->start);
}

/* As tiering_awaits_epoch. */
static bool awaits_epoch(const struct replica *l, int32_t epoch)
{
    return (!tier_is_current(&l->core, l->epoch) || l->is_history_pending) &&
           tier_has_lost_epoch(&l->epochs, l->start, l->local_start, epoch);
}

/* As in broker/handlers/api_fetch.c. */
static struct follower_answer answer_fetch(const struct replica *r, const struct replica *l)
{
    struct follower_answer a = { .diverging_epoch = -1, .leader_start = l->start };
    int32_t last_epoch = epochs_last(&r->epochs), epoch;
    int64_t end;

    epochs_end_offset(&l->epochs, last_epoch, l->end, &epoch, &end);
    if (awaits_epoch(l, last_epoch)) {
        a.error = KF_ERR_NOT_LEADER_OR_FOLLOWER;
    } else if (r->end >= l->start && epoch >= 0 && (epoch != last_epoch || end < r->end)) {
        a.diverging_epoch = epoch;
        a.diverging_end = end;
        epochs_end_offset(&r->epochs, epoch, r->end, &a.local_epoch, &a.local_end);
    } else if (r->end < l->start || r->end > l->end || epoch != last_epoch) {
        a.error = KF_ERR_OFFSET_OUT_OF_RANGE;
    } else if (r->end < l->local_start) {
        a.error = KF_ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    }
    return a;
}

static void fetch_records(struct world *w, struct replica *r)
{
    struct follower_log log = { r->start, r->end, r->high_watermark, epochs_last(&r->epochs) };
    struct replica *l = &w->replicas[r->leader < 0 ? r->id : r->leader];
    struct follower_answer answer;
    struct follower_step step;

    if (l == r || !l->leads || l->epoch != r->epoch || r->is_bootstrapping)
        return;
    answer = answer_fetch(r, l);
    step = follower_answer(&log, &answer);
    if (step.act == FOLLOWER_ASK_LATEST)
        step = follower_latest(&log, 0, l->end);
    if (step.act == FOLLOWER_ASK_EARLIEST)
        step = follower_earliest(&log, 0, l->start);
    if (step.act == FOLLOWER_TAKE)
        take_records(w, r, l);
    else if (step.act == FOLLOWER_ASK_UPLOADED)
        begin_bootstrap(w, r, l);
    else if (step.act == FOLLOWER_TRUNCATE)
        truncate_log(r, step.offset);
    else if (step.act == FOLLOWER_RESTART)
        restart_log(r, step.offset, step.offset, &(struct epochs){ 0 });
    if (step.act == FOLLOWER_TRUNCATE || step.act == FOLLOWER_RESTART)
        TRACE(w, r, "has truncated to", step.offset, 0);
}

/* --- the controller --- */

static void check_has_committed(struct world *w, const struct replica *l)
{
    for (int64_t at = l->start; !w->is_unclean && at < w->committed; at++)
        CHECK(w, at < l->end && l->ids[at] == w->committed_ids[at], "the leader lacks committed offset %lld",
              (long long)at);
}

static void learn_metadata(struct world *w, struct replica *r)
{
    if (r->epoch != w->epoch) {
        r->epoch = w->epoch;
        r->leader = w->leader;
        r->leads = w->leader == r->id;
        r->is_bootstrapping = false;
        r->restorable_start = -1;
        for (int i = 0; i < REPLICAS; i++)
            r->follower_starts[i] = r->follower_ends[i] = -1;
        if (r->leads) {
            epochs_assign(&r->epochs, r->epoch, r->end);
            check_has_committed(w, r);
        }
        TRACE(w, r, "learns of leader", w->leader, w->in_sync);
    }
    r->in_sync = w->in_sync;
    r->live = w->live;
}

static void elect_leader(struct world *w, int id)
{
    if (!has_member(w->live, id) || (!has_member(w->in_sync, id) && !w->is_unclean))
        return;
    if (!has_member(w->in_sync, id))
        w->in_sync = 1u << id;
    w->leader = id;
    CHECK(w, ++w->epoch < EPOCHS, "too many elections");
}

/* A fenced replica may still be running. */
static void fence_replica(struct world *w, int id)
{
    w->live &= ~(1u << id);
    if (w->in_sync != 1u << id)
        w->in_sync &= ~(1u << id);
    if (w->leader == id) {
        w->leader = -1;
        w->epoch++;
    }
}

static void crash_replica(struct world *w, struct replica *r)
{
    store_send_changes(w, &r->task, true);
    clear_task(r);
    tier_core_done(&r->core);
    r->is_up = r->leads = r->is_bootstrapping = false;
    r->uploaded = r->discard_end = 0;
    r->is_reviewed = r->is_kept = false;
    r->incarnation++;
    fence_replica(w, r->id);
    TRACE(w, r, "crashes", 0, 0);
    if (!w->loses_epochs || sim_chance(&w->sim, 500))
        return;
    epochs_clear(&r->epochs);
    for (int64_t at = r->local_start; at < r->end; at++)
        epochs_assign(&r->epochs, r->ids[at], at);
    TRACE(w, r, "loses its remote epochs", 0, 0);
}

static void rejoin_cluster(struct world *w, struct replica *r)
{
    r->is_up = true;
    w->live |= 1u << r->id;
    learn_metadata(w, r);
}

/* --- the run --- */

static void inject_fault(struct world *w, struct replica *r)
{
    int64_t kind = sim_between(&w->sim, 0, 9);

    if (kind < 2 && r->is_up)
        crash_replica(w, r);
    else if (kind < 5)
        fence_replica(w, r->id);
    else if (kind < 8)
        elect_leader(w, r->id);
    else if (kind < 9)
        w->outage_until_us = w->sim.now_us + sim_between(&w->sim, 1, 150) * STEP_US;
    else if (r->leads) /* DeleteRecords */
        raise_start(r, sim_between(&w->sim, r->start, r->high_watermark));
}

static void produce_records(struct world *w, struct replica *l)
{
    for (int64_t n = sim_between(&w->sim, 1, 3); n && l->end < OFFSETS; n--) {
        w->written_ms[l->epoch][l->end] = w->wall_ms;
        append_record(w, l, l->epoch);
    }
    advance_high_watermark(w, l);
}

/* A point may be kept while it is the newest, and then replaces another. When the faults end, all expire. */
static void store_point(struct world *w, struct replica *l)
{
    int64_t slot = sim_between(&w->sim, 0, 20 * (int64_t)KEPT_POINTS);
    int64_t floor = tier_find_uploaded(&l->core, make_lineage(l), l->local_start);

    if (l->epoch != w->epoch || !tier_is_current(&l->core, l->epoch) || l->is_history_pending)
        return;
    if (slot < KEPT_POINTS) {
        w->kept[slot] = w->newest;
        w->pins[slot] = w->kept[slot].pin;
    }
    if (w->is_calm) {
        memset(w->kept, 0, sizeof(w->kept));
        memset(w->pins, 0, sizeof(w->pins));
    }
    w->newest.pin = (struct tier_pin){ w->newest.pin.number + 1, l->start, floor, l->epoch };
    memcpy(w->newest.ids, l->ids, sizeof(l->ids));
    l->restorable_start = l->start;
    totals.points++;
}

static void run_event(struct world *w)
{
    struct replica *r = &w->replicas[sim_between(&w->sim, 0, REPLICAS - 1)];
    int64_t kind = sim_between(&w->sim, 0, 19);

    if (!w->is_calm && w->epoch < EPOCHS - 4 && sim_chance(&w->sim, w->fault_rate))
        inject_fault(w, r);
    if (!w->is_calm && w->loses_objects && w->objects_n && sim_chance(&w->sim, 30))
        store_spoil_object(w, &w->objects[w->objects_n - 1]);
    if (w->leader < 0)
        elect_leader(w, r->id);
    if (w->is_calm || sim_chance(&w->sim, has_member(w->live, r->id) ? w->learn_rate : 15))
        rejoin_cluster(w, r);
    if (!r->is_up)
        return;
    if (r->epoch == w->epoch)
        learn_metadata(w, r);
    if (w->has_points && r->leads && sim_chance(&w->sim, 200))
        store_point(w, r);
    if (kind < 4 && r->leads && !w->is_calm)
        produce_records(w, r);
    else if (kind < 10 && has_member(w->live, r->id))
        fetch_records(w, r);
    else if (kind >= 10 && kind < 14)
        tier_note_tick(&r->core);
    else if (kind >= 14 && kind < 19)
        apply_local_retention(w, r);
    else if (kind == 19)
        (void)read_remote(w, r);
    step_replica(w, r);
}

static void check_settled(struct world *w)
{
    const struct replica *l = &w->replicas[w->leader];
    int64_t sealed_end = find_segment_base(l, l->end);
    int64_t end;
    const struct remote_segment *first = catalog_find(&l->core.catalog, make_lineage(l), l->start, &end);

    check_has_committed(w, l);
    for (int64_t at = l->start; at < sealed_end; at++)
        CHECK(w, w->copies[l->ids[at]][at] || (at >= l->local_start && w->is_spoiled[at]),
              "sealed offset %lld is not uploaded", (long long)at);
    CHECK(w, !first || !is_old(w, first->max_timestamp), "retention by time has left an expired object");
    for (const struct object *o = w->objects; o < w->objects + w->objects_n; o++)
        CHECK(w, !store_has_object(w, o) || remote_is_marker(&o->name) || o->name.end > l->start,
              "the expired object that ends at %lld is not deleted", (long long)o->name.end);
    for (struct replica *r = w->replicas; r < w->replicas + REPLICAS; r++) {
        int64_t missing = read_remote(w, r), due_end = find_due_end(w, r);

        CHECK(w, r->end == l->end, "replica %d has not caught up", r->id);
        CHECK(w, missing < 0, "replica %d cannot read offset %lld", r->id, (long long)missing);
        CHECK(w, due_end < 0 || due_end > sealed_end, "replica %d keeps an uploaded segment", r->id);
    }
}

static void init_world(struct world *w, uint64_t seed, bool verbose)
{
    struct sim *s = &w->sim;

    sim_init(s, seed, verbose);
    w->is_unclean = seed % 3 == 0;
    /* After an unclean election, lost epochs can only be guessed (find_ancestor). */
    w->loses_epochs = seed % 3 == 1;
    w->loses_objects = seed % 3 == 2;
    w->has_points = seed % 6 == 1;
    w->failure_rate = (int)sim_between(s, 0, 300);
    w->fault_rate = (int)sim_between(s, 3, 40);
    w->learn_rate = (int)sim_between(s, 30, 400);
    w->roll_rate = (int)sim_between(s, 50, 400);
    w->retention_ms = sim_chance(s, 500) ? sim_between(s, 20, 1000) * STEP_MS : -1;
    w->retention_bytes = sim_chance(s, 500) ? sim_between(s, 0, 150) : -1;
    w->local_retention_bytes = sim_between(s, 0, 15);
    w->live = w->in_sync = ALL_REPLICAS;
    for (int i = 0; i < REPLICAS; i++) {
        w->replicas[i] = (struct replica){ .id = i, .epoch = -1 };
        rejoin_cluster(w, &w->replicas[i]);
    }
}

static uint64_t run_seed(uint64_t seed, bool verbose)
{
    OWNED_MEM struct world *w = mem_new(struct world);
    uint64_t hash;

    init_world(w, seed, verbose);
    for (int64_t step = 1; step <= FAULTY_STEPS + CALM_STEPS; step++) {
        sim_run(&w->sim, step * STEP_US);
        w->is_calm = step > FAULTY_STEPS;
        if (!w->is_calm) /* afterwards, nothing more expires */
            w->wall_ms = sim_ms(&w->sim);
        run_event(w);
    }
    check_settled(w);
    totals.deletions += w->deletions_n;
    for (struct replica *r = w->replicas; r < w->replicas + REPLICAS; r++) {
        clear_task(r);
        tier_core_done(&r->core);
        epochs_done(&r->epochs);
    }
    for (int i = 0; i < w->objects_n; i++)
        epochs_done(&w->objects[i].history);
    hash = w->sim.hash;
    sim_done(&w->sim);
    return hash;
}

static void print_totals(void)
{
    printf("  %lld uploads, %lld deletions, %lld records read, %lld bootstraps, %lld histories loaded, "
           "%lld truncations below the local start, %lld repairs, %lld discards, %lld restore points\n",
           totals.uploads, totals.deletions, totals.reads, totals.bootstraps, totals.histories,
           totals.deep_truncations, totals.repairs, totals.discards, totals.points);
}

int main(int argc, char **argv)
{
    return sim_main(argc, argv, "tier_sim", run_seed, print_totals);
}
