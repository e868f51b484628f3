/* topic-usage and describe-topic (api/agent/admin.h): sizes, offsets and effective configuration.
 *
 * A broker that does not respond makes its figures unknown (null). It does not fail the request. */
#include <stdlib.h>

#include "agent/admin/parts.h"
#include "api/agent/admin.h"
#include "api/kafka/msg/describe_configs.h"
#include "api/kafka/msg/describe_log_dirs.h"
#include "api/kafka/msg/metadata.h"
#include "api/kafka/size_lookup.h"
#include "common/json.h"

enum { RESOURCE_TOPIC = 2 };

typedef struct kf_metadata_response_metadata_response_topic topic_metadata;

/* Of one partition; part->member points to it. -1 is unknown. */
struct usage {
    int64_t start, end, leader_bytes, remote_bytes, total_bytes, replica_bytes;
    int32_t replicas, replicas_measured;
};

struct survey {
    struct work *work;
    const struct kf_metadata_response *metadata;
    struct parts parts;
};

static struct usage *find_usage(struct survey *s, struct str topic, int32_t index)
{
    const struct part *p = parts_find(s->work, &s->parts, topic, index);

    return p ? (struct usage *)(uintptr_t)p->member : NULL;
}

static void add_partitions(struct survey *s, const topic_metadata *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct part *p = parts_get(s->work, &s->parts, t->name, t->partitions[i].partition_index);
        struct usage *u = arena_new(&s->work->arena, struct usage);

        *u = (struct usage){ -1, -1, -1, -1, -1, 0, t->partitions[i].replica_nodes_n, 0 };
        p->leader = t->partitions[i].leader_id;
        p->member = u;
    }
}

static void add_sizes(struct survey *s, int32_t broker,
                      const struct kf_describe_log_dirs_response_describe_log_dirs_topic *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct part *p = parts_find(s->work, &s->parts, t->name, t->partitions[i].partition_index);
        struct usage *u = p ? (struct usage *)(uintptr_t)p->member : NULL;
        int64_t bytes = t->partitions[i].partition_size;

        if (!u || t->partitions[i].is_future_key || bytes < 0 ||
            __builtin_add_overflow(u->replica_bytes, bytes, &u->replica_bytes))
            continue;
        u->replicas_measured++;
        if (p->leader == broker)
            u->leader_bytes = bytes;
    }
}

static void measure_sizes(struct survey *s, unsigned brokers)
{
    struct work *w = s->work;
    const struct kf_describe_log_dirs_response *m;
    struct kf_describe_log_dirs_request q = { .topics_n = s->metadata->topics_n };

    q.topics = arena_array(&w->arena, (size_t)q.topics_n + 1, sizeof(*q.topics));
    for (int32_t i = 0; i < q.topics_n; i++) {
        const topic_metadata *t = &s->metadata->topics[i];
        int32_t *indexes = arena_array(&w->arena, (size_t)t->partitions_n + 1, sizeof(*indexes));

        for (int32_t k = 0; k < t->partitions_n; k++)
            indexes[k] = t->partitions[k].partition_index;
        q.topics[i].topic = t->name;
        q.topics[i].partitions = indexes;
        q.topics[i].partitions_n = t->partitions_n;
    }
    for (unsigned b = 1; b <= brokers; b++) {
        int32_t id = w->cluster->nodes[b].id;

        if (work_call(w, id, KF_API_DESCRIBE_LOG_DIRS, &q, (const void **)&m)) {
            for (int32_t d = 0; d < m->results_n; d++)
                for (int32_t t = 0; t < m->results[d].topics_n; t++)
                    add_sizes(s, id, &m->results[d].topics[t]);
            continue;
        }
        w->error = NULL;
        for (size_t i = 0; i < s->parts.n; i++) /* do not wait for this broker again */
            if (s->parts.v[i]->leader == id)
                s->parts.v[i]->leader = -1;
    }
}

