#include "tests/sim/replicator_model.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/add_partitions_to_txn.h"
#include "api/kafka/msg/end_txn.h"
#include "api/kafka/msg/fetch.h"
#include "api/kafka/msg/find_coordinator.h"
#include "api/kafka/msg/init_producer_id.h"
#include "api/kafka/msg/list_offsets.h"
#include "api/kafka/msg/metadata.h"
#include "api/kafka/msg/offset_for_leader_epoch.h"
#include "api/kafka/msg/produce.h"
#include "common/invariant.h"
#include "common/mem.h"

enum { TRANSACTION_TIMEOUT_MS = 60000 };

#define NEW_ARRAY(a, array, n)                                                                               \
    ((array) = arena_array((a), (size_t)(n) + 1, sizeof(*(array))), array##_n = (n))

void model_init(struct model *m, struct sim *sim, const char *id)
{
    *m = (struct model){ .sim = sim, .id = id };
    for (int i = 0; i < MODEL_PRODUCERS; i++)
        m->transactions[i].outcome = MODEL_ABORTED;
    for (int i = 0; i < MODEL_TOPICS * MODEL_PARTITIONS; i++) {
        struct model_log *log = &m->logs[i / MODEL_PARTITIONS][i % MODEL_PARTITIONS];

        log->leader = i % MODEL_BROKERS;
        for (int j = 0; j < MODEL_PRODUCERS; j++)
            log->producers[j] = (struct model_producer){ .epoch = -1, .open_offset = -1 };
    }
}

void model_done(struct model *m)
{
    for (int i = 0; i < MODEL_TOPICS * MODEL_PARTITIONS; i++)
        mem_free(m->logs[i / MODEL_PARTITIONS][i % MODEL_PARTITIONS].batches);
    arena_done(&m->memory);
}

int64_t model_append(struct model *m, struct model_log *log, struct slice bytes, int64_t generation)
{
    uint8_t *copy = memcpy(arena_alloc(&m->memory, bytes.n), bytes.p, bytes.n);
    struct model_batch added = { .outcome = MODEL_COMMITTED, .generation = generation };

    kf_batch_set_base_offset(copy, log->end);
    kf_batch_set_leader_epoch(copy, log->epoch);
    MUST(kf_batch_parse(slice_make(copy, bytes.n), &added.batch) == ERR_OK);
    if (added.batch.attributes & KF_ATTR_CONTROL) {
        added.outcome = MODEL_MARKER;
    } else if (added.batch.attributes & KF_ATTR_TRANSACTIONAL) {
        struct model_producer *p = &log->producers[added.batch.producer_id];

        p->open_offset = p->open_offset < 0 ? log->end : p->open_offset;
        added.first_offset = p->open_offset;
        added.outcome = MODEL_OPEN;
    }
    if (!(log->n & (log->n - 1)))
        log->batches = mem_resize_array(log->batches, log->n ? 2 * log->n : 1, sizeof(*log->batches));
    log->batches[log->n++] = added;
    log->end = added.batch.last_offset + 1;
    return added.batch.base_offset;
}

static void raise_epoch(struct model_producer *p, int16_t epoch)
{
    if (epoch > p->epoch)
        *p = (struct model_producer){ .epoch = epoch, .open_offset = p->open_offset };
}

void model_write_marker(struct model *m, struct model_log *log, int producer, int16_t epoch, bool commits)
{
    struct kf_control_key key = kf_control_key(commits ? KF_CONTROL_COMMIT : KF_CONTROL_ABORT);
    struct model_producer *p = &log->producers[producer];
    struct kf_batch_builder builder;
    OWNED_BUF bytes = { 0 };

    for (size_t i = log->n;
         p->open_offset >= 0 && i-- && log->batches[i].batch.base_offset >= p->open_offset;) {
        struct model_batch *b = &log->batches[i];

        if (b->outcome == MODEL_OPEN && b->batch.producer_id == producer) {
            b->outcome = commits ? MODEL_COMMITTED : MODEL_ABORTED;
            b->marker_offset = log->end;
        }
    }
    p->open_offset = -1;
    raise_epoch(p, epoch);
    kf_batch_begin(&builder, &bytes, 0, 0, KF_ATTR_TRANSACTIONAL | KF_ATTR_CONTROL);
    kf_batch_producer(&builder, producer, epoch, -1);
    kf_batch_put(&builder, 0, slice_make(key.b, sizeof(key.b)), slice_make("", 0), NULL, 0);
    MUST(kf_batch_end(&builder) == ERR_OK);
    model_append(m, log, buf_slice(&bytes), 0);
}

static void fence_producer(struct model_transaction *t)
{
    t->epoch++;
    t->outcome = MODEL_ABORTED;
}

void model_tick(struct model *m)
{
    for (int i = 0; i < MODEL_PRODUCERS; i++) {
        struct model_transaction *t = &m->transactions[i];

        if (t->outcome == MODEL_OPEN && sim_ms(m->sim) - t->began_ms > TRANSACTION_TIMEOUT_MS)
            fence_producer(t);
        for (int j = 0; t->outcome != MODEL_OPEN && t->partitions >> j; j++) {
            struct model_log *log = &m->logs[j / MODEL_PARTITIONS][j % MODEL_PARTITIONS];

            if (!(t->partitions >> j & 1) || log->leader < 0 || sim_chance(m->sim, 300))
                continue;
            model_write_marker(m, log, i, t->epoch, t->outcome == MODEL_COMMITTED);
            /* Otherwise the coordinator misses the acknowledgement, and writes the marker again. */
            if (!sim_chance(m->sim, m->error_per_mille / 4))
                t->partitions &= ~(1U << j);
        }
    }
}

static int find_topic(const struct model *m, struct str name, const struct uuid *id)
{
    for (int i = 0; i < MODEL_TOPICS; i++)
        if (m->names[i] && (name.n ? str_is(name, m->names[i]) : id && id->b[0] == i + 1))
            return i;
    sim_fail(m->sim, "a request names an unknown topic");
}

static int16_t check_leader(const struct model_log *log, int32_t broker, int32_t epoch)
{
    if (log->leader != broker)
        return KF_ERR_NOT_LEADER_OR_FOLLOWER;
    return epoch >= 0 && epoch != log->epoch ? KF_ERR_FENCED_LEADER_EPOCH : KF_ERR_NONE;
}

static int64_t find_stable_offset(const struct model_log *log)
{
    int64_t stable = log->end;

    for (int i = 0; i < MODEL_PRODUCERS; i++)
        if (log->producers[i].open_offset >= 0 && log->producers[i].open_offset < stable)
            stable = log->producers[i].open_offset;
    return stable < log->start ? log->start : stable;
}

static const void *serve_metadata(struct model *m, struct arena *a)
{
    struct kf_metadata_response *r = MESSAGE_NEW(a, kf_metadata_response);

    r->cluster_id = str_of(m->id);
    NEW_ARRAY(a, r->brokers, MODEL_BROKERS);
    for (int i = 0; i < MODEL_BROKERS; i++)
        r->brokers[i] =
            (struct kf_metadata_response_metadata_response_broker){ i, STR_LIT("model"), i + 1, { 0 } };
    NEW_ARRAY(a, r->topics, MODEL_TOPICS - !m->names[MODEL_TOPICS - 1]);
    for (int i = 0; i < r->topics_n; i++) {
        r->topics[i].name = str_of(m->names[i]);
        r->topics[i].topic_id.b[0] = (uint8_t)(i + 1);
        NEW_ARRAY(a, r->topics[i].partitions, MODEL_PARTITIONS);
        for (int j = 0; j < MODEL_PARTITIONS; j++) {
            r->topics[i].partitions[j].partition_index = j;
            r->topics[i].partitions[j].leader_id = m->logs[i][j].leader;
            r->topics[i].partitions[j].leader_epoch = m->logs[i][j].epoch;
            NEW_ARRAY(a, r->topics[i].partitions[j].isr_nodes, 1);
        }
    }
    return r;
}

static void read_log(struct model *m, const struct model_log *log, int64_t offset,
                     struct kf_fetch_response_partition_data *ret, struct arena *a)
{
    int64_t left = sim_between(m->sim, 1, 60);
    OWNED_BUF bytes = { 0 };
    size_t at = log->n;

    ret->last_stable_offset = find_stable_offset(log);
    ret->aborted_transactions = arena_array(a, (size_t)left, sizeof(*ret->aborted_transactions));
    while (at && log->batches[at - 1].batch.last_offset >= offset)
        at--;
    for (; at < log->n && left-- && log->batches[at].batch.last_offset < ret->last_stable_offset; at++) {
        const struct model_batch *b = &log->batches[at];
        struct kf_fetch_response_aborted_transaction aborted = { b->batch.producer_id, b->first_offset };

        buf_put(&bytes, b->batch.bytes.p, b->batch.bytes.n);
        if (b->outcome == MODEL_ABORTED)
            ret->aborted_transactions[ret->aborted_transactions_n++] = aborted;
    }
    if (bytes.n && at < log->n && sim_chance(m->sim, 200))
        buf_put(&bytes, log->batches[at].batch.bytes.p, log->batches[at].batch.bytes.n / 2);
    ret->records = slice_make(arena_text(a, str_make(buf_text(&bytes), bytes.n)), bytes.n);
}

static const void *serve_fetch(struct model *m, int32_t broker, const struct kf_fetch_request *q,
                               struct arena *a)
{
    struct kf_fetch_response *r = MESSAGE_NEW(a, kf_fetch_response);

    SIM_CHECK(m->sim, q->isolation_level == 1, "a fetch reads uncommitted records");
    NEW_ARRAY(a, r->responses, q->topics_n);
    for (int i = 0; i < q->topics_n; i++) {
        int topic = find_topic(m, q->topics[i].topic, &q->topics[i].topic_id);

        r->responses[i].topic = q->topics[i].topic;
        r->responses[i].topic_id = q->topics[i].topic_id;
        NEW_ARRAY(a, r->responses[i].partitions, q->topics[i].partitions_n);
        for (int j = 0; j < q->topics[i].partitions_n; j++) {
            const struct kf_fetch_request_fetch_partition *asked = &q->topics[i].partitions[j];
            struct kf_fetch_response_partition_data *data = &r->responses[i].partitions[j];
            const struct model_log *log = &m->logs[topic][asked->partition];

            data->partition_index = asked->partition;
            data->error_code = check_leader(log, broker, asked->current_leader_epoch);
            if (!data->error_code && (asked->fetch_offset < log->start || asked->fetch_offset > log->end))
                data->error_code = KF_ERR_OFFSET_OUT_OF_RANGE;
            if (!data->error_code)
                read_log(m, log, asked->fetch_offset, data, a);
        }
    }
    return r;
}

static const void *serve_offsets(struct model *m, int32_t broker, const struct kf_list_offsets_request *q,
                                 struct arena *a)
{
    struct kf_list_offsets_response *r = MESSAGE_NEW(a, kf_list_offsets_response);

    NEW_ARRAY(a, r->topics, q->topics_n);
    for (int i = 0; i < q->topics_n; i++) {
        r->topics[i].name = q->topics[i].name;
        NEW_ARRAY(a, r->topics[i].partitions, q->topics[i].partitions_n);
        for (int j = 0; j < q->topics[i].partitions_n; j++) {
            const struct kf_list_offsets_request_list_offsets_partition *asked = &q->topics[i].partitions[j];
            const struct model_log *log =
                &m->logs[find_topic(m, q->topics[i].name, NULL)][asked->partition_index];

            r->topics[i].partitions[j].partition_index = asked->partition_index;
            r->topics[i].partitions[j].error_code = check_leader(log, broker, asked->current_leader_epoch);
            r->topics[i].partitions[j].offset = asked->timestamp == -2 ? log->start : find_stable_offset(log);
        }
    }
    return r;
}

static const void *serve_epochs(struct model *m, int32_t broker,
                                const struct kf_offset_for_leader_epoch_request *q, struct arena *a)
{
    struct kf_offset_for_leader_epoch_response *r = MESSAGE_NEW(a, kf_offset_for_leader_epoch_response);

    NEW_ARRAY(a, r->topics, q->topics_n);
    for (int i = 0; i < q->topics_n; i++) {
        r->topics[i].topic = q->topics[i].topic;
        NEW_ARRAY(a, r->topics[i].partitions, q->topics[i].partitions_n);
        for (int j = 0; j < q->topics[i].partitions_n; j++) {
            const struct kf_offset_for_leader_epoch_request_offset_for_leader_partition *asked =
                &q->topics[i].partitions[j];
            const struct model_log *log = &m->logs[find_topic(m, q->topics[i].topic, NULL)][asked->partition];
            int64_t end = log->end;

            for (size_t k = log->n; k-- && log->batches[k].batch.leader_epoch > asked->leader_epoch;)
                end = log->batches[k].batch.base_offset;
            r->topics[i].partitions[j].partition = asked->partition;
            r->topics[i].partitions[j].error_code = check_leader(log, broker, asked->current_leader_epoch);
            r->topics[i].partitions[j].end_offset = end;
        }
    }
    return r;
}

static int16_t check_records(const struct model *m, const struct kf_batch *batch)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;
    err_t e;

    SIM_CHECK(m->sim, kf_batch_crc_ok(batch) && !kf_records_open(batch, &scratch, 1 << 24, &records),
              "a produced batch is corrupt");
    while (!(e = kf_records_next(&records, &record)))
        if (!record.key.p)
            return KF_ERR_INVALID_RECORD;
    SIM_CHECK(m->sim, e == ERR_OUT_OF_RANGE, "a produced record is corrupt");
    return batch->bytes.n > m->message_bytes_max ? KF_ERR_MESSAGE_TOO_LARGE : KF_ERR_NONE;
}

