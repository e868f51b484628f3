/* transfers - drives the stored transfers of controllers (transfer/transfer.h) from the reconcile loop. */
#ifndef KLAMM_CONTROLPLANE_FLEET_DRAIN_TRANSFERS_H
#define KLAMM_CONTROLPLANE_FLEET_DRAIN_TRANSFERS_H

#include "controlplane/fleet/agents.h"

/* `ret_again_ms`: call again after this time; 0 if no transfer is active. An error means that the store is
 * broken. */
err_t transfers_look(struct fleet *f, int64_t *ret_again_ms, struct why *reterr);
/* Call after asks_done. */
void transfers_done(struct fleet *f);

#endif
