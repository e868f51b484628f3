/* seats - where processes listen that have no address of their own: their node's address, and a block
 * of its ports for each (brokers.network: host). Blocks are given once in the whole installation, so a
 * process keeps its ports on any node.
 *
 * Among themselves nodes go on calling each other by the address of their subnet, which stays; agents hand
 * them a file that says where that is (api/kafka/routes.h).
 *
 * Kept in the store as resources: seats/<cluster's uuid> has the first port by process ("broker-1"),
 * nodes/<name> what an agent says of its node. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NETWORK_SEATS_H
#define KLAMM_CONTROLPLANE_FLEET_NETWORK_SEATS_H

#include "api/agent/messages.h"
#include "common/buf.h"
#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

enum { SEATS_BLOCK = 16 };

struct seat {
    const char *host;       /* the node's address */
    const char *advertised; /* what clients call the node: a name, or the same address */
    int ports;              /* the first of its block; 0: the process has an address, and MSK's ports */
};

/* Borrowed from the store until its next change. False: the node has not said yet where it is. */
bool seats_find(struct store *s, const struct process *p, struct seat *ret);

/* Which port stands for one of MSK's. */
int seats_port(const struct seat *t, int port);

/* "host:port", with brackets around an address of IPv6. */
void seats_put_address(const char *host, int port, struct buf *ret);

/* Whether there are blocks for `n` more processes. */
bool seats_have_room(struct store *s, const struct config *config, int n);

/* Between store_begin and store_commit: a new process gets its block; the ports of a cluster that goes
 * are free. */
void seats_give(struct store *s, const struct config *config, const struct process *p);
void seats_forget(struct store *s, const struct cluster *c);

/* Where a node is; ERR_OK without a transaction when it is known. An error: the store is broken. */
err_t seats_take(struct store *s, const struct node *n, const struct node_facts *f, struct why *reterr);
bool seats_knows(struct store *s, const char *node);

/* The lines of api/kafka/routes.h for the processes of `c`. */
void seats_put_routes(struct store *s, const struct cluster *c, struct buf *ret);

#endif
