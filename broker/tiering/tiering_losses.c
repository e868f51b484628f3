/* Keeps a partition's losses (broker/tier/losses.h) up to date, begins their repair, and reports them. */
#include "broker/server/replica_events.h"
#include "broker/tiering/tiering_internal.h"


enum {
    MARKERS_MAX = 32,         /* of one partition, so that listing all markers stays cheap */
    RECHECK_CHECKS_MAX = 120, /* the longest pause, in check intervals */
};

struct loss_view tier_make_loss_view(const struct tier_partition *t)
{
    const struct log *l = t->p->log;

    return (struct loss_view){ &t->core.catalog, tier_make_lineage(l), log_start_offset(l),
                               log_local_start_offset(l), t->is_copy };
}

static bool is_leader(const struct tier_partition *t)
{
    return t->led_epoch >= 0;
}

static bool has_range(const struct catalog *ranges, const struct remote_segment *s)
{
    for (size_t i = 0; i < ranges->n; i++)
        if (ranges->v[i].base == s->base && ranges->v[i].end == s->end)
            return true;
    return false;
}

static void add_range(struct catalog *ranges, const struct remote_segment *s)
{
    if (ranges->n < MARKERS_MAX && !has_range(ranges, s))
        catalog_push(ranges, &(struct remote_segment){ .base = s->base, .end = s->end });
}

/* --- reports --- */

static struct why describe_gap(const struct tier_partition *t, const struct remote_segment *gap)
{
    const struct remote_segment *s = losses_find_vanished(&t->scrub.losses, gap);
    struct why text;

    (void)why(&text, ERR_OK, "the offsets %lld to %lld cannot be read, because %s %s %s",
              (long long)gap->base, (long long)gap->end - 1, s ? "the object" : "no object under",
              s ? remote_print_key(&t->place.folder, s).text : t->place.folder.text,
              !s ? "holds them" : s->end < gap->end ? "and later ones are missing" : "is missing");
    return text;
}

static void report_loss(struct tier_partition *t, const char *message)
{
    t->scrub.has_reported = true;
    replica_status_event(t->all->b, t->p, REPLICA_OBJECT_LOST, "%s", message);
    tier_check_soon(t->all->check);
}

int64_t tiering_count_lost_objects(const struct partition *p, struct why *ret_first)
{
    const struct tier_partition *t = p->tier;
    const struct losses *l = t ? &t->scrub.losses : NULL;
    struct why text;

    if (!t || !is_leader(t) || (!l->gaps.n && !l->damaged.n))
        return 0;
    if (l->gaps.n)
        text = describe_gap(t, l->gaps.v);
    else
        (void)why(&text, ERR_OK, "the object %s, which holds the offsets %lld to %lld, is damaged",
                  remote_print_key(&t->place.folder, l->damaged.v).text, (long long)l->damaged.v->base,
                  (long long)l->damaged.v->end - 1);
    (void)why(ret_first, ERR_OK, "%s%s", text.text,
              t->all->is_express ? ", so the newest restore point is incomplete" : "");
    return (int64_t)(losses_count_missing(l) + l->damaged.n);
}

/* --- findings --- */

void tier_compare_listing(struct tier_partition *t, const struct catalog *listed)
{
    struct loss_view v = tier_make_loss_view(t);
    struct tier_scrub_state *s = &t->scrub;
    const struct remote_segment *last;

    s->is_listed = true;
    /* Others delete objects too, and only a leader that has listed before knows that none of them should. */
    if (!is_leader(t) || !tier_is_current(&t->core, t->led_epoch))
        return;
    last = losses_compare_listing(&s->losses, &v, listed);
    if (!last)
        return;
    tier_suspect_store(t->all);
    if (last->end <= v.local_start)
        return;
    if (s->reupload_end < last->end)
        s->reupload_end = last->end;
    if (t->is_copy) {
        s->owes_rewrite |= listed->n > 0;
        s->has_reported = true;
        return;
    }
    if (log_config(t->p->log)->remote_copy_disabled && s->awaited_end < last->end)
        s->awaited_end = last->end;
    tier_note_missing(&t->core, last);
}

static bool can_replace(const struct loss_view *v, const struct remote_segment *s)
{
    return v->local_start <= s->base || v->local_start <= v->start;
}

void tier_note_read(struct tier_partition *t, const struct remote_segment *object, err_t e,
                    const struct why *reason)
{
    struct tier_scrub_state *s = &t->scrub;
    struct loss_view v;
    struct why text;

    if (!t->p->log)
        return;
    if (e == ERR_NOT_FOUND) { /* another replica may have expired or replaced it */
        tier_relist(t);
        return;
    }
    v = tier_make_loss_view(t);
    if ((e != ERR_CORRUPT && e != ERR_UNSUPPORTED) || !losses_is_needed(&v, object))
        return;
    s->has_new_damage = true;
    tier_schedule(t, 0);
    if (!losses_add_damaged(&s->losses, object))
        return;
    replica_status_changed(t->all->b);
    s->has_reported |= t->is_copy;
    if (can_replace(&v, object))
        return;
    if (!is_leader(t)) {
        add_range(&s->unmarked, object);
        tier_check_soon(t->all->check);
        return;
    }
    (void)why(&text, ERR_OK, "some of the offsets %lld to %lld cannot be read, because %s",
              (long long)object->base, (long long)object->end - 1, reason->text);
    report_loss(t, text.text);
}

