/* task_drivers - klammd's side of each kind of task (api/agent/task_kinds.h). */
#ifndef KLAMM_CONTROLPLANE_TASK_DRIVERS_H
#define KLAMM_CONTROLPLANE_TASK_DRIVERS_H

#include "controlplane/fleet/tasks/tasks.h"

/* Ends with a zeroed entry. */
extern const struct task_driver task_drivers[];

#endif
