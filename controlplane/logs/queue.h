/* queue - the lines in logs.db that wait for delivery to S3. Used only on the worker thread.
 *
 * Each destination (bucket.h) is a sink with one stream for each broker. A line is deleted from it once its
 * object is stored. The sink outlives the setting and the cluster, so their last lines are still delivered.
 *
 * The end of a chunk is stored before the chunk is returned. Every attempt, even after a restart, therefore
 * writes the same lines under the same key, and a request that takes effect late does no harm. */
#ifndef KLAMM_CONTROLPLANE_LOGS_QUEUE_H
#define KLAMM_CONTROLPLANE_LOGS_QUEUE_H

#include <jansson.h>

#include "common/buf.h"
#include "controlplane/logs/sql.h"

enum {
    LOG_CHUNK_BYTES = 4 << 20,     /* a chunk ends with the line that reaches this size */
    LOG_CHUNK_DELAY_MS = 5 * 1000, /* after the end of a period, for the lines that are still in transit */
};

/* The lines of one object. They are from one broker and one period of LOG_BUCKET_PERIOD_MS. */
struct log_chunk {
    char *sink, *cluster, *stream;
    int64_t stream_id;
    int64_t time_ms, id; /* of the last line */
    int64_t evicted_ms;  /* of the newest line that was lost before this chunk; -1: none */
    struct buf text;
};

/* The keys of both objects are sinks. */
struct log_queue_filter {
    const json_t *open;   /* these still receive lines, so their current period is not due */
    const json_t *paused; /* these are skipped */
};

/* Returns the oldest chunk that is due, or ERR_NOT_FOUND. Call log_chunk_done in any case. */
err_t log_queue_take(struct log_sql *db, struct log_queue_filter filter, int64_t now_ms,
                     struct log_chunk *ret);
/* Deletes the lines of a chunk that has been delivered. */
err_t log_queue_remove(struct log_sql *db, const struct log_chunk *c);
void log_chunk_done(struct log_chunk *c);

#endif
