#include "controlplane/fleet/nodes/node_foresee.h"

#include "common/clock.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/foresee_internal.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/fleet/nodes/node_guard.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/store/node_state.h"
#include "controlplane/store/tasks.h"

static void add_step(struct foresight *f, const char *cluster, const char *action, const char *kind,
                     int32_t id, const char *node, const char *zone)
{
    json_array_append_new(f->steps,
                          json_pack("{s:s, s:s, s:s, s:i, s:s, s:s}", "clusterName", cluster, "action",
                                    action, "process", kind, "id", id, "node", node, "zone", zone));
    if (strcmp(kind, "broker") == 0 && !plan_names(f->brokers, id))
        json_array_append_new(f->brokers, json_integer(id));
}

/* Adds a step for each process of the kind whose desired state is `from`. */
static void add_steps(struct store *s, const struct node *n, enum process_kind kind, enum process_wanted from,
                      struct foresight *f)
{
    size_t before = json_array_size(f->steps);

    list_each (in, store_clusters(s)) {
        struct cluster *c = list_item(in, struct cluster, node);

        list_each (at, &c->processes) {
            const struct process *p = list_item(at, struct process, node);

            if (node_guard_hosts(n->name, p) && p->kind == kind && p->wanted == from)
                add_step(f, c->name, from == WANTED_RUN ? "stop" : "start", store_process_kind_name(kind),
                         p->node_id, n->name, n->zone);
        }
    }
    if (json_array_size(f->steps) > before)
        f->seconds += FORESEE_RESTART_S;
}

static void foresee_maintenance(struct store *before, const struct node *n, bool entering,
                                struct foresight *f)
{
    enum process_wanted from = entering ? WANTED_RUN : WANTED_STOPPED;

    add_steps(before, n, entering ? PROCESS_BROKER : PROCESS_CONTROLLER, from, f);
    add_steps(before, n, entering ? PROCESS_CONTROLLER : PROCESS_BROKER, from, f);
    if (!json_array_size(f->steps))
        return;
    if (entering)
        foresee_risk(f, FORESEE_LOW,
                     "Until the maintenance ends, the node's clusters have less redundancy and cannot be "
                     "updated.");
    else
        f->unknown = true; /* how much the brokers have missed */
    if (!node_guard_is_present(store_node(before, str_of(n->name)), clock_mono_ms()))
        foresee_risk(f, FORESEE_MEDIUM,
                     "The agent of node %s is not connected; the operation will wait for it.", n->name);
}

static bool has_broker_at_node_address(struct store *s, const struct node *n)
{
    list_each (in, store_clusters(s)) {
        struct cluster *c = list_item(in, struct cluster, node);

        list_each (at, &c->processes) {
            const struct process *p = list_item(at, struct process, node);
            struct seat seat;

            if (p->kind == PROCESS_BROKER && node_guard_hosts(n->name, p) && seats_find(s, p, &seat) &&
                seat.ports)
                return true;
        }
    }
    return false;
}

static void foresee_drain(struct store *fork, const struct node *n, struct foresight *f)
{
    json_t *drain = drain_describe(fork, n), *move;
    size_t i;

    json_array_foreach (json_object_get(drain, "moves"), i, move) {
        const char *kind = json_string_value(json_object_get(move, "process"));
        const json_t *bytes = json_object_get(move, "bytes");
        bool broker = strcmp(kind, "broker") == 0;

        add_step(f, json_string_value(json_object_get(move, "clusterName")), "relocate", kind,
                 (int32_t)json_integer_value(json_object_get(move, "id")),
                 json_string_value(json_object_get(move, "to")), n->zone);
        f->unknown |= broker && !bytes;
        f->bytes += json_integer_value(bytes) * (broker ? 2 : 1);
        f->seconds += broker ? 2 * (FORESEE_LAUNCH_S + FORESEE_REMOVE_S) : FORESEE_LAUNCH_S;
    }
    f->seconds += (double)f->bytes / (double)FORESEE_RATE;
    if (json_array_size(f->steps))
        foresee_risk(f, FORESEE_LOW,
                     "Node %s is cordoned. Its volumes are deleted after their data has been copied to the "
                     "nodes shown. A cluster cannot be updated while it is being drained.",
                     n->name);
    if (has_broker_at_node_address(fork, n))
        foresee_risk(f, FORESEE_MEDIUM,
                     "The moved brokers get the addresses of their new nodes. Running clients follow them. "
                     "Unless your bootstrap strings consist of the brokers' DNS names, update them "
                     "afterwards from `klamm bootstrap`.");
    json_decref(drain);
}

static void foresee_tasks(struct store *s, const struct node *n, struct foresight *f)
{
    for (const struct task *t = store_first_task_on(s, n->name); t; t = t->next_on_host) {
        OWNED_MEM char *name = store_describe_task(t, t->owner->name);

        foresee_risk(f, FORESEE_LOW,
                     "%s %s moves to another node as soon as one can run it, and pauses for a few seconds.",
                     t->owner->kind->title, name);
    }
}

void node_foresee(struct store *before, struct store *fork, struct foresight *ret)
{
    list_each (at, store_nodes(fork)) {
        const struct node *n = list_item(at, struct node, node);
        struct node_state old = node_state_get(before, n->name), now = node_state_get(fork, n->name);

        if (now.maintenance != old.maintenance && now.maintenance != NODE_MAINTENANCE_NONE)
            foresee_maintenance(before, n, now.maintenance == NODE_MAINTENANCE_ENTERING, ret);
        if (now.drain == NODE_DRAIN_RUNNING && old.drain != NODE_DRAIN_RUNNING)
            foresee_drain(fork, n, ret);
        if ((now.drain == NODE_DRAIN_RUNNING && old.drain != now.drain) ||
            (now.maintenance == NODE_MAINTENANCE_ENTERING && old.maintenance != now.maintenance))
            foresee_tasks(fork, n, ret);
    }
}
