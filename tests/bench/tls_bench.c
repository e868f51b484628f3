/* The CPU time that TLS costs: a server's transfers over TCP, and handshakes by key and by group.
 *
 *   make -s MODE=rel build/rel/libcommon.a
 *   gcc -O2 -std=gnu17 -D_GNU_SOURCE -I. -o /tmp/tls_bench tests/bench/tls_bench.c \
 *       build/rel/libcommon.a -lssl -lcrypto && /tmp/tls_bench [HANDSHAKES [CIPHER_SUITE]]
 *
 * The server has klamm's own context; the client offers one group and checks no certificate. Both run on
 * one thread, and only the server's calls are measured. Each transfer is also measured without TLS. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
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

enum { CALL_BYTES = 256 * 1024, LINKS_MAX = 16, SERVER = 0, CLIENT = 1 };

struct workload {
    const char *name;
    int links, rounds;
    size_t request, response; /* bytes per link and round */
    size_t head, value;       /* if set, the client writes pieces of these two sizes in turn */
};

struct link {
    int fds[2];
    SSL *tls[2]; /* NULL for plaintext */
};

static uint8_t payload[CALL_BYTES];
static long allocations;

static void *count_allocation(size_t n, const char *file, int line)
{
    (void)file;
    (void)line;
    allocations++;
    return malloc(n);
}

static void connect_sockets(int fds[2])
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t n = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    fds[CLIENT] = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (struct sockaddr *)&address, n) || listen(listener, 1) ||
        getsockname(listener, (struct sockaddr *)&address, &n) ||
        connect(fds[CLIENT], (struct sockaddr *)&address, n))
        err(1, "connect");
    fds[SERVER] = accept(listener, NULL, NULL);
    close(listener);
    for (int i = 0; i < 2; i++)
        if (fcntl(fds[i], F_SETFL, O_NONBLOCK) ||
            setsockopt(fds[i], IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)))
            err(1, "socket options");
}

static void start_tls(struct link *l, SSL_CTX *server, SSL_CTX *client)
{
    struct why reason = { "" };
    uint32_t events;
    err_t e[2];

    l->tls[SERVER] = tls_accept_new(server, l->fds[SERVER]);
    l->tls[CLIENT] = tls_connect_new(client, l->fds[CLIENT], "localhost", false);
    do {
        for (int i = 0; i < 2; i++)
            if ((e[i] = tls_handshake(l->tls[i], &events, &reason)) && e[i] != ERR_AGAIN)
                errx(1, "handshake: %s", reason.text);
    } while (e[SERVER] || e[CLIENT]);
}

static size_t check_count(ssize_t n)
{
    if (n == 0 || (n < 0 && errno != EAGAIN))
        err(1, "transfer");
    return n < 0 ? 0 : (size_t)n;
}

static size_t send_some(struct link *l, int side, size_t n)
{
    return check_count(l->tls[side] ? tls_send(l->tls[side], payload, n) : send(l->fds[side], payload, n, 0));
}

static size_t receive_some(struct link *l, int side)
{
    static uint8_t bytes[CALL_BYTES];

    return check_count(l->tls[side] ? tls_recv(l->tls[side], bytes, sizeof(bytes))
                                    : recv(l->fds[side], bytes, sizeof(bytes), 0));
}

/* Sends from offset `at` until the socket is full, and returns the new offset. */
static size_t send_from(const struct workload *w, struct link *l, int side, size_t at)
{
    size_t total = side == CLIENT ? w->request : w->response;

    for (size_t n = 1; at < total && n; at += n) {
        n = total - at;
        if (side == CLIENT && w->value) {
            size_t offset = at % (w->head + w->value);

            n = (offset < w->head ? w->head : w->head + w->value) - offset;
        }
        n = send_some(l, side, n);
    }
    return at;
}

struct cost {
    double us;
    long allocations;
};

static void add_counters(struct cost *c, int sign)
{
    c->us += sign * cpu_us();
    c->allocations += sign * allocations;
}

