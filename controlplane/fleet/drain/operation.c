#include "controlplane/fleet/drain/operation.h"

#include <stdio.h>

#include "common/clock.h"
#include "common/log.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/drain/move.h"
#include "controlplane/fleet/drain/target.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/fleet/strays.h"
#include "controlplane/fleet/transfer/transfer.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/reconcile/progress.h"
#include "controlplane/store/event.h"
#include "controlplane/store/temporary.h"

/* A member of the cluster's spec. */
#define LAST_TEMPORARY_ID "lastTemporaryBrokerId"
/* The cluster's state code during an unusual wait. */
#define DRAIN_WAITING "DrainWaiting"

#define STEP_EVACUATE "EVACUATE_BROKER_%d"
#define STEP_RELOCATE "RELOCATE_BROKER_%d"
#define STEP_RESTORE "RESTORE_BROKER_%d"
#define STEP_TRANSFER "MOVE_CONTROLLER_%d"

struct context {
    const struct act *act;
    struct store *store;
    struct cluster *cluster;
    struct operation *operation;
    json_t *state; /* the member PLAN_DRAIN of its plan */
    struct move move;
};

static int64_t silent_since_ms(void *ctx, const char *host)
{
    const struct node *n = store_node(ctx, str_of(host));

    return !n || n->session ? 0 : n->silent_since_ms;
}

static bool was_removed(void *ctx, const char *host)
{
    const struct node *n = store_node(ctx, str_of(host));

    return n && n->removed_ms;
}

static struct move_next decide(struct store *s, const struct cluster *c, const struct move *m)
{
    struct reconcile_view view = { .now_ms = clock_mono_ms(), .silent_since_ms = silent_since_ms,
                                   .removed = was_removed, .ctx = s };

    return move_decide(c, m, &view);
}

static json_t *list_steps(struct cluster *c, const char *node)
{
    json_t *steps = json_pack("[s]", "INITIALIZE_UPDATE"), *last = json_array();

    list_each(at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);

        if (strcmp(p->host, node) != 0)
            continue;
        if (p->kind == PROCESS_CONTROLLER) {
            json_array_append_new(last, json_sprintf(STEP_TRANSFER, p->node_id));
            continue;
        }
        json_array_append_new(steps, json_sprintf(STEP_EVACUATE, p->node_id));
        json_array_append_new(steps, json_sprintf(STEP_RELOCATE, p->node_id));
        json_array_append_new(steps, json_sprintf(STEP_RESTORE, p->node_id));
    }
    json_array_append_new(last, json_string(PLAN_STEP_FINALIZE));
    json_array_extend(steps, last);
    json_decref(last);
    return steps;
}

struct operation *drain_operation_begin(const struct act *a, struct cluster *c, const char *node,
                                        int64_t rate_bytes)
{
    struct operation *o = act_new_operation(a, c, DRAIN_OPERATION);

    json_object_set_new(o->plan, PLAN_DRAIN, json_pack("{s:s}", "node", node));
    json_object_set_new(o->plan, "rate", json_integer(rate_bytes));
    json_object_set_new(o->plan, "steps", list_steps(c, node));
    c->state = CLUSTER_UPDATING;
    store_put_cluster(a->store, c);
    act_set_step(a->store, c, "INITIALIZE_UPDATE");
    return o;
}

/* --- the effects of a phase, in the open transaction --- */

static void want_process(struct context *x, struct process *p, enum process_wanted wanted)
{
    if (p->wanted == wanted)
        return;
    p->wanted = wanted;
    p->seen = SEEN_STARTING; /* until its agent answers this revision */
    store_set_text(&p->reason, NULL);
    act_touch(x->store, p);
}

/* The process keeps its ID and its address, and starts with an empty volume. */
static void place_process(struct context *x, struct process *p, const char *host)
{
    act_touch(x->store, p); /* the previous node's list changes too */
    seats_move(x->store, x->act->config, p, host);
    store_set_text(&p->reason, NULL);
    p->wanted = WANTED_RUN;
    p->seen = SEEN_NOTHING;
    p->used_bytes = p->total_bytes = p->replicas = 0;
    act_touch(x->store, p);
}

static void want_rebalance(struct context *x, const struct process *drained, struct rebalance_options options)
{
    options.drain = drained ? json_pack("[i]", drained->node_id) : NULL;
    options.rate_bytes = json_integer_value(json_object_get(x->operation->plan, "rate"));
    json_object_set_new(x->state, "wish", json_integer(rebalance_want(x->store, x->cluster, &options)));
}

