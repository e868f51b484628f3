#include "controlplane/fleet/capacity/replicator_memory.h"

#include "controlplane/placement/placement.h"
#include "controlplane/store/replicator.h"

void capacity_reserve_replicators(struct store *s, const struct map *nodes)
{
    list_each(link, store_replicators(s)) {
        const char *name = list_item(link, struct replicator, node)->host;
        struct placement_node *host = name ? map_get_str(nodes, str_of(name)) : NULL;

        if (host)
            host->taken.memory_bytes += REPLICATOR_MEMORY_BYTES;
    }
}
