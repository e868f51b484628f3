/* ext4 - the file system of encrypted loop and LVM volumes. XFS, which the others use, has no encryption.
 *
 * The kernel does not encrypt the root directory of a file system, so the data is in a subdirectory
 * (encrypted.h). `root` is the mount point of the whole file system. */
#ifndef KLAMM_AGENT_VOLUME_EXT4_H
#define KLAMM_AGENT_VOLUME_EXT4_H

#include "agent/volume/host.h"

/* `is_image`: `path` is a new file, which reads as zeros. */
err_t ext4_format(struct host *h, const char *path, int64_t bytes, bool is_image, struct why *reterr);
/* `discard`: return the blocks of deleted files to the disk below. A file system that has recorded an error
 * is checked with e2fsck, because the kernel refuses to grow it otherwise. ERR_BUSY: the check is still
 * running (ext4_check.h); call this again later. */
err_t ext4_mount(struct host *h, const char *device, const char *root, bool is_image, bool discard,
                 struct why *reterr);
/* Creates the file that ext4_has_shut_down opens, and closes `root` to other users. */
err_t ext4_prepare_root(const char *root, struct why *reterr);
/* Whether an I/O error has made the file system unusable until it is mounted again. Does no disk I/O. */
bool ext4_has_shut_down(const char *root);
/* The kernel notices that the journal has failed only when something is changed. Changes a timestamp. */
void ext4_test_journal(const char *root);
/* ERR_CLOSED: it has shut down. */
err_t ext4_read_size(const char *device, const char *root, int64_t *ret_bytes, struct why *reterr);
/* Online growth needs CAP_SYS_RESOURCE, which containers usually lack. */
bool ext4_may_grow(void);
err_t ext4_grow(const char *root, int64_t bytes, struct why *reterr);

#endif
