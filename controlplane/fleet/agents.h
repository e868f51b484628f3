/* agents - the agents' endpoint (api/agent/messages.h): nodes join, ask what is wanted, report what
 * they see, answer what their brokers are asked, renew their certificates, and are given up. */
#ifndef KLAMM_CONTROLPLANE_FLEET_AGENTS_H
#define KLAMM_CONTROLPLANE_FLEET_AGENTS_H

#include "api/agent/join_token.h"
#include "controlplane/config/config.h"
#include "controlplane/fleet/asks.h"
#include "controlplane/fleet/security/ca.h"
#include "controlplane/http/http.h"
#include "controlplane/store/store.h"

struct fleet;

/* The handler of the agents' server; its ctx is the fleet. */
void fleet_handle(struct http_request *r);

/* Adds a path to the agents' endpoint. `handle` is called only for the agent of a registered node, and must
 * reply. `body` is borrowed, and is NULL if the request is not JSON. `path` is kept. */
typedef void (*fleet_route_fn)(void *ctx, struct node *n, struct http_request *r, const json_t *body);
void fleet_add_route(struct fleet *f, const char *path, fleet_route_fn handle, void *ctx);

/* Asks for a turn of the loop. A mark (store/marks.h) does that too. */
void fleet_wake(struct fleet *f);

/* Since the start of klammd; see loop.h. */
struct fleet_counters {
    int64_t cluster_steps, node_steps, missed;
    int64_t polls, reports, heartbeats;
};
const struct fleet_counters *fleet_get_counters(const struct fleet *f);

/* For the leader of replicated klammds (api/agent/leader.h). */
void fleet_set_term(struct fleet *f, int64_t term);

/* See objects/keeper.h. */
struct object_keeper *fleet_objects(struct fleet *f);

/* Whether the node's agent is connected now. */
bool fleet_node_connected(const struct node *n);
/* Answers the node's open poll, if it has one. A working agent then reports and polls again. */
void fleet_answer_poll(struct node *n);
/* The same for all nodes, whose agents then receive their complete desired state. */
void fleet_answer_all_polls(struct fleet *f);
/* Gives up a node for good (controlplane/reconcile/node.h). ERR_NOT_FOUND, or what stands against
 * it. Once more is fine. `s`: the fleet's store, or a fork of it, in which alone it is then given
 * up. */
err_t fleet_remove_node(struct fleet *f, struct store *s, struct str name, bool data_is_lost,
                        struct why *reterr);

/* Has a broker of the cluster asked, by the agent of its node; `a` is moved. NULL: none of its
 * brokers runs on a node whose agent is connected, and `done` is never called. A broker that is still
 * catching up is chosen only if there is no other. */
struct pending *fleet_ask(struct fleet *f, struct cluster *c, struct ask *a, asks_done_fn done,
                          void *ctx);
/* The same for one process, whose node must exist. Never returns NULL. */
struct pending *fleet_ask_process(struct fleet *f, const struct process *p, struct ask *a, asks_done_fn done,
                                  void *ctx);

/* Has the agent of a node examine it (ASK_EXAMINE); `a` is moved. NULL: it is away or too old, and `done` is
 * never called. */
struct pending *fleet_ask_node(struct fleet *f, struct node *n, int wait_ms, struct ask *a,
                               asks_done_fn done, void *ctx);

/* Whether that fails for no other reason than that the agents do not know what `a` asks. */
bool fleet_is_too_old(struct fleet *f, struct cluster *c, const struct ask *a);
/* Whether fleet_ask would find a broker. */
bool fleet_can_ask(struct fleet *f, struct cluster *c, const struct ask *a);

/* SHA-256 of a join token's secret in hex, as the store keeps it. */
void fleet_token_hash(const char *token, char ret[65]);
/* Makes the secret of a new token, and puts its hash into the store's transaction. */
void fleet_put_token(struct store *s, char ret[JOIN_TOKEN_SECRET_HEX + 1]);
/* Where agents find this klammd, and its authority: a join token without its secret. */
void fleet_address_token(const struct fleet *f, struct join_token *ret);

#endif
