/* throttles - makes sure that the throttle of a raised replication factor is kept, and removed in the end.
 *
 * The topic is stored before an agent is asked to add replicas. From then on, any agent of the cluster is
 * asked every THROTTLES_CHECK_MS to bring the throttle in line with the reassignments in progress
 * (agent/admin/throttle.h). This survives crashes of klammd and of agents. It pauses during a rebalance,
 * which owns all throttles of its cluster, and while a request is open, whose throttle would be taken for a
 * leftover until its reassignment has started.
 *
 * A topic is forgotten when an agent reports that its throttle is removed, but not within THROTTLES_SETTLE_MS
 * of the request, which an agent may still be carrying out.
 *
 * The resource "replica-throttles": {CLUSTER_ARN: {rate, topics, open}}. The last two map the names of topics
 * to the revision of their latest request. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICAS_THROTTLES_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICAS_THROTTLES_H

#include "api/agent/ask.h"
#include "controlplane/store/store.h"

enum { THROTTLES_CHECK_MS = 1000, THROTTLES_SETTLE_MS = 2 * ASK_MS };

struct fleet;
struct pending;

struct throttles {
    struct store *store;
    struct fleet *fleet;
    struct pending *(*ask)(struct fleet *f, struct cluster *c, struct ask *a,
                           void (*done)(void *ctx, const json_t *answer), void *ctx); /* fleet_ask */
    struct list checks;      /* in progress; list_init */
    int64_t next_ms;         /* of the next round of checks */
    int64_t mark, mark_ms;   /* the store's revision at that time */
    int64_t settled;         /* requests up to this revision are older than THROTTLES_SETTLE_MS */
};

/* Called before and after a request, between store_begin and store_commit. `rate` applies to all of the
 * cluster's topics, in bytes per second; 0: the rate in force, or else the default; -1: unchanged. */
void throttles_add(struct store *s, const struct cluster *c, const char *topic);
void throttles_end_request(struct store *s, const struct cluster *c, const char *topic, int64_t rate);
/* Starts the checks that are due. `ret_again_ms` is 0 if there is nothing to check. An error means that the
 * store is broken. */
err_t throttles_check(struct throttles *t, int64_t now_ms, int64_t *ret_again_ms, struct why *reterr);
/* After the pending asks have been dropped. */
void throttles_done(struct throttles *t);

#endif
