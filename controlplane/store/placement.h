/* placement - finds the processes of one node, and a process by its ID, without visiting every cluster.
 *
 * Every poll and report of an agent needs these lookups. The index is in memory only. It is discarded when a
 * process is added, moved or removed, and the next lookup rebuilds it. */
#ifndef KLAMM_CONTROLPLANE_STORE_PLACEMENT_H
#define KLAMM_CONTROLPLANE_STORE_PLACEMENT_H

#include "controlplane/store/store.h"

/* The only way to change the host of a process that already has one. */
void placement_set_host(struct process *p, const char *host);

/* Returns the first process on the node, or NULL. The others follow through `next_on_host`, oldest cluster
 * first. The chain is valid until a process is added, moved or removed. */
struct process *placement_first_on(struct store *s, const char *host);
/* Whether the node has a process that is not gone. */
bool placement_has_processes(struct store *s, const char *host);

#endif