static bool measure_topics(struct survey *s)
{
    struct work *w = s->work;
    int64_t *start, *end, *remote, *total;
    unsigned brokers;

    if (!work_learn(w, &brokers))
        return false;
    for (int32_t i = 0; i < s->metadata->topics_n; i++)
        add_partitions(s, &s->metadata->topics[i]);
    if (!s->parts.n)
        return true;
    parts_sort(&s->parts);
    measure_sizes(s, brokers);
    start = arena_array(&w->arena, s->parts.n, sizeof(*start));
    end = arena_array(&w->arena, s->parts.n, sizeof(*end));
    remote = arena_array(&w->arena, s->parts.n, sizeof(*remote));
    total = arena_array(&w->arena, s->parts.n, sizeof(*total));
    (void)parts_offsets(w, &s->parts, PARTS_EARLIEST, start);
    (void)parts_offsets(w, &s->parts, PARTS_LATEST, end);
    (void)parts_offsets(w, &s->parts, KF_LOOKUP_REMOTE_BYTES, remote);
    (void)parts_offsets(w, &s->parts, KF_LOOKUP_TOTAL_BYTES, total);
    w->error = NULL;
    for (size_t i = 0; i < s->parts.n; i++) {
        struct usage *u = (struct usage *)(uintptr_t)s->parts.v[i]->member;

        u->start = start[i];
        u->end = end[i];
        u->remote_bytes = remote[i];
        u->total_bytes = total[i];
    }
    return true;
}

static json_t *encode_known(int64_t n)
{
    return n < 0 ? json_null() : json_integer(n);
}

/* A sum with an unknown part is unknown. */
static void add_known(int64_t *sum, int64_t n)
{
    if (*sum < 0 || n < 0 || __builtin_add_overflow(*sum, n, sum))
        *sum = -1;
}

static json_t *encode_totals(struct survey *s, const topic_metadata *t)
{
    int64_t bytes = 0, replica_bytes = 0, remote_bytes = 0, total_bytes = 0, offsets = 0, ends = 0;

    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct usage *u = find_usage(s, t->name, t->partitions[i].partition_index);

        add_known(&bytes, u->leader_bytes);
        add_known(&replica_bytes, u->replicas_measured < u->replicas ? -1 : u->replica_bytes);
        add_known(&remote_bytes, u->remote_bytes);
        add_known(&total_bytes, u->total_bytes);
        add_known(&offsets, u->start < 0 || u->end < 0 ? -1 : u->end - u->start);
        add_known(&ends, u->end);
    }
    return json_pack("{s:o, s:i, s:o, s:o, s:o, s:o, s:o, s:o}", "topicName", work_json(t->name),
                     "partitionCount", t->partitions_n, "sizeBytes", encode_known(bytes),
                     "replicatedSizeBytes", encode_known(replica_bytes), "remoteSizeBytes",
                     encode_known(remote_bytes), "totalSizeBytes", encode_known(total_bytes), "offsetCount",
                     encode_known(offsets), "endOffsetSum", encode_known(ends));
}

void work_list_topic_usage(struct work *w)
{
    const json_t *names = json_object_get(w->with, "topics");
    struct survey s = { .work = w };
    int32_t n = (int32_t)json_array_size(names);
    struct str *wanted = arena_array(&w->arena, (size_t)n + 1, sizeof(*wanted));
    json_t *topics = json_array();

    w->found = json_pack("{s:o}", "topics", topics);
    for (int32_t i = 0; i < n; i++)
        wanted[i] = str_of(json_string_value(json_array_get(names, (size_t)i)));
    if (work_fetch_metadata(w, WORK_OWN, wanted, n, &s.metadata) && measure_topics(&s))
        for (int32_t i = 0; i < s.metadata->topics_n; i++)
            if (!s.metadata->topics[i].error_code)
                json_array_append_new(topics, encode_totals(&s, &s.metadata->topics[i]));
    parts_done(&s.parts);
}

