/* trust - connects the rotation of klammd's CA (security/rotation.h) to the fleet. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TRUST_H
#define KLAMM_CONTROLPLANE_FLEET_TRUST_H

#include "controlplane/fleet/security/rotation.h"

struct fleet;

const struct rotation *fleet_rotation(const struct fleet *f);
/* Advances the rotation. Returns when to call again; 0: only after a change. */
int64_t fleet_rotate_ca(struct fleet *f);

#endif
