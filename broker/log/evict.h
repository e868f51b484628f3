/* evict - removes uploaded segments of a tiered log (remote.h) before its local retention does.
 *
 * Implemented in retain.c. Nothing here reads a sealed segment. */
#ifndef KLAMM_BROKER_LOG_EVICT_H
#define KLAMM_BROKER_LOG_EVICT_H

#include "broker/log/log.h"

struct log_segment_facts {
    int64_t bytes;
    int64_t sealed_ms; /* at the earliest when the log was opened; 0 for the active segment */
    bool is_uploaded;  /* sealed, and below both the uploaded end and the high watermark */
};

/* Whether the local segments are only a copy of what is, or will be, in the object store. */
bool log_is_evictable(const struct log *l);
uint32_t log_count_segments(const struct log *l);
struct log_segment_facts log_inspect_segment(const struct log *l, uint32_t i);

/* Removes the oldest segment if it is uploaded. */
err_t log_evict_oldest(struct log *l, int64_t now_ms);
/* Extends log_find_awaited_end to the end of the sealed segment that has `successors` after it. */
void log_await_segment(struct log *l, uint32_t successors);
/* Whether another thread has yet to create, rename or remove some of its files. */
bool log_has_chores(const struct log *l);
/* Seals the active segment. ERR_BUSY: the next file is being created; call again later. */
err_t log_seal_active(struct log *l, int64_t now_ms);

#endif
