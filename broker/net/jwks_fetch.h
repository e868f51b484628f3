/* jwks_fetch - downloads a JSON Web Key Set over HTTP or HTTPS. Blocks; for one thread at a time.
 *
 * Follows up to JWKS_REDIRECTS_MAX redirects, but never from HTTPS to HTTP. Always verifies the server's
 * certificate and host name. */
#ifndef KLAMM_BROKER_NET_JWKS_FETCH_H
#define KLAMM_BROKER_NET_JWKS_FETCH_H

#include "common/buf.h"
#include "common/properties.h"

enum { JWKS_FETCH_MS = 5000, JWKS_BYTES_MAX = 1024 * 1024, JWKS_REDIRECTS_MAX = 10 };

struct jwks_fetch;

/* `options` (NULL is fine) are those of the JAAS entry. Applies ssl.truststore.*, ssl.keystore.*,
 * ssl.key.password, ssl.enabled.protocols and ssl.cipher.suites, and reads the stores now. A truststore
 * replaces the system's certificate authorities. */
err_t jwks_fetch_new(const struct properties *options, struct jwks_fetch **ret, struct why *reterr);
/* NULL is fine. Always returns NULL. */
struct jwks_fetch *jwks_fetch_free(struct jwks_fetch *f);
DEFINE_OWNED(jwks_fetch)

/* Replaces the contents of `ret` with the body. Takes at most JWKS_FETCH_MS, including redirects. The message
 * never contains a URL, which may hold a secret. */
err_t jwks_fetch_get(const struct jwks_fetch *f, const char *url, struct buf *ret, struct why *reterr);

#endif
