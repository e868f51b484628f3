/* Where interactive queries find a partition's state (KIP-1071, "user endpoint"). */
#include "broker/group/streams/streams_beat.h"

#include "common/invariant.h"

typedef struct kf_streams_group_heartbeat_response_endpoint_to_partitions endpoint_out;
typedef struct kf_streams_group_heartbeat_response_topic_partition topic_out;

/* The partitions of `topic` that the tasks of one subtopology, from `t` to `end`, read. */
static void put_endpoint_topic(struct arena *a, const struct image *image, struct str topic,
                               const struct task *t, const struct task *end, topic_out **at)
{
    const struct topic_state *known = image_topic(image, topic);
    topic_out *out = *at;

    if (!known)
        return;
    out->topic = arena_str(a, topic);
    out->partitions = arena_array(a, (size_t)(end - t), sizeof(int32_t));
    for (; t < end && t->partition < known->partitions_n; t++)
        out->partitions[out->partitions_n++] = t->partition;
    *at += out->partitions_n > 0;
}

static topic_out *partitions_of_tasks(const struct streams_beat *b, const struct tasks *tasks,
                                      int32_t *ret_n)
{
    const struct task *t = tasks->v, *last = t + tasks->n;
    struct arena *a = b->call->arena;
    size_t most = 0;
    topic_out *ret, *at;

    for (int32_t i = 0; i < b->configured->n; i++)
        most += (size_t)b->configured->v[i].of->source_topics_n +
                (size_t)b->configured->v[i].of->repartition_source_topics_n;
    ret = at = arena_array(a, most, sizeof(*ret));
    for (const struct task *end = t; t < last; t = end) {
        const struct streams_configured_subtopology *s =
            streams_configured_find(b->configured, t->subtopology);

        while (end < last && str_eq(end->subtopology, t->subtopology))
            end++;
        for (int32_t i = 0; s && i < s->of->source_topics_n; i++)
            put_endpoint_topic(a, b->s->c->image, s->of->source_topics[i], t, end, &at);
        for (int32_t i = 0; s && i < s->of->repartition_source_topics_n; i++)
            put_endpoint_topic(a, b->s->c->image, s->of->repartition_source_topics[i].name, t, end,
                               &at);
    }
    INVARIANT((size_t)(at - ret) <= most);
    *ret_n = (int32_t)(at - ret);
    return ret;
}

static void put_endpoint(const struct streams_beat *b, const streams_info *i,
                         const struct task_sets *has, struct kf_streams_group_heartbeat_response *r)
{
    endpoint_out *out;

    if (!i->user_endpoint)
        return;
    out = &r->partitions_by_user_endpoint[r->partitions_by_user_endpoint_n++];
    out->user_endpoint.host = arena_str(b->call->arena, i->user_endpoint->host);
    out->user_endpoint.port = i->user_endpoint->port;
    out->active_partitions =
        partitions_of_tasks(b, &has->of[TASKS_ACTIVE], &out->active_partitions_n);
    out->standby_partitions =
        partitions_of_tasks(b, &has->of[TASKS_STANDBY], &out->standby_partitions_n);
}

void streams_put_endpoints(const struct streams_beat *b,
                           struct kf_streams_group_heartbeat_response *r)
{
    const struct streams_member *m;

    r->partitions_by_user_endpoint_n = 0; /* null until now */
    r->partitions_by_user_endpoint =
        arena_array(b->call->arena, (size_t)b->k->members_n + 1, sizeof(endpoint_out));
    for (size_t at = 0; (m = streams_member_next(b->k, &at));)
        if (m != b->m)
            put_endpoint(b, &m->info, &m->now.assigned, r);
    put_endpoint(b, &b->info, &b->now.assigned, r);
    INVARIANT(r->partitions_by_user_endpoint_n <= b->k->members_n + 1);
}
