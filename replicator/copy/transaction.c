/* The cycle of transactions at the target. It uses version 1 of Kafka's transaction protocol, which every
 * supported release has. */
#include "api/kafka/msg/add_partitions_to_txn.h"
#include "api/kafka/msg/end_txn.h"
#include "api/kafka/msg/find_coordinator.h"
#include "replicator/copy/copier_internal.h"

enum {
    /* Each commit costs a marker per partition, and ends each partition's run. */
    COMMIT_GAP_MS = 100,
    /* With a backlog, longer transactions hide the round trips of a commit. */
    BACKLOG_MS = 1000,
    BACKLOG_MS_MAX = 3000,
    BACKLOG_PER_COMMIT = 20,
    HEARTBEAT_MS = 30000,
    SWEEP_MS = 100,
    CONCURRENT_RETRY_MS = 5,
    BACKOFF_MS_MAX = 5000,
    DENIED_RETRY_MS = 5000,
    KEY_TYPE_TRANSACTION = 1,
};

static void forget_coordinator(struct transaction *t)
{
    mem_free(t->coordinator.host);
    t->coordinator.host = NULL;
}

void transaction_set_slot(struct copier *c, int slot)
{
    struct transaction *t = &c->transaction;

    t->slot = slot;
    t->blocked_since_ms = 0;
    mem_free(t->id);
    t->id = mem_printf(REPLICATOR_TRANSACTIONAL_ID_PREFIX "%s-%d", c->spec->id, slot);
    forget_coordinator(t);
}

static void reset_producer_state(struct copier *c, const struct topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_n; i++) {
        struct partition *p = topic->partitions[i];

        if (p->outputs_n || !list_empty(&p->dirty_node))
            partition_rewind(c, p);
        p->sequence = p->in_flight = 0;
        p->is_added = p->has_written = p->must_resend = false;
    }
}

static void end_transaction(struct transaction *t)
{
    t->was_probe = t->probe != NULL;
    t->probe = NULL;
    t->has_begun = t->is_claim = t->is_end_repeated = t->is_yielding = false;
    t->blocked_since_ms = 0;
    json_decref(t->baseline);
    t->baseline = NULL;
    buf_done(&t->chunks);
}

void transaction_abandon(struct copier *c)
{
    struct transaction *t = &c->transaction;

    for (size_t i = 0; i < c->topics_n; i++)
        reset_producer_state(c, c->topics[i]);
    reset_producer_state(c, &c->state.topic);
    end_transaction(t);
    t->life++;
    t->is_calling = false;
    t->call_at_ms = c->now_ms;
    t->phase = PHASE_CHECK;
}

void transaction_fail(struct copier *c, const char *reason)
{
    struct transaction *t = &c->transaction;

    trouble_note(c, &t->trouble, reason);
    transaction_abandon(c);
    t->call_at_ms = c->now_ms + t->backoff_ms;
    t->backoff_ms = t->backoff_ms * 2 < BACKOFF_MS_MAX ? t->backoff_ms * 2 + RETRY_MS : BACKOFF_MS_MAX;
    c->failures++;
}

void transaction_retry(struct copier *c, int16_t error, const char *reason)
{
    struct transaction *t = &c->transaction;

    t->is_denied =
        error == KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED || error == KF_ERR_TOPIC_AUTHORIZATION_FAILED;
    trouble_note(c, &t->trouble, reason ? reason : kf_error_name(error));
    if (error == KF_ERR_CONCURRENT_TRANSACTIONS) {
        /* The previous transaction's markers are being written, which usually takes milliseconds. */
        t->blocked_since_ms = t->blocked_since_ms ? t->blocked_since_ms : c->now_ms;
        t->call_at_ms = c->now_ms + CONCURRENT_RETRY_MS + (c->now_ms - t->blocked_since_ms) / 8;
        return;
    }
    t->blocked_since_ms = 0;
    t->call_at_ms = c->now_ms + (t->is_denied ? 10 : 1) * (int64_t)RETRY_MS;
    c->clusters[TARGET].is_outdated = true;
    forget_coordinator(t);
}

bool transaction_receive(struct request *r, const void *msg, const char *failure)
{
    struct copier *c = r->copier;

    if (r->life != c->transaction.life)
        return false;
    c->transaction.is_calling = false;
    if (!msg)
        transaction_retry(c, KF_ERR_NETWORK_EXCEPTION, failure);
    return msg != NULL;
}

