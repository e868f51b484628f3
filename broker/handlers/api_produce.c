#include "broker/handlers/produce_internal.h"

#include "broker/metadata/topic_name.h"
#include "broker/net/request_accounting.h"
#include "broker/replica/client_batch.h"
#include "broker/replica/record_errors.h"
#include "broker/server/append_queue.h"
#include "broker/server/batch_checks.h"
#include "broker/server/waits.h"
#include "broker/server/broker.h"
#include "broker/runtime/client_quotas.h"
#include "broker/server/directories_failure.h"
#include "broker/handlers/shared/allow.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/partition_limit.h"
#include "broker/server/leadership.h"
#include "broker/server/producers.h"
#include "broker/server/writeback.h"
#include "broker/coordinator/txn_verify.h"
#include "common/clock.h"

enum {
    ACKS_ALL = -1,
    ASK_MAX = 5,
    INLINE_BYTES = 8 << 20, /* a batch that decompresses to more is checked on another thread */
};

struct produce_verify {
    struct txn_verify verify;
    struct produce *produce;
};

struct produce_wait {
    struct append_wait wait;
    struct produce *produce;
    struct produce_wait *next;
    partition_out *out;
    struct batch_arrival arrival;
};

/* A batch in an append queue. */
struct produce_batch {
    struct append_client client;
    struct produce *produce;
    struct produce_batch *next;
    const partition_in *in;
    const topic_out *topic;
    partition_out *out;
};

static void fail(struct produce *p, partition_out *out, int16_t error, const char *message)
{
    out->error_code = error;
    out->base_offset = -1;
    out->log_append_time_ms = -1;
    out->log_start_offset = -1;
    out->error_message = str_of(message);
    p->failed = true;
}

/* Without acks, a client would not learn of a refusal and resend the batch. */
static struct batch_arrival describe_arrival(struct produce *p, const topic_in *topic, const partition_in *in)
{
    struct head h;

    if (!p->q->acks || in->records.n < HEAD_BYTES || !head_parse(in->records.p, &h) || h.producer_id < 0 ||
        h.base_sequence < 0)
        return (struct batch_arrival){ 0 };
    return (struct batch_arrival){
        .producer_id = h.producer_id, .epoch = h.producer_epoch, .sequence = h.base_sequence,
        .topic = p->r->api_version >= IDS_SINCE ? map_hash(0, &topic->topic_id, sizeof(topic->topic_id))
                                                : map_hash(0, topic->name.p, topic->name.n),
        .partition = in->index, .connection = (uintptr_t)p->r->conn,
        .number = refusals_number_arrival(&p->b->refusals),
    };
}

