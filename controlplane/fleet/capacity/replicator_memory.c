#include "controlplane/fleet/capacity/replicator_memory.h"

#include "controlplane/placement/placement.h"
#include "controlplane/store/replicator.h"

void capacity_reserve_replicators(struct store *s, struct placement_node *node)
{
    list_each(link, store_replicators(s))
        if (str_is(str_of(list_item(link, struct replicator, node)->host), node->name))
            node->taken.memory_bytes += REPLICATOR_MEMORY_BYTES;
}
