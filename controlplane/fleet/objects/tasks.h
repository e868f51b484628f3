/* tasks - the keeper's requests to the object store, at most one at a time for each claim.
 *
 * A task's result is applied when its cluster is next stepped, and only if the claim is still in the
 * phase in which the task began. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_TASKS_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_TASKS_H

#include <stdint.h>

struct object_keeper;

/* Applies the result. It may begin a transaction on the keeper's key store, which the caller commits. */
void object_tasks_collect(struct object_keeper *k, const char *uuid);
/* Starts the task if it is due. Returns the milliseconds until it will be, or 0. */
int64_t object_tasks_start(struct object_keeper *k, const char *uuid);
/* After the keeper's job queues have been freed. */
void object_tasks_done(struct object_keeper *k);

#endif
