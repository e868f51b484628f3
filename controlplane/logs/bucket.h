/* bucket - the destination of a cluster's broker logs in S3, and the names of its objects. Pure.
 *
 * The keys are those of MSK. The date and time, in UTC, are the start of the period of the object's lines:
 *
 *   PREFIXAWSLogs/ACCOUNT/KafkaBrokerLogs/REGION/NAME-UUID/2026-02-20-17/Broker-1_17-05_5b17f696.log.gz
 *
 * A task's keys have its kind's `log_folder`, its owner's name and id, and its kind's title as the stream.
 *
 * A destination is "s3://BUCKET/", followed by the part of the key that precedes the date. */
#ifndef KLAMM_CONTROLPLANE_LOGS_BUCKET_H
#define KLAMM_CONTROLPLANE_LOGS_BUCKET_H

#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

#define LOG_BUCKET_SCHEME "s3://"

enum { LOG_BUCKET_PERIOD_MS = 5 * 60 * 1000, LOG_BUCKET_PREFIX_MAX = 200, LOG_BUCKET_PREFIX_DEPTH_MAX = 20 };

struct task_owner;

struct log_bucket {
    const char *name; /* NULL: delivery is off */
    const char *prefix;
};

/* The result borrows from `spec`, which may be NULL. */
struct log_bucket log_bucket_of_spec(const json_t *spec);
/* The same for the `logs` of a task's owner. */
struct log_bucket log_bucket_of_destinations(const json_t *destinations);
/* ERR_INVALID if there is no object store, if the prefix cannot begin a key, or if the objects would be in
 * the folder of the clusters' data. */
err_t log_bucket_check(const struct config *config, struct log_bucket b, struct why *reterr);

/* The caller frees the results of these functions. */

/* The key with which access to the bucket is tested. */
char *log_bucket_make_test_key(const struct config *config, struct log_bucket b);
/* NULL if delivery is off. */
char *log_bucket_make_destination(const struct config *config, const struct cluster *c);
char *log_bucket_make_task_destination(const struct config *config, const struct task_owner *o);
char *log_bucket_get_name(const char *destination);
/* `stream` is "Broker-ID". `id` distinguishes the objects of one period. */
char *log_bucket_make_key(const char *destination, const char *stream, int64_t time_ms, int64_t id);

/* The same as the last check of log_bucket_check. klammd.yaml may have changed since then. */
err_t log_bucket_check_destination(const struct config *config, const char *destination, struct why *reterr);

#endif
