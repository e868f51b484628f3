/* Writes the outputs to the target. A batch is repeated with the same sequence number until it succeeds. */
#include "api/kafka/msg/produce.h"
#include "replicator/copy/copier_internal.h"

enum {
    PRODUCE_VERSION = 11, /* later ones require version 2 of the transaction protocol */
    PRODUCE_TIMEOUT_MS = 10000,
    REQUEST_BYTES = 2 << 20,
    REQUESTS_IN_FLIGHT_MAX = 8,
    REJECTED_RETRY_MS = 10000,
};

static const struct rebuilt *get_output(const struct partition *p, int32_t index)
{
    struct list *node = p->outputs.next;

    while (index--)
        node = node->next;
    return list_item(node, struct rebuilt, node);
}

static void record_runs(struct copier *c, struct partition *p, const struct rebuilt *batch, int64_t base)
{
    struct chunk *open = &p->working.open;

    if (!open->target_end)
        p->working.history.first_copy = base;
    if (p->pending_records && base == open->target_end + 1)
        range_extend(&p->working.history.intruded, base - 1, base);
    for (size_t i = 0; i < batch->runs_n; i++) {
        struct run run = { batch->runs[i].source, base + batch->runs[i].target, batch->runs[i].length };

        if (chunk_add(open, run))
            continue;
        buf_put(&c->transaction.chunks, &(struct full_chunk){ p, p->working.lineage, *open },
                sizeof(struct full_chunk));
        *open = chunk_begin(open->source_to, open->target_end);
        MUST(chunk_add(open, run));
    }
    p->working.target_topic_id = p->topic->ids[TARGET];
    p->pending_records += batch->count;
    p->pending_bytes += (int64_t)batch->bytes.n;
    if (batch->oldest_timestamp < p->oldest_timestamp)
        p->oldest_timestamp = batch->oldest_timestamp;
}

/* Returns false if the transaction was abandoned. */
static bool check_state_offset(struct copier *c, const struct rebuilt *batch, int64_t base)
{
    if (c->transaction.phase == PHASE_CLAIM) {
        c->state.claim_offset = base;
    } else if (base != c->state.next_write) {
        transaction_fail(c, "another process has written to the state topic");
        return false;
    }
    c->state.next_write = base + batch->count;
    return true;
}

static void accept_batch(struct copier *c, struct partition *p, const struct rebuilt *batch, int64_t base)
{
    bool is_state = p->topic == &c->state.topic;

    if (is_state && p->index == STATE_POSITIONS && !check_state_offset(c, batch, base))
        return;
    if (!is_state && (base < p->working.open.target_end || partition_is_recreated(p, TARGET))) {
        transaction_abandon(c);
        c->clusters[TARGET].is_outdated = true;
        if (base < p->working.open.target_end)
            partition_hold(c, p, PROBLEM_TARGET_TOPIC_RECREATED, p->built_offset, -1,
                           "the target lost the copies from offset %lld to %lld, so copying has stopped. "
                           "Resolving this problem continues without them.",
                           (long long)base, (long long)p->working.open.target_end - 1);
        return;
    }
    if (!is_state)
        record_runs(c, p, batch, base);
    partition_free_output(c, p);
    if (!is_state && !p->outputs_n) {
        p->working.open.source_to = p->built_offset;
        p->working.leader_epoch = p->built_epoch;
    }
    if (p->working.open.source_end > p->hold.offset)
        partition_release(p);
    p->has_written = true;
    p->waiting_since_ms = c->now_ms;
    trouble_clear(&p->troubles[TARGET]);
}

/* The broker does not say which record it rejects, so probes of half the size search for it. */
static void reject_batch(struct copier *c, struct partition *p, const struct rebuilt *batch, int16_t error,
                         struct str detail)
{
    bool is_too_large = error == KF_ERR_MESSAGE_TOO_LARGE || error == KF_ERR_RECORD_LIST_TOO_LARGE;
    /* Until the records before it are committed, a resolution would skip them too. */
    bool is_first = c->transaction.probe == p && !p->pending_records;
    const struct run *last = &batch->runs[batch->runs_n - 1];
    int32_t count = batch->count;

