/* The five requests that brokers send to share coordinators: each is questions about share
 * partitions (share_coordinator.h), answered together. */
#include "api/kafka/msg/delete_share_group_state.h"
#include "api/kafka/msg/initialize_share_group_state.h"
#include "api/kafka/msg/read_share_group_state.h"
#include "api/kafka/msg/read_share_group_state_summary.h"
#include "api/kafka/msg/write_share_group_state.h"

#include "broker/server/broker.h"
#include "broker/handlers/shared/request_steps.h"
#include "broker/coordinator/share_coordinator.h"
#include "broker/handlers/share/handlers.h"

/* The questions of one request; in its arena. */
struct asks {
    struct broker *b;
    struct request_steps steps;
    struct request *r;
    const void *q;
    struct share_ask *v;
    int32_t n, open, asked;
    bool asking;
    void (*reply)(struct asks *all);
};

static void answered(struct share_ask *a)
{
    struct asks *all = a->ctx;

    if (a->message) /* may be borrowed */
        a->message = arena_text(all->r->arena, str_of(a->message));
    if (--all->open == 0 && !all->asking)
        all->reply(all);
}

static void done(struct asks *all)
{
    for (int32_t i = 0; i < all->n; i++)
        share_batches_done(&all->v[i].batches);
}

static void cancelled(struct request *r)
{
    struct asks *all = r->parked;

    for (int32_t i = 0; i < all->n; i++)
        share_coordinator_cancel(&all->v[i]);
    done(all);
}

static struct asks *asks_new(struct request *r, const void *q, int64_t n,
                             void (*reply)(struct asks *all))
{
    struct asks *all = arena_new(r->arena, struct asks);

    all->r = r;
    all->q = q;
    all->v = arena_array(r->arena, (size_t)n, sizeof(*all->v));
    all->reply = reply;
    return all;
}

static struct share_ask *add(struct asks *all, enum share_question kind, struct str group,
                             struct uuid topic, int32_t partition)
{
    struct share_ask *a = &all->v[all->n++];

    a->kind = kind;
    a->key = (struct share_key){ group, topic, partition };
    a->write = (struct share_write){ .state_epoch = -1, .leader_epoch = -1, .start = -1,
                                     .complete_n = -1 };
    a->done = answered;
    a->ctx = all;
    return a;
}

static bool ask_next(struct request_steps *s)
{
    struct asks *all = container_of(s, struct asks, steps);

    if (all->asked == all->n)
        return false;
    share_coordinator_ask(all->b, &all->v[all->asked++]);
    return true;
}

static void finish_asking(struct request_steps *s)
{
    struct asks *all = container_of(s, struct asks, steps);

    all->asking = false;
    if (!all->open)
        all->reply(all);
}

static void begin(struct broker *b, struct asks *all)
{
    all->b = b;
    all->r->parked = all;
    all->r->cancelled = cancelled;
    all->open = all->n;
    all->asking = true;
    all->steps = (struct request_steps){ .step = ask_next, .finish = finish_asking };
    request_steps_run(&all->steps, b->loop, all->r);
}

/* The topics of every one of these requests: how many partitions. */
#define COUNT(q, ret)                                \
    do {                                             \
        (ret) = 0;                                   \
        for (int32_t t = 0; t < (q)->topics_n; t++)  \
            (ret) += (q)->topics[t].partitions_n;    \
    } while (0)

