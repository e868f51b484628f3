#include "controlplane/fleet/network/seats.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/arena.h"
#include "common/json.h"
#include "common/log.h"
#include "common/map.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/touch.h"

#define RESERVED "/reserved"
#define PINNED "/pinned"

enum { NAME_BYTES = 48, OTHERS = 11 };

static void name_of(const struct process *p, const char *suffix, char ret[NAME_BYTES])
{
    (void)snprintf(ret, NAME_BYTES, "%s-%d%s", store_process_kind_name(p->kind), p->node_id, suffix);
}

static const json_t *get_entry(struct store *s, const struct process *p, const char *suffix)
{
    char name[NAME_BYTES];

    name_of(p, suffix, name);
    return json_object_get(store_document(s, DOCUMENT_SEATS, p->cluster->uuid), name);
}

/* Takes over `value`; NULL removes the entry. */
static void put_entry(struct store *s, const struct process *p, const char *suffix, json_t *value)
{
    json_t *old = store_document(s, DOCUMENT_SEATS, p->cluster->uuid);
    json_t *o = old ? json_copy(old) : json_object();
    char name[NAME_BYTES];

    name_of(p, suffix, name);
    if (value)
        json_object_set_new(o, name, value);
    else
        json_object_del(o, name);
    store_put_document(s, DOCUMENT_SEATS, p->cluster->uuid, o);
}

static int ports_of(struct store *s, const struct process *p)
{
    return (int)json_integer_value(get_entry(s, p, ""));
}

bool seats_find(struct store *s, const struct process *p, struct seat *ret)
{
    const json_t *node;

    *ret = (struct seat){ .host = p->address, .advertised = p->address, .ports = ports_of(s, p) };
    if (!ret->ports)
        return true;
    node = get_entry(s, p, PINNED);
    if (!node)
        node = store_document(s, DOCUMENT_NODE_ADDRESS, p->host);
    ret->host = json_get_text(node, "address");
    ret->advertised = json_get_text(node, "advertised");
    return ret->host && ret->advertised;
}

struct seat seats_locate_node(const struct node_facts *f)
{
    return (struct seat){ .host = f->address, .advertised = *f->advertised ? f->advertised : f->address };
}

static json_t *encode_location(struct seat at)
{
    return json_pack("{s:s, s:s}", "address", at.host, "advertised", at.advertised);
}

bool seats_is_pinned(struct store *s, const struct process *p)
{
    return get_entry(s, p, PINNED);
}

void seats_pin(struct store *s, const struct process *p, const struct seat *at)
{
    if (at || seats_is_pinned(s, p))
        put_entry(s, p, PINNED, at ? encode_location(*at) : NULL);
}

int seats_port(const struct seat *t, int port)
{
    static const int ports[] = {
        LISTENERS_PLAINTEXT_PORT, LISTENERS_CONTROLLER_PORT, LISTENERS_TLS_PORT, LISTENERS_NODES_PORT,
        LISTENERS_SCRAM_PORT,     LISTENERS_IAM_PORT,        JMX_EXPORTER_PORT,  NODE_EXPORTER_PORT,
        LISTENERS_PUBLIC_PORT,    LISTENERS_PUBLIC_PORT + 2, LISTENERS_PUBLIC_PORT + 4,
    };

    if (!t->ports)
        return port;
    for (size_t i = 0; i < ARRAY_LEN(ports); i++)
        if (ports[i] == port)
            return t->ports + (int)i;
    return t->ports + OTHERS + (port - LISTENERS_VPC_PORT) % LISTENERS_VPC_WAYS;
}

void seats_put_address(const char *host, int port, struct buf *ret)
{
    bool v6 = strchr(host, ':');

    buf_printf(ret, "%s%s%s:%d", v6 ? "[" : "", host, v6 ? "]" : "", port);
}

/* --- the blocks that are in use --- */

struct port_use {
    const struct process *process;
    int ports;
    struct port_use *next; /* in its group */
};

struct port_group {
    struct port_group *merged; /* NULL: this one stands for the group */
    struct port_use *uses;
    unsigned number; /* 0 until its free blocks have been counted */
    int free_blocks;
};

