/* task_page - the metrics of tasks for Prometheus: three families for each kind that has an owner, followed
 * by those of its driver. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_TASK_PAGE_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_TASK_PAGE_H

#include "common/metrics/metrics.h"

struct fleet;
struct store;

void task_page_put(struct store *s, struct fleet *f, struct metrics *m);

#endif
