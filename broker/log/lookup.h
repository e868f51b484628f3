/* lookup - finds the first record at or after a timestamp, in steps of bounded cost.
 *
 *     while ((e = log_search_time(l, &s)) == ERR_AGAIN)
 *         if (s.batch.n)
 *             time_search_batch(&s);      -- on another thread
 *
 * The indexes and the batch headers lead to one batch, whose records are then read. A step reads a batch
 * itself only if it has at most TIME_SEARCH_INLINE_BYTES, both stored and decompressed. */
#ifndef KLAMM_BROKER_LOG_LOOKUP_H
#define KLAMM_BROKER_LOG_LOOKUP_H

#include "broker/log/log.h"

enum { TIME_SEARCH_INLINE_BYTES = 1024 * 1024 };

/* The caller sets `timestamp` or `wants_largest`, and zeroes the rest. */
struct time_search {
    int64_t timestamp;
    bool wants_largest;    /* the record with the largest timestamp of the log */
    int64_t from;          /* offsets below it have been ruled out */
    struct segment *paused; /* referenced: the last step ended in it, at this position; or NULL */
    int64_t paused_position;
    uint32_t paused_cut;
    struct log_span batch; /* a costly batch, or empty */
    int64_t batch_base, batch_last;
    err_t batch_result;    /* of time_search_batch */
    int64_t found_offset, found_timestamp; /* after ERR_OK; -1 if there is no such record */
    int32_t found_epoch;
};

/* ERR_AGAIN: call it again, after time_search_batch if `batch` is not empty. It can also be called again
 * after ERR_BUSY (common/fs_memory.h). ERR_STALE while a segment waits for its repair (trust.h). */
err_t log_search_time(struct log *l, struct time_search *s);
/* Any thread. Does not use the log, which may be closed meanwhile. */
void time_search_batch(struct time_search *s);
/* After every search, finished or not. On the log's thread. */
void time_search_done(struct time_search *s);

#endif
