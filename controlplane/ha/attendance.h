/* attendance - counts the agents that reach this klammd, to detect a leader that they cannot reach. Pure.
 *
 * Times are those of one monotonic clock. The zero struct is empty. */
#ifndef KLAMM_CONTROLPLANE_HA_ATTENDANCE_H
#define KLAMM_CONTROLPLANE_HA_ATTENDANCE_H

#include "common/map.h"

enum { ATTENDANCE_GAP_MS = 60000 }; /* a connected agent calls more often */

struct attendance {
    struct map visits; /* by the name of the node */
};

/* Forgets all agents. */
void attendance_done(struct attendance *a);
void attendance_note(struct attendance *a, const char *node, int64_t now_ms);
/* Counts the agents that have been calling for at least `span_ms`, with no gap since. */
int64_t attendance_count(const struct attendance *a, int64_t span_ms, int64_t now_ms);

#endif
