/* oauth_request - requests an access token with the client credentials grant (RFC 6749, section 4.4).
 *
 * It uses no proxy and follows no redirect. No message contains a credential, the URL's path, or free text
 * from the endpoint, which could repeat a credential. */
#ifndef KLAMM_API_REPLICATOR_OAUTH_REQUEST_H
#define KLAMM_API_REPLICATOR_OAUTH_REQUEST_H

#include "api/replicator/oauth_settings.h"
#include "common/buf.h"

struct oauth_request {
    char *url, *ca_pem;
    struct buf authorization, body;
};

/* `settings` must be valid, and is copied. */
void oauth_request_init(struct oauth_request *ret, const struct oauth_settings *settings);
void oauth_request_done(struct oauth_request *r);

/* Blocks for up to 30 seconds. Appends the token to `ret`. */
err_t oauth_request_send(struct oauth_request *r, struct buf *ret, int64_t *ret_lifetime_ms,
                         struct why *reterr);

#endif
