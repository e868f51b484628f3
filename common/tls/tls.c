#include "common/tls/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <sys/epoll.h>

#include "common/buf.h"
#include "common/net.h"
#include "common/tls/dn.h"
#include "common/tls/tls_groups.h"
#include "common/tls/tls_revoked.h"
#include "common/tls/tls_socket.h"
#include "common/tls/tls_usable.h"

enum {
    RECORD_BYTES_MAX = 16384,      /* RFC 8446, 5.1 */
    CHAIN_BYTES_MAX = 64 * 1024,   /* of a peer's certificates */
    CHAIN_LENGTH_MAX = 10,
};

/* The next item of a comma separated list, without blanks around it. */
static bool next_name(const char **at, char *ret, size_t size)
{
    size_t n;

    *at += strspn(*at, ", \t");
    n = strcspn(*at, ", \t");
    if (!n)
        return false;
    snprintf(ret, size, "%.*s", (int)n, *at);
    *at += n;
    return true;
}

static err_t set_protocols(SSL_CTX *c, const char *names, struct why *reterr)
{
    int low = 0, high = 0;
    char name[64];

    if (!names || !*names)
        names = "TLSv1.2,TLSv1.3";
    for (const char *at = names; next_name(&at, name, sizeof(name));) {
        int version = strcmp(name, "TLSv1.2") == 0 ? TLS1_2_VERSION
                      : strcmp(name, "TLSv1.3") == 0 ? TLS1_3_VERSION : 0;

        if (tls_protocol_is_obsolete(name))
            continue;
        if (!version)
            return why(reterr, ERR_INVALID, "protocol %s is not supported; use TLSv1.2 or TLSv1.3",
                       name);
        low = low && low < version ? low : version;
        high = high > version ? high : version;
    }
    if (!low)
        return why(reterr, ERR_INVALID,
                   "ssl.enabled.protocols lists no supported protocol; add TLSv1.2 or TLSv1.3");
    if (SSL_CTX_set_min_proto_version(c, low) && SSL_CTX_set_max_proto_version(c, high))
        return ERR_OK;
    return why(reterr, ERR_INVALID, "cannot enable protocols %s: %s", names, tls_describe_error());
}

static void put_name(struct buf *b, const char *name)
{
    if (b->n)
        buf_put_text(b, ":");
    buf_put_text(b, name);
}

/* A version for which no cipher is left is not spoken, as in Java. */
static err_t set_ciphers(SSL_CTX *c, const char *names, struct why *reterr)
{
    OWNED_BUF old = { 0 }, new = { 0 };
    bool skipped = false;
    char name[64];

    for (const char *at = names ? names : ""; next_name(&at, name, sizeof(name));) {
        const char *ours = OPENSSL_cipher_name(name);

        if (tls_suite_is_obsolete(name)) {
            skipped = true;
            continue;
        }
        if (strcmp(ours, "(NONE)") == 0)
            return why(reterr, ERR_INVALID, "Unsupported CipherSuite: %s", name);
        put_name(strncmp(ours, "TLS_", 4) == 0 ? &new : &old, ours);
    }
    if (!old.n && !new.n && skipped)
        return why(reterr, ERR_INVALID,
                   "ssl.cipher.suites lists only obsolete cipher suites; remove it to use the defaults");
    if (!old.n && !new.n)
        return ERR_OK;
    if ((old.n && !SSL_CTX_set_cipher_list(c, buf_text(&old))) ||
        (new.n && !SSL_CTX_set_ciphersuites(c, buf_text(&new))) ||
        (!old.n && !SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION)) ||
        (!new.n && !SSL_CTX_set_max_proto_version(c, TLS1_2_VERSION)))
        return why(reterr, ERR_INVALID, "cannot enable cipher suites %s: %s", names, tls_describe_error());
    return ERR_OK;
}

/* OpenSSL's security level rejects some certificates that Java accepts. */
static err_t report_certificate(const X509 *x, struct why *reterr)
{
    int reason = ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL ? ERR_GET_REASON(ERR_peek_error()) : 0;
    OWNED_MEM char *subject = dn_text(X509_get_subject_name(x));

    if (reason == SSL_R_EE_KEY_TOO_SMALL || reason == SSL_R_CA_KEY_TOO_SMALL)
        return why(reterr, ERR_INVALID,
                   "the certificate of %s has a %d-bit key, which is too small; replace it with a "
                   "certificate for an RSA key of at least 2048 bits or an EC P-256 key",
                   subject, EVP_PKEY_get_bits(X509_get0_pubkey(x)));
    if (reason == SSL_R_CA_MD_TOO_WEAK)
        return why(reterr, ERR_INVALID,
                   "the certificate of %s is signed with %s, which is too weak; reissue it with SHA-256",
                   subject, OBJ_nid2ln(X509_get_signature_nid(x)));
    return why(reterr, ERR_INVALID, "the certificate of %s cannot be used: %s", subject,
               tls_describe_error());
}

