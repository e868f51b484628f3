#include "controlplane/fleet/drain/move.h"

#include <stdarg.h>
#include <stdio.h>

#include "controlplane/reconcile/plan.h"
#include "controlplane/reconcile/progress.h"
#include "controlplane/reconcile/wish.h"

struct situation {
    const struct cluster *cluster;
    const struct move *move;
    const struct reconcile_view *view;
    int64_t quiet_ms; /* since the last progress */
};

const char *move_phase_name(enum move_phase phase)
{
    static const char *const names[MOVE_PHASES] = {
        "idle", "transfer", "launch", "evacuate", "stop", "unregister", "delete", "start", "takeBack",
        "restore", "stopTemporary", "unregisterTemporary", "deleteTemporary",
    };

    return names[phase];
}

static struct process *find_process(const struct cluster *c, const json_t *id)
{
    for (struct list *at = c->processes.next; id && at != &c->processes; at = at->next) {
        struct process *p = list_item(at, struct process, node);

        if (p->node_id == json_integer_value(id))
            return p;
    }
    return NULL;
}

struct move move_read(const struct cluster *c, const struct operation *o)
{
    const json_t *state = json_object_get(o->plan, PLAN_DRAIN);
    const char *phase = json_string_value(json_object_get(state, "phase"));
    struct move m = {
        .node = json_string_value(json_object_get(state, "node")),
        .process = find_process(c, json_object_get(state, "process")),
        .temporary = find_process(c, json_object_get(state, "temporary")),
        .wish = json_integer_value(json_object_get(state, "wish")),
        .attempts = (int)json_integer_value(json_object_get(state, "attempts")),
        .returning = json_is_true(json_object_get(state, "returning")),
        .code = json_string_value(json_object_get(state, "code")),
        .message = json_string_value(json_object_get(state, "message")),
        .cancelled = json_is_true(json_object_get(o->plan, "cancel")),
    };

    for (int i = 0; phase && i < MOVE_PHASES; i++)
        if (strcmp(phase, move_phase_name((enum move_phase)i)) == 0)
            m.phase = (enum move_phase)i;
    return m;
}

struct process *move_first_on(const struct cluster *c, const char *node)
{
    struct process *controller = NULL;

    for (struct list *at = c->processes.next; at != &c->processes; at = at->next) {
        struct process *p = list_item(at, struct process, node);

        if (p->seen == SEEN_GONE || strcmp(p->host, node) != 0)
            continue;
        if (p->kind == PROCESS_BROKER)
            return p;
        if (!controller)
            controller = p;
    }
    return controller;
}

