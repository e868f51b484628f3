#include "broker/net/request_metrics.h"

#include <stdio.h>

#include "broker/net/monitoring.h"
#include "broker/net/request_counters.h"

enum { NUMBER_TEXT = 12 };

static const char *request_name(int kind)
{
    if (kind == REQUEST_FETCH_CONSUMER)
        return "FetchConsumer";
    if (kind == REQUEST_FETCH_FOLLOWER)
        return "FetchFollower";
    return kf_api((int16_t)kind) ? kf_api((int16_t)kind)->name : NULL;
}

static void put_times(struct metrics *m, const struct request_counters *c, const char *family,
                      double (*value)(const struct request_counter *r))
{
    metrics_family(m, family, "untyped",
                   OF_MBEAN("network:type=RequestMetrics, measured since open monitoring was enabled"));
    for (int i = 0; i < REQUEST_KINDS; i++) {
        const char *name = request_name(i);
        struct metric_label l = { "request", str_of(name) };

        if (name && c->of[i].timed_n)
            monitoring_value(m, "TotalTimeMs", &l, 1, value(&c->of[i]));
    }
}

static double mean_ms(const struct request_counter *r)
{
    return (double)r->time_ns / (double)r->timed_n / 1e6;
}

static double max_ms(const struct request_counter *r)
{
    return (double)r->time_ns_max / 1e6;
}

static void put_request_counts(struct metrics *m, const struct request_counters *c)
{
    char number[NUMBER_TEXT];

    for (int i = 0; i < KF_API_KEYS_MAX; i++)
        for (int v = 0; v < REQUEST_VERSIONS_MAX; v++) {
            struct metric_label l[] = { { "request", str_of(request_name(i)) },
                                        { "version", { 0 } } };

            if (!l[0].value.p || !c->of[i].by_version[v])
                continue;
            l[1].value = str_make(number, (size_t)snprintf(number, sizeof(number), "%d", v));
            monitoring_value(m, "RequestsPerSec", l, 2, (double)c->of[i].by_version[v]);
        }
}

void monitor_requests(struct metrics *m, const struct request_counters *c)
{
    metrics_family(m, "kafka_network_RequestMetrics_Count", "untyped",
                   OF_MBEAN("network:type=RequestMetrics"));
    put_request_counts(m, c);
    for (int i = 0; i < REQUEST_KINDS; i++) {
        const char *name = request_name(i);
        struct metric_label l = { "request", str_of(name) };

        if (name && c->of[i].timed_n)
            monitoring_value(m, "TotalTimeMs", &l, 1, (double)c->of[i].timed_n);
    }
    put_times(m, c, "kafka_network_RequestMetrics_Mean", mean_ms);
    put_times(m, c, "kafka_network_RequestMetrics_Max", max_ms);
}
