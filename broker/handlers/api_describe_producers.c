#include "api/kafka/msg/describe_producers.h"

#include "api/kafka/repeats.h"
#include "broker/metadata/topic_name.h"
#include "broker/server/broker.h"
#include "broker/server/leadership.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/shared/request_steps.h"
#include "broker/server/producers.h"

typedef struct kf_describe_producers_response_partition_response partition_out;
typedef struct kf_describe_producers_response_producer_state producer_out;

/* One request; in its arena. */
struct describing {
    struct broker *b;
    struct request *r;
    const struct kf_describe_producers_request *q;
    struct kf_describe_producers_response *m;
    struct request_steps steps;
    struct entry_position at;
    struct repeats repeats;
};

static void put_producer(const struct producer_view *v, producer_out *out)
{
    *out = (producer_out){
        .producer_id = v->id, .producer_epoch = v->epoch, .last_sequence = v->last_sequence,
        .last_timestamp = v->last_timestamp, .coordinator_epoch = v->coordinator_epoch,
        .current_txn_start_offset = v->txn_first_offset,
    };
}

static void describe(struct describing *d, struct str topic, int32_t index, partition_out *out)
{
    struct broker *b = d->b;
    struct request *r = d->r;
    struct partition *p = topic_partition(replicas_topic(&b->replicas, topic), index);
    uintptr_t key = (uintptr_t)p;
    struct producer_view v;
    err_t e;

    kf_init(&kf_describe_producers_response_partition_response_schema, out);
    out->partition_index = index;
    out->error_code = topic_name_fault(topic) ? KF_ERR_INVALID_TOPIC_EXCEPTION
                      : !p                    ? missing_partition_error(b, topic, NULL, index)
                      : p->log && p->fetched  ? KF_ERR_NONE /* tools also ask followers (KIP-664) */
                                              : leadership_error(b, p);
    if (!out->error_code && !repeats_admit(&d->repeats, &key, sizeof(key), r->arena->used))
        out->error_code = KF_ERR_INVALID_REQUEST;
    e = out->error_code ? ERR_OK : producers_ready(p);
    if (e) /* clients ask again when the leader seems to be elsewhere */
        out->error_code = e == ERR_BUSY ? KF_ERR_NOT_LEADER_OR_FOLLOWER : KF_ERR_KAFKA_STORAGE_ERROR;
    if (out->error_code)
        return;
    out->active_producers = arena_array(r->arena, producer_state_n(&p->producers),
                                        sizeof(*out->active_producers));
    for (size_t at = 0; producer_state_next(&p->producers, &at, &v);)
        put_producer(&v, &out->active_producers[out->active_producers_n++]);
}

static bool describe_next(struct request_steps *s)
{
    struct describing *d = container_of(s, struct describing, steps);

    SKIP_EXHAUSTED(d->at, d->m->topics, d->m->topics_n, partitions_n);
    if (d->at.outer == d->m->topics_n)
        return false;
    describe(d, d->q->topics[d->at.outer].name, d->q->topics[d->at.outer].partition_indexes[d->at.inner],
             &d->m->topics[d->at.outer].partitions[d->at.inner]);
    d->at.inner++;
    return true;
}

static void cancel_describing(struct request *r)
{
    repeats_done(r->parked);
}

static void finish_describing(struct request_steps *s)
{
    struct describing *d = container_of(s, struct describing, steps);

    repeats_done(&d->repeats);
    request_reply(d->r, &kf_describe_producers_response_schema, d->m);
}

void api_describe_producers(struct broker *b, struct request *r)
{
    struct kf_describe_producers_request *q = REQUEST_DECODE(r, kf_describe_producers_request);
    struct kf_describe_producers_response *m;
    struct describing *d;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_describe_producers_response);
    KF_ALLOC_ARRAY(r->arena, m->topics, q->topics_n);
    for (int32_t i = 0; i < q->topics_n; i++) {
        int32_t n = q->topics[i].partition_indexes_n;

        m->topics[i].name = q->topics[i].name;
        KF_ALLOC_ARRAY(r->arena, m->topics[i].partitions, n);
    }
    d = arena_new(r->arena, struct describing);
    *d = (struct describing){ .b = b, .r = r, .q = q, .m = m,
                              .steps = { .step = describe_next, .finish = finish_describing } };
    r->parked = &d->repeats;
    r->cancelled = cancel_describing;
    request_steps_run(&d->steps, b->loop, r);
}
