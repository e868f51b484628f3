/* Requests about share groups to their coordinator. What changes or reads the state of share
 * partitions goes through the core twice: it says which (call.parts), share coordinators are asked,
 * and it is told what came of it. */
#include "api/kafka/msg/alter_share_group_offsets.h"
#include "api/kafka/msg/delete_share_group_offsets.h"
#include "api/kafka/msg/describe_share_group_offsets.h"
#include "api/kafka/msg/share_group_describe.h"
#include "api/kafka/msg/share_group_heartbeat.h"

#include "broker/handlers/shared/allow.h"
#include "broker/handlers/group/group_ask.h"
#include "broker/handlers/group/handlers.h"
#include "broker/coordinator/groups_internal.h"
#include "broker/coordinator/share_jobs.h"

typedef struct kf_describe_share_group_offsets_response_describe_share_group_offsets_response_group
    offsets_out;
typedef struct kf_describe_share_group_offsets_response_describe_share_group_offsets_response_partition
    offset_out;
typedef struct kf_alter_share_group_offsets_response_alter_share_group_offsets_response_partition
    altered_out;
typedef struct kf_delete_share_group_offsets_response_delete_share_group_offsets_response_topic
    forgotten_out;

void api_share_group_heartbeat(struct broker *b, struct request *r)
{
    struct kf_share_group_heartbeat_request *q = REQUEST_DECODE(r, kf_share_group_heartbeat_request);

    if (q)
        group_ask_one(b, r, GROUP_SHARE_HEARTBEAT, q->group_id, q, group_asks_reply);
}

void api_share_group_describe(struct broker *b, struct request *r)
{
    struct kf_share_group_describe_request *q = REQUEST_DECODE(r, kf_share_group_describe_request);

    if (q)
        group_ask_descriptions(b, r, GROUP_SHARE_DESCRIBE, q->group_ids, q->group_ids_n,
                               q->include_authorized_operations);
}

/* ---- requests that go on at share coordinators ---- */

/* One request, in its arena, after the core has answered: a job for each of its groups. */
struct pursuit {
    struct group_asks *all;
    struct share_job **jobs; /* by ask; NULL: ended, or none */
    int32_t open;
    /* An ended job's answers into the response. */
    void (*take)(struct share_job *j, struct group_call *call);
    void (*reply)(struct group_asks *all);
};

static void pursuit_cancelled(struct request *r)
{
    struct pursuit *p = r->parked;

    for (int32_t i = 0; i < p->all->n; i++)
        if (p->jobs[i])
            share_job_cancel(p->jobs[i]);
}

static void job_done(struct share_job *j)
{
    struct pursuit *p = j->ctx;
    int32_t i = j->number;

    p->jobs[i] = NULL;
    p->take(j, &p->all->asks[i].call);
    if (--p->open == 0)
        p->reply(p->all);
}

static void pursue(struct group_asks *all, enum share_question kind,
                   void (*take)(struct share_job *j, struct group_call *call),
                   void (*reply)(struct group_asks *all))
{
    struct pursuit *p = arena_new(all->r->arena, struct pursuit);

    p->all = all;
    p->jobs = arena_array(all->r->arena, (size_t)all->n, sizeof(struct share_job *));
    p->take = take;
    p->reply = reply;
    all->r->parked = p;
    all->r->cancelled = pursuit_cancelled;
    for (int32_t i = 0; i < all->n; i++) {
        struct group_call *call = &all->asks[i].call;

        if (!call->parts_n)
            continue;
        p->jobs[i] = share_job_begin(all->b, kind, call->group_id, call->state_epoch, call->parts,
                                     call->parts_n, job_done, p);
        p->jobs[i]->number = i;
        p->open++;
    }
    if (!p->open)
        reply(all);
}

/* ---- DescribeShareGroupOffsets ---- */

static void take_summaries(struct share_job *j, struct group_call *call)
{
    (void)call;
    for (int32_t i = 0; i < j->n; i++) {
        const struct share_job_part *p = &j->v[i];
        const struct share_ask *a = &p->persist.ask;
        offset_out *out = p->part.out;
        int64_t lag = p->end - a->start - a->complete_n;

        out->error_code = a->error;
        if (a->error)
            continue;
        out->start_offset = a->start;
        out->leader_epoch = a->leader_epoch;
        if (a->start >= 0 && a->complete_n >= 0 && p->end >= 0)
            out->lag = lag > 0 ? lag : 0;
    }
}

static void hide_topics(struct judging *j, void *answer)
{
    judge_show(j, answer, "topics", (struct judge_question){ ACL_DESCRIBE, ACL_TOPIC, "topic_name" });
}

static const struct kf_api offsets_api = {
    .request =
        &kf_describe_share_group_offsets_request_describe_share_group_offsets_request_group_schema,
    .response =
        &kf_describe_share_group_offsets_response_describe_share_group_offsets_response_group_schema,
};
static const struct judge_rule offsets_rule = {
    .whole = { { ACL_DESCRIBE, ACL_GROUP, "group_id" } },
    .items = "topics",
    .each = { ACL_DESCRIBE, ACL_TOPIC, "topic_name" },
    .answer = hide_topics,
};

