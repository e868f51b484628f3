#include "api/kafka/msg/offset_commit.h"
#include "api/kafka/msg/offset_delete.h"
#include "api/kafka/msg/offset_fetch.h"

#include "broker/handlers/shared/allow.h"
#include "broker/handlers/group/group_ask.h"
#include "broker/handlers/group/handlers.h"

enum { GROUPS_SINCE = 8, ERROR_SINCE = 2 };

typedef struct kf_offset_fetch_request_offset_fetch_request_group group_in;
typedef struct kf_offset_fetch_request_offset_fetch_request_topics topics_in;
typedef struct kf_offset_fetch_response_offset_fetch_response_group group_out;
typedef struct kf_offset_fetch_response_offset_fetch_response_topics topics_out;
typedef struct kf_offset_fetch_response_offset_fetch_response_topic old_topic_out;

void api_offset_commit(struct broker *b, struct request *r)
{
    struct kf_offset_commit_request *q = REQUEST_DECODE(r, kf_offset_commit_request);

    if (q)
        group_ask_one(b, r, GROUP_OFFSET_COMMIT, q->group_id, q, group_asks_reply);
}

void api_offset_delete(struct broker *b, struct request *r)
{
    struct kf_offset_delete_request *q = REQUEST_DECODE(r, kf_offset_delete_request);

    if (q)
        group_ask_one(b, r, GROUP_OFFSET_DELETE, q->group_id, q, group_asks_reply);
}

/* ---- OffsetFetch: versions below 8 ask for one group, in other words ---- */

static group_in *group_of_old(struct arena *a, const struct kf_offset_fetch_request *q)
{
    group_in *g = MESSAGE_NEW(a, kf_offset_fetch_request_offset_fetch_request_group);

    g->group_id = q->group_id;
    g->topics_n = q->topics_n;
    g->topics = arena_array(a, q->topics_n < 0 ? 0 : (size_t)q->topics_n, sizeof(*g->topics));
    for (int32_t i = 0; i < q->topics_n; i++)
        g->topics[i] = (topics_in){ .name = q->topics[i].name,
                                    .partition_indexes = q->topics[i].partition_indexes,
                                    .partition_indexes_n = q->topics[i].partition_indexes_n };
    return g;
}

static void put_old_topic(struct arena *a, const topics_out *in, old_topic_out *out)
{
    out->name = in->name;
    KF_ALLOC_ARRAY(a, out->partitions, in->partitions_n);
    for (int32_t i = 0; i < in->partitions_n; i++) {
        out->partitions[i].partition_index = in->partitions[i].partition_index;
        out->partitions[i].committed_offset = in->partitions[i].committed_offset;
        out->partitions[i].committed_leader_epoch = in->partitions[i].committed_leader_epoch;
        out->partitions[i].metadata = in->partitions[i].metadata;
        out->partitions[i].error_code = in->partitions[i].error_code;
    }
}

/* The error of the group at every partition: version 1 has no other place for it. */
static void put_old_errors(struct arena *a, const group_in *g, int16_t error,
                           struct kf_offset_fetch_response *m)
{
    KF_ALLOC_ARRAY(a, m->topics, g->topics_n < 0 ? 0 : g->topics_n);
    for (int32_t i = 0; i < m->topics_n; i++) {
        old_topic_out *t = &m->topics[i];

        t->name = g->topics[i].name;
        KF_ALLOC_ARRAY(a, t->partitions, g->topics[i].partition_indexes_n);
        for (int32_t k = 0; k < t->partitions_n; k++) {
            t->partitions[k].partition_index = g->topics[i].partition_indexes[k];
            t->partitions[k].committed_offset = t->partitions[k].committed_leader_epoch = -1;
            t->partitions[k].metadata = str_make("", 0);
            t->partitions[k].error_code = error;
        }
    }
}

/* What is asked of one group, and what of its answer is not for the client. */
static void hide_topics(struct judging *j, void *answer)
{
    judge_show(j, answer, "topics", (struct judge_question){ ACL_DESCRIBE, ACL_TOPIC, "name" });
}

static const struct kf_api group_api = {
    .min = GROUPS_SINCE,
    .request = &kf_offset_fetch_request_offset_fetch_request_group_schema,
    .response = &kf_offset_fetch_response_offset_fetch_response_group_schema,
};
static const struct judge_rule group_rule = {
    .whole = { { ACL_DESCRIBE, ACL_GROUP, "group_id" } },
    .items = "topics",
    .each = { ACL_DESCRIBE, ACL_TOPIC, "name" },
    .answer = hide_topics,
};

static const group_out *answer_of(const struct group_asks *all, int32_t i)
{
    struct judging **judged = all->ctx;

    return allow_part_answer(judged[i], all->asks[i].call.response);
}

static void reply_old(struct group_asks *all)
{
    struct kf_offset_fetch_response *m = MESSAGE_NEW(all->r->arena, kf_offset_fetch_response);
    const group_out *g = answer_of(all, 0);

    if (g->error_code && all->r->api_version >= ERROR_SINCE) {
        m->error_code = g->error_code;
    } else if (g->error_code) {
        put_old_errors(all->r->arena, all->asks[0].call.request, g->error_code, m);
    } else {
        KF_ALLOC_ARRAY(all->r->arena, m->topics, g->topics_n);
        for (int32_t i = 0; i < g->topics_n; i++)
            put_old_topic(all->r->arena, &g->topics[i], &m->topics[i]);
    }
    request_reply(all->r, &kf_offset_fetch_response_schema, m);
}

static void reply_groups(struct group_asks *all)
{
    struct kf_offset_fetch_response *m = MESSAGE_NEW(all->r->arena, kf_offset_fetch_response);

    KF_ALLOC_ARRAY(all->r->arena, m->groups, all->n);
    for (int32_t i = 0; i < all->n; i++)
        m->groups[i] = *answer_of(all, i);
    request_reply(all->r, &kf_offset_fetch_response_schema, m);
}

static void authorize_group(struct group_asks *all, int32_t i)
{
    struct judging **judged = all->ctx;
    void *group = (void *)(uintptr_t)all->asks[i].call.request;

    judged[i] = allow_part(all->b, all->r, &group_api, &group_rule, group, &all->asks[i].refused);
}

void api_offset_fetch(struct broker *b, struct request *r)
{
    struct kf_offset_fetch_request *q = REQUEST_DECODE(r, kf_offset_fetch_request);
    bool old = r->api_version < GROUPS_SINCE;
    struct group_asks *all;

    if (!q)
        return;
    all = group_asks_new(b, r, GROUP_OFFSET_FETCH, old ? 1 : q->groups_n);
    all->prepare = authorize_group;
    all->ctx = arena_array(r->arena, (size_t)all->n + 1, sizeof(struct judging *));
    for (int32_t i = 0; i < all->n; i++) {
        group_in *g = old ? group_of_old(r->arena, q) : &q->groups[i];

        all->asks[i].call.group_id = g->group_id;
        all->asks[i].call.request = g;
        all->asks[i].call.stable = q->require_stable;
    }
    all->done = old ? reply_old : reply_groups;
    group_asks_begin(all);
}
