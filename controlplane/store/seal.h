/* seal - bytes in the store that only this klammd can read: AES-256-GCM.
 *
 * The key is derived (HKDF, SHA-256) from the private key of klammd's authority, <data_dir>/pki/ca.key: what
 * a backup needs anyway. It seals the keys of KMS, which seal secrets. It never changes: when the first CA
 * is retired, the derived key is stored in ca.key as a PEM block of its own.
 *
 * A sealed text is base64 of nonce (12 bytes), ciphertext and tag (16 bytes). It opens only under the name
 * it was sealed for, so none can be put in another's place. */
#ifndef KLAMM_CONTROLPLANE_STORE_SEAL_H
#define KLAMM_CONTROLPLANE_STORE_SEAL_H

#include "common/buf.h"
#include "common/err.h"
#include "common/slice.h"

enum { SEAL_KEY_BYTES = 32 };
#define SEAL_PEM_LABEL "KLAMM SEALING KEY"

/* ERR_INVALID: ca.key is no private key; or as fs_read_all. */
err_t seal_key(const char *data_dir, uint8_t ret[SEAL_KEY_BYTES], struct why *reterr);
/* The same from the content of a ca.key. Returns false if it holds no usable key. */
bool seal_parse_key(const char *pem, uint8_t ret[SEAL_KEY_BYTES]);
/* Returns that key as a PEM block for ca.key, or NULL. The caller frees. */
char *seal_print_key(const char *pem);
/* Another key, for one purpose alone: who has it knows nothing of the first. */
void seal_derive(const uint8_t key[SEAL_KEY_BYTES], struct str purpose, uint8_t ret[SEAL_KEY_BYTES]);
/* The caller frees. */
char *seal(const uint8_t key[SEAL_KEY_BYTES], const char *name, struct slice plain);
/* ERR_CORRUPT: sealed by another key, for another name, or changed. Appends to `ret`. */
err_t seal_break(const uint8_t key[SEAL_KEY_BYTES], const char *name, const char *sealed, struct buf *ret);
/* The same without base64. Both append to `ret`. */
void seal_bytes(const uint8_t key[SEAL_KEY_BYTES], const char *name, struct slice plain, struct buf *ret);
err_t seal_break_bytes(const uint8_t key[SEAL_KEY_BYTES], const char *name, struct slice sealed,
                       struct buf *ret);

#endif
