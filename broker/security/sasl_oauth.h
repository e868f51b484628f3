/* sasl_oauth - OAUTHBEARER (RFC 7628): a JSON Web Token says who the client is. Pure.
 *
 *   client: n,,^Aauth=Bearer TOKEN^A^A
 *   server: nothing, or {"status":"invalid_token"}; then the client says ^A and hears the refusal
 *
 * Tokens are checked against keys, or are the unsecured ones that Apache Kafka has for
 * tests: whoever writes a name into one is that user. */
#ifndef KLAMM_BROKER_SECURITY_SASL_OAUTH_H
#define KLAMM_BROKER_SECURITY_SASL_OAUTH_H

#include "broker/security/jwt.h"
#include "broker/security/sasl.h"

struct sasl_oauth {
    bool is_signed;          /* false: tokens are unsecured */
    struct jwks *keys;       /* who may sign; NULL: nobody yet */
    const char *name_claim;  /* who it is: "sub" */
    const char *scope_claim; /* "scope" */
    const char *scope;       /* words that the scope must have, or NULL */
    const char *issuer;      /* NULL: anybody */
    const char
        *audience; /* comma separated: one must be the token's; "": a token for others is refused */
    int64_t skew_ms;           /* by how much clocks may differ */
    void (*missed)(void *ctx); /* none of the keys fits; NULL is fine */
    void *missed_ctx;
};

/* The token of a client's first message; null when it has another form. `ret_authzid`: as whom it wants
 * to act; null: it does not say. */
struct str sasl_oauth_bearer(struct str message, struct str *ret_authzid);

/* A sasl_mechanism's `token` with a struct sasl_oauth as its ctx. A login with a signed token is revoked
 * when its key is no longer in `keys`. */
enum sasl_verdict sasl_oauth_token(void *ctx, struct sasl_login *l, struct slice token);

#endif