static err_t set_own(SSL_CTX *c, const struct tls_store *s, struct why *reterr)
{
    err_t e = s->alternative ? set_own(c, s->alternative, reterr) : ERR_OK; /* the last one set is current */

    if (e)
        return e;
    if (SSL_CTX_use_certificate(c, s->certificates[0]) != 1 ||
        SSL_CTX_use_PrivateKey(c, s->key) != 1)
        return report_certificate(s->certificates[0], reterr);
    for (unsigned i = 1; i < s->n; i++)
        if (!SSL_CTX_add1_chain_cert(c, s->certificates[i]))
            return report_certificate(s->certificates[i], reterr);
    return ERR_OK;
}

/* As in Java every certificate of the store is an anchor, also one that another has signed. */
static err_t set_trusted(SSL_CTX *c, const struct tls_store *s, bool server, struct why *reterr)
{
    X509_STORE *all = SSL_CTX_get_cert_store(c);

    X509_STORE_set_flags(all, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_TRUSTED_FIRST);
    if (!s)
        return SSL_CTX_set_default_verify_paths(c) ? ERR_OK
                                                   : why(reterr, ERR_INVALID,
                                                         "cannot load the system's trusted CA certificates");
    for (unsigned i = 0; i < s->n; i++)
        if (!X509_STORE_add_cert(all, s->certificates[i]) ||
            (server && !SSL_CTX_add_client_CA(c, s->certificates[i])))
            return why(reterr, ERR_INVALID, "a trusted certificate cannot be used: %s", tls_describe_error());
    return ERR_OK;
}

static int verify_mode(const struct tls_options *o)
{
    if (!o->server || o->peer == TLS_PEER_REQUIRED)
        return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    return o->peer == TLS_PEER_REQUESTED ? SSL_VERIFY_PEER : SSL_VERIFY_NONE;
}

