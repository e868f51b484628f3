/* drain - moves every broker and controller of a node to other nodes of its zone, with their data.
 *
 * Clusters are drained one after another, each by an operation of type DRAIN_OPERATION. A cluster that is
 * busy is waited for. The drain ends at the first operation that fails or is cancelled; processes that have
 * already moved stay where they are. See controlplane/fleet/drain/README.md.
 *
 * The newest drain of a node is stored as the resource drain/<node>. The caller cordons the node. */
#ifndef KLAMM_CONTROLPLANE_FLEET_DRAIN_DRAIN_H
#define KLAMM_CONTROLPLANE_FLEET_DRAIN_DRAIN_H

#include "controlplane/fleet/act.h"

#define DRAIN_OPERATION "DRAIN_NODE"

enum drain_state { DRAIN_NONE, DRAIN_RUNNING, DRAIN_CANCELLING, DRAIN_DONE, DRAIN_CANCELLED, DRAIN_FAILED };

/* Returns the moves that a drain of `n` would make, in order, as a new list of
 *
 *   {clusterArn, clusterName, process: "broker" or "controller", id, from, to, bytes, state: "pending"}
 *
 * `bytes` is the used size of the volume, and is absent if unknown; a broker's data is copied twice. Changes
 * nothing. ERR_CONFLICT: the drain is refused, and `reterr` names the node or cluster that prevents it. */
err_t drain_plan(const struct act *a, const struct node *n, json_t **ret, struct why *reterr);

/* In the open transaction; call fleet_wake after the commit. `moves` is the result of drain_plan and is
 * borrowed. `rate_bytes` limits the bytes per second that each broker copies; 0 selects the default of a
 * rebalance. */
void drain_start(const struct act *a, const struct node *n, const json_t *moves, int64_t rate_bytes);

/* In the open transaction; call fleet_wake after the commit. Has no effect unless the state is DRAIN_RUNNING.
 * The move in progress is rolled back, or completed if its old volume is already being deleted. */
void drain_cancel(const struct act *a, const struct node *n);

enum drain_state drain_state_of(struct store *s, const char *node);

/* Returns the newest drain of the node as a new object, or NULL if there was none:
 *
 *   state         "running", "cancelling", "done", "cancelled" or "failed"
 *   reason        what it is doing or waiting for, or why it ended
 *   startedMs, endedMs (absent until it has ended)
 *   movesTotal, movesDone
 *   moves         as above; `state` is "pending", "moving" or "done", and `to` may differ from the plan
 *   operationArn, step   of the cluster operation in progress, if any */
json_t *drain_describe(struct store *s, const struct node *n);

/* Takes all steps that are possible now, each in its own transaction. `ret_again_ms`: call again after this
 * time; 0 if no drain is in progress. An error means that the store is broken. */
err_t drain_advance(const struct act *a, const struct node *n, int64_t *ret_again_ms, struct why *reterr);

#endif
