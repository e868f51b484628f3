/* identity - how this klammd presents itself to the others. */
#ifndef KLAMM_CONTROLPLANE_HA_IDENTITY_H
#define KLAMM_CONTROLPLANE_HA_IDENTITY_H

#include "controlplane/config/config.h"
#include "controlplane/ha/journal.h"

/* Fills in all but the lease, the sequence and the problem. The digest of the configuration covers the
 * credentials and every setting that is not specific to a machine. ERR_INVALID: the listeners do not
 * determine one address, and etcd.address is not set. */
err_t identity_describe(const struct config *config, const struct journal *j, struct control_member *ret,
                        struct why *reterr);

#endif
