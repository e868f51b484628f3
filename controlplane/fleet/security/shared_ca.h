/* shared_ca - keeps the CA of replicated klammds equal.
 *
 * The leader stores pki/ca.key and pki/ca.crt, sealed, in the commit of each step of a rotation. The other
 * klammds write them to their own pki/. The sealing key stays the same across rotations, so a klammd can open
 * the record however many rotations it has missed. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_SHARED_CA_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_SHARED_CA_H

#include "controlplane/fleet/security/ca.h"
#include "controlplane/store/store.h"

/* Writes to the open transaction. */
err_t shared_ca_put(struct store *s, const struct ca *ca, struct why *reterr);
/* Writes the files that differ from the record. Pass `*ret_next_signs` to ca_follow. */
err_t shared_ca_install(const char *data_dir, const char *record, bool *ret_next_signs, struct why *reterr);

#endif
