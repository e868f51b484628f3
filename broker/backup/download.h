/* download - writes the logs of partitions from a restore point, on several threads.
 *
 * It serves a restore into unformatted directories, the recovery of a lost partition, and the restore of a
 * topic into a running cluster. Every function blocks. */
#ifndef KLAMM_BROKER_BACKUP_DOWNLOAD_H
#define KLAMM_BROKER_BACKUP_DOWNLOAD_H

#include <stdatomic.h>

#include "broker/log/dir/log_dir.h"
#include "broker/point/point_reader.h"

struct txns;

struct download_log {
    /* The log to write. Without `dir`, only the partition's transactions are loaded. */
    struct log_dir *dir;
    const char *topic;
    struct uuid topic_id;
    int32_t index;
    struct log_config config;
    int32_t epoch; /* above all epochs of the source */
    /* The source. `stored` is NULL if the point lacks the partition, which is then empty. */
    const struct point_partition *stored;
    struct pack_position position;
    bool accepts_loss;             /* skip what cannot be read, instead of failing */
    int64_t resume_offset;         /* the log is to end here, if that is above the position's end */
    struct remote_place new_place; /* with a store: the log is another topic's, whose objects go there */
    /* The outcome. */
    err_t result;
    struct why why;
    struct buf skipped; /* text: the offsets that could not be read */
    /* Private. */
    struct log *log;
    int64_t next; /* the records below it have been written */
    struct producer_state producers;
    struct point_objects objects;
    struct txns *txns; /* NULL unless it belongs to __transaction_state */
};

struct download {
    struct point_reader *reader; /* with its positions */
    struct download_log *logs;
    size_t logs_n;
    /* The logs exist in a running broker, which is closing them. Their committed records are kept, and a
     * missing object fails a tiered log only if it is the last, or is to replace local records. */
    bool is_live;
    const atomic_bool *is_cancelled; /* may be NULL */
    /* Precedes each write to a `new_place`. */
    err_t (*permit_write)(const struct download *d, struct why *reterr);
    /* Private. */
    struct map commits; /* the producers whose transactions were being committed, by ID */
    struct why commits_damage;
};

/* Writes and closes all logs, and sets their results. Damage fails only the logs that it affects. */
void download_run(struct download *d);
/* Frees what the logs own, but not the array. */
void download_done(struct download *d);
/* The leader epoch of a live download into `log_path` that did not finish, or -1. */
int32_t download_find_unfinished(const char *log_path);

/* --- download_log.c: each is called for one log, on any thread, in this order --- */

/* Opens the log, and adds all that the segment objects contribute. */
err_t download_begin_log(const struct download *d, struct download_log *l);
/* Appends the records of an extent that the log lacks. Changes `batches`. */
err_t download_append_extent(struct download_log *l, const struct pack_extent *x, uint8_t *batches);
err_t download_end_log(const struct download *d, struct download_log *l);

static inline err_t download_check_cancelled(const struct download *d, struct why *reterr)
{
    return d->is_cancelled && atomic_load(d->is_cancelled) ? why(reterr, ERR_CLOSED, "it was cancelled")
                                                           : ERR_OK;
}

#endif
