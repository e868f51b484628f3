/* service_role - lets klammd act as a role that trusts kafka.amazonaws.com. The role is subject to the same
 * permission checks as a caller of the API. */
#ifndef KLAMM_CONTROLPLANE_SERVICE_ROLE_H
#define KLAMM_CONTROLPLANE_SERVICE_ROLE_H

#include "controlplane/fleet/tasks/role.h"

extern const struct role_functions service_role_functions;

#endif
