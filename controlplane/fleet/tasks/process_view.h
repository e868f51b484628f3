/* process_view - what the agent has reported about a task's current process. Pure; kept in memory only.
 * Times are of the monotonic clock unless stated otherwise. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_PROCESS_VIEW_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_PROCESS_VIEW_H

#include "api/agent/tasks.h"
#include "controlplane/store/tasks.h"

/* This many restarts within this time are a crash loop. */
enum { PROCESS_VIEW_CRASHES = 3, PROCESS_VIEW_CRASH_WINDOW_MS = 60000 };

/* The zero struct describes a process of which nothing has been reported. */
struct process_view {
    bool is_reported, is_listed; /* the node has reported; its last report has the process */
    enum task_process_state state;
    char reason[TASK_REASON_BYTES]; /* the last that the agent gave */
    int64_t failing_since_ms;             /* 0 unless `state` is TASK_PROCESS_FAILED */
    int64_t restarts, restarted_ms[PROCESS_VIEW_CRASHES]; /* oldest first */
    int64_t newest;                       /* the highest generation or revision that the store lacks, or 0 */
    json_t *status;                       /* of the task's generation, or NULL */
    int64_t status_ms, status_wall_ms;
};

void process_view_reset(struct process_view *v);

/* Takes a report of the task's node. `seen` is NULL if the report does not list the task. */
void process_view_take_report(struct process_view *v, const struct task *t,
                              const struct seen_task *seen, int64_t now_ms, int64_t wall_ms);

/* Whether the status describes the present, provided that the node is still reporting. */
bool process_view_has_current_status(const struct process_view *v, int64_t now_ms);
/* Whether the process does not start or keeps exiting. */
bool process_view_is_crashing(const struct process_view *v, int64_t now_ms);

#endif