/* Responds to a request of `api`. `statement` completes the result `out` of each question `a`. */
#define REPLY(all, api, statement)                                                                \
    do {                                                                                          \
        const struct api##_request *q = (all)->q;                                                 \
        struct api##_response *m = MESSAGE_NEW((all)->r->arena, api##_response);                  \
        const struct share_ask *a = (all)->v;                                                     \
                                                                                                  \
        KF_ALLOC_ARRAY((all)->r->arena, m->results, q->topics_n);                                 \
        for (int32_t t = 0; t < q->topics_n; t++) {                                               \
            m->results[t].topic_id = q->topics[t].topic_id;                                       \
            KF_ALLOC_ARRAY((all)->r->arena, m->results[t].partitions, q->topics[t].partitions_n); \
            for (int32_t i = 0; i < q->topics[t].partitions_n; i++, a++) {                        \
                struct api##_response_partition_result *out = &m->results[t].partitions[i];       \
                                                                                                  \
                out->partition = q->topics[t].partitions[i].partition;                            \
                out->error_code = a->error;                                                       \
                out->error_message = str_of(a->message);                                          \
                statement;                                                                        \
            }                                                                                     \
        }                                                                                         \
        done(all);                                                                                \
        request_reply((all)->r, &api##_response_schema, m);                                       \
    } while (0)

/* ---- initialise ---- */

static void reply_initialized(struct asks *all)
{
    REPLY(all, kf_initialize_share_group_state, (void)0);
}

void api_initialize_share_group_state(struct broker *b, struct request *r)
{
    struct kf_initialize_share_group_state_request *q =
        REQUEST_DECODE(r, kf_initialize_share_group_state_request);
    struct asks *all;
    int64_t n;

    if (!q)
        return;
    COUNT(q, n);
    all = asks_new(r, q, n, reply_initialized);
    for (int32_t t = 0; t < q->topics_n; t++)
        for (int32_t i = 0; i < q->topics[t].partitions_n; i++) {
            struct share_ask *a = add(all, SHARE_ASK_INITIALIZE, q->group_id,
                                      q->topics[t].topic_id, q->topics[t].partitions[i].partition);

            a->write.state_epoch = q->topics[t].partitions[i].state_epoch;
            a->write.start = q->topics[t].partitions[i].start_offset;
        }
    begin(b, all);
}

/* ---- read ---- */

static void put_batches(struct asks *all, const struct share_ask *a,
                        struct kf_read_share_group_state_response_partition_result *out)
{
    out->state_epoch = a->state_epoch;
    out->start_offset = a->start;
    KF_ALLOC_ARRAY(all->r->arena, out->state_batches, a->batches.n);
    for (int32_t i = 0; i < a->batches.n; i++) {
        out->state_batches[i].first_offset = a->batches.v[i].first;
        out->state_batches[i].last_offset = a->batches.v[i].last;
        out->state_batches[i].delivery_state = a->batches.v[i].state;
        out->state_batches[i].delivery_count = a->batches.v[i].count;
    }
}

static void reply_read(struct asks *all)
{
    REPLY(all, kf_read_share_group_state, if (!a->error) put_batches(all, a, out));
}

void api_read_share_group_state(struct broker *b, struct request *r)
{
    struct kf_read_share_group_state_request *q =
        REQUEST_DECODE(r, kf_read_share_group_state_request);
    struct asks *all;
    int64_t n;

    if (!q)
        return;
    COUNT(q, n);
    all = asks_new(r, q, n, reply_read);
    for (int32_t t = 0; t < q->topics_n; t++)
        for (int32_t i = 0; i < q->topics[t].partitions_n; i++)
            add(all, SHARE_ASK_READ, q->group_id, q->topics[t].topic_id,
                q->topics[t].partitions[i].partition)
                ->write.leader_epoch = q->topics[t].partitions[i].leader_epoch;
    begin(b, all);
}

/* ---- write ---- */

static void reply_written(struct asks *all)
{
    REPLY(all, kf_write_share_group_state, (void)0);
}

static void read_write(struct asks *all,
                       const struct kf_write_share_group_state_request_partition_data *in,
                       struct share_write *ret)
{
    struct share_batch *v =
        arena_array(all->r->arena, (size_t)in->state_batches_n, sizeof(*v));

    for (int32_t i = 0; i < in->state_batches_n; i++)
        v[i] = (struct share_batch){ in->state_batches[i].first_offset,
                                     in->state_batches[i].last_offset,
                                     in->state_batches[i].delivery_state,
                                     in->state_batches[i].delivery_count };
    *ret = (struct share_write){ in->state_epoch, in->leader_epoch, in->start_offset,
                                 in->delivery_complete_count, v, in->state_batches_n };
}

void api_write_share_group_state(struct broker *b, struct request *r)
{
    struct kf_write_share_group_state_request *q =
        REQUEST_DECODE(r, kf_write_share_group_state_request);
    struct asks *all;
    int64_t n;

    if (!q)
        return;
    COUNT(q, n);
    all = asks_new(r, q, n, reply_written);
    for (int32_t t = 0; t < q->topics_n; t++)
        for (int32_t i = 0; i < q->topics[t].partitions_n; i++) {
            struct share_ask *a = add(all, SHARE_ASK_WRITE, q->group_id, q->topics[t].topic_id,
                                      q->topics[t].partitions[i].partition);

            read_write(all, &q->topics[t].partitions[i], &a->write);
        }
    begin(b, all);
}

/* ---- delete ---- */

static void reply_deleted(struct asks *all)
{
    REPLY(all, kf_delete_share_group_state, (void)0);
}

void api_delete_share_group_state(struct broker *b, struct request *r)
{
    struct kf_delete_share_group_state_request *q =
        REQUEST_DECODE(r, kf_delete_share_group_state_request);
    struct asks *all;
    int64_t n;

    if (!q)
        return;
    COUNT(q, n);
    all = asks_new(r, q, n, reply_deleted);
    for (int32_t t = 0; t < q->topics_n; t++)
        for (int32_t i = 0; i < q->topics[t].partitions_n; i++)
            add(all, SHARE_ASK_DELETE, q->group_id, q->topics[t].topic_id,
                q->topics[t].partitions[i].partition);
    begin(b, all);
}

/* ---- summary ---- */

static void put_summary(const struct share_ask *a,
                        struct kf_read_share_group_state_summary_response_partition_result *out)
{
    out->delivery_complete_count = a->error ? -1 : a->complete_n;
    if (a->error)
        return;
    out->state_epoch = a->state_epoch;
    out->leader_epoch = a->leader_epoch;
    out->start_offset = a->start;
}

static void reply_summary(struct asks *all)
{
    REPLY(all, kf_read_share_group_state_summary, put_summary(a, out));
}

void api_read_share_group_state_summary(struct broker *b, struct request *r)
{
    struct kf_read_share_group_state_summary_request *q =
        REQUEST_DECODE(r, kf_read_share_group_state_summary_request);
    struct asks *all;
    int64_t n;

    if (!q)
        return;
    COUNT(q, n);
    all = asks_new(r, q, n, reply_summary);
    for (int32_t t = 0; t < q->topics_n; t++)
        for (int32_t i = 0; i < q->topics[t].partitions_n; i++)
            add(all, SHARE_ASK_SUMMARY, q->group_id, q->topics[t].topic_id,
                q->topics[t].partitions[i].partition)
                ->write.leader_epoch = q->topics[t].partitions[i].leader_epoch;
    begin(b, all);
}
