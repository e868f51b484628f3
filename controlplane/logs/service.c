#include "controlplane/logs/service.h"

#include <stdatomic.h>

#include "common/clock.h"
#include "controlplane/auxdb/worker.h"
#include "controlplane/logs/delivery.h"
#include "controlplane/logs/group.h"
#include "controlplane/logs/intake.h"
#include "controlplane/store/tasks.h"

enum { UPLOADS_MAX = 32, QUERIES_MAX = 32, MAINTAIN_EVERY_S = 5 };

struct log_service {
    struct store *store;
    const struct config *config;
    struct aux_worker *worker;
    struct log_delivery *delivery;
    struct event *timer;
    atomic_bool is_stopping;
    struct log_archive archive; /* used only by the worker */

    struct log_status status;
    json_t *sizes;     /* by sink; NULL: unknown */
    json_t *uploading; /* the nodes with an outstanding request, as keys */
    size_t queries_n;
    bool is_maintaining;
};

/* The part that all jobs have. The worker fills in the result. */
struct job {
    struct log_service *service;
    err_t error;
    struct why reason;
    struct log_status status;
};

static bool begin_job(struct job *j)
{
    j->status = j->service->archive.status;
    if (atomic_load(&j->service->is_stopping))
        j->error = why(&j->reason, ERR_CLOSED, "klammd is stopping");
    return !j->error;
}

static void end_job(struct job *j, err_t e)
{
    j->error = e;
    j->reason = j->service->archive.db.file.error;
    j->status = j->service->archive.status;
}

struct upload {
    struct job job;
    struct log_intake intake;
    struct http_request *request; /* NULL: the agent has disconnected */
    char *node;
};

static void store_upload(void *ctx)
{
    struct upload *u = ctx;

    if (begin_job(&u->job))
        end_job(&u->job, log_archive_append(&u->job.service->archive, u->intake.batches, u->intake.batches_n,
                                            clock_wall_ms()));
}

static void refuse_upload(struct http_request *r, int status, const char *message)
{
    json_t *body = json_pack("{s:s}", "message", message);

    http_reply_json(r, status, status == 400 ? "BadLogs" : "ServiceUnavailable", body ? body : json_object());
}

static void free_upload(struct upload *u)
{
    log_intake_done(&u->intake);
    mem_free(u->node);
    mem_free(u);
}

static void finish_upload(void *ctx)
{
    struct upload *u = ctx;

    u->job.service->status = u->job.status;
    json_object_del(u->job.service->uploading, u->node);
    if (u->request && u->job.error)
        refuse_upload(u->request, 503, u->job.reason.text);
    else if (u->request)
        http_reply_json(u->request, 200, NULL, log_intake_answer(&u->intake));
    free_upload(u);
}

static void detach_upload(struct http_request *r)
{
    ((struct upload *)r->parked)->request = NULL;
}

static void handle_upload(void *ctx, struct node *n, struct http_request *r, const json_t *body)
{
    struct log_service *s = ctx;
    struct upload *u;
    struct why reason;

    if (json_object_get(s->uploading, n->name) || json_object_size(s->uploading) == UPLOADS_MAX) {
        refuse_upload(r, 503, "klammd is still storing earlier log lines");
        return;
    }
    u = mem_new(struct upload);
    *u = (struct upload){ .job.service = s, .request = r, .node = mem_strdup(n->name) };
    if (log_intake_read(s->store, s->config, n->name, body, &u->intake, &reason)) {
        refuse_upload(r, 400, reason.text);
        free_upload(u);
        return;
    }
    json_object_set_new(s->uploading, n->name, json_true());
    http_park(r, u, detach_upload);
    aux_worker_submit(s->worker, store_upload, finish_upload, u);
}

struct reading {
    struct job job;
    const struct log_query *query;
    struct arena arena;
    struct log_page page;
    log_page_fn done;
    void *ctx;
};

static void run_reading(void *ctx)
{
    struct reading *r = ctx;

    if (begin_job(&r->job))
        end_job(&r->job, log_archive_query(&r->job.service->archive, r->query, &r->arena, &r->page));
}

static void finish_reading(void *ctx)
{
    struct reading *r = ctx;

    r->job.service->status = r->job.status;
    r->job.service->queries_n--;
    r->done(r->ctx, r->job.error ? NULL : &r->page, r->job.reason.text);
    arena_done(&r->arena);
    mem_free(r);
}

