/* authority_trust - the truststore with which a cluster's brokers verify client certificates.
 *
 * It is PEM text with:
 *   - the certificate of each listed CA that is ACTIVE. If there is none, it has a placeholder that cannot
 *     verify any certificate, because brokers refuse to load an empty truststore.
 *   - a CRL for each CA with revoked certificates that is listed, or is above or below a listed CA.
 *   - a CRL entry for each listed subordinate CA that is not ACTIVE, so that its clients cannot get in
 *     through a listed parent.
 *
 * Brokers trust the file as a whole and do not verify CRL signatures (common/tls/tls_revoked.h). The CRLs
 * are therefore signed with a fixed key that is no secret. That needs no CA key, and the same state always
 * gives the same text. */
#ifndef KLAMM_CONTROLPLANE_STORE_TRUST_AUTHORITY_TRUST_H
#define KLAMM_CONTROLPLANE_STORE_TRUST_AUTHORITY_TRUST_H

#include "common/buf.h"
#include "controlplane/store/store.h"

/* Appends the truststore for the CAs in the array `arns`. `cluster` is a name for the log. If the revoked
 * certificates cannot be read, it logs the error and appends the placeholder alone. */
void authority_trust_put(struct store *s, const char *cluster, const json_t *arns, int64_t now_ms,
                         struct buf *to);

/* In a transaction: revokes `certificate`, an ARN, which the CA `arn` issued. */
void authority_trust_revoke(struct store *s, const char *arn, const char *certificate, int64_t now_ms,
                            const char *reason);
/* In a transaction: deletes a CA and the record of its certificates. A cluster that trusts its parent would
 * then accept the revoked ones again, so if there are any, the parent revokes the CA's own certificate. That
 * is possible only if klammd issued it. */
void authority_trust_remove(struct store *s, const char *arn, int64_t now_ms);

#endif