static int16_t write_batch(struct model *m, int bit, int64_t generation, struct slice bytes,
                           int64_t *ret_offset)
{
    struct model_log *log = &m->logs[bit / MODEL_PARTITIONS][bit % MODEL_PARTITIONS];
    const struct model_transaction *t;
    struct model_producer *p;
    struct kf_batch batch;
    int16_t error;

    SIM_CHECK(m->sim, !kf_batch_parse(bytes, &batch) && batch.bytes.n == bytes.n,
              "a request is not one batch");
    p = &log->producers[batch.producer_id];
    t = &m->transactions[batch.producer_id];
    if (batch.producer_epoch < p->epoch)
        return KF_ERR_INVALID_PRODUCER_EPOCH;
    error = check_records(m, &batch);
    if (error)
        return error;
    for (int i = 0; batch.producer_epoch == p->epoch && i < MODEL_WINDOW && i < p->written; i++)
        if (p->sequences[i] == batch.base_sequence) {
            *ret_offset = p->offsets[i];
            return KF_ERR_NONE;
        }
    if (p->open_offset < 0 &&
        (t->outcome != MODEL_OPEN || t->epoch != batch.producer_epoch || !(t->partitions >> bit & 1)))
        return KF_ERR_INVALID_TXN_STATE;
    if (p->epoch >= 0 && batch.base_sequence != (batch.producer_epoch == p->epoch ? p->next_sequence : 0))
        return KF_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    raise_epoch(p, batch.producer_epoch);
    *ret_offset = model_append(m, log, bytes, generation);
    p->sequences[p->written % MODEL_WINDOW] = batch.base_sequence;
    p->offsets[p->written++ % MODEL_WINDOW] = *ret_offset;
    p->next_sequence = batch.base_sequence + batch.count;
    return sim_chance(m->sim, m->error_per_mille) ? KF_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND : KF_ERR_NONE;
}

