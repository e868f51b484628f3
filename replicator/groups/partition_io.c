#include "replicator/groups/partition_io.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/list_offsets.h"
#include "api/kafka/msg/offset_for_leader_epoch.h"
#include "api/kafka/msg/produce.h"
#include "common/clock.h"
#include "common/invariant.h"

enum { LAST_VERSION_WITH_NAMES = 12, READ_COMMITTED = 1, BATCH_BYTES = 128 << 10, PRODUCE_TIMEOUT_MS = 8000 };

err_t partition_convert_error(int16_t code)
{
    if (code == KF_ERR_NONE)
        return ERR_OK;
    if (code == KF_ERR_OFFSET_OUT_OF_RANGE)
        return ERR_OUT_OF_RANGE;
    if (code == KF_ERR_TOPIC_AUTHORIZATION_FAILED || code == KF_ERR_GROUP_AUTHORIZATION_FAILED ||
        code == KF_ERR_CLUSTER_AUTHORIZATION_FAILED)
        return ERR_FORBIDDEN;
    return kf_error_retriable(code) ? ERR_AGAIN : ERR_INVALID;
}

int32_t partition_find_leader(const struct kf_metadata_response_metadata_response_topic *topic,
                              int32_t partition)
{
    for (int32_t i = 0; topic && i < topic->partitions_n; i++)
        if (topic->partitions[i].partition_index == partition)
            return topic->partitions[i].leader_id;
    return -1;
}

static err_t explain_failure(const struct partition_address *p, const char *verb, err_t e, const char *reason,
                             struct why *reterr)
{
    return why(reterr, e, "cannot %s %.*s-%d: %s", verb, STR_ARG(p->topic), p->partition, reason);
}

static err_t check_code(const struct partition_address *p, const char *verb, int16_t code, struct why *reterr)
{
    if (!code)
        return ERR_OK;
    return explain_failure(p, verb, partition_convert_error(code), kf_error_name(code), reterr);
}

static err_t call_leader(const struct partition_address *p, const char *verb, int16_t api_key,
                         const void *request, struct arena *a, const void **ret, struct why *reterr)
{
    struct why reason = { "it has no leader" };
    err_t e = ERR_AGAIN;

    if (p->leader >= 0) {
        reason.text[0] = '\0';
        e = kf_cluster_call(p->session, p->leader, api_key, LAST_VERSION_WITH_NAMES, request, a, ret,
                            &reason);
    }
    if (e)
        (void)explain_failure(p, verb, e, reason.text[0] ? reason.text : err_text(e), reterr);
    return e;
}

err_t partition_fetch(const struct partition_address *p, int64_t offset, int32_t bytes, int32_t wait_ms,
                      struct arena *a, const struct kf_fetch_response_partition_data **ret,
                      struct why *reterr)
{
    struct kf_fetch_request_fetch_partition *wanted = MESSAGE_NEW(a, kf_fetch_request_fetch_partition);
    struct kf_fetch_request_fetch_topic topic = { .topic = p->topic,
                                                  .partitions = wanted,
                                                  .partitions_n = 1 };
    struct kf_fetch_request *request = MESSAGE_NEW(a, kf_fetch_request);
    const struct kf_fetch_response *r;
    err_t e;

    wanted->partition = p->partition;
    wanted->fetch_offset = offset;
    wanted->partition_max_bytes = request->max_bytes = bytes;
    request->max_wait_ms = wait_ms;
    request->min_bytes = 1;
    request->isolation_level = READ_COMMITTED;
    request->topics = &topic;
    request->topics_n = 1;
    e = call_leader(p, "read", KF_API_FETCH, request, a, (const void **)&r, reterr);
    if (!e)
        e = check_code(p, "read", r->error_code, reterr);
    if (e)
        return e;
    if (r->responses_n != 1 || r->responses[0].partitions_n != 1) {
        /* A broker that throttles a client answers without partitions. */
        (void)explain_failure(p, "read", ERR_AGAIN, "the response is empty", reterr);
        return ERR_AGAIN;
    }
    *ret = &r->responses[0].partitions[0];
    return check_code(p, "read", (*ret)->error_code, reterr);
}

