/* storage - runs the block driver (block.h) of a volume's unencrypted or encrypted storage. During a
 * conversion a volume has both. Private to this folder. */
#ifndef KLAMM_AGENT_VOLUME_STORAGE_H
#define KLAMM_AGENT_VOLUME_STORAGE_H

#include "agent/volume/volume.h"

/* Both do nothing for the directory driver. */
err_t storage_run_plain(const struct volumes *v, const struct volume_owner *o, const struct volume_marker *m,
                        enum block_wish wish, int64_t bytes, struct why *reterr);
/* A sparse image that has no size (`bytes` is 0), or that could not grow later, is made as large as the disk
 * that holds it. It then cannot fill up before that disk does. */
err_t storage_run_encrypted(const struct volumes *v, const struct volume_owner *o,
                            const struct volume_marker *m, enum block_wish wish, int64_t bytes,
                            struct why *reterr);
/* ERR_UNSUPPORTED: the encrypted storage is too small for `bytes`, and the agent may not grow it. */
err_t storage_check_size(const struct volumes *v, const struct volume_owner *o, const struct volume_marker *m,
                         int64_t bytes, struct why *reterr);

#endif
