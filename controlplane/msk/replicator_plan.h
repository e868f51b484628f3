/* replicator_plan - the part of a dry run's plan that concerns replicators. */
#ifndef KLAMM_CONTROLPLANE_MSK_REPLICATOR_PLAN_H
#define KLAMM_CONTROLPLANE_MSK_REPLICATOR_PLAN_H

#include "controlplane/fleet/foresee.h"

struct fleet;

/* Adds the steps and risks of changed replicators that task_plan_add does not know of. */
void replicator_plan_add(struct fleet *f, struct store *before, struct store *fork, struct foresight *ret);

#endif
