/* Takes over the state topic: at the start, and after each abandoned transaction. */
#include <stdarg.h>
#include <stdio.h>

#include "api/kafka/msg/init_producer_id.h"
#include "replicator/copy/copier_internal.h"
#include "replicator/state/committed.h"

enum { TRANSACTION_TIMEOUT_MS = 60000, READ_BYTES = 1 << 20, PLAIN_BYTES_MAX = 16 << 20 };

static void break_state(struct copier *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void break_state(struct copier *c, const char *format, ...)
{
    char fault[512];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(fault, sizeof(fault), format, args);
    va_end(args);
    transaction_abandon(c);
    c->state.fault = mem_strdup(fault);
    c->transaction.phase = PHASE_BROKEN;
    c->edition++;
}

json_t *recovery_make_owner(const struct copier *c)
{
    OWNED_MEM char *prefix = replicator_target_topic(c->spec, str_of(""));

    return json_pack("{s:I, s:s, s:s, s:i, s:o*}", "generation", (json_int_t)c->spec->generation,
                     "sourceClusterId", c->clusters[SOURCE].id, "prefix", prefix, "slot", c->transaction.slot,
                     "wayBack", c->spec->is_way_back ? json_true() : NULL);
}

static bool apply_owner(struct copier *c, const json_t *owner)
{
    json_t *own = recovery_make_owner(c);
    json_int_t slot = json_integer_value(json_object_get(owner, "slot"));
    bool is_same = json_equal(json_object_get(own, "sourceClusterId"),
                              json_object_get(owner, "sourceClusterId")) &&
                   json_equal(json_object_get(own, "prefix"), json_object_get(owner, "prefix"));

    json_decref(own);
    if (!json_is_integer(json_object_get(owner, "generation")) || slot < 0 || slot >= TRANSACTIONAL_IDS)
        return false;
    c->state.generation = json_integer_value(json_object_get(owner, "generation"));
    c->state.has_owner = true;
    if (!is_same)
        break_state(c, "belongs to a replicator with another source cluster or topic prefix");
    /* Initializing the predecessor's id aborts its open transaction at once. */
    else if (c->transaction.phase == PHASE_CHECK && slot != c->transaction.slot)
        transaction_set_slot(c, (int)slot);
    return true;
}

static bool apply_position(struct copier *c, const struct state_key *key, const struct kf_record *record)
{
    struct position position;
    struct partition *p;

    if (position_decode_record(record, &position) || key->partition >= REPLICATOR_PARTITIONS_MAX)
        return false;
    p = topic_get_partition(topic_get(c, key->topic), key->partition);
    p->committed = position;
    p->has_committed = true;
    partition_rewind(c, p);
    return true;
}

static void apply_record(struct copier *c, const struct kf_record *record)
{
    struct state_key key;
    err_t e = state_key_decode(record->key, &key);
    json_t *document;
    bool is_valid = false;

    if (!e && key.kind == STATE_POSITION) {
        is_valid = apply_position(c, &key, record);
    } else if (!e && key.kind != STATE_CHUNK && record->value.p) {
        document = json_loadb((const char *)record->value.p, record->value.n, 0, NULL);
        is_valid = key.kind == STATE_OWNER ? apply_owner(c, document)
                                           : selection_set_baseline(c, json_incref(document));
        json_decref(document);
    }
    if (!is_valid)
        break_state(c, "has a record at offset %lld that %s", (long long)record->offset,
                    e == ERR_UNSUPPORTED ? "a later release or another program wrote" : "is malformed");
}

static err_t apply_batch(struct copier *c, const struct kf_batch *batch)
{
    struct kf_records records;
    struct kf_record record;
    err_t e = kf_records_open(batch, &c->memory.plain, PLAIN_BYTES_MAX, &records);

    while (!e && !c->state.fault && !(e = kf_records_next(&records, &record)))
        if (record.offset >= c->state.offset)
            apply_record(c, &record);
    return e == ERR_OUT_OF_RANGE ? ERR_OK : e;
}

static void apply_records(struct copier *c, const struct kf_fetch_response_partition_data *data)
{
    struct committed_walk walk;
    struct kf_batch batch;
    bool has_data;
    err_t e = ERR_OK;

    committed_begin(&walk, data);
    while (!e && !c->state.fault && !(e = committed_next(&walk, &batch, &has_data))) {
        e = has_data ? apply_batch(c, &batch) : ERR_OK;
        if (!e && batch.last_offset >= c->state.offset)
            c->state.offset = batch.last_offset + 1;
    }
    committed_done(&walk);
    if (e && e != ERR_AGAIN)
        transaction_retry(c, KF_ERR_CORRUPT_MESSAGE, "the state topic has a corrupt batch");
}

static void finish_reading(struct copier *c)
{
    struct transaction *t = &c->transaction;

    if (c->state.generation > c->spec->generation && t->phase == PHASE_LOAD) {
        /* An open claim would block the successor's reads until it times out. */
        t->is_yielding = true;
        t->phase = PHASE_END;
    } else if (c->state.generation > c->spec->generation) {
        transaction_abandon(c);
        t->phase = PHASE_FENCED;
        c->edition++;
    } else if (t->phase == PHASE_CHECK) {
        t->phase = PHASE_INIT;
    } else if (!c->state.has_owner && c->spec->expects_state) {
        break_state(c, "was deleted, so the positions are lost");
    } else {
        c->clusters[SOURCE].is_outdated |= !c->state.is_loaded;
        c->state.is_loaded = true;
        t->phase = PHASE_END;
    }
}

static void receive_state(struct request *r, const void *msg, const char *failure)
{
    const struct kf_fetch_response *response = msg;
    const struct kf_fetch_response_partition_data *data;
    struct copier *c = r->copier;

    if (!transaction_receive(r, msg, failure))
        return;
    if (response->responses_n != 1 || response->responses[0].partitions_n != 1) {
        transaction_retry(c, KF_ERR_REQUEST_TIMED_OUT, "reading the state topic was throttled");
        return;
    }
    data = &response->responses[0].partitions[0];
    if (data->error_code == KF_ERR_OFFSET_OUT_OF_RANGE && !c->state.offset && data->log_start_offset > 0) {
        c->state.offset = data->log_start_offset;
    } else if (data->error_code == KF_ERR_OFFSET_OUT_OF_RANGE) {
        break_state(c, "has lost records");
    } else if (data->error_code) {
        transaction_retry(c, data->error_code, NULL);
    } else {
        apply_records(c, data);
        if (c->state.fault)
            return;
        if (c->state.offset >=
            (c->transaction.phase == PHASE_LOAD ? c->state.claim_offset : data->last_stable_offset))
            finish_reading(c);
        else if (!data->records.n)
            transaction_retry(c, KF_ERR_REQUEST_TIMED_OUT, "an earlier transaction is still open");
    }
}

static void read_state(struct copier *c, const struct broker *leader)
{
    struct kf_fetch_request_fetch_partition partition;
    struct kf_fetch_request_fetch_topic topic = { .topic = str_of(c->state.topic.names[TARGET]),
                                                  .partitions = &partition,
                                                  .partitions_n = 1 };
    struct kf_fetch_request m;
    struct why reason;
    err_t e = request_connect(c, TARGET, LANE_CONTROL, &leader->endpoint, &reason);

    if (e) {
        if (e != ERR_AGAIN)
            transaction_retry(c, KF_ERR_NETWORK_EXCEPTION, reason.text);
        return;
    }
    partition = (struct kf_fetch_request_fetch_partition){ .partition = STATE_POSITIONS,
                                                           .current_leader_epoch = -1,
                                                           .fetch_offset = c->state.offset,
                                                           .last_fetched_epoch = -1,
                                                           .log_start_offset = -1,
                                                           .partition_max_bytes = READ_BYTES,
                                                           .high_watermark = INT64_MAX };
    kf_init(&kf_fetch_request_schema, &m);
    m.isolation_level = READ_COMMITTED;
    m.max_bytes = READ_BYTES;
    m.rack_id = str_of("");
    m.topics = &topic;
    m.topics_n = 1;
    c->transaction.is_calling = true;
    request_send(request_new(c, NULL, receive_state), TARGET, LANE_CONTROL, &leader->endpoint, KF_API_FETCH,
                 12, &m);
}

static void receive_producer(struct request *r, const void *msg, const char *failure)
{
    const struct kf_init_producer_id_response *response = msg;
    struct copier *c = r->copier;
    struct transaction *t = &c->transaction;

    if (!transaction_receive(r, msg, failure))
        return;
    if (response->error_code) {
        transaction_retry(c, response->error_code, NULL);
        /* The old transaction's outcome is decided, but a marker waits for an offline partition. */
        if (t->blocked_since_ms && c->now_ms - t->blocked_since_ms > BLOCKED_MS)
            transaction_set_slot(c, (t->slot + 1) % TRANSACTIONAL_IDS);
        return;
    }
    t->producer_id = response->producer_id;
    t->producer_epoch = response->producer_epoch;
    t->blocked_since_ms = 0;
    t->is_claim = t->has_begun = true;
    t->phase = PHASE_CLAIM;
    build_state(c);
}

static void init_producer(struct copier *c)
{
    struct kf_init_producer_id_request m;

    kf_init(&kf_init_producer_id_request_schema, &m);
    m.transactional_id = str_of(c->transaction.id);
    m.transaction_timeout_ms = TRANSACTION_TIMEOUT_MS;
    if (transaction_can_call(c))
        transaction_call(request_new(c, NULL, receive_producer), KF_API_INIT_PRODUCER_ID, 4, &m);
}

void recovery_step(struct copier *c)
{
    const struct topic *topic = &c->state.topic;
    const struct broker *leader = topic->partitions[STATE_POSITIONS]->leaders[TARGET].broker;
    struct transaction *t = &c->transaction;

    if (t->phase == PHASE_CLAIM && list_empty(&c->writing))
        t->phase = PHASE_LOAD;
    if (t->phase == PHASE_CLAIM || t->is_calling || !copier_is_due(c, t->call_at_ms))
        return;
    if (!topic->is_listed[TARGET] || !topic->message_bytes_max || !leader) {
        transaction_retry(c,
                          topic->is_denied ? KF_ERR_TOPIC_AUTHORIZATION_FAILED : KF_ERR_LEADER_NOT_AVAILABLE,
                          topic->is_denied ? NULL : "the state topic does not exist or has no leader");
        return;
    }
    if (c->state.has_owner && !uuid_eq(&c->state.topic_id, &topic->ids[TARGET])) {
        break_state(c, "was deleted, so the positions are lost");
        return;
    }
    c->state.topic_id = topic->ids[TARGET];
    if (t->phase == PHASE_INIT)
        init_producer(c);
    else
        read_state(c, leader);
}
