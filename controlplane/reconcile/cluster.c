#include "controlplane/reconcile/cluster.h"

#include "controlplane/reconcile/plan.h"
#include "controlplane/reconcile/progress.h"
#include "controlplane/reconcile/wish.h"

static struct reconcile_next act(enum reconcile_action action, const struct process *p)
{
    return (struct reconcile_next){ .action = action, .process = p };
}

/* The first process that is not seen as asked. */
static const struct process *first_not(const struct cluster *c, enum process_seen seen)
{
    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p->seen != seen)
            return p;
    }
    return NULL;
}

static const struct process *first_failed(const struct cluster *c)
{
    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p->seen == SEEN_FAILED)
            return p;
    }
    return NULL;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* The one of those not seen as asked whose agent has been away for longest; NULL when all are there. */
static const struct process *longest_silent(const struct cluster *c, enum process_seen seen,
                                            const struct reconcile_view *v, int64_t *ret_since_ms)
{
    const struct process *silent = NULL;

    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);
        bool there = p->seen == (p->wanted == WANTED_RUN ? seen : plan_rests_as(p));
        int64_t since = there ? 0 : v->silent_since_ms(v->ctx, p->host);

        if (!since || (silent && since >= *ret_since_ms))
            continue;
        silent = p;
        *ret_since_ms = since;
    }
    return silent;
}

/* Nothing can be done but wait for agents: says so when it takes long, and when it is over. */
static struct reconcile_next wait_for(const struct cluster *c, enum process_seen seen,
                                      const struct reconcile_view *v)
{
    bool said = c->state_code && strcmp(c->state_code, RECONCILE_WAITING) == 0;
    int64_t since = 0;
    const struct process *silent = longest_silent(c, seen, v, &since);
    struct reconcile_next nothing = { .action = RECONCILE_NOTHING };

    if (silent && v->now_ms - since >= RECONCILE_SILENT_MS)
        return said ? nothing : act(RECONCILE_SAY, silent);
    if (said)
        return act(RECONCILE_UNSAY, NULL);
    if (silent)
        nothing.again_ms = since + RECONCILE_SILENT_MS - v->now_ms;
    return nothing;
}

/* The first process whose node was removed and of which more is expected. */
static const struct process *first_lost(const struct cluster *c, const struct reconcile_view *v)
{
    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p->seen != plan_rests_as(p) && v->removed(v->ctx, p->host))
            return p;
    }
    return NULL;
}

static bool others_run(const struct cluster *c, const struct process *controller)
{
    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p != controller && p->kind == PROCESS_CONTROLLER && p->seen != SEEN_RUNNING)
            return false;
    }
    return true;
}

static struct reconcile_next replace(const struct cluster *c, const struct process *lost,
                                     const struct reconcile_view *v)
{
    if (lost->kind == PROCESS_CONTROLLER && !others_run(c, lost))
        return wait_for(c, SEEN_RUNNING, v);
    return act(RECONCILE_REPLACE, lost);
}

static int64_t quiet_ms(const struct cluster *c, const struct reconcile_view *v)
{
    return v->now_ms - later(progress_at_ms(c), v->since_ms);
}

static struct reconcile_next act_because(enum reconcile_action action, const struct process *p,
                                         enum reconcile_cause cause, int64_t quiet)
{
    return (struct reconcile_next){ .action = action, .process = p, .cause = cause, .quiet_ms = quiet };
}

static void look_within(struct reconcile_next *next, int64_t ms)
{
    if (next->action == RECONCILE_NOTHING && (!next->again_ms || next->again_ms > ms))
        next->again_ms = ms;
}

static struct reconcile_next creating(const struct cluster *c, const struct reconcile_view *v)
{
    const struct process *failed = first_failed(c), *slow = first_not(c, SEEN_RUNNING);
    const struct process *lost = first_lost(c, v);
    int64_t quiet = quiet_ms(c, v);
    struct reconcile_next next;

    if (list_empty(&c->processes))
        return act_because(RECONCILE_PLACE, NULL, CAUSE_QUIET, quiet);
    if (lost)
        return replace(c, lost, v);
    if (failed)
        return act(RECONCILE_FAIL, failed);
    if (!slow)
        return act(RECONCILE_ACTIVATE, NULL);
    if (quiet >= RECONCILE_LAUNCH_MS_MAX)
        return act_because(RECONCILE_FAIL, slow, CAUSE_QUIET, quiet);
    next = wait_for(c, SEEN_RUNNING, v);
    look_within(&next, RECONCILE_LAUNCH_MS_MAX - quiet);
    return next;
}

static const struct process *first_ahead(const struct cluster *c)
{
    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p->ahead)
            return p;
    }
    return NULL;
}