static const void *serve_produce(struct model *m, int32_t broker, int64_t generation,
                                 const struct kf_produce_request *q, struct arena *a)
{
    struct kf_produce_response *r = MESSAGE_NEW(a, kf_produce_response);

    NEW_ARRAY(a, r->responses, q->topic_data_n);
    for (int i = 0; i < q->topic_data_n; i++) {
        int topic = find_topic(m, q->topic_data[i].name, NULL);

        r->responses[i].name = q->topic_data[i].name;
        NEW_ARRAY(a, r->responses[i].partition_responses, q->topic_data[i].partition_data_n);
        for (int j = 0; j < q->topic_data[i].partition_data_n; j++) {
            const struct kf_produce_request_partition_produce_data *data =
                &q->topic_data[i].partition_data[j];
            struct kf_produce_response_partition_produce_response *answer =
                &r->responses[i].partition_responses[j];

            answer->index = data->index;
            answer->error_code = check_leader(&m->logs[topic][data->index], broker, -1);
            if (!answer->error_code && sim_chance(m->sim, m->error_per_mille))
                answer->error_code = KF_ERR_NOT_ENOUGH_REPLICAS;
            if (!answer->error_code)
                answer->error_code = write_batch(m, topic * MODEL_PARTITIONS + data->index, generation,
                                                 data->records, &answer->base_offset);
        }
    }
    return r;
}

