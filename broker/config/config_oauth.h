/* config_oauth - the sasl.oauthbearer.* of a listener, for sasl_oauth.h.
 *
 * `listener.name.NAME.oauthbearer.KEY` goes before `listener.name.NAME.KEY`, and that before `KEY`.
 */
#ifndef KLAMM_BROKER_CONFIG_CONFIG_OAUTH_H
#define KLAMM_BROKER_CONFIG_CONFIG_OAUTH_H

#include "broker/config/config_sasl.h"
#include "broker/security/sasl_oauth.h"

struct config_oauth {
    struct sasl_oauth rules; /* without keys, which come from `url` (broker/net/jwks_source.h) */
    const char *url;         /* NULL: tokens are unsecured. It may hold a secret. */
    const char *path;        /* of a file: URL; otherwise NULL */
    const struct properties *tls; /* for an https: URL, the JAAS options; otherwise, or without any, NULL */
    int64_t refresh_ms, retry_ms, retry_ms_max;
};

/* Fails if a property or JAAS option asks for a check that the listener would not make. Reads no file. */
err_t config_oauth_check(const struct config *c, const char *listener, const struct config_sasl_mechanism *m,
                         struct why *reterr);
/* Texts are borrowed from `c` and `m`. Fails like config_oauth_check. */
err_t config_oauth_read(const struct config *c, const char *listener,
                        const struct config_sasl_mechanism *m, struct config_oauth *ret,
                        struct why *reterr);

#endif
