/* desired - builds the spec of a replicator (api/replicator/spec.h). The store has the sealed session of its
 * role. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_DESIRED_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_DESIRED_H

#include "api/iam/token.h"
#include "controlplane/fleet/tasks/driver.h"
#include "controlplane/store/replicator.h"

/* The difference, a day, is how long a replicator can work without klammd. */
enum { DESIRED_SESSION_MS = IAM_SESSION_MS_MAX, DESIRED_SESSION_RENEWAL_MS = 12 * 3600 * 1000 };

/* Fills the zeroed `d`. Reuses the stored session until it is due for renewal. */
void desired_build(struct desired *d, const struct role_use *u, const uint8_t seal_key[SEAL_KEY_BYTES],
                   const char *ca_pem, const struct replicator *r);

#endif
