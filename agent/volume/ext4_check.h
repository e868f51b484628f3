/* ext4_check - runs e2fsck on a thread, because it can take much longer than the agent's loop may block.
 *
 * A check is identified by `root`, the mount point of its file system. The functions are for the agent's
 * loop. e2fsck has no time limit, and dies with the agent; the next mount then starts it again. */
#ifndef KLAMM_AGENT_VOLUME_EXT4_CHECK_H
#define KLAMM_AGENT_VOLUME_EXT4_CHECK_H

#include <stdbool.h>

#include "common/err.h"

/* Starts a check of `device`, which is not mounted, and waits briefly, since most checks are short. Takes
 * over `fd`, an open descriptor that keeps a loop device attached until ext4_check_end. */
void ext4_check_start(const char *root, const char *device, int fd);
bool ext4_check_is_running(const char *root);
/* Logs the result of a finished check and forgets it. ERR_BUSY: it is still running. ERR_NOT_FOUND: there
 * is none. */
err_t ext4_check_end(const char *root, struct why *reterr);

#endif
