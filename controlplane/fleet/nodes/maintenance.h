/* maintenance - the stored transitions of a node's maintenance (docs/guides/maintenance.md).
 *
 *   NONE --start--> ENTERING --brokers, then controllers have stopped--> ACTIVE
 *   ENTERING, ACTIVE --end--> LEAVING --in sync, and leading again--> NONE
 *
 * Maintenance sets the desired state of the node's processes to WANTED_STOPPED, which klammd and the agent
 * both store, so it outlasts any restart. The next step follows from the state of those processes alone.
 * maintenance_loop.h takes the steps. Functions that change something write to the open transaction of `s`,
 * which may be a fork. Times are wall-clock times. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NODES_MAINTENANCE_H
#define KLAMM_CONTROLPLANE_FLEET_NODES_MAINTENANCE_H

#include "controlplane/store/store.h"

enum maintenance_step {
    MAINTENANCE_IDLE,
    MAINTENANCE_START,            /* for stop_requests.h; maintenance_decide never returns it */
    MAINTENANCE_STOP_BROKERS,     /* if node_guard.h permits it */
    MAINTENANCE_STOP_CONTROLLERS, /* likewise */
    MAINTENANCE_AWAIT_STOP,       /* of `process` */
    MAINTENANCE_ENTER,            /* everything has stopped */
    MAINTENANCE_AWAIT_START,      /* of `process` */
    MAINTENANCE_FAIL,             /* `process` does not start */
    MAINTENANCE_RESTORE,          /* everything runs: give leadership back, then finish */
    MAINTENANCE_RELEASE,          /* the node was removed */
};

struct maintenance_next {
    enum maintenance_step step;
    const struct process *process;
};

struct maintenance_next maintenance_decide(struct store *s, const struct node *n);

/* The newest start or end of the node, borrowed; NULL if there was none:
 *
 *   action     "start" or "end"
 *   state      "running", "done", "cancelled" or "failed"
 *   reason     what it is doing or waiting for, or how it ended
 *   accepted   as in node_guard.h
 *   byAgent    true if the node's agent asked for it (stop_requests.h)
 *   cancelled  true while a cancelled start is being undone
 *   startedMs, endedMs */
const json_t *maintenance_record(struct store *s, const char *node);
/* Counts the node's processes, and those that have reached their desired state. */
void maintenance_count(struct store *s, const char *node, unsigned *ret_done, unsigned *ret_total);

/* The caller has checked the guard. `accepted` is copied. */
void maintenance_start(struct store *s, const char *node, const json_t *accepted, int64_t now_ms);
/* Whether the node is in a maintenance, or entering one, that ends when its agent starts again. */
bool maintenance_is_by_agent(struct store *s, const char *node);
void maintenance_set_by_agent(struct store *s, const char *node, bool is_by_agent);
/* Ends the maintenance, or cancels a start that is in progress. If a start is already being undone, that
 * becomes an ordinary end. Otherwise it has no effect. */
void maintenance_end(struct store *s, const char *node, int64_t now_ms);
/* Undoes a start that is in progress, or stops waiting for an end. Otherwise it has no effect. */
void maintenance_cancel(struct store *s, const char *node, int64_t now_ms);
/* Call this when the node runs a process with a newer revision than the store has. The store was then
 * restored from a backup, and a maintenance that it records must not stop the processes again. */
void maintenance_end_outdated(struct store *s, const char *node, int64_t now_ms);

void maintenance_stop_processes(struct store *s, const char *node, enum process_kind kind);
void maintenance_set_reason(struct store *s, const char *node, const char *reason);
void maintenance_enter(struct store *s, const char *node, int64_t now_ms);
/* Returns the node to service. `failure` is NULL, or says why its processes are not ready. */
void maintenance_finish(struct store *s, const char *node, const char *failure, int64_t now_ms);
/* For a removed node: ends its maintenance, so that its processes are replaced like any others. */
void maintenance_release(struct store *s, const char *node, int64_t now_ms);

#endif
