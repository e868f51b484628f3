/* limit - stops and resumes a broker's writes through <dir>/volume.limit (directory.h).
 *
 * The file holds "BYTES\n", or "1 BYTES\n" while writes are stopped. Brokers of every release read the first
 * number only, and refuse writes when their logs have reached it. Any thread may call these functions. */
#ifndef KLAMM_AGENT_VOLUME_LIMIT_H
#define KLAMM_AGENT_VOLUME_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/err.h"

#define LIMIT_STOPPED_PREFIX "1 "
enum { LIMIT_STOPPED_BYTES = 1 }; /* the size of the volume that a stopped broker reports */

struct limit {
    int64_t bytes;
    bool is_stopped;
};

/* All zero if the file cannot be read. */
struct limit limit_read(const char *dir);
bool limit_is_stopped(const char *dir);
/* Overwrites the file in place, because a full disk has no block for a new one. */
err_t limit_set_stopped(const char *dir, bool stop);

#endif
