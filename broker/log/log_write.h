/* log_write - an append in three parts, so that its bytes can be written by another thread.
 *
 *   begin (owner)   checks the batches, rolls the segment if due, and assigns offsets and a position
 *   run   (any)     writes behind the end of the active segment, where no reader looks
 *   end   (owner)   publishes the index entries and the log end, or leaves the log as it was (L2)
 *
 * A log has one write at a time. Between begin and end it can be read, flushed, compacted and trimmed at its
 * start, and a roll returns ERR_BUSY. The owner must end the write before it appends, truncates, assigns an
 * epoch, or closes the log.
 *
 * A write that has begun cannot be abandoned. Its batches could survive a power cut even if the file were cut
 * back, and would then stand at offsets that other replicas have given to other records. */
#ifndef KLAMM_BROKER_LOG_LOG_WRITE_H
#define KLAMM_BROKER_LOG_LOG_WRITE_H

#include "broker/log/log.h"

struct log_write {
    int64_t bytes;
    /* Private. */
    struct segment *segment; /* held */
    int64_t position, allocated_n;
    struct log_client_batch *batches; /* of a leader, or NULL */
    const uint8_t *given;             /* of a follower, or NULL */
    uint32_t count;
    bool computes_crc, verifies_crc;
    bool is_torn; /* it failed, and the file could not be cut back */
    err_t error;
};

/* The first part of log_append_leader_many, with its errors. `b` and its bytes are kept until the end. */
err_t log_write_begin_leader(struct log *l, struct log_client_batch *b, int count, int32_t leader_epoch,
                             int64_t now_ms, struct log_write *ret);
/* The first part of log_append_as_is; checksums are verified by log_write_run. Returns false, with no write
 * begun, unless the batches continue the current epoch and segment. Use log_append_as_is then. `p` is kept
 * until the end. */
bool log_write_begin_follower(struct log *l, const uint8_t *p, size_t n, struct log_write *ret);
void log_write_run(struct log_write *w);
/* After log_write_run. Returns the result of the append. */
err_t log_write_end(struct log *l, struct log_write *w);

#endif
