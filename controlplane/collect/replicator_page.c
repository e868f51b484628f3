#include "controlplane/collect/replicator_page.h"

#include <string.h>

#include "common/json.h"
#include "controlplane/collect/replicator_window.h"
#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/store/replicator.h"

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

static void put_topic_count(const struct family *f, const struct replicator *r, const json_t *status,
                            struct metrics *m)
{
    if (strcmp(json_get_text_or_empty(status, "state"), "RUNNING") == 0)
        put_figure(f, status, &(struct metric_label){ "replicator", str_of(r->owner.name) }, 1, m);
}

static void put_total(const struct family *f, const struct replicator *r, const json_t *status,
                      struct metrics *m)
{
    put_figure(f, json_object_get(status, "totals"),
               &(struct metric_label){ "replicator", str_of(r->owner.name) }, 1, m);
}

static void put_groups(const struct family *f, const struct replicator *r, const json_t *status,
                       struct metrics *m)
{
    put_figure(f, json_object_get(status, "groups"),
               &(struct metric_label){ "replicator", str_of(r->owner.name) }, 1, m);
}

static void put_sides(const struct family *f, const struct replicator *r, const json_t *status,
                      struct metrics *m)
{
    static const char *const sides[][2] = { { "source", "sourceKafkaClusterAlias" },
                                            { "target", "targetKafkaClusterAlias" } };

    for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
        struct metric_label l[] = { { "replicator", str_of(r->owner.name) },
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
        struct metric_label l[] = { { "replicator", str_of(r->owner.name) },
                                    { "topic", str_of(json_get_text_or_empty(topic, "name")) } };

        put_figure(f, topic, l, ARRAY_LEN(l), m);
    }
}

static const struct family families[] = {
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
    for (const struct family *family = families; family < families + ARRAY_LEN(families); family++) {
        metrics_family(m, family->name, family->type, family->help);
        list_each(link, store_replicators(s)) {
            const struct replicator *r = list_item(link, struct replicator, node);

            family->put(family, r, tasks_find_current_status(f, r->owner.tasks[0]), m);
        }
    }
}
