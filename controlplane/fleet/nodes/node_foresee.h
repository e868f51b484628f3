/* node_foresee - the steps of a dry run that starts or ends maintenance, or starts a drain (foresee.h). */
#ifndef KLAMM_CONTROLPLANE_FLEET_NODES_NODE_FORESEE_H
#define KLAMM_CONTROLPLANE_FLEET_NODES_NODE_FORESEE_H

#include "controlplane/fleet/foresee.h"

void node_foresee(struct store *before, struct store *fork, struct foresight *ret);

#endif