void tier_note_unreadable(struct tier_partition *t, int64_t offset)
{
    if (is_leader(t)) /* its listing has shown the gap */
        return;
    add_range(&t->scrub.unmarked, &(struct remote_segment){ .base = offset, .end = offset + 1 });
    tier_check_soon(t->all->check);
}

/* --- the review --- */

/* A listing can miss an object that is being replaced, so a gap counts only if a second one has it too. */
static void review_gaps(struct tier_partition *t, const struct loss_view *v)
{
    struct tier_scrub_state *s = &t->scrub;
    const struct remote_segment *gap = losses_find_gaps(&s->losses, v);
    bool is_first_sight = gap && !s->has_seen_gap;

    s->has_seen_gap = s->losses.gaps.n > 0;
    if (is_first_sight) {
        catalog_done(&s->losses.gaps);
        tier_relist(t);
    } else if (gap) {
        report_loss(t, describe_gap(t, gap).text);
    }
}

/* Has the local records from `from` to `to` compared with their objects, which repairs them. */
static void doubt_objects(struct tier_partition *t, const struct loss_view *v, int64_t from, int64_t to)
{
    if (tier_find_confirmed(&t->core, v->lineage, v->local_start) > from)
        tier_note_confirmed(&t->core, &(struct remote_segment){
                                          .end = from, .epoch = epochs_of(v->lineage.epochs, from - 1) });
    if (t->scrub.awaited_end < to)
        t->scrub.awaited_end = to;
}

/* A copy is rewritten from the front, because compaction may have removed a tombstone from the damaged range
 * whose record an earlier object still has. */
static void repair_damaged(struct tier_partition *t, const struct loss_view *v)
{
    const struct catalog *damaged = &t->scrub.losses.damaged;

    if (t->is_copy) {
        t->copy.needs_rewrite |= damaged->n && t->copy.pass_end >= t->copy.pass_goal;
        return;
    }
    for (size_t i = 0; i < damaged->n; i++)
        if (can_replace(v, &damaged->v[i]))
            doubt_objects(t, v, damaged->v[i].base, damaged->v[i].end);
}

static void check_range(struct tier_partition *t, const struct loss_view *v,
                        const struct remote_segment *range)
{
    int64_t from = range->base > v->local_start ? range->base : v->local_start;
    int64_t gap = catalog_find_gap(v->objects, v->lineage, from);

    for (size_t i = 0; i < v->objects->n; i++) {
        const struct remote_segment *s = &v->objects->v[i];

        if (s->base < range->end && range->base < s->end && losses_is_needed(v, s) &&
            (is_leader(t) || can_replace(v, s)))
            tier_queue_read(t, s, true);
    }
    if (is_leader(t) || gap >= range->end)
        return;
    tier_expect_objects(&t->core, range->end);
    doubt_objects(t, v, gap, range->end);
}

static void review_listing(struct tier_partition *t, const struct loss_view *v)
{
    struct tier_scrub_state *s = &t->scrub;

    for (size_t i = 0; i < s->unchecked.n; i++)
        check_range(t, v, &s->unchecked.v[i]);
    catalog_done(&s->unchecked);
    if (s->verify == TIER_VERIFY_LISTING)
        tier_queue_verification(t);
}

static void review_reupload(struct tier_partition *t)
{
    struct tier_scrub_state *s = &t->scrub;

    if (t->uploaded < s->reupload_end)
        return;
    s->reupload_end = 0;
    t->copy.needs_rewrite |= s->owes_rewrite;
    s->owes_rewrite = false;
}

void tier_review_losses(struct tier_partition *t)
{
    struct tier_scrub_state *s = &t->scrub;
    struct loss_view v = tier_make_loss_view(t);
    bool has_expired = v.start != s->reviewed_start;
    size_t before_n = s->losses.gaps.n + s->losses.damaged.n;

    if (t->is_history_pending || t->core.wants_all ||
        (is_leader(t) && !tier_is_current(&t->core, t->led_epoch)))
        return;
    s->reviewed_start = v.start;
    if (s->losses.damaged.n)
        losses_prune_damaged(&s->losses, &v);
    if (s->has_new_damage)
        repair_damaged(t, &v);
    if (is_leader(t) && (s->is_listed || (has_expired && s->losses.gaps.n)))
        review_gaps(t, &v);
    if (s->is_listed && !t->core.wants_all)
        review_listing(t, &v);
    review_reupload(t);
    s->is_listed = s->has_new_damage = false;
    if (s->losses.gaps.n + s->losses.damaged.n != before_n)
        replica_status_changed(t->all->b);
    if (s->has_seen_gap || s->losses.damaged.n || s->reupload_end)
        return;
    if (s->has_reported && !has_expired)
        replica_status_event(t->all->b, t->p, REPLICA_OBJECT_REPAIRED,
                             "the missing or damaged objects were replaced");
    s->has_reported = false;
    s->recheck_pause_ms = s->recheck_ms = 0;
}

