/* klamm_groups - klamm's own JSON routes for the security groups of ec2.h (docs/reference/klamm-api.md).
 *
 * They serve `klamm firewall`, and add what EC2 has no call for: the member addresses of a group. */
#ifndef KLAMM_CONTROLPLANE_AWS_EC2_KLAMM_GROUPS_H
#define KLAMM_CONTROLPLANE_AWS_EC2_KLAMM_GROUPS_H

#include "controlplane/call/call.h"

void rest_klamm_list_security_groups(struct call *c);
/* These four are idempotent, except that removing what does not exist is an error. */
void rest_klamm_allow_ingress(struct call *c);
void rest_klamm_revoke_ingress(struct call *c);
void rest_klamm_add_security_group_member(struct call *c);
void rest_klamm_remove_security_group_member(struct call *c);

#endif
