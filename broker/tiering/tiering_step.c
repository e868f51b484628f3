/* Asks the core for a partition's next action, and performs all actions but uploads and comparisons. */
#include "broker/tiering/tiering_internal.h"

#include "broker/config/tiering_config.h"
#include "broker/server/directories_failure.h"
#include "broker/server/housekeeping.h"
#include "broker/server/leadership.h"
#include "broker/server/producers.h"
#include "broker/server/replica_events.h"
#include "broker/server/waits.h"
#include "common/log.h"

enum { PRODUCERS_RETRY_MS = 100 };

struct action_task {
    struct tier_task task;
    struct tier_action action;
    int32_t leader_epoch;
    struct catalog objects; /* listed, or to be deleted */
    struct remote_state state;
};

static void run_action(struct job *j)
{
    struct action_task *a = container_of(j, struct action_task, task.job);
    const struct remote_place *at = &a->task.t->place;
    const struct remote_segment *s = &a->action.segment;

    if (a->action.act == TIER_MARK_START)
        a->task.result = tier_permit_write(&a->task.permit, &a->task.why);
    if (a->action.act == TIER_DELETE || a->action.act == TIER_DISCARD)
        a->task.result = tier_permit_deletion(&a->task.permit, &a->task.why);
    if (a->task.result)
        return;
    if (a->action.act == TIER_LIST)
        a->task.result = remote_list(at, a->action.offset, &a->objects, &a->task.why);
    else if (a->action.act == TIER_LOAD_HISTORY)
        a->task.result = remote_load_state(at, s, s->end, &a->state, &a->task.why);
    else if (a->action.act == TIER_MARK_START)
        a->task.result = remote_store_marker(at, s, &a->task.why);
    else
        a->task.result = remote_delete(at, &a->objects, &a->task.why);
}

static void restore_history(struct tier_partition *t, const struct action_task *a)
{
    struct partition *p = t->p;

    if (a->leader_epoch != p->leader_epoch) /* the log may have been truncated */
        return;
    tier_note_history(&t->core, a->action.offset);
    directories_suspect(t->all->b, p, log_restore_epochs(p->log, &a->state.epochs));
    log_event(LOG_WARN, "leader_epochs_restored", "topic=%s partition=%d below=%lld", p->topic->name,
              p->index, (long long)a->action.segment.end);
}

static void apply_action(struct tier_partition *t, struct action_task *a)
{
    if (a->action.act == TIER_LIST) {
        if (a->action.offset == TIER_LIST_ALL)
            tier_compare_listing(t, &a->objects);
        tier_note_listed(&t->core, a->action.offset, &a->objects, a->leader_epoch, tier_now_ms(t->all));
        t->is_history_pending = true;
    } else if (a->action.act == TIER_LOAD_HISTORY) {
        restore_history(t, a);
    } else if (a->action.act == TIER_MARK_START) {
        tier_note_stored(&t->core, &a->action.segment);
    } else if (a->action.act == TIER_DISCARD) {
        tier_note_discarded(&t->core);
        replica_status_event(t->all->b, t->p, REPLICA_REPAIRED, "the object %s was replaced",
                             remote_print_key(&t->place.folder, &a->objects.v[0]).text);
    } else {
        tier_note_deleted(&t->core, &a->objects);
    }
}

static void end_action(struct job *j)
{
    struct action_task *a = container_of(j, struct action_task, task.job);
    struct tier_partition *t = a->task.t;
    bool is_outdated = a->task.result == ERR_STALE && a->task.lane != LANE_LIST;

    if (is_outdated && t->p)
        tier_reload_history(t->all);
    if (tier_end_task(&a->task) && !is_outdated) {
        if (a->action.act == TIER_DELETE)
            tier_count(t, TRAFFIC_REMOTE_DELETES, a->objects.n);
        if (a->task.result && a->task.lane == LANE_DELETE)
            tier_count(t, TRAFFIC_REMOTE_DELETES_FAILED, 1);
        if (!a->task.result)
            apply_action(t, a);
        else if (a->action.act == TIER_LOAD_HISTORY && tier_is_damage(a->task.result))
            tier_note_history(&t->core, a->action.offset);
        if (a->task.lane == LANE_LIST)
            tier_wake_readers(t->p);
    }
    catalog_done(&a->objects);
    remote_state_done(&a->state);
    mem_free(a);
}

static struct copy_view make_copy_view(const struct tier_partition *t)
{
    const struct log *l = t->p->log;

