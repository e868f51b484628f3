/* The stored document has the members of drain_describe that do not change from moment to moment, and
 * `rate`. */
#include "controlplane/fleet/drain/drain.h"

#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/drain/move.h"
#include "controlplane/fleet/drain/operation.h"
#include "controlplane/fleet/drain/target.h"
#include "controlplane/fleet/transfer/transfer.h"
#include "controlplane/reconcile/wish.h"
#include "controlplane/store/node_state.h"
#include "controlplane/store/tasks.h"
#include "controlplane/store/temporary.h"

enum { AGAIN_MS = 500 };

static const char *const state_names[] = { "none", "running", "cancelling", "done", "cancelled", "failed" };

static json_t *find_document(struct store *s, const char *node)
{
    return store_document(s, DOCUMENT_DRAIN, node);
}

/* Takes over `document`. */
static void put_document(struct store *s, const char *node, json_t *document, enum drain_state state)
{
    json_object_set_new(document, "state", json_string(state_names[state]));
    store_put_document(s, DOCUMENT_DRAIN, node, document);
}

enum drain_state drain_state_of(struct store *s, const char *node)
{
    const char *name = json_get_text_or_empty(find_document(s, node), "state");

    for (size_t i = 0; i < ARRAY_LEN(state_names); i++)
        if (strcmp(name, state_names[i]) == 0)
            return (enum drain_state)i;
    return DRAIN_NONE;
}

static bool is_in_progress(enum drain_state state)
{
    return state == DRAIN_RUNNING || state == DRAIN_CANCELLING;
}

/* --- planning --- */

static json_t *describe_move(const struct process *p, const char *to)
{
    json_t *move = json_pack("{s:s, s:s, s:s, s:i, s:s, s:s, s:s}", "clusterArn", p->cluster->arn,
                             "clusterName", p->cluster->name, "process", store_process_kind_name(p->kind),
                             "id", p->node_id, "from", p->host, "to", to, "state", "pending");

    if (p->total_bytes)
        json_object_set_new(move, "bytes", json_integer(capacity_estimate_copy(p)));
    return move;
}

static err_t plan_moves(const struct act *a, struct cluster *c, const char *node, struct placement *placement,
                        json_t *moves, struct why *reterr)
{
    for (int kind = PROCESS_BROKER; kind >= PROCESS_CONTROLLER; kind--) {
        list_each(at, &c->processes) {
            const struct process *p = list_item(at, struct process, node);
            struct placed placed;
            err_t e;

            if ((int)p->kind != kind || strcmp(p->host, node) != 0 || process_is_temporary(p))
                continue;
            e = target_choose(a, placement, p, &placed, reterr);
            if (e)
                return e;
            json_array_append_new(moves, describe_move(p, placed.host));
        }
    }
    return ERR_OK;
}

static err_t check_cluster(struct store *s, const struct cluster *c, struct why *reterr)
{
    const struct process *p = node_state_process_in_maintenance(s, c);

    if (c->state == CLUSTER_FAILED)
        return why(reterr, ERR_CONFLICT, "cluster %s is FAILED and cannot be moved; delete it first",
                   c->name);
    if (p)
        return why(reterr, ERR_CONFLICT, "node %s, which hosts %s %d of cluster %s, is in maintenance",
                   p->host, store_process_kind_name(p->kind), p->node_id, c->name);
    return target_check_agents(s, c, reterr);
}

static err_t plan_clusters(const struct act *a, const char *node, json_t *moves, struct why *reterr)
{
    OWNED_MEM struct placement_node *earlier = NULL; /* with the moves of the clusters before this one */

    list_each(at, store_clusters(a->store)) {
        struct cluster *c = list_item(at, struct cluster, node);
        struct placement placement;
        err_t e;

        if (c->state == CLUSTER_DELETING || !move_first_on(c, node))
            continue;
        placement = target_placement(a, c, node);
        for (unsigned i = 0; earlier && i < placement.nodes_n; i++) {
            placement.nodes[i].taken = earlier[i].taken;
            placement.nodes[i].processes = earlier[i].processes;
            placement.nodes[i].free_blocks = earlier[i].free_blocks;
        }
        mem_free(earlier);
        earlier = placement.nodes;
        e = check_cluster(a->store, c, reterr);
        if (!e)
            e = plan_moves(a, c, node, &placement, moves, reterr);
        if (e)
            return e;
    }
    return ERR_OK;
}

err_t drain_plan(const struct act *a, const struct node *n, json_t **ret, struct why *reterr)
{
    json_t *moves;
    err_t e;

    if (n->removed_ms)
        return why(reterr, ERR_CONFLICT, "node %s was removed", n->name);
    if (is_in_progress(drain_state_of(a->store, n->name)))
        return why(reterr, ERR_CONFLICT, "node %s is already being drained", n->name);
    moves = json_array();
    e = plan_clusters(a, n->name, moves, reterr);
    if (e)
        json_decref(moves);
    else
        *ret = moves;
    return e;
}

