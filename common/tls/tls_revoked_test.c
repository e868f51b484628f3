#include "common/tls/tls_revoked.h"

#include <openssl/ssl.h>
#include <signal.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "tests/lib/certificates.h"
#include "tests/lib/test.h"

#define DIGEST(two) two "00000000000000000000000000000000000000000000000000000000000000"

struct pair {
    int fds[2];
    SSL *server, *client;
};

/* The handshake takes place an hour ago, when a certificate of 0 days was still valid. */
static struct pair connect_earlier(const struct certificate *own, const struct certificate *ca)
{
    SSL_CTX *server = certificate_context(own, ca, true, TLS_PEER_REQUIRED, NULL);
    SSL_CTX *client = certificate_context(own, ca, false, TLS_PEER_NONE, NULL);
    err_t server_error = ERR_AGAIN, client_error = ERR_AGAIN;
    struct why reason;
    uint32_t events;
    struct pair p;

    (void)signal(SIGPIPE, SIG_IGN);
    X509_VERIFY_PARAM_set_time(SSL_CTX_get0_param(server), time(NULL) - 3600);
    X509_VERIFY_PARAM_set_time(SSL_CTX_get0_param(client), time(NULL) - 3600);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, p.fds), 0);
    p.server = tls_accept_new(server, p.fds[0]);
    p.client = tls_connect_new(client, p.fds[1], "localhost", false);
    for (int i = 0; i < 10 && (server_error || client_error); i++) {
        client_error = tls_handshake(p.client, &events, &reason);
        server_error = tls_handshake(p.server, &events, &reason);
    }
    assert_ok(server_error);
    assert_ok(client_error);
    tls_context_free(server);
    tls_context_free(client);
    return p;
}

/* Checks both ends against new contexts that trust `ca` and revoke `keys`. */
static void check_both(const struct pair *p, const struct certificate *own, const struct certificate *ca,
                       struct slice keys, const char *expected)
{
    for (int server = 0; server < 2; server++) {
        SSL_CTX *now = certificate_context(own, ca, server, TLS_PEER_REQUIRED, NULL);
        const char *reason;

        tls_revoked_enforce(now, keys);
        reason = tls_revoked_check(server ? p->server : p->client, now);
        assert_string_equal(reason ? reason : "trusted", expected);
        tls_context_free(now);
    }
}

static void expiry_and_renewal_keep_a_connection_but_revocation_ends_it(void **state)
{
    struct certificate ca = certificate_new("CN=ca", NULL, 0, NULL);
    struct certificate namesake = certificate_new("CN=ca", NULL, 10, NULL);
    struct certificate own = certificate_new("CN=node", NULL, 0, &ca), renewed = { ca.key, X509_dup(ca.x) };
    struct pair p = connect_earlier(&own, &ca);
    struct slice none = slice_make(NULL, 0);
    uint8_t digest[32], *der = NULL;
    int n = i2d_PUBKEY(own.key, &der);

    (void)state;
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(renewed.x), 86400));
    assert_true(X509_sign(renewed.x, ca.key, EVP_sha256()));
    assert_true(EVP_Digest(der, (size_t)n, digest, NULL, EVP_sha256(), NULL));
    check_both(&p, &own, &ca, none, "trusted");
    check_both(&p, &own, &renewed, none, "trusted");
    check_both(&p, &own, &namesake, none, "the peer's CA is no longer trusted");
    check_both(&p, &own, &ca, slice_make(digest, sizeof(digest)), "the peer's key was revoked");
    check_both(&p, &own, &renewed, slice_make(digest, sizeof(digest)), "the peer's key was revoked");
    tls_free(p.server);
    tls_free(p.client);
    close(p.fds[0]);
    close(p.fds[1]);
    OPENSSL_free(der);
    X509_free(renewed.x);
    certificate_done(&own);
    certificate_done(&namesake);
    certificate_done(&ca);
}

static void keys_are_sorted_and_a_bad_line_is_named(void **state)
{
    static const char *const bad[] = { DIGEST("0A"), DIGEST("0"), DIGEST("000"), DIGEST("0g"), " " };
    OWNED_BUF keys = { 0 };
    struct why reason;

    (void)state;
    assert_ok(tls_revoked_parse_keys(str_of(DIGEST("f1") "\n\n" DIGEST("0a")), &keys, &reason));
    assert_int_equal(keys.n, 64);
    assert_int_equal(keys.p[0], 0x0a);
    assert_int_equal(keys.p[32], 0xf1);
    assert_ok(tls_revoked_parse_keys(str_of(""), &keys, &reason));
    assert_int_equal(keys.n, 0);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        OWNED_MEM char *text = mem_printf("%s\n%s\n", DIGEST("00"), bad[i]);

        assert_int_equal(tls_revoked_parse_keys(str_of(text), &keys, &reason), ERR_MALFORMED);
        assert_non_null(strstr(reason.text, "line 2 "));
    }
}

TEST_MAIN(TEST(expiry_and_renewal_keep_a_connection_but_revocation_ends_it),
          TEST(keys_are_sorted_and_a_bad_line_is_named))