    return (struct copy_view){ log_find_segment_base(l, log_end_offset(l)), t->backup.restorable_stable,
                               t->all->restorable_number };
}

static void begin_action(struct tier_partition *t, const struct tier_view *v,
                         const struct tier_action *action)
{
    struct action_task *a = mem_new(struct action_task);
    struct copy_view more = make_copy_view(t);

    a->task.job = (struct job){ .run = run_action, .done = end_action };
    a->task.lane = action->act == TIER_LIST || action->act == TIER_LOAD_HISTORY ? LANE_LIST : LANE_DELETE;
    if (action->act == TIER_DISCARD)
        a->task.lane = LANE_CONFIRM;
    for (size_t i = 0; action->act == TIER_DISCARD && i < t->core.rejected.n; i++)
        catalog_push(&a->objects, &t->core.rejected.v[i]);
    a->action = *action;
    a->leader_epoch = v->leader_epoch;
    if (action->act == TIER_DELETE && t->is_copy)
        copy_collect_replaced(&t->copy, &t->core.catalog, v, &more, &a->objects);
    else if (action->act == TIER_DELETE)
        tier_collect_expired(&t->core, v, &a->objects);
    tier_begin_task(t, v->leads ? POOL_LEADER : POOL_FOLLOWER, &a->task);
}

static void raise_start(struct tier_partition *t, int64_t offset)
{
    struct broker *b = t->all->b;
    struct partition *p = t->p;
    err_t e = log_raise_start(p->log, offset);

    directories_suspect(b, p, e);
    if (e)
        return;
    log_event(LOG_INFO, "remote_log_start_raised", "topic=%s partition=%d offset=%lld", p->topic->name,
              p->index, (long long)offset);
    partition_touched(p);
    house_checkpoint(b->house);
    house_sweep(b->house);
    tier_schedule(t, 0);
}

/* Schedules a step for the end of the pause. */
static bool is_backing_off(struct tier_partition *t, enum tier_lane lane)
{
    int64_t left_ms = t->backoff[lane].until_ms - tier_now_ms(t->all);

    if (left_ms > 0)
        tier_schedule(t, left_ms);
    return left_ms > 0;
}

/* Express brokers also upload from the active segment. */
static int64_t round_to_uploadable(const struct tier_partition *t, int64_t offset)
{
    return t->all->is_express ? offset : log_find_segment_base(t->p->log, offset);
}

/* 0 while it is unknown. */
static int64_t find_stable_end(struct tier_partition *t)
{
    int64_t stable;
    err_t e = producers_last_stable(t->p, &stable);

    if (e == ERR_BUSY)
        tier_schedule(t, PRODUCERS_RETRY_MS);
    return e ? 0 : stable;
}

/* The producer state is loaded only if records are waiting. */
static int64_t find_sealed_end(struct tier_partition *t)
{
    int64_t end = round_to_uploadable(t, partition_high_watermark(t->p));

    if (end <= t->uploaded)
        return end;
    end = find_stable_end(t);
    return end ? round_to_uploadable(t, end) : 0;
}

static int64_t find_awaited_end(const struct tier_partition *t)
{
    const struct log *l = t->p->log;
    int64_t end = t->is_copy ? log_find_segment_base(l, log_end_offset(l)) : log_find_awaited_end(l);

    if (t->is_copy)
        return log_config(l)->compact && t->uploaded < end ? end : 0;
    if (end < t->scrub.awaited_end)
        end = t->scrub.awaited_end;
    if (end < t->restart.end)
        end = t->restart.end;
    return end > t->discard_end ? end : t->discard_end;
}

struct tier_view tier_make_view(struct tier_partition *t)
{
    struct broker *b = t->all->b;
    struct partition *p = t->p;
    const struct log_config *c = log_config(p->log);
    bool leads = p->leads && p->leader, may_change = leads && tier_may_change_store(t->all);
    bool knows_history = tier_get_history(t->all) != NULL;
    struct tier_view v = {
        .leads = leads,
        .leader_epoch = p->leader_epoch,
        .lineage = tier_make_lineage(p->log),
        .start = log_start_offset(p->log),
        .local_start = log_local_start_offset(p->log),
        .high_watermark = partition_high_watermark(p),
        .local_bytes = log_size_bytes(p->log),
        .sealed_end = leads && !c->remote_copy_disabled ? find_sealed_end(t) : 0,
        .is_confirmed = leads && leadership_of(b, p) == LEADERSHIP_CONFIRMED,
        .agreed_start = leads ? deletion_low_watermark(b, p) : -1,
        .awaited_end = find_awaited_end(t),
        .may_confirm = !is_backing_off(t, LANE_CONFIRM),
        .may_repair = knows_history && tier_may_change_store(t->all),
        .may_upload = may_change && !c->remote_copy_disabled && !is_backing_off(t, LANE_UPLOAD),
        .may_delete = knows_history && may_change && !is_backing_off(t, LANE_DELETE),
        .retention_ms = c->delete_ ? c->retention_ms : -1,
        .retention_bytes = c->delete_ ? c->retention_bytes : -1,
        .wall_ms = age_now_ms(&b->age),
        .now_ms = tier_now_ms(t->all),
        .has_points = t->all->is_express,
        .restorable_start = leads ? t->backup.restorable_start : -1,
    };

