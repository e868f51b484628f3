/* current - copies the database for a backup, and checks that the copy is current.
 *
 * The copy of a replicated klammd is current if it has every commit that etcd had when the call began, and
 * none that etcd lacks. A standby gets a few seconds to reach that fixed position, so further commits do not
 * delay it. The database of a single klammd is always current. */
#ifndef KLAMM_CONTROLPLANE_BACKUP_CURRENT_H
#define KLAMM_CONTROLPLANE_BACKUP_CURRENT_H

#include "controlplane/config/config.h"
#include "controlplane/store/copy.h"

/* `ret_doubt` says why the copy is not known to be current, and is empty if it is. Errors are those of
 * store_copy, and ERR_NOT_FOUND for a standby that has no data yet. `ret` must be zero; call store_copy_done
 * even after a failure. */
err_t current_copy_store(const struct config *config, struct store_copy *ret, struct why *ret_doubt,
                         struct why *reterr);

#endif
