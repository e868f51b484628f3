/* desired - builds what the agent of a replicator's node receives (api/agent/replicators.h).
 *
 * The result contains secrets, so it is kept in memory only. The store has its keyed digest, by which a
 * restarted klammd recognizes an unchanged spec, and the sealed session of the role. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_DESIRED_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_DESIRED_H

#include "api/iam/token.h"
#include "controlplane/fleet/replicators/role.h"
#include "controlplane/fleet/replicators/trouble.h"
#include "controlplane/store/replicator.h"
#include "controlplane/store/seal.h"

/* The difference, a day, is how long a replicator can work without klammd. */
enum { DESIRED_SESSION_MS = IAM_SESSION_MS_MAX, DESIRED_SESSION_RENEWAL_MS = 12 * 3600 * 1000 };

/* The zero struct is empty. */
struct desired {
    json_t *spec;    /* without `generation` and `revision`; NULL: it cannot be built */
    char *routes;    /* may be NULL */
    json_t *stored;  /* {digest, session}: the member `desired` of the replicator's `fleet` for this spec */
    struct trouble trouble; /* why there is no spec */
};

/* Replaces the content of `d`. Reuses the stored session until it is due for renewal. Does not change `r`. */
void desired_build(struct desired *d, const struct role_use *u, const uint8_t seal_key[SEAL_KEY_BYTES],
                   const char *ca_pem, const struct replicator *r);
void desired_done(struct desired *d);

/* Returns a new item of the answer to a poll. `d` must have a spec. */
json_t *desired_encode(const struct desired *d, const struct replicator *r);

#endif
