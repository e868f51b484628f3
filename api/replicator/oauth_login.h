/* oauth_login - an OAUTHBEARER login whose connections share one access token.
 *
 * Only a new connection needs a token, so tokens are fetched on demand, by a short-lived thread. A token is
 * replaced after half of its lifetime. If the endpoint is slow or down, it stays in use until it expires.
 *
 * Freeing the login does not wait for that thread. A program should therefore end with _exit, because exit
 * would shut down OpenSSL during a request. */
#ifndef KLAMM_API_REPLICATOR_OAUTH_LOGIN_H
#define KLAMM_API_REPLICATOR_OAUTH_LOGIN_H

#include "api/kafka/sasl_client.h"
#include "api/replicator/oauth_settings.h"

/* `settings` must be valid, and is copied. Sends nothing yet. */
struct sasl_login *oauth_login_new(const struct oauth_settings *settings);

#endif
