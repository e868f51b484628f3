/* health_metrics - the health of all clusters as Prometheus metrics. An unknown count has no sample. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_HEALTH_METRICS_H
#define KLAMM_CONTROLPLANE_HEALTH_HEALTH_METRICS_H

#include "common/metrics/metrics.h"
#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

void health_put_metrics(struct store *s, const struct config *config, struct metrics *m);

#endif
