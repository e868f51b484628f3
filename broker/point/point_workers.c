#include "broker/point/point_workers.h"

#include <pthread.h>
#include <stdatomic.h>

struct worker {
    pthread_t thread;
    point_work_fn work;
    void *ctx;
    size_t n;
    atomic_size_t *next;
    err_t result;
    struct why reason;
};

static void *run_worker(void *arg)
{
    struct worker *w = arg;

    for (size_t i; !w->result && (i = atomic_fetch_add(w->next, 1)) < w->n;)
        w->result = w->work(w->ctx, i, &w->reason);
    if (w->result)
        atomic_store(w->next, w->n);
    return NULL;
}

err_t point_run_workers(size_t threads, size_t n, point_work_fn work, void *ctx, struct why *reterr)
{
    struct worker workers[POINT_THREADS];
    atomic_size_t next = 0;
    size_t started = 1; /* the caller is the first worker */
    err_t e = ERR_OK;

    for (size_t i = 0; i < POINT_THREADS; i++)
        workers[i] = (struct worker){ .work = work, .ctx = ctx, .n = n, .next = &next };
    while (started < threads && started < n &&
           pthread_create(&workers[started].thread, NULL, run_worker, &workers[started]) == 0)
        started++;
    (void)run_worker(&workers[0]);
    for (size_t i = 0; i < started; i++) {
        if (i)
            (void)pthread_join(workers[i].thread, NULL);
        if (!e && workers[i].result)
            e = why(reterr, workers[i].result, "%s", workers[i].reason.text);
    }
    return e;
}
