/* node_state - the administrative state of a node: its cordon, maintenance and drain.
 *
 * The state is the document "node-state/NAME" of the resource table; a node without one is in service. This
 * module depends only on the store. Callers change the state between store_begin and store_commit. */
#ifndef KLAMM_CONTROLPLANE_STORE_NODE_STATE_H
#define KLAMM_CONTROLPLANE_STORE_NODE_STATE_H

#include "controlplane/store/store.h"

enum node_maintenance {
    NODE_MAINTENANCE_NONE,
    NODE_MAINTENANCE_ENTERING, /* its processes are being stopped */
    NODE_MAINTENANCE_ACTIVE,   /* they are stopped; the agent may be disconnected for any length of time */
    NODE_MAINTENANCE_LEAVING,  /* they are starting and catching up */
};

/* Follows fleet/nodes/node_drain.h. A drain that does not succeed returns to NODE_DRAIN_NONE. */
enum node_drain { NODE_DRAIN_NONE, NODE_DRAIN_RUNNING, NODE_DRAIN_DONE };

struct node_state {
    bool cordoned; /* by `klamm node cordon`, or by the start of a drain; until `klamm node uncordon` */
    enum node_maintenance maintenance;
    enum node_drain drain;
};

struct node_state node_state_get(struct store *s, const char *name);
void node_state_put(struct store *s, const char *name, struct node_state state);

/* Why nothing new may be placed on the node, to follow "is": "cordoned", "in maintenance" or "being
 * drained". Returns NULL if the node accepts placements. */
const char *node_state_closed_reason(struct store *s, const char *name);

/* Whether the node is entering, in or leaving maintenance. */
bool node_state_in_maintenance(struct store *s, const char *name);
/* A process of `c` on such a node, or NULL. Processes that are gone do not count. */
const struct process *node_state_process_in_maintenance(struct store *s, const struct cluster *c);
/* The state of the cluster as the API shows it: MAINTENANCE in place of ACTIVE if it has such a process. */
const char *node_state_cluster_state(struct store *s, const struct cluster *c);

/* The API's name of the state: IN_SERVICE, CORDONED, ENTERING_MAINTENANCE, IN_MAINTENANCE,
 * LEAVING_MAINTENANCE, DRAINING or DRAINED. */
const char *node_state_name(struct node_state state);

/* The key under which the events of a node are stored, in place of a cluster's ARN (store/event.h). The
 * caller frees it. */
char *node_state_events_key(const char *name);
/* Records an event in the history of the node, and in the history of each cluster with a process on it. */
void node_state_put_event(struct store *s, const char *name, const char *type, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#endif
