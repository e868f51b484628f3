/* history - turns an owner's problems into events. Pure.
 *
 * What has been recorded is kept in the member `problems` of the owner's `fleet`, so a restart repeats no
 * event. At most HISTORY_PER_CODE_MAX problems of one code are recorded at a time, and a problem is cleared
 * only after HISTORY_SETTLE_MS of absence, so that flapping has a bounded cost.
 *
 * The caller stores the events (store_put_owner_event) together with the owner. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_HISTORY_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_HISTORY_H

#include "controlplane/fleet/tasks/trouble.h"
#include "controlplane/store/tasks.h"

enum { HISTORY_PER_CODE_MAX = 5, HISTORY_RECORDED_MAX = 150, HISTORY_SETTLE_MS = 5000 };

/* The zero struct is empty. Times are of the monotonic clock. */
struct task_history {
    json_t *absent_since; /* by the key of a recorded problem */
};

void task_history_done(struct task_history *h);

/* Appends {type, message, detail} to `events`. Takes over `message`. */
void task_history_append_event(json_t *events, const char *type, json_t *detail, json_t *message);

/* `own` is klammd's own finding, and may be NULL. `status` is NULL unless it is fresh; the process's problems
 * are then neither added nor cleared. */
void task_history_note_problems(struct task_history *h, struct task_owner *o, const struct trouble *own,
                                const json_t *status, int64_t now_ms, json_t *events);

#endif
