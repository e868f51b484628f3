/* lifecycle - decides which state a task allows its owner, and whether it needs another node. Pure.
 *
 * A task moves without waiting for its old process to stop, so each kind must make that safe, for example by
 * fencing lower generations. The delays only avoid needless moves. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_LIFECYCLE_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_LIFECYCLE_H

#include "controlplane/store/tasks.h"

enum {
    LIFECYCLE_SILENCE_MS = 15000,  /* without a report, until a node is given up */
    LIFECYCLE_FAILING_MS = 60000,  /* of failed launches, until another node is tried */
    LIFECYCLE_REASSIGN_MS = 5000,  /* between two generations on the same node */
    LIFECYCLE_CREATION_MS = 300000, /* of uninterrupted trouble, until a creation fails */
};

enum lifecycle_host {
    HOST_NONE,
    HOST_IN_SERVICE, /* which includes a cordoned node */
    HOST_DRAINING,
    HOST_IN_MAINTENANCE,
    HOST_REMOVED,
    HOST_INCAPABLE, /* its agent no longer runs the kind */
};

/* Times are durations up to now; 0 if the condition does not hold. */
struct lifecycle_view {
    enum owner_state state; /* OWNER_DELETING also for a task beyond the owner's count */
    bool has_spec;
    enum lifecycle_host host;
    int64_t assigned_ms; /* since the last assignment, or the start of klammd */
    int64_t silent_ms;   /* the node has not reported, although klammd was listening */
    int64_t in_touch_ms; /* klammd has had no reason to think that it is cut off itself */
    int64_t failing_ms;  /* the agent cannot launch the process */
    int64_t troubled_ms; /* the owner has had a stateInfo */
    bool is_superseded;  /* the store lacks a newer generation or revision, or its address is outdated */
    bool is_stopped;     /* the agent has confirmed the deletion */
    /* From a fresh status: */
    bool is_running, has_revision, has_fatal_problem;
};

enum lifecycle_change { LIFECYCLE_KEEP, LIFECYCLE_RUN, LIFECYCLE_FAIL, LIFECYCLE_FORGET };

enum lifecycle_change lifecycle_decide_state(const struct lifecycle_view *v);

enum lifecycle_move {
    LIFECYCLE_STAY,
    LIFECYCLE_STOP,     /* take it off its node */
    LIFECYCLE_REASSIGN, /* a new generation on the same node */
    LIFECYCLE_MOVE,     /* to another node; it stays if there is none */
    LIFECYCLE_EVICT,    /* to another node; it is taken off its node even if there is none */
};

/* `ret_reason` is set for a move or an eviction from a node, and follows "because that node". With
 * HOST_INCAPABLE, the kind's plural completes it. */
enum lifecycle_move lifecycle_decide_move(const struct lifecycle_view *v, const char **ret_reason);

/* Whether klammd should suspect its own network. `silent` counts the nodes that have recently stopped
 * reporting, and `reachable` those that are connected. */
bool lifecycle_is_cut_off(unsigned reachable, unsigned silent);

#endif
