#include "controlplane/fleet/network/seats.h"

#include <stdio.h>

#include "common/json.h"
#include "controlplane/fleet/network/listeners.h"

enum { NAME_BYTES = 32, OTHERS = 11 };

static void name_of(const struct process *p, char ret[NAME_BYTES])
{
    (void)snprintf(ret, NAME_BYTES, "%s-%d", store_process_kind_name(p->kind), p->node_id);
}

static int ports_of(struct store *s, const struct process *p)
{
    char name[NAME_BYTES];

    name_of(p, name);
    return (int)json_integer_value(
        json_object_get(store_document(s, DOCUMENT_SEATS, p->cluster->uuid), name));
}

bool seats_find(struct store *s, const struct process *p, struct seat *ret)
{
    const json_t *node;

    *ret = (struct seat){ .host = p->address, .advertised = p->address, .ports = ports_of(s, p) };
    if (!ret->ports)
        return true;
    node = store_document(s, DOCUMENT_NODE_ADDRESS, p->host);
    ret->host = json_get_text(node, "address");
    ret->advertised = json_get_text(node, "advertised");
    return ret->host && ret->advertised;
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

static int blocks(const struct config *config)
{
    return (config->ports_last - config->ports_first + 1) / SEATS_BLOCK;
}

/* A mark for each block that a process has. */
static bool *taken_blocks(struct store *s, const struct config *config, int *ret_free)
{
    int all = blocks(config);
    bool *ret = mem_resize_array(NULL, (size_t)all + 1, sizeof(*ret));

    memset(ret, 0, ((size_t)all + 1) * sizeof(*ret));
    *ret_free = all;
    list_each (node, store_clusters(s)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        list_each (at, &c->processes) {
            int ports = ports_of(s, list_item(at, struct process, node));
            int block = (ports - config->ports_first) / SEATS_BLOCK;

            if (!ports || ports < config->ports_first || block >= all || ret[block])
                continue;
            ret[block] = true;
            --*ret_free;
        }
    }
    return ret;
}

bool seats_have_room(struct store *s, const struct config *config, int n)
{
    int left;
    OWNED_MEM bool *taken = taken_blocks(s, config, &left);

    return left >= n;
}

void seats_give(struct store *s, const struct config *config, const struct process *p)
{
    int left, block = 0;
    OWNED_MEM bool *taken = taken_blocks(s, config, &left);
    const json_t *old = store_document(s, DOCUMENT_SEATS, p->cluster->uuid);
    json_t *o = old ? json_copy((json_t *)(uintptr_t)old) : json_object();
    char name[NAME_BYTES];

    while (taken[block])
        block++;
    name_of(p, name);
    json_object_set_new(o, name, json_integer(config->ports_first + block * SEATS_BLOCK));
    store_put_document(s, DOCUMENT_SEATS, p->cluster->uuid, o);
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

err_t seats_take(struct store *s, const struct node *n, const struct node_facts *f, struct why *reterr)
{
    const char *advertised = *f->advertised ? f->advertised : f->address;
    const json_t *old = store_document(s, DOCUMENT_NODE_ADDRESS, n->name);
    json_t *o = json_pack("{s:s, s:s}", "address", f->address, "advertised", advertised);

    if (!*f->address || (old && json_equal(old, o))) {
        json_decref(o);
        return ERR_OK;
    }
    store_begin(s);
    store_put_document(s, DOCUMENT_NODE_ADDRESS, n->name, o);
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
