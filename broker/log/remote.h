/* remote - the part of a tiered log that lies below its first local segment.
 *
 *     log_start_offset     log_local_start_offset       uploaded end        log_end_offset
 *           |------ remote only ------|---- local and remote ----|-- local only --|
 *
 * A log is tiered while log_config.remote_generation is not 0. It knows nothing about the object store. It
 * keeps its leader epochs back to log_start_offset, because they select the remote objects, and it stores
 * that offset in the file LOG_REMOTE_FILE. Local retention removes only segments below the uploaded end, and
 * does not move log_start_offset.
 *
 * If that file is lost, the log start falls back to the directory's checkpoint. It is never inferred from the
 * local segments, because the leader deletes the objects below it. */
#ifndef KLAMM_BROKER_LOG_REMOTE_H
#define KLAMM_BROKER_LOG_REMOTE_H

#include "broker/log/files/epochs.h"
#include "broker/log/log.h"

#define LOG_REMOTE_FILE "remote-log-start"

static inline bool log_is_tiered(const struct log *l)
{
    return log_config(l)->remote_generation != 0;
}

/* The value to checkpoint for a recovery point or high watermark of `offset`. After a jump of the local
 * start, they promise no records until the new files are durable. Any thread, after it has read `offset`. */
int64_t log_limit_promise(const struct log *l, int64_t offset);

/* Valid until the log changes. */
const struct epochs *log_epochs(const struct log *l);

/* All local records below `offset` are confirmed to be in the object store. Not stored; a truncation lowers
 * it. */
void log_set_uploaded(struct log *l, int64_t offset);
/* The end of the segments that retention or eviction keeps only because they are not confirmed, or 0. */
int64_t log_find_awaited_end(const struct log *l);

/* The base offset of the segment that contains `offset`. All segments below it are sealed. */
int64_t log_find_segment_base(const struct log *l, int64_t offset);
/* The size of the sealed segments that have records at or above `offset`, and their number. */
int64_t log_sum_sealed_bytes(const struct log *l, int64_t offset, int64_t *ret_segments);

/* Adds the entries of `older` that precede the log's first epoch. */
err_t log_restore_epochs(struct log *l, const struct epochs *older);

/* `l` is a copy of the local segments of `original`, and takes over its generation, log start and older
 * epochs. */
err_t log_adopt_history(struct log *l, const struct log *original);

/* The history of a log whose local segments are discarded. */
struct log_history {
    int64_t start;               /* the new log_start_offset */
    const struct epochs *epochs; /* entries at or above the restart offset are ignored */
    struct slice producers;      /* a producer snapshot for the restart offset, or empty */
};

/* As log_restart_at, but the records from `h->start` to `offset` remain readable in the object store. */
err_t log_restart_remote(struct log *l, int64_t offset, const struct log_history *h);

#endif
