#include "controlplane/fleet/replicators/hosts.h"

#include "api/agent/replicators.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/capacity/replicator_memory.h"
#include "controlplane/fleet/network/vpcs.h"
#include "controlplane/fleet/nodes/asking.h"
#include "controlplane/placement/replicator_placement.h"
#include "controlplane/store/node_state.h"

enum {
    RECENT_SILENCE_MS = 300000, /* a longer silence says nothing about klammd's own network */
    CHECK_MS = 900,
    STALL_MS = 4000, /* between two checks: klammd was paused, and has not read the reports yet */
};

struct host_agent {
    bool runs_replicators;
    int64_t received_revision;
};

void hosts_done(struct hosts *h)
{
    struct slice name;
    size_t at = 0;
    void *agent;

    while (map_next(&h->agents, &at, &name, &agent))
        mem_free(agent);
    map_done(&h->agents);
}

void hosts_take_poll(struct hosts *h, const struct node *n, const json_t *poll)
{
    struct host_agent *agent = map_get_str(&h->agents, str_of(n->name));

    if (!agent) {
        agent = mem_new(struct host_agent);
        (void)map_set(&h->agents, n->name, strlen(n->name), agent);
    }
    agent->runs_replicators = json_is_true(json_object_get(poll, AGENT_REPLICATORS));
    /* After a restore, an agent can hold a higher revision that this store never issued. */
    if (json_integer_value(json_object_get(poll, "revision")) == n->revision)
        agent->received_revision = n->revision;
}

bool hosts_has_received(const struct hosts *h, const char *name, int64_t revision)
{
    const struct host_agent *agent = name ? map_get_str(&h->agents, str_of(name)) : NULL;

    return agent && agent->received_revision >= revision;
}

enum lifecycle_host hosts_classify(const struct hosts *h, const char *name)
{
    const struct node *n = name ? store_node(h->store, str_of(name)) : NULL;
    const struct host_agent *agent;
    struct node_state state;

    if (!n || n->removed_ms)
        return name ? HOST_REMOVED : HOST_NONE;
    agent = map_get_str(&h->agents, str_of(name));
    if (agent && !agent->runs_replicators)
        return HOST_INCAPABLE;
    state = node_state_get(h->store, name);
    if (state.drain != NODE_DRAIN_NONE)
        return HOST_DRAINING;
    return state.maintenance == NODE_MAINTENANCE_ENTERING || state.maintenance == NODE_MAINTENANCE_ACTIVE
               ? HOST_IN_MAINTENANCE
               : HOST_IN_SERVICE;
}

int64_t hosts_measure_silence(const struct hosts *h, const char *name, int64_t now_ms)
{
    const struct node *n = name ? store_node(h->store, str_of(name)) : NULL;

    if (!n || !n->expected_ms)
        return 0;
    return now_ms - (n->reported_ms > n->expected_ms ? n->reported_ms : n->expected_ms);
}

void hosts_check_contact(struct hosts *h, int64_t now_ms)
{
    int64_t elapsed_ms = now_ms - h->checked_ms;
    unsigned reachable = 0, silent = 0;

    if (elapsed_ms < CHECK_MS)
        return;
    h->checked_ms = now_ms;
    list_each(link, store_nodes(h->store)) {
        const struct node *n = list_item(link, struct node, node);

        if (n->heard && asking_can_reach(n))
            reachable++;
        else if (!n->removed_ms && now_ms - n->silent_since_ms < RECENT_SILENCE_MS)
            silent += !node_state_in_maintenance(h->store, n->name);
    }
    if (elapsed_ms > STALL_MS || lifecycle_is_cut_off(reachable, silent))
        h->cut_off_ms = now_ms;
}

/* --- choosing --- */

static bool is_in_target_zone(const struct hosts *h, const struct replicator *r, const char *zone)
{
    const json_t *vpc = json_object_get(store_replicator_side(r, REPLICATOR_TARGET), "vpcConfig");
    const json_t *ids = json_object_get(vpc, "subnetIds");
    struct vpc_subnet subnet;

    for (size_t i = 0; i < json_array_size(ids); i++)
        if (vpcs_find_subnet(h->store, h->config, json_string_value(json_array_get(ids, i)), &subnet) &&
            strcmp(subnet.zone, zone) == 0)
            return true;
    return false;
}

static const char *find_exclusion(const struct hosts *h, const struct replicator *r, const char *name)
{
    const struct host_agent *agent = map_get_str(&h->agents, str_of(name));
    const char *closed = node_state_closed_reason(h->store, name);

    if (closed)
        return closed;
    if (!agent || !asking_can_reach(store_node(h->store, str_of(name))))
        return "not connected";
    if (!agent->runs_replicators)
        return "without klamm-replicator (install it, or upgrade the agent)";
    return r->host && strcmp(r->host, name) == 0 ? "the node that it must leave" : NULL;
}

static unsigned count_replicators(struct store *s, const char *name)
{
    unsigned n = 0;

    list_each(link, store_replicators(s)) {
        const char *host = list_item(link, struct replicator, node)->host;

        n += host && strcmp(host, name) == 0;
    }
    return n;
}

err_t hosts_choose(const struct hosts *h, const struct replicator *r, const char **ret, struct why *reterr)
{
    unsigned n;
    OWNED_MEM struct placement_node *nodes = capacity_nodes(h->store, h->config, NULL, &n);
    OWNED_MEM struct replicator_candidate *candidates = mem_resize_array(NULL, n + 1, sizeof(*candidates));
    size_t chosen;
    err_t e;

    for (unsigned i = 0; i < n; i++)
        candidates[i] = (struct replicator_candidate){
            .name = nodes[i].name,
            .excluded = find_exclusion(h, r, nodes[i].name),
            .is_preferred = is_in_target_zone(h, r, nodes[i].zone),
            .replicators = count_replicators(h->store, nodes[i].name),
            .free_bytes = nodes[i].has.memory_bytes - nodes[i].taken.memory_bytes,
        };
    e = replicator_placement_choose(candidates, n, REPLICATOR_MEMORY_BYTES, &chosen, reterr);
    if (!e)
        *ret = candidates[chosen].name;
    return e;
}
