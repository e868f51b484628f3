/* jobs - runs blocking calls to the object store on background threads, and completes them on klammd's event
 * loop. Each service has a queue of its own, so that it does not wait for the jobs of another. */
#ifndef KLAMM_CONTROLPLANE_OBJECTS_JOBS_H
#define KLAMM_CONTROLPLANE_OBJECTS_JOBS_H

#include "controlplane/config/config.h"

struct event_base;
struct object_jobs;

struct object_job {
    /* Another bucket of the configured endpoint, without the configured prefix. NULL: the configured bucket
     * and prefix. */
    const char *bucket;
    const char *folder; /* further key segments that precede every key; may be NULL */
    int64_t retry_ms;   /* as in object_store_options */
    /* On a thread. It is not called if the store cannot be opened. */
    err_t (*run)(void *ctx, struct object_store *store, struct why *reterr);
    /* On the loop, exactly once. `reason` is "" after a success. */
    void (*done)(void *ctx, err_t e, const char *reason);
    void *ctx;
};

/* `config` is borrowed. Returns NULL if the threads cannot be started. */
struct object_jobs *object_jobs_new(struct event_base *base, const struct config *config, size_t threads_n);
/* Interrupts and completes the remaining jobs, which usually end with ERR_CLOSED. Their callbacks must not
 * keep submitting jobs after that error. Accepts NULL, and returns NULL. */
struct object_jobs *object_jobs_free(struct object_jobs *jobs);

/* Copies `job` and its strings. Jobs start in order, and `done` is never called from here. The queue is not
 * bounded. Without a configured store, the job ends with ERR_INVALID. */
void object_jobs_submit(struct object_jobs *jobs, const struct object_job *job);

#endif