/* Sessions live in tickets, which clients keep: the server remembers none. */
static void set_habits(SSL_CTX *c, const struct tls_options *o)
{
    SSL_CTX_set_options(c, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_ENABLE_KTLS |
                               SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA |
                               SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_mode(c, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_session_id_context(c, (const unsigned char *)"klamm", 5);
    (void)SSL_CTX_set_num_tickets(c, 1);
    SSL_CTX_set_max_cert_list(c, CHAIN_BYTES_MAX);
    SSL_CTX_set_verify_depth(c, CHAIN_LENGTH_MAX);
    SSL_CTX_set_verify(c, verify_mode(o), NULL);
}

err_t tls_context_new(const struct tls_options *o, SSL_CTX **ret, struct why *reterr)
{
    SSL_CTX *c = SSL_CTX_new(o->server ? TLS_server_method() : TLS_client_method());
    err_t e;

    if (!c)
        return why(reterr, ERR_NOMEM, "cannot create a TLS context: %s", tls_describe_error());
    ERR_clear_error();
    set_habits(c, o);
    tls_groups_prefer(c, o->server);
    e = set_protocols(c, o->protocols, reterr);
    if (!e)
        e = set_ciphers(c, o->ciphers, reterr);
    if (!e && o->own)
        e = set_own(c, o->own, reterr);
    if (!e && (!o->server || o->peer))
        e = set_trusted(c, o->trusted, o->server, reterr);
    if (!e && !tls_revoked_attach(c, o->trusted))
        e = why(reterr, ERR_NOMEM, "cannot create a TLS context: %s", tls_describe_error());
    ERR_clear_error();
    if (e)
        c = tls_context_free(c);
    *ret = c;
    return e;
}

SSL_CTX *tls_context_ref(SSL_CTX *c)
{
    if (c)
        SSL_CTX_up_ref(c);
    return c;
}

SSL_CTX *tls_context_free(SSL_CTX *c)
{
    SSL_CTX_free(c);
    return NULL;
}

static SSL *connection(SSL_CTX *c, int fd)
{
    SSL *s = SSL_new(c);

    if (s && SSL_set_fd(s, fd))
        return s;
    SSL_free(s);
    return NULL;
}

SSL *tls_accept_new(SSL_CTX *c, int fd)
{
    SSL *s = connection(c, fd);

    if (s)
        SSL_set_accept_state(s);
    return s;
}

/* Names of hosts go into the greeting (RFC 6066, 3), addresses do not. */
static bool set_host(SSL *s, const char *host, bool check)
{
    bool address = net_family(host);

    if (!address && !SSL_set_tlsext_host_name(s, host))
        return false;
    SSL_set_hostflags(s, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    if (!check)
        return true;
    return address ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(s), host) : SSL_set1_host(s, host);
}

SSL *tls_connect_new(SSL_CTX *c, int fd, const char *host, bool check_host)
{
    SSL *s = connection(c, fd);

    if (!s)
        return NULL;
    SSL_set_connect_state(s);
    if (set_host(s, host, check_host))
        return s;
    SSL_free(s);
    return NULL;
}

SSL *tls_free(SSL *s)
{
    if (!s)
        return NULL;
    ERR_clear_error();
    if (SSL_is_init_finished(s))
        (void)SSL_shutdown(s); /* one record, if the socket takes it */
    SSL_free(s);
    ERR_clear_error();
    return NULL;
}

/* A certificate that is refused says more than the handshake that ends by it. */
static err_t refused(SSL *s, struct why *reterr)
{
    long verified = SSL_get_verify_result(s);
    int error = errno;

    if (verified != X509_V_OK)
        return why(reterr, ERR_UNAUTHENTICATED, "the certificate is not trusted: %s",
                   X509_verify_cert_error_string(verified));
    if (ERR_peek_error())
        return why(reterr, ERR_UNAUTHENTICATED, "%s", tls_describe_error());
    return why(reterr, ERR_CLOSED, "%s", error ? strerrordesc_np(error) : "the peer closed the connection");
}

err_t tls_handshake(SSL *s, uint32_t *ret_events, struct why *reterr)
{
    int status;

    ERR_clear_error();
    errno = 0;
    status = SSL_do_handshake(s);
    if (status == 1)
        return tls_socket_attach(s) ? ERR_OK : why(reterr, ERR_NOMEM, "not enough memory for the connection");
    switch (SSL_get_error(s, status)) {
    case SSL_ERROR_WANT_READ:
        *ret_events = EPOLLIN;
        return ERR_AGAIN;
    case SSL_ERROR_WANT_WRITE:
        *ret_events = EPOLLOUT;
        return ERR_AGAIN;
    default:
        return refused(s, reterr);
    }
}

/* What a call that moved nothing means to a caller of recv(2) or send(2). */
static ssize_t nothing(SSL *s, int status)
{
    int error = errno;

    switch (SSL_get_error(s, status)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        errno = EAGAIN;
        return -1;
    case SSL_ERROR_ZERO_RETURN:
        return 0;
    case SSL_ERROR_SYSCALL:
        errno = error && error != EAGAIN ? error : ECONNRESET;
        return -1;
    default:
        errno = EPROTO;
        return -1;
    }
}

/* SSL_get_error needs an empty error queue. Checking the queue costs much less than clearing it. */
static void clear_errors(void)
{
    if (ERR_peek_error())
        ERR_clear_error();
    errno = 0;
}

/* The kernel decrypts one record per read. After a short record, the sender probably had no more data. */
static bool should_read_on(const SSL *s, const struct tls_socket *t, size_t last)
{
    return t ? tls_socket_can_read(t) : last == RECORD_BYTES_MAX || SSL_has_pending(s);
}

ssize_t tls_recv(SSL *s, void *p, size_t n)
{
    struct tls_socket *t = tls_socket_find(SSL_get_rbio(s));
    size_t got = 0, last = RECORD_BYTES_MAX;
    ssize_t failure = 0;
    bool usable = true;

    clear_errors();
    tls_socket_begin_read(t, n);
    while (got < n && should_read_on(s, t, last)) {
        int status = SSL_read_ex(s, (uint8_t *)p + got, n - got, &last);

        if (status != 1) {
            failure = nothing(s, status);
            usable = failure < 0 && errno == EAGAIN;
            break;
        }
        got += last;
    }
    tls_socket_end_read(t, usable);
    return got ? (ssize_t)got : failure;
}

/* OpenSSL gets at most 16 KiB at a time. With more, it can block after it has consumed two or more records,
 * and then rejects a retry that offers only one. */
ssize_t tls_send(SSL *s, const void *p, size_t n)
{
    struct tls_socket *t = tls_socket_find(SSL_get_wbio(s));
    size_t sent = 0, last;

    clear_errors();
    while (sent < n) {
        bool more = n - sent > RECORD_BYTES_MAX;
        int status;

        tls_socket_set_more(t, more);
        status = SSL_write_ex(s, (const uint8_t *)p + sent, more ? RECORD_BYTES_MAX : n - sent, &last);
        tls_socket_set_more(t, false);
        if (status != 1)
            return sent ? (ssize_t)sent : nothing(s, status);
        sent += last;
    }
    return (ssize_t)sent;
}

/* Without read-ahead, OpenSSL holds either decrypted bytes or an incomplete record, which does not count. */
bool tls_has_more(const SSL *s)
{
    const struct tls_socket *t = tls_socket_find(SSL_get_rbio(s));

    return t ? tls_socket_has_input(t) || SSL_pending(s) > 0 : SSL_has_pending(s) == 1;
}

bool tls_is_in_kernel(SSL *s)
{
    return BIO_get_ktls_send(SSL_get_wbio(s));
}

ssize_t tls_sendfile(SSL *s, int fd, int64_t *at, size_t n)
{
    ssize_t sent;

    clear_errors();
    sent = SSL_sendfile(s, fd, *at, n, 0);
    if (sent < 0)
        return errno == EIO ? -1 : nothing(s, (int)sent);
    *at += sent;
    return sent;
}

char *tls_peer_name(const SSL *s)
{
    const X509 *c = SSL_get0_peer_certificate(s);

    return c ? dn_text(X509_get_subject_name(c)) : NULL;
}
