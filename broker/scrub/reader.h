/* reader - iterates over the valid batches of a segment file, bypassing the page cache.
 *
 * A batch is valid if it parses, its checksum matches, its offsets follow the previous batch's and lie within
 * the segment, and its leader epoch is possible. Unreadable blocks and a missing end of the file count as
 * invalid bytes. File systems without O_DIRECT are read through the page cache. */
#ifndef KLAMM_BROKER_SCRUB_READER_H
#define KLAMM_BROKER_SCRUB_READER_H

#include "broker/scrub/job.h"

struct scrub_batch {
    struct head head;
    const uint8_t *bytes; /* valid until the next read */
    int64_t position;
};

struct scrub_reader {
    struct scrub_job *job;
    int fd;
    bool is_encrypted;
    uint8_t *window;
    size_t capacity;
    int64_t window_from, window_to;
    int64_t position;     /* behind the last valid batch */
    int64_t next_offset;
    int64_t skipped;      /* invalid bytes that the last scrub_reader_next passed over */
};

err_t scrub_reader_open(struct scrub_reader *r, struct scrub_job *job);
void scrub_reader_close(struct scrub_reader *r);
/* ERR_AGAIN at the end, ERR_CLOSED if the job was cancelled. */
err_t scrub_reader_next(struct scrub_reader *r, struct scrub_batch *ret);

#endif