/* --- starting and ending --- */

void drain_start(const struct act *a, const struct node *n, const json_t *moves, int64_t rate_bytes)
{
    put_document(a->store, n->name,
                 json_pack("{s:I, s:I, s:o}", "startedMs", (json_int_t)a->now_ms, "rate",
                           (json_int_t)rate_bytes, "moves", json_deep_copy(moves)),
                 DRAIN_RUNNING);
}

/* The cluster operation that the drain has started last, unless the drain has already seen it end. */
static struct operation *find_operation(struct store *s, const json_t *document)
{
    const char *arn = json_get_text_or_empty(document, "operationArn");

    return *arn ? store_operation(s, str_of(arn)) : NULL;
}

void drain_cancel(const struct act *a, const struct node *n)
{
    const json_t *document = find_document(a->store, n->name);
    struct operation *o = find_operation(a->store, document);

    if (drain_state_of(a->store, n->name) != DRAIN_RUNNING)
        return;
    if (o && o->state <= OPERATION_IN_PROGRESS) {
        json_object_set_new(o->plan, "cancel", json_true());
        store_put_operation(a->store, o);
    }
    put_document(a->store, n->name, json_deep_copy(document), DRAIN_CANCELLING);
}

/* Marks the moves that have happened. `moving` may be NULL. */
static void update_moves(struct store *s, json_t *document, const struct process *moving, const char *to)
{
    json_t *move;
    size_t i;

    json_array_foreach(json_object_get(document, "moves"), i, move) {
        const struct cluster *c = store_cluster(s, str_of(json_get_text_or_empty(move, "clusterArn")));
        OWNED_MEM char *id =
            mem_printf("%s/%s-%lld", c ? c->uuid : "", json_get_text_or_empty(move, "process"),
                       (long long)json_integer_value(json_object_get(move, "id")));
        const struct process *p = store_process(s, str_of(id));

        if (strcmp(json_get_text_or_empty(move, "state"), "done") == 0)
            continue;
        if (p && p == moving) {
            json_object_set_new(move, "state", json_string("moving"));
            json_object_set_new(move, "to", json_string(to));
        } else if (!p || strcmp(p->host, json_get_text_or_empty(move, "from")) != 0) {
            json_object_set_new(move, "state", json_string("done"));
            if (p)
                json_object_set_new(move, "to", json_string(p->host));
        }
    }
}

static err_t end_drain(const struct act *a, const char *node, enum drain_state state, const char *reason,
                       struct why *reterr)
{
    json_t *document = json_deep_copy(find_document(a->store, node));

    update_moves(a->store, document, NULL, NULL);
    json_object_del(document, "operationArn");
    json_object_set_new(document, "reason", json_string(reason));
    json_object_set_new(document, "endedMs", json_integer(a->now_ms));
    log_event(state == DRAIN_FAILED ? LOG_WARN : LOG_INFO, "drain_ended", "node=%s state=%s reason=\"%s\"",
              node, state_names[state], reason);
    store_begin(a->store);
    put_document(a->store, node, document, state);
    return store_commit(a->store, reterr);
}

/* --- one cluster after another --- */

/* A controller that another node's drain is copying here is not placed here yet. */
static bool uses_node(struct store *s, struct cluster *c, const char *node)
{
    list_each(at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);
        const char *other = p->kind == PROCESS_CONTROLLER ? transfer_other_node(s, p) : NULL;

        if (strcmp(p->host, node) == 0 || (other && strcmp(other, node) == 0))
            return true;
    }
    return false;
}

static bool is_busy(struct store *s, struct cluster *c, struct why *ret)
{
    const struct operation *o = store_active_operation(s, c);
    const struct process *p = node_state_process_in_maintenance(s, c);

    if (c->state != CLUSTER_ACTIVE || o)
        return why(ret, ERR_BUSY, "waiting for cluster %s, which is %s%s%s", c->name,
                   store_cluster_state_name(c->state), o ? ": " : "", o ? o->type : "");
    if (rebalance_under_way(c))
        return why(ret, ERR_BUSY, "waiting for the rebalance of cluster %s to finish", c->name);
    if (p)
        return why(ret, ERR_BUSY, "waiting for the maintenance of node %s, which cluster %s uses, to end",
                   p->host, c->name);
    return false;
}

/* Returns ERR_OK with the next cluster, ERR_NOT_FOUND if the node is empty, ERR_BUSY if all its clusters are
 * busy, or ERR_CONFLICT if one of them can never be moved. */
