/* handout - klammd's side of api/agent/objects.h. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_HANDOUT_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_HANDOUT_H

#include "controlplane/fleet/objects/keeper.h"

/* Adds the object store to the `response` to a node's `poll`. A process that needs the store and cannot have
 * it yet is left out, and gets a reason. */
void object_handout_answer_poll(const struct object_keeper *k, const struct node *n, const json_t *poll,
                                json_t *response);

#endif
