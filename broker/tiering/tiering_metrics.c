/* The gauges of tiered storage. Its counters are part of a topic's traffic (broker/replica/traffic.h). */
#include "broker/tiering/tiering_internal.h"

#include "broker/net/monitoring.h"
#include "broker/server/monitor_walk.h"
#include "broker/tiering/remote_cache.h"
#include "common/clock.h"

enum gauge { COPY_BYTES, COPY_SEGMENTS, DELETE_BYTES, DELETE_SEGMENTS, REMOTE_BYTES, OBJECTS, GAUGES };

static void add_partition(struct tier_partition *t, int64_t sums[GAUGES])
{
    const struct log *l = t->p->log;
    const struct catalog *c = &t->core.catalog;
    int64_t segments;

    if (!l || !t->p->leads)
        return;
    sums[REMOTE_BYTES] += c->record_bytes;
    sums[OBJECTS] += (int64_t)(c->n - c->markers_n);
    for (size_t i = 0; i < c->n && c->v[i].end <= log_start_offset(l); i++) {
        if (tier_is_pinned(t->pins, t->pins_n, &c->v[i]))
            continue;
        sums[DELETE_BYTES] += c->v[i].record_bytes;
        sums[DELETE_SEGMENTS] += !remote_is_marker(&c->v[i]);
    }
    if (log_config(l)->remote_copy_disabled)
        return;
    sums[COPY_BYTES] += log_sum_sealed_bytes(l, tier_update_uploaded(t), &segments);
    sums[COPY_SEGMENTS] += segments;
}

static void put_gauges(const int64_t sums[GAUGES], const struct metric_label *topic, struct metrics *m)
{
    static const char *const names[GAUGES] = { "RemoteCopyLagBytes",   "RemoteCopyLagSegments",
                                               "RemoteDeleteLagBytes", "RemoteDeleteLagSegments",
                                               "RemoteLogSizeBytes",   "RemoteLogMetadataCount" };

    for (int i = 0; i < GAUGES; i++)
        monitoring_value(m, names[i], topic, topic != NULL, (double)sums[i]);
}

static void put_topics(const struct broker *b, struct metrics *m)
{
    struct monitor_walk walk = monitor_walk_resume(b, m);
    const struct topic *t;

    while ((t = monitor_next_topic(&walk))) {
        int64_t sums[GAUGES] = { 0 };
        bool leads = false;

        for (int32_t i = 0; i < t->partitions_n; i++) {
            if (!t->partitions[i] || !t->partitions[i]->tier)
                continue;
            leads |= t->partitions[i]->leads;
            add_partition(t->partitions[i]->tier, sums);
        }
        if (leads && metrics_has_room(m))
            put_gauges(sums, &(struct metric_label){ "topic", str_of(t->name) }, m);
    }
}

void tiering_topic_metrics(const struct broker *b, bool by_topic, struct metrics *m)
{
    int64_t sums[GAUGES] = { 0 };

    if (!b->tiering)
        return;
    if (metrics_step(m)) {
        list_each(node, &b->tiering->partitions)
            add_partition(list_item(node, struct tier_partition, node), sums);
        metrics_family(m, "kafka_server_BrokerTopicMetrics_Value", "untyped",
                       OF_MBEAN("server:type=BrokerTopicMetrics"));
        put_gauges(sums, NULL, m);
    }
    if (by_topic && metrics_step(m))
        put_topics(b, m);
}

static int64_t count_failing(const struct tiering *all)
{
    int64_t n = 0;

    list_each_item (t, &all->partitions, const struct tier_partition, node)
        n += tier_is_failing(t) || t->backoff[LANE_DELETE].pause_ms;
    return n;
}

static void put_requests(const struct tiering *all, struct metrics *m)
{
    static const char *const operations[OBJECT_OPERATIONS] = { "put", "get", "list", "delete" };
    struct object_store_counts counts = object_store_count(all->store);

    metrics_family(m, "klamm_remote_requests_total", "counter",
                   "Requests to the object store, including retries, by operation");
    for (int i = 0; i < OBJECT_OPERATIONS; i++)
        metrics_sample(m, &(struct metric_label){ "operation", str_of(operations[i]) }, 1,
                       (double)counts.requests[i]);
    metrics_family(m, "klamm_remote_request_failures_total", "counter",
                   "Failed requests to the object store, by operation");
    for (int i = 0; i < OBJECT_OPERATIONS; i++)
        metrics_sample(m, &(struct metric_label){ "operation", str_of(operations[i]) }, 1,
                       (double)counts.failures[i]);
}

static void put_restore_points(const struct tiering *all, struct metrics *m)
{
    int64_t age_ms = clock_wall_ms() - all->restorable_ms;

    if (all->restorable_number)
        metrics_single(m, "klamm_restore_point_age_seconds", "gauge", "Age of the newest restore point",
                       age_ms > 0 ? (double)age_ms / 1000 : 0);
    metrics_single(m, "klamm_restore_point_failures_total", "counter",
                   "Failed attempts of this broker to store a restore point",
                   (double)all->restore_failures_n);
}

void tiering_metrics(const struct broker *b, struct metrics *m)
{
    struct tiering *all = b->tiering;

    if (!all)
        return;
    metrics_single(m, "klamm_remote_failing_partitions", "gauge",
                   "Replicas whose last listing, upload, comparison or deletion has failed",
                   (double)count_failing(all));
    metrics_single(m, "klamm_remote_cache_bytes", "gauge", "Memory that holds remote records for consumers",
                   (double)remote_cache_count_bytes(all->cache));
    put_requests(all, m);
    tier_put_scrub_metrics(all, m);
    if (all->is_express)
        put_restore_points(all, m);
}
