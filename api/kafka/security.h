/* security - how the nodes that somebody dials are spoken to: plain text or TLS, and as whom.
 *
 * One for all channels to the same listener. What it says may change while they run, from any thread:
 * those that are up go on as they are, unless kf_security_enforce_revocations was called. */
#ifndef KLAMM_API_KAFKA_SECURITY_H
#define KLAMM_API_KAFKA_SECURITY_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stdint.h>

#include "api/kafka/sasl_client.h"
#include "common/err.h"

struct kf_security;

/* Plain text until somebody sets more. */
struct kf_security *kf_security_new(void);
/* After its channels. NULL is fine; returns NULL. */
struct kf_security *kf_security_free(struct kf_security *s);

/* TLS (common/tls/tls.h); `c` is counted. `check_host`: a node's certificate must name the host dialled. */
void kf_security_set_tls(struct kf_security *s, SSL_CTX *c, bool check_host);
/* Who logs in; `l` is counted. Before the first channel. */
void kf_security_set_login(struct kf_security *s, struct sasl_login *l);
/* Makes a channel fail when kf_security_set_tls withdraws the trust in its peer (common/tls/tls_revoked.h).
 * Before the first channel. */
void kf_security_enforce_revocations(struct kf_security *s);
/* A new reference to `s`, for kf_security_free, if it enforces revocations; else NULL. `s` may be NULL. */
struct kf_security *kf_security_watch(const struct kf_security *s);
/* Returns NULL if the peer of `tls` is still trusted, or else the reason. `edition` belongs to the
 * connection and starts at 0; while nothing changes, the call only compares it. */
const char *kf_security_check_peer(const struct kf_security *s, const SSL *tls, uint64_t *edition);
/* Whether nothing has changed since that call. */
bool kf_security_is_current(const struct kf_security *s, uint64_t edition);
/* The login of a new connection, moved to the caller; NULL: nobody asks. */
struct sasl_client *kf_security_login(const struct kf_security *s);
/* NULL is plain text. */
bool kf_security_has_tls(const struct kf_security *s);
/* What `fd` speaks with `host`, moved to the caller; NULL: plain text. ERR_NOMEM. */
err_t kf_security_begin(const struct kf_security *s, int fd, const char *host, SSL **ret);

#endif
