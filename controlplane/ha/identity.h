/* identity - how this klammd presents itself to the others. */
#ifndef KLAMM_CONTROLPLANE_HA_IDENTITY_H
#define KLAMM_CONTROLPLANE_HA_IDENTITY_H

#include "controlplane/config/config.h"
#include "controlplane/ha/journal.h"

/* Fills in the name, the ID, the URLs, the versions and the configuration. The digest of the configuration
 * covers the credentials and every setting that is not specific to a machine. ERR_INVALID: the listeners do
 * not determine one address, and etcd.address is not set. */
err_t identity_describe(const struct config *config, const struct journal *j, struct control_member *ret,
                        struct why *reterr);

/* The file `member` in data_dir has the ID, by which a removed klammd is recognized under any name, and is
 * distinguished from its replacement. A klammd that ran before it had the file keeps its name as its ID. */

/* Writes the file if it is missing. `is_new`: the klammd has just joined. */
err_t identity_create(const struct config *config, bool is_new, struct why *reterr);
/* The mark keeps a removed klammd out even while it cannot reach etcd. */
err_t identity_mark_removed(const struct config *config, struct why *reterr);
bool identity_is_removed(const struct config *config);
/* Deletes the file. */
void identity_forget(const struct config *config);

#endif
