/* replicator_recorder - adds the CloudWatch metrics of a replicator to the metric history. */
#ifndef KLAMM_CONTROLPLANE_COLLECT_REPLICATOR_RECORDER_H
#define KLAMM_CONTROLPLANE_COLLECT_REPLICATOR_RECORDER_H

#include "controlplane/metrics/history.h"
#include "controlplane/store/replicator.h"

/* `record_metrics` and `free_metrics` of fleet/tasks/driver.h. It refreshes the current minute's samples. */
void replicator_recorder_add(const struct task *t, const json_t *status, void **window,
                             struct metric_history *history, int64_t now_ms);
void replicator_recorder_free(void *window);

#endif
