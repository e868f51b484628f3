/* trust - gives access to the rotation of klammd's CA (security/rotation.h). */
#ifndef KLAMM_CONTROLPLANE_FLEET_TRUST_H
#define KLAMM_CONTROLPLANE_FLEET_TRUST_H

#include "controlplane/fleet/security/rotation.h"

struct fleet;

const struct rotation *fleet_rotation(const struct fleet *f);

#endif