/* `epoch` is -1 for InitProducerId. */
static int16_t check_coordinator(const struct model *m, int32_t broker, const struct model_transaction *t,
                                 int16_t epoch)
{
    if (broker != m->coordinator)
        return KF_ERR_NOT_COORDINATOR;
    if (epoch >= 0 && epoch != t->epoch)
        return KF_ERR_PRODUCER_FENCED;
    return t->outcome != MODEL_OPEN && t->partitions ? KF_ERR_CONCURRENT_TRANSACTIONS : KF_ERR_NONE;
}

static const void *serve_init(struct model *m, int32_t broker, const struct kf_init_producer_id_request *q,
                              struct arena *a)
{
    struct kf_init_producer_id_response *r = MESSAGE_NEW(a, kf_init_producer_id_response);
    struct model_transaction *t;

    r->producer_id = q->transactional_id.p[q->transactional_id.n - 1] - '0';
    t = &m->transactions[r->producer_id];
    r->error_code = check_coordinator(m, broker, t, -1);
    if (r->error_code)
        return r;
    if (t->outcome == MODEL_OPEN)
        r->error_code = KF_ERR_CONCURRENT_TRANSACTIONS;
    fence_producer(t);
    r->producer_epoch = t->epoch;
    return r;
}

static const void *serve_add(struct model *m, int32_t broker,
                             const struct kf_add_partitions_to_txn_request *q, struct arena *a)
{
    struct kf_add_partitions_to_txn_response *r = MESSAGE_NEW(a, kf_add_partitions_to_txn_response);
    struct model_transaction *t = &m->transactions[q->v3_and_below_producer_id];
    int16_t error = check_coordinator(m, broker, t, q->v3_and_below_producer_epoch);

    if (!error && t->outcome != MODEL_OPEN) {
        t->outcome = MODEL_OPEN;
        t->began_ms = sim_ms(m->sim);
    }
    NEW_ARRAY(a, r->results_by_topic_v3_and_below, q->v3_and_below_topics_n);
    for (int i = 0; i < q->v3_and_below_topics_n; i++) {
        const struct kf_add_partitions_to_txn_request_add_partitions_to_txn_topic *topic =
            &q->v3_and_below_topics[i];
        struct kf_add_partitions_to_txn_response_add_partitions_to_txn_topic_result *result =
            &r->results_by_topic_v3_and_below[i];

        result->name = topic->name;
        NEW_ARRAY(a, result->results_by_partition, topic->partitions_n);
        for (int j = 0; j < topic->partitions_n; j++) {
            result->results_by_partition[j].partition_index = topic->partitions[j];
            result->results_by_partition[j].partition_error_code = error;
            if (!error)
                t->partitions |=
                    1U << (find_topic(m, topic->name, NULL) * MODEL_PARTITIONS + topic->partitions[j]);
        }
    }
    return r;
}