/* One at a time: the one that restarts is not seen running until it is there again. */
static struct reconcile_next active(const struct cluster *c, const struct reconcile_view *v)
{
    const struct process *lost = first_lost(c, v), *ahead = first_ahead(c);

    if (lost)
        return act(RECONCILE_HEAL, lost);
    if (ahead && !first_not(c, SEEN_RUNNING))
        return act(RECONCILE_RESTART, ahead);
    return act(RECONCILE_NOTHING, NULL);
}

static struct reconcile_next healing(const struct cluster *c, const struct reconcile_view *v)
{
    const struct process *lost = first_lost(c, v);

    if (lost)
        return replace(c, lost, v);
    return first_not(c, SEEN_RUNNING) ? wait_for(c, SEEN_RUNNING, v) : act(RECONCILE_ACTIVATE, NULL);
}

/* --- updates that end before they are done --- */

static bool can_undo(const struct operation *o)
{
    return !plan_is_undone(o) && (json_object_get(o->plan, "undo") || json_object_get(o->plan, "count"));
}

static struct reconcile_next take_back(const struct cluster *c, const struct operation *o,
                                       const struct process *p, enum reconcile_cause cause, int64_t quiet)
{
    bool undoes = can_undo(o) && !plan_is_irreversible(c, o);

    return act_because(undoes ? RECONCILE_UNDO : RECONCILE_ABORT, p, cause, quiet);
}

/* Somebody wants its end, and that was not heeded yet. */
static bool is_cancelled(const struct operation *o)
{
    return json_is_true(json_object_get(o->plan, "cancel")) && !plan_is_undone(o) && !plan_gives_up(o);
}

static struct reconcile_next cancelled(const struct cluster *c, const struct operation *o)
{
    if (json_object_get(o->plan, "remove"))
        return act_because(RECONCILE_STAY, NULL, CAUSE_CANCELLED, 0);
    return take_back(c, o, NULL, CAUSE_CANCELLED, 0);
}

static bool starts_without_a_word(const struct cluster *c)
{
    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p->seen == SEEN_STARTING && !p->reason)
            return true;
    }
    return false;
}

/* How long nothing need come further, before the update ends. */
static int64_t patience_ms(const struct cluster *c, const struct reconcile_view *v)
{
    int64_t since;

    if (longest_silent(c, SEEN_RUNNING, v, &since))
        return RECONCILE_AWAY_MS_MAX;
    if (rebalance_under_way(c) || starts_without_a_word(c))
        return RECONCILE_LAUNCH_MS_MAX;
    return plan_to_force(c, v->operation) ? RECONCILE_UNDO_MS_MAX : RECONCILE_QUIET_MS_MAX;
}

/* Nothing comes further at `p`, or (NULL) with what moves. */
static struct reconcile_next overdue(const struct cluster *c, const struct process *p,
                                     const struct reconcile_view *v)
{
    const struct process *force = plan_to_force(c, v->operation);
    int64_t since, quiet = quiet_ms(c, v);

    if (!p && rebalance_under_way(c) && !json_is_true(json_object_get(c->rebalance, "cancel")))
        return act(RECONCILE_UNWISH, NULL);
    if (json_object_get(v->operation->plan, "remove") && !plan_gives_up(v->operation))
        return act_because(RECONCILE_STAY, p, CAUSE_QUIET, quiet);
    if (force && !longest_silent(c, SEEN_RUNNING, v, &since))
        return act(RECONCILE_FORCE, force);
    return take_back(c, v->operation, p, CAUSE_QUIET, quiet);
}

/* Volumes that go are waited for, as in a deletion: the cluster has forgotten these brokers. */
static bool removes_volumes(const struct cluster *c)
{
    for (struct list *n = c->processes.next; n != &c->processes; n = n->next)
        if (list_item(n, struct process, node)->wanted == WANTED_GONE)
            return true;
    return false;
}

static struct reconcile_next wait_in_update(const struct cluster *c, const struct process *p,
                                            const struct reconcile_view *v)
{
    int64_t left = patience_ms(c, v) - quiet_ms(c, v), since;
    struct reconcile_next next;

    if (removes_volumes(c))
        return wait_for(c, SEEN_RUNNING, v);
    if (left <= 0)
        return overdue(c, p, v);
    next = wait_for(c, SEEN_RUNNING, v);
    look_within(&next, left);
    if (longest_silent(c, SEEN_RUNNING, v, &since)) /* that an agent has come is no event */
        look_within(&next, RECONCILE_SILENT_MS);
    return next;
}

/* Its agent says what it waits for, and the cluster's state does not say it yet. */
static bool is_news(const struct cluster *c, const struct process *p)
{
    bool silent = c->state_code && strcmp(c->state_code, RECONCILE_WAITING) == 0;

    return p && p->seen != SEEN_RUNNING && p->reason && !silent &&
           (!c->state_message || !strstr(c->state_message, p->reason));
}

