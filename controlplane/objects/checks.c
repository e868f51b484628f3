#include "controlplane/objects/checks.h"

#include <event2/event.h>
#include <stdatomic.h>

#include "api/objects/probe.h"
#include "common/mem.h"
#include "controlplane/objects/jobs.h"

enum { THREADS = 4, JOBS_MAX = 64 };

struct object_checks {
    struct event_base *base;
    struct object_jobs *jobs;
    size_t jobs_n;
};

/* A job that has begun continues after the deadline, so that it can still delete its object. */
struct object_check {
    struct object_checks *all;
    char *key;
    struct event *deadline;
    struct object_check_result result;
    object_check_fn done;
    void *ctx;
    atomic_bool is_over;
    bool has_job;
};

static void release_if_unused(struct object_check *c)
{
    if (c->has_job || !atomic_load(&c->is_over))
        return;
    event_free(c->deadline);
    mem_free(c->key);
    mem_free(c);
}

void object_check_cancel(struct object_check *c)
{
    event_del(c->deadline);
    atomic_store(&c->is_over, true);
    release_if_unused(c);
}

static void report_result(struct object_check *c)
{
    c->done(c->ctx, &c->result);
    object_check_cancel(c);
}

static void end_at_deadline(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    report_result(ctx);
}

static err_t run_check(void *ctx, struct object_store *store, struct why *reterr)
{
    struct object_check *c = ctx;
    const char *key = c->key;
    err_t e;

    if (atomic_load(&c->is_over))
        return why(reterr, ERR_CLOSED, "the check was cancelled");
    if (!key)
        return object_probe(store, reterr);
    e = object_put_bytes(store, key, slice_make("", 0), reterr);
    if (!e) /* the bucket may allow only writes */
        (void)object_delete(store, &key, 1, NULL);
    return e;
}

static void finish_job(void *ctx, err_t e, const char *reason)
{
    struct object_check *c = ctx;

    c->all->jobs_n--;
    c->has_job = false;
    c->result.error = why(&c->result.reason, e, "%s", reason);
    if (atomic_load(&c->is_over))
        release_if_unused(c);
    else
        report_result(c);
}

struct object_check *object_check_start(struct object_checks *all, const struct object_check_request *request,
                                        object_check_fn done, void *ctx)
{
    struct timeval timeout = { request->timeout_ms / 1000, (suseconds_t)(request->timeout_ms % 1000) * 1000 };
    struct object_check *c = mem_new(struct object_check);

    c->all = all;
    c->key = request->bucket ? mem_strdup(request->key) : NULL;
    c->deadline = evtimer_new(all->base, end_at_deadline, c);
    c->done = done;
    c->ctx = ctx;
    if (all->jobs_n == JOBS_MAX) {
        c->result.error = why(&c->result.reason, ERR_BUSY, "earlier tests of the store did not finish yet");
        event_active(c->deadline, EV_TIMEOUT, 0);
        return c;
    }
    c->result.error = why(&c->result.reason, ERR_TIMEOUT, "a test did not finish within %.1f seconds",
                          request->timeout_ms / 1000.0);
    c->has_job = true;
    all->jobs_n++;
    event_add(c->deadline, &timeout);
    object_jobs_submit(all->jobs, &(struct object_job){ .bucket = request->bucket, .run = run_check,
                                                        .done = finish_job, .ctx = c });
    return c;
}

struct object_checks *object_checks_new(struct event_base *base, const struct config *config)
{
    struct object_checks *all = mem_new(struct object_checks);

    all->base = base;
    all->jobs = object_jobs_new(base, config, THREADS);
    return all->jobs ? all : object_checks_free(all);
}

struct object_checks *object_checks_free(struct object_checks *all)
{
    if (all)
        object_jobs_free(all->jobs);
    mem_free(all);
    return NULL;
}
