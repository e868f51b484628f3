/* x509 - certificates as klammd's authorities make them: X.509 version 3, a random serial. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_X509_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_X509_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>

/* Valid from so long ago (clocks differ, and are set), for so long from now on. The caller frees by
 * X509_free. */
X509 *x509_new(const char *common_name, EVP_PKEY *key, int64_t back_s, int64_t lifetime_s);
/* Of an authority, or of somebody who may sign nothing. */
void x509_identify(X509 *x, X509 *issuer, bool is_authority);
/* An extension with its value as OpenSSL's configuration writes it. */
void x509_extend(X509 *x, X509 *issuer, int nid, const char *value);
/* Last of all. */
void x509_sign(X509 *x, X509 *issuer, EVP_PKEY *key);

/* PEM texts of the caller. */
char *x509_pem(X509 *x);
char *x509_key_pem(EVP_PKEY *key);

/* Returns the first certificate of a PEM text, or NULL. `pem` may be NULL. The caller frees. */
X509 *x509_parse(const char *pem);
int64_t x509_expires_ms(const X509 *x);
bool x509_is_valid_now(const X509 *x);

/* SHA-256 in lower-case hex: of bytes, of a key's DER SubjectPublicKeyInfo, of a DER certificate. */
enum { X509_HASH_BYTES = 65 };
void x509_hash_bytes(const void *p, size_t n, char ret[X509_HASH_BYTES]);
void x509_hash_key(const EVP_PKEY *key, char ret[X509_HASH_BYTES]);
void x509_hash_certificate(const X509 *x, char ret[X509_HASH_BYTES]);

#endif
