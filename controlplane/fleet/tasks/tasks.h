/* tasks - runs the tasks of the store: places them on nodes, has their specs built, and follows what their
 * processes report.
 *
 * The API stores what a caller has asked for: a new owner (CREATING), new settings or another count
 * (UPDATING), or a deletion (DELETING). It records the event of that request, commits, and calls
 * tasks_notify_change. This module does the rest: it sets each task's node, generation, revision and port,
 * the states RUNNING and FAILED and the state's code and message, and it removes a deleted owner from the
 * store. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_TASKS_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_TASKS_H

#include "controlplane/fleet/tasks/driver.h"

/* A fleet that has tasks needs this before its event loop runs. `drivers` has an entry for each kind, and
 * ends with a zeroed one. Both arguments are kept. */
void tasks_set_drivers(struct fleet *f, const struct task_driver *drivers,
                       const struct role_functions *functions);
const struct task_driver *tasks_get_driver(const struct fleet *f, const struct task_kind *kind);
const struct task_environment *tasks_get_environment(const struct fleet *f);

/* Call it after committing any change of `o` to the fleet's store. */
void tasks_notify_change(struct fleet *f, struct task_owner *o);

/* The status is borrowed until control returns to the event loop. */
struct task_observation {
    const json_t *status; /* the latest of the task's current generation, or NULL */
    int64_t reported_ms;  /* when that status arrived, by the wall clock; 0: there is none */
    bool is_fresh;        /* the status describes the present: the process runs, and its node reports */
};

/* `t` may belong to a fork of the store. */
struct task_observation tasks_observe(struct fleet *f, const struct task *t);
/* Returns the status if it is fresh and the process is not fenced, and otherwise NULL. */
const json_t *tasks_find_current_status(struct fleet *f, const struct task *t);

/* Calls `record_metrics` of the drivers. */
void tasks_record_metrics(struct fleet *f, struct metric_history *h, int64_t wall_ms);

#endif
