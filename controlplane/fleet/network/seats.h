/* seats - where processes listen that have no address of their own: their node's address, and a block
 * of its ports for each (brokers.network: host).
 *
 * Nodes that share an address or an advertised name form a group, in which no two processes get the same
 * block. Among the group's free blocks, a process gets the one that is used least in the whole installation.
 * It keeps its block when it moves, unless that block is taken in the target's group. A node whose
 * agent has --ports gives out only blocks of that range, the lowest first.
 *
 * Among themselves nodes go on calling each other by the address of their subnet, which stays; agents hand
 * them a file that says where that is (api/kafka/routes.h).
 *
 * Kept in the store as resources: seats/<cluster's uuid> has the first port by process ("broker-1") and
 * its reservation ("broker-1/reserved": {node, ports}), nodes/<name> what an agent says of its node. A
 * process that has not followed its node yet (relocations.h) has "broker-1/pinned": {address, advertised}. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NETWORK_SEATS_H
#define KLAMM_CONTROLPLANE_FLEET_NETWORK_SEATS_H

#include "api/agent/messages.h"
#include "common/buf.h"
#include "controlplane/config/config.h"
#include "controlplane/placement/placement.h"
#include "controlplane/store/store.h"

enum { SEATS_BLOCK = AGENT_PROCESS_PORTS };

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

/* Sets the port group and the free blocks of each node of `placement`, in host mode. */
void seats_count_free(struct store *s, const struct config *config, struct placement *placement);
/* Whether `p` would have a block on `host`, or needs none. */
bool seats_can_move(struct store *s, const struct config *config, const struct process *p, const char *host);

/* The address and the advertised name of a node, borrowed from its facts. */
struct seat seats_locate_node(const struct node_facts *f);
bool seats_is_pinned(struct store *s, const struct process *p);
/* In a transaction: keeps the process at `at` whatever its node reports. NULL ends that, as does a move. */
void seats_pin(struct store *s, const struct process *p, const struct seat *at);

/* The next five need an open transaction. The caller has made sure that the node has a free block. If it has
 * none, the process shares a block, and ports_conflict is logged. */

/* Gives a new process a block on its node. */
void seats_give(struct store *s, const struct config *config, const struct process *p);
/* Holds a block on `host` for a later move. After that move, the reservation holds the previous block, so
 * that the process can return. */
void seats_reserve(struct store *s, const struct config *config, const struct process *p, const char *host);
void seats_end_reservation(struct store *s, const struct process *p);
/* Places a process on another node, in any network mode. The caller must then touch it (store/touch.h). */
void seats_move(struct store *s, const struct config *config, struct process *p, const char *host);
/* Frees the blocks of a cluster that is being removed. */
void seats_forget(struct store *s, const struct cluster *c);

/* Where a node is; ERR_OK without a transaction when it is known. An error: the store is broken.
 * Its processes keep their blocks at a new address; ports_conflict is logged if they now share one. */
err_t seats_take(struct store *s, struct node *n, const struct node_facts *f, struct why *reterr);
bool seats_knows(struct store *s, const char *node);

/* Calls `found` for each process on `node`, or with NULL on any node, that shares its block. */
typedef void (*seats_conflict_fn)(void *ctx, const struct process *p, int ports);
void seats_find_conflicts(struct store *s, const char *node, seats_conflict_fn found, void *ctx);

/* The lines of api/kafka/routes.h for the processes of `c`. */
void seats_put_routes(struct store *s, const struct cluster *c, struct buf *ret);

#endif
