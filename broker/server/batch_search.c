#include "broker/server/batch_search.h"

#include <stdatomic.h>

#include "broker/log/flusher.h"
#include "broker/server/broker.h"

struct batch_search {
    struct flusher_task task;
    struct time_search copy;
    struct time_search *original;
    atomic_bool cancelled;
    int64_t spent_ns;
    void (*done)(void *arg, int64_t spent_ns);
    void *arg;
};

static void run_search(struct flusher_task *t)
{
    struct batch_search *job = container_of(t, struct batch_search, task);
    int64_t began_ns = clock_mono_ns();

    if (!atomic_load(&job->cancelled))
        time_search_batch(&job->copy);
    job->spent_ns = clock_mono_ns() - began_ns;
}

static void end_search(struct flusher_task *t)
{
    struct batch_search *job = container_of(t, struct batch_search, task);

    if (atomic_load(&job->cancelled)) {
        time_search_done(&job->copy);
    } else {
        *job->original = job->copy;
        job->done(job->arg, job->spent_ns);
    }
    mem_free(job);
}

struct batch_search *batch_search_begin(struct broker *b, struct time_search *s,
                                        void (*done)(void *arg, int64_t spent_ns), void *arg)
{
    struct batch_search *job = mem_new(struct batch_search);

    job->task = (struct flusher_task){ .run = run_search, .done = end_search };
    job->copy = *s;
    job->original = s;
    job->done = done;
    job->arg = arg;
    s->batch = (struct log_span){ .fd = -1 };
    flusher_do(b->search_threads, &job->task);
    return job;
}

void batch_search_cancel(struct batch_search *job)
{
    if (job)
        atomic_store(&job->cancelled, true);
}
