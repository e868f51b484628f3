/* ownership - changes the owner of a volume's files. No process may be running on the volume.
 *
 * The previous owner controlled the content, so nothing below `root` is reached through a symbolic link or a
 * mount point. `root` itself is the agent's, and may be either. */
#ifndef KLAMM_AGENT_SUPERVISE_OWNERSHIP_H
#define KLAMM_AGENT_SUPERVISE_OWNERSHIP_H

#include <sys/types.h>

#include "common/err.h"

/* Whether `id` owns `root` and the entries directly in it. False after an interrupted ownership_give. */
bool ownership_looks_complete(const char *root, uid_t id);

/* Makes `id` the user and group of `root` and of its directories and regular files, durably. It can be
 * repeated after a failure or a crash. ERR_FORBIDDEN: a directory that root does not own contains a hard link
 * to another user's file. */
err_t ownership_give(const char *root, uid_t id, struct why *reterr);

#endif
