/* grants - the credentials and permissions in the store whose revocation must survive a restore.
 *
 *   grant                                       revoking it again
 *   an active access key                        makes the key Inactive
 *   a user                                      deletes the user and its access keys, which ends its sessions
 *   a role                                      deletes the role
 *   a SCRAM user with a particular password     deletes the user, or disassociates its secret
 *   an ACTIVE client CA                         disables the CA
 *   a VPC connection that is not rejected       rejects the connection
 *
 * Each grant has a name that is never used for another one. Resource policies keep the ARN of a user or role
 * that is deleted here; a later one of that name does not inherit them (access_drop_stale_grants). */
#ifndef KLAMM_CONTROLPLANE_FLEET_REVOCATIONS_GRANTS_H
#define KLAMM_CONTROLPLANE_FLEET_REVOCATIONS_GRANTS_H

#include "controlplane/store/store.h"

enum grant_kind {
    GRANT_ACCESS_KEY,
    GRANT_USER,
    GRANT_ROLE,
    GRANT_SCRAM_USER,
    GRANT_AUTHORITY,
    GRANT_VPC_CONNECTION
};

struct grant {
    enum grant_kind kind;
    const char *name;
    const char *id; /* of its document in the store; of a SCRAM user, the key of its entry */
    const struct cluster *cluster; /* of a SCRAM user; otherwise NULL */
};

/* Calls `visit` for each grant, in an order in which they can be revoked. The texts are valid during the
 * call, and `visit` must not change the store. */
void grants_each(struct store *s, void (*visit)(void *ctx, const struct grant *g), void *ctx);

/* Revokes a grant in the open transaction, and logs that. g->name is not used. */
void grant_revoke(struct store *s, const struct grant *g);

#endif
