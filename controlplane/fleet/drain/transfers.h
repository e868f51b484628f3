/* transfers - drives the stored transfers of controllers (transfer/transfer.h) from the reconcile loop. */
#ifndef KLAMM_CONTROLPLANE_FLEET_DRAIN_TRANSFERS_H
#define KLAMM_CONTROLPLANE_FLEET_DRAIN_TRANSFERS_H

#include "controlplane/fleet/agents.h"

/* Does what can be done now. Returns the milliseconds until the next look, or 0 if no transfer is active. */
int64_t transfers_look(struct fleet *f);
/* Call after asks_done. */
void transfers_done(struct fleet *f);

#endif
