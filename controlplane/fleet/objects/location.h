/* location - keeps a change of `object_store` in klammd.yaml from separating clusters from their objects. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_LOCATION_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_LOCATION_H

#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

/* For klammd's start. Fails if a cluster's objects are not at the configured location. Records a move that
 * `moved_from` confirms, or that of a directory that no longer exists; only then does it contact the store,
 * and block. */
err_t object_location_check(struct store *s, const struct config *config, struct why *reterr);

#endif
