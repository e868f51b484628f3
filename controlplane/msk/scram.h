/* scram - secrets that are associated with clusters: each is a user of SCRAM there.
 *
 * What brokers need of a user is computed once (controlplane/fleet/security/admission.h keeps it); the
 * password stays in the secret. */
#ifndef KLAMM_CONTROLPLANE_MSK_SCRAM_H
#define KLAMM_CONTROLPLANE_MSK_SCRAM_H

#include "controlplane/call/call.h"

void rest_associate_scram_secrets(struct call *c);
void rest_disassociate_scram_secrets(struct call *c);
void rest_list_scram_secrets(struct call *c);

/* After a call that may have changed a secret: clusters that it is associated with take its new
 * value. One that is no user any more leaves the old one in force, and the log says so. */
void scram_follow(struct call *c);

/* --- users, with a secret or without (users.c) --- */

enum { SCRAM_USERS_MAX = 1000, SCRAM_NAME_MAX = 256 };

/* Refuses where nobody logs in by SCRAM. */
void scram_check_cluster(struct call *c, const struct cluster *cluster);
/* Those of a cluster by their keys (controlplane/fleet/security/admission.h), borrowed; NULL: none. */
const json_t *scram_associated(struct call *c, const struct cluster *cluster);
/* `all` is taken over, and stored. */
void scram_keep(struct call *c, const struct cluster *cluster, json_t *all);
/* The key of a user without a secret; whether it is one. */
const char *scram_own_key(struct call *c, const char *name);
bool scram_is_own(const char *key);
/* Whether a user may be called so. */
bool scram_is_name(const char *name);
/* What a broker needs to know of a user, a new object; NULL: OpenSSL has no memory. */
json_t *scram_credential(const char *name, const char *password, const char *version);

#endif
