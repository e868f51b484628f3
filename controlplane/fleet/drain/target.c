#include "controlplane/fleet/drain/target.h"

#include "common/clock.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/transfer/transfer.h"

/* An agent has no open poll request for a moment after each response. */
enum { POLL_GAP_MS = 3000 };

static const char lacks_two_volumes[] = "short of the storage for two logical volumes";

const char *target_agent_problem(const struct node *n)
{
    if (!n || n->removed_ms)
        return "removed";
    if (!n->heard || (!n->session && clock_mono_ms() - n->silent_since_ms >= POLL_GAP_MS))
        return "disconnected";
    /* Handovers (api/agent/rebalance.h) were introduced in the same release as transfers. */
    return transfer_is_supported(n) ? NULL : "running an agent that is too old for a drain";
}

err_t target_check_agents(struct store *s, const struct cluster *c, struct why *reterr)
{
    for (struct list *at = c->processes.next; at != &c->processes; at = at->next) {
        const struct process *p = list_item(at, struct process, node);
        const char *problem = target_agent_problem(store_node(s, str_of(p->host)));

        if (problem)
            return why(reterr, ERR_CONFLICT, "node %s, which hosts %s %d of cluster %s, is %s", p->host,
                       store_process_kind_name(p->kind), p->node_id, c->name, problem);
    }
    return ERR_OK;
}

struct placement target_placement(const struct act *a, const struct cluster *c, const char *source)
{
    struct placement placement = act_placement(a, c);

    for (unsigned i = 0; i < placement.nodes_n; i++) {
        struct placement_node *n = &placement.nodes[i];

        if (strcmp(n->name, source) == 0)
            n->closed = "the node to be drained";
        else if (!n->closed)
            n->closed = target_agent_problem(store_node(a->store, str_of(n->name)));
    }
    return placement;
}

static void close_small_volume_groups(struct store *s, struct placement *placement)
{
    for (unsigned i = 0; i < placement->nodes_n; i++) {
        struct placement_node *n = &placement->nodes[i];

        if (!n->closed && strcmp(store_node(s, str_of(n->name))->volumes, "lvm") == 0 &&
            n->has.storage_bytes - n->taken.storage_bytes < 2 * placement->broker.storage_bytes)
            n->closed = lacks_two_volumes;
    }
}

static err_t place_temporary(const struct act *a, struct placement *placement, const struct process *p,
                             struct placed *ret, struct why *reterr)
{
    struct placement one = *placement;
    struct placement_subnet subnet = act_get_subnet(a, p->subnet_id);
    err_t e;

    one.spare_blocks = 1; /* the broker will run beside the temporary one */
    one.subnets = &subnet;
    one.subnets_n = 1;
    one.controllers = 0;
    one.brokers = 1;
    one.last_id = p->node_id - 1; /* so that a refusal names this broker */
    one.broker.storage_bytes += p->used_bytes;
    close_small_volume_groups(a->store, placement);
    e = placement_new_cluster(&one, ret, reterr);
    for (unsigned i = 0; i < placement->nodes_n; i++) {
        struct placement_node *n = &placement->nodes[i];

        if (n->closed == lacks_two_volumes)
            n->closed = NULL;
        if (!e && n->name == ret->host)
            n->taken.storage_bytes -= p->used_bytes;
    }
    return e;
}

err_t target_choose(const struct act *a, struct placement *placement, const struct process *p,
                    struct placed *ret, struct why *reterr)
{
    struct placement_node *to = NULL;
    struct why reason;
    err_t e = encryption_check_new_volumes(a->store, a->config, p->cluster, a->now_ms, reterr);

    if (e)
        return e;
    for (unsigned i = 0; i < placement->nodes_n && encryption_of_process(p)->state == ENCRYPTED_YES; i++)
        if (!placement->nodes[i].closed && encryption_check_node(a->store, placement->nodes[i].name, NULL))
            placement->nodes[i].closed = "unable to encrypt the moved volume";
    placement_free_block(placement, p->host);
    e = p->kind == PROCESS_BROKER ? place_temporary(a, placement, p, ret, &reason)
                                  : placement_choose(placement, p->zone, true, p->node_id, &to, &reason);
    if (e)
        return why(reterr, ERR_CONFLICT, "cluster %s: %s", p->cluster->name, reason.text);
    if (to)
        *ret = (struct placed){ .controller = true, .node_id = p->node_id, .host = to->name };
    return ERR_OK;
}
