/* key_wrap - encrypts the data key of a volume with a KMS key.
 *
 * Reads the key documents that controlplane/aws/secrets/kms.h describes. The ARN "" stands for klammd's own
 * sealing key, which is always enabled. Wrapping and unwrapping do not check the state of the KMS key; the
 * caller must do that before a data key leaves klammd. */
#ifndef KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_KEY_WRAP_H
#define KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_KEY_WRAP_H

#include "api/agent/encryption.h"
#include "controlplane/store/seal.h"
#include "controlplane/store/store.h"

enum wrapping_state { WRAPPING_ENABLED, WRAPPING_DISABLED, WRAPPING_PENDING_DELETION, WRAPPING_DELETED };

/* A key whose waiting period has ended counts as deleted, even if its document still exists. */
enum wrapping_state key_wrap_state(struct store *s, const char *kms_key, int64_t now_ms);

/* Sets `kmsKey`, `generation` and `wrapped` in `entry`, whose `id` names the data key. Returns false, and
 * leaves `entry` unchanged, if the KMS key does not exist or cannot be unsealed. */
bool key_wrap(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], const char *kms_key,
              const uint8_t key[VOLUME_KEY_BYTES], json_t *entry);
bool key_unwrap(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], const json_t *entry,
                uint8_t ret[VOLUME_KEY_BYTES]);

#endif
