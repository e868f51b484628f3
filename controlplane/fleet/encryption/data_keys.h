/* data_keys - the stored data keys of volumes.
 *
 * A volume is a process on one node. The resource `volume-keys/<cluster UUID>` holds a cluster's keys:
 *
 *   volumes   {"<process ID> <node>": [entry]}; the last entry is the key for creating the volume
 *   managed   true: the cluster has been in the store. Absent for a cluster that is newer than the backup
 *             that klammd was restored from
 *   problem   the code of the problem that the cluster's history reported last (status.h)
 *
 *   entry     id, kmsKey, generation, wrapped (key_wrap.h; absent once the KMS key was deleted),
 *             inUse (an agent has reported a volume that is encrypted with it),
 *             stray (it was recovered for a process that is not in the store)
 *
 * A volume has several entries only if klammd was restored, or if an unused key was lost with its KMS key.
 * Functions that take a key_store begin a transaction when they first change something, and
 * key_store_commit ends it. */
#ifndef KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_DATA_KEYS_H
#define KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_DATA_KEYS_H

#include "controlplane/fleet/encryption/key_chain.h"

/* In a cluster's spec: the ARN of the KMS key that protects its volumes. Absent if the cluster was created
 * without encryption and never converted, even if its encryptionInfo names a key. */
#define SPEC_VOLUME_KMS_KEY "klammVolumeKmsKey"

struct key_store {
    struct store *store;
    const uint8_t *sealing;
    bool in_transaction;
};

void key_store_begin(struct key_store *k);
/* An error means that the store is broken. */
err_t key_store_commit(struct key_store *k, struct why *reterr);

/* The key in the cluster's encryptionInfo, or "". */
const char *data_keys_named_kms_key(const struct cluster *c);
/* The KMS key that wraps the data keys of `c`, which may be NULL: SPEC_VOLUME_KMS_KEY, or else the named key,
 * or else "" for klammd's own key. */
const char *data_keys_kms_key(const struct cluster *c);
/* Whether a volume of the cluster has been reported as encrypted with one of the stored keys. */
bool data_keys_are_in_use(struct store *s, const struct cluster *c);

/* Returns the borrowed entry, or NULL. With `key_id` NULL, returns the entry for creating the volume. */
const json_t *data_keys_find(struct store *s, const struct volume_name *volume, const char *key_id);
/* Generates and stores the key for creating a volume of `c`. Returns false if it cannot be wrapped. */
bool data_keys_generate(struct key_store *k, const struct cluster *c, const struct volume_name *volume);
/* Stores a key that is newer than the restored backup. Returns false if it cannot be recovered. */
bool data_keys_recover(struct key_store *k, const struct volume_name *volume, const char *key_id);
/* Returns true the first time. */
bool data_keys_mark_in_use(struct key_store *k, const struct volume_name *volume, const char *key_id);

const char *data_keys_reported_problem(struct store *s, const struct cluster *c);
/* Returns false, and does nothing, if the cluster has no keys. */
bool data_keys_set_reported_problem(struct key_store *k, const struct cluster *c, const char *code);

/* Whether the node is known not to have the volume, and has not been asked to create it. */
typedef bool (*volume_is_absent_fn)(void *ctx, const struct volume_name *volume);

/* Destroys the keys that are no longer needed:
 *
 *   D1  all keys of a cluster that is being deleted or no longer exists
 *   D2  those of a process that was removed from its cluster, and those of a node that was removed
 *   D3  those of a volume that is absent from its node, unless the process is placed there or is a stray
 *   D4  those whose KMS key was deleted
 *
 * Also wraps keys again if the cluster's KMS key has changed. `uuid` is that of the cluster, which need
 * not exist. Returns whether a key is kept only until `is_absent` returns true. */
bool data_keys_sweep(struct key_store *k, const char *uuid, volume_is_absent_fn is_absent, void *ctx);

#endif
