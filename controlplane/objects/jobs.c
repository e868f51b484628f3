#include "controlplane/objects/jobs.h"

#include "common/list.h"
#include "controlplane/auxdb/worker.h"
#include "controlplane/objects/objects.h"

struct object_jobs {
    const struct config *config;
    struct aux_worker *worker;
    struct list submitted;
    bool is_closing;
};

struct submitted_job {
    struct list link;
    struct object_job job;
    struct object_store *store;
    err_t error;
    struct why reason;
};

static void run_job(void *ctx)
{
    struct submitted_job *s = ctx;

    if (!s->error)
        s->error = s->job.run(s->job.ctx, s->store, &s->reason);
}

static void complete_job(void *ctx)
{
    struct submitted_job *s = ctx;

    list_remove(&s->link);
    object_store_free(s->store);
    s->job.done(s->job.ctx, s->error, s->error ? s->reason.text : "");
    mem_free(s);
}

static err_t open_store(const struct object_jobs *jobs, const struct object_job *job,
                        struct object_store **ret, struct why *reterr)
{
    struct object_store_options o = objects_config_get_options(&jobs->config->objects);
    const char *base = o.prefix && !job->bucket ? o.prefix : "", *folder = job->folder ? job->folder : "";
    OWNED_MEM char *prefix = mem_printf("%s%s%s", base, *base && *folder ? "/" : "", folder);

    if (jobs->is_closing)
        return why(reterr, ERR_CLOSED, "klammd is stopping");
    if (!objects_are_configured(jobs->config))
        return why(reterr, ERR_INVALID, "klammd.yaml has no object_store");
    if (job->bucket)
        o.bucket = job->bucket;
    o.prefix = prefix;
    o.retry_ms = job->retry_ms;
    return object_store_new(&o, ret, reterr);
}

void object_jobs_submit(struct object_jobs *jobs, const struct object_job *job)
{
    struct submitted_job *s = mem_new(struct submitted_job);

    s->job = *job;
    s->error = open_store(jobs, job, &s->store, &s->reason);
    list_push(&jobs->submitted, &s->link);
    aux_worker_submit(jobs->worker, run_job, complete_job, s);
}

struct object_jobs *object_jobs_new(struct event_base *base, const struct config *config, size_t threads_n)
{
    struct object_jobs *jobs = mem_new(struct object_jobs);

    jobs->config = config;
    list_init(&jobs->submitted);
    jobs->worker = aux_worker_new(base, threads_n);
    return jobs->worker ? jobs : object_jobs_free(jobs);
}

struct object_jobs *object_jobs_free(struct object_jobs *jobs)
{
    if (!jobs)
        return NULL;
    jobs->is_closing = true;
    list_each (link, &jobs->submitted) {
        struct submitted_job *s = list_item(link, struct submitted_job, link);

        if (s->store)
            object_store_interrupt(s->store);
    }
    aux_worker_free(jobs->worker);
    mem_free(jobs);
    return NULL;
}
