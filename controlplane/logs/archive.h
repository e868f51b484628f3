/* archive - logs.db, kept within its limits and replaced if it is lost or damaged.
 *
 * All functions may wait for the disk, and only one thread at a time may call them. After a failure,
 * archive->db.file.error explains it. */
#ifndef KLAMM_CONTROLPLANE_LOGS_ARCHIVE_H
#define KLAMM_CONTROLPLANE_LOGS_ARCHIVE_H

#include "controlplane/logs/db.h"
#include "controlplane/logs/query.h"
#include "controlplane/logs/queue.h"

struct log_status {
    struct aux_status file;
    struct why failure; /* why lines cannot be stored now; empty if they can */
    int64_t evicted_ms; /* when events were last deleted to make room, on the monotonic clock; 0: never */
};

struct log_archive {
    struct log_sql db;
    struct log_status status;
    bool has_write_failed; /* only a successful write then clears status.failure */
};

/* Does not open the file yet. */
void log_archive_init(struct log_archive *a, const char *data_dir, int64_t bytes_max);
void log_archive_done(struct log_archive *a);

/* Makes room if the file is full, and then calls log_db_append. */
err_t log_archive_append(struct log_archive *a, struct log_batch *batches, size_t n, int64_t now_ms);
err_t log_archive_query(struct log_archive *a, const struct log_query *q, struct arena *arena,
                        struct log_page *ret);
/* These call log_queue_take and log_queue_remove. */
err_t log_archive_take_chunk(struct log_archive *a, struct log_queue_filter filter, int64_t now_ms,
                             struct log_chunk *ret);
err_t log_archive_remove_chunk(struct log_archive *a, const struct log_chunk *c);
/* Does one step of deleting expired events (log_db_expire) or of shrinking the file, and returns true if
 * there may be more to do. `*ret_sizes` is a new object for log_db_measure_sinks, or NULL. */
bool log_archive_maintain(struct log_archive *a, const json_t *oldest, int64_t now_ms, json_t **ret_sizes);

#endif
