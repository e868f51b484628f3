/* The operations check-stop and restore-leaders, which node maintenance uses. */
#include "agent/admin/stop_impact.h"
#include "agent/admin/work.h"
#include "api/config/config_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/describe_configs.h"
#include "api/kafka/msg/describe_quorum.h"
#include "api/kafka/msg/elect_leaders.h"

typedef struct kf_describe_quorum_response_partition_data quorum;
typedef struct kf_describe_quorum_response_replica_state quorum_replica;
typedef struct kf_describe_configs_response_describe_configs_result topic_configs;

enum {
    CURRENT_WITHIN_MS = 3000, /* a healthy replica fetches at least twice a second */
    CONTROLLER_MS = 4000,
    TOPICS_PER_REQUEST = 1000,
    ELECTIONS_PER_REQUEST = 1000,
    TOPIC_RESOURCE = 2,
};

static bool describe_quorum(struct work *w, const quorum **ret)
{
    struct kf_describe_quorum_request_partition_data partition = { 0 };
    struct kf_describe_quorum_request_topic_data topic = { 0 };
    const struct kf_describe_quorum_response *m;
    struct kf_describe_quorum_request q;

    kf_init(&kf_describe_quorum_request_schema, &q);
    topic.topic_name = str_of("__cluster_metadata");
    topic.partitions = &partition;
    topic.partitions_n = 1;
    q.topics = &topic;
    q.topics_n = 1;
    if (!work_call(w, WORK_OWN, KF_API_DESCRIBE_QUORUM, &q, (const void **)&m) ||
        !work_fine(w, m->error_code, m->error_message))
        return false;
    if (m->topics_n != 1 || m->topics[0].partitions_n != 1) {
        work_fail(w, "UNKNOWN_SERVER_ERROR", "the controller did not describe the metadata quorum");
        return false;
    }
    *ret = m->topics[0].partitions;
    return work_fine(w, (*ret)->error_code, (*ret)->error_message);
}

/* The IDs of the replicas that have recently had the whole metadata log. The leader's own timestamp is the
 * current time by its clock. */
static json_t *list_current(const quorum *q, const quorum_replica *replicas, int32_t n)
{
    json_t *ids = json_array();
    int64_t now_ms = INT64_MAX;

    for (int32_t i = 0; i < q->current_voters_n; i++)
        if (q->current_voters[i].replica_id == q->leader_id && q->current_voters[i].last_fetch_timestamp > 0)
            now_ms = q->current_voters[i].last_fetch_timestamp;
    for (int32_t i = 0; i < n; i++)
        if (replicas[i].last_caught_up_timestamp >= now_ms - CURRENT_WITHIN_MS)
            json_array_append_new(ids, json_integer(replicas[i].replica_id));
    return ids;
}

static bool fetch_metadata(struct work *w, const struct kf_metadata_response **ret)
{
    if (!work_fetch_metadata(w, WORK_OWN, NULL, -1, ret)) /* all topics, including the internal ones */
        return false;
    for (int32_t i = 0; i < (*ret)->topics_n; i++)
        if (!work_fine(w, (*ret)->topics[i].error_code, str_of("")))
            return false;
    return true;
}

static bool parse_min_isr(struct work *w, const topic_configs *r, struct str topic, int32_t *ret)
{
    int64_t value;

    if (r->error_code == KF_ERR_UNKNOWN_TOPIC_OR_PARTITION) { /* deleted since the Metadata request */
        *ret = 1;
        return true;
    }
    if (!work_fine(w, r->error_code, r->error_message))
        return false;
    if (!str_eq(r->resource_name, topic) || r->configs_n != 1 || !r->configs[0].value.p ||
        !config_parse_int64(arena_text(&w->arena, r->configs[0].value), &value) || value < 1 ||
        value > INT32_MAX)
        return work_fail(w, "UNKNOWN_SERVER_ERROR", "min.insync.replicas of topic %.*s is unknown",
                         STR_ARG(topic));
    *ret = (int32_t)value;
    return true;
}

