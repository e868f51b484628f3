/* produce-record (api/agent/admin.h). The request is sent once and never retried, because a retry could
 * write the record twice. */
#include "agent/admin/parts.h"
#include "agent/admin/records_format.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/produce.h"
#include "common/base64.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/rng.h"

enum {
    PRODUCE_VERSION_MAX = 12, /* the last version that names topics */
    REPLICATION_MS = 4000,    /* below the timeout of a call, so that the broker reports the outcome */
};

/* `o` is a base64 string, or else the result is null. */
static struct slice decode_bytes(struct work *w, const json_t *o)
{
    OWNED_BUF bytes = { 0 };

    if (!json_is_string(o))
        return slice_make(NULL, 0);
    if (!base64_read(str_of(json_string_value(o)), &bytes))
        work_fail(w, "INVALID_REQUEST", "The record is not valid base64.");
    return slice_make(arena_text(&w->arena, str_make(buf_text(&bytes), bytes.n)), bytes.n);
}

static bool build_batch(struct work *w, struct slice key, int64_t now_ms, struct buf *ret)
{
    const json_t *list = json_object_get(w->with, "headers");
    size_t n = json_array_size(list);
    struct kf_record_header *headers = arena_array(&w->arena, n + 1, sizeof(*headers));
    struct kf_batch_builder b;

    for (size_t i = 0; i < n; i++) {
        headers[i].key = str_of(json_get_text_or_empty(json_array_get(list, i), "key"));
        headers[i].value = decode_bytes(w, json_object_get(json_array_get(list, i), "value"));
    }
    kf_batch_begin(&b, ret, 0, -1, 0);
    kf_batch_put(&b, now_ms, key, decode_bytes(w, json_object_get(w->with, "value")), headers, (int32_t)n);
    if (kf_batch_end(&b))
        work_fail(w, "INVALID_RECORD", "The record cannot be encoded.");
    return !w->error;
}

/* Returns NULL after a failure. */
static const struct part *choose_partition(struct work *w, const struct parts *p, struct slice key)
{
    const json_t *given = json_object_get(w->with, "partition");
    size_t i = (size_t)json_integer_value(given);

    if (i >= p->n) {
        work_fail(w, "UNKNOWN_TOPIC_OR_PARTITION", "The topic has no partition %zu.", i);
        return NULL;
    }
    if (!given && key.p) {
        i = (size_t)record_key_partition(key, (int32_t)p->n);
    } else if (!given) {
        rng_system(&i, sizeof(i));
        i %= p->n;
        for (size_t tries = 1; tries < p->n && p->v[i]->leader < 0; tries++)
            i = (i + 1) % p->n;
    }
    if (p->v[i]->leader >= 0)
        return p->v[i];
    work_fail(w, "LEADER_NOT_AVAILABLE", "Partition %d currently has no leader.", p->v[i]->index);
    return NULL;
}

static void report_unknown_outcome(struct work *w, const char *error)
{
    struct why cause = w->message;

    w->error = NULL;
    work_fail(w, error, "The record was not acknowledged, but it may have been written. %s", cause.text);
}

static void send_batch(struct work *w, const struct part *p, struct slice batch, int64_t now_ms)
{
    struct kf_produce_request_partition_produce_data data = { .index = p->index, .records = batch };
    struct kf_produce_request_topic_produce_data topic = { .name = p->topic,
                                                           .partition_data = &data,
                                                           .partition_data_n = 1 };
    const struct kf_produce_response_partition_produce_response *r;
    const struct kf_produce_response *m;
    struct kf_produce_request q;

    kf_init(&kf_produce_request_schema, &q);
    q.acks = -1;
    q.timeout_ms = REPLICATION_MS;
    q.topic_data = &topic;
    q.topic_data_n = 1;
    if (!work_call_old(w, p->leader, KF_API_PRODUCE, PRODUCE_VERSION_MAX, &q, (const void **)&m)) {
        report_unknown_outcome(w, w->error);
        return;
    }
    if (m->responses_n != 1 || m->responses[0].partition_responses_n != 1) {
        report_unknown_outcome(w, "UNKNOWN_SERVER_ERROR");
        return;
    }
    r = &m->responses[0].partition_responses[0];
    if (r->error_code == KF_ERR_REQUEST_TIMED_OUT || r->error_code == KF_ERR_NOT_LEADER_OR_FOLLOWER ||
        r->error_code == KF_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND)
        report_unknown_outcome(w, kf_error_name(r->error_code));
    else if (work_fine(w, r->error_code,
                       r->record_errors_n > 0 ? r->record_errors[0].batch_index_error_message
                                              : r->error_message))
        w->found = json_pack("{s:i, s:I, s:I}", "partition", p->index, "offset", (json_int_t)r->base_offset,
                             "timestamp",
                             (json_int_t)(r->log_append_time_ms >= 0 ? r->log_append_time_ms : now_ms));
}

void work_produce_record(struct work *w)
{
    struct slice key = decode_bytes(w, json_object_get(w->with, "key"));
    int64_t now_ms = clock_wall_ms();
    const struct part *target = NULL;
    OWNED_BUF batch = { 0 };
    struct parts p = { 0 };
    unsigned brokers;

    if (build_batch(w, key, now_ms, &batch) &&
        parts_of_topic(w, json_get_text_or_empty(w->with, "topicName"), &p) && work_learn(w, &brokers))
        target = choose_partition(w, &p, key);
    if (target && json_is_true(json_object_get(w->with, "dry")))
        w->found = json_pack("{s:i}", "partition", target->index);
    else if (target)
        send_batch(w, target, buf_slice(&batch), now_ms);
    parts_done(&p);
}
