/* liveness - whether the last report of a node's agent still describes the node.
 *
 * An open poll request proves nothing, because it stays open when the node freezes or is cut off. Only
 * reports count. Agents of every release report after each poll response, so the monitor answers polls
 * early (controlplane/health/monitor.h). */
#ifndef KLAMM_CONTROLPLANE_FLEET_LIVENESS_H
#define KLAMM_CONTROLPLANE_FLEET_LIVENESS_H

#include "controlplane/store/store.h"

enum {
    LIVENESS_PROBE_MS = 4000,    /* without a report, until klammd asks for one */
    LIVENESS_TIMEOUT_MS = 10000, /* without a report, until the node is unreachable */
};

enum liveness {
    LIVENESS_CURRENT,
    LIVENESS_AWAITED, /* no current report, but it is too early to conclude: klammd or the agent restarts */
    LIVENESS_UNREACHABLE,
    LIVENESS_REMOVED,
};

/* `n` may be NULL. All times are of the monotonic clock. */
enum liveness liveness_of(const struct node *n, int64_t now_ms);
/* Extends the timeout, at most to a whole one from `now_ms`, unless it had expired at `as_of_ms`. */
void liveness_extend(struct node *n, int64_t as_of_ms, int64_t by_ms, int64_t now_ms);
bool liveness_is_current(const struct node *n, int64_t now_ms);
/* Whether the agent has an open poll, or is between two polls, and its reports are not overdue. */
bool liveness_is_connected(const struct node *n, int64_t now_ms);
/* Whether the agent has an open poll, or had one a moment ago. Its reports may be overdue. */
bool liveness_is_polling(const struct node *n, int64_t now_ms);
/* The state that the agent of `n` reported for the process, or "unknown" if that report is stale. */
const char *liveness_process_state(const struct node *n, const struct process *p, int64_t now_ms);

#endif
