/* history - turns a replicator's problems and cutover phases into events. Pure.
 *
 * What has been recorded is kept in the members `problems` and `cutover` of the replicator's `fleet`, so a
 * restart repeats no event. At most HISTORY_PER_CODE_MAX problems of one code are recorded at a time, and a
 * problem is cleared only after HISTORY_SETTLE_MS of absence, so that flapping has a bounded cost.
 *
 * The functions append {type, message, detail} to `events`. The caller stores the events together with the
 * replicator. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_HISTORY_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_HISTORY_H

#include "controlplane/fleet/replicators/trouble.h"
#include "controlplane/store/replicator.h"

enum { HISTORY_PER_CODE_MAX = 5, HISTORY_RECORDED_MAX = 150, HISTORY_SETTLE_MS = 5000 };

/* The zero struct is empty. Times are of the monotonic clock. */
struct replicator_history {
    json_t *absent_since; /* by the key of a recorded problem */
    int64_t phase_recorded_ms;
};

void replicator_history_done(struct replicator_history *h);

/* `own` is klammd's own finding, and may be NULL. `status` is NULL unless it is fresh; the process's problems
 * are then neither added nor cleared. */
void replicator_history_note_problems(struct replicator_history *h, struct replicator *r,
                                      const struct trouble *own, const json_t *status, int64_t now_ms,
                                      json_t *events);
void replicator_history_note_cutover(struct replicator_history *h, struct replicator *r, const json_t *status,
                                     int64_t now_ms, json_t *events);

#endif
