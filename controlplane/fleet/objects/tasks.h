/* tasks - the keeper's requests to the object store, at most one at a time for each claim.
 *
 * A task's result is applied by the next pass of the reconcile loop, and only if the claim is still in the
 * phase in which the task began. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_TASKS_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_TASKS_H

#include <stdint.h>

struct object_keeper;

/* Applies the results. It may begin a transaction on the keeper's key store, which the caller commits. */
void object_tasks_collect(struct object_keeper *k);
/* Starts the tasks that are due. Returns the milliseconds until the next one, or 0. */
int64_t object_tasks_start(struct object_keeper *k);
/* After the keeper's job queues have been freed. */
void object_tasks_done(struct object_keeper *k);

#endif