void tier_recheck_losses(struct tier_partition *t)
{
    struct tier_scrub_state *s = &t->scrub;
    int64_t now_ms = tier_now_ms(t->all), interval_ms = t->all->check_interval_ms;

    if (!s->losses.gaps.n && !s->losses.damaged.n)
        return;
    tier_schedule(t, 0); /* the records may have expired */
    if (now_ms < s->recheck_ms)
        return;
    s->recheck_pause_ms += s->recheck_pause_ms / 2 + interval_ms / 2;
    if (s->recheck_pause_ms > RECHECK_CHECKS_MAX * interval_ms)
        s->recheck_pause_ms = RECHECK_CHECKS_MAX * interval_ms;
    s->recheck_ms = now_ms + s->recheck_pause_ms;
    if (s->losses.gaps.n)
        tier_relist(t);
    for (size_t i = 0, n = s->unread.n ? 0 : s->losses.damaged.n; i < n; i++)
        tier_queue_read(t, &s->losses.damaged.v[i], false);
}

/* --- markers --- */

/* A follower can help only with records that it has, and never with a copy. */
static void await_check(struct tier_partition *t, const struct remote_segment *range)
{
    if (!is_leader(t) && (t->is_copy || !t->p->log || range->end <= log_local_start_offset(t->p->log)))
        return;
    add_range(&t->scrub.unchecked, range);
    tier_relist(t);
}

void tier_note_markers(struct tier_partition *t)
{
    struct tier_scrub_state *s = &t->scrub;
    struct catalog *ranges = &s->listed;

    for (size_t i = 0; i < ranges->n; i++)
        if (!has_range(&s->marked, &ranges->v[i]) && !has_range(&s->losses.gaps, &ranges->v[i]) &&
            !has_range(&s->losses.damaged, &ranges->v[i]))
            await_check(t, &ranges->v[i]);
    catalog_done(&s->marked);
    s->marked = *ranges;
    *ranges = (struct catalog){ 0 };
}

static void plan_new_markers(const struct tier_scrub_state *s, const struct catalog *losses,
                             struct catalog *ret)
{
    for (size_t i = 0; i < losses->n && s->marked.n + ret->n < MARKERS_MAX; i++)
        if (!has_range(&s->marked, &losses->v[i]))
            add_range(ret, &losses->v[i]);
}

/* Followers would duplicate a repair that the leader can make. They ignore the markers of a copy. */
static bool needs_marker(const struct tier_partition *t, const struct remote_segment *damaged)
{
    struct loss_view v;

    if (t->is_copy || t->dispute.is_kept || !t->p->log)
        return true;
    v = tier_make_loss_view(t);
    return !can_replace(&v, damaged);
}

void tier_plan_markers(struct tier_partition *t, struct catalog *ret_new, struct catalog *ret_old)
{
    struct tier_scrub_state *s = &t->scrub;

    plan_new_markers(s, &s->unmarked, ret_new);
    catalog_done(&s->unmarked);
    if (!is_leader(t))
        return;
    plan_new_markers(s, &s->losses.gaps, ret_new);
    if (s->losses.damaged.n && needs_marker(t, s->losses.damaged.v))
        plan_new_markers(s, &s->losses.damaged, ret_new);
    if (s->unchecked.n || s->unread.n || t->core.wants_all || s->is_listed)
        return;
    for (size_t i = 0; i < s->marked.n; i++)
        if (!has_range(&s->losses.gaps, &s->marked.v[i]) && !has_range(&s->losses.damaged, &s->marked.v[i]))
            catalog_push(ret_old, &s->marked.v[i]);
}

void tier_reset_losses(struct tier_partition *t)
{
    struct tier_scrub_state *s = &t->scrub;

    tier_abandon_verification(t);
    losses_done(&s->losses);
    catalog_done(&s->unread);
    catalog_done(&s->unchecked);
    list_remove(&s->queued);
    s->due_ms = s->reupload_end = s->awaited_end = 0;
    s->is_listed = s->has_seen_gap = s->has_reported = s->owes_rewrite = false;
    for (size_t i = 0; is_leader(t) && i < s->marked.n; i++)
        await_check(t, &s->marked.v[i]);
}

void tier_scrub_state_done(struct tier_scrub_state *s)
{
    losses_done(&s->losses);
    catalog_done(&s->unread);
    catalog_done(&s->marked);
    catalog_done(&s->unchecked);
    catalog_done(&s->unmarked);
}
