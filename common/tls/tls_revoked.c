#include "common/tls/tls_revoked.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdlib.h>

#include "common/hex.h"
#include "common/invariant.h"

enum { DIGEST_BYTES = 32, DIGEST_DIGITS = 2 * DIGEST_BYTES };

/* Belongs to a context, and is immutable once the context is in use. */
struct trust {
    struct tls_store *store; /* NULL: the system's CAs */
    struct buf keys;         /* sorted digests */
};

static pthread_once_t index_once = PTHREAD_ONCE_INIT;
static int trust_index;

static int compare_digests(const void *a, const void *b)
{
    return memcmp(a, b, DIGEST_BYTES);
}

static bool put_digest(struct buf *to, struct str line)
{
    uint8_t digest[DIGEST_BYTES];

    if (!hex_is_lowercase(line, DIGEST_DIGITS) || !hex_decode(line, digest, sizeof(digest)))
        return false;
    buf_put(to, digest, sizeof(digest));
    return true;
}

err_t tls_revoked_parse_keys(struct str text, struct buf *ret, struct why *reterr)
{
    size_t at = 0;

    buf_clear(ret);
    for (size_t number = 1; at < text.n; number++) {
        const char *end = memchr(text.p + at, '\n', text.n - at);
        struct str line = str_make(text.p + at, end ? (size_t)(end - text.p) - at : text.n - at);

        if (line.n && !put_digest(ret, line))
            return why(reterr, ERR_MALFORMED, "line %zu is not a SHA-256 digest in lower-case hex", number);
        at += line.n + 1;
    }
    if (ret->n)
        qsort(ret->p, ret->n / DIGEST_BYTES, DIGEST_BYTES, compare_digests);
    return ERR_OK;
}

static bool has_revoked_key(const struct trust *t, const X509 *c)
{
    uint8_t digest[DIGEST_BYTES], *der = NULL;
    bool hashed;
    int n;

    if (!t->keys.n)
        return false;
    n = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(c), &der);
    hashed = n > 0 && EVP_Digest(der, (size_t)n, digest, NULL, EVP_sha256(), NULL);
    OPENSSL_free(der);
    return !hashed || bsearch(digest, t->keys.p, t->keys.n / DIGEST_BYTES, DIGEST_BYTES, compare_digests);
}

static const char *check_chain(const struct trust *t, const STACK_OF(X509) *chain)
{
    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *c = sk_X509_value(chain, i);

        if (has_revoked_key(t, c))
            return "the peer's key was revoked";
        for (unsigned k = 0; t->store && k < t->store->crls_n; k++)
            if (X509_CRL_get0_by_cert(t->store->crls[k], NULL, c) == 1)
                return i ? "the certificate of the peer's CA was revoked"
                         : "the peer's certificate was revoked";
    }
    return NULL;
}

static int verify_handshake(X509_STORE_CTX *x, void *trust)
{
    if (X509_verify_cert(x) != 1)
        return 0;
    if (!check_chain(trust, X509_STORE_CTX_get0_chain(x)))
        return 1;
    X509_STORE_CTX_set_error(x, X509_V_ERR_CERT_REVOKED);
    return 0;
}

static void free_trust(void *context, void *trust, CRYPTO_EX_DATA *all, int index, long argl, void *argp)
{
    struct trust *t = trust;

    (void)context, (void)all, (void)index, (void)argl, (void)argp;
    if (!t)
        return;
    tls_store_free(t->store);
    buf_done(&t->keys);
    mem_free(t);
}

static void allocate_index(void)
{
    trust_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_trust);
}

bool tls_revoked_attach(SSL_CTX *c, const struct tls_store *trusted)
{
    struct trust *t = mem_new(struct trust);

    pthread_once(&index_once, allocate_index);
    if (trust_index < 0 || !SSL_CTX_set_ex_data(c, trust_index, t)) {
        mem_free(t);
        return false;
    }
    t->store = trusted ? tls_store_copy_trust(trusted) : NULL;
    SSL_CTX_set_cert_verify_callback(c, verify_handshake, t);
    return true;
}

static struct trust *get_trust(const SSL_CTX *c)
{
    struct trust *t = SSL_CTX_get_ex_data(c, trust_index);

    INVARIANT(t);
    return t;
}

void tls_revoked_enforce(SSL_CTX *c, struct slice keys)
{
    buf_put(&get_trust(c)->keys, keys.p, keys.n);
    if (SSL_CTX_get_verify_mode(c) == SSL_VERIFY_NONE)
        return;
    SSL_CTX_set_options(c, SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_num_tickets(c, 0);
}

static bool ends_in_trusted_ca(const struct trust *t, const STACK_OF(X509) *chain)
{
    const X509 *last = sk_X509_num(chain) > 0 ? sk_X509_value(chain, sk_X509_num(chain) - 1) : NULL;

    for (unsigned i = 0; last && t->store && i < t->store->n; i++)
        if (X509_cmp(last, t->store->certificates[i]) == 0)
            return true;
    return false;
}

/* The CA may still be trusted through another certificate, such as a renewed one or its issuer's. */
static const char *verify_again(const SSL *s, SSL_CTX *now)
{
    X509_STORE_CTX *x = X509_STORE_CTX_new();
    STACK_OF(X509) *known = SSL_get0_verified_chain(s);
    const char *reason = "the peer's CA is no longer trusted";

    if (x && X509_STORE_CTX_init(x, SSL_CTX_get_cert_store(now), SSL_get0_peer_certificate(s), known) &&
        X509_STORE_CTX_set_default(x, SSL_is_server(s) ? "ssl_client" : "ssl_server")) {
        X509_STORE_CTX_set_flags(x, X509_V_FLAG_NO_CHECK_TIME);
        if (X509_verify_cert(x) == 1)
            reason = check_chain(get_trust(now), X509_STORE_CTX_get0_chain(x));
    }
    X509_STORE_CTX_free(x);
    ERR_clear_error();
    return reason;
}

const char *tls_revoked_check(const SSL *s, SSL_CTX *now)
{
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(s);
    const struct trust *t = get_trust(now);
    int mode = SSL_CTX_get_verify_mode(now);

    if (SSL_get_SSL_CTX(s) == now || mode == SSL_VERIFY_NONE)
        return NULL;
    if (!SSL_get0_peer_certificate(s))
        return mode & SSL_VERIFY_FAIL_IF_NO_PEER_CERT ? "a client certificate is now required" : NULL;
    /* The usual case verifies no signature. */
    return ends_in_trusted_ca(t, chain) ? check_chain(t, chain) : verify_again(s, now);
}
