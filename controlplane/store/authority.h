/* authority - private certificate authorities as the store keeps them, for whoever trusts what they
 * sign.
 *
 * An authority is a document under its ARN (store/documents.h); controlplane/aws/pca/pca.h has all
 * members and is the only writer. Read here: state, notAfterMs, certificate. */
#ifndef KLAMM_CONTROLPLANE_STORE_AUTHORITY_H
#define KLAMM_CONTROLPLANE_STORE_AUTHORITY_H

#include "controlplane/store/store.h"

/* ACM Private CA's name of its state: ACTIVE is EXPIRED when its certificate is over. Borrowed. */
const char *authority_state(const json_t *authority, int64_t now_ms);

/* The certificate of an ACTIVE authority as PEM: what a broker has to trust so that it takes the
 * clients of this authority and of those below it, and nobody else's. The caller frees.
 * ERR_NOT_FOUND: there is none with this ARN; ERR_CONFLICT: it is not ACTIVE. `reterr` names the
 * ARN and the state. */
err_t authority_certificate(struct store *s, const char *arn, int64_t now_ms, char **ret_pem,
                            struct why *reterr);

#endif