static void receive_coordinator(struct request *r, const void *msg, const char *failure)
{
    const struct kf_find_coordinator_response *response = msg;

    if (!transaction_receive(r, msg, failure))
        return;
    if (response->error_code)
        transaction_retry(r->copier, response->error_code, NULL);
    else
        r->copier->transaction.coordinator =
            (struct endpoint){ mem_strndup(response->host.p, response->host.n), (uint16_t)response->port };
}

bool transaction_can_call(struct copier *c)
{
    struct transaction *t = &c->transaction;
    const struct endpoint *to = t->coordinator.host ? &t->coordinator : cluster_endpoint(c, TARGET);
    struct kf_find_coordinator_request m = { .key = str_of(t->id), .key_type = KEY_TYPE_TRANSACTION };
    struct why reason;
    err_t e;

    if (t->is_calling || !copier_is_due(c, t->call_at_ms))
        return false;
    e = request_connect(c, TARGET, LANE_CONTROL, to, &reason);
    if (e && e != ERR_AGAIN)
        transaction_retry(c, KF_ERR_NETWORK_EXCEPTION, reason.text);
    if (e || t->coordinator.host)
        return !e;
    t->is_calling = true;
    request_send(request_new(c, NULL, receive_coordinator), TARGET, LANE_CONTROL, to, KF_API_FIND_COORDINATOR,
                 3, &m);
    return false;
}

void transaction_call(struct request *r, int16_t api_key, int16_t version_max, const void *msg)
{
    struct transaction *t = &r->copier->transaction;

    t->is_calling = true;
    request_send(r, TARGET, LANE_CONTROL, &t->coordinator, api_key, version_max, msg);
}

static void handle_coordinator_error(struct copier *c, int16_t error)
{
    if (kf_error_retriable(error) || error == KF_ERR_CONCURRENT_TRANSACTIONS ||
        error == KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED || error == KF_ERR_TOPIC_AUTHORIZATION_FAILED)
        transaction_retry(c, error, NULL);
    else
        transaction_fail(c, kf_error_name(error));
}

/* The coordinator adds all partitions or none, so the others are added by the next request. */
static void exclude_partition(struct copier *c, struct partition *p, int16_t error)
{
    partition_rewind(c, p);
    c->clusters[TARGET].is_outdated = true;
    if (error == KF_ERR_TOPIC_AUTHORIZATION_FAILED) {
        partition_hold(c, p, PROBLEM_TARGET_AUTHORIZATION, -1, DENIED_RETRY_MS,
                       "the target does not allow Write on topic %s.", p->topic->names[TARGET]);
    } else {
        p->leaders[TARGET].broker = NULL;
        trouble_note(c, &p->troubles[TARGET], kf_error_name(error));
    }
}

static void receive_added(struct request *r, const void *msg, const char *failure)
{
    const struct kf_add_partitions_to_txn_response *response = msg;
    struct copier *c = r->copier;
    int16_t common_error = KF_ERR_NONE;

    if (!transaction_receive(r, msg, failure))
        return;
    for (int32_t i = 0; i < response->results_by_topic_v3_and_below_n; i++) {
        const struct kf_add_partitions_to_txn_response_add_partitions_to_txn_topic_result *topic =
            &response->results_by_topic_v3_and_below[i];
        const struct topic *t = map_get_str(&c->by_name[TARGET], topic->name);

        for (int32_t j = 0; j < topic->results_by_partition_n; j++) {
            struct partition *p = topic_find_partition(t, topic->results_by_partition[j].partition_index);
            int16_t error = topic->results_by_partition[j].partition_error_code;
            bool is_own = error == KF_ERR_TOPIC_AUTHORIZATION_FAILED ||
                          error == KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;

            if (!p || p->is_added || error == KF_ERR_OPERATION_NOT_ATTEMPTED)
                continue;
            if (!error) {
                p->is_added = true;
                p->waiting_since_ms = c->now_ms;
                c->transaction.blocked_since_ms = 0;
            } else if (is_own && t != &c->state.topic) {
                exclude_partition(c, p, error);
            } else {
                common_error = error;
            }
        }
    }
    if (common_error)
        handle_coordinator_error(c, common_error);
    if (c->transaction.blocked_since_ms && c->now_ms - c->transaction.blocked_since_ms > BLOCKED_MS)
        transaction_fail(c, "the previous transaction has not completed");
}