/* Moves one message over each link, starting at side `from`. */
static void transfer(const struct workload *w, struct link *links, int from, struct cost costs[2])
{
    size_t total = from == CLIENT ? w->request : w->response, sent[LINKS_MAX] = { 0 }, got = 0;

    while (got < total * (size_t)w->links) {
        add_counters(&costs[from], -1);
        for (int i = 0; i < w->links; i++)
            sent[i] = send_from(w, &links[i], from, sent[i]);
        add_counters(&costs[from], 1);
        add_counters(&costs[!from], -1);
        for (int i = 0; i < w->links; i++)
            got += receive_some(&links[i], !from);
        add_counters(&costs[!from], 1);
    }
}

static void measure_workload(const struct workload *w, SSL_CTX *server, SSL_CTX *client)
{
    double requests = (double)w->links * w->rounds, gb = requests * (double)(w->request + w->response) / 1e9;
    struct link links[LINKS_MAX] = { 0 };
    struct cost costs[2] = { 0 };

    for (int i = 0; i < w->links; i++) {
        connect_sockets(links[i].fds);
        if (server)
            start_tls(&links[i], server, client);
    }
    for (int round = 0; round < w->rounds; round++) {
        transfer(w, links, CLIENT, costs);
        transfer(w, links, SERVER, costs);
    }
    printf("%-28s %-9s %7.2f CPU s/GB %8.2f us %6.1f allocations per request\n", w->name,
           server ? "TLS" : "plaintext", costs[SERVER].us / 1e6 / gb, costs[SERVER].us / requests,
           (double)costs[SERVER].allocations / requests);
    for (int i = 0; i < w->links; i++)
        for (int side = 0; side < 2; side++) {
            tls_free(links[i].tls[side]);
            close(links[i].fds[side]);
        }
}

static void measure_transfers(EVP_PKEY *key, const char *suite)
{
    static const struct workload workloads[] = {
        { "receive 256 KiB", 1, 1000, CALL_BYTES, 0, 0, 0 },
        /* librdkafka writes one TLS record for each value, and one for the bytes between two values. */
        { "receive 128 x (12 + 1024) B", 1, 300, 128 * 1036UL, 0, 12, 1024 },
        { "send 256 KiB", 1, 1000, 0, CALL_BYTES, 0, 0 },
        { "receive 16500 B, send 60 B", LINKS_MAX, 300, 16500, 60, 0, 0 },
        { "receive 200 B, send 60 B", LINKS_MAX, 1000, 200, 60, 0, 0 },
    };
    SSL_CTX *server = server_context(key), *client = client_context("X25519");

    if (suite && !SSL_CTX_set_ciphersuites(client, suite))
        errx(1, "unknown cipher suite %s", suite);
    for (size_t i = 0; i < sizeof(workloads) / sizeof(workloads[0]); i++) {
        measure_workload(&workloads[i], NULL, NULL);
        measure_workload(&workloads[i], server, client);
    }
    SSL_CTX_free(client);
    tls_context_free(server);
}

int main(int argc, char **argv)
{
    static const char *const groups[] = { "X25519", "P-256", "P-384" };
    int count = argc > 1 ? (int)strtol(argv[1], NULL, 10) : 300;
    EVP_PKEY *ec, *rsa;

    if (!CRYPTO_set_mem_functions(count_allocation, NULL, NULL))
        errx(1, "cannot count OpenSSL's allocations");
    ec = EVP_EC_gen("P-256");
    rsa = count > 0 ? EVP_RSA_gen(2048) : NULL;
    measure_transfers(ec, argc > 2 ? argv[2] : NULL);
    for (unsigned i = 0; i < 3 && count > 0; i++) {
        measure("ECDSA P-256", ec, groups[i], count);
        measure("RSA 2048", rsa, groups[i], count);
    }
    EVP_PKEY_free(ec);
    EVP_PKEY_free(rsa);
    return 0;
}
