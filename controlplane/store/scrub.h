/* scrub - removes overwritten and deleted data from the files of the store. */
#ifndef KLAMM_CONTROLPLANE_STORE_SCRUB_H
#define KLAMM_CONTROLPLANE_STORE_SCRUB_H

#include "controlplane/store/store.h"

/* Rewrites the database without its free space and empties the write-ahead log. Must be called outside a
 * transaction, and needs free disk space of up to twice the database's size. A failure (ERR_NO_SPACE,
 * ERR_BUSY, ERR_IO) leaves the store usable. */
err_t store_scrub(struct store *s, struct why *reterr);

#endif