static bool fetch_min_isr(struct work *w, const stop_topic *topics, int32_t n, int32_t *ret)
{
    struct str key = str_of("min.insync.replicas");
    const struct kf_describe_configs_response *m;
    struct kf_describe_configs_request q;

    kf_init(&kf_describe_configs_request_schema, &q);
    KF_ALLOC_ARRAY(&w->arena, q.resources, n);
    for (int32_t i = 0; i < n; i++)
        q.resources[i] = (struct kf_describe_configs_request_describe_configs_resource){
            .resource_type = TOPIC_RESOURCE,
            .resource_name = topics[i].name,
            .configuration_keys = &key,
            .configuration_keys_n = 1,
        };
    if (!work_call(w, WORK_OWN, KF_API_DESCRIBE_CONFIGS, &q, (const void **)&m))
        return false;
    if (m->results_n != n)
        return work_fail(w, "UNKNOWN_SERVER_ERROR", "the broker did not describe every topic");
    for (int32_t i = 0; i < n; i++)
        if (!parse_min_isr(w, &m->results[i], topics[i].name, &ret[i]))
            return false;
    return true;
}

static void assess(struct work *w, const quorum *q, const json_t *current)
{
    int32_t own = (int32_t)json_integer_value(json_object_get(w->with, "broker")), *min_isr;
    const struct kf_metadata_response *m;

    if (!stop_impact_lists(current, own)) {
        work_fail(w, "BROKER_NOT_AVAILABLE", "the metadata of broker %d is not up to date", own);
        return;
    }
    if (!fetch_metadata(w, &m))
        return;
    min_isr = arena_array(&w->arena, (size_t)m->topics_n + 1, sizeof(*min_isr));
    for (int32_t at = 0; at < m->topics_n; at += TOPICS_PER_REQUEST) {
        int32_t left = m->topics_n - at;

        if (!fetch_min_isr(w, m->topics + at, left < TOPICS_PER_REQUEST ? left : TOPICS_PER_REQUEST,
                           min_isr + at))
            return;
    }
    w->found = stop_impact_compute(w->with, m, min_isr, current);
    json_object_set_new(w->found, "voters", json_integer(q->current_voters_n));
    json_object_set_new(w->found, "currentVoters", list_current(q, q->current_voters, q->current_voters_n));
}

/* The active controller answers DescribeQuorum, which shows whether this broker's metadata can be trusted. */
void work_check_stop(struct work *w)
{
    const quorum *q;
    json_t *current;

    if (!describe_quorum(w, &q))
        return;
    current = list_current(q, q->observers, q->observers_n);
    assess(w, q, current);
    json_decref(current);
}

static bool elect_preferred(struct work *w, const struct kf_metadata_response *m)
{
    const json_t *brokers = json_object_get(w->with, "brokers");
    int32_t *indexes = arena_array(&w->arena, ELECTIONS_PER_REQUEST, sizeof(*indexes)), n = 0;
    const struct kf_elect_leaders_response *response;
    struct kf_elect_leaders_request q;

    kf_init(&kf_elect_leaders_request_schema, &q);
    q.timeout_ms = CONTROLLER_MS;
    q.topic_partitions = arena_array(&w->arena, ELECTIONS_PER_REQUEST, sizeof(*q.topic_partitions));
    q.topic_partitions_n = 0;
    for (int32_t i = 0; i < m->topics_n; i++) {
        const stop_topic *t = &m->topics[i];
        int32_t first = n;

        for (int32_t k = 0; k < t->partitions_n && n < ELECTIONS_PER_REQUEST; k++)
            if (stop_impact_is_displaced(&t->partitions[k], brokers))
                indexes[n++] = t->partitions[k].partition_index;
        if (n > first)
            q.topic_partitions[q.topic_partitions_n++] = (struct kf_elect_leaders_request_topic_partitions){
                .topic = t->name, .partitions = indexes + first, .partitions_n = n - first
            };
    }
    return !n || (work_call(w, WORK_OWN, KF_API_ELECT_LEADERS, &q, (const void **)&response) &&
                  work_fine(w, response->error_code, str_of("")));
}

/* Elections that failed or did not fit into the request count as `displaced`, and klammd asks again. */
void work_restore_leaders(struct work *w)
{
    const struct kf_metadata_response *m;

    if (fetch_metadata(w, &m) && elect_preferred(w, m))
        work_check_stop(w);
}
