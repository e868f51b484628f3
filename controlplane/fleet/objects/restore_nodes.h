/* restore_nodes - which nodes can get the processes of a cluster that is being restored. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_RESTORE_NODES_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_RESTORE_NODES_H

#include "controlplane/placement/placement.h"
#include "controlplane/store/store.h"

/* A restore follows the loss of nodes, which usually have not been removed yet. If `c` is being restored,
 * closes the disconnected nodes in `p`. */
void restore_nodes_close_disconnected(struct store *s, const struct cluster *c, struct placement *p);

#endif
