#include "controlplane/logs/delivery.h"

#include <event2/event.h>

#include "api/kafka/compress.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "common/printable.h"
#include "controlplane/logs/bucket.h"
#include "controlplane/objects/jobs.h"
#include "controlplane/objects/objects.h"
#include "controlplane/store/tasks.h"

enum { ROUND_S = 1, FIRST_PAUSE_MS = 1000, PAUSE_MS_MAX = 30000 };

/* A round takes a chunk on the worker, uploads it on the jobs' thread, and removes it on the worker. */
struct log_delivery {
    struct log_delivery_options o;
    struct object_jobs *jobs; /* NULL once stopped */
    struct event *timer;
    json_t *failures; /* as in the header, with pauseMs and untilMs */
    bool is_busy;

    /* The current round. */
    json_t *open, *paused;
    struct log_chunk chunk;
    char *key;
    err_t error;
};

static void publish_failures(struct log_delivery *d)
{
    list_each(link, store_clusters(d->o.store)) {
        struct cluster *c = list_item(link, struct cluster, node);
        const char *destination;
        json_t *failure;

        c->log_delivery_failure.text[0] = '\0';
        json_object_foreach (d->failures, destination, failure)
            if (strcmp(json_get_text_or_empty(failure, "cluster"), c->uuid) == 0)
                (void)printable_copy(str_of(json_get_text_or_empty(failure, "reason")),
                                     sizeof(c->log_delivery_failure.text) - 1, c->log_delivery_failure.text);
        if (*c->log_delivery_failure.text)
            c->health_due_ms = 0;
    }
}

static void end_round(struct log_delivery *d, bool may_have_more)
{
    json_decref(d->open);
    json_decref(d->paused);
    log_chunk_done(&d->chunk);
    mem_free(d->key);
    d->key = NULL;
    d->is_busy = false;
    publish_failures(d);
    if (may_have_more && d->jobs)
        event_active(d->timer, EV_TIMEOUT, 0);
}

static void record_failure(struct log_delivery *d, const char *reason)
{
    const json_t *earlier = json_object_get(d->failures, d->chunk.sink);
    json_int_t pause_ms = backoff_next_ms(json_get_int(earlier, "pauseMs"), FIRST_PAUSE_MS, PAUSE_MS_MAX);
    OWNED_MEM char *bucket = log_bucket_get_name(d->chunk.sink);
    char text[sizeof(struct why)];

    (void)printable_copy(str_of(reason), sizeof(text) - 1, text);
    if (!earlier)
        log_event(LOG_WARN, "log_delivery_failed", "destination=%s reason=\"%s\"", d->chunk.sink, text);
    json_object_set_new(d->failures, d->chunk.sink,
                        json_pack("{s:s, s:o, s:I, s:I}", "cluster", d->chunk.cluster, "reason",
                                  json_sprintf(LOG_BUCKET_SCHEME "%s: %s", bucket, text), "pauseMs", pause_ms,
                                  "untilMs", (json_int_t)clock_mono_ms() + pause_ms));
}

static void remove_chunk(void *ctx)
{
    struct log_delivery *d = ctx;

    d->error = log_archive_remove_chunk(d->o.archive, &d->chunk);
}

/* If the chunk could not be removed, a later round writes the same object again. */
static void finish_removal(void *ctx)
{
    struct log_delivery *d = ctx;

    end_round(d, !d->error);
}

static err_t upload_chunk(void *ctx, struct object_store *store, struct why *reterr)
{
    struct log_delivery *d = ctx;
    OWNED_BUF packed = { 0 };
    err_t e = kf_compress(KF_CODEC_GZIP, buf_slice(&d->chunk.text), &packed);

    if (e)
        return why(reterr, e, "cannot compress the lines: %s", err_text(e));
    return object_put_bytes(store, d->key, buf_slice(&packed), reterr);
}

static void finish_upload(void *ctx, err_t e, const char *reason)
{
    struct log_delivery *d = ctx;

    if (e) {
        if (d->jobs)
            record_failure(d, reason);
        end_round(d, true);
        return;
    }
    if (json_object_del(d->failures, d->chunk.sink) == 0)
        log_event(LOG_INFO, "log_delivery_recovered", "destination=%s", d->chunk.sink);
    aux_worker_submit(d->o.worker, remove_chunk, finish_removal, d);
}

