/* tls_store - a keystore or truststore in memory, and its PEM form. tls_keystore.h reads the others.
 *
 * A keystore has a private key and its certificate, with those that signed it behind it in order,
 * however they stood in the file. A truststore has certificates and, in PEM, optional CRLs.
 * Pure: bytes in. */
#ifndef KLAMM_COMMON_TLS_TLS_STORE_H
#define KLAMM_COMMON_TLS_TLS_STORE_H

#include <openssl/types.h>

#include "common/err.h"
#include "common/mem.h"
#include "common/slice.h"

enum { TLS_STORE_BYTES_MAX = 8 * 1024 * 1024, TLS_STORE_CERTIFICATES_MAX = 4096 };

struct tls_store {
    EVP_PKEY *key;  /* NULL: a truststore */
    X509 **certificates;
    unsigned n;
    X509_CRL **crls; /* of a PEM truststore; see tls_revoked.h */
    unsigned crls_n;
    struct tls_store *alternative; /* owned: a key of another type, for peers that cannot use this one */
};

/* PEM: any line ends, text around the blocks, or blanks where lines ended. `key_text` is where the
 * key stands (NULL: a truststore); it may be `text`. `password` (NULL is fine) opens an encrypted
 * key. ERR_INVALID with a reason that does not name the store. */
err_t tls_store_from_pem(struct str text, const struct str *key_text, const char *password,
                         struct tls_store **ret, struct why *reterr);
/* Appends a certificate. tls_store_add takes over the caller's reference; tls_store_share adds one. */
void tls_store_add(struct tls_store *s, X509 *c);
void tls_store_share(struct tls_store *s, X509 *c);
/* Puts the key's certificate first, followed by its issuers in order, and drops the other certificates. `s`
 * must have a key and a certificate. ERR_INVALID if no certificate matches the key. */
err_t tls_store_order_chain(struct tls_store *s, struct why *reterr);
/* A new store that shares the certificates and CRLs of `s`, and has no key. */
struct tls_store *tls_store_copy_trust(const struct tls_store *s);
/* NULL is fine; returns NULL. */
struct tls_store *tls_store_free(struct tls_store *s);
DEFINE_OWNED(tls_store)

/* The reason for the oldest error in OpenSSL's queue. Never NULL. */
const char *tls_describe_error(void);

#endif