/* A client that may not write must not use up the table. */
static void note_outcome(struct produce *p, const struct batch_arrival *arrival, const partition_out *out)
{
    if (out->error_code && out->error_code != KF_ERR_TOPIC_AUTHORIZATION_FAILED &&
        out->error_code != KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        refusals_note(&p->b->refusals, arrival, loop_now_ms(p->b->loop));
}

static void end_waiting(struct produce *p)
{
    loop_timer_clear(p->b->loop, &p->timer);
    for (struct produce_wait *w = p->waits; w; w = w->next)
        append_wait_cancel(&w->wait);
    p->waiting = 0;
}

static void reply(struct produce *p)
{
    end_waiting(p);
    request_reply(p->r, &kf_produce_response_schema, p->m);
}

/* What was appended stays so, whatever becomes of the wait: the offset is told with the error. */
static void replicated(struct append_wait *w, int16_t error)
{
    struct produce_wait *pw = container_of(w, struct produce_wait, wait);

    pw->out->error_code = error;
    note_outcome(pw->produce, &pw->arrival, pw->out);
    if (--pw->produce->waiting == 0 && pw->produce->appended)
        reply(pw->produce);
}

static void timed_out(struct loop_timer *t)
{
    struct produce *p = container_of(t, struct produce, timer);

    for (struct produce_wait *w = p->waits; w; w = w->next) {
        if (list_empty(&w->wait.by_partition))
            continue;
        w->out->error_code = KF_ERR_REQUEST_TIMED_OUT;
        note_outcome(p, &w->arrival, w->out);
    }
    reply(p);
}

static void peer_gone(struct request *r)
{
    struct produce *p = r->parked;

    for (struct produce_batch *batch = p->queued; batch; batch = batch->next)
        append_queue_cancel(&batch->client);
    p->check = batch_check_free(p->check);
    append_wait_cancel(&p->blocked);
    loop_undefer(p->b->loop, &p->unblocked);
    end_waiting(p);
}

/* For this broker's own log alone without `all`. */
static void wait_for_replicas(struct produce *p, struct partition *part, int64_t required, bool all,
                              const struct batch_arrival *arrival, partition_out *out)
{
    struct produce_wait *w = arena_new(p->r->arena, struct produce_wait);

    w->produce = p;
    w->out = out;
    if (all ? !append_wait_begin(part, &w->wait, required, replicated)
            : !settle_wait_begin(part, &w->wait, required, replicated))
        return;
    w->arrival = *arrival;
    w->next = p->waits;
    p->waits = w;
    p->waiting++;
}

static uint64_t find_ticket_value(const struct produce *p, const partition_in *in)
{
    const struct produce_ticket *t = produce_find_ticket(p, in);

    return t ? t->ticket : 0;
}

/* Without acks, a refusal would only lose the batch. */
static int16_t find_leader_error(const struct produce *p, const struct partition *part)
{
    if (p->q->acks == ACKS_ALL)
        return leadership_replicated_error(p->b, part);
    return (int16_t)(p->q->acks ? leadership_error(p->b, part) : partition_error(p->b, part));
}

/* Only a success is evidence of leadership. An error may come from state that a successor has changed. */
static int16_t choose_error(const struct produce *p, const struct partition *part, int16_t error)
{
    if (part->leader && leadership_for_clients(p->b, part) >= LEADERSHIP_DOUBTED)
        return KF_ERR_NOT_LEADER_OR_FOLLOWER;
    return error;
}

static void take_result(struct produce *p, struct partition *part, const struct append_result *at,
                        const struct batch_arrival *arrival, partition_out *out)
{
    if (at->error) {
        int16_t error = choose_error(p, part, at->error);

        fail(p, out, error, error == at->error ? at->message : NULL);
        return;
    }
    out->base_offset = at->base_offset;
    out->log_append_time_ms = at->log_append_time_ms;
    out->log_start_offset = log_start_offset(part->log);
    if (p->q->acks)
        wait_for_replicas(p, part, at->last_offset + 1, p->q->acks == ACKS_ALL, arrival, out);
}

/* The errors of `batch` may belong to a check, which ends before the request. */
static void refuse_batch(struct produce *p, const struct client_batch *batch, partition_out *out)
{
    fail(p, out, batch->error, NULL);
    if (batch->message)
        out->error_message = arena_str(p->r->arena, str_of(batch->message));
    /* The checks of several partitions may have run at the same time. */
    out->record_errors_n = RECORD_ERRORS_MAX - p->records_named;
    if (out->record_errors_n > batch->records_n)
        out->record_errors_n = batch->records_n;
    p->records_named += out->record_errors_n;
    out->record_errors = arena_array(p->r->arena, (size_t)out->record_errors_n, sizeof(*out->record_errors));
    for (int32_t i = 0; i < out->record_errors_n; i++) {
        struct str *text = &out->record_errors[i].batch_index_error_message;

        out->record_errors[i] = batch->records[i];
        if (text->p)
            *text = arena_str(p->r->arena, *text);
    }
}

/* Returns false if it has refused the batch. */
static bool admit_batch(struct produce *p, struct partition *part, const partition_in *in,
                        struct client_batch batch, partition_out *out)
{
    if (!batch.error && (batch.head.attributes & HEAD_ATTR_TRANSACTIONAL))
        batch.error = (int16_t)(p->txn_error ? p->txn_error
                                             : produce_get_verdict(p, produce_find_ticket(p, in)));
    if (!batch.error && produce_is_unverified(p, part, in))
        batch.error = KF_ERR_NOT_ENOUGH_REPLICAS; /* every client tries again, and looks for no leader */
    if (batch.error)
        refuse_batch(p, &batch, out);
    return !batch.error;
}

static void append_checked(struct produce *p, struct partition *part, const partition_in *in,
                           struct client_batch batch, partition_out *out)
{
    struct append_result at;

    if (!admit_batch(p, part, in, batch, out))
        return;
    at = append_with_ticket(p->b, part, (uint8_t *)(uintptr_t)batch.bytes.p, batch.bytes.n, &batch.head,
                            p->q->acks == ACKS_ALL, p->now_ms, find_ticket_value(p, in), &p->arrival);
    take_result(p, part, &at, &p->arrival, out);
}

static struct client_batch_place describe_place(const struct produce *p, const struct partition *part)
{
    return (struct client_batch_place){ str_of(part->topic->name), part->index, &part->topic->config,
                                        p->r->api_version, p->now_ms, p->r->arena, INLINE_BYTES,
                                        p->records_named, NULL };
}

static void checked(void *arg);

/* False: another thread checks the batch, and this is called again afterwards. */
static bool check_and_append(struct produce *p, struct partition *part, const partition_in *in,
                             partition_out *out)
{
    struct client_batch_place at = describe_place(p, part);
    struct client_batch batch;

    if (p->check) {
        append_checked(p, part, in, *batch_check_result(p->check), out);
        return true;
    }
    batch = client_batch_check(in->records, &at);
    if (batch.too_costly)
        p->check = batch_check_begin(p->b->batch_checks, in->records, &at, checked, p);
    else
        append_checked(p, part, in, batch, out);
    client_batch_done(&batch);
    return !p->check;
}

static void resume_appends(struct produce *p);

static void unblocked_at_end_of_turn(struct loop_task *t)
{
    resume_appends(container_of(t, struct produce, unblocked));
}

/* The error is ignored, because the partition is checked again. */
static void unblocked(struct append_wait *w, int16_t error)
{
    struct produce *p = container_of(w, struct produce, blocked);

    (void)error;
    loop_defer(p->b->loop, &p->unblocked);
}

static void blocked_for_long(struct loop_timer *t)
{
    struct produce *p = container_of(t, struct produce, timer);

    append_wait_cancel(&p->blocked);
    loop_undefer(p->b->loop, &p->unblocked);
    p->hangs = true;
    resume_appends(p);
}

/* The files of a new partition are there in a moment, or its device hangs: then clients hear of it, and
 * try again. A burst also waits here for the next segment's file, so that segment.bytes holds. */
static bool await_log(struct produce *p, struct partition *part, const partition_in *in)
{
    int64_t now_ms = loop_now_ms(p->b->loop), due_ms = now_ms + APPEND_BLOCKED_MS;

    if (p->hangs)
        return false;
    if (!blocked_wait_begin(part, &p->blocked, unblocked)) {
        if (!roll_wait_begin(part, &p->blocked, (int64_t)in->records.n, unblocked))
            return false;
        if (!p->roll_due_ms)
            p->roll_due_ms = now_ms + APPEND_ROLL_WAIT_MS;
        due_ms = p->roll_due_ms;
    }
    p->timer.fire = blocked_for_long;
    loop_timer_set(p->b->loop, &p->timer, due_ms);
    return true;
}

/* KIP-951: who leads instead, so that the client need not ask. */
static void hint_leader(struct produce *p, const topic_out *topic, partition_out *out)
{
    const struct topic_state *t;

    if (out->error_code != KF_ERR_NOT_LEADER_OR_FOLLOWER || p->r->api_version < LEADER_HINT_SINCE)
        return;
    t = p->r->api_version >= IDS_SINCE ? image_topic_by_id(p->b->image, &topic->topic_id)
                                       : image_topic(p->b->image, topic->name);
    if (!t || out->index < 0 || out->index >= t->partitions_n)
        return;
    out->current_leader.leader_id = t->partitions[out->index].leader;
    out->current_leader.leader_epoch = t->partitions[out->index].leader_epoch;
}

static void conclude(struct produce *p);

static void end_queued(struct produce_batch *batch)
{
    struct produce *p = batch->produce;

    note_outcome(p, &batch->client.arrival, batch->out);
    hint_leader(p, batch->topic, batch->out);
    p->thread_ns += batch->client.work_ns;
    if (--p->queued_n == 0 && p->awaits_queued)
        conclude(p);
}

static bool admit_queued(struct append_client *c, struct partition *part, const struct client_batch *checked,
                         uint64_t *ret_ticket)
{
    struct produce_batch *batch = container_of(c, struct produce_batch, client);
    struct produce *p = batch->produce;
    int16_t error = find_leader_error(p, part);

    *ret_ticket = find_ticket_value(p, batch->in);
    if (error)
        fail(p, batch->out, error, NULL);
    else if (admit_batch(p, part, batch->in, *checked, batch->out))
        return true;
    end_queued(batch);
    return false;
}

static void complete_queued(struct append_client *c, struct partition *part, const struct append_result *at)
{
    struct produce_batch *batch = container_of(c, struct produce_batch, client);

    take_result(batch->produce, part, at, &c->arrival, batch->out);
    end_queued(batch);
}

/* The coordinators expect their topics to change only in their own calls. */
static bool should_queue(const struct produce *p, const struct partition *part, const partition_in *in)
{
    if (p->check) /* no earlier batch of this connection is queued, or this one would be too */
        return false;
    return part->appends || (request_has_shared_frame(p->r) && append_queue_pays(p->b, part, in->records) &&
                             !topic_is_internal(str_of(part->topic->name)));
}

static void queue_batch(struct produce *p, struct partition *part, const partition_in *in, partition_out *out)
{
    struct produce_batch *batch = arena_new(p->r->arena, struct produce_batch);
    struct client_batch_place at = describe_place(p, part);

    *batch = (struct produce_batch){
        .client = { .admit = admit_queued, .done = complete_queued, .wants_all = p->q->acks == ACKS_ALL,
                    .arrival = p->arrival, .records_named = &p->records_named },
        .produce = p, .next = p->queued, .in = in, .topic = &p->m->responses[p->topic_at], .out = out,
    };
    p->queued = batch;
    p->queued_n++;
    append_queue_add(p->b, part, in->records, request_share_frame(p->r), &at, &batch->client);
}

/* False: the batch waits for its log or its check, and this is called again afterwards. */
static bool produce_partition(struct produce *p, const struct topic *t, const topic_in *topic,
                              const partition_in *in, partition_out *out)
{
    const struct uuid *id = p->r->api_version >= IDS_SINCE ? &topic->topic_id : NULL;
    struct partition *part = topic_partition(t, in->index);
    int16_t error = part ? partition_error(p->b, part)
                         : missing_partition_error(p->b, topic->name, id, in->index);

    if (!error && topic_is_internal(str_of(t->name)) && !str_is(p->r->client_id, "__admin_client"))
        error = KF_ERR_INVALID_TOPIC_EXCEPTION;
    if (!error)
        error = find_leader_error(p, part);
    if (!error && p->q->acks == ACKS_ALL && append_all_error(part))
        error = choose_error(p, part, append_all_error(part));
    if (p->txn_error == KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        error = p->txn_error; /* of the whole request */
    if (error || !part) {
        fail(p, out, error, NULL);
        return true;
    }
    if (should_queue(p, part, in)) {
        queue_batch(p, part, in, out);
        return true;
    }
    partition_finish_write(part);
    return !await_log(p, part, in) && check_and_append(p, part, in, out);
}

/* A transaction that is not the client's counts for more than a topic that is not. */
static int16_t refusal_of(const struct produce *p)
{
    return p->txn_error == KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
               ? p->txn_error : KF_ERR_TOPIC_AUTHORIZATION_FAILED;
}

static void next_turn(struct loop_timer *t)
{
    resume_appends(container_of(t, struct produce, timer));
}

/* False: it goes on in a later turn, at `partition_at`. */
static bool produce_topic(struct produce *p, const topic_in *in, topic_out *out)
{
    const struct topic *t = produce_find_topic(p, in);
    bool refused = !produce_may_write(p, in);

    out->name = in->name;
    out->topic_id = in->topic_id;
    out->partition_responses_n = in->partition_data_n;
    if (!out->partition_responses)
        out->partition_responses = arena_array(p->r->arena, (size_t)in->partition_data_n,
                                               sizeof(*out->partition_responses));
    for (; p->partition_at < in->partition_data_n; p->partition_at++) {
        const partition_in *data = &in->partition_data[p->partition_at];
        partition_out *part = &out->partition_responses[p->partition_at];

        if ((p->topic_at || p->partition_at) && !p->check && request_should_yield(p->r)) {
            p->timer.fire = next_turn;
            loop_timer_in(p->b->loop, &p->timer, 1);
            return false;
        }
        kf_init(&kf_produce_response_partition_produce_response_schema, part);
        part->index = data->index;
        p->arrival = describe_arrival(p, in, data);
        if (refused)
            fail(p, part, refusal_of(p), NULL);
        else if (p->q->acks < -1 || p->q->acks > 1)
            fail(p, part, KF_ERR_INVALID_REQUIRED_ACKS, NULL);
        else if (!produce_partition(p, t, in, data, part))
            return false;
        p->check = batch_check_free(p->check);
        note_outcome(p, &p->arrival, part);
        hint_leader(p, out, part);
    }
    return true;
}

/* The frame's buffer serves the next request meanwhile: topic names move to the arena. */
static void keep_names(struct produce *p)
{
    for (int32_t i = 0; i < p->m->responses_n; i++)
        p->m->responses[i].name = arena_str(p->r->arena, p->m->responses[i].name);
}

static void park(struct produce *p)
{
    p->timer.fire = timed_out;
    loop_timer_in(p->b->loop, &p->timer, p->q->timeout_ms < 0 ? 0 : p->q->timeout_ms);
    p->appended = true;
    request_set_local_wait(p->r, p->q->acks != ACKS_ALL);
    if (p->is_detached) {
        request_end_effects(p->r);
        request_end_work(p->r);
        return;
    }
    keep_names(p);
    request_let_next(p->r);
}

/* Every batch has its result. Without acks there is no place for an error: a closed connection says it. */
static void conclude(struct produce *p)
{
    if (p->awaits_queued)
        request_charge(p->r, p->thread_ns);
    if (p->failed && !p->q->acks)
        request_count_errors(p->r, &kf_produce_response_schema, p->m);
    if (p->waiting)
        park(p);
    else if (p->q->acks)
        reply(p);
    else if (p->failed)
        request_close(p->r, "a Produce request with acks=0 failed; the connection is closed so that the "
                            "client notices the failure");
    else
        request_done(p->r);
}

/* The connection's next batches may be queued behind these, as far as its stream's memory allows. A batch
 * that begins a transaction is appended first, so that the next one needs no ticket. */
static void await_queued(struct produce *p)
{
    p->awaits_queued = true;
    if (p->verify || !request_has_shared_frame(p->r))
        return;
    keep_names(p);
    p->is_detached = true;
    request_let_next_produce(p->r);
}

static void unpark(struct produce *p)
{
    p->r->parked = NULL;
    p->r->cancelled = NULL;
    p->now_ms = clock_wall_ms();
    request_resume(p->r);
}

static void produce_all(struct produce *p);

static void resume_appends(struct produce *p)
{
    loop_timer_clear(p->b->loop, &p->timer);
    unpark(p);
    produce_all(p);
}

static void checked(void *arg)
{
    struct produce *p = arg;

    request_charge(p->r, batch_check_duration_ns(p->check));
    resume_appends(p);
}

/* May take several turns, during which the connection's next request waits. */
static void produce_all(struct produce *p)
{
    p->r->parked = p;
    p->r->cancelled = peer_gone;
    request_set_local_wait(p->r, true);
    for (; p->topic_at < p->q->topic_data_n; p->topic_at++, p->partition_at = 0)
        if (!produce_topic(p, &p->q->topic_data[p->topic_at], &p->m->responses[p->topic_at]))
            return;
    if (p->queued_n)
        await_queued(p);
    else
        conclude(p);
}

/* --- transactions --- */

static void ask_coordinator(struct produce *p, const struct txn_add *what);

static void asked(struct txn_verify *v)
{
    struct produce *p = container_of(v, struct produce_verify, verify)->produce;
    bool again = produce_has_unverified(p) && ++p->asked < ASK_MAX;
    struct txn_add what;

    unpark(p);
    if (again && produce_collect_transactions(p, &what))
        ask_coordinator(p, &what);
    else
        produce_all(p);
}

static void asking_gone(struct request *r)
{
    struct produce *p = r->parked;

    txn_verify_cancel(p->verify);
}

/* The frame stays as it is: no other request of the connection is let in before this one's batches
 * are appended. */
static void ask_coordinator(struct produce *p, const struct txn_add *what)
{
    struct produce_verify *v = arena_new(p->r->arena, struct produce_verify);

    v->produce = p;
    p->verify = &v->verify;
    v->verify.what = *what;
    v->verify.add = p->r->api_version >= ADDS_SINCE;
    v->verify.arena = p->r->arena;
    v->verify.done = asked;
    p->r->parked = p;
    p->r->cancelled = asking_gone;
    request_set_local_wait(p->r, false);
    txn_verify_begin(p->b, p->verify);
}

static void begin(struct produce *p);

static void producers_known(struct producers_wait *w)
{
    struct produce *p = container_of(w, struct produce, unknown);

    unpark(p);
    begin(p);
}

static void unknown_gone(struct request *r)
{
    struct produce *p = r->parked;

    list_remove(&p->unknown.node);
}

static bool awaits_producers(struct produce *p, const struct topic *t, const partition_in *records)
{
    struct partition *part;
    struct head h;
    err_t e;

    if (records->records.n < HEAD_BYTES || !head_parse(records->records.p, &h) || h.producer_id < 0)
        return false;
    part = topic_partition(t, records->index);
    if (!part || part->producers_ready || partition_error(p->b, part))
        return false;
    e = producers_ready(part);
    if (e == ERR_BUSY)
        producers_await(part, &p->unknown);
    else
        (void)directories_read_error(p->b, part, log_local_start_offset(part->log), e);
    return e == ERR_BUSY;
}

/* After a failover a log may have to be read first. As with ask_coordinator the connection's next request
 * waits too. The scan resumes at the partition that it waited for. */
static bool await_producers(struct produce *p)
{
    for (; p->topic_at < p->q->topic_data_n; p->topic_at++, p->partition_at = 0) {
        const topic_in *in = &p->q->topic_data[p->topic_at];
        const struct topic *t = produce_find_topic(p, in);

        for (; p->partition_at < in->partition_data_n; p->partition_at++)
            if (awaits_producers(p, t, &in->partition_data[p->partition_at])) {
                p->r->parked = p;
                p->r->cancelled = unknown_gone;
                request_set_local_wait(p->r, true);
                return true;
            }
    }
    p->topic_at = 0;
    return false;
}

/* By its quota, and by what the disks take. */
static int32_t throttle(struct broker *b, struct request *r)
{
    int64_t n = (int64_t)r->frame.n;
    int32_t quota_ms = broker_quotas_record(b, QUOTA_PRODUCE, r, r->client_id, n);
    int32_t disk_ms = writeback_of_client(b, r, n);

    return quota_ms > disk_ms ? quota_ms : disk_ms;
}

static void begin(struct produce *p)
{
    struct txn_add what;

    if (await_producers(p))
        return;
    if (produce_has_transaction(p) && produce_collect_transactions(p, &what) &&
        (p->b->verifies_txns || p->r->api_version >= ADDS_SINCE))
        ask_coordinator(p, &what);
    else
        produce_all(p);
}

static size_t count_partitions(const struct kf_produce_request *q)
{
    size_t n = 0;

    for (int32_t i = 0; i < q->topic_data_n; i++)
        n += partition_limit_cost(q->topic_data[i].name, q->topic_data[i].partition_data_n);
    return n;
}

void api_produce(struct broker *b, struct request *r)
{
    struct produce *p = arena_new(r->arena, struct produce);

    p->b = b;
    p->r = r;
    p->now_ms = clock_wall_ms();
    p->q = REQUEST_DECODE(r, kf_produce_request);
    if (!p->q || !partition_limit_admits(r, count_partitions(p->q)))
        return;
    r->one_way = p->q->acks == 0;
    request_allow_reconnect(r);
    p->who = allow_asker(b, r);
    p->m = MESSAGE_NEW(r->arena, kf_produce_response);
    p->m->throttle_time_ms = throttle(b, r);
    KF_ALLOC_ARRAY(r->arena, p->m->responses, p->q->topic_data_n);
    p->unknown.known = producers_known;
    list_init(&p->unknown.node);
    list_init(&p->blocked.by_partition);
    p->unblocked.run = unblocked_at_end_of_turn;
    begin(p);
}
