/* firewall - whether the nodes of a cluster enforce its security groups (docs/guides/networking.md). */
#ifndef KLAMM_CONTROLPLANE_ADMIN_FIREWALL_H
#define KLAMM_CONTROLPLANE_ADMIN_FIREWALL_H

#include "controlplane/call/call.h"

void rest_klamm_describe_firewall(struct call *c);

#endif
