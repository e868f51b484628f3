/* replicator_memory - the memory that replicators reserve on their nodes. They reserve nothing else. */
#ifndef KLAMM_CONTROLPLANE_FLEET_CAPACITY_REPLICATOR_MEMORY_H
#define KLAMM_CONTROLPLANE_FLEET_CAPACITY_REPLICATOR_MEMORY_H

#include "controlplane/placement/placement.h"
#include "controlplane/store/store.h"

enum {
    REPLICATOR_MEMORY_BYTES = 512 << 20,
    /* The limit of its cgroup. It needs more than its reservation only while it copies a very large batch. */
    REPLICATOR_PEAK_BYTES = 1 << 30,
};

/* Adds the replicators of the node to its `taken`. */
void capacity_reserve_replicators(struct store *s, struct placement_node *node);

#endif
