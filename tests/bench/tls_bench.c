/* What TLS costs in CPU time: a handshake, each side, by key and by group; and what a server receives.
 *
 *   make -s build/debug/libcommon.a
 *   gcc -O2 -std=gnu17 -D_GNU_SOURCE -I. -o /tmp/tls_bench tests/bench/tls_bench.c \
 *       build/debug/libcommon.a -lssl -lcrypto && /tmp/tls_bench [HANDSHAKES]
 *
 * The server has klamm's own context; the client offers one group and checks no certificate. What it
 * receives comes as librdkafka sends 1 KiB records: a TLS record for each, and one for its few bytes of
 * head. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "common/tls/tls.h"

static double cpu_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static SSL_CTX *server_context(EVP_PKEY *key)
{
    X509 *x = X509_new();
    struct tls_store own = { key, &x, 1 };
    struct tls_options o = { .server = true, .own = &own };
    struct why reason;
    SSL_CTX *c;

    X509_gmtime_adj(X509_getm_notBefore(x), 0);
    X509_gmtime_adj(X509_getm_notAfter(x), 3600);
    if (!X509_set_pubkey(x, key) || !X509_sign(x, key, EVP_sha256()) || tls_context_new(&o, &c, &reason))
        errx(1, "no context");
    X509_free(x);
    return c;
}

static SSL_CTX *client_context(const char *group)
{
    SSL_CTX *c = SSL_CTX_new(TLS_client_method());

    if (!SSL_CTX_set1_groups_list(c, group))
        errx(1, "no group %s", group);
    return c;
}

/* Also takes the tickets that follow. */
static SSL_SESSION *shake(SSL_CTX *server, SSL_CTX *client, SSL_SESSION *ticket, double *us)
{
    struct why reason = { "" };
    uint32_t events;
    int fds[2], done[2] = { 0 };
    SSL *s, *c;
    char byte;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds))
        err(1, "socketpair");
    us[0] -= cpu_us();
    s = tls_accept_new(server, fds[0]);
    us[0] += cpu_us();
    us[1] -= cpu_us();
    c = SSL_new(client);
    SSL_set_fd(c, fds[1]);
    SSL_set_connect_state(c);
    if (ticket)
        SSL_set_session(c, ticket);
    us[1] += cpu_us();
    while (!done[0] || !done[1]) {
        us[1] -= cpu_us();
        done[1] = SSL_do_handshake(c) == 1;
        us[1] += cpu_us();
        us[0] -= cpu_us();
        done[0] = !tls_handshake(s, &events, &reason);
        us[0] += cpu_us();
    }
    (void)SSL_read(c, &byte, 1);
    ticket = SSL_get1_session(c);
    (void)SSL_shutdown(c); /* else its ticket is worth nothing */
    us[0] -= cpu_us();
    tls_free(s);
    us[0] += cpu_us();
    SSL_free(c);
    close(fds[0]);
    close(fds[1]);
    return ticket;
}

static void measure(const char *name, EVP_PKEY *key, const char *group, int count)
{
    SSL_CTX *server = server_context(key), *client = client_context(group);
    double full[2] = { 0 }, again[2] = { 0 }, warm[2];
    SSL_SESSION *ticket = shake(server, client, NULL, warm);

    for (int i = 0; i < count; i++) {
        SSL_SESSION_free(shake(server, client, NULL, full));
        SSL_SESSION_free(shake(server, client, ticket, again));
    }
    printf("%-11s %-7s server %6.0f us client %6.0f us   by ticket: server %6.0f us client %6.0f us\n", name,
           group, full[0] / count, full[1] / count, again[0] / count, again[1] / count);
    SSL_SESSION_free(ticket);
    SSL_CTX_free(client);
    tls_context_free(server);
}

enum { STREAM_BYTES = 64 * 1024 * 1024, VALUE = 1024, HEAD = 12, READ_BYTES = 256 * 1024 };

static void *send_records(void *client)
{
    static const char bytes[VALUE];

    for (int sent = 0; sent < STREAM_BYTES; sent += VALUE + HEAD)
        if (SSL_write(client, bytes, HEAD) != HEAD || SSL_write(client, bytes, VALUE) != VALUE)
            errx(1, "nothing is written");
    (void)SSL_shutdown(client);
    return NULL;
}

static double receive_all(SSL *s, int fd)
{
    static uint8_t bytes[READ_BYTES];
    double from = cpu_us();
    ssize_t n;

    while ((n = tls_recv(s, bytes, sizeof(bytes))))
        if (n < 0 && errno == EAGAIN)
            (void)poll(&(struct pollfd){ fd, POLLIN, 0 }, 1, -1);
        else if (n < 0)
            err(1, "receive");
    return (cpu_us() - from) / 1e6;
}

static void measure_stream(EVP_PKEY *key)
{
    SSL_CTX *server = server_context(key), *client = client_context("X25519");
    struct why reason = { "" };
    uint32_t events;
    pthread_t thread;
    SSL *s, *c;
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM, 0, fds))
        err(1, "socketpair");
    s = tls_accept_new(server, fds[0]);
    c = SSL_new(client);
    SSL_set_fd(c, fds[1]);
    SSL_set_connect_state(c);
    (void)fcntl(fds[0], F_SETFL, O_NONBLOCK);
    (void)fcntl(fds[1], F_SETFL, O_NONBLOCK);
    while (SSL_do_handshake(c) != 1 || tls_handshake(s, &events, &reason))
        (void)tls_handshake(s, &events, &reason);
    (void)fcntl(fds[1], F_SETFL, 0);
    pthread_create(&thread, NULL, send_records, c);
    printf("received: %.2f cpu-s per GB\n", receive_all(s, fds[0]) / (STREAM_BYTES / 1e9));
    pthread_join(thread, NULL);
    tls_free(s);
    SSL_free(c);
    SSL_CTX_free(client);
    tls_context_free(server);
}

int main(int argc, char **argv)
{
    static const char *const groups[] = { "X25519", "P-256", "P-384" };
    EVP_PKEY *ec = EVP_EC_gen("P-256"), *rsa = EVP_RSA_gen(2048);
    int count = argc > 1 ? (int)strtol(argv[1], NULL, 10) : 300;

    measure_stream(ec);
    for (unsigned i = 0; i < 3; i++) {
        measure("ECDSA P-256", ec, groups[i], count);
        measure("RSA 2048", rsa, groups[i], count);
    }
    EVP_PKEY_free(ec);
    EVP_PKEY_free(rsa);
    return 0;
}
