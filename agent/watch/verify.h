/* verify - follows one broker through a verification, by its status file (broker/runtime/replica_status.h).
 *
 *   waiting --signal--> running --> finished
 *      +-------------------+------> unknown: not running, too old, restarted or silent
 *
 * Pure. */
#ifndef KLAMM_AGENT_WATCH_VERIFY_H
#define KLAMM_AGENT_WATCH_VERIFY_H

#include "api/agent/replicas.h"

enum {
    VERIFY_START_MS = 10000,    /* for the broker to be ready and have a status file */
    VERIFY_SETTLE_MS = 5000,    /* for a replica that is being replaced to come back online */
    VERIFY_SILENT_MS = 60000,   /* without a newer status file */
    VERIFY_STALLED_MS = 600000, /* without progress */
};

struct verify {
    struct verify_progress progress;
    int64_t status_time_ms;          /* `timeMs` of the last status */
    int64_t heard_ms, progressed_ms; /* monotonic */
};

struct verify_view {
    int64_t pid;          /* 0: the broker is not running */
    bool is_ready;
    bool accepts_signal;  /* it blocks SIGUSR1, which would end a broker of an older release */
    const json_t *status; /* NULL unless `pid` wrote it */
    int64_t mono_ms, wall_ms;
};

/* Takes over `from`, which is new or was reported by an earlier run of the agent. */
void verify_begin(struct verify *v, const struct verify_progress *from, int64_t mono_ms);
bool verify_is_active(const struct verify *v);
/* Returns true if SIGUSR1 must be sent now. */
bool verify_step(struct verify *v, const struct verify_view *view);

/* The `problems` (api/agent/replicas.h) of a status: a new object, or NULL. */
json_t *verify_read_problems(const json_t *status);

#endif