static struct move_next explain(struct move_next next, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static struct move_next explain(struct move_next next, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(next.reason.text, sizeof(next.reason.text), format, arguments);
    va_end(arguments);
    return next;
}

static struct move_next enter_phase(enum move_phase phase)
{
    return (struct move_next){ .action = MOVE_ENTER, .phase = phase };
}

static bool is_removed(const struct situation *x, const char *node)
{
    return x->view->removed(x->view->ctx, node);
}

static bool is_disconnected(const struct situation *x, const struct process *p)
{
    int64_t since_ms = x->view->silent_since_ms(x->view->ctx, p->host);

    return since_ms && x->view->now_ms - since_ms >= RECONCILE_SILENT_MS;
}

static struct move_next wait_for_process(const struct situation *x, const struct process *p)
{
    static const char *const goals[] = { [WANTED_RUN] = "start", [WANTED_GONE] = "be deleted",
                                         [WANTED_STOPPED] = "stop" };
    const char *kind = store_process_kind_name(p->kind);

    if (is_disconnected(x, p))
        return explain((struct move_next){ .is_unusual = true },
                       "waiting for the disconnected agent of node %s, which hosts %s %d", p->host, kind,
                       p->node_id);
    if (p->seen == SEEN_FAILED)
        return explain((struct move_next){ .is_unusual = true }, "%s %d on node %s has failed: %s", kind,
                       p->node_id, p->host, p->reason ? p->reason : "the reason is unknown");
    return explain((struct move_next){ 0 }, "waiting for %s %d on node %s to %s%s%s", kind, p->node_id,
                   p->host, goals[p->wanted], p->reason ? ": " : "", p->reason ? p->reason : "");
}

/* A rebalance that depends on a broker that is down reports only the symptom. */
static struct move_next wait_for_wish(const struct situation *x, const char *activity)
{
    const struct process *pair[] = { x->move->temporary, x->move->process };
    const char *reason;

    for (size_t i = 0; i < ARRAY_LEN(pair); i++)
        if (pair[i]->wanted == WANTED_RUN && (pair[i]->seen == SEEN_FAILED || is_disconnected(x, pair[i])))
            return wait_for_process(x, pair[i]);
    (void)rebalance_state_of(x->cluster, x->move->wish, &reason);
    return explain((struct move_next){ 0 }, "%s: %s", activity, reason);
}

/* Turns a wait into `instead` when it has lasted too long. */
static struct move_next bound_wait(const struct situation *x, struct move_next wait, struct move_next instead)
{
    int64_t limit_ms = RECONCILE_LAUNCH_MS_MAX;

    for (struct list *at = x->cluster->processes.next; at != &x->cluster->processes; at = at->next)
        if (is_disconnected(x, list_item(at, struct process, node)))
            limit_ms = RECONCILE_AWAY_MS_MAX;
    if (x->quiet_ms < limit_ms)
        return wait;
    instead.code = "NoProgress";
    return explain(instead, "no progress for %lld s (%s)", (long long)(x->quiet_ms / 1000), wait.reason.text);
}

static struct move_next fail_with(struct move_next next, const char *code, const char *reason)
{
    next.code = code;
    return explain(next, "%s", reason);
}

static struct move_next fail_cancelled(struct move_next next)
{
    return fail_with(next, "Cancelled", "the operation was cancelled");
}

static struct move_next decide_idle(const struct situation *x)
{
    struct move_next end = { .action = MOVE_END };
    struct process *next = move_first_on(x->cluster, x->move->node);

    if (x->move->code || !next)
        return end;
    if (x->move->cancelled)
        return fail_cancelled(end);
    if (is_removed(x, x->move->node))
        return fail_with(end, "NodeRemoved", "the node was removed");
    for (struct list *at = x->cluster->processes.next; at != &x->cluster->processes; at = at->next) {
        const struct process *p = list_item(at, struct process, node);

        if (p->seen != SEEN_RUNNING || is_disconnected(x, p))
            return bound_wait(x, wait_for_process(x, p), end);
    }
    return explain((struct move_next){ .action = MOVE_BEGIN, .process = next },
                   "choosing a node for %s %d", store_process_kind_name(next->kind), next->node_id);
}

static struct move_next decide_launch(const struct situation *x)
{
    const struct process *temporary = x->move->temporary;
    struct move_next wait = wait_for_process(x, temporary);

    if (temporary->seen == SEEN_RUNNING)
        return enter_phase(MOVE_EVACUATE);
    if (temporary->seen == SEEN_FAILED)
        return fail_with(enter_phase(MOVE_RESTORE), "LaunchFailed", wait.reason.text);
    return bound_wait(x, wait, enter_phase(MOVE_RESTORE));
}

/* MOVE_EVACUATE and MOVE_UNREGISTER. */
static struct move_next decide_emptying(const struct situation *x, enum move_phase then, const char *activity)
{
    const char *reason;

    switch (rebalance_state_of(x->cluster, x->move->wish, &reason)) {
    case REBALANCE_DONE:
        return enter_phase(then);
    case REBALANCE_CANCELLED:
        return fail_with(enter_phase(MOVE_TAKE_BACK), "Cancelled", "the rebalance was cancelled");
    case REBALANCE_FAILED:
        if (x->move->attempts + 1 >= MOVE_ATTEMPTS_MAX)
            return fail_with(enter_phase(MOVE_TAKE_BACK), "DrainFailed", reason);
        return explain((struct move_next){ .action = MOVE_REPEAT, .phase = MOVE_EVACUATE }, "%s", reason);
    case REBALANCE_WAITING:
    case REBALANCE_MOVING:
        break;
    }
    return bound_wait(x, wait_for_wish(x, activity), enter_phase(MOVE_TAKE_BACK));
}

static struct move_next decide_start(const struct situation *x)
{
    const struct process *p = x->move->process;
    struct move_next wait = wait_for_process(x, p), back = { .action = MOVE_RETURN, .phase = MOVE_EVACUATE };

    if (p->seen == SEEN_RUNNING)
        return enter_phase(MOVE_RESTORE);
    if (x->move->code || is_removed(x, x->move->node) || is_disconnected(x, p))
        return wait;
    if (p->seen == SEEN_FAILED)
        return fail_with(back, "LaunchFailed", wait.reason.text);
    return bound_wait(x, wait, back);
}

static bool is_retry_due(const struct situation *x, const struct progress *progress)
{
    return x->view->now_ms - progress->at_ms >= MOVE_RETRY_MS;
}

/* MOVE_RESTORE and MOVE_UNREGISTER_TEMPORARY. */
static struct move_next decide_restoring(const struct situation *x, enum move_phase then,
                                         const char *activity)
{
    const char *reason;
    enum rebalance_state state = rebalance_state_of(x->cluster, x->move->wish, &reason);

    if (state == REBALANCE_DONE)
        return enter_phase(then);
    if (state == REBALANCE_WAITING || state == REBALANCE_MOVING)
        return wait_for_wish(x, activity);
    /* A stopped temporary broker that has a replica after all must not stay down. */
    if (x->move->phase == MOVE_UNREGISTER_TEMPORARY || is_retry_due(x, &x->cluster->progress))
        return enter_phase(MOVE_RESTORE);
    return explain((struct move_next){ .is_unusual = true }, "%s did not finish and will be retried: %s",
                   activity, reason);
}

static struct move_next await_state(const struct situation *x, const struct process *p, enum move_phase then)
{
    return p->seen == plan_rests_as(p) ? enter_phase(then) : wait_for_process(x, p);
}

static struct move_next decide_phase(const struct situation *x)
{
    const struct move *m = x->move;
    struct move_next next;

    switch (m->phase) {
    case MOVE_LAUNCH:
        return decide_launch(x);
    case MOVE_EVACUATE:
        return decide_emptying(x, MOVE_STOP, "moving replicas to the temporary broker");
    case MOVE_STOP:
        next = await_state(x, m->process, MOVE_UNREGISTER);
        return next.action == MOVE_WAIT ? bound_wait(x, next, enter_phase(MOVE_TAKE_BACK)) : next;
    case MOVE_UNREGISTER:
        return decide_emptying(x, MOVE_DELETE, "verifying that the broker is empty");
    case MOVE_DELETE:
        return await_state(x, m->process, MOVE_START);
    case MOVE_START:
        return decide_start(x);
    case MOVE_TAKE_BACK:
        if (rebalance_under_way(x->cluster))
            return wait_for_wish(x, "cancelling the reassignments in progress");
        return enter_phase(MOVE_RESTORE);
    case MOVE_RESTORE:
        return decide_restoring(x, MOVE_STOP_TEMPORARY, "moving replicas back from the temporary broker");
    case MOVE_STOP_TEMPORARY:
        return await_state(x, m->temporary, MOVE_UNREGISTER_TEMPORARY);
    case MOVE_UNREGISTER_TEMPORARY:
        return decide_restoring(x, MOVE_DELETE_TEMPORARY, "verifying that the temporary broker is empty");
    case MOVE_DELETE_TEMPORARY:
        if (is_removed(x, m->temporary->host))
            return enter_phase(MOVE_IDLE);
        return await_state(x, m->temporary, MOVE_IDLE);
    case MOVE_IDLE:
    case MOVE_TRANSFER:
    case MOVE_PHASES:
        break;
    }
    return decide_idle(x);
}

/* Returns the broker whose node was removed and that is still needed. */
static struct process *find_lost(const struct situation *x)
{
    const struct move *m = x->move;

    if (m->phase != MOVE_DELETE_TEMPORARY && is_removed(x, m->temporary->host))
        return m->temporary;
    return is_removed(x, m->process->host) ? m->process : NULL;
}

static struct move_next decide_lost(const struct situation *x, struct process *lost)
{
    enum move_phase phase = x->move->phase;
    struct move_next next = { .action = MOVE_REPLACE, .process = lost, .phase = phase };

    if (lost->wanted == WANTED_GONE) /* it was empty */
        return enter_phase(MOVE_START);
    next.code = "NodeRemoved";
    if (phase != MOVE_DELETE && phase != MOVE_START && phase != MOVE_DELETE_TEMPORARY)
        next.phase = MOVE_TAKE_BACK;
    return explain(next, "node %s was removed, and the data that only broker %d held there is lost",
                   lost->host, lost->node_id);
}

struct move_next move_decide(const struct cluster *c, const struct move *m, const struct reconcile_view *v)
{
    struct situation x = { c, m, v, v->now_ms - progress_at_ms(c) };
    struct process *pair[] = { m->process, m->temporary }, *lost;
    struct move_next next;

    if (!m->process || !m->temporary)
        return decide_idle(&x);
    lost = find_lost(&x);
    if (lost)
        return decide_lost(&x, lost);
    /* After a restore, the broker may turn out to be running again (controlplane/fleet/strays.h). */
    if (m->phase >= MOVE_STOP && m->phase <= MOVE_DELETE && m->process->wanted == WANTED_RUN)
        return enter_phase(MOVE_START);
    if (m->cancelled && !m->code && m->phase < MOVE_DELETE)
        return fail_cancelled(enter_phase(m->phase == MOVE_LAUNCH ? MOVE_RESTORE : MOVE_TAKE_BACK));
    next = decide_phase(&x);
    if (next.action != MOVE_WAIT || m->phase < MOVE_DELETE)
        return next;
    for (size_t i = 0; i < ARRAY_LEN(pair); i++)
        if (pair[i]->wanted == WANTED_RUN && pair[i]->seen == SEEN_FAILED &&
            is_retry_due(&x, &pair[i]->progress))
            return (struct move_next){ .action = MOVE_RELAUNCH, .process = pair[i], .reason = next.reason };
    return next;
}
