/* pca_x509 - certificates as ACM Private CA makes and reads them: keys, requests, templates,
 * chains. No store, no call: OpenSSL alone.
 *
 * Sources: the service model of acm-pca (2017-08-22), the user guide's "Certificate templates", RFC
 * 5280. */
#ifndef KLAMM_CONTROLPLANE_AWS_PCA_PCA_X509_H
#define KLAMM_CONTROLPLANE_AWS_PCA_PCA_X509_H

#include <jansson.h>
#include <openssl/x509.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "common/buf.h"
#include "common/err.h"
#include "common/tls/tls_store.h"

/* --- keys and algorithms (pca_x509.c) --- */

/* Whether it is a KeyAlgorithm that klamm makes. */
bool x509_knows_key(const char *algorithm);
/* An RSA key takes up to seconds; x509_is_quick tells whether this one does not. The caller frees.
 * NULL: `stop` (NULL is fine) was set meanwhile. */
EVP_PKEY *x509_make_key(const char *algorithm, const atomic_bool *stop);
bool x509_is_quick(const char *algorithm);
/* The KeyAlgorithm of a key; "" for one that ACM Private CA has no name of. */
const char *x509_key_algorithm(const EVP_PKEY *key);
/* Whether the SigningAlgorithm is known, and one of this key's family. */
bool x509_signs(const EVP_PKEY *key, const char *signing_algorithm);
bool x509_signs_with(const char *key_algorithm, const char *signing_algorithm);
/* For the _sign_ctx functions of OpenSSL, with a key that x509_signs; the caller frees. */
EVP_MD_CTX *x509_signer(EVP_PKEY *key, const char *signing_algorithm);
/* PKCS8 in DER, appended, and back; NULL: it is none. */
void x509_put_key(struct buf *b, const EVP_PKEY *key);
EVP_PKEY *x509_read_key(struct slice der);

/* An ASN1Subject as a name in the order in which ACM Private CA writes it; the caller frees. NULL:
 * a member is too long, not of its letters, or unknown; `reterr` names it. */
X509_NAME *x509_name(const json_t *subject, struct why *reterr);
/* The other way; what ASN1Subject has no member for is left out. */
json_t *x509_subject(const X509_NAME *name);

/* The request of an authority for its certificate as PEM, the caller's. */
char *x509_authority_request(EVP_PKEY *key, const X509_NAME *name, const char *signing_algorithm);

/* --- issuing (pca_sign.c) --- */

struct x509_template {
    const char *name; /* of the ARN arn:aws:acm-pca:::template/NAME/V1 */
    int path;         /* path length; X509_PATH_FREE: any, X509_NO_AUTHORITY: an end entity */
    const char *usage, *extended; /* as OpenSSL's configuration has them; NULL: none */
    bool root;                    /* signed by itself */
};
enum { X509_PATH_FREE = -1, X509_NO_AUTHORITY = -2 };

/* NULL: klamm does not have it. */
const struct x509_template *x509_template(const char *arn);

/* A request as PEM or DER whose own key has signed it, with a name or an alternative name and a key
 * that TLS takes; the caller frees. NULL: `reterr` has what is wrong, "" when it is no request at
 * all. */
X509_REQ *x509_read_request(struct slice bytes, struct why *reterr);

struct x509_order {
    const struct x509_template *template;
    const char *signing_algorithm;
    int64_t since_s, until_s;
};
/* The certificate, the caller's. `issuer` NULL: signed by itself, with a key that must be the
 * request's. */
X509 *x509_issue(const struct x509_order *o, X509_REQ *request, X509 *issuer, EVP_PKEY *key);

/* Validity's Type and Value, from `now_s` on, as seconds since 1970; false: it is none, or beyond
 * the year 9999. */
bool x509_validity(const char *type, int64_t value, int64_t now_s, int64_t *ret_s);

/* --- certificates (pca_chain.c) --- */

/* PEM with lines of 64 and a last line end, appended. */
void x509_put_pem(struct buf *b, X509 *certificate);
/* Hexadecimal without zeros before it, and decimal; the caller frees. */
char *x509_serial(const X509 *certificate, bool decimal);
int64_t x509_since_s(const X509 *certificate);
int64_t x509_until_s(const X509 *certificate);
/* An authority's (basic constraints, key usage). */
bool x509_is_authority(X509 *certificate);
bool x509_is_own(X509 *certificate); /* signed by its own key */

/* Orders `others` behind `first` so that each has signed the one before it, up to a root, whatever
 * their order was. ERR_INVALID: there are more than X509_CHAIN_MAX, one does not belong there, is
 * no authority's, or may not have so many below it. ERR_NOT_FOUND: the root is missing, and what is
 * there is in order. `first` itself may be among them, and leaves them. */
enum { X509_CHAIN_MAX = 64 };
err_t x509_order_chain(X509 *first, struct tls_store *others, struct why *reterr);

#endif