/* The names of Kafka's ConfigEntry.ConfigSource. */
static const char *name_source(int8_t source)
{
    static const char *const names[] = { "UNKNOWN", "DYNAMIC_TOPIC_CONFIG", "DYNAMIC_BROKER_CONFIG",
                                         "DYNAMIC_DEFAULT_BROKER_CONFIG", "STATIC_BROKER_CONFIG",
                                         "DEFAULT_CONFIG" };

    return names[source > 0 && (size_t)source < ARRAY_LEN(names) ? source : 0];
}

typedef struct kf_describe_configs_response_describe_configs_resource_result config_entry;

static int compare_configs(const void *a, const void *b)
{
    return str_cmp(((const config_entry *)a)->name, ((const config_entry *)b)->name);
}

static json_t *encode_config(const config_entry *e)
{
    json_t *o = json_pack("{s:o, s:o, s:s}", "name", work_json(e->name), "value",
                          e->value.p && !e->is_sensitive ? work_json(e->value) : json_null(), "source",
                          name_source(e->config_source));

    if (e->synonyms_n > 0 && !str_eq(e->synonyms[0].name, e->name))
        json_object_set_new(o, "brokerProperty", work_json(e->synonyms[0].name));
    return o;
}

/* Returns NULL after a failure. */
static json_t *describe_configs(struct work *w, const char *topic)
{
    struct kf_describe_configs_request_describe_configs_resource resource = {
        .resource_type = RESOURCE_TOPIC, .resource_name = str_of(topic), .configuration_keys_n = -1
    };
    struct kf_describe_configs_request q = { .resources = &resource, .resources_n = 1,
                                             .include_synonyms = true };
    const struct kf_describe_configs_response *m;
    json_t *configs;

    if (!work_call(w, WORK_OWN, KF_API_DESCRIBE_CONFIGS, &q, (const void **)&m))
        return NULL;
    if (m->results_n != 1)
        work_fail(w, "UNKNOWN_SERVER_ERROR", "unexpected response from the broker: expected one resource");
    if (w->error || !work_fine(w, m->results[0].error_code, m->results[0].error_message))
        return NULL;
    configs = json_array();
    if (m->results[0].configs_n > 0)
        qsort(m->results[0].configs, (size_t)m->results[0].configs_n, sizeof(config_entry), compare_configs);
    for (int32_t i = 0; i < m->results[0].configs_n; i++)
        json_array_append_new(configs, encode_config(&m->results[0].configs[i]));
    return configs;
}

static void put_partitions(const struct survey *s, json_t *to)
{
    size_t first = (size_t)json_integer_value(json_object_get(s->work->with, "firstPartition"));
    size_t end = first + (size_t)json_integer_value(json_object_get(s->work->with, "max"));
    json_t *list = json_array();

    for (size_t i = first; i < end && i < s->parts.n; i++) {
        const struct usage *u = s->parts.v[i]->member;

        json_array_append_new(
            list, json_pack("{s:i, s:o, s:o, s:o, s:o, s:o}", "partition", s->parts.v[i]->index,
                            "startOffset", encode_known(u->start), "endOffset", encode_known(u->end),
                            "sizeBytes", encode_known(u->leader_bytes), "remoteSizeBytes",
                            encode_known(u->remote_bytes), "totalSizeBytes", encode_known(u->total_bytes)));
    }
    json_object_set_new(to, "partitions", list);
    if (end < s->parts.n)
        json_object_set_new(to, "nextPartition", json_integer(s->parts.v[end]->index));
}

void work_describe_topic(struct work *w)
{
    const char *topic = json_get_text_or_empty(w->with, "topicName");
    struct survey s = { .work = w };
    json_t *configs = parts_ask_topic(w, WORK_OWN, topic, &s.metadata) ? describe_configs(w, topic) : NULL;

    if (configs && measure_topics(&s)) {
        w->found = encode_totals(&s, &s.metadata->topics[0]);
        json_object_set_new(w->found, "topicId",
                            json_string(uuid_print(&s.metadata->topics[0].topic_id).text));
        put_partitions(&s, w->found);
        json_object_set(w->found, "configs", configs);
    }
    json_decref(configs);
    parts_done(&s.parts);
}
