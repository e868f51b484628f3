#include "controlplane/collect/replicator_page.h"

#include <string.h>

#include "common/json.h"
#include "controlplane/collect/replicator_recorder.h"
#include "controlplane/collect/replicator_window.h"

struct family {
    const char *name, *type;
    void (*put)(const struct family *f, const struct replicator *r, const json_t *status, struct metrics *m);
    const char *key; /* of the figure in the status */
    const char *help;
};

static void put_figure(const struct family *f, const json_t *o, const struct metric_label *labels, unsigned n,
                       struct metrics *m)
{
    double value = replicator_read_figure(o, f->key);

    if (value >= 0)
        metrics_sample(m, labels, n, strstr(f->name, "_seconds") ? value / 1000 : value);
}

static void put_state(const struct family *f, const struct replicator *r, const json_t *status,
                      struct metrics *m)
{
    struct metric_label l[] = { { "replicator", str_of(r->name) },
                                { "state", str_of(store_replicator_state_name(r->state)) } };

    (void)f;
    (void)status;
    metrics_sample(m, l, ARRAY_LEN(l), 1);
}

static void put_reporting(const struct family *f, const struct replicator *r, const json_t *status,
                          struct metrics *m)
{
    (void)f;
    if (r->state != REPLICATOR_DELETING && r->state != REPLICATOR_FAILED)
        metrics_sample(m, &(struct metric_label){ "replicator", str_of(r->name) }, 1, status != NULL);
}

/* The state's code can be a problem that only klammd knows of, such as an unreadable secret. */
static void put_problems(const struct family *f, const struct replicator *r, const json_t *status,
                         struct metrics *m)
{
    const json_t *problems = json_object_get(status, f->key);
    json_t *counts = json_object(), *count;
    const char *code;

    for (size_t i = 0; i < json_array_size(problems); i++) {
        code = json_get_text_or_empty(json_array_get(problems, i), "code");
        count = json_object_get(counts, code);
        json_object_set_new(counts, code, json_integer(json_integer_value(count) + 1));
    }
    if (r->state_code && !json_object_get(counts, r->state_code))
        json_object_set_new(counts, r->state_code, json_integer(1));
    json_object_foreach (counts, code, count) {
        struct metric_label l[] = { { "replicator", str_of(r->name) }, { "code", str_of(code) } };

        metrics_sample(m, l, ARRAY_LEN(l), json_number_value(count));
    }
    json_decref(counts);
}

static void put_topic_count(const struct family *f, const struct replicator *r, const json_t *status,
                            struct metrics *m)
{
    if (strcmp(json_get_text_or_empty(status, "state"), "RUNNING") == 0)
        put_figure(f, status, &(struct metric_label){ "replicator", str_of(r->name) }, 1, m);
}

static void put_total(const struct family *f, const struct replicator *r, const json_t *status,
                      struct metrics *m)
{
    put_figure(f, json_object_get(status, "totals"), &(struct metric_label){ "replicator", str_of(r->name) },
               1, m);
}

static void put_groups(const struct family *f, const struct replicator *r, const json_t *status,
                       struct metrics *m)
{
    put_figure(f, json_object_get(status, "groups"), &(struct metric_label){ "replicator", str_of(r->name) },
               1, m);
}

static void put_sides(const struct family *f, const struct replicator *r, const json_t *status,
                      struct metrics *m)
{
    static const char *const sides[][2] = { { "source", "sourceKafkaClusterAlias" },
                                            { "target", "targetKafkaClusterAlias" } };

    for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
        struct metric_label l[] = { { "replicator", str_of(r->name) },
                                    { "side", str_of(sides[i][0]) },
                                    { "cluster_alias",
                                      str_of(json_get_text_or_empty(r->flow, sides[i][1])) } };

        put_figure(f, json_object_get(status, sides[i][0]), l, ARRAY_LEN(l), m);
    }
}

static void put_topics(const struct family *f, const struct replicator *r, const json_t *status,
                       struct metrics *m)
{
    const json_t *topics = json_object_get(status, "topics");

    for (size_t i = 0; i < json_array_size(topics) && metrics_has_room(m); i++) {
        const json_t *topic = json_array_get(topics, i);
        struct metric_label l[] = { { "replicator", str_of(r->name) },
                                    { "topic", str_of(json_get_text_or_empty(topic, "name")) } };

        put_figure(f, topic, l, ARRAY_LEN(l), m);
    }
}

static const struct family families[] = {
    { "klamm_replicator_state", "gauge", put_state, NULL,
      "Current state of each replicator, given by the state label. The value is always 1." },
    { "klamm_replicator_reporting", "gauge", put_reporting, NULL,
      "Whether klammd has a current status from the replicator's process." },
    { "klamm_replicator_problems", "gauge", put_problems, "problems",
      "Number of current problems, by code." },
    { "klamm_replicator_message_lag", "gauge", put_total, "messageLag",
      "Source offsets that are readable but not yet committed at the target." },
    { "klamm_replicator_latency_seconds", "gauge", put_total, "latencyMs",
      "Longest time from a record's timestamp to its commit at the target, within the last minute." },
    { "klamm_replicator_records_total", "counter", put_total, "records", "Records copied." },
    { "klamm_replicator_written_bytes_total", "counter", put_total, "bytes", "Bytes written to the target." },
    { "klamm_replicator_read_bytes_total", "counter", put_total, "bytesIn", "Bytes read from the source." },
    { "klamm_replicator_loop_records_total", "counter", put_total, "loopRecords",
      "Records that were not copied because they came from the target." },
    { "klamm_replicator_failures_total", "counter", put_total, "failures", "Failed attempts to copy." },
    { "klamm_replicator_topics", "gauge", put_topic_count, "topicCount", "Number of replicated topics." },
    { "klamm_replicator_consumer_groups", "gauge", put_groups, "count",
      "Number of consumer groups whose offsets are synchronized." },
    { "klamm_replicator_group_sync_failures_total", "counter", put_groups, "syncFailures",
      "Failed attempts to synchronize the offsets of a consumer group." },
    { "klamm_replicator_cluster_reachable", "gauge", put_sides, "reachable",
      "Whether the replicator can reach the cluster, by side and cluster_alias." },
    { "klamm_replicator_auth_errors_total", "counter", put_sides, "authErrors",
      "Failed logins, by side and cluster_alias." },
    { "klamm_replicator_throttle_seconds_total", "counter", put_sides, "throttleMs",
      "Time for which the cluster has throttled the replicator, by side and cluster_alias." },
    { "klamm_replicator_topic_message_lag", "gauge", put_topics, "messageLag", "Lag of each source topic." },
    { "klamm_replicator_topic_latency_seconds", "gauge", put_topics, "latencyMs",
      "Latency of each source topic." },
    { "klamm_replicator_topic_written_bytes_total", "counter", put_topics, "bytes",
      "Bytes of each source topic that were written to the target." },
};

void replicator_page_put(struct store *s, struct fleet *f, struct metrics *m)
{
    if (list_empty(store_replicators(s)))
        return;
    for (const struct family *family = families; family < families + ARRAY_LEN(families); family++) {
        metrics_family(m, family->name, family->type, family->help);
        list_each(link, store_replicators(s)) {
            const struct replicator *r = list_item(link, struct replicator, node);

            family->put(family, r, replicator_find_current_status(f, r), m);
        }
    }
}
