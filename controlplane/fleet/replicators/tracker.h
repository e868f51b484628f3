/* tracker - follows one replicator: refreshes its spec, sets its stateInfo, and carries out the decisions of
 * lifecycle.h. Times are of the monotonic clock. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_TRACKER_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_TRACKER_H

#include "controlplane/fleet/replicators/desired.h"
#include "controlplane/fleet/replicators/history.h"
#include "controlplane/fleet/replicators/hosts.h"
#include "controlplane/fleet/replicators/process_view.h"

struct ca;

/* What all trackers share. */
struct tracker_context {
    struct hosts hosts; /* has the store and the configuration */
    const struct role_functions *role_functions;
    const uint8_t *seal_key;
    const struct ca *ca;
};

struct tracker {
    struct desired desired;
    int64_t inputs[4 + REPLICATOR_SIDES]; /* counters of what `desired` was built from */
    int64_t built_ms, checked_ms;         /* 0: never */
    bool is_outdated;                     /* the API has changed the replicator */
    bool was_withheld;                    /* a poll was answered before `desired` had been built */
    struct process_view process;
    struct replicator_history history;
    struct trouble no_node;               /* why the last attempt to place it failed */
    int64_t assigned_ms, attempted_ms;
    int64_t troubled_since_ms, unknown_since_ms; /* 0: it is not */
};

struct tracker *tracker_new(int64_t now_ms);
/* Returns NULL. */
struct tracker *tracker_free(struct tracker *t);

bool tracker_has_fresh_status(const struct tracker *t, struct store *s, const struct replicator *r,
                              int64_t now_ms);

enum tracker_result { TRACKER_UNCHANGED, TRACKER_CHANGED, TRACKER_REMOVED };

/* Takes the next step in a transaction of its own. While the store cannot be changed, it only updates the
 * stateInfo in memory. After TRACKER_REMOVED, `r` is freed. An error means that the store is broken. */
err_t tracker_advance(struct tracker *t, const struct tracker_context *c, struct replicator *r,
                      int64_t now_ms, enum tracker_result *ret, struct why *reterr);

#endif
