/* The gauges of tiered storage. Its counters are part of a topic's traffic (broker/replica/traffic.h). */
#include "broker/server/tiering_internal.h"

#include "broker/net/monitoring.h"
#include "broker/server/remote_cache.h"
#include "common/clock.h"

struct totals {
    int64_t lag_bytes, lag_segments, remote_bytes, objects_n, failing_n;
};

static void add_partition(struct tier_partition *t, struct totals *sum)
{
    const struct log *l = t->p->log;
    bool is_failing = false;
    int64_t uploaded, segments;

    for (int i = 0; i < TIER_LANES; i++)
        is_failing |= t->backoff[i].pause_ms > 0;
    sum->failing_n += is_failing;
    if (!l || !t->p->leads)
        return;
    sum->remote_bytes += t->core.catalog.record_bytes;
    sum->objects_n += (int64_t)(t->core.catalog.n - t->core.catalog.markers_n);
    if (log_config(l)->remote_copy_disabled)
        return;
    uploaded = tier_update_uploaded(t);
    sum->lag_bytes += log_sum_sealed_bytes(l, uploaded, &segments);
    sum->lag_segments += segments;
}

static void put_requests(const struct tiering *all, struct metrics *m)
{
    static const char *const operations[OBJECT_OPERATIONS] = { "put", "get", "list", "delete" };
    struct object_store_counts counts = object_store_count(all->store);

    metrics_family(m, "klamm_remote_requests_total", "counter", "Requests to the object store, with retries");
    for (int i = 0; i < OBJECT_OPERATIONS; i++)
        metrics_sample(m, &(struct metric_label){ "operation", str_of(operations[i]) }, 1,
                       (double)counts.requests[i]);
    metrics_family(m, "klamm_remote_request_failures_total", "counter",
                   "Failed requests to the object store");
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
                   "Failed attempts of this broker to store a restore point", (double)all->restore_failures_n);
}

void tiering_metrics(const struct broker *b, struct metrics *m)
{
    struct tiering *all = b->tiering;
    struct totals sum = { 0 };

    if (!all)
        return;
    list_each(node, &all->partitions)
        add_partition(list_item(node, struct tier_partition, node), &sum);
    metrics_family(m, "kafka_server_BrokerTopicMetrics_Value", "untyped",
                   OF_MBEAN("server:type=BrokerTopicMetrics"));
    monitoring_value(m, "RemoteCopyLagBytes", NULL, 0, (double)sum.lag_bytes);
    monitoring_value(m, "RemoteCopyLagSegments", NULL, 0, (double)sum.lag_segments);
    monitoring_value(m, "RemoteLogSizeBytes", NULL, 0, (double)sum.remote_bytes);
    monitoring_value(m, "RemoteLogMetadataCount", NULL, 0, (double)sum.objects_n);
    metrics_single(m, "klamm_remote_failing_partitions", "gauge",
                   "Replicas whose last listing, upload or deletion has failed", (double)sum.failing_n);
    metrics_single(m, "klamm_remote_cache_bytes", "gauge", "Memory that holds remote records for consumers",
                   (double)remote_cache_count_bytes(all->cache));
    put_requests(all, m);
    if (all->is_express)
        put_restore_points(all, m);
}
