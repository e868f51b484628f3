#include "controlplane/fleet/tasks/hosts.h"

#include <stdio.h>

#include "api/agent/messages.h"
#include "common/json.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/network/vpcs.h"
#include "controlplane/fleet/nodes/asking.h"
#include "controlplane/placement/task_placement.h"
#include "controlplane/store/node_state.h"

enum {
    RECENT_SILENCE_MS = 300000, /* a longer silence says nothing about klammd's own network */
    CHECK_MS = 900,
    STALL_MS = 4000, /* between two checks: klammd was paused, and has not read the reports yet */
};

struct host_agent {
    uint64_t kinds; /* that it runs: a bit for each entry of task_kinds */
    int64_t received_revision;
    char address[AGENT_FACT_MAX]; /* "" until it has reported */
};

static uint64_t get_bit(const struct task_kind *kind)
{
    return UINT64_C(1) << (kind - task_kinds);
}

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
    agent->kinds = 0;
    task_kinds_each(kind)
        agent->kinds |= json_get_bool(poll, kind->plural) ? get_bit(kind) : 0;
    /* After a restore, an agent can hold a higher revision that this store never issued. */
    if (json_integer_value(json_object_get(poll, "revision")) == n->revision)
        agent->received_revision = n->revision;
}

void hosts_take_report(struct hosts *h, const struct node *n, const json_t *report)
{
    struct host_agent *agent = map_get_str(&h->agents, str_of(n->name));
    const char *address = json_get_text_or_empty(json_object_get(report, "node"), "address");

    if (agent && *address)
        (void)snprintf(agent->address, sizeof(agent->address), "%s", address);
}

bool hosts_has_received(const struct hosts *h, const char *name, int64_t revision)
{
    const struct host_agent *agent = name ? map_get_str(&h->agents, str_of(name)) : NULL;

    return agent && agent->received_revision >= revision;
}

enum lifecycle_host hosts_classify(const struct hosts *h, const struct task *t)
{
    const char *name = t->host;
    const struct node *n = name ? store_node(h->store, str_of(name)) : NULL;
    const struct host_agent *agent;
    struct node_state state;

    if (!n || n->removed_ms)
        return name ? HOST_REMOVED : HOST_NONE;
    agent = map_get_str(&h->agents, str_of(name));
    if (agent && !(agent->kinds & get_bit(t->owner->kind)))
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

/* --- ports --- */

static bool is_brokers_port(const struct config *config, int port)
{
    return config->network == CONFIG_HOST && port >= config->ports_first && port <= config->ports_last;
}

/* Nodes on one machine share an address, so the ports are unique for each address. The search starts at a
 * varying port, because a process that is stopping, or a foreign one, may hold a port that seems free.
 * Returns 0 if there is none. */
static int find_free_port(const struct hosts *h, const char *address)
{
    bool is_taken[HOSTS_PORTS] = { false };

    list_each(link, store_owners(h->store)) {
        const struct task_owner *o = list_item(link, struct task_owner, node);

        for (int i = 0; i < o->tasks_n; i++) {
            int offset = o->tasks[i]->port - HOSTS_PORT_FIRST;

            if (offset >= 0 && offset < HOSTS_PORTS && str_is(str_of(o->tasks[i]->address), address))
                is_taken[offset] = true;
        }
    }
    for (int i = 0; i < HOSTS_PORTS; i++) {
        int offset = (int)((store_revision(h->store) + i) % HOSTS_PORTS);

        if (!is_taken[offset] && !is_brokers_port(h->config, HOSTS_PORT_FIRST + offset))
            return HOSTS_PORT_FIRST + offset;
    }
    return 0;
}

struct task_seat hosts_renew_seat(const struct hosts *h, const struct task *t)
{
    const struct host_agent *agent = t->address ? map_get_str(&h->agents, str_of(t->host)) : NULL;
    int port = 0;