    p->suspect_until = last->source + last->length;
    p->suspect_records = (count + 1) / 2;
    transaction_abandon(c);
    if (count > 1 || !is_first)
        return;
    partition_hold(c, p, is_too_large ? PROBLEM_RECORD_TOO_LARGE : PROBLEM_RECORD_REJECTED, p->suspect_until,
                   REJECTED_RETRY_MS,
                   "the target rejects the record at offset %lld with %s%s%.*s. Change the target topic's "
                   "configuration, or resolve this problem to skip the record.",
                   (long long)p->suspect_until - 1, kf_error_name(error), detail.n ? ": " : "",
                   (int)(detail.n < 300 ? detail.n : 300), detail.p ? detail.p : "");
}

static void retry_partition(struct copier *c, struct partition *p, const char *reason)
{
    p->must_resend = true;
    p->write_at_ms = c->now_ms + RETRY_MS / 2;
    trouble_note(c, &p->troubles[TARGET], reason);
    c->clusters[TARGET].is_outdated = true;
}

static bool is_about_records(int16_t error)
{
    return error == KF_ERR_MESSAGE_TOO_LARGE || error == KF_ERR_RECORD_LIST_TOO_LARGE ||
           error == KF_ERR_INVALID_RECORD || error == KF_ERR_INVALID_TIMESTAMP ||
           error == KF_ERR_CORRUPT_MESSAGE || error == KF_ERR_UNSUPPORTED_COMPRESSION_TYPE ||
           error == KF_ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT || error == KF_ERR_POLICY_VIOLATION;
}

static void isolate_partition(struct copier *c, struct partition *p)
{
    transaction_abandon(c);
    p->suspect_until = p->built_offset + 1;
    p->suspect_records = 1;
}

static void receive_partition(struct copier *c, struct partition *p, const struct rebuilt *batch,
                              const struct kf_produce_response_partition_produce_response *answer)
{
    bool is_state = p->topic == &c->state.topic;
    int16_t error = answer->error_code;

    if (!error && answer->base_offset >= 0) {
        accept_batch(c, p, batch, answer->base_offset);
    } else if (is_about_records(error) && !is_state) {
        reject_batch(c, p, batch, error,
                     answer->record_errors_n > 0 ? answer->record_errors[0].batch_index_error_message
                                                 : answer->error_message);
    } else if (kf_error_retriable(error) || error == KF_ERR_CONCURRENT_TRANSACTIONS) {
        retry_partition(c, p, kf_error_name(error));
    } else if (!is_state && (error == KF_ERR_TOPIC_AUTHORIZATION_FAILED ||
                             error == KF_ERR_UNKNOWN_SERVER_ERROR || error == KF_ERR_INVALID_REQUEST)) {
        trouble_note(c, &p->troubles[TARGET], kf_error_name(error));
        isolate_partition(c, p);
    } else {
        transaction_fail(c, kf_error_name(error));
    }
}

static void receive_produce(struct request *r, const void *msg, const char *failure)
{
    const struct kf_produce_response *response = msg;
    struct copier *c = r->copier;

    r->broker->produces--;
    request_adapt_window(r, response && response->throttle_time_ms > 0, OUTPUT_BYTES, &c->output_window);
    if (r->life != c->transaction.life)
        return;
    for (size_t i = 0; i < r->partitions_n; i++) {
        r->partitions[i]->in_flight--;
        r->partitions[i]->is_unanswered = true;
    }
    if (response && response->throttle_time_ms > 0) {
        c->clusters[TARGET].throttle_ms += response->throttle_time_ms;
        r->broker->produce_at_ms = c->now_ms + response->throttle_time_ms;
    }
    for (int32_t i = 0; response && i < response->responses_n; i++) {
        const struct kf_produce_response_topic_produce_response *topic = &response->responses[i];
        const struct topic *t = map_get_str(&c->by_name[TARGET], topic->name);

        for (int32_t j = 0; j < topic->partition_responses_n && r->life == c->transaction.life; j++) {
            struct partition *p = topic_find_partition(t, topic->partition_responses[j].index);

            if (!p || !p->is_unanswered)
                continue;
            p->is_unanswered = false;
            /* After a failure, the answers for later batches say nothing reliable. */
            if (!p->must_resend)
                receive_partition(c, p, get_output(p, 0), &topic->partition_responses[j]);
        }
    }
    for (size_t i = 0; i < r->partitions_n; i++) {
        if (r->partitions[i]->is_unanswered && r->life == c->transaction.life)
            retry_partition(c, r->partitions[i], response ? "the response lacked the partition" : failure);
        r->partitions[i]->is_unanswered = false;
    }
}