void log_service_query(struct log_service *s, const struct log_query *q, log_page_fn done, void *ctx)
{
    struct reading *r;

    if (s->queries_n == QUERIES_MAX) {
        done(ctx, NULL, "too many queries are in progress");
        return;
    }
    s->queries_n++;
    r = mem_new(struct reading);
    *r = (struct reading){ .job.service = s, .query = q, .done = done, .ctx = ctx };
    aux_worker_submit(s->worker, run_reading, finish_reading, r);
}

struct maintenance {
    struct job job;
    json_t *oldest, *sizes;
    int64_t now_ms;
    bool has_more;
};

static json_t *list_sinks(const struct log_service *s, int64_t now_ms)
{
    OWNED_MEM char *prefix = log_group_arn(s->config, "");
    json_t *oldest = json_object(), *document;
    const char *id;

    list_each(link, store_clusters(s->store))
        json_object_set_new(oldest, list_item(link, struct cluster, node)->uuid,
                            json_integer(now_ms - (int64_t)LOG_CLUSTER_RETENTION_DAYS * 86400 * 1000));
    list_each(link, store_owners(s->store))
        json_object_set_new(oldest, list_item(link, struct task_owner, node)->id,
                            json_integer(now_ms - (int64_t)LOG_CLUSTER_RETENTION_DAYS * 86400 * 1000));
    json_object_foreach (store_documents(s->store, DOCUMENT_LOG_GROUP), id, document)
        if (strncmp(id, prefix, strlen(prefix)) == 0)
            json_object_set_new(oldest, log_group_id(document),
                                json_integer(log_group_oldest_ms(document, now_ms)));
    return oldest;
}

static void run_maintenance(void *ctx)
{
    struct maintenance *m = ctx;

    if (!begin_job(&m->job))
        return;
    m->has_more = log_archive_maintain(&m->job.service->archive, m->oldest, m->now_ms, &m->sizes);
    end_job(&m->job, ERR_OK);
}

static void finish_maintenance(void *ctx)
{
    struct maintenance *m = ctx;
    struct log_service *s = m->job.service;

    s->status = m->job.status;
    s->is_maintaining = false;
    json_decref(s->sizes);
    s->sizes = m->sizes;
    if (m->has_more)
        event_active(s->timer, EV_TIMEOUT, 0);
    json_decref(m->oldest);
    mem_free(m);
}

/* Jobs run in order, so a sink that is created after the list was made has no events when the job runs. */
static void start_maintenance(evutil_socket_t fd, short what, void *ctx)
{
    struct log_service *s = ctx;
    struct maintenance *m;

    (void)fd;
    (void)what;
    if (s->is_maintaining)
        return;
    s->is_maintaining = true;
    m = mem_new(struct maintenance);
    *m = (struct maintenance){ .job.service = s, .now_ms = clock_wall_ms() };
    m->oldest = list_sinks(s, m->now_ms);
    aux_worker_submit(s->worker, run_maintenance, finish_maintenance, m);
}

const struct log_status *log_service_status(const struct log_service *s)
{
    return &s->status;
}

int64_t log_service_sink_bytes(const struct log_service *s, const char *sink)
{
    return s->sizes ? json_integer_value(json_object_get(s->sizes, sink)) : -1;
}

json_t *log_service_get_delivery_failures(const struct log_service *s)
{
    return log_delivery_get_failures(s->delivery);
}

struct log_service *log_service_new(struct event_base *base, struct store *store, struct fleet *fleet,
                                    const struct config *config)
{
    static const struct timeval interval = { MAINTAIN_EVERY_S, 0 };
    struct log_service *s = mem_new(struct log_service);

    s->store = store;
    s->config = config;
    s->uploading = json_object();
    log_archive_init(&s->archive, config->data_dir, config->logs_bytes_max);
    s->status = s->archive.status;
    s->timer = event_new(base, -1, EV_PERSIST, start_maintenance, s);
    s->worker = aux_worker_new(base, 1);
    if (s->worker)
        s->delivery =
            log_delivery_new(&(struct log_delivery_options){ base, store, config, s->worker, &s->archive });
    if (!s->delivery)
        return log_service_free(s);
    fleet_add_route(fleet, AGENT_LOGS_PATH, handle_upload, s);
    event_add(s->timer, &interval);
    start_maintenance(-1, 0, s);
    return s;
}

struct log_service *log_service_free(struct log_service *s)
{
    if (!s)
        return NULL;
    atomic_store(&s->is_stopping, true);
    log_delivery_stop(s->delivery);
    aux_worker_free(s->worker);
    log_delivery_free(s->delivery);
    event_free(s->timer);
    log_archive_done(&s->archive);
    json_decref(s->sizes);
    json_decref(s->uploading);
    mem_free(s);
    return NULL;
}
