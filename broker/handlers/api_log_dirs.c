#include "api/kafka/msg/alter_replica_log_dirs.h"
#include "api/kafka/msg/describe_log_dirs.h"

#include "broker/server/broker.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/shared/request_steps.h"
#include "broker/storage/moving.h"

typedef struct kf_describe_log_dirs_response_describe_log_dirs_result dir_out;
typedef struct kf_describe_log_dirs_response_describe_log_dirs_topic dir_topic_out;
typedef struct kf_describe_log_dirs_response_describe_log_dirs_partition dir_partition_out;
typedef struct kf_alter_replica_log_dirs_request_alter_replica_log_dir dir_in;
typedef struct kf_alter_replica_log_dirs_request_alter_replica_log_dir_topic dir_topic_in;
typedef struct kf_alter_replica_log_dirs_response_alter_replica_log_dir_topic_result topic_result;

/* --- describe --- */

/* The addresses of the replicas that the request names. */
static void collect_asked(struct broker *b, const struct kf_describe_log_dirs_request *q, struct map *ret)
{
    for (int32_t i = 0; i < q->topics_n; i++) {
        const struct topic *t = replicas_topic(&b->replicas, q->topics[i].topic);

        for (int32_t k = 0; t && k < q->topics[i].partitions_n; k++) {
            uintptr_t key = (uintptr_t)topic_partition(t, q->topics[i].partitions[k]);

            (void)map_set(ret, &key, sizeof(key), b);
        }
    }
}

static bool is_asked(const struct kf_describe_log_dirs_request *q, const struct map *asked,
                     const struct partition *p)
{
    uintptr_t key = (uintptr_t)p;

    return q->topics_n < 0 || map_get(asked, &key, sizeof(key));
}

/* False: neither the replica nor a future one is in this directory. */
static bool replica_in(const struct partition *p, const struct broker_dir *d,
                       dir_partition_out *ret)
{
    int64_t bytes, lag;

    *ret = (dir_partition_out){ .partition_index = p->index };
    if (!p->log)
        return false;
    if (p->dir == d->dir) {
        ret->partition_size = log_size_bytes(p->log);
        return true; /* the high watermark is never beyond this log's end: no lag */
    }
    if (!moving_view(p, d, &bytes, &lag))
        return false;
    ret->partition_size = bytes;
    ret->offset_lag = lag;
    ret->is_future_key = true;
    return true;
}

static void put_replica(struct request *r, const struct partition *p, const dir_partition_out *one,
                        dir_out *out)
{
    dir_topic_out *t = out->topics_n ? &out->topics[out->topics_n - 1] : NULL;

    if (!t || !str_is(t->name, p->topic->name)) {
        t = &out->topics[out->topics_n++];
        t->name = str_of(p->topic->name);
        t->partitions =
            arena_array(r->arena, (size_t)p->topic->partitions_n, sizeof(*t->partitions));
    }
    t->partitions[t->partitions_n++] = *one;
}

static void put_dir(struct broker *b, struct request *r,
                    const struct kf_describe_log_dirs_request *q, const struct broker_dir *dir,
                    const struct map *asked, dir_out *out)
{
    struct replicas_walk at = { 0 };
    dir_partition_out one;
    struct partition *p;

    kf_init(&kf_describe_log_dirs_response_describe_log_dirs_result_schema, out);
    out->log_dir = str_of(log_dir_path(dir->dir));
    out->is_cordoned = dir->cordoned;
    if (dir->offline || log_dir_space(dir->dir, &out->usable_bytes, &out->total_bytes))
        out->error_code = KF_ERR_KAFKA_STORAGE_ERROR;
    if (!q->topics_n) /* the space alone is asked for, again and again */
        return;
    out->topics = arena_array(r->arena, b->replicas.by_name.n, sizeof(*out->topics));
    while ((p = replicas_next(&b->replicas, &at)))
        if (is_asked(q, asked, p) && replica_in(p, dir, &one))
            put_replica(r, p, &one, out);
}

void api_describe_log_dirs(struct broker *b, struct request *r)
{
    struct kf_describe_log_dirs_request *q = REQUEST_DECODE(r, kf_describe_log_dirs_request);
    struct kf_describe_log_dirs_response *m;
    struct map asked = { 0 };

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_describe_log_dirs_response);
    m->results = arena_array(r->arena, b->dirs_n, sizeof(*m->results));
    m->results_n = (int32_t)b->dirs_n;
    collect_asked(b, q, &asked);
    for (unsigned i = 0; i < b->dirs_n; i++)
        put_dir(b, r, q, &b->dirs[i], &asked, &m->results[i]);
    map_done(&asked);
    request_reply(r, &kf_describe_log_dirs_response_schema, m);
}

/* --- alter --- */

/* One request; in its arena. */
struct altering {
    struct broker *b;
    struct request *r;
    struct kf_alter_replica_log_dirs_response *m;
    struct str *paths; /* for each of m->results */
    struct request_steps steps;
    struct entry_position at;
};

static void prepare_topic(struct request *r, const dir_topic_in *in, topic_result *out)
{
    size_t n = in->partitions_n > 0 ? (size_t)in->partitions_n : 0;

    kf_init(&kf_alter_replica_log_dirs_response_alter_replica_log_dir_topic_result_schema, out);
    out->topic_name = in->name;
    out->partitions = arena_array(r->arena, n, sizeof(*out->partitions));
    out->partitions_n = (int32_t)n;
    for (size_t i = 0; i < n; i++)
        out->partitions[i].partition_index = in->partitions[i];
}

static bool alter_next(struct request_steps *s)
{
    struct altering *x = container_of(s, struct altering, steps);
    topic_result *t;

    SKIP_EXHAUSTED(x->at, x->m->results, x->m->results_n, partitions_n);
    if (x->at.outer == x->m->results_n)
        return false;
    t = &x->m->results[x->at.outer];
    t->partitions[x->at.inner].error_code =
        moving_ask(x->b, x->paths[x->at.outer], t->topic_name, t->partitions[x->at.inner].partition_index);
    x->at.inner++;
    return true;
}

static void finish_altering(struct request_steps *s)
{
    struct altering *x = container_of(s, struct altering, steps);

    request_reply(x->r, &kf_alter_replica_log_dirs_response_schema, x->m);
}

static size_t topics_asked(const struct kf_alter_replica_log_dirs_request *q)
{
    size_t n = 0;

    for (int32_t i = 0; i < q->dirs_n; i++)
        n += q->dirs[i].topics_n > 0 ? (size_t)q->dirs[i].topics_n : 0;
    return n;
}

void api_alter_replica_log_dirs(struct broker *b, struct request *r)
{
    struct kf_alter_replica_log_dirs_request *q =
        REQUEST_DECODE(r, kf_alter_replica_log_dirs_request);
    struct kf_alter_replica_log_dirs_response *m;
    struct altering *x;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_alter_replica_log_dirs_response);
    m->results = arena_array(r->arena, topics_asked(q), sizeof(*m->results));
    x = arena_new(r->arena, struct altering);
    *x = (struct altering){ .b = b, .r = r, .m = m,
                            .steps = { .step = alter_next, .finish = finish_altering },
                            .paths = arena_array(r->arena, topics_asked(q), sizeof(*x->paths)) };
    for (int32_t i = 0; i < q->dirs_n; i++) {
        const dir_in *d = &q->dirs[i];

        for (int32_t k = 0; k < d->topics_n; k++) {
            x->paths[m->results_n] = d->path;
            prepare_topic(r, &d->topics[k], &m->results[m->results_n++]);
        }
    }
    request_steps_run(&x->steps, b->loop, r);
}
