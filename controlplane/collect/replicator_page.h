/* replicator_page - the replicators' metrics for Prometheus (docs/reference/metrics.md). A value that is
 * unknown or stale has no sample. */
#ifndef KLAMM_CONTROLPLANE_COLLECT_REPLICATOR_PAGE_H
#define KLAMM_CONTROLPLANE_COLLECT_REPLICATOR_PAGE_H

#include "common/metrics/metrics.h"

struct fleet;
struct store;

void replicator_page_put(struct store *s, struct fleet *f, struct metrics *m);

#endif