/* The result of one pass over all nodes and processes. */
struct census {
    struct arena arena;
    struct map groups; /* by "node NAME" and by "host ADDRESS" */
    int first_port, blocks;
    struct block {
        int users;                         /* in the whole installation */
        const struct port_group *taken_in; /* set by mark_taken */
    } *all;
};

static void census_done(struct census *c)
{
    map_done(&c->groups);
    arena_done(&c->arena);
}
#define OWNED_CENSUS __attribute__((cleanup(census_done))) struct census

static struct port_group *find_group(struct census *c, const char *node, const char *host)
{
    char *key = arena_printf(&c->arena, "%s %s", node ? "node" : "host", node ? node : host);
    struct port_group *group;

    for (char *at = key; host && *at; at++) /* DNS names ignore case */
        *at = (char)tolower((unsigned char)*at);
    group = map_get_str(&c->groups, str_of(key));
    if (!group)
        (void)map_set(&c->groups, key, strlen(key), group = arena_new(&c->arena, struct port_group));
    while (group->merged)
        group = group->merged;
    return group;
}

/* The node joins the host's group, so that chains stay short when many nodes share one name. */
static void join_group(struct census *c, const char *node, const char *host)
{
    struct port_group *own = find_group(c, node, NULL), *other = find_group(c, NULL, host);

    if (own != other)
        own->merged = other;
}

/* A block from an earlier brokers.ports can overlap two blocks of the current range, or none. */
static struct block *find_block(struct census *c, int port)
{
    int i = (port - c->first_port) / SEATS_BLOCK;

    return port >= c->first_port && i < c->blocks ? &c->all[i] : NULL;
}

static void add_use(struct census *c, const struct process *p, const char *node, int ports)
{
    struct block *low = find_block(c, ports), *high = find_block(c, ports + SEATS_BLOCK - 1);
    struct port_group *group = find_group(c, node, NULL);
    struct port_use *use = arena_new(&c->arena, struct port_use);

    *use = (struct port_use){ p, ports, group->uses };
    group->uses = use;
    if (low)
        low->users++;
    if (high && high != low)
        high->users++;
}

/* A removed node is a group of its own, because its processes no longer listen. `config` may be NULL. */
static void take_census(struct store *s, const struct config *config, struct census *ret)
{
    ret->first_port = config ? config->ports_first : 0;
    ret->blocks = config ? (config->ports_last - config->ports_first + 1) / SEATS_BLOCK : 0;
    ret->all = arena_array(&ret->arena, (size_t)ret->blocks + 1, sizeof(*ret->all));
    list_each (at, store_nodes(s)) {
        const struct node *n = list_item(at, struct node, node);
        const json_t *location = n->removed_ms ? NULL : store_document(s, DOCUMENT_NODE_ADDRESS, n->name);

        if (!location)
            continue;
        join_group(ret, n->name, json_get_text_or_empty(location, "address"));
        join_group(ret, n->name, json_get_text_or_empty(location, "advertised"));
    }
    list_each (node, store_clusters(s))
        list_each (at, &list_item(node, struct cluster, node)->processes) {
            const struct process *p = list_item(at, struct process, node);
            const json_t *reserved = get_entry(s, p, RESERVED);
            int ports = ports_of(s, p);

            if (ports)
                add_use(ret, p, p->host, ports);
            if (reserved)
                add_use(ret, p, json_get_text_or_empty(reserved, "node"),
                        (int)json_get_int(reserved, "ports"));
        }
}

/* Marks the blocks that processes other than `except` use in the group, and returns their number. */
static int mark_taken(struct census *c, const struct port_group *group, const struct process *except)
{
    int n = 0;

    for (const struct port_use *use = group->uses; use; use = use->next)
        for (int end = 0; end < 2 && use->process != except; end++) {
            struct block *block = find_block(c, use->ports + end * (SEATS_BLOCK - 1));

            n += block && block->taken_in != group;
            if (block)
                block->taken_in = group;
        }
    return n;
}

