/* checks - assesses a cluster of the store: health_assess, and then the checks of other modules.
 *
 * To add a check, write `void health_check_TOPIC(struct health *h, struct store *s, const struct config *)`
 * in check_TOPIC.c, declare it here, and call it in checks.c. A check calls health_add. It runs every second
 * and for each request, so it must not perform I/O. It may use an agent's report only if the member's
 * liveness is LIVENESS_CURRENT. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_CHECKS_H
#define KLAMM_CONTROLPLANE_HEALTH_CHECKS_H

#include "controlplane/config/config.h"
#include "controlplane/health/health.h"

/* The caller releases `ret` with health_done, before the store changes. */
void health_of_cluster(struct store *s, const struct config *config, const struct cluster *c,
                       struct health *ret);

void health_check_encryption(struct health *h, struct store *s, const struct config *config);

#endif
