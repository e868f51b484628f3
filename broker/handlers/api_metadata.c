#include "api/kafka/msg/metadata.h"

#include <stdio.h>

#include "api/kafka/msg/create_topics.h"
#include "broker/metadata/topic_name.h"
#include "broker/server/broker.h"
#include "broker/handlers/shared/allow.h"
#include "broker/handlers/shared/forward.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/shared/reply_stream.h"
#include "broker/handlers/topic_view.h"
#include "broker/coordinator/internal_topics.h"
#include "common/limits.h"

enum {
    ALL_IS_NULL_SINCE = 1,
    LISTENER_NOT_FOUND_SINCE = 6,
    IDS_UNUSED_MIN = 10, /* v10, v11 carry a topic id that must be zero */
    IDS_UNUSED_MAX = 11,
    CREATIONS_MAX = 1000, /* per request; the client asks again for the other topics */
};

typedef struct kf_metadata_response_metadata_response_topic topic_out;
typedef struct kf_metadata_response_metadata_response_partition partition_out;

/* One request at work. */
struct asked {
    struct broker *b;
    struct request *r;
    const struct asker *who;
    const struct kf_metadata_request *q;
    struct reply_stream stream;
    int32_t next, creations;
    bool by_id, makes;
    /* Where a listing of all topics stands. `at` is valid while the image has `image_offset`. */
    size_t at;
    int64_t image_offset;
    char last[TOPIC_NAME_MAX + 1];
};

static void put_brokers(struct broker *b, struct request *r, struct kf_metadata_response *m)
{
    int32_t n;
    const struct broker_registration **all = brokers_shown(b->image, b->config->node_id, r->arena, &n);

    m->brokers = arena_array(r->arena, (size_t)n, sizeof(*m->brokers));
    for (int32_t i = 0; i < n; i++) {
        const struct endpoint *e = broker_endpoint(all[i], r->listener_name);

        if (!e)
            continue;
        m->brokers[m->brokers_n].node_id = all[i]->id;
        m->brokers[m->brokers_n].host = str_of(broker_choose_host(b, r, e));
        m->brokers[m->brokers_n].port = e->port;
        m->brokers[m->brokers_n++].rack = str_of(all[i]->rack);
    }
    /* Any live broker: admin clients send there and it forwards. */
    m->controller_id = m->brokers_n ? m->brokers[(uint32_t)r->correlation_id %
                                                 (uint32_t)m->brokers_n].node_id : -1;
}

static void put_partition(struct asked *x, const struct partition_state *p, int32_t index,
                          partition_out *ret)
{
    const struct request *r = x->r;
    struct partition_view v = partition_view(x->b->image, p, r->listener_name, &x->stream.scratch);

    ret->error_code = v.error;
    if (v.error == KF_ERR_LISTENER_NOT_FOUND && r->api_version < LISTENER_NOT_FOUND_SINCE)
        ret->error_code = KF_ERR_LEADER_NOT_AVAILABLE;
    ret->partition_index = index;
    ret->leader_id = v.leader_id;
    ret->leader_epoch = p->leader_epoch;
    ret->replica_nodes = p->replicas;
    ret->replica_nodes_n = p->replicas_n;
    ret->isr_nodes = p->isr;
    ret->isr_nodes_n = p->isr_n;
    ret->offline_replicas = v.offline;
    ret->offline_replicas_n = v.offline_n;
}

static int32_t operations_of(const struct asked *x, struct str topic)
{
    return x->q->include_topic_authorized_operations ? allow_topic_operations(x->who, topic)
                                                     : INT32_MIN;
}

static void put_topic(struct asked *x, const struct topic_state *t)
{
    topic_out out = { .name = str_of(t->name), .topic_id = t->id, .partitions_n = t->partitions_n };

    out.is_internal = topic_is_internal(out.name);
    out.topic_authorized_operations = operations_of(x, out.name);
    out.partitions = arena_array(&x->stream.scratch, (size_t)t->partitions_n, sizeof(*out.partitions));
    for (int32_t i = 0; i < t->partitions_n; i++)
        put_partition(x, &t->partitions[i], i, &out.partitions[i]);
    reply_stream_put(&x->stream, &out);
}

static topic_out make_fault(struct str name, int16_t error)
{
    return (topic_out){ .error_code = error, .name = name, .topic_authorized_operations = INT32_MIN };
}

static bool put_next_of_all(struct reply_stream *s)
{
    struct asked *x = container_of(s, struct asked, stream);
    const struct image *image = x->b->image;
    const struct topic_state *t;

    if (x->at && x->image_offset != image_offset(image))
        x->at = image_topics_after(image, str_of(x->last));
    x->image_offset = image_offset(image);
    t = image_topic_next(image, &x->at);
    if (!t)
        return false;
    (void)snprintf(x->last, sizeof(x->last), "%s", t->name);
    if (!x->who || asker_may_quietly(x->who, ACL_DESCRIBE, ACL_TOPIC, str_of(t->name)))
        put_topic(x, t);
    return true;
}

static bool may_make(const struct asked *x, struct str name)
{
    return !x->who ||
           asker_may_quietly(x->who, ACL_CREATE, ACL_CLUSTER, str_of(ACL_CLUSTER_NAME)) ||
           asker_may(x->who, ACL_CREATE, ACL_TOPIC, name);
}

