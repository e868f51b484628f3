/* loop - decides what the fleet looks at, and when. The work on each item is in steps.h.
 *
 * A turn steps the clusters and then the nodes that are due (store/marks.h), for at most LOOP_TURN_MS, so the
 * cost of a change does not depend on the size of the installation. Stepping a cluster marks its nodes.
 *
 * A sweep also steps every cluster and node once in LOOP_SWEEP_MS. The steps depend only on the current
 * state, so a missing mark can delay work until then but cannot lose it. Work that the sweep finds is logged
 * as reconcile_missed, and counted. */
#ifndef KLAMM_CONTROLPLANE_FLEET_LOOP_H
#define KLAMM_CONTROLPLANE_FLEET_LOOP_H

#include "controlplane/fleet/fleet_internal.h"

enum { LOOP_TURN_MS = 5, LOOP_SWEEP_MS = 60000 };

/* The first turn steps everything. */
void fleet_loop_start(struct fleet *f);
void fleet_loop_stop(struct fleet *f);

#endif
