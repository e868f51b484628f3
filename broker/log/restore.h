/* restore - the log's side of a scrub (broker/scrub): describes a segment, and accepts the result.
 *
 * A rewritten segment is swapped in like a compacted one (clean.h): a crash leaves the old files or the new.
 * Callers hold a reference to the segment from log_describe_segment until they report the result.
 *
 * On the log's own thread. */
#ifndef KLAMM_BROKER_LOG_RESTORE_H
#define KLAMM_BROKER_LOG_RESTORE_H

#include "broker/log/files/epochs.h"
#include "broker/log/log.h"
#include "broker/log/files/segment.h"

/* A segment as it was when its scrub began. */
struct segment_facts {
    int64_t base, next, size;
    int64_t max_timestamp;   /* as the log believes; meaningful only with `indexes_pending` */
    uint32_t truncations;
    bool indexes_pending;    /* it is active, and its index files may lack the newest entries */
    bool suspect;
};

/* The first segment that holds offsets at or above `offset`, or NULL. */
struct segment *log_find_segment(const struct log *l, int64_t offset);
/* ERR_BUSY while its files are being created, renamed or truncated. */
err_t log_describe_segment(const struct log *l, const struct segment *s, struct segment_facts *ret);
/* Whether `s` is still in the log and has not been truncated. */
bool log_has_segment(const struct log *l, const struct segment *s, const struct segment_facts *facts);
/* The caller frees the copy with epochs_done. */
struct epochs log_copy_epochs(const struct log *l);

/* Rolls if `s` is active. ERR_BUSY until it is sealed and its successor has a name. */
err_t log_seal_for_rewrite(struct log *l, struct segment *s, int64_t now_ms);
/* Replaces `s` with the .cleaned files of its base offset. Moves `aborted`, the content of the new
 * transaction index. Returns the new segment, or NULL if the log is broken now. */
struct segment *log_swap_rewritten(struct log *l, struct segment *s, int64_t size, struct buf *aborted);
/* Makes the leader epochs of [base, next) those in `seen`. */
err_t log_correct_epochs(struct log *l, int64_t base, int64_t next, const struct epochs *seen);

#endif
