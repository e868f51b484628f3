#include "controlplane/auxdb/worker.h"

#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <event2/event.h>

#include "common/list.h"
#include "common/mem.h"

enum { NICENESS = 5 }; /* the event loop gets the processor first */
enum { JOBS_PER_TURN = 32 };

struct job {
    struct list link;
    void (*work)(void *ctx);
    void (*done)(void *ctx);
    void *ctx;
};

struct aux_worker {
    pthread_t *threads;
    size_t threads_n;
    int wake_fd;
    struct event *wake;

    pthread_mutex_t mutex; /* guards the rest; never held during a job */
    pthread_cond_t changed;
    struct list waiting, finished;
    bool is_stopping;
};

static struct job *pop_job(struct list *jobs)
{
    struct job *job = list_empty(jobs) ? NULL : list_item(jobs->next, struct job, link);

    if (job)
        list_remove(&job->link);
    return job;
}

/* Returns when the worker is stopping and no job is waiting. */
static void run_jobs(struct aux_worker *w)
{
    pthread_mutex_lock(&w->mutex);
    while (!list_empty(&w->waiting) || !w->is_stopping) {
        struct job *job = pop_job(&w->waiting);

        if (!job) {
            pthread_cond_wait(&w->changed, &w->mutex);
            continue;
        }
        pthread_mutex_unlock(&w->mutex);
        job->work(job->ctx);
        pthread_mutex_lock(&w->mutex);
        list_push(&w->finished, &job->link);
        (void)eventfd_write(w->wake_fd, 1);
    }
    pthread_mutex_unlock(&w->mutex);
}

static void *run_thread(void *ctx)
{
    sigset_t all;

    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    (void)!nice(NICENESS); /* on Linux, this affects only the calling thread */
    run_jobs(ctx);
    return NULL;
}

/* Returns false if no job had finished. */
static bool complete_job(struct aux_worker *w)
{
    struct job *job;

    pthread_mutex_lock(&w->mutex);
    job = pop_job(&w->finished);
    pthread_mutex_unlock(&w->mutex);
    if (!job)
        return false;
    job->done(job->ctx);
    mem_free(job);
    return true;
}

/* The descriptor is a semaphore, so a turn of the loop can leave some jobs to the next. */
static void handle_wake(evutil_socket_t fd, short what, void *ctx)
{
    eventfd_t count;

    (void)what;
    for (int i = 0; i < JOBS_PER_TURN && eventfd_read(fd, &count) == 0; i++)
        (void)complete_job(ctx);
}

void aux_worker_submit(struct aux_worker *w, void (*work)(void *ctx), void (*done)(void *ctx), void *ctx)
{
    struct job *job = mem_new(struct job);

    *job = (struct job){ .work = work, .done = done, .ctx = ctx };
    pthread_mutex_lock(&w->mutex);
    list_push(&w->waiting, &job->link);
    pthread_cond_signal(&w->changed);
    pthread_mutex_unlock(&w->mutex);
}

struct aux_worker *aux_worker_new(struct event_base *base, size_t threads_n)
{
    struct aux_worker *w = mem_new(struct aux_worker);

    w->threads = mem_resize_array(NULL, threads_n, sizeof(*w->threads));
    pthread_mutex_init(&w->mutex, NULL);
    pthread_cond_init(&w->changed, NULL);
    list_init(&w->waiting);
    list_init(&w->finished);
    w->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE);
    if (w->wake_fd >= 0)
        w->wake = event_new(base, w->wake_fd, EV_READ | EV_PERSIST, handle_wake, w);
    if (!w->wake || event_add(w->wake, NULL))
        return aux_worker_free(w);
    for (; w->threads_n < threads_n; w->threads_n++)
        if (pthread_create(&w->threads[w->threads_n], NULL, run_thread, w))
            return aux_worker_free(w);
    return w;
}

struct aux_worker *aux_worker_free(struct aux_worker *w)
{
    if (!w)
        return NULL;
    pthread_mutex_lock(&w->mutex);
    w->is_stopping = true;
    pthread_cond_broadcast(&w->changed);
    pthread_mutex_unlock(&w->mutex);
    for (size_t i = 0; i < w->threads_n; i++)
        pthread_join(w->threads[i], NULL);
    while (complete_job(w))
        run_jobs(w);
    if (w->wake)
        event_free(w->wake);
    if (w->wake_fd >= 0)
        close(w->wake_fd);
    pthread_cond_destroy(&w->changed);
    pthread_mutex_destroy(&w->mutex);
    mem_free(w->threads);
    mem_free(w);
    return NULL;
}