static err_t find_next_cluster(struct store *s, const char *node, struct cluster **ret, struct why *reterr)
{
    const struct task *t = store_first_task_on(s, node);
    err_t e = why(reterr, ERR_NOT_FOUND, "the node has no brokers or controllers");

    if (t)
        e = why(reterr, ERR_BUSY, "waiting for another node that can run %s %s", t->owner->kind->name,
                t->owner->name);
    list_each(at, store_clusters(s)) {
        *ret = list_item(at, struct cluster, node);
        if (!uses_node(s, *ret, node))
            continue;
        if ((*ret)->state == CLUSTER_FAILED)
            return check_cluster(s, *ret, reterr);
        if (!is_busy(s, *ret, reterr))
            return why(reterr, ERR_OK, "starting to move cluster %s", (*ret)->name);
        e = ERR_BUSY;
    }
    return e;
}

static err_t begin_cluster(const struct act *a, const char *node, struct cluster *c, struct why *reterr)
{
    json_t *document = json_deep_copy(find_document(a->store, node));
    struct operation *o;
    err_t e;

    store_begin(a->store);
    o = drain_operation_begin(a, c, node, json_integer_value(json_object_get(document, "rate")));
    update_moves(a->store, document, NULL, NULL);
    json_object_set_new(document, "operationArn", json_string(o->arn));
    put_document(a->store, node, document, DRAIN_RUNNING);
    e = store_commit(a->store, reterr);
    return e ? e : drain_operation_advance(a, c, o, reterr);
}

static err_t advance_node(const struct act *a, const struct node *n, struct why *reterr)
{
    struct operation *o = find_operation(a->store, find_document(a->store, n->name));
    struct cluster *c = o ? store_cluster(a->store, str_of(o->cluster_arn)) : NULL;
    struct why reason;
    err_t e = c ? drain_operation_advance(a, c, o, reterr) : ERR_OK;

    if (e || (c && o->state <= OPERATION_IN_PROGRESS))
        return e;
    if (c && c->state != CLUSTER_DELETING && o->state == OPERATION_FAILED) {
        (void)why(&reason, ERR_CONFLICT, "cluster %s: %s", c->name,
                  o->error_message ? o->error_message : o->error_code);
        return end_drain(a, n->name, strcmp(o->error_code, "Cancelled") == 0 ? DRAIN_CANCELLED : DRAIN_FAILED,
                         reason.text, reterr);
    }
    if (n->removed_ms)
        return end_drain(a, n->name, DRAIN_FAILED, "the node was removed", reterr);
    e = find_next_cluster(a->store, n->name, &c, &reason);
    if (e == ERR_NOT_FOUND)
        return end_drain(a, n->name, DRAIN_DONE, reason.text, reterr);
    if (drain_state_of(a->store, n->name) == DRAIN_CANCELLING ||
        (o && json_is_true(json_object_get(o->plan, "cancel"))))
        return end_drain(a, n->name, DRAIN_CANCELLED, "the drain was cancelled", reterr);
    if (e == ERR_CONFLICT)
        return end_drain(a, n->name, DRAIN_FAILED, reason.text, reterr);
    return e ? ERR_OK : begin_cluster(a, n->name, c, reterr);
}

err_t drain_advance(const struct act *a, const struct node *n, int64_t *ret_again_ms, struct why *reterr)
{
    *ret_again_ms = is_in_progress(drain_state_of(a->store, n->name)) ? AGAIN_MS : 0;
    return *ret_again_ms ? advance_node(a, n, reterr) : ERR_OK;
}

/* --- progress --- */

static void describe_activity(struct store *s, const char *node, json_t *document)
{
    const struct operation *o = find_operation(s, document);
    struct cluster *c = o ? store_cluster(s, str_of(o->cluster_arn)) : NULL;
    const struct process *moving = NULL;
    const char *to = NULL;
    struct why reason;

    if (c && o->state <= OPERATION_IN_PROGRESS) {
        moving = drain_operation_describe(s, c, o, &to, &reason);
        json_object_set_new(document, "step", json_string(o->step));
    } else {
        json_object_del(document, "operationArn");
        (void)find_next_cluster(s, node, &c, &reason);
    }
    update_moves(s, document, moving, to);
    json_object_set_new(document, "reason", json_string(reason.text));
}

json_t *drain_describe(struct store *s, const struct node *n)
{
    json_t *document = json_deep_copy(find_document(s, n->name)), *move;
    json_int_t done = 0;
    size_t i;

    if (!document)
        return NULL;
    if (is_in_progress(drain_state_of(s, n->name)))
        describe_activity(s, n->name, document);
    json_array_foreach(json_object_get(document, "moves"), i, move)
        done += strcmp(json_get_text_or_empty(move, "state"), "done") == 0;
    json_object_set_new(document, "movesTotal", json_integer((json_int_t)i));
    json_object_set_new(document, "movesDone", json_integer(done));
    json_object_del(document, "rate");
    return document;
}
