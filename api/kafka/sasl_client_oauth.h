/* sasl_client_oauth - the part of sasl_client.h that only the mechanism OAUTHBEARER (RFC 7628) needs. */
#ifndef KLAMM_API_KAFKA_SASL_CLIENT_OAUTH_H
#define KLAMM_API_KAFKA_SASL_CLIENT_OAUTH_H

#include "api/kafka/sasl_client.h"
#include "common/buf.h"

#define OAUTH_MECHANISM "OAUTHBEARER"

/* Supplies the tokens of a login. Any thread can call the functions, and they must not block. */
struct sasl_tokens {
    /* Appends a token, or fails as sasl_client_prepare does. */
    err_t (*get)(struct sasl_tokens *t, struct buf *ret, struct why *reterr);
    void (*note_rejection)(struct sasl_tokens *t);
    void (*release)(struct sasl_tokens *t);
    const char *extensions; /* "NAME=VALUE\1" for each SASL extension */
};

/* As sasl_login_new. `client_id` is only for messages. `tokens` is moved. */
struct sasl_login *sasl_login_new_oauth(const char *client_id, struct sasl_tokens *tokens);
/* Gets the token if the login needs one, and must succeed before the first request. ERR_AGAIN: it is being
 * fetched, so call again. ERR_UNAUTHENTICATED: there is none. Both fill `reterr`. `c` may be NULL. */
err_t sasl_client_prepare(struct sasl_client *c, struct why *reterr);

#endif
