#include "api/kafka/security.h"

#include <pthread.h>
#include <stdatomic.h>

#include "common/mem.h"
#include "common/tls/tls.h"
#include "common/tls/tls_revoked.h"

struct kf_security {
    struct sasl_login *login;
    bool enforces;
    atomic_uint watchers;     /* references besides the owner's */
    _Atomic uint64_t edition; /* of `tls` */
    pthread_mutex_t lock; /* guards what follows */
    SSL_CTX *tls;
    bool check_host;
};

struct kf_security *kf_security_new(void)
{
    struct kf_security *s = mem_new(struct kf_security);

    pthread_mutex_init(&s->lock, NULL);
    return s;
}

struct kf_security *kf_security_free(struct kf_security *s)
{
    if (!s || atomic_fetch_sub(&s->watchers, 1))
        return NULL;
    tls_context_free(s->tls);
    sasl_login_free(s->login);
    pthread_mutex_destroy(&s->lock);
    mem_free(s);
    return NULL;
}

void kf_security_set_login(struct kf_security *s, struct sasl_login *l)
{
    s->login = sasl_login_ref(l);
}

struct sasl_client *kf_security_login(const struct kf_security *s)
{
    return s && s->login ? sasl_client_new(s->login) : NULL;
}

void kf_security_set_tls(struct kf_security *s, SSL_CTX *c, bool check_host)
{
    SSL_CTX *old;

    pthread_mutex_lock(&s->lock);
    old = s->tls;
    s->tls = tls_context_ref(c);
    s->check_host = check_host;
    atomic_fetch_add(&s->edition, 1);
    pthread_mutex_unlock(&s->lock);
    tls_context_free(old);
}

/* A reference of the caller's own. */
static SSL_CTX *take(const struct kf_security *s, bool *ret_check_host)
{
    struct kf_security *own = (struct kf_security *)(uintptr_t)s;
    SSL_CTX *c;

    if (!s)
        return NULL;
    pthread_mutex_lock(&own->lock);
    c = tls_context_ref(own->tls);
    *ret_check_host = own->check_host;
    pthread_mutex_unlock(&own->lock);
    return c;
}

void kf_security_enforce_revocations(struct kf_security *s)
{
    s->enforces = true;
}

struct kf_security *kf_security_watch(const struct kf_security *s)
{
    struct kf_security *own = (struct kf_security *)(uintptr_t)s;

    if (!s || !s->enforces)
        return NULL;
    atomic_fetch_add(&own->watchers, 1);
    return own;
}

bool kf_security_is_current(const struct kf_security *s, uint64_t edition)
{
    return atomic_load(&s->edition) == edition;
}

const char *kf_security_check_peer(const struct kf_security *s, const SSL *tls, uint64_t *edition)
{
    uint64_t now = atomic_load(&s->edition);
    const char *reason;
    bool ignored;
    SSL_CTX *c;

    if (now == *edition)
        return NULL;
    *edition = now;
    c = take(s, &ignored);
    reason = c ? tls_revoked_check(tls, c) : NULL;
    tls_context_free(c);
    return reason;
}

bool kf_security_has_tls(const struct kf_security *s)
{
    bool ignored;
    SSL_CTX *c = take(s, &ignored);

    tls_context_free(c);
    return c != NULL;
}

err_t kf_security_begin(const struct kf_security *s, int fd, const char *host, SSL **ret)
{
    bool check_host = false;
    SSL_CTX *c = take(s, &check_host);

    *ret = c ? tls_connect_new(c, fd, host, check_host) : NULL;
    tls_context_free(c);
    return c && !*ret ? ERR_NOMEM : ERR_OK;
}
