/* fleet_internal - what the reconcile loop (loop.c) and the agents' endpoint (agents.c) share.
 * The loop calls the endpoint; the endpoint wakes the loop by its event and calls nothing of it. */
#ifndef KLAMM_CONTROLPLANE_FLEET_FLEET_INTERNAL_H
#define KLAMM_CONTROLPLANE_FLEET_FLEET_INTERNAL_H

#include "controlplane/fleet/agents.h"
#include "controlplane/fleet/encryption/delivery.h"
#include "controlplane/fleet/firewall/firewalls.h"
#include "controlplane/fleet/lost.h"
#include "controlplane/fleet/network/records.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/fleet/replicas/throttles.h"
#include "controlplane/fleet/revocations/revocations.h"
#include "controlplane/fleet/security/book_handout.h"
#include "controlplane/fleet/security/identities.h"
#include "controlplane/fleet/security/rotation.h"

struct fleet {
    struct event_base *base;
    struct store *store;
    struct ca *ca;
    const struct config *config;
    struct { /* of loop.c */
        struct event *wake, *later, *tick;
        bool has_begun;
        int64_t day, sweep_ms, cluster_credit, node_credit;
        struct book_edition edition; /* for which clusters have been marked */
    } loop;
    struct { /* of steps.c */
        bool has_new_settings, has_new_records;
        int64_t orphans_due_ms;
    } steps;
    struct fleet_counters counters;
    int64_t since_ms; /* its start, by the monotonic clock */
    int64_t paced_ms; /* of heartbeats_claim_poll */
    int64_t term; /* 0: a single klammd */
    struct asks asks;
    struct list proofs; /* of prove.c */
    struct list handings; /* of handing.c */
    json_t *unconfirmed;  /* of handing.c: changes for unconfirmed_store */
    int64_t unconfirmed_due_ms;
    struct list copies;   /* of transfers.c */
    struct list maintenance_attempts; /* of nodes/maintenance_loop.c */
    json_t *stop_requests;            /* of nodes/stop_requests.c, by node; may be NULL */
    bool held;          /* store_trouble: nothing is begun or taken from a report */
    struct lost lost;
    struct throttles throttles;
    struct identities identities;
    struct rotation rotation;
    struct book_catalog *catalog;
    struct book_handout handout;
    struct records records;
    struct firewalls firewalls;
    struct revocations revocations;
    struct key_delivery keys;
    struct object_keeper objects;
    struct task_runner *tasks;
    uint8_t seal[SEAL_KEY_BYTES];
    struct {
        const char *path;
        fleet_route_fn handle;
        void *ctx;
    } routes[4]; /* of fleet_add_route */
    size_t routes_n;
};

/* A node's long poll or heartbeat, kept as node->session. */
struct poll {
    struct fleet *fleet;
    struct node *node;
    struct http_request *request;
    struct event *timer;
    int64_t revision; /* that the agent holds */
    json_t *body;     /* of a poll; NULL for a heartbeat */
};

/* Of a node by its name, `ctx` being the fleet (struct reconcile_view). Since when its agent is
 * away, 0: it is not. */
int64_t fleet_silent_since_ms(void *ctx, const char *host);
bool fleet_was_removed(void *ctx, const char *host);

/* The agents' endpoint: a refusal, the body (NULL: no JSON), and a member's text ("": none). */
void fleet_refuse(struct http_request *r, int status, const char *type, const char *message);
json_t *fleet_body(struct http_request *r);

/* join.c: what is asked without a certificate. */
void fleet_join(struct fleet *f, struct http_request *r);
void fleet_tell_authority(struct fleet *f, struct http_request *r);

/* After a restore, applies an agent's copy of the revocations to the store and to the desired state. */
void fleet_repeat_revocations(struct fleet *f, const json_t *copy);

/* Answers the poll of the node if its agent has something to receive, and returns whether it did. */
bool fleet_answer_news(struct node *n);

/* Disk and memory disagree: stop, and read anew at the next start. */
_Noreturn void fleet_stop_broken(const struct why *reason);

#endif
