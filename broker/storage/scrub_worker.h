/* scrub_worker - the thread that runs scrub jobs at a bounded rate. It is created with the first job.
 *
 * All functions are called on the loop's thread. */
#ifndef KLAMM_BROKER_STORAGE_SCRUB_WORKER_H
#define KLAMM_BROKER_STORAGE_SCRUB_WORKER_H

#include "broker/scrub/job.h"
#include "common/loop.h"

struct scrub_worker;

/* `ended` is called on the loop's thread with the result of each job. */
struct scrub_worker *scrub_worker_new(struct loop *loop, void (*ended)(void *arg, err_t e), void *arg);
/* Cancels the job and waits for the thread; `ended` is not called. */
void scrub_worker_free(struct scrub_worker *w);

/* One job at a time; `job` is kept until `ended`. A rate of 0 is unlimited. ERR_NOMEM without a thread. */
err_t scrub_worker_start(struct scrub_worker *w, err_t (*run)(struct scrub_job *job), struct scrub_job *job,
                         int64_t bytes_per_second);
void scrub_worker_set_rate(struct scrub_worker *w, int64_t bytes_per_second);
/* The job ends with ERR_CLOSED at its next read. */
void scrub_worker_cancel(struct scrub_worker *w);
/* How many bytes the current job has read. */
int64_t scrub_worker_bytes(struct scrub_worker *w);

#endif
