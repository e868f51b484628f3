#include "api/kafka/msg/delete_records.h"

#include "broker/metadata/topic_name.h"
#include "broker/replica/leader.h"
#include "broker/server/broker.h"
#include "broker/server/leadership.h"
#include "broker/server/housekeeping.h"
#include "broker/server/waits.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/shared/request_steps.h"

enum { UP_TO_HIGH_WATERMARK = -1, LOW_WATERMARK_UNKNOWN = -1, OWN_FILES_MS = 5000 };

typedef struct kf_delete_records_response_delete_records_partition_result deleted_out;

/* One request; in its arena, also while it waits. */
struct deletion {
    struct broker *b;
    struct request *r;
    struct kf_delete_records_response *m;
    struct deleted_part *parts;
    int32_t waiting; /* partitions whose replicas still have the records */
    struct loop_timer timer;
    const struct kf_delete_records_request *q;
    struct request_steps steps;
    struct entry_position at;
    bool parked;     /* all partitions are handled */
};

/* One that waits for its replicas, or has waited. */
struct deleted_part {
    struct deletion_wait wait;
    struct deletion *deletion;
    const struct partition *partition; /* valid while it waits */
    struct deleted_part *next;
    deleted_out *out;
};

static void end_waiting(struct deletion *d)
{
    loop_timer_clear(d->b->loop, &d->timer);
    for (struct deleted_part *p = d->parts; p; p = p->next)
        deletion_wait_cancel(&p->wait);
}

static void reply(struct deletion *d)
{
    end_waiting(d);
    request_reply(d->r, &kf_delete_records_response_schema, d->m);
}

static void let_go(struct deletion_wait *w, int16_t error, int64_t low_watermark)
{
    struct deleted_part *p = container_of(w, struct deleted_part, wait);

    p->out->error_code = error;
    p->out->low_watermark = low_watermark;
    if (--p->deletion->waiting == 0 && p->deletion->parked)
        reply(p->deletion);
}

static void timed_out(struct loop_timer *t)
{
    reply(container_of(t, struct deletion, timer)); /* who waits says REQUEST_TIMED_OUT already */
}

/* The request's timeout limits the wait for followers. Apache Kafka changes its own files before it looks at
 * the timeout; here another thread does, and is given more time. */
static void followers_timed_out(struct loop_timer *t)
{
    struct deletion *d = container_of(t, struct deletion, timer);

    for (struct deleted_part *p = d->parts; p; p = p->next) {
        if (list_empty(&p->wait.by_partition) ||
            leader_low_watermark(p->partition->leader, p->wait.required, d->b->image) >= p->wait.required)
            continue;
        deletion_wait_cancel(&p->wait);
        d->waiting--;
    }
    if (!d->waiting) {
        reply(d);
        return;
    }
    d->timer.fire = timed_out;
    loop_timer_in(d->b->loop, &d->timer, OWN_FILES_MS);
}

static void peer_gone(struct request *r)
{
    struct deletion *d = r->parked;

    end_waiting(d);
    if (!d->parked) /* the start offsets raised so far */
        house_checkpoint(d->b->house);
}

static void wait_for_replicas(struct deletion *d, struct partition *p, int64_t required,
                              deleted_out *out)
{
    struct deleted_part *part = arena_new(d->r->arena, struct deleted_part);

    out->error_code = KF_ERR_REQUEST_TIMED_OUT;
    part->deletion = d;
    part->partition = p;
    part->out = out;
    part->next = d->parts;
    d->parts = part;
    d->waiting++;
    deletion_wait_begin(p, &part->wait, required, let_go);
}

static int16_t refusal(const struct partition *p, int64_t offset)
{
    if (topic_is_internal(str_of(p->topic->name)))
        return KF_ERR_INVALID_TOPIC_EXCEPTION;
    if (p->topic->config.compact && !p->topic->config.delete_) /* neither: everything stays until told */
        return KF_ERR_POLICY_VIOLATION;
    return offset < 0 || offset > partition_high_watermark(p) ? KF_ERR_OFFSET_OUT_OF_RANGE : KF_ERR_NONE;
}

static void delete_up_to(struct deletion *d, struct str topic, int32_t index, int64_t offset,
                         deleted_out *out)
{
    struct partition *p = topic_partition(replicas_topic(&d->b->replicas, topic), index);

    out->partition_index = index;
    out->low_watermark = LOW_WATERMARK_UNKNOWN;
    out->error_code = p ? leadership_error(d->b, p) : missing_partition_error(d->b, topic, NULL, index);
    if (out->error_code)
        return;
    if ((offset == UP_TO_HIGH_WATERMARK || offset > partition_high_watermark(p)) &&
        !leadership_knows_end(d->b, p)) {
        out->error_code = KF_ERR_NOT_LEADER_OR_FOLLOWER;
        return;
    }
    if (offset == UP_TO_HIGH_WATERMARK)
        offset = partition_high_watermark(p);
    out->error_code = refusal(p, offset);
    if (!out->error_code && log_raise_start(p->log, offset))
        out->error_code = KF_ERR_KAFKA_STORAGE_ERROR;
    if (out->error_code)
        return;
    out->low_watermark = deletion_low_watermark(d->b, p);
    if (out->low_watermark < offset)
        wait_for_replicas(d, p, offset, out);
    partition_touched(p);
}

static void park(struct deletion *d, int32_t timeout_ms)
{
    d->timer.fire = followers_timed_out;
    loop_timer_in(d->b->loop, &d->timer, timeout_ms < 0 ? 0 : timeout_ms);
    d->parked = true;
}

static bool delete_next(struct request_steps *s)
{
    struct deletion *d = container_of(s, struct deletion, steps);
    const struct kf_delete_records_request_delete_records_topic *t;
    int32_t i;

    SKIP_EXHAUSTED(d->at, d->m->topics, d->m->topics_n, partitions_n);
    if (d->at.outer == d->m->topics_n)
        return false;
    t = &d->q->topics[d->at.outer];
    i = d->at.inner++;
    delete_up_to(d, t->name, t->partitions[i].partition_index, t->partitions[i].offset,
                 &d->m->topics[d->at.outer].partitions[i]);
    return true;
}

static void finish_deleting(struct request_steps *s)
{
    struct deletion *d = container_of(s, struct deletion, steps);

    house_checkpoint(d->b->house);
    if (d->waiting)
        park(d, d->q->timeout_ms);
    else
        reply(d);
}

void api_delete_records(struct broker *b, struct request *r)
{
    struct kf_delete_records_request *q = REQUEST_DECODE(r, kf_delete_records_request);
    struct kf_delete_records_response *m;
    struct deletion *d;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_delete_records_response);
    d = arena_new(r->arena, struct deletion);
    d->b = b;
    d->r = r;
    d->m = m;
    KF_ALLOC_ARRAY(r->arena, m->topics, q->topics_n);
    for (int32_t i = 0; i < q->topics_n; i++) {
        int32_t n = q->topics[i].partitions_n;

        m->topics[i].name = q->topics[i].name;
        KF_ALLOC_ARRAY(r->arena, m->topics[i].partitions, n);
    }
    d->q = q;
    d->steps = (struct request_steps){ .step = delete_next, .finish = finish_deleting };
    r->parked = d;
    r->cancelled = peer_gone;
    request_steps_run(&d->steps, b->loop, r);
}