/* An unknown topic that may be made is made by the controller; the client asks again. */
static void make(struct asked *x, struct str name)
{
    if (!x->makes || x->creations++ >= CREATIONS_MAX)
        return;
    if (topic_is_internal(name))
        internal_topic_create(x->b, arena_text(x->r->arena, name));
    else
        forward_create_topic(x->b, x->r, name);
}

static void put_by_name(struct asked *x, struct str name)
{
    const struct topic_state *t = image_topic(x->b->image, name);
    topic_out out = make_fault(name, KF_ERR_TOPIC_AUTHORIZATION_FAILED);
    bool bad = !t && topic_name_fault(name);

    if (!allow(x->who, ACL_DESCRIBE, ACL_TOPIC, name)) {
        reply_stream_put(&x->stream, &out);
        return;
    }
    if (t) {
        put_topic(x, t);
        return;
    }
    out.is_internal = topic_is_internal(name);
    if (!x->makes || may_make(x, name)) {
        out.error_code = bad ? KF_ERR_INVALID_TOPIC_EXCEPTION : KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;
        out.topic_authorized_operations = operations_of(x, name);
        if (!bad)
            make(x, name);
    }
    reply_stream_put(&x->stream, &out);
}

static void put_by_id(struct asked *x, const struct uuid *id)
{
    const struct topic_state *t = image_topic_by_id(x->b->image, id);
    topic_out out =
        make_fault((struct str){ 0 }, t ? KF_ERR_TOPIC_AUTHORIZATION_FAILED : KF_ERR_UNKNOWN_TOPIC_ID);

    out.topic_id = *id;
    if (t && allow(x->who, ACL_DESCRIBE, ACL_TOPIC, str_of(t->name)))
        put_topic(x, t);
    else
        reply_stream_put(&x->stream, &out);
}

static bool any_id(const struct kf_metadata_request *q)
{
    for (int32_t i = 0; i < q->topics_n; i++)
        if (!uuid_is_zero(&q->topics[i].topic_id))
            return true;
    return false;
}

/* Where one topic has an id, ids alone count: Java's consumers send "" as the name beside it. What
 * is asked for twice is answered once. */
static bool put_next_asked(struct reply_stream *s)
{
    struct asked *x = container_of(s, struct asked, stream);
    const struct uuid *id;
    struct str name;

    if (x->next == x->q->topics_n)
        return false;
    id = &x->q->topics[x->next].topic_id;
    name = x->q->topics[x->next].name.p ? x->q->topics[x->next].name : str_make("", 0);
    x->next++;
    if (x->by_id && !uuid_is_zero(id) && !map_set(&s->repeats.seen, id->b, sizeof(id->b), x))
        put_by_id(x, id);
    else if (!x->by_id && !map_set(&s->repeats.seen, name.p, name.n, x))
        put_by_name(x, name);
    return true;
}

static bool ids_misused(const struct request *r, const struct kf_metadata_request *q)
{
    if (r->api_version < IDS_UNUSED_MIN || r->api_version > IDS_UNUSED_MAX)
        return false;
    for (int32_t i = 0; i < q->topics_n; i++)
        if (!q->topics[i].name.p || !uuid_is_zero(&q->topics[i].topic_id))
            return true;
    return false;
}

static bool put_next_misused(struct reply_stream *s)
{
    struct asked *x = container_of(s, struct asked, stream);
    topic_out out;

    if (x->next == x->q->topics_n)
        return false;
    out = make_fault(x->q->topics[x->next].name.p ? x->q->topics[x->next].name : str_make("", 0),
                     KF_ERR_INVALID_REQUEST);
    out.topic_id = x->q->topics[x->next++].topic_id;
    reply_stream_put(s, &out);
    return true;
}

static const void *finish_response(struct reply_stream *s, struct kf_encoded *topics)
{
    struct asked *x = container_of(s, struct asked, stream);
    struct kf_metadata_response *m = MESSAGE_NEW(x->r->arena, kf_metadata_response);

    put_brokers(x->b, x->r, m);
    m->cluster_id = str_of(x->b->cluster_id);
    if (x->q->include_cluster_authorized_operations)
        m->cluster_authorized_operations = allow_cluster_operations(x->who);
    KF_SET_ENCODED(m->topics, topics);
    return m;
}

void api_metadata(struct broker *b, struct request *r)
{
    struct kf_metadata_request *q = REQUEST_DECODE(r, kf_metadata_request);
    struct asked *x;
    bool all;

    if (!q)
        return;
    x = arena_new(r->arena, struct asked);
    *x = (struct asked){ .b = b, .r = r, .who = allow_asker(b, r), .q = q, .by_id = any_id(q) };
    x->makes = q->allow_auto_topic_creation && config_bool(b->config, "auto.create.topics.enable");
    all = r->api_version < ALL_IS_NULL_SINCE ? q->topics_n <= 0 : q->topics_n < 0;
    x->stream.element = &kf_metadata_response_metadata_response_topic_schema;
    x->stream.step = ids_misused(r, q) ? put_next_misused : all ? put_next_of_all : put_next_asked;
    x->stream.finish = finish_response;
    reply_stream_run(&x->stream, b->loop, r);
}
