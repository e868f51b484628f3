/* plan - the steps of tasks in the result of a dry run. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_PLAN_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_PLAN_H

#include "controlplane/fleet/foresee.h"
#include "controlplane/store/tasks.h"

/* Adds the tasks that would be launched or removed, or whose owner has other `settings` in `fork`. */
void task_plan_add(struct store *before, struct store *fork, struct foresight *ret);
void task_plan_add_step(struct foresight *ret, const struct task *t, const char *action);

#endif
