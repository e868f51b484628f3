/* tls_revoked - peers that a context refuses although a trusted CA signed their certificates, and the
 * check of an established connection against a newer context.
 *
 * A peer is refused if any certificate of its verified chain is on a CRL of the truststore or has a revoked
 * public key. CRLs are as trusted as the truststore that holds them, so their signatures and dates are not
 * checked, and a CA needs no CRL. */
#ifndef KLAMM_COMMON_TLS_TLS_REVOKED_H
#define KLAMM_COMMON_TLS_TLS_REVOKED_H

#include <openssl/types.h>

#include "common/buf.h"
#include "common/tls/tls_store.h"

/* Parses lines that each hold the SHA-256 of a DER SubjectPublicKeyInfo in lower-case hex, and replaces
 * the contents of `ret` with the sorted digests. Empty lines are skipped. ERR_MALFORMED names the line. */
err_t tls_revoked_parse_keys(struct str text, struct buf *ret, struct why *reterr);

/* Called by tls_context_new. `trusted` may be NULL. Returns false if out of memory. */
bool tls_revoked_attach(SSL_CTX *c, const struct tls_store *trusted);

/* Prepares a new context, before its first connection, for a process that enforces revocations. `keys`, from
 * tls_revoked_parse_keys, is copied. A server that asks for certificates no longer resumes sessions, because
 * a resumed session skips their verification. */
void tls_revoked_enforce(SSL_CTX *c, struct slice keys);

/* Returns NULL if `now` still trusts the peer of `s`, whose handshake is complete, or else the reason.
 * Validity periods are ignored: a connection may outlive the certificate that opened it. */
const char *tls_revoked_check(const SSL *s, SSL_CTX *now);

#endif
