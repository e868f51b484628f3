/* restore_nodes - which nodes can get the processes of a cluster that is being restored, and what
 * they report. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_RESTORE_NODES_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_RESTORE_NODES_H

#include "controlplane/placement/placement.h"
#include "controlplane/store/store.h"

/* A restore follows the loss of nodes, which usually have not been removed yet. If `c` is being restored,
 * closes the disconnected nodes in `p`. */
void restore_nodes_close_disconnected(struct store *s, const struct cluster *c, struct placement *p);
/* Whether a report with `reason`, which may be NULL, is the first to say that `p` has been downloaded. */
bool restore_nodes_has_news(const struct process *p, const char *reason);

#endif
