/* fleet - carries out what reconcile_cluster says, whenever an agent or a call has changed something or a
 * time has come. loop.h describes when it looks at what.
 *
 * Every action is one transaction, so klammd may die between any two and goes on from what is
 * stored. */
#ifndef KLAMM_CONTROLPLANE_FLEET_FLEET_H
#define KLAMM_CONTROLPLANE_FLEET_FLEET_H

#include <event2/event.h>

#include "controlplane/fleet/agents.h"

/* All borrowed for the fleet's life. Reconciles everything on the loop's first turn. */
struct fleet *fleet_new(struct event_base *base, struct store *s, struct ca *ca,
                        const struct config *config);
struct fleet *fleet_free(struct fleet *f);

#endif
