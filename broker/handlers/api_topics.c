#include "api/kafka/msg/describe_topic_partitions.h"

#include <stdlib.h>

#include "broker/metadata/topic_name.h"
#include "broker/server/broker.h"
#include "broker/handlers/shared/allow.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/shared/request_steps.h"
#include "broker/handlers/topic_view.h"

typedef struct kf_describe_topic_partitions_response_describe_topic_partitions_response_topic topic_out;
typedef struct kf_describe_topic_partitions_response_describe_topic_partitions_response_partition
    partition_out;

/* Topics are answered in order of name, so many partitions at a time; the cursor says
 * where the next request goes on. */
struct listing {
    struct broker *b;
    struct request *r;
    const struct asker *who;
    struct kf_describe_topic_partitions_response *m;
    int32_t left;
    const struct kf_describe_topic_partitions_request *q;
    struct request_steps steps;
    struct str *names, *refused; /* the first `allowed_n` names are those that the client may see */
    int32_t *operations;         /* of those names; UNKNOWN_OPERATIONS if they are still to be looked up */
    int32_t names_n, next, allowed_n, refused_n;
};

enum { UNKNOWN_OPERATIONS = -1 };

static int compare_names(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* The asked names, or all, sorted, each once, from the cursor's on. */
static int32_t wanted_names(struct broker *b, struct request *r,
                            const struct kf_describe_topic_partitions_request *q, struct str **ret)
{
    bool all = q->topics_n <= 0;
    size_t n = all ? image_topics_n(b->image) : (size_t)q->topics_n, at = 0;
    struct str *names = arena_array(r->arena, n, sizeof(*names));
    int32_t kept = 0;

    for (size_t i = 0; i < n; i++)
        names[i] = all ? str_of(image_topic_next(b->image, &at)->name) : q->topics[i].name;
    qsort(names, n, sizeof(*names), compare_names);
    for (size_t i = 0; i < n; i++) {
        if (kept && str_eq(names[kept - 1], names[i]))
            continue;
        if (q->cursor && str_cmp(names[i], q->cursor->topic_name) < 0)
            continue;
        names[kept++] = names[i];
    }
    *ret = names;
    return kept;
}

static void put_partition(const struct listing *l, const struct partition_state *p, int32_t index,
                          partition_out *out)
{
    struct partition_view v = partition_view(l->b->image, p, l->r->listener_name, l->r->arena);

    out->error_code = v.error;
    out->partition_index = index;
    out->leader_id = v.leader_id;
    out->leader_epoch = p->leader_epoch;
    out->replica_nodes = p->replicas;
    out->replica_nodes_n = p->replicas_n;
    out->isr_nodes = p->isr;
    out->isr_nodes_n = p->isr_n;
    out->eligible_leader_replicas = p->elr;
    out->eligible_leader_replicas_n = p->elr_n;
    out->last_known_elr = p->last_known_elr;
    out->last_known_elr_n = p->last_known_elr_n;
    out->offline_replicas = v.offline;
    out->offline_replicas_n = v.offline_n;
}

static void set_cursor(struct listing *l, struct str topic, int32_t partition)
{
    l->m->next_cursor = arena_new(l->r->arena, struct kf_describe_topic_partitions_response_cursor);
    l->m->next_cursor->topic_name = topic;
    l->m->next_cursor->partition_index = partition;
}

static void put_topic(struct listing *l, struct str name, int32_t operations, int32_t from)
{
    const struct topic_state *t = image_topic(l->b->image, name);
    topic_out *out = &l->m->topics[l->m->topics_n++];
    int32_t n;

    out->name = name;
    out->topic_authorized_operations =
        operations == UNKNOWN_OPERATIONS ? allow_topic_operations(l->who, name) : operations;
    if (!t) {
        out->error_code = topic_name_fault(name) ? KF_ERR_INVALID_TOPIC_EXCEPTION
                                                 : KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;
        return;
    }
    out->topic_id = t->id;
    out->is_internal = topic_is_internal(name);
    if (from < 0)
        from = 0;
    if (from > t->partitions_n) /* a cursor behind the end: there is no more */
        from = t->partitions_n;
    n = t->partitions_n - from < l->left ? t->partitions_n - from : l->left;
    KF_ALLOC_ARRAY(l->r->arena, out->partitions, n);
    for (int32_t i = 0; i < n; i++)
        put_partition(l, &t->partitions[from + i], from + i, &out->partitions[i]);
    l->left -= n;
    if (from + n < t->partitions_n)
        set_cursor(l, name, from + n);
}

/* The partition limit bounds the number of existing topics in a response, but not that of missing ones, so
 * the operations on those are looked up here. */
static bool authorize_next(struct request_steps *s)
{
    struct listing *l = container_of(s, struct listing, steps);
    struct str name;

    if (l->next == l->names_n)
        return false;
    name = l->names[l->next++];
    if (!allow(l->who, ACL_DESCRIBE, ACL_TOPIC, name)) {
        l->refused[l->refused_n++] = name;
        return true;
    }
    l->operations[l->allowed_n] =
        l->who && !image_topic(l->b->image, name) ? allow_topic_operations(l->who, name) : UNKNOWN_OPERATIONS;
    l->names[l->allowed_n++] = name;
    return true;
}

static void put_refused(struct listing *l, const struct str *names, int32_t n)
{
    for (int32_t i = 0; i < n; i++) {
        topic_out *out = &l->m->topics[l->m->topics_n++];

        out->name = names[i];
        out->error_code = KF_ERR_TOPIC_AUTHORIZATION_FAILED;
        out->topic_authorized_operations = INT32_MIN;
    }
}

static void reply_with_topics(struct request_steps *s)
{
    struct listing *l = container_of(s, struct listing, steps);
    const struct kf_describe_topic_partitions_request *q = l->q;

    l->m->topics = arena_array(l->r->arena, (size_t)l->names_n, sizeof(*l->m->topics));
    for (int32_t i = 0; i < l->allowed_n && !l->m->next_cursor; i++) {
        bool at_cursor = q->cursor && str_eq(l->names[i], q->cursor->topic_name);

        if (l->left)
            put_topic(l, l->names[i], l->operations[i], at_cursor ? q->cursor->partition_index : 0);
        else
            set_cursor(l, l->names[i], 0);
    }
    if (q->topics_n > 0)
        put_refused(l, l->refused, l->refused_n);
    request_reply(l->r, &kf_describe_topic_partitions_response_schema, l->m);
}

void api_describe_topic_partitions(struct broker *b, struct request *r)
{
    struct kf_describe_topic_partitions_request *q =
        REQUEST_DECODE(r, kf_describe_topic_partitions_request);
    struct listing *l;

    if (!q)
        return;
    l = arena_new(r->arena, struct listing);
    *l = (struct listing){ .b = b, .r = r, .q = q, .who = allow_asker(b, r),
                           .steps = { .step = authorize_next, .finish = reply_with_topics } };
    l->m = MESSAGE_NEW(r->arena, kf_describe_topic_partitions_response);
    l->left = (int32_t)config_int(b->config, "max.request.partition.size.limit");
    if (q->response_partition_limit > 0 && q->response_partition_limit < l->left)
        l->left = q->response_partition_limit;
    l->names_n = wanted_names(b, r, q, &l->names);
    l->refused = arena_array(r->arena, (size_t)l->names_n, sizeof(*l->refused));
    l->operations = arena_array(r->arena, (size_t)l->names_n, sizeof(*l->operations));
    if (q->topics_n > 0) {
        request_steps_run(&l->steps, b->loop, r);
        return;
    }
    while (authorize_next(&l->steps)) /* the names belong to the image, so the request cannot pause */
        continue;
    reply_with_topics(&l->steps);
}
