/* replicator_recorder - adds the CloudWatch metrics of all replicators to the metric history. */
#ifndef KLAMM_CONTROLPLANE_COLLECT_REPLICATOR_RECORDER_H
#define KLAMM_CONTROLPLANE_COLLECT_REPLICATOR_RECORDER_H

#include "common/map.h"
#include "controlplane/fleet/replicators/replicators.h"
#include "controlplane/metrics/history.h"
#include "controlplane/store/replicator.h"

/* The pointers are kept, and the other members start zeroed. */
struct replicator_recorder {
    struct store *store;
    struct fleet *fleet;
    struct metric_history *history;
    struct map windows; /* by the replicator's id */
    int64_t step;
};

/* Call it every second. It refreshes the current minute's samples every five seconds. */
void replicator_recorder_update(struct replicator_recorder *rec, int64_t now_ms);
void replicator_recorder_done(struct replicator_recorder *rec);

/* Returns the borrowed status of `r` if its figures describe the present, and otherwise NULL. */
const json_t *replicator_find_current_status(struct fleet *f, const struct replicator *r);

#endif
