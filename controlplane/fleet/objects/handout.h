/* handout - klammd's side of api/agent/objects.h. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_HANDOUT_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_HANDOUT_H

#include "controlplane/fleet/objects/keeper.h"

/* Adds the object store to the `response` to a node's `poll`. A process that needs the store and cannot have
 * it yet is left out, and gets a reason. */
void object_handout_answer_poll(const struct object_keeper *k, const struct node *n, const json_t *poll,
                                json_t *response);
/* Appends the key of the object store to the list `keys`, if the process is on the node and needs one. */
void object_handout_add_key(const struct object_keeper *k, const struct node *n, const char *id,
                            json_t *keys);

#endif
