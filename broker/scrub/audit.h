/* audit - compares the index files of a segment with its batches, and derives its aborted transactions.
 *
 * Batches are passed in order. Pure, apart from audit_load and the search for an aborted transaction
 * that began before a segment without a producer snapshot. */
#ifndef KLAMM_BROKER_SCRUB_AUDIT_H
#define KLAMM_BROKER_SCRUB_AUDIT_H

#include "broker/replica/producer_state.h"
#include "broker/scrub/reader.h"

struct audit {
    const struct scrub_job *job;
    struct buf offsets, times, aborted_file; /* contents of the files */
    size_t offsets_at, times_at, aborted_at; /* entries consumed */
    int64_t max_timestamp;
    int64_t last_time_entry;
    int64_t unindexed_bytes;          /* since the last offset entry */
    struct producer_state producers;
    struct map last_markers;          /* int64_t by producer id: the offset of its last marker */
    bool knows_producers;             /* a snapshot gave their state at the segment's base */
    struct producer_state earlier;    /* else the transactions that are open there, once they are needed */
    bool has_earlier;
    struct buf aborted;               /* what the transaction index should hold */
    const char *problem;              /* the first one; NULL if none */
    err_t error;                      /* ERR_NOMEM or ERR_CLOSED if a file could not be read */
    bool contradicts;                 /* an entry describes a batch that is not there */
};

/* Reads the index files and the producer snapshot of the job's segment. ERR_NOMEM if memory or descriptors
 * are short; audit_done is needed in any case. */
err_t audit_load(struct audit *a, const struct scrub_job *job);
void audit_done(struct audit *a);

void audit_batch(struct audit *a, const struct scrub_batch *b);
/* After the last batch. */
void audit_finish(struct audit *a);
/* The first offset of the oldest transaction that is still open, or -1. */
int64_t audit_open_since(const struct audit *a);

#endif