static const void *serve_end(struct model *m, int32_t broker, const struct kf_end_txn_request *q,
                             struct arena *a)
{
    struct kf_end_txn_response *r = MESSAGE_NEW(a, kf_end_txn_response);
    struct model_transaction *t = &m->transactions[q->producer_id];
    enum model_outcome outcome = q->committed ? MODEL_COMMITTED : MODEL_ABORTED;

    r->error_code = check_coordinator(m, broker, t, q->producer_epoch);
    if (!r->error_code && t->outcome == MODEL_OPEN)
        t->outcome = outcome;
    else if (!r->error_code && t->outcome != outcome)
        r->error_code = KF_ERR_INVALID_TXN_STATE;
    return r;
}

static const void *serve_coordinator(const struct model *m, struct arena *a)
{
    struct kf_find_coordinator_response *r = MESSAGE_NEW(a, kf_find_coordinator_response);

    r->host = str_of("model");
    r->port = m->coordinator + 1;
    return r;
}

const void *model_serve(struct model *m, int32_t broker, int64_t generation, int16_t api_key,
                        const void *request, struct arena *a)
{
    switch (api_key) {
    case KF_API_METADATA:
        return serve_metadata(m, a);
    case KF_API_FETCH:
        return serve_fetch(m, broker, request, a);
    case KF_API_LIST_OFFSETS:
        return serve_offsets(m, broker, request, a);
    case KF_API_OFFSET_FOR_LEADER_EPOCH:
        return serve_epochs(m, broker, request, a);
    case KF_API_PRODUCE:
        return serve_produce(m, broker, generation, request, a);
    case KF_API_FIND_COORDINATOR:
        return serve_coordinator(m, a);
    case KF_API_INIT_PRODUCER_ID:
        return serve_init(m, broker, request, a);
    case KF_API_ADD_PARTITIONS_TO_TXN:
        return serve_add(m, broker, request, a);
    case KF_API_END_TXN:
        return serve_end(m, broker, request, a);
    default:
        sim_fail(m->sim, "the model does not serve API %d", api_key);
    }
}