static bool is_taken(const struct port_group *group, int ports, const struct process *except)
{
    for (const struct port_use *use = group->uses; use; use = use->next)
        if (use->process != except && abs(use->ports - ports) < SEATS_BLOCK)
            return true;
    return false;
}

struct own_ports {
    int first, last; /* 0: the node has no range of its own */
    int free_blocks, first_free;
};

static struct own_ports scan_own_ports(struct store *s, const char *node, const struct port_group *group,
                                       const struct process *except)
{
    const json_t *location = store_document(s, DOCUMENT_NODE_ADDRESS, node);
    struct own_ports own = { .first = (int)json_get_int(location, "firstPort"),
                             .last = (int)json_get_int(location, "lastPort") };

    for (int ports = own.first; ports + SEATS_BLOCK - 1 <= own.last; ports += SEATS_BLOCK)
        if (!is_taken(group, ports, except) && !own.free_blocks++)
            own.first_free = ports;
    return own;
}

void seats_count_free(struct store *s, const struct config *config, struct placement *placement)
{
    OWNED_CENSUS census = { 0 };

    if (config->network != CONFIG_HOST)
        return;
    take_census(s, config, &census);
    for (unsigned i = 0; i < placement->nodes_n; i++) {
        struct placement_node *n = &placement->nodes[i];
        struct port_group *group = find_group(&census, n->name, NULL);
        struct own_ports own = scan_own_ports(s, n->name, group, NULL);

        if (own.first) {
            n->port_group = i + 1;
            n->free_blocks = own.free_blocks;
            continue;
        }
        if (!group->number) {
            group->number = i + 1;
            group->free_blocks = census.blocks - mark_taken(&census, group, NULL);
        }
        n->port_group = group->number;
        n->free_blocks = group->free_blocks;
    }
}

/* --- giving blocks --- */

/* Returns the first port of a free block for `p` on `host`, or 0. `preferred` may be 0. */
static int find_free_ports(struct store *s, const struct config *config, const struct process *p,
                           const char *host, int preferred)
{
    OWNED_CENSUS census = { 0 };
    const struct port_group *group;
    struct own_ports own;
    int best = -1;

    take_census(s, config, &census);
    group = find_group(&census, host, NULL);
    own = scan_own_ports(s, host, group, p);
    if (own.first && (preferred < own.first || preferred + SEATS_BLOCK - 1 > own.last))
        preferred = 0;
    if (preferred && !is_taken(group, preferred, p))
        return preferred;
    if (own.first)
        return own.first_free;
    (void)mark_taken(&census, group, p);
    for (int i = 0; i < census.blocks; i++)
        if (census.all[i].taken_in != group && (best < 0 || census.all[i].users < census.all[best].users))
            best = i;
    return best < 0 ? 0 : census.first_port + best * SEATS_BLOCK;
}

static void log_conflict(const struct process *p, const char *host, int ports)
{
    log_event(LOG_ERROR, "ports_conflict",
              "cluster=%s id=%d node=%s ports=%d-%d reason=\"another process has these ports on a node with "
              "the same address or advertised name; drain one of the nodes\"",
              p->cluster->name, p->node_id, host, ports, ports + SEATS_BLOCK - 1);
}

static int choose_ports(struct store *s, const struct config *config, const struct process *p,
                        const char *host, int preferred)
{
    int ports = find_free_ports(s, config, p, host, preferred);

    if (!ports) {
        ports = preferred ? preferred : config->ports_first;
        log_conflict(p, host, ports);
    }
    return ports;
}

void seats_give(struct store *s, const struct config *config, const struct process *p)
{
    seats_pin(s, p, NULL); /* of a removed broker with the same ID */
    put_entry(s, p, "", json_integer(choose_ports(s, config, p, p->host, 0)));
}

static int get_reserved_ports(struct store *s, const struct process *p, const char *host)
{
    const json_t *reserved = get_entry(s, p, RESERVED);

    return json_has_text(reserved, "node", host) ? (int)json_get_int(reserved, "ports") : 0;
}

