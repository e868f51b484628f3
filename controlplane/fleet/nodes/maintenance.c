#include "controlplane/fleet/nodes/maintenance.h"

#include "common/log.h"
#include "controlplane/fleet/nodes/node_guard.h"
#include "controlplane/store/node_state.h"
#include "controlplane/store/touch.h"

/* The first process of the node in each condition, or NULL. */
struct census {
    const struct process *to_stop[PROCESS_BROKER + 1], *stopping[PROCESS_BROKER + 1]; /* by kind */
    const struct process *starting, *failed;
    unsigned done, total;
};

static void note_first(const struct process **first, const struct process *p, bool applies)
{
    if (applies && !*first)
        *first = p;
}

static struct census take_census(struct store *s, const char *node)
{
    bool leaving = node_state_get(s, node).maintenance == NODE_MAINTENANCE_LEAVING;
    struct census census = { 0 };

    list_each (in, store_clusters(s)) {
        struct cluster *c = list_item(in, struct cluster, node);

        list_each (at, &c->processes) {
            const struct process *p = list_item(at, struct process, node);
            bool runs = p->wanted == WANTED_RUN;

            /* The processes of a failed cluster may never become ready. */
            if (!node_guard_hosts(node, p) || (leaving && c->state == CLUSTER_FAILED))
                continue;
            note_first(&census.to_stop[p->kind], p, runs);
            note_first(&census.stopping[p->kind], p, !runs && p->seen != SEEN_STOPPED);
            note_first(&census.starting, p, runs && p->seen != SEEN_RUNNING);
            note_first(&census.failed, p, runs && p->seen == SEEN_FAILED);
            census.total++;
            census.done += leaving ? p->seen == SEEN_RUNNING : !runs && p->seen == SEEN_STOPPED;
        }
    }
    return census;
}

static struct maintenance_next make_next(enum maintenance_step step, const struct process *p)
{
    return (struct maintenance_next){ step, p };
}

/* A broker needs the quorum to hand over its partitions, so the controllers stop last. */
static struct maintenance_next decide_entering(const struct census *c)
{
    if (c->to_stop[PROCESS_BROKER])
        return make_next(MAINTENANCE_STOP_BROKERS, NULL);
    if (c->stopping[PROCESS_BROKER])
        return make_next(MAINTENANCE_AWAIT_STOP, c->stopping[PROCESS_BROKER]);
    if (c->to_stop[PROCESS_CONTROLLER])
        return make_next(MAINTENANCE_STOP_CONTROLLERS, NULL);
    if (c->stopping[PROCESS_CONTROLLER])
        return make_next(MAINTENANCE_AWAIT_STOP, c->stopping[PROCESS_CONTROLLER]);
    return make_next(MAINTENANCE_ENTER, NULL);
}

struct maintenance_next maintenance_decide(struct store *s, const struct node *n)
{
    enum node_maintenance state = node_state_get(s, n->name).maintenance;
    struct census census;

    if (state == NODE_MAINTENANCE_NONE)
        return make_next(MAINTENANCE_IDLE, NULL);
    if (n->removed_ms)
        return make_next(MAINTENANCE_RELEASE, NULL);
    if (state == NODE_MAINTENANCE_ACTIVE)
        return make_next(MAINTENANCE_IDLE, NULL);
    census = take_census(s, n->name);
    if (state == NODE_MAINTENANCE_ENTERING)
        return decide_entering(&census);
    if (census.failed)
        return make_next(MAINTENANCE_FAIL, census.failed);
    return make_next(census.starting ? MAINTENANCE_AWAIT_START : MAINTENANCE_RESTORE, census.starting);
}

void maintenance_count(struct store *s, const char *node, unsigned *ret_done, unsigned *ret_total)
{
    struct census census = take_census(s, node);

    *ret_done = census.done;
    *ret_total = census.total;
}

const json_t *maintenance_record(struct store *s, const char *node)
{
    return store_document(s, DOCUMENT_MAINTENANCE, node);
}

