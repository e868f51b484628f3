/* point_workers - spreads blocking calls over several threads, which hides the latency of the store. */
#ifndef KLAMM_BROKER_POINT_POINT_WORKERS_H
#define KLAMM_BROKER_POINT_POINT_WORKERS_H

#include <stddef.h>

#include "common/err.h"

typedef err_t (*point_work_fn)(void *ctx, size_t index, struct why *reterr);

enum { POINT_THREADS = 8 };

/* Calls `work` for each index below `n`, and waits for all calls. No further call begins after an error.
 * `threads` includes the caller, and is at most POINT_THREADS. */
err_t point_run_workers(size_t threads, size_t n, point_work_fn work, void *ctx, struct why *reterr);

#endif
