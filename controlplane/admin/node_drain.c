/* The API operations that start and cancel the drain of a node (docs/guides/maintenance.md). */
#include "controlplane/admin/nodes.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/nodes/etcd_guard.h"
#include "controlplane/fleet/nodes/node_drain.h"
#include "controlplane/fleet/nodes/node_guard.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/store/node_state.h"

static void refuse_during_maintenance(struct call *c, const struct node *n)
{
    if (node_state_in_maintenance(c->store, n->name))
        call_conflict(c, "nodeName",
                      "Node %s is in maintenance. End the maintenance before you drain the node.", n->name);
    list_each (at, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(at, struct cluster, node);
        const struct process *p = node_state_process_in_maintenance(c->store, cluster);

        if (p && !call_refused(c) && node_guard_covers(n->name, cluster))
            call_conflict(c, "nodeName",
                          "Node %s shares cluster %s with node %s, which is in maintenance. End that "
                          "maintenance first.",
                          n->name, cluster->name, p->host);
    }
}

static void warn_about_etcd(struct call *c, const char *node)
{
    const char *url = etcd_guard_find_endpoint(c->store, &c->config->etcd, node);

    if (url && c->answer)
        json_object_set_new(c->answer, "warning",
                            json_sprintf("The machine also runs the etcd member %s, which a drain does not "
                                         "move. Check `klammd etcd status` before you shut it down, and then "
                                         "run `klammd etcd replace-member`.",
                                         url));
}

void rest_klamm_drain_node(struct call *c)
{
    const struct node *n = rest_find_node(c, false);
    const json_t *rate = json_object_get(c->body, "rateMiB");
    struct act a = { c->store, c->config, c->now_ms };
    enum node_drain state;
    json_auto_t *moves = NULL;
    struct why reason;

    if (!n)
        return;
    rest_refuse_other_members(c, "rateMiB");
    if (rate && (json_integer_value(rate) < 1 || json_integer_value(rate) > REBALANCE_RATE_MIB_MAX))
        call_bad(c, "rateMiB", "rateMiB: must be an integer from 1 to %d.", REBALANCE_RATE_MIB_MAX);
    if (drain_state_of(c->store, n->name) == DRAIN_CANCELLING)
        call_conflict(c, "nodeName",
                      "The previous drain of node %s is being cancelled. Retry when it has ended.", n->name);
    if (call_refused(c))
        return;
    state = node_state_get(c->store, n->name).drain;
    if (state != NODE_DRAIN_NONE) {
        rest_klamm_describe_node(c);
        return;
    }
    refuse_during_maintenance(c, n);
    if (!call_refused(c) && drain_plan(&a, n, &moves, &reason))
        call_conflict(c, "nodeName", "%s", reason.text);
    if (call_refused(c))
        return;
    store_begin(c->store);
    node_drain_start(&a, n, moves, json_integer_value(rate) << 20);
    rest_commit_node(c);
    warn_about_etcd(c, n->name);
}

void rest_klamm_cancel_node_drain(struct call *c)
{
    const struct node *n = rest_find_node(c, false);

    if (!n)
        return;
    store_begin(c->store);
    drain_cancel(&(struct act){ c->store, c->config, c->now_ms }, n);
    rest_commit_node(c);
}
