/* Requests about streams groups to their coordinator. What the application lacks of internal topics
 * is made in its name; why one could not be made is told with the next heartbeats. */
#include "api/kafka/msg/create_topics.h"
#include "api/kafka/msg/streams_group_describe.h"
#include "api/kafka/msg/streams_group_heartbeat.h"

#include "broker/coordinator/groups_internal.h"
#include "broker/handlers/shared/forward.h"
#include "broker/handlers/group/group_ask.h"
#include "broker/handlers/group/handlers.h"

enum { REFUSED_MAX = 1000, REFUSALS_TOLD = 3, INTERVALS_REFUSED = 2 };

typedef struct kf_streams_group_heartbeat_response beat_out;

/* A topic that the controller would not make: not asked for again until then. */
struct refused_topic {
    int64_t until_ms;
    char reason[];
};

/* ---- topics that could not be made ---- */

static const struct refused_topic *refusal_of(const struct broker *b, struct str topic)
{
    const struct refused_topic *t = map_get_str(&b->coordinator->refused_topics, topic);

    return t && t->until_ms > loop_now_ms(b->loop) ? t : NULL;
}

/* Room for others: refusals that are over; a topic that was made since is among them. */
static void forget_old(struct broker *b)
{
    struct map *all = &b->coordinator->refused_topics, left = { 0 };
    struct slice key;
    void *value;

    for (size_t at = 0; map_next(all, &at, &key, &value);)
        if (((const struct refused_topic *)value)->until_ms > loop_now_ms(b->loop))
            (void)map_set(&left, key.p, key.n, value);
        else
            mem_free(value);
    map_done(all);
    *all = left;
}

static void remember(struct broker *b, struct str topic, struct str reason)
{
    struct coordinator *g = b->coordinator;
    struct refused_topic *t;

    if (g->refused_topics.n >= REFUSED_MAX)
        forget_old(b);
    if (g->refused_topics.n >= REFUSED_MAX && !map_get_str(&g->refused_topics, topic))
        return;
    t = mem_zero(sizeof(*t) + reason.n + 1);
    if (reason.n)
        memcpy(t->reason, reason.p, reason.n);
    t->until_ms =
        loop_now_ms(b->loop) + INTERVALS_REFUSED * (int64_t)g->config.streams_heartbeat_ms;
    mem_free(map_set(&g->refused_topics, topic.p, topic.n, t));
}

static void forget(struct broker *b, struct str topic)
{
    mem_free(map_remove(&b->coordinator->refused_topics, topic.p, topic.n));
}

static void made(struct broker *b, const struct str *names, int32_t n,
                 const struct kf_create_topics_response *m)
{
    for (int32_t i = 0; !m && i < n; i++)
        remember(b, names[i], str_of("the controller did not respond"));
    for (int32_t i = 0; m && i < m->topics_n; i++) {
        int16_t error = m->topics[i].error_code;

        if (!error || error == KF_ERR_TOPIC_ALREADY_EXISTS)
            forget(b, m->topics[i].name);
        else
            remember(b, m->topics[i].name,
                     m->topics[i].error_message.n ? m->topics[i].error_message
                                                  : str_of(kf_error_name(error)));
    }
}

/* ---- StreamsGroupHeartbeat ---- */

/* "...; could not be made: a (why), b (why) and 2 more" */
static void tell_refusals(struct group_asks *all, const char *refusals, int32_t n)
{
    beat_out *m = all->asks[0].call.response;

    for (int32_t i = 0; i < m->status_n; i++)
        if (m->status[i].status_code == STREAMS_MISSING_INTERNAL_TOPICS)
            m->status[i].status_detail = str_of(
                arena_printf(all->r->arena,
                             n > REFUSALS_TOLD ? "%.*s; failed to create: %s and %d more"
                                               : "%.*s; failed to create: %s",
                             STR_ARG(m->status[i].status_detail), refusals, n - REFUSALS_TOLD));
}

static void make_topics(struct group_asks *all, const struct kf_create_topics_request *wanted)
{
    struct kf_create_topics_request q = *wanted;
    const char *refusals = "";
    int32_t n = 0;

    q.topics = arena_array(all->r->arena, (size_t)wanted->topics_n, sizeof(*q.topics));
    q.topics_n = 0;
    for (int32_t i = 0; i < wanted->topics_n; i++) {
        const struct refused_topic *t = refusal_of(all->b, wanted->topics[i].name);

        if (!t)
            q.topics[q.topics_n++] = wanted->topics[i];
        else if (n++ < REFUSALS_TOLD)
            refusals = arena_printf(all->r->arena, "%s%s%.*s (%s)", refusals, *refusals ? ", " : "",
                                    STR_ARG(wanted->topics[i].name), t->reason);
    }
    if (q.topics_n)
        forward_create_topics(all->b, all->r, &q, made);
    if (n)
        tell_refusals(all, refusals, n);
}

static void reply_heartbeat(struct group_asks *all)
{
    const struct group_call *call = &all->asks[0].call;

    if (!call->failed && call->wanted_topics)
        make_topics(all, call->wanted_topics);
    request_reply(all->r, &kf_streams_group_heartbeat_response_schema, call->response);
}

void api_streams_group_heartbeat(struct broker *b, struct request *r)
{
    struct kf_streams_group_heartbeat_request *q =
        REQUEST_DECODE(r, kf_streams_group_heartbeat_request);

    if (q)
        group_ask_one(b, r, GROUP_STREAMS_HEARTBEAT, q->group_id, q, reply_heartbeat);
}

/* ---- StreamsGroupDescribe ---- */

void api_streams_group_describe(struct broker *b, struct request *r)
{
    struct kf_streams_group_describe_request *q =
        REQUEST_DECODE(r, kf_streams_group_describe_request);

    if (q)
        group_ask_descriptions(b, r, GROUP_STREAMS_DESCRIBE, q->group_ids, q->group_ids_n,
                               q->include_authorized_operations);
}