/* Takes ownership of `members`. With `keep`, they are merged into the present record. */
static void put_record(struct store *s, const char *node, json_t *members, bool keep)
{
    if (keep)
        json_object_update_missing(members, store_document(s, DOCUMENT_MAINTENANCE, node));
    store_put_document(s, DOCUMENT_MAINTENANCE, node, members);
}

static void close_record(struct store *s, const char *node, const char *state, const char *reason,
                         int64_t now_ms)
{
    put_record(s, node,
               json_pack("{s:s, s:s, s:I}", "state", state, "reason", reason, "endedMs", (json_int_t)now_ms),
               true);
}

static void set_state(struct store *s, const char *node, enum node_maintenance maintenance)
{
    struct node_state state = node_state_get(s, node);

    state.maintenance = maintenance;
    node_state_put(s, node, state);
}

/* The process counts as starting until its agent reports on the new revision. */
static void change_processes(struct store *s, const char *node, enum process_kind kind,
                             enum process_wanted wanted)
{
    struct node *n = store_node(s, str_of(node));

    list_each (in, store_clusters(s)) {
        struct cluster *c = list_item(in, struct cluster, node);

        list_each (at, &c->processes) {
            struct process *p = list_item(at, struct process, node);

            if (!node_guard_hosts(node, p) || p->kind != kind || p->wanted == wanted)
                continue;
            p->wanted = wanted;
            p->seen = n->removed_ms ? SEEN_STOPPED : SEEN_STARTING;
            store_set_text(&p->reason, NULL);
            store_touch_process(s, p);
        }
    }
}

static void start_processes(struct store *s, const char *node)
{
    change_processes(s, node, PROCESS_CONTROLLER, WANTED_RUN);
    change_processes(s, node, PROCESS_BROKER, WANTED_RUN);
}

void maintenance_stop_processes(struct store *s, const char *node, enum process_kind kind)
{
    change_processes(s, node, kind, WANTED_STOPPED);
    maintenance_set_reason(s, node,
                           kind == PROCESS_BROKER ? "Moving leaders away and stopping the brokers."
                                                  : "Stopping the controllers.");
}

void maintenance_set_reason(struct store *s, const char *node, const char *reason)
{
    const char *before = json_string_value(json_object_get(maintenance_record(s, node), "reason"));
    json_t *members = before && strcmp(before, reason) == 0 ? NULL : json_pack("{s:s}", "reason", reason);

    if (members)
        put_record(s, node, members, true);
}

void maintenance_start(struct store *s, const char *node, const json_t *accepted, int64_t now_ms)
{
    OWNED_BUF names = { 0 };

    for (size_t i = 0; i < json_array_size(accepted); i++)
        buf_printf(&names, "%s%s", i ? ", " : " Accepted as unavailable: ",
                   json_string_value(json_array_get(accepted, i)));
    set_state(s, node, NODE_MAINTENANCE_ENTERING);
    put_record(s, node,
               json_pack("{s:s, s:s, s:s, s:o, s:I}", "action", "start", "state", "running", "reason",
                         "Checking that the node can be stopped.", "accepted",
                         accepted ? json_deep_copy(accepted) : json_array(), "startedMs", (json_int_t)now_ms),
               false);
    node_state_put_event(s, node, "NODE_MAINTENANCE_ENTERING", "Node %s is entering maintenance.%s%s", node,
                         buf_text(&names), names.n ? "." : "");
}

bool maintenance_is_by_agent(struct store *s, const char *node)
{
    enum node_maintenance state = node_state_get(s, node).maintenance;

    return (state == NODE_MAINTENANCE_ENTERING || state == NODE_MAINTENANCE_ACTIVE) &&
           json_is_true(json_object_get(maintenance_record(s, node), "byAgent"));
}

void maintenance_set_by_agent(struct store *s, const char *node, bool is_by_agent)
{
    if (is_by_agent != maintenance_is_by_agent(s, node))
        put_record(s, node, json_pack("{s:b}", "byAgent", is_by_agent), true);
}

void maintenance_enter(struct store *s, const char *node, int64_t now_ms)
{
    set_state(s, node, NODE_MAINTENANCE_ACTIVE);
    close_record(s, node, "done", "The node's brokers and controllers are stopped.", now_ms);
    node_state_put_event(s, node, "NODE_MAINTENANCE_ENTERED",
                         "Node %s is in maintenance. Its brokers and controllers are stopped.", node);
}

