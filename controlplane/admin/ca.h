/* ca - the API of klammd's own CA, and what `klamm doctor` reports about certificates. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_CA_H
#define KLAMM_CONTROLPLANE_ADMIN_CA_H

#include "controlplane/admin/doctor.h"
#include "controlplane/call/call.h"

void rest_klamm_describe_ca(struct call *c);
void rest_klamm_rotate_ca(struct call *c);
void rest_klamm_retire_ca(struct call *c);

/* Certificates that expire soon, a rotation that does not progress, and node keys that await revocation. */
void doctor_certificates(struct doctor *d, const struct fleet *f);

#endif