static void want_handover(struct context *x, struct process *from, const struct process *to)
{
    want_process(x, from, WANTED_RUN);
    want_rebalance(x, from, (struct rebalance_options){ .retire = true, .successor = to->node_id });
}

static void end_move(struct context *x)
{
    static const char *const members[] = { "process", "temporary", "wish", "attempts", "returning", "to" };

    if (x->move.temporary) {
        act_touch(x->store, x->move.temporary); /* so that its agent forgets it too */
        store_remove_process(x->store, x->move.temporary);
    }
    seats_end_reservation(x->store, x->move.process);
    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        json_object_del(x->state, members[i]);
}

static void apply_phase(struct context *x, enum move_phase phase)
{
    struct process *broker = x->move.process, *temporary = x->move.temporary;

    switch (phase) {
    case MOVE_EVACUATE:
        want_handover(x, broker, temporary);
        break;
    case MOVE_RESTORE:
        want_handover(x, temporary, broker);
        break;
    case MOVE_STOP:
    case MOVE_STOP_TEMPORARY:
        want_process(x, phase == MOVE_STOP ? broker : temporary, WANTED_STOPPED);
        break;
    case MOVE_UNREGISTER:
    case MOVE_UNREGISTER_TEMPORARY:
        want_rebalance(x, phase == MOVE_UNREGISTER ? broker : temporary,
                       (struct rebalance_options){ .unregister = true });
        break;
    case MOVE_DELETE:
    case MOVE_DELETE_TEMPORARY:
        want_process(x, phase == MOVE_DELETE ? broker : temporary, WANTED_GONE);
        break;
    case MOVE_START:
        if (broker->wanted == WANTED_GONE)
            place_process(x, broker,
                          x->move.returning && !was_removed(x->store, x->move.node) ? x->move.node
                                                                                    : temporary->host);
        break;
    case MOVE_TAKE_BACK:
        want_process(x, broker, WANTED_RUN);
        want_process(x, temporary, WANTED_RUN);
        want_rebalance(x, NULL, (struct rebalance_options){ .cancel = true });
        break;
    case MOVE_IDLE:
        end_move(x);
        break;
    case MOVE_TRANSFER:
    case MOVE_LAUNCH:
    case MOVE_PHASES:
        break;
    }
}

static char *name_step(enum move_phase phase, int32_t id)
{
    if (phase == MOVE_TRANSFER)
        return mem_printf(STEP_TRANSFER, id);
    if (phase <= MOVE_EVACUATE)
        return mem_printf(STEP_EVACUATE, id);
    return phase <= MOVE_START ? mem_printf(STEP_RELOCATE, id) : mem_printf(STEP_RESTORE, id);
}

/* A rollback stays at the step that failed. */
static void enter_phase(struct context *x, enum move_phase phase)
{
    OWNED_MEM char *step = NULL;

    if (phase != MOVE_IDLE && !json_object_get(x->state, "code"))
        step = name_step(phase, x->move.process->node_id);
    log_event(LOG_INFO, "drain_phase", "cluster=%s id=%d phase=%s", x->cluster->name,
              x->move.process->node_id, move_phase_name(phase));
    apply_phase(x, phase);
    json_object_set_new(x->state, "phase", json_string(move_phase_name(phase)));
    if (step)
        store_set_text(&x->operation->step, step);
    store_put_operation(x->store, x->operation);
}

/* The first failure is the one that is reported, unless data was lost afterwards. */
static void record_failure(struct context *x, const char *code, const char *reason)
{
    if (!code || (json_object_get(x->state, "code") && strcmp(code, "NodeRemoved") != 0))
        return;
    json_object_set_new(x->state, "code", json_string(code));
    json_object_set_new(x->state, "message", json_string(reason));
    store_put_event(x->store, x->cluster->arn, "CLUSTER_WAITS", json_pack("{s:s}", "code", "RollingBack"),
                    "The drain of node %s is ending early: %s.", x->move.node, reason);
}

/* --- actions, each one transaction --- */

/* `reason` NULL: the operation is not waiting for anything unusual. */
static err_t show_wait(struct context *x, const char *reason, struct why *reterr)
{
    const char *code = x->cluster->state_code, *shown = x->cluster->state_message;

    if (code && strcmp(code, DRAIN_WAITING) != 0 && strcmp(code, "NodeRemoved") != 0)
        return ERR_OK; /* the reconciler is waiting to replace another process */
    if (reason ? shown && strcmp(shown, reason) == 0 : !code)
        return ERR_OK;
    store_begin(x->store);
    act_set_state(x->store, x->cluster, reason ? DRAIN_WAITING : NULL, reason);
    return store_commit(x->store, reterr);
}