static err_t produce_batch(const struct partition_address *p, struct slice batch, struct why *reterr)
{
    struct kf_produce_request_partition_produce_data data = { .index = p->partition, .records = batch };
    struct kf_produce_request_topic_produce_data topic = { .name = p->topic,
                                                           .partition_data = &data,
                                                           .partition_data_n = 1 };
    struct kf_produce_request request = {
        .acks = -1, .timeout_ms = PRODUCE_TIMEOUT_MS, .topic_data = &topic, .topic_data_n = 1
    };
    const struct kf_produce_response *r;
    OWNED_ARENA a = { 0 };
    err_t e = call_leader(p, "write to", KF_API_PRODUCE, &request, &a, (const void **)&r, reterr);

    if (e)
        return e;
    if (r->responses_n != 1 || r->responses[0].partition_responses_n != 1)
        return explain_failure(p, "write to", ERR_MALFORMED, "the response is empty", reterr);
    return check_code(p, "write to", r->responses[0].partition_responses[0].error_code, reterr);
}

err_t partition_append(const struct partition_address *p, const struct record_list *records,
                       struct why *reterr)
{
    struct cursor in = cursor_over(buf_slice(&records->bytes));
    int64_t now_ms = clock_wall_ms();
    err_t e = ERR_OK;

    while (!e && cursor_left(&in)) {
        struct kf_batch_builder builder;
        struct slice key, value;
        OWNED_BUF batch = { 0 };

        kf_batch_begin(&builder, &batch, 0, -1, 0);
        while (batch.n < BATCH_BYTES && record_list_next(&in, &key, &value))
            kf_batch_put(&builder, now_ms, key, value, NULL, 0);
        MUST(kf_batch_end(&builder) == ERR_OK);
        e = produce_batch(p, buf_slice(&batch), reterr);
    }
    return e;
}

err_t partition_find_timestamp(const struct partition_address *p, int64_t timestamp, int64_t *ret,
                               struct why *reterr)
{
    struct kf_list_offsets_request_list_offsets_partition wanted = { p->partition, -1, timestamp };
    struct kf_list_offsets_request_list_offsets_topic topic = { p->topic, &wanted, 1 };
    struct kf_list_offsets_request request = { .replica_id = -1, .topics = &topic, .topics_n = 1 };
    const struct kf_list_offsets_response *r;
    OWNED_ARENA a = { 0 };
    err_t e = call_leader(p, "query", KF_API_LIST_OFFSETS, &request, &a, (const void **)&r, reterr);

    if (e)
        return e;
    if (r->topics_n != 1 || r->topics[0].partitions_n != 1)
        return explain_failure(p, "query", ERR_MALFORMED, "the response is empty", reterr);
    *ret = r->topics[0].partitions[0].offset;
    return check_code(p, "query", r->topics[0].partitions[0].error_code, reterr);
}

err_t partition_find_epoch_end(const struct partition_address *p, int32_t epoch, int64_t *ret,
                               struct why *reterr)
{
    struct kf_offset_for_leader_epoch_request_offset_for_leader_partition wanted = { p->partition, -1,
                                                                                     epoch };
    struct kf_offset_for_leader_epoch_request_offset_for_leader_topic topic = { p->topic, &wanted, 1 };
    struct kf_offset_for_leader_epoch_request request = { .replica_id = -1, .topics = &topic, .topics_n = 1 };
    const struct kf_offset_for_leader_epoch_response *r;
    OWNED_ARENA a = { 0 };
    err_t e =
        call_leader(p, "query", KF_API_OFFSET_FOR_LEADER_EPOCH, &request, &a, (const void **)&r, reterr);

    if (e)
        return e;
    if (r->topics_n != 1 || r->topics[0].partitions_n != 1)
        return explain_failure(p, "query", ERR_MALFORMED, "the response is empty", reterr);
    *ret = r->topics[0].partitions[0].end_offset;
    return check_code(p, "query", r->topics[0].partitions[0].error_code, reterr);
}