static void add_partitions(struct copier *c)
{
    struct partition *positions = c->state.topic.partitions[STATE_POSITIONS];
    struct kf_add_partitions_to_txn_request_add_partitions_to_txn_topic *topics;
    struct kf_add_partitions_to_txn_request *m;
    OWNED_ARENA a = { 0 };
    struct request *r;
    int32_t *indexes;

    if (c->transaction.is_calling || list_empty(&c->writing))
        return;
    r = request_new(c, NULL, receive_added);
    list_each(node, &c->writing)
        if (!list_item(node, struct partition, writing_node)->is_added)
            request_add(r, list_item(node, struct partition, writing_node));
    if (!r->partitions_n || !transaction_can_call(c)) {
        request_free(r);
        return;
    }
    if (!positions->is_added && !positions->outputs_n)
        request_add(r, positions);
    request_sort(r);
    m = MESSAGE_NEW(&a, kf_add_partitions_to_txn_request);
    m->v3_and_below_transactional_id = str_of(c->transaction.id);
    m->v3_and_below_producer_id = c->transaction.producer_id;
    m->v3_and_below_producer_epoch = c->transaction.producer_epoch;
    m->v3_and_below_topics = topics = arena_array(&a, r->partitions_n, sizeof(*topics));
    indexes = arena_array(&a, r->partitions_n, sizeof(*indexes));
    for (size_t i = 0; i < r->partitions_n; i++) {
        if (request_starts_topic(r, i)) {
            topics[m->v3_and_below_topics_n].name = str_of(r->partitions[i]->topic->names[TARGET]);
            topics[m->v3_and_below_topics_n++].partitions = &indexes[i];
        }
        topics[m->v3_and_below_topics_n - 1].partitions_n++;
        indexes[i] = r->partitions[i]->index;
    }
    transaction_call(r, KF_API_ADD_PARTITIONS_TO_TXN, 3, m);
}

static void commit_partition(struct copier *c, struct partition *p)
{
    p->committed = p->working;
    p->has_committed = true;
    p->is_added = false;
    p->topic->records += p->pending_records;
    p->topic->bytes += p->pending_bytes;
    c->records += p->pending_records;
    c->bytes += p->pending_bytes;
    c->loop_records += p->pending_loop_records;
    if (p->oldest_timestamp != INT64_MAX)
        latency_note(&p->topic->latency, c->now_ms, c->wall_ms - p->oldest_timestamp);
    p->pending_records = p->pending_bytes = p->pending_loop_records = 0;
    p->oldest_timestamp = INT64_MAX;
    list_remove(&p->dirty_node);
}

/* Whether each selected partition has a position or, if `allows_problems`, a reason for lacking one. */
static bool have_all_started(const struct copier *c, bool allows_problems)
{
    for (size_t i = 0; i < c->selected_n; i++) {
        const struct partition *p = c->selected[i];

        if (!p->has_working &&
            !(allows_problems &&
              (p->hold.message || trouble_has_lasted(c, &p->troubles[SOURCE], PATIENCE_MS))))
            return false;
    }
    return c->is_selection_current;
}

static void complete_commit(struct copier *c)
{
    struct transaction *t = &c->transaction;
    bool is_end_repeated = t->is_end_repeated;

    list_each(node, &c->dirty)
        commit_partition(c, list_item(node, struct partition, dirty_node));
    for (int32_t i = 0; i < c->state.topic.partitions_n; i++)
        c->state.topic.partitions[i]->is_added = false;
    if (t->baseline) {
        MUST(selection_set_baseline(c, json_incref(t->baseline)));
        c->clusters[SOURCE].is_outdated = true;
    }
    c->state.offset = c->state.next_write++; /* the marker follows */
    c->state.generation = c->spec->generation;
    c->state.has_owner = true;
    if (!t->is_claim) {
        trouble_clear(&t->trouble);
        t->is_denied = false;
        t->backoff_ms = 0;
        t->commit_ms = c->now_ms - t->state_ms;
    }
    t->heartbeat_ms = c->now_ms + (t->is_claim ? 10 * RETRY_MS : HEARTBEAT_MS);
    end_transaction(t);
    t->phase = PHASE_COPY;
    /* The first EndTxn could still arrive, and would commit part of the next transaction of this epoch. */
    if (is_end_repeated)
        transaction_abandon(c);
}

