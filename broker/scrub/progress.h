/* progress - the state of a scrub of segments or of objects, as the status file reports it. */
#ifndef KLAMM_BROKER_SCRUB_PROGRESS_H
#define KLAMM_BROKER_SCRUB_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

struct scrub_progress {
    bool running;
    bool verifying;          /* the running or last pass is a verification */
    int64_t started_ms, finished_ms; /* wall clock; 0 if never */
    int64_t bytes_done, bytes_total;
    int64_t bytes_uncompared; /* of a verification: committed and replicated, but no peer answered */
    /* Since the process started. */
    int64_t passes, verifications, checked_bytes, repairs, fetched_bytes;
};

#endif
