/* move - the next step of an operation that moves a cluster's processes off a node. Pure.
 *
 * A broker moves through a temporary broker on the target node:
 *
 *   LAUNCH -> EVACUATE -> STOP -> UNREGISTER -> DELETE -> START -> RESTORE -> STOP_TEMPORARY
 *                 |         |         |                              ^          -> UNREGISTER_TEMPORARY
 *                 +---------+---------+--> TAKE_BACK ----------------+          -> DELETE_TEMPORARY
 *
 *   D1  a volume is deleted only after its broker was stopped and unregistered, and an agent has found since
 *       then that no replica is assigned to it; otherwise the broker is started and emptied again
 *   D2  every path ends with RESTORE and the phases after it, so no temporary broker is left
 *   D3  the phases before DELETE are bounded, and a failure or a cancellation rolls them back
 *   D4  a broker that does not start on the target node goes through the same phases back to the source node
 *   D5  the other phases wait without a bound, because the temporary broker may hold the only copy of a
 *       partition. If an operator removes a node meanwhile, its broker starts empty beside the other one */
#ifndef KLAMM_CONTROLPLANE_FLEET_DRAIN_MOVE_H
#define KLAMM_CONTROLPLANE_FLEET_DRAIN_MOVE_H

#include "controlplane/reconcile/cluster.h"

enum { MOVE_RETRY_MS = 15000, MOVE_ATTEMPTS_MAX = 5 };

enum move_phase {
    MOVE_IDLE, /* between two processes */
    MOVE_TRANSFER, /* a controller: controlplane/fleet/transfer/transfer.h */
    MOVE_LAUNCH,
    MOVE_EVACUATE,
    MOVE_STOP,
    MOVE_UNREGISTER,
    MOVE_DELETE,
    MOVE_START,
    MOVE_TAKE_BACK,
    MOVE_RESTORE,
    MOVE_STOP_TEMPORARY,
    MOVE_UNREGISTER_TEMPORARY,
    MOVE_DELETE_TEMPORARY,
    MOVE_PHASES,
};

/* The member PLAN_DRAIN of the operation's plan. Texts are borrowed from it. */
struct move {
    const char *node;            /* the source */
    enum move_phase phase;
    struct process *process;     /* that is being moved; NULL in MOVE_IDLE */
    struct process *temporary;   /* NULL unless a broker is being moved */
    int64_t wish;                /* the rebalance of this phase */
    int attempts;                /* to empty the broker that have failed */
    bool returning;              /* D4 */
    const char *code, *message;  /* why the operation will fail; NULL: it has not failed */
    bool cancelled;              /* somebody has asked for that */
};

enum move_action {
    MOVE_WAIT,
    MOVE_BEGIN,    /* start to move `process` */
    MOVE_ENTER,    /* `phase` */
    MOVE_REPEAT,   /* enter MOVE_EVACUATE again, and count the failed attempt */
    MOVE_RETURN,   /* enter MOVE_EVACUATE again, for D4 */
    MOVE_REPLACE,  /* the node of `process` was removed: place it on another one, and enter `phase` */
    MOVE_RELAUNCH, /* `process` has failed: start it again */
    MOVE_END,
};

struct move_next {
    enum move_action action;
    enum move_phase phase;
    struct process *process;
    const char *code;  /* not NULL: the operation will fail with this code and `reason` */
    bool is_unusual;   /* of MOVE_WAIT: the cluster's state should show `reason` */
    struct why reason;
};

const char *move_phase_name(enum move_phase phase);
struct move move_read(const struct cluster *c, const struct operation *o);

/* The process of `c` that leaves the node next, or NULL. Brokers go first. */
struct process *move_first_on(const struct cluster *c, const char *node);

/* Not for MOVE_TRANSFER, which proceeds by itself. Call progress_look first. */
struct move_next move_decide(const struct cluster *c, const struct move *m, const struct reconcile_view *v);

#endif
