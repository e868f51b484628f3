/* scram_users - the SCRAM users of a cluster, as the store keeps them.
 *
 * They are one resource, "scram/" followed by the cluster's UUID. It maps the ARN of a secret, or "user:"
 * followed by a user name, to an entry:
 *
 *   name, iterations   absent if the secret does not define a user at present
 *   versionId          the version of the secret that the user comes from; "" if none
 *   source             identifies the state of the secret when it was last examined; absent: versionId
 *   sealed             salt, storedKey and serverKey, sealed (seal.h) for this cluster, entry and name
 *   problem            why the secret cannot be used; absent if it can, or if it has no value yet
 *
 * An entry with both `name` and `problem` is a user that an older release kept although its secret had
 * become unusable (controlplane/msk/scram.h). Older releases stored the three sealed members in plaintext.
 * Such entries can still be read, and scram_users_seal converts them. */
#ifndef KLAMM_CONTROLPLANE_STORE_SCRAM_USERS_H
#define KLAMM_CONTROLPLANE_STORE_SCRAM_USERS_H

#include "controlplane/store/store.h"

/* Returns the entries of a cluster, borrowed, or NULL if it never had any. */
json_t *scram_users_stored(struct store *s, const struct cluster *c);

/* Seals every plaintext verifier in `entries`, in place. Fails as seal_key does, and then changes nothing. */
err_t scram_users_seal(const char *data_dir, const struct cluster *c, json_t *entries, struct why *reterr);

/* Returns a new object {name, iterations, versionId, salt, storedKey, serverKey} for the entry under `key`,
 * or NULL if there is no such user or its verifier cannot be unsealed. */
json_t *scram_users_open_one(struct store *s, const char *data_dir, const struct cluster *c, const char *key);

/* Returns a new object that maps each user's name to such an object. A user whose verifier cannot be
 * unsealed is logged and left out. */
json_t *scram_users_open(struct store *s, const char *data_dir, const struct cluster *c);

/* Returns a new object with the `entries` of the cluster `from_uuid`, sealed for `to`. A user whose verifier
 * cannot be unsealed is logged and left out. */
json_t *scram_users_copy(const char *data_dir, const char *from_uuid, json_t *entries,
                         const struct cluster *to);

#endif
