/* A member's next step to its target: Kafka's order of giving up, being free, getting. */
#include "broker/group/streams/streams_beat.h"

#include "common/invariant.h"

/* What changes for the member. */
struct difference {
    struct task_sets keep, revoke, add;
    bool unreleased; /* some of its target others still have */
};

static bool has_task(const struct streams_member *m, enum task_kind kind, const struct task *t)
{
    return tasks_find(&m->now.assigned.of[kind], t->subtopology, t->partition) ||
           tasks_find(&m->now.revoking.of[kind], t->subtopology, t->partition);
}

/* An active task is free when nobody has it as such; and a process has any task but once. */
static bool is_free(const struct streams_beat *b, enum task_kind kind, const struct task *t)
{
    const struct streams_member *m;

    for (size_t at = 0; (m = streams_member_next(b->k, &at));) {
        bool same_process = str_eq(m->info.process_id, b->info.process_id);

        if ((kind == TASKS_ACTIVE || same_process) && has_task(m, TASKS_ACTIVE, t))
            return false;
        if (same_process && (has_task(m, TASKS_STANDBY, t) || has_task(m, TASKS_WARMUP, t)))
            return false;
    }
    return true;
}

/* The free ones of `wanted`, with the epoch that gives them. */
static struct tasks take_free(struct streams_beat *b, enum task_kind kind, struct tasks wanted,
                              bool *ret_unreleased)
{
    struct tasks ret = { .v = wanted.v };

    for (int32_t i = 0; i < wanted.n; i++) {
        if (!is_free(b, kind, &wanted.v[i])) {
            *ret_unreleased = true;
            continue;
        }
        ret.v[ret.n] = wanted.v[i];
        ret.v[ret.n++].epoch = kind == TASKS_ACTIVE ? b->assignment_epoch : 0;
    }
    return ret;
}

static struct difference differ(struct streams_beat *b)
{
    struct arena *a = b->call->arena;
    struct difference d = { 0 };

    for (int k = 0; k < TASK_KINDS; k++) {
        const struct tasks *had = &b->now.assigned.of[k], *target = &b->target.of[k];

        d.keep.of[k] = tasks_and(a, had, target);
        d.revoke.of[k] = tasks_minus(a, had, target);
        d.add.of[k] = take_free(b, (enum task_kind)k, tasks_minus(a, target, had), &d.unreleased);
    }
    return d;
}

static void advance(struct streams_beat *b, int32_t epoch)
{
    struct difference d = differ(b);
    struct streams_progress next = { .previous_epoch = b->now.epoch, .assigned = d.keep };

    if (task_sets_size(&d.revoke) && (!b->owned || task_sets_meet(b->owned, &d.revoke))) {
        next.state = STREAMS_UNREVOKED;
        next.epoch = epoch;
        next.revoking = d.revoke;
    } else {
        next.state = d.unreleased ? STREAMS_UNRELEASED : STREAMS_STABLE;
        next.epoch = b->assignment_epoch;
        for (int k = 0; k < TASK_KINDS; k++)
            next.assigned.of[k] = tasks_or(b->call->arena, &d.keep.of[k], &d.add.of[k]);
    }
    INVARIANT(!task_sets_meet(&next.assigned, &next.revoking));
    INVARIANT(next.state == STREAMS_UNREVOKED || !task_sets_size(&next.revoking)); /* M2 */
    b->now = next;
}

static bool same_progress(const struct streams_progress *x, const struct streams_progress *y)
{
    return x->state == y->state && x->epoch == y->epoch && x->previous_epoch == y->previous_epoch &&
           task_sets_same(&x->assigned, &y->assigned) && task_sets_same(&x->revoking, &y->revoking);
}

struct refusal streams_beat_reconcile(struct streams_beat *b)
{
    struct streams_progress before = b->now;

    switch (b->now.state) {
    case STREAMS_STABLE:
        if (b->now.epoch != b->assignment_epoch)
            advance(b, b->now.epoch);
        break;
    case STREAMS_UNREVOKED:
        if (b->owned && !task_sets_meet(b->owned, &b->now.revoking))
            advance(b, share_epoch_after(b->now.epoch));
        break;
    case STREAMS_UNRELEASED:
        advance(b, b->now.epoch);
        break;
    case STREAMS_UNKNOWN:
        if (!b->owned || task_sets_size(b->owned))
            return refusal(KF_ERR_FENCED_MEMBER_EPOCH,
                           "The member's state was written by a newer broker version. "
                           "The member must abandon all its tasks and rejoin.");
        advance(b, b->assignment_epoch);
        break;
    }
    b->moved = !same_progress(&before, &b->now);
    if (b->moved)
        streams_put_progress(b->s->out, b->group_id, b->member_id, &b->now);
    return refusal(KF_ERR_NONE, NULL);
}
