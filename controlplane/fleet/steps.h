/* steps - all that the fleet does for one cluster, for one node, and once in each turn of loop.h.
 *
 * A step does what can be done now, and gives the milliseconds after which it must run again even if nothing
 * is marked; 0 means never. klammd exits if the store breaks. */
#ifndef KLAMM_CONTROLPLANE_FLEET_STEPS_H
#define KLAMM_CONTROLPLANE_FLEET_STEPS_H

#include "controlplane/fleet/fleet_internal.h"

/* Before the clusters: what belongs to no single cluster. */
int64_t steps_begin_turn(struct fleet *f);
/* Returns false if the cluster has been removed. */
bool steps_advance_cluster(struct fleet *f, struct cluster *c, int64_t *ret_again_ms);
/* After the clusters, and before any poll is answered: the records that all clusters share. */
int64_t steps_end_clusters(struct fleet *f);
int64_t steps_advance_node(struct fleet *f, const struct node *n);

/* The sooner of two such times. */
static inline int64_t steps_sooner(int64_t a, int64_t b)
{
    return a && (!b || a < b) ? a : b;
}

#endif
