/* assess_storage - the part of health_assess that covers replicas, volumes and throughput. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_ASSESS_STORAGE_H
#define KLAMM_CONTROLPLANE_HEALTH_ASSESS_STORAGE_H

#include "controlplane/health/health.h"

/* The partitions that are being read from the object store. Their followers cannot be in sync before that is
 * complete, and they have a cause of their own. */
int64_t assess_count_held(const struct health *h);
/* Requires the states of the members, `view` and `is_planned`. */
void assess_storage(struct health *h);

#endif