static bool is_being_undone(struct store *s, const char *node)
{
    return node_state_get(s, node).maintenance == NODE_MAINTENANCE_LEAVING &&
           json_is_true(json_object_get(maintenance_record(s, node), "cancelled"));
}

void maintenance_end(struct store *s, const char *node, int64_t now_ms)
{
    enum node_maintenance state = node_state_get(s, node).maintenance;
    const char *reason = "Starting the node's brokers and controllers.";

    if (state == NODE_MAINTENANCE_ENTERING) {
        struct census census = take_census(s, node);

        node_state_put_event(s, node, "NODE_MAINTENANCE_CANCELLED",
                             "The start of the maintenance of node %s was cancelled.", node);
        if (!census.done && !census.stopping[PROCESS_BROKER] && !census.stopping[PROCESS_CONTROLLER]) {
            set_state(s, node, NODE_MAINTENANCE_NONE);
            close_record(s, node, "cancelled", "Nothing had been stopped yet.", now_ms);
            return;
        }
        put_record(s, node, json_pack("{s:b, s:s}", "cancelled", true, "reason", reason), true);
    } else if (state == NODE_MAINTENANCE_ACTIVE || is_being_undone(s, node)) {
        put_record(s, node,
                   json_pack("{s:s, s:s, s:s, s:I}", "action", "end", "state", "running", "reason", reason,
                             "startedMs", (json_int_t)now_ms),
                   false);
        node_state_put_event(s, node, "NODE_MAINTENANCE_LEAVING", "Node %s is leaving maintenance.", node);
    } else {
        return;
    }
    set_state(s, node, NODE_MAINTENANCE_LEAVING);
    start_processes(s, node);
}

void maintenance_cancel(struct store *s, const char *node, int64_t now_ms)
{
    enum node_maintenance state = node_state_get(s, node).maintenance;

    if (state == NODE_MAINTENANCE_ENTERING)
        maintenance_end(s, node, now_ms);
    if (state != NODE_MAINTENANCE_LEAVING || is_being_undone(s, node))
        return;
    set_state(s, node, NODE_MAINTENANCE_NONE);
    close_record(s, node, "cancelled", "The node is in service, but may not be in sync yet.", now_ms);
    node_state_put_event(s, node, "NODE_MAINTENANCE_CANCELLED",
                         "Node %s was returned to service without waiting until it is in sync.", node);
}

void maintenance_end_outdated(struct store *s, const char *node, int64_t now_ms)
{
    enum node_maintenance state = node_state_get(s, node).maintenance;

    if (state != NODE_MAINTENANCE_ENTERING && state != NODE_MAINTENANCE_ACTIVE)
        return;
    log_event(LOG_WARN, "maintenance_outdated",
              "node=%s reason=\"the maintenance ended after the backup was taken\"", node);
    maintenance_end(s, node, now_ms);
}

void maintenance_finish(struct store *s, const char *node, const char *failure, int64_t now_ms)
{
    bool cancelled = json_is_true(json_object_get(maintenance_record(s, node), "cancelled"));

    set_state(s, node, NODE_MAINTENANCE_NONE);
    if (failure) {
        close_record(s, node, "failed", failure, now_ms);
        node_state_put_event(s, node, "NODE_MAINTENANCE_FAILED",
                             "Node %s has left maintenance, but has not recovered. %s", node, failure);
        return;
    }
    close_record(s, node, cancelled ? "cancelled" : "done",
                 "The node's brokers and controllers are running and in sync.", now_ms);
    node_state_put_event(s, node, "NODE_MAINTENANCE_ENDED", "Node %s is back in service.", node);
}

void maintenance_release(struct store *s, const char *node, int64_t now_ms)
{
    if (!node_state_in_maintenance(s, node))
        return;
    set_state(s, node, NODE_MAINTENANCE_NONE);
    close_record(s, node, "failed", "The node was removed.", now_ms);
    start_processes(s, node);
}
