/* job - checks one segment against its checksums, its indexes and other replicas, and rewrites it.
 *
 *   scrub_check   reads the segment from the device and changes nothing
 *   scrub_rewrite writes <base>.*.cleaned from the valid local batches and, for the rest, from peers
 *
 * A job holds copies of everything it needs and blocks on disks and peers, so it runs on a thread of its own.
 * broker/storage/scrubbing.h schedules jobs and applies their results. */
#ifndef KLAMM_BROKER_SCRUB_JOB_H
#define KLAMM_BROKER_SCRUB_JOB_H

#include "broker/log/restore.h"
#include "broker/scrub/peers.h"
#include "common/buf.h"

/* The first problem's description is in `reason`. */
struct scrub_findings {
    bool bad_records;      /* batches are corrupt or missing */
    bool foreign;          /* the batches are valid, but other replicas outvote them */
    bool differs;          /* a peer has different records, and no majority says which are right */
    bool bad_indexes;
    bool bad_epochs;       /* leader-epoch-checkpoint disagrees with the batches */
    bool lacks_tail;       /* the file ends before the segment's last offset */
    bool has_gaps;         /* offsets are absent between its batches */
    bool is_gap_compacted; /* a peer's log covers absent offsets, but has no records there */
    bool contradicted;     /* an index entry describes a batch that is not there */
    int64_t compared_bytes;
    int64_t uncompared_bytes; /* with `compares_all`: no peer supplied them */
    bool has_unmatched;    /* a peer had no batch, or a compacted one, in place of a compared batch */
    int64_t open_since;    /* first offset of the oldest transaction that is open at the end, or -1 */
    bool lacks_snapshot;   /* so `open_since` misses the transactions without a batch in this segment */
    struct epochs epochs;  /* as the batches have them */
    struct why reason;
};

struct scrub_output {
    int64_t size, fetched_bytes;
    struct buf aborted;    /* the new transaction index */
};

struct scrub_job {
    char *dir;
    struct segment_facts segment;
    struct epochs epochs;     /* of the log */
    struct scrub_peers *peers;
    int64_t log_start, high_watermark; /* peers are asked only between them */
    int32_t leader_epoch;
    int32_t index_interval;
    unsigned replicas_n;
    bool compacted, is_replicated;
    bool is_lost_head;        /* log_is_lost_head */
    bool keeps_last_batch;    /* compaction cannot have removed the segment's end */
    bool checks_aborted;      /* false while the transaction index may be incomplete for good reason */
    bool compares_all;        /* every batch is compared with a peer, not only the first and the last */
    /* Called with the bytes just read, and may sleep. False cancels the job. */
    bool (*pace)(void *arg, size_t bytes);
    void *arg;

    struct scrub_findings findings;
    struct scrub_output output;
};

/* Fills `findings`. ERR_CLOSED if cancelled, ERR_NOT_FOUND if the segment is gone, ERR_NOMEM if memory or
 * descriptors are short. */
err_t scrub_check(struct scrub_job *job);
/* After scrub_check, for a sealed segment. Fills `output`. On failure no file remains, and the error is
 *   ERR_UNREACHABLE  no peer supplied a missing batch
 *   ERR_CONFLICT     the peers' batches do not fit, so only a new copy of the log helps
 * or one of the device. */
err_t scrub_rewrite(struct scrub_job *job);
/* Removes the files of a successful scrub_rewrite whose result is not used. */
void scrub_discard(const struct scrub_job *job);

#endif
