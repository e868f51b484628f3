#include "broker/server/batch_checks.h"

#include <pthread.h>

#include "common/threads/jobs.h"

enum {
    CHECK_COST = 16 * 1024 * 1024, /* enough to be worth a thread and a report of its own */
    CONCURRENT_PLAIN_BYTES_MAX = 64 * 1024 * 1024,
};

struct batch_checks {
    struct jobs *jobs;
};

struct batch_check {
    struct job job;
    bool running;
    void (*done)(void *arg); /* NULL: freed while it runs */
    void *arg;
    struct arena arena;
    struct buf records;
    struct log_config config;
    struct client_batch_place at;
    struct client_batch result;
};

static void run(struct job *j)
{
    static pthread_mutex_t largest_check = PTHREAD_MUTEX_INITIALIZER;
    struct batch_check *c = container_of(j, struct batch_check, job);

    c->result = client_batch_check_up_to(buf_slice(&c->records), &c->at, CONCURRENT_PLAIN_BYTES_MAX);
    if (!c->result.too_costly)
        return;
    client_batch_done(&c->result);
    pthread_mutex_lock(&largest_check);
    c->result = client_batch_check(buf_slice(&c->records), &c->at);
    pthread_mutex_unlock(&largest_check);
}

static void ended(struct job *j)
{
    struct batch_check *c = container_of(j, struct batch_check, job);

    c->running = false;
    if (c->done)
        c->done(c->arg);
    else
        (void)batch_check_free(c);
}

struct batch_checks *batch_checks_new(struct loop *loop)
{
    struct batch_checks *all = mem_new(struct batch_checks);

    all->jobs = jobs_new(loop, "klamm-check");
    return all;
}

struct batch_checks *batch_checks_free(struct batch_checks *all)
{
    if (!all)
        return NULL;
    (void)jobs_free(all->jobs);
    mem_free(all);
    return NULL;
}

void batch_checks_set_limit(struct batch_checks *all, unsigned n)
{
    jobs_set_limit(all->jobs, n);
}

const struct jobs *batch_checks_get_jobs(const struct batch_checks *all)
{
    return all->jobs;
}

struct batch_check *batch_check_begin(struct batch_checks *all, struct slice records,
                                      const struct client_batch_place *at, void (*done)(void *arg), void *arg)
{
    struct batch_check *c = mem_new(struct batch_check);

    *c = (struct batch_check){ .job = { .run = run, .done = ended, .cost = CHECK_COST }, .running = true,
                               .done = done, .arg = arg, .config = *at->config, .at = *at };
    buf_put(&c->records, records.p, records.n);
    c->at.topic = arena_str(&c->arena, at->topic);
    c->at.config = &c->config;
    c->at.arena = &c->arena;
    c->at.inline_bytes = 0;
    c->at.summary = NULL; /* it points into the original */
    job_submit(all->jobs, &c->job);
    return c;
}

const struct client_batch *batch_check_result(const struct batch_check *c)
{
    return &c->result;
}

int64_t batch_check_duration_ns(const struct batch_check *c)
{
    return c->job.run_ns;
}

struct batch_check *batch_check_free(struct batch_check *c)
{
    if (!c)
        return NULL;
    c->done = NULL;
    if (c->running && !job_withdraw(&c->job))
        return NULL;
    client_batch_done(&c->result);
    buf_done(&c->records);
    arena_done(&c->arena);
    mem_free(c);
    return NULL;
}
