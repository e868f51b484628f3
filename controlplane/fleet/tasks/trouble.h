/* trouble - the stateInfo codes that klammd itself gives an owner. Its processes report others. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_TROUBLE_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_TROUBLE_H

#include "common/err.h"

#define TROUBLE_ROLE "ConfigurationError.RoleUnusable"
#define TROUBLE_SECRET "ConfigurationError.SecretUnusable"
#define TROUBLE_CLUSTER "ConfigurationError.ClusterUnusable"
#define TROUBLE_NO_NODE "PlacementError.NoSuitableNode"
#define TROUBLE_CRASHING "ProcessError.Crashing"
#define TROUBLE_FENCED "ProcessError.Fenced"
#define TROUBLE_UNKNOWN "ProcessError.StatusUnknown"

struct trouble {
    const char *code; /* static; NULL: there is none */
    struct why why;
};

#endif
