/* fscrypt - the kernel's file system encryption, with version 2 policies: AES-256-XTS for the contents of
 * files and AES-256-CTS for their names.
 *
 * A key belongs to a mounted file system, not to a process. It serves every user, and stays in the kernel
 * until it is removed or the file system is unmounted. `dir` is any directory of that file system.
 *
 * A fingerprint is the kernel's identifier of a key, in hexadecimal. It is not secret. */
#ifndef KLAMM_AGENT_VOLUME_FSCRYPT_H
#define KLAMM_AGENT_VOLUME_FSCRYPT_H

#include "api/agent/encryption.h"

enum { KEY_FINGERPRINT_MAX = 33 }; /* including the NUL */

void fscrypt_compute_fingerprint(const uint8_t key[VOLUME_KEY_BYTES], char ret[KEY_FINGERPRINT_MAX]);
bool fscrypt_is_fingerprint(const char *text);

/* ERR_UNSUPPORTED: the kernel or the file system cannot encrypt. */
err_t fscrypt_add_key(const char *dir, const uint8_t key[VOLUME_KEY_BYTES], struct why *reterr);
err_t fscrypt_has_key(const char *dir, const char *fingerprint, bool *ret, struct why *reterr);
/* A key that is absent is no error. */
err_t fscrypt_remove_key(const char *dir, const char *fingerprint, struct why *reterr);

/* Encrypts everything that is later created below `dir`, which must be empty. */
err_t fscrypt_set_policy(const char *dir, const char *fingerprint, struct why *reterr);
/* Needs no key. ERR_INVALID: `dir` is missing, or is not encrypted with this key. */
err_t fscrypt_check_policy(const char *dir, const char *fingerprint, struct why *reterr);

/* A spare key is a copy in the kernel's keyring that outlives an unmount and the agent, but not a reboot. No
 * program can read it back; it can only be added to a file system. `name` identifies it. */
err_t fscrypt_keep_spare(const char *name, const uint8_t key[VOLUME_KEY_BYTES], struct why *reterr);
/* Returns false if there is no such spare, or the file system refuses it. */
bool fscrypt_add_spare(const char *name, const char *dir);
void fscrypt_drop_spare(const char *name);

#endif
