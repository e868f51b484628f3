/* key_chain - generates the data keys of volumes, so that a backup also covers keys that are newer than it.
 *
 * The store holds one secret seed. A data key is derived from the seed, and the seed is then replaced by a
 * one-way function of itself. Consequently:
 *
 *   K1  the current seed reveals no key that exists or has existed, so removing the stored copy of a key
 *       destroys it
 *   K2  the seed in a backup yields every later key, given its identifier
 *   K3  a key depends on the process and the node, so a node cannot recover the key of another node
 *
 * A key identifier is the seed's index and a random suffix, which keeps the keys of a restored klammd apart
 * from those of its predecessor. A restored klammd retains the backup's seed to recover keys, which suspends
 * K1 until key_chain_end_recovery.
 *
 * The resource `volume-key-chain`:
 *
 *   index, seed   the next index, and its seed, sealed with klammd's key (controlplane/store/seal.h)
 *   generation    of the store (controlplane/store/copy.h) at the last key_chain_prepare
 *   recovery      {index, seed, sinceMs, destroyed: {key ID: true}}; only after a restore
 *   scrub         true: the files of the store may still contain destroyed keys
 *
 * Functions that change the store must be called in a transaction. */
#ifndef KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_KEY_CHAIN_H
#define KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_KEY_CHAIN_H

#include "api/agent/encryption.h"
#include "controlplane/store/seal.h"
#include "controlplane/store/store.h"

/* Recovery computes one HMAC per key that was generated after the backup, up to this many. */
enum { KEY_CHAIN_RECOVERY_MAX = 100000 };

struct volume_name {
    const char *process_id, *node;
};

/* False until key_chain_prepare has been called for this store, and again after each restore. */
bool key_chain_is_prepared(struct store *s);
void key_chain_prepare(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], int64_t now_ms);

/* Generates a key. Returns false if the seed cannot be unsealed. */
bool key_chain_next(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], const struct volume_name *volume,
                    char ret_id[VOLUME_KEY_ID_MAX], uint8_t ret[VOLUME_KEY_BYTES]);
/* Computes a key that was generated after the backup. Returns false if no recovery is in progress, or if the
 * key is older than the backup or was destroyed since the restore. Does not change the store. */
bool key_chain_recover(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES],
                       const struct volume_name *volume, const char *key_id, uint8_t ret[VOLUME_KEY_BYTES]);
/* Begins a recovery of the keys that follow `earlier`, a former state of the resource, which may be NULL. A
 * recovery that is in progress keeps its older seed. */
void key_chain_recover_from(struct store *s, const json_t *earlier, int64_t now_ms);
/* When the recovery began, by the wall clock; 0 if none is in progress. */
int64_t key_chain_recovery_since_ms(struct store *s);
void key_chain_end_recovery(struct store *s);

/* Records that the stored copy of a key was removed. */
void key_chain_note_destroyed(struct store *s, const char *key_id);
void key_chain_note_scrub_needed(struct store *s);
bool key_chain_needs_scrub(struct store *s);
void key_chain_note_scrubbed(struct store *s);

#endif