static void receive_ended(struct request *r, const void *msg, const char *failure)
{
    const struct kf_end_txn_response *response = msg;
    struct copier *c = r->copier;

    if (!msg && r->life == c->transaction.life)
        c->transaction.is_end_repeated = true;
    if (!transaction_receive(r, msg, failure))
        return;
    if (response->error_code)
        handle_coordinator_error(c, response->error_code);
    else if (c->transaction.is_yielding)
        transaction_abandon(c);
    else
        complete_commit(c);
}

static void send_commit(struct copier *c)
{
    const struct transaction *t = &c->transaction;
    struct kf_end_txn_request m = { .transactional_id = str_of(t->id),
                                    .producer_id = t->producer_id,
                                    .producer_epoch = t->producer_epoch,
                                    .committed = !t->is_yielding };

    if (transaction_can_call(c))
        transaction_call(request_new(c, NULL, receive_ended), KF_API_END_TXN, 3, &m);
}

static void sweep(struct copier *c)
{
    struct transaction *t = &c->transaction;

    c->sweep_ms = c->now_ms + SWEEP_MS;
    positions_sweep(c);
    if (!selection_has_baseline(c) && have_all_started(c, false))
        t->heartbeat_ms = c->now_ms;
}

static bool is_commit_due(struct copier *c)
{
    const struct transaction *t = &c->transaction;
    bool has_backlog = c->input_bytes >= INPUT_BYTES / 4 || c->behind_until_ms > c->now_ms;
    int64_t backlog_ms = BACKLOG_MS + BACKLOG_PER_COMMIT * t->commit_ms;

    if (backlog_ms > BACKLOG_MS_MAX)
        backlog_ms = BACKLOG_MS_MAX;
    if (c->is_stopping || t->probe || t->chunks.n >= CHUNKS_BYTES_MAX)
        return true;
    return copier_is_due(c, has_backlog ? t->began_ms + backlog_ms : t->next_ms);
}

static void copy_records(struct copier *c)
{
    struct transaction *t = &c->transaction;

    if (!c->is_stopping) {
        if (c->sweep_ms <= c->now_ms)
            sweep(c);
        build_step(c);
    }
    if (!t->has_begun) {
        if (list_empty(&c->dirty) && (c->is_stopping || t->heartbeat_ms > c->now_ms)) {
            t->probe = NULL;
            return;
        }
        t->has_begun = true;
        t->began_ms = c->now_ms;
    }
    if (is_commit_due(c))
        t->phase = PHASE_DRAIN;
}

static void write_state(struct copier *c)
{
    struct transaction *t = &c->transaction;
    int64_t dirty_n = 0;

    list_each(node, &c->dirty)
        dirty_n++;
    /* A millisecond per partition limits the markers to about a thousand a second. */
    t->next_ms = c->now_ms + (dirty_n < COMMIT_GAP_MS ? COMMIT_GAP_MS : dirty_n);
    if (t->next_ms > c->now_ms + BACKLOG_MS)
        t->next_ms = c->now_ms + BACKLOG_MS;
    if (!selection_has_baseline(c) && have_all_started(c, false))
        t->baseline = selection_make_baseline(c);
    t->state_ms = c->now_ms;
    build_state(c);
    t->phase = PHASE_STATE;
}

void transaction_step(struct copier *c)
{
    struct transaction *t = &c->transaction;

    if (t->phase <= PHASE_LOAD)
        recovery_step(c);
    /* With LATEST, a record that is produced after this moment is certain to be copied. */
    if (!c->is_running && t->phase == PHASE_COPY && list_empty(&c->dirty) &&
        (selection_has_baseline(c) ? c->is_selection_current
                                   : have_all_started(c, true) && !have_all_started(c, false))) {
        c->is_running = true;
        c->edition++;
    }
    if (t->phase == PHASE_COPY)
        copy_records(c);
    if (t->phase == PHASE_DRAIN && list_empty(&c->writing) && !t->is_calling)
        write_state(c);
    if (t->phase == PHASE_STATE && list_empty(&c->writing) && !t->is_calling)
        t->phase = PHASE_END;
    if (t->phase == PHASE_END)
        send_commit(c);
    add_partitions(c);
    produce_step(c);
}