    if (agent && *agent->address &&
        (strcmp(agent->address, t->address) != 0 || is_brokers_port(h->config, t->port)))
        port = find_free_port(h, agent->address);
    return (struct task_seat){ t->host, port ? agent->address : t->address, port ? port : t->port };
}

/* --- choosing --- */

static bool is_preferred_zone(const struct hosts *h, const struct task_owner *o, const char *zone)
{
    const json_t *ids = json_object_get(json_array_get(o->networks, 0), "subnetIds");
    struct vpc_subnet subnet;

    for (size_t i = 0; i < json_array_size(ids); i++)
        if (vpcs_find_subnet(h->store, h->config, json_string_value(json_array_get(ids, i)), &subnet) &&
            strcmp(subnet.zone, zone) == 0)
            return true;
    return false;
}

static const char *find_exclusion(const struct hosts *h, const struct task *t, const char *name,
                                  const char *without_program)
{
    const struct host_agent *agent = map_get_str(&h->agents, str_of(name));
    const char *closed = node_state_closed_reason(h->store, name);

    if (closed)
        return closed;
    if (!agent || !asking_can_reach(store_node(h->store, str_of(name))))
        return "not connected";
    if (!(agent->kinds & get_bit(t->owner->kind)))
        return without_program;
    if (t->owner->kind->port && !*agent->address)
        return "without a known address";
    return t->host && strcmp(t->host, name) == 0 ? "the node that it must leave" : NULL;
}

static void count_tasks(struct store *s, const struct task *t, const char *zone, struct task_candidate *c)
{
    for (const struct task *other = store_first_task_on(s, c->name); other; other = other->next_on_host) {
        c->tasks += other->owner->kind == t->owner->kind;
        c->siblings += other->owner == t->owner;
    }
    for (int i = 0; i < t->owner->tasks_n; i++) {
        const char *host = i == t->index ? NULL : t->owner->tasks[i]->host;
        const struct node *n = host ? store_node(s, str_of(host)) : NULL;

        c->siblings_in_zone += n && strcmp(n->zone, zone) == 0;
    }
}

static err_t make_seat(const struct hosts *h, const struct task_kind *kind, const char *node,
                       struct task_seat *ret, struct why *reterr)
{
    const struct host_agent *agent = map_get_str(&h->agents, str_of(node));

    *ret = (struct task_seat){ .node = node };
    if (!kind->port)
        return ERR_OK;
    ret->address = agent->address;
    ret->port = find_free_port(h, agent->address);
    return ret->port ? ERR_OK
                     : why(reterr, ERR_BUSY,
                           "No node can run the %s: %s has no free port from %d to %d outside brokers.ports.",
                           kind->name, node, HOSTS_PORT_FIRST, HOSTS_PORT_FIRST + HOSTS_PORTS - 1);
}

err_t hosts_choose(const struct hosts *h, const struct task *t, struct task_seat *ret, struct why *reterr)
{
    const struct task_owner *o = t->owner;
    unsigned n;
    OWNED_MEM struct placement_node *nodes = capacity_nodes(h->store, h->config, NULL, &n);
    OWNED_MEM struct task_candidate *candidates = mem_resize_array(NULL, n + 1, sizeof(*candidates));
    OWNED_MEM char *without = mem_printf("without %s (install it, or upgrade the agent)", o->kind->program);
    size_t chosen;
    err_t e;

    for (unsigned i = 0; i < n; i++) {
        candidates[i] = (struct task_candidate){
            .name = nodes[i].name,
            .excluded = find_exclusion(h, t, nodes[i].name, without),
            .is_preferred = is_preferred_zone(h, o, nodes[i].zone),
            .free_bytes = nodes[i].has.memory_bytes - nodes[i].taken.memory_bytes,
        };
        count_tasks(h->store, t, nodes[i].zone, &candidates[i]);
    }
    e = task_placement_choose(o->kind, candidates, n, o->memory_bytes, &chosen, reterr);
    return e ? e : make_seat(h, o->kind, candidates[chosen].name, ret, reterr);
}
