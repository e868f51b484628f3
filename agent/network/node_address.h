/* node_address - follows the node's own address, by the rules of address_choice.h.
 *
 * The choice is stored in <data directory>/address as "10.1.1.5 eth0", so that neither a restart of the agent
 * nor the order in which interfaces come up changes it. Names are resolved on a thread, except at the start.
 * Owned by the agent's loop. */
#ifndef KLAMM_AGENT_NETWORK_NODE_ADDRESS_H
#define KLAMM_AGENT_NETWORK_NODE_ADDRESS_H

#include <stdbool.h>

#include "common/loop.h"

struct node_address;

/* The texts are kept. */
struct node_address_options {
    struct loop *loop;
    const char *data_dir;
    const char *server;     /* klammd's URLs */
    const char *configured; /* --address: an IP address, a name, or NULL */
    bool (*is_allocated)(void *ctx, const char *address); /* whether it belongs to a process */
    /* Called after every check, about once a second and first from node_address_new. "": none is known. */
    void (*checked)(void *ctx, const char *address, bool is_superseded);
    void *ctx;
};

struct node_address *node_address_new(const struct node_address_options *o);
void node_address_free(struct node_address *a);

#endif