static void begin_upload(struct log_delivery *d)
{
    OWNED_MEM char *bucket = log_bucket_get_name(d->chunk.sink);
    struct why reason;
    err_t e = log_bucket_check_destination(d->o.config, d->chunk.sink, &reason);

    if (e) {
        finish_upload(d, e, reason.text);
        return;
    }
    d->key = log_bucket_make_key(d->chunk.sink, d->chunk.stream, d->chunk.time_ms, d->chunk.id);
    object_jobs_submit(d->jobs, &(struct object_job){ .bucket = bucket, .run = upload_chunk,
                                                      .done = finish_upload, .ctx = d });
}

static void take_chunk(void *ctx)
{
    struct log_delivery *d = ctx;

    d->error = log_archive_take_chunk(d->o.archive, (struct log_queue_filter){ d->open, d->paused },
                                      clock_wall_ms(), &d->chunk);
}

/* A chunk that has failed stays due. If none is due, its lines have expired or are lost. */
static void forget_emptied_queues(struct log_delivery *d)
{
    const char *destination;
    json_t *failure;
    void *next;

    json_object_foreach_safe (d->failures, next, destination, failure)
        if (!json_object_get(d->paused, destination))
            json_object_del(d->failures, destination);
}

/* The log service reports the failures of logs.db. */
static void finish_taking(void *ctx)
{
    struct log_delivery *d = ctx;

    if (d->error == ERR_NOT_FOUND)
        forget_emptied_queues(d);
    if (d->error || !d->jobs)
        end_round(d, false);
    else
        begin_upload(d);
}

static void list_destinations(struct log_delivery *d)
{
    const char *destination;
    json_t *failure;

    d->open = json_object();
    d->paused = json_object();
    list_each(link, store_clusters(d->o.store)) {
        const struct cluster *c = list_item(link, struct cluster, node);
        OWNED_MEM char *open = log_bucket_make_destination(d->o.config, c);

        if (open)
            json_object_set_new(d->open, open, json_true());
    }
    list_each(link, store_owners(d->o.store)) {
        const struct task_owner *o = list_item(link, struct task_owner, node);
        OWNED_MEM char *open = log_bucket_make_task_destination(d->o.config, o);

        if (open)
            json_object_set_new(d->open, open, json_true());
    }
    json_object_foreach (d->failures, destination, failure)
        if (json_integer_value(json_object_get(failure, "untilMs")) > clock_mono_ms())
            json_object_set_new(d->paused, destination, json_true());
}

static void begin_round(evutil_socket_t fd, short what, void *ctx)
{
    struct log_delivery *d = ctx;

    (void)fd;
    (void)what;
    if (d->is_busy)
        return;
    d->is_busy = true;
    list_destinations(d);
    if (objects_are_configured(d->o.config) || json_object_size(d->open) || json_object_size(d->failures))
        aux_worker_submit(d->o.worker, take_chunk, finish_taking, d);
    else
        end_round(d, false);
}

json_t *log_delivery_get_failures(const struct log_delivery *d)
{
    return d->failures;
}

struct log_delivery *log_delivery_new(const struct log_delivery_options *o)
{
    static const struct timeval interval = { ROUND_S, 0 };
    struct log_delivery *d = mem_new(struct log_delivery);

    d->o = *o;
    d->failures = json_object();
    d->timer = event_new(o->base, -1, EV_PERSIST, begin_round, d);
    d->jobs = object_jobs_new(o->base, o->config, 1);
    if (!d->jobs)
        return log_delivery_free(d);
    event_add(d->timer, &interval);
    return d;
}

void log_delivery_stop(struct log_delivery *d)
{
    struct object_jobs *jobs = d ? d->jobs : NULL;

    if (!jobs)
        return;
    d->jobs = NULL;
    event_del(d->timer);
    object_jobs_free(jobs);
}

struct log_delivery *log_delivery_free(struct log_delivery *d)
{
    if (!d)
        return NULL;
    event_free(d->timer);
    json_decref(d->failures);
    mem_free(d);
    return NULL;
}
