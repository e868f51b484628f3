/* tracker - follows one owner and its tasks: refreshes the spec, sets the stateInfo, and carries out the
 * decisions of lifecycle.h. Times are of the monotonic clock. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_TRACKER_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_TRACKER_H

#include "controlplane/fleet/tasks/driver.h"
#include "controlplane/fleet/tasks/history.h"
#include "controlplane/fleet/tasks/hosts.h"
#include "controlplane/fleet/tasks/process_view.h"

struct task_tracker {
    struct process_view process;
    struct trouble no_node; /* why the last attempt to place it failed */
    int64_t assigned_ms, attempted_ms;
    bool was_withheld; /* a poll was answered before the spec had been built */
    void *metrics;     /* of the driver */
};

struct owner_tracker {
    struct list due; /* of the runner */
    struct task_owner *owner;
    const struct task_driver *driver;
    struct desired desired;
    json_t *stored;               /* {digest, session}: the member `desired` of `fleet` for this spec */
    int64_t inputs[4];            /* counters of what `desired` was built from */
    int64_t built_ms, checked_ms; /* 0: never */
    bool is_outdated;             /* the API has changed the owner */
    struct task_history history;
    int64_t troubled_since_ms, unknown_since_ms; /* 0: it is not */
};

/* Gives a tracker to the owner and to each of its tasks, unless they have one. */
struct owner_tracker *tracker_attach(struct task_owner *o, const struct task_driver *driver, int64_t now_ms);
/* Frees them, if there are any. */
void tracker_detach(struct task_owner *o);

/* NULL unless the status describes the present. */
const json_t *tracker_get_fresh_status(struct store *s, const struct task *t, int64_t now_ms);

/* Takes the next step in a transaction of its own, which can free the owner and its trackers. While the store
 * cannot be changed, it only updates the stateInfo in memory. An error means that the store is broken. */
err_t tracker_advance(struct owner_tracker *tracker, const struct task_environment *e, const struct hosts *h,
                      int64_t now_ms, bool *ret_has_changed, struct why *reterr);

#endif
