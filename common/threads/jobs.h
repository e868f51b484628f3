/* jobs - runs work for one event loop on I/O threads.
 *
 *   job_submit -> [end of the turn: queue] -> run (I/O thread) -> done (the loop)
 *
 * Jobs start in the order of submission and may end in any order. A thread starts when jobs are waiting and
 * all others are busy. The loop hands over its jobs once per turn, and a thread reports several short jobs
 * together, because waking a thread costs more than a short job.
 *
 * All functions are for the loop's thread. */
#ifndef KLAMM_COMMON_THREADS_JOBS_H
#define KLAMM_COMMON_THREADS_JOBS_H

#include "common/list.h"
#include "common/loop.h"

struct jobs;

enum job_state { JOB_IDLE, JOB_WAITING, JOB_RUNNING, JOB_ENDED };

struct job {
    void (*run)(struct job *j);  /* on any thread */
    void (*done)(struct job *j); /* on the loop; may free the job or submit it again */
    size_t cost;                 /* an estimate, in bytes that could be copied in the same time */
    int64_t patience_ms;         /* once it has run this long, the loop waits for it; 0: never */
    int64_t run_ns;              /* set before `done`: the duration of `run` */
    /* Private. */
    struct jobs *pool;
    struct list node;
    enum job_state state;
    int64_t seen_ms; /* when the loop first saw it running; 0: not yet */
};

struct jobs_stats {
    unsigned threads_n, limit;
    uint64_t ended_n;
    int64_t busy_ns; /* the sum of job.run_ns */
};

/* Allows one thread until jobs_set_limit. Threads are named "`name`-N"; `name` is kept. */
struct jobs *jobs_new(struct loop *loop, const char *name);
/* Finishes all jobs first. Accepts NULL; returns NULL. */
struct jobs *jobs_free(struct jobs *p);
/* At most `n` jobs (at least 1) run at a time from now on. */
void jobs_set_limit(struct jobs *p, unsigned n);
/* For tests: delays some jobs at random, so that they end late and out of order. */
void jobs_enable_delays(struct jobs *p);
struct jobs_stats jobs_get_stats(const struct jobs *p);

/* `j` is kept until `done`, which is never called from here. If no thread can start, the loop runs it. */
void job_submit(struct jobs *p, struct job *j);
/* Completes a submitted job now, including `done`: waits if it is running, and runs it here if it has not
 * started. */
void job_finish(struct job *j);
/* Takes back a submitted job that has not started, without calling `done`. Returns false if too late. */
bool job_withdraw(struct job *j);

#endif
