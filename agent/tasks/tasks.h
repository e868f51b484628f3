/* tasks - the supervised tasks of this node (api/agent/tasks.h). Owned by the agent's loop. */
#ifndef KLAMM_AGENT_TASKS_TASKS_H
#define KLAMM_AGENT_TASKS_TASKS_H

#include "agent/tasks/task.h"

struct tasks;

/* Adopts the tasks that are running. The others wait for tasks_start or tasks_want, because they may have
 * been deleted while the agent was down. `o` is copied; what it points to is kept. */
struct tasks *tasks_new(const struct task_options *o);
/* Running processes keep running. NULL is fine; returns NULL. */
struct tasks *tasks_free(struct tasks *all);

/* Launches the tasks that were wanted last. */
void tasks_start(struct tasks *all);
/* Applies the answer to a poll, which may be NULL. */
void tasks_want(struct tasks *all, const json_t *answer);
/* Adds the member of each kind to `report`, and the results of examinations to its `answers`. */
void tasks_report(struct tasks *all, json_t *report);

/* Whether the node still has the task with that result of task_make_id. */
bool tasks_contain(const struct tasks *all, const char *id);

void tasks_shutdown(struct tasks *all);
bool tasks_are_down(const struct tasks *all);

#endif