static void put_reservation(struct store *s, const struct process *p, const char *host, int ports)
{
    put_entry(s, p, RESERVED, json_pack("{s:s, s:i}", "node", host, "ports", ports));
}

void seats_reserve(struct store *s, const struct config *config, const struct process *p, const char *host)
{
    if (ports_of(s, p))
        put_reservation(s, p, host, choose_ports(s, config, p, host, ports_of(s, p)));
}

void seats_end_reservation(struct store *s, const struct process *p)
{
    if (get_entry(s, p, RESERVED))
        put_entry(s, p, RESERVED, NULL);
}

bool seats_can_move(struct store *s, const struct config *config, const struct process *p, const char *host)
{
    return !ports_of(s, p) || find_free_ports(s, config, p, host, ports_of(s, p));
}

void seats_move(struct store *s, const struct config *config, struct process *p, const char *host)
{
    int before = ports_of(s, p), ports = get_reserved_ports(s, p, host);

    if (ports)
        put_reservation(s, p, p->host, before);
    else if (before)
        ports = choose_ports(s, config, p, host, before);
    if (ports != before) {
        put_entry(s, p, "", json_integer(ports));
        p->restart = store_next_revision(s); /* after a restore, it may already run there with other ports */
    }
    seats_pin(s, p, NULL);
    placement_set_host(p, host);
}

void seats_forget(struct store *s, const struct cluster *c)
{
    if (store_document(s, DOCUMENT_SEATS, c->uuid))
        store_put_document(s, DOCUMENT_SEATS, c->uuid, NULL);
}

bool seats_knows(struct store *s, const char *node)
{
    return store_document(s, DOCUMENT_NODE_ADDRESS, node);
}

void seats_find_conflicts(struct store *s, const char *node, seats_conflict_fn found, void *ctx)
{
    OWNED_CENSUS census = { 0 };

    take_census(s, NULL, &census);
    list_each (at, store_nodes(s)) {
        const char *name = list_item(at, struct node, node)->name;
        const struct process *p = !node || strcmp(name, node) == 0 ? placement_first_on(s, name) : NULL;

        for (; p; p = p->next_on_host)
            if (ports_of(s, p) && is_taken(find_group(&census, name, NULL), ports_of(s, p), p))
                found(ctx, p, ports_of(s, p));
    }
}

static void log_present_conflict(void *ctx, const struct process *p, int ports)
{
    (void)ctx;
    log_conflict(p, p->host, ports);
}

err_t seats_take(struct store *s, struct node *n, const struct node_facts *f, struct why *reterr)
{
    const struct seat at = seats_locate_node(f);
    const json_t *old = store_document(s, DOCUMENT_NODE_ADDRESS, n->name);
    json_t *o = encode_location(at);

    if (f->ports_first) {
        json_object_set_new(o, "firstPort", json_integer(f->ports_first));
        json_object_set_new(o, "lastPort", json_integer(f->ports_last));
    }
    if (!*f->address || (old && json_equal(old, o))) {
        json_decref(o);
        return ERR_OK;
    }
    store_begin(s);
    if (old) {
        log_event(LOG_INFO, "node_address_changed", "name=%s from=%s to=%s advertised=%s", n->name,
                  json_get_text_or_empty(old, "address"), at.host, at.advertised);
        (void)store_touch_node(s, n);
    }
    store_put_document(s, DOCUMENT_NODE_ADDRESS, n->name, o);
    if (placement_first_on(s, n->name))
        seats_find_conflicts(s, n->name, log_present_conflict, NULL);
    return store_commit(s, reterr);
}

/* Ports at which nodes dial each other. */
void seats_put_routes(struct store *s, const struct cluster *c, struct buf *ret)
{
    static const int ports[] = { LISTENERS_CONTROLLER_PORT, LISTENERS_NODES_PORT };

    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        struct seat t;

        if (p->wanted == WANTED_GONE || !seats_find(s, p, &t) || !t.ports)
            continue;
        for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
            buf_printf(ret, "%s:%d ", p->address, ports[i]);
            seats_put_address(t.host, seats_port(&t, ports[i]), ret);
            buf_put_u8(ret, '\n');
        }
    }
}
