/* unlock - klammd's side of api/agent/unlock.h. It changes nothing in the store. */
#ifndef KLAMM_CONTROLPLANE_FLEET_UNLOCK_H
#define KLAMM_CONTROLPLANE_FLEET_UNLOCK_H

#include "controlplane/fleet/agents.h"

/* Adds the route. */
void unlock_offer(struct fleet *f);

#endif