static bool can_send(struct copier *c, const struct partition *p, const struct broker *b)
{
    /* A broker without this producer's state accepts any sequence number, so the first batch goes alone. */
    int32_t window = p->has_written ? BATCHES_IN_FLIGHT_MAX : 1;

    if (p->leaders[TARGET].broker != b || !p->is_added || p->in_flight >= p->outputs_n)
        return false;
    if (p->in_flight)
        return p->in_flight < window && !p->must_resend && p->sent_to == b;
    return copier_is_due(c, p->write_at_ms);
}

static void send_produce(struct copier *c, struct request *r)
{
    OWNED_ARENA a = { 0 };
    struct kf_produce_request *m = MESSAGE_NEW(&a, kf_produce_request);
    struct kf_produce_request_partition_produce_data *entries =
        arena_array(&a, r->partitions_n, sizeof(*entries));

    request_sort(r);
    m->transactional_id = str_of(c->transaction.id);
    m->acks = -1;
    m->timeout_ms = PRODUCE_TIMEOUT_MS;
    m->topic_data = arena_array(&a, r->partitions_n, sizeof(*m->topic_data));
    for (size_t i = 0; i < r->partitions_n; i++) {
        struct partition *p = r->partitions[i];

        if (request_starts_topic(r, i))
            m->topic_data[m->topic_data_n++] = (struct kf_produce_request_topic_produce_data){
                .name = str_of(p->topic->names[TARGET]), .partition_data = &entries[i]
            };
        m->topic_data[m->topic_data_n - 1].partition_data_n++;
        entries[i].index = p->index;
        entries[i].records = get_output(p, p->in_flight++)->bytes;
        p->must_resend = false;
        p->sent_to = r->broker;
    }
    r->broker->produces++;
    request_send(r, TARGET, LANE_DATA, &r->broker->endpoint, KF_API_PRODUCE, PRODUCE_VERSION, m);
}

/* Returns whether it sent a request. */
static bool produce_to_broker(struct copier *c, struct broker *b)
{
    struct request *r = NULL;
    struct why reason;
    err_t e;

    list_each_item (p, &c->writing, struct partition, writing_node) {
        if ((r && r->bytes >= REQUEST_BYTES) || !can_send(c, p, b))
            continue;
        r = r ? r : request_new(c, b, receive_produce);
        request_add(r, p);
        r->bytes += get_output(p, p->in_flight)->bytes.n;
    }
    if (!r)
        return false;
    e = request_connect(c, TARGET, LANE_DATA, &b->endpoint, &reason);
    if (!e) {
        send_produce(c, r);
        return true;
    }
    for (size_t i = 0; i < r->partitions_n && e != ERR_AGAIN; i++)
        retry_partition(c, r->partitions[i], reason.text);
    request_free(r);
    return false;
}

/* Gives up on a partition that keeps the others from committing. */
static void check_progress(struct copier *c)
{
    list_each(node, &c->writing) {
        struct partition *p = list_item(node, struct partition, writing_node);
        const struct broker *b = p->leaders[TARGET].broker;

        if (!b)
            retry_partition(c, p, "the partition has no leader");
        if (!p->is_added || !p->troubles[TARGET].since_ms || c->now_ms - p->waiting_since_ms < PATIENCE_MS)
            continue;
        if (p->topic == &c->state.topic) {
            OWNED_MEM char *reason =
                mem_printf("cannot write the state topic: %s", p->troubles[TARGET].reason);

            transaction_fail(c, reason);
        } else {
            isolate_partition(c, p);
        }
        return;
    }
}

void produce_step(struct copier *c)
{
    struct cluster *target = &c->clusters[TARGET];

    check_progress(c);
    for (size_t i = 0; i < target->brokers_n && !list_empty(&c->writing); i++) {
        struct broker *b = target->brokers[i];

        while (b->produces < REQUESTS_IN_FLIGHT_MAX && copier_is_due(c, b->produce_at_ms))
            if (!produce_to_broker(c, b))
                break;
    }
}
