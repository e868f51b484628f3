/* ca - the API of klammd's own CA. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_CA_H
#define KLAMM_CONTROLPLANE_ADMIN_CA_H

#include "controlplane/call/call.h"

void rest_klamm_describe_ca(struct call *c);
void rest_klamm_rotate_ca(struct call *c);
void rest_klamm_retire_ca(struct call *c);

#endif