    tier_update_pins(t);
    v.pins = t->pins;
    v.pins_n = t->pins_n;
    if (!t->is_copy && tier_has_unconfirmed(&t->core, &v, v.awaited_end))
        v.stable_end = find_stable_end(t);
    return v;
}

/* Only a success ends a failure, so it must be forgotten when the task is no longer attempted. */
static void forget_failures(struct tier_partition *t, const struct tier_view *v, enum tier_act next)
{
    if (!v->leads)
        t->backoff[LANE_DELETE] = (struct tier_backoff){ 0 };
    if (!v->leads || log_config(t->p->log)->remote_copy_disabled || (v->may_upload && next == TIER_IDLE))
        t->backoff[LANE_UPLOAD] = (struct tier_backoff){ 0 };
    if (next == TIER_IDLE)
        t->backoff[LANE_LIST] = (struct tier_backoff){ 0 };
    if (!tier_has_unconfirmed(&t->core, v, v->awaited_end) || (v->may_confirm && next == TIER_IDLE)) {
        t->backoff[LANE_CONFIRM] = (struct tier_backoff){ 0 };
        t->dispute = (struct tier_dispute){ 0 };
    }
}

int64_t tier_update_uploaded(struct tier_partition *t)
{
    const struct log *l = t->p->log;

    t->uploaded = t->is_copy ? copy_find_uploaded(&t->core.catalog, tier_make_lineage(l), log_start_offset(l))
                             : tier_advance_uploaded(&t->core, t->led_epoch, tier_make_lineage(l),
                                                     log_local_start_offset(l));
    return t->uploaded;
}

int64_t tier_find_released(const struct tier_partition *t)
{
    return t->backup.is_pinned && t->backup.floor < t->uploaded ? t->backup.floor : t->uploaded;
}

bool tier_may_change_store(const struct tiering *all)
{
    int64_t source = all->is_express ? tiering_find_restored_point(all->b->image) : 0;

    return !source || (all->restorable_number > source &&
                       all->restorable_number > tiering_find_number(all->b->image, TIERING_POINT_BASE));
}

void tier_step(struct tier_partition *t)
{
    struct log *l = t->p->log;
    struct tier_action action;
    struct copy_view more;
    struct tier_view v;

    if (t->is_busy || !l || log_broken(l) || log_is_tiered(l) == t->is_copy)
        return;
    (void)tier_update_uploaded(t);
    tier_review_losses(t);
    if (!t->is_copy) {
        tier_release_records(t);
        tier_check_takeover(t);
    }
    v = tier_make_view(t);
    more = make_copy_view(t);
    action = t->is_copy ? copy_decide(&t->copy, &t->core, &v, &more) : tier_decide(&t->core, &v);
    forget_failures(t, &v, action.act);
    if (t->is_history_pending && action.act != TIER_LIST && action.act != TIER_LOAD_HISTORY) {
        t->is_history_pending = false;
        tier_schedule(t, 0); /* for the review of the listing */
        tier_wake_readers(t->p);
    }
    switch (action.act) {
    case TIER_IDLE:
        break;
    case TIER_RAISE_START:
        raise_start(t, action.offset);
        break;
    case TIER_UPLOAD:
    case TIER_REPAIR:
        tier_begin_upload(t, &action);
        if (action.act == TIER_UPLOAD && t->core.has_deferred && !t->is_busy)
            tier_schedule(t, 0);
        break;
    case TIER_CONFIRM:
        tier_begin_confirmation(t, &action.segment);
        break;
    case TIER_LIST:
    case TIER_LOAD_HISTORY:
        if (!is_backing_off(t, LANE_LIST))
            begin_action(t, &v, &action);
        break;
    case TIER_MARK_START:
    case TIER_DELETE:
    case TIER_DISCARD:
        begin_action(t, &v, &action);
        break;
    }
}
