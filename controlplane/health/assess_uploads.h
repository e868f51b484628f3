/* assess_uploads - the part of health_assess that covers tiered storage and restore points. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_ASSESS_UPLOADS_H
#define KLAMM_CONTROLPLANE_HEALTH_ASSESS_UPLOADS_H

#include "controlplane/health/health.h"

/* Requires the states of the members. Sets h->uploads. */
void assess_uploads(struct health *h);

#endif
