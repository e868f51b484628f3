/* request_metrics - what request_counters count, under the names of Kafka's RequestMetrics. */
#ifndef KLAMM_BROKER_NET_REQUEST_METRICS_H
#define KLAMM_BROKER_NET_REQUEST_METRICS_H

#include "common/metrics/metrics.h"

struct request_counters;

void monitor_requests(struct metrics *m, const struct request_counters *c);

#endif