static void reply_offsets(struct group_asks *all)
{
    struct judging **judged = all->ctx;
    struct kf_describe_share_group_offsets_response *m =
        MESSAGE_NEW(all->r->arena, kf_describe_share_group_offsets_response);

    KF_ALLOC_ARRAY(all->r->arena, m->groups, all->n);
    for (int32_t i = 0; i < all->n; i++)
        m->groups[i] =
            *(const offsets_out *)allow_part_answer(judged[i], all->asks[i].call.response);
    request_reply(all->r, &kf_describe_share_group_offsets_response_schema, m);
}

static void read_offsets(struct group_asks *all)
{
    pursue(all, SHARE_ASK_SUMMARY, take_summaries, reply_offsets);
}

static void authorize_group(struct group_asks *all, int32_t i)
{
    struct judging **judged = all->ctx;
    void *group = (void *)(uintptr_t)all->asks[i].call.request;

    judged[i] = allow_part(all->b, all->r, &offsets_api, &offsets_rule, group, &all->asks[i].refused);
}

void api_describe_share_group_offsets(struct broker *b, struct request *r)
{
    struct kf_describe_share_group_offsets_request *q =
        REQUEST_DECODE(r, kf_describe_share_group_offsets_request);
    struct group_asks *all;

    if (!q)
        return;
    all = group_asks_new(b, r, GROUP_SHARE_OFFSETS, q->groups_n);
    all->prepare = authorize_group;
    all->ctx = arena_array(r->arena, (size_t)all->n + 1, sizeof(struct judging *));
    all->done = read_offsets;
    for (int32_t i = 0; i < all->n; i++) {
        all->asks[i].call.group_id = q->groups[i].group_id;
        all->asks[i].call.request = &q->groups[i];
    }
    group_asks_begin(all);
}

/* ---- AlterShareGroupOffsets ---- */

static void tell(struct share_job *j, bool initialized)
{
    OWNED_ARENA a = { 0 };
    struct group_share_part *done = arena_array(&a, (size_t)j->n, sizeof(*done));
    struct group_event ev = { .kind = initialized ? GROUP_SHARE_INITIALIZED : GROUP_SHARE_DELETED,
                              .group_id = j->group,
                              .parts = done };

    for (int32_t i = 0; i < j->n; i++)
        if (!j->v[i].persist.ask.error)
            done[ev.parts_n++] = j->v[i].part;
    groups_tell(j->b, j->group, &ev);
}

static void take_altered(struct share_job *j, struct group_call *call)
{
    (void)call;
    for (int32_t i = 0; i < j->n; i++)
        ((altered_out *)j->v[i].part.out)->error_code = j->v[i].persist.ask.error;
    tell(j, true);
}

static void alter(struct group_asks *all)
{
    pursue(all, SHARE_ASK_INITIALIZE, take_altered, group_asks_reply);
}

void api_alter_share_group_offsets(struct broker *b, struct request *r)
{
    struct kf_alter_share_group_offsets_request *q =
        REQUEST_DECODE(r, kf_alter_share_group_offsets_request);

    if (q)
        group_ask_one(b, r, GROUP_SHARE_ALTER, q->group_id, q, alter);
}

/* ---- DeleteShareGroupOffsets ---- */

/* Per topic, or, when the whole group is to go, of all. */
static void take_forgotten(struct share_job *j, struct group_call *call)
{
    struct kf_delete_share_group_offsets_response *m = call->response;

    for (int32_t i = 0; i < j->n; i++) {
        int16_t error = j->v[i].persist.ask.error;

        if (error && j->v[i].part.out)
            ((forgotten_out *)j->v[i].part.out)->error_code = error;
        else if (error)
            m->error_code = error;
    }
    tell(j, false);
}

static void forget(struct group_asks *all)
{
    pursue(all, SHARE_ASK_DELETE, take_forgotten, group_asks_reply);
}

void api_delete_share_group_offsets(struct broker *b, struct request *r)
{
    struct kf_delete_share_group_offsets_request *q =
        REQUEST_DECODE(r, kf_delete_share_group_offsets_request);

    if (q)
        group_ask_one(b, r, GROUP_SHARE_FORGET, q->group_id, q, forget);
}

/* ---- DeleteGroups ---- */

struct forgetting {
    void (*then)(struct broker *b, struct request *r, const int16_t *errors, void *ctx);
    void *ctx;
};

static void forgotten(struct group_asks *all)
{
    int16_t *errors = arena_array(all->r->arena, (size_t)all->n, sizeof(*errors));
    struct forgetting *f = all->ctx;

    for (int32_t i = 0; i < all->n; i++)
        errors[i] = ((const struct kf_delete_share_group_offsets_response *)
                         all->asks[i].call.response)->error_code;
    f->then(all->b, all->r, errors, f->ctx);
}

static void forget_groups(struct group_asks *all)
{
    pursue(all, SHARE_ASK_DELETE, take_forgotten, forgotten);
}

void share_forget_groups(struct broker *b, struct request *r, const struct str *ids, int32_t n,
                         void (*then)(struct broker *b, struct request *r, const int16_t *errors,
                                      void *ctx),
                         void *ctx)
{
    struct group_asks *all = group_asks_new(b, r, GROUP_SHARE_FORGET, n);
    struct forgetting *f = arena_new(r->arena, struct forgetting);

    *f = (struct forgetting){ then, ctx };
    all->done = forget_groups;
    all->ctx = f;
    for (int32_t i = 0; i < n; i++)
        all->asks[i].call.group_id = ids[i];
    group_asks_begin(all);
}
