/* assess_storage - the part of health_assess that covers replicas, volumes and throughput. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_ASSESS_STORAGE_H
#define KLAMM_CONTROLPLANE_HEALTH_ASSESS_STORAGE_H

#include "controlplane/health/health.h"

/* Requires the states of the members, `view` and `is_planned`. */
void assess_storage(struct health *h);

#endif
