/* encrypted - volumes whose data is in a directory that the kernel encrypts (fscrypt.h).
 *
 *   <dir>/encrypted.img    the loop driver's image; the lvm driver has a logical volume NAME.encrypted
 *   <dir>/encrypted/       the mount point of its ext4; with the directory driver, an ordinary directory
 *   <dir>/encrypted/data/  the encrypted directory
 *   <dir>/data/            a bind mount of it; the directory driver renames it to here instead
 *   <dir>/unencrypted/     the old data after a conversion, until it has been deleted
 *
 * The marker (marker.h) records each step, so a crash at any point is harmless:
 *
 *   new volume   key identifier -> storage and encrypted directory -> fingerprint -> data/
 *   conversion   key identifier -> storage and encrypted directory -> fingerprint -> the caller copies
 *                -> switched -> the old storage is retired -> data/
 *
 *   E1  once the fingerprint is recorded, neither the storage nor the directory is created again
 *   E2  until the switch, the unencrypted storage is the volume, and the encrypted one may be discarded
 *   E3  the plain key goes to the kernel and nowhere else
 *
 * volume.h mounts, grows and deletes these volumes. Like it, this module belongs to the agent's loop. */
#ifndef KLAMM_AGENT_VOLUME_ENCRYPTED_H
#define KLAMM_AGENT_VOLUME_ENCRYPTED_H

#include "agent/volume/volume.h"

/* Claims a new encrypted volume, or begins the conversion of an unencrypted one. It only writes the marker,
 * and does nothing if that names a key already. */
err_t encrypted_begin(const struct volumes *v, const struct volume_owner *o, enum volume_driver driver,
                      const char *key_id, struct why *reterr);
/* Creates or mounts the encrypted directory, grows it to `bytes` and unlocks it. Unless it is the target of
 * a conversion, it is at data/ afterwards. `key` may be NULL. ERR_FORBIDDEN: the key is needed, or is wrong.
 */
err_t encrypted_open(const struct volumes *v, const struct volume_owner *o, int64_t bytes, const uint8_t *key,
                     struct why *reterr);
/* The target of the conversion is the volume from now on. Follow it with encrypted_open. */
err_t encrypted_switch(const struct volumes *v, const struct volume_owner *o, struct why *reterr);
/* Deletes the target of a conversion, if there is one. */
err_t encrypted_abandon(const struct volumes *v, const struct volume_owner *o, struct why *reterr);
/* Removes the key from the kernel, and unmounts (BLOCK_DOWN) or erases (BLOCK_GONE) the storage. */
err_t encrypted_close(const struct volumes *v, const struct volume_owner *o, const struct volume_marker *m,
                      enum block_wish wish, struct why *reterr);

#endif
