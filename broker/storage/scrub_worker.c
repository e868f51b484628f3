#include "broker/storage/scrub_worker.h"

#include <pthread.h>
#include <time.h>

enum { NS_PER_SECOND = 1000000000, JOB_BYTES = 64 * 1024 /* charged for opening files and asking peers */ };

struct scrub_worker {
    struct loop *loop;
    struct loop_task ended;
    void (*report)(void *arg, err_t e);
    void *arg;
    bool has_thread;
    pthread_t thread;

    pthread_mutex_t lock; /* guards what follows */
    pthread_cond_t changed;
    err_t (*run)(struct scrub_job *job);
    struct scrub_job *job; /* NULL: idle */
    err_t result;
    int64_t rate, bytes;
    bool cancelled, quit;
};

/* Sleeps for the whole cost of each read, so the rate is never exceeded in a burst. */
static bool wait_for_budget(struct scrub_worker *w, int64_t bytes)
{
    int64_t since_ns = clock_mono_ns();

    while (!w->cancelled && w->rate > 0) {
        int64_t due_ns = since_ns + bytes * NS_PER_SECOND / w->rate;
        struct timespec due = { due_ns / NS_PER_SECOND, due_ns % NS_PER_SECOND };

        if (clock_mono_ns() >= due_ns)
            break;
        (void)pthread_cond_clockwait(&w->changed, &w->lock, CLOCK_MONOTONIC, &due);
    }
    return !w->cancelled;
}

static bool pace_job(void *arg, size_t bytes)
{
    struct scrub_worker *w = arg;
    bool continues;

    pthread_mutex_lock(&w->lock);
    w->bytes += (int64_t)bytes;
    continues = wait_for_budget(w, (int64_t)bytes);
    pthread_mutex_unlock(&w->lock);
    return continues;
}

static void *run_jobs(void *arg)
{
    struct scrub_worker *w = arg;

    pthread_mutex_lock(&w->lock);
    while (!w->quit) {
        err_t e = ERR_CLOSED;

        if (!w->job) {
            pthread_cond_wait(&w->changed, &w->lock);
            continue;
        }
        if (wait_for_budget(w, JOB_BYTES)) {
            pthread_mutex_unlock(&w->lock);
            e = w->run(w->job);
            pthread_mutex_lock(&w->lock);
        }
        w->result = e;
        w->job = NULL;
        loop_post(w->loop, &w->ended);
    }
    pthread_mutex_unlock(&w->lock);
    return NULL;
}

static void report_result(struct loop_task *t)
{
    struct scrub_worker *w = container_of(t, struct scrub_worker, ended);

    w->report(w->arg, w->result);
}

struct scrub_worker *scrub_worker_new(struct loop *loop, void (*ended)(void *arg, err_t e), void *arg)
{
    struct scrub_worker *w = mem_new(struct scrub_worker);

    w->loop = loop;
    w->ended.run = report_result;
    w->report = ended;
    w->arg = arg;
    pthread_mutex_init(&w->lock, NULL);
    pthread_cond_init(&w->changed, NULL);
    return w;
}

void scrub_worker_free(struct scrub_worker *w)
{
    pthread_mutex_lock(&w->lock);
    w->quit = w->cancelled = true;
    pthread_cond_signal(&w->changed);
    pthread_mutex_unlock(&w->lock);
    if (w->has_thread)
        pthread_join(w->thread, NULL);
    loop_undefer(w->loop, &w->ended);
    pthread_cond_destroy(&w->changed);
    pthread_mutex_destroy(&w->lock);
    mem_free(w);
}

err_t scrub_worker_start(struct scrub_worker *w, err_t (*run)(struct scrub_job *job), struct scrub_job *job,
                         int64_t bytes_per_second)
{
    if (!w->has_thread && pthread_create(&w->thread, NULL, run_jobs, w))
        return ERR_NOMEM;
    w->has_thread = true;
    job->pace = pace_job;
    job->arg = w;
    pthread_mutex_lock(&w->lock);
    w->run = run;
    w->job = job;
    w->rate = bytes_per_second;
    w->bytes = 0;
    w->cancelled = false;
    pthread_cond_signal(&w->changed);
    pthread_mutex_unlock(&w->lock);
    return ERR_OK;
}

void scrub_worker_set_rate(struct scrub_worker *w, int64_t bytes_per_second)
{
    pthread_mutex_lock(&w->lock);
    w->rate = bytes_per_second;
    pthread_cond_signal(&w->changed);
    pthread_mutex_unlock(&w->lock);
}

void scrub_worker_cancel(struct scrub_worker *w)
{
    pthread_mutex_lock(&w->lock);
    w->cancelled = true;
    pthread_cond_signal(&w->changed);
    pthread_mutex_unlock(&w->lock);
}

int64_t scrub_worker_bytes(struct scrub_worker *w)
{
    int64_t bytes;

    pthread_mutex_lock(&w->lock);
    bytes = w->bytes;
    pthread_mutex_unlock(&w->lock);
    return bytes;
}
