/* temporary - the IDs of temporary brokers, which hold a broker's replicas while a node drain moves it.
 *
 * The range lies above the IDs of controllers, and is low enough for the ports that are derived from a
 * broker's ID (controlplane/fleet/network/listeners.h). */
#ifndef KLAMM_CONTROLPLANE_STORE_TEMPORARY_H
#define KLAMM_CONTROLPLANE_STORE_TEMPORARY_H

#include "controlplane/store/store.h"

enum { TEMPORARY_ID_FIRST = 11001, TEMPORARY_ID_LAST = 16999 };

static inline bool broker_id_is_temporary(long id)
{
    return id >= TEMPORARY_ID_FIRST && id <= TEMPORARY_ID_LAST;
}

static inline bool process_is_temporary(const struct process *p)
{
    return p->kind == PROCESS_BROKER && broker_id_is_temporary(p->node_id);
}

static inline bool cluster_has_temporary(const struct cluster *c)
{
    for (struct list *at = c->processes.next; at != &c->processes; at = at->next)
        if (process_is_temporary(list_item(at, struct process, node)))
            return true;
    return false;
}

#endif