static err_t end_operation(struct context *x, const char *code, const char *reason, struct why *reterr)
{
    store_begin(x->store);
    return act_end_update(x->act, x->cluster, code ? OPERATION_FAILED : OPERATION_COMPLETE, code, reason,
                          reterr);
}

/* IDs are not reused soon, because Kafka keeps the dynamic configuration of an unregistered broker. */
static void add_temporary(struct context *x, struct placed *placed)
{
    json_int_t id = json_integer_value(json_object_get(x->cluster->spec, LAST_TEMPORARY_ID)) + 1;

    placed->node_id = broker_id_is_temporary((long)id) ? (int32_t)id : TEMPORARY_ID_FIRST;
    store_set_spec(x->cluster, LAST_TEMPORARY_ID, json_integer(placed->node_id));
    store_put_cluster(x->store, x->cluster);
    act_add_process(x->act, x->cluster, placed);
    json_object_set_new(x->state, "temporary", json_integer(placed->node_id));
}

/* A missing target is waited for briefly, because its agent may be reconnecting. */
static err_t begin_move(struct context *x, struct process *p, bool *ret_acted, struct why *reterr)
{
    struct placement placement = target_placement(x->act, x->cluster, x->move.node);
    OWNED_MEM struct placement_node *nodes = placement.nodes;
    struct placed placed;
    struct why reason;

    if (strays_are_unknown(x->store, &reason) || target_check_agents(x->store, x->cluster, &reason) ||
        target_choose(x->act, &placement, p, &placed, &reason)) {
        if (clock_mono_ms() - progress_at_ms(x->cluster) >= RECONCILE_QUIET_MS_MAX)
            return end_operation(x, "InsufficientCapacity", reason.text, reterr);
        *ret_acted = false;
        return show_wait(x, reason.text, reterr);
    }
    store_begin(x->store);
    x->move.process = p;
    json_object_set_new(x->state, "process", json_integer(p->node_id));
    json_object_set_new(x->state, "to", json_string(placed.host));
    seats_reserve(x->store, x->act->config, p, placed.host);
    if (p->kind == PROCESS_BROKER)
        add_temporary(x, &placed);
    else
        transfer_begin(x->store, p, placed.host);
    enter_phase(x, p->kind == PROCESS_BROKER ? MOVE_LAUNCH : MOVE_TRANSFER);
    return store_commit(x->store, reterr);
}

static bool can_take(struct context *x, const char *host, const struct process *p)
{
    return !was_removed(x->store, host) && seats_can_move(x->store, x->act->config, p, host);
}

/* The two brokers hold one broker's data between them, so the lost one joins the other if it can. */
static err_t replace_lost(struct context *x, const struct move_next *next, bool *ret_acted,
                          struct why *reterr)
{
    struct process *lost = next->process;
    const char *host = (lost == x->move.process ? x->move.temporary : x->move.process)->host;
    struct placement placement = act_placement(x->act, x->cluster);
    OWNED_MEM struct placement_node *nodes = placement.nodes;
    struct placement_node *to;
    struct why reason;

    if (!can_take(x, host, lost)) {
        if (!placement_choose(&placement, lost->zone, false, lost->node_id, &to, &reason)) {
            host = to->name;
        } else if (can_take(x, x->move.node, lost)) {
            host = x->move.node;
        } else {
            *ret_acted = false;
            return show_wait(x, reason.text, reterr);
        }
    }
    store_begin(x->store);
    record_failure(x, next->code, next->reason.text);
    place_process(x, lost, host);
    enter_phase(x, next->phase);
    return store_commit(x->store, reterr);
}

/* A transfer waits until its controller runs, and no other operation can restart the controller meanwhile. */
static err_t relaunch_controller(struct context *x, const struct process *p, struct why *reterr)
{
    struct why reason;

    if (clock_mono_ms() - p->progress.at_ms >= MOVE_RETRY_MS)
        return act_restart(x->act, p, reterr);
    (void)why(&reason, ERR_AGAIN, "controller %d on node %s has failed and will be restarted: %s", p->node_id,
              p->host, p->reason ? p->reason : "the reason is unknown");
    return show_wait(x, reason.text, reterr);
}

