/* jwt - JSON Web Tokens (RFC 7519) in their compact form, and the keys that sign them (RFC 7517).
 * Pure.
 *
 *   base64url(header) . base64url(claims) . base64url(signature)
 *
 * Signatures: RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512 (RFC 7518), and EdDSA with
 * Ed25519 or Ed448 (RFC 8037). */
#ifndef KLAMM_BROKER_SECURITY_JWT_H
#define KLAMM_BROKER_SECURITY_JWT_H

#include <jansson.h>

#include "common/buf.h"
#include "common/err.h"
#include "common/mem.h"

struct jwt {
    json_t *header, *claims; /* objects */
    struct str signed_part;  /* of the token, borrowed */
    struct buf signature;    /* empty: nobody signed it */
};

/* ERR_MALFORMED: it has no three parts, or a part does not read. `ret` wants jwt_done after
 * success. */
err_t jwt_read(struct str token, struct jwt *ret);
void jwt_done(struct jwt *t);

struct jwks;
/* {"keys": [...]}. A key is skipped if it is malformed or of another type, if `use` or `key_ops` excludes
 * verifying signatures, or if its certificate (x5c) is for another key. The result may be empty: the issuer
 * has withdrawn all keys. ERR_INVALID if the text is not a key set. */
err_t jwks_parse(struct str json, struct jwks **ret, struct why *reterr);
/* NULL is fine. Always returns NULL. */
struct jwks *jwks_free(struct jwks *k);
DEFINE_OWNED(jwks)
size_t jwks_count(const struct jwks *k);

/* Whether a key signed it: the one that its header names (kid), else any that fits its algorithm.
 * If so, appends to `ret_signer` (NULL is fine) what jwks_has_signer needs; it holds no secret. */
bool jwt_is_signed(const struct jwt *t, const struct jwks *k, struct buf *ret_signer);
/* Whether the token for which jwt_is_signed returned `signer` is also signed by a key in `k`. */
bool jwks_has_signer(const struct jwks *k, struct slice signer);

#endif