/* A node drain takes its own steps, also for the broker that it is moving and for the temporary broker. Other
 * processes whose node was removed are replaced here. */
static struct reconcile_next draining(const struct cluster *c, const json_t *drain,
                                      const struct reconcile_view *v)
{
    json_int_t temporary = json_integer_value(json_object_get(drain, "temporary"));
    json_int_t moved = temporary ? json_integer_value(json_object_get(drain, "process")) : 0;

    for (struct list *n = c->processes.next; n != &c->processes; n = n->next) {
        const struct process *p = list_item(n, struct process, node);

        if (p->node_id != temporary && p->node_id != moved && p->wanted == WANTED_RUN &&
            v->removed(v->ctx, p->host))
            return replace(c, p, v);
    }
    return act(RECONCILE_NOTHING, NULL);
}

static struct reconcile_next updating(const struct cluster *c, const struct reconcile_view *v)
{
    const struct process *lost = first_lost(c, v);
    struct plan_next next;

    if (v->operation && json_object_get(v->operation->plan, PLAN_DRAIN))
        return draining(c, json_object_get(v->operation->plan, PLAN_DRAIN), v);
    if (lost && lost->wanted != WANTED_RUN) /* it held nothing, and nobody will say that it is gone */
        return act(RECONCILE_WRITE_OFF, lost);
    if (!v->operation) /* a store that was mended by hand */
        return act(RECONCILE_FINISH, NULL);
    if (is_cancelled(v->operation))
        return cancelled(c, v->operation);
    if (lost) /* without a place for it the cluster heals when the update is over */
        return quiet_ms(c, v) >= RECONCILE_AWAY_MS_MAX ? overdue(c, lost, v) : replace(c, lost, v);
    next = plan_next(c, v->operation);
    switch (next.action) {
    case PLAN_WAIT:
        if (is_news(c, next.process))
            return act(RECONCILE_TELL, next.process);
        break;
    case PLAN_ADD:
        return act(RECONCILE_ADD, NULL);
    case PLAN_TOUCH:
        return act(RECONCILE_TOUCH, next.process);
    case PLAN_FAILED:
        return take_back(c, v->operation, next.process, CAUSE_FAILED, 0);
    case PLAN_PROVE:
        if (quiet_ms(c, v) < RECONCILE_QUIET_MS_MAX)
            return act(RECONCILE_PROVE, next.process);
        break;
    case PLAN_MOVE:
        return act(RECONCILE_MOVE, NULL);
    case PLAN_STOP:
        return act(RECONCILE_STOP, NULL);
    case PLAN_RETURN:
        return act(RECONCILE_RETURN, NULL);
    case PLAN_REMOVE:
        return act(RECONCILE_REMOVE, NULL);
    case PLAN_FORGET:
        return act(RECONCILE_DEREGISTER, NULL);
    case PLAN_RAISE:
        return act(RECONCILE_RAISE, NULL);
    case PLAN_CANNOT:
        return act(RECONCILE_GIVE_UP, NULL);
    case PLAN_DONE:
        return act(RECONCILE_FINISH, NULL);
    }
    return wait_in_update(c, next.process, v);
}

static struct reconcile_next deleting(const struct cluster *c, const struct reconcile_view *v)
{
    const struct process *lost = first_lost(c, v);

    for (struct list *n = c->processes.next; n != &c->processes; n = n->next)
        if (list_item(n, struct process, node)->wanted != WANTED_GONE)
            return act(RECONCILE_TOMBSTONE, NULL);
    if (lost)
        return act(RECONCILE_WRITE_OFF, lost);
    return first_not(c, SEEN_GONE) ? wait_for(c, SEEN_GONE, v) : act(RECONCILE_FORGET, NULL);
}

struct reconcile_next reconcile_cluster(const struct cluster *c, const struct reconcile_view *v)
{
    switch (c->state) {
    case CLUSTER_CREATING:
        return creating(c, v);
    case CLUSTER_ACTIVE:
        return active(c, v);
    case CLUSTER_HEALING:
        return healing(c, v);
    case CLUSTER_UPDATING:
    case CLUSTER_REBOOTING:
        return updating(c, v);
    case CLUSTER_DELETING:
        return deleting(c, v);
    case CLUSTER_FAILED:
    case CLUSTER_STATES:
        break;
    }
    return act(RECONCILE_NOTHING, NULL);
}

bool reconcile_accepts(const struct process *p, int64_t revision, enum process_seen seen)
{
    if (revision != p->revision || p->seen == SEEN_GONE)
        return false;
    return seen != SEEN_GONE || p->wanted == WANTED_GONE;
}
