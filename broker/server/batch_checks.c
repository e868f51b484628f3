#include "broker/server/batch_checks.h"

#include "broker/log/flusher.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/list.h"

enum { RUNNING_MAX = 2 };

struct batch_checks {
    struct flusher *threads; /* has no logs */
    struct list queue;
    unsigned running;
};

struct batch_check {
    struct flusher_task task;
    struct batch_checks *all;
    struct list queued;
    bool running;
    void (*done)(void *arg); /* NULL: freed while it runs */
    void *arg;
    struct arena arena;
    struct buf records;
    struct log_config config;
    struct client_batch_place at;
    struct client_batch result;
    int64_t took_ns;
};

static void run(struct flusher_task *t)
{
    struct batch_check *c = container_of(t, struct batch_check, task);
    int64_t began_ns = clock_mono_ns();

    c->result = client_batch_check(buf_slice(&c->records), &c->at);
    c->took_ns = clock_mono_ns() - began_ns;
}

static void start_next(struct batch_checks *all)
{
    struct batch_check *c;

    if (all->running == RUNNING_MAX || list_empty(&all->queue))
        return;
    c = list_item(all->queue.next, struct batch_check, queued);
    list_remove(&c->queued);
    c->running = true;
    all->running++;
    flusher_do(all->threads, &c->task);
}

static void ended(struct flusher_task *t)
{
    struct batch_check *c = container_of(t, struct batch_check, task);

    c->running = false;
    c->all->running--;
    start_next(c->all);
    if (c->done)
        c->done(c->arg);
    else
        (void)batch_check_free(c);
}

err_t batch_checks_new(struct loop *loop, struct batch_checks **ret)
{
    struct flusher *threads = NULL;
    err_t e = flusher_new(loop, NULL, NULL, &threads);

    if (e)
        return e;
    *ret = mem_new(struct batch_checks);
    (*ret)->threads = threads;
    list_init(&(*ret)->queue);
    return ERR_OK;
}

struct batch_checks *batch_checks_free(struct batch_checks *all)
{
    if (!all)
        return NULL;
    INVARIANT(list_empty(&all->queue));
    (void)flusher_free(all->threads);
    mem_free(all);
    return NULL;
}

struct batch_check *batch_check_begin(struct batch_checks *all, struct slice records,
                                      const struct client_batch_place *at, void (*done)(void *arg), void *arg)
{
    struct batch_check *c = mem_new(struct batch_check);

    *c = (struct batch_check){ .task = { .run = run, .done = ended }, .all = all, .done = done, .arg = arg,
                               .config = *at->config, .at = *at };
    buf_put(&c->records, records.p, records.n);
    c->at.topic = arena_str(&c->arena, at->topic);
    c->at.config = &c->config;
    c->at.arena = &c->arena;
    c->at.inline_bytes = 0;
    list_push(&all->queue, &c->queued);
    start_next(all);
    return c;
}

const struct client_batch *batch_check_result(const struct batch_check *c)
{
    return &c->result;
}

int64_t batch_check_duration_ns(const struct batch_check *c)
{
    return c->took_ns;
}

struct batch_check *batch_check_free(struct batch_check *c)
{
    if (!c)
        return NULL;
    c->done = NULL;
    if (c->running)
        return NULL;
    list_remove(&c->queued);
    client_batch_done(&c->result);
    buf_done(&c->records);
    arena_done(&c->arena);
    mem_free(c);
    return NULL;
}
