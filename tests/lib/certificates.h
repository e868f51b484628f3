/* certificates - keys and certificates made in the test that wants them. A failure fails the test. */
#ifndef KLAMM_TESTS_LIB_CERTIFICATES_H
#define KLAMM_TESTS_LIB_CERTIFICATES_H

#include <openssl/types.h>

#include "common/mem.h"
#include "common/tls/tls.h"

struct certificate {
    EVP_PKEY *key;
    X509 *x;
};

/* `subject` is "CN=a,O=b"; `names` "DNS:localhost,IP:127.0.0.1" or NULL; valid from yesterday for
 * `days` (below 0: over since then). `issuer` NULL: signed by itself, and an authority. */
struct certificate certificate_new(const char *subject, const char *names, int days,
                                   const struct certificate *issuer);
void certificate_done(struct certificate *c);

/* PEM, in new memory; an encrypted key with `password`, else NULL. */
char *certificate_text(const struct certificate *c);
char *certificate_key_text(const struct certificate *c, const char *password);

/* `own` signed by `authority`, which is trusted. */
SSL_CTX *certificate_context(const struct certificate *own, const struct certificate *authority,
                             bool server, enum tls_peer peer, const char *protocols);

#endif