static err_t follow_transfer(struct context *x, bool *ret_acted, struct why *reterr)
{
    struct process *p = x->move.process;
    struct why reason = { "" };

    if (transfer_is_active(x->store, p, &reason)) {
        *ret_acted = false;
        if (!x->move.cancelled || json_object_get(x->state, "transferCancelled"))
            return p->wanted == WANTED_RUN && p->seen == SEEN_FAILED ? relaunch_controller(x, p, reterr)
                                                                     : show_wait(x, NULL, reterr);
        store_begin(x->store);
        transfer_cancel(x->store, p);
        json_object_set_new(x->state, "transferCancelled", json_true());
        store_put_operation(x->store, x->operation);
        return store_commit(x->store, reterr);
    }
    store_begin(x->store);
    if (strcmp(p->host, x->move.node) == 0)
        record_failure(x, x->move.cancelled ? "Cancelled" : "TransferFailed", reason.text);
    enter_phase(x, MOVE_IDLE);
    return store_commit(x->store, reterr);
}

static err_t change_phase(struct context *x, const struct move_next *next, struct why *reterr)
{
    store_begin(x->store);
    record_failure(x, next->code, next->reason.text);
    if (next->action == MOVE_RETURN)
        json_object_set_new(x->state, "returning", json_true());
    if (next->action == MOVE_REPEAT) {
        json_object_set_new(x->state, "attempts", json_integer(x->move.attempts + 1));
        store_put_event(x->store, x->cluster->arn, "CLUSTER_WAITS",
                        json_pack("{s:s}", "code", "DrainingAgain"), "%s; broker %d is being emptied again",
                        next->reason.text, x->move.process->node_id);
    }
    enter_phase(x, next->phase);
    return store_commit(x->store, reterr);
}

static err_t take_step(struct context *x, bool *ret_acted, struct why *reterr)
{
    struct move_next next;

    *ret_acted = true;
    x->move = move_read(x->cluster, x->operation);
    progress_look(x->cluster, x->operation, clock_mono_ms());
    if (x->move.phase == MOVE_TRANSFER && x->move.process)
        return follow_transfer(x, ret_acted, reterr);
    next = decide(x->store, x->cluster, &x->move);
    switch (next.action) {
    case MOVE_BEGIN:
        return begin_move(x, next.process, ret_acted, reterr);
    case MOVE_ENTER:
    case MOVE_REPEAT:
    case MOVE_RETURN:
        return change_phase(x, &next, reterr);
    case MOVE_REPLACE:
        return replace_lost(x, &next, ret_acted, reterr);
    case MOVE_RELAUNCH:
        return act_restart(x->act, next.process, reterr);
    case MOVE_END:
        if (x->move.code)
            return end_operation(x, x->move.code, x->move.message, reterr);
        return end_operation(x, next.code, next.code ? next.reason.text : NULL, reterr);
    case MOVE_WAIT:
        break;
    }
    *ret_acted = false;
    return show_wait(x, next.is_unusual ? next.reason.text : NULL, reterr);
}

err_t drain_operation_advance(const struct act *a, struct cluster *c, struct operation *o, struct why *reterr)
{
    struct context x = { a, a->store, c, o, json_object_get(o->plan, PLAN_DRAIN), { 0 } };
    bool acted = true;
    err_t e = ERR_OK;

    while (!e && acted && o->state <= OPERATION_IN_PROGRESS)
        e = take_step(&x, &acted, reterr);
    return e;
}

const struct process *drain_operation_describe(struct store *s, const struct cluster *c,
                                               const struct operation *o, const char **ret_to,
                                               struct why *ret)
{
    struct move m = move_read(c, o);
    struct why activity = { "" };

    *ret_to = json_string_value(json_object_get(json_object_get(o->plan, PLAN_DRAIN), "to"));
    if (c->state_message)
        (void)why(&activity, ERR_AGAIN, "%s", c->state_message);
    else if (m.phase != MOVE_TRANSFER || !m.process)
        activity = decide(s, c, &m).reason;
    else if (!transfer_is_active(s, m.process, &activity) && strcmp(m.process->host, m.node) != 0)
        (void)why(&activity, ERR_AGAIN, "controller %d has moved to node %s", m.process->node_id,
                  m.process->host);
    (void)why(ret, ERR_AGAIN, "cluster %s: %s%s", c->name, m.code ? "rolling back: " : "",
              *activity.text ? activity.text : "starting the next step");
    return m.process;
}
