/* scram - secrets that are associated with clusters: each is a user of SCRAM there.
 *
 * klammd computes a user's verifier once and stores it sealed (controlplane/store/scram_users.h). The
 * password stays in the secret.
 *
 * An associated secret defines a user only while its AWSCURRENT version can be read and holds a valid, unused
 * user name and a password. The user is removed when the secret is deleted or scheduled for deletion, when
 * that version's KMS key is disabled or scheduled for deletion, and when the version is replaced. The
 * association remains, so the user returns if the secret or the key is restored.
 *
 * Older releases kept such users. Those found by an upgrade remain until the secret's state next changes. */
#ifndef KLAMM_CONTROLPLANE_MSK_SCRAM_H
#define KLAMM_CONTROLPLANE_MSK_SCRAM_H

#include "controlplane/call/call.h"

void rest_associate_scram_secrets(struct call *c);
void rest_disassociate_scram_secrets(struct call *c);
void rest_list_scram_secrets(struct call *c);

/* Updates the users of every cluster after a call that may have changed a secret or a KMS key. */
void scram_follow(struct call *c);
/* The same. With `upgrading`, a user stored by an older release survives an unusable secret. */
void scram_follow_all(struct call *c, bool upgrading);
/* Called before klammd serves requests. Converts what older releases stored, purges their plaintext verifiers
 * from the database's files, and updates the users. Does nothing if the store cannot be written. */
void scram_start(struct store *s, const struct config *config);

/* Returns a new entry (scram_users.h) for the present state of a secret. `owners` is as below. */
json_t *scram_examine_secret(struct call *c, const struct cluster *cluster, const char *arn,
                             const json_t *owners);
/* Returns a new object that maps each user name in `entries` to the key of its entry. */
json_t *scram_name_owners(json_t *entries);

/* --- users, with a secret or without (users.c) --- */

enum { SCRAM_USERS_MAX = 1000, SCRAM_NAME_MAX = 256 };

/* Refuses where nobody logs in by SCRAM. */
void scram_check_cluster(struct call *c, const struct cluster *cluster);
/* Those of a cluster by their keys (controlplane/store/scram_users.h), borrowed; NULL: none. */
const json_t *scram_associated(struct call *c, const struct cluster *cluster);
/* Seals the verifiers in `all`, in place. False: refused. */
bool scram_seal(struct call *c, const struct cluster *cluster, json_t *all);
/* Takes `all` over, seals it and stores it. May refuse the call. */
void scram_keep(struct call *c, const struct cluster *cluster, json_t *all);
/* The key of a user without a secret; whether it is one. */
const char *scram_own_key(struct call *c, const char *name);
bool scram_is_own(const char *key);
/* Whether a user may be called so. */
bool scram_is_name(const char *name);
/* Returns a new entry for `key`, with versionId "", or NULL if OpenSSL fails. If that user already has this
 * name and password, the sealed verifier stays the same, because brokers and the record of revocations treat
 * a new one as a revocation of the old one. */
json_t *scram_credential_for(struct call *c, const struct cluster *cluster, const char *key, const char *name,
                             const char *password);

#endif
