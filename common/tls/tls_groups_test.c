/* Each pair of server and client in a process of its own, whose OpenSSL reads another configuration. */
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/tls/tls.h"
#include "tests/lib/certificates.h"
#include "tests/lib/test.h"

static char *configuration(const char *groups)
{
    OWNED_MEM char *dir = test_dir();
    char *path = mem_printf("%s/openssl.cnf", dir);
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    fprintf(f, "openssl_conf = all\n[all]\nssl_conf = ssl\n[ssl]\nsystem_default = ours\n[ours]\n"
               "Groups = %s\n", groups);
    assert_int_equal(fclose(f), 0);
    return path;
}

static int shake_hands(const char *offered, int protocol)
{
    struct certificate own = certificate_new("CN=broker", NULL, 10, NULL);
    SSL_CTX *sc = certificate_context(&own, &own, true, TLS_PEER_NONE, NULL);
    SSL_CTX *cc = SSL_CTX_new(TLS_client_method());
    struct why reason = { "" };
    uint32_t events;
    int fds[2];
    SSL *s, *c;

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    assert_true(SSL_CTX_set1_groups_list(cc, offered) && SSL_CTX_set_max_proto_version(cc, protocol));
    s = tls_accept_new(sc, fds[0]);
    c = SSL_new(cc);
    assert_true(SSL_set_fd(c, fds[1]));
    for (int i = 0; i < 10 && SSL_connect(c) != 1; i++)
        (void)tls_handshake(s, &events, &reason);
    assert_true(SSL_is_init_finished(c));
    return SSL_get_negotiated_group(s);
}

/* The group that a server on a machine with `allowed` and a client with `offered` agree on. */
static int agreed(const char *allowed, const char *offered, int protocol)
{
    OWNED_MEM char *path = configuration(allowed);
    int ends[2], nid = 0, status = 0;
    pid_t child;

    assert_int_equal(pipe(ends), 0);
    child = fork();
    if (!child) {
        (void)setenv("OPENSSL_CONF", path, 1);
        nid = shake_hands(offered, protocol);
        _exit(write(ends[1], &nid, sizeof(nid)) != sizeof(nid));
    }
    close(ends[1]);
    assert_int_equal(read(ends[0], &nid, sizeof(nid)), sizeof(nid));
    close(ends[0]);
    assert_int_equal(waitpid(child, &status, 0), child);
    return nid;
}

static void a_cheap_group_is_taken_where_both_know_one(void **state)
{
    (void)state;
    assert_int_equal(agreed("P-384:P-521:P-256:X25519", "P-384:X25519", TLS1_3_VERSION), NID_X25519);
    assert_int_equal(agreed("P-384:P-521:P-256:X25519", "P-384:P-256", TLS1_3_VERSION),
                     NID_X9_62_prime256v1);
    assert_int_equal(agreed("P-384:P-521:P-256:X25519", "P-384:P-256:X25519", TLS1_2_VERSION), NID_X25519);
}

static void who_knows_no_cheap_one_is_served_all_the_same(void **state)
{
    (void)state;
    assert_int_equal(agreed("X25519:P-256:P-384", "P-384", TLS1_3_VERSION), NID_secp384r1);
    assert_int_equal(agreed("X25519:P-256:P-384:P-521", "P-521:P-384", TLS1_3_VERSION), NID_secp521r1);
}

static void what_the_machine_does_not_allow_is_not_taken(void **state)
{
    (void)state;
    assert_int_equal(agreed("P-384", "X25519:P-256:P-384", TLS1_3_VERSION), NID_secp384r1);
    assert_int_equal(agreed("P-384:P-256", "X25519:P-384:P-256", TLS1_3_VERSION), NID_X9_62_prime256v1);
}

TEST_MAIN(TEST(a_cheap_group_is_taken_where_both_know_one),
          TEST(who_knows_no_cheap_one_is_served_all_the_same),
          TEST(what_the_machine_does_not_allow_is_not_taken))
