/* Tests tls_socket through tls_recv and tls_send, over real sockets. */
#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/rng.h"
#include "common/tls/tls.h"
#include "common/tls/tls_socket.h"
#include "tests/lib/certificates.h"
#include "tests/lib/test.h"

enum { RECORD = 16 * 1024, CALL_MAX = 256 * 1024, STREAM = 1024 * 1024, WAIT_MS = 30000, STEPS_MAX = 200000 };

struct end {
    SSL *tls;
    int fd;
    size_t sent, untaken, received;
};

struct pair {
    struct end server, client;
};

struct setup {
    const char *protocol, *cipher; /* `cipher` is a TLS 1.2 suite, used without encrypt-then-MAC */
    int buffer_bytes;              /* 0 for the default */
    bool tcp, short_records;
};

static uint8_t stream[STREAM], sink[CALL_MAX];
static struct certificate own;
static atomic_long library_bytes; /* allocated by OpenSSL */

static void *resize_counted(void *p, size_t n, const char *file, int line)
{
    (void)file;
    (void)line;
    library_bytes -= (long)malloc_usable_size(p);
    if (!n) {
        free(p);
        return NULL;
    }
    p = mem_resize(p, n);
    library_bytes += (long)malloc_usable_size(p);
    return p;
}

static void *allocate_counted(size_t n, const char *file, int line)
{
    return resize_counted(NULL, n, file, line);
}

static void free_counted(void *p, const char *file, int line)
{
    (void)resize_counted(p, 0, file, line);
}

static void connect_tcp(int fds[2])
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t n = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    fds[1] = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, n), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &n), 0);
    assert_int_equal(connect(fds[1], (struct sockaddr *)&address, n), 0);
    fds[0] = accept(listener, NULL, NULL);
    close(listener);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(fcntl(fds[i], F_SETFL, O_NONBLOCK), 0);
        assert_int_equal(setsockopt(fds[i], IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)), 0);
    }
}

static struct pair create_pair(struct setup o)
{
    SSL_CTX *server = certificate_context(&own, &own, true, TLS_PEER_NONE, o.protocol);
    SSL_CTX *client = certificate_context(&own, &own, false, TLS_PEER_NONE, o.protocol);
    struct pair p = { 0 };
    int fds[2];

    if (o.tcp)
        connect_tcp(fds);
    else
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    for (int i = 0; i < 2 && o.buffer_bytes; i++)
        assert_int_equal(setsockopt(fds[i], SOL_SOCKET, SO_SNDBUF, &o.buffer_bytes, sizeof(int)), 0);
    if (o.cipher) {
        assert_true(SSL_CTX_set_cipher_list(server, o.cipher) && SSL_CTX_set_cipher_list(client, o.cipher));
        SSL_CTX_set_options(client, SSL_OP_NO_ENCRYPT_THEN_MAC);
    }
    if (o.short_records)
        assert_true(SSL_CTX_set_tlsext_max_fragment_length(client, TLSEXT_max_fragment_length_512));
    /* The results must not depend on whether this kernel has TLS. */
    SSL_CTX_clear_options(server, SSL_OP_ENABLE_KTLS);
    SSL_CTX_clear_options(client, SSL_OP_ENABLE_KTLS);
    p.server = (struct end){ .tls = tls_accept_new(server, fds[0]), .fd = fds[0] };
    p.client = (struct end){ .tls = tls_connect_new(client, fds[1], "localhost", false), .fd = fds[1] };
    tls_context_free(server);
    tls_context_free(client);
    return p;
}

static bool step_handshake(struct end *e)
{
    struct why reason = { "" };
    uint32_t events;
    err_t result = tls_handshake(e->tls, &events, &reason);

    if (result && result != ERR_AGAIN)
        fail_msg("handshake: %s", reason.text);
    return !result;
}

static void await_input(const struct pair *p)
{
    struct pollfd fds[2] = { { p->server.fd, POLLIN, 0 }, { p->client.fd, POLLIN, 0 } };

    assert_true(poll(fds, 2, WAIT_MS) > 0);
}

static struct pair connect_pair(struct setup o)
{
    struct pair p = create_pair(o);

    for (;;) {
        bool client_done = step_handshake(&p.client);

        if (step_handshake(&p.server) && client_done)
            return p;
        await_input(&p);
    }
}

static void close_end(struct end *e)
{
    e->tls = tls_free(e->tls);
    if (e->fd >= 0)
        close(e->fd);
    e->fd = -1;
}

static void close_pair(struct pair *p)
{
    close_end(&p->server);
    close_end(&p->client);
}

static size_t min_size(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Offers the next `n` bytes of the stream, or more if a retry requires it, from a new address. */
static void send_next(struct end *e, size_t n)
{
    size_t least = min_size(e->untaken, RECORD), offered = min_size(n > least ? n : least, STREAM - e->sent);
    OWNED_MEM uint8_t *copy = mem_resize(NULL, offered + 1);
    ssize_t taken;

    if (!offered)
        return;
    memcpy(copy, stream + e->sent, offered);
    taken = tls_send(e->tls, copy, offered);
    if (taken < 0)
        assert_int_equal(errno, EAGAIN);
    else
        assert_in_range(taken, 1, offered);
    e->untaken = offered - (taken < 0 ? 0 : (size_t)taken);
    e->sent += offered - e->untaken;
}

static size_t receive_next(struct end *e, size_t n)
{
    ssize_t got = tls_recv(e->tls, sink, n);

    if (got < 0) {
        assert_int_equal(errno, EAGAIN);
        got = 0;
    } else {
        assert_in_range(got, 1, min_size(n, STREAM - e->received));
        assert_int_equal(memcmp(sink, stream + e->received, (size_t)got), 0);
    }
    if ((size_t)got < n && !SSL_want_write(e->tls))
        assert_false(tls_has_more(e->tls));
    e->received += (size_t)got;
    return (size_t)got;
}

static size_t count_queued(int fd, unsigned long request)
{
    int n = 0;

    assert_int_equal(ioctl(fd, request, &n), 0);
    return (size_t)n;
}

/* Reads only when an event loop would. */
static bool has_event(const struct end *e)
{
    return tls_has_more(e->tls) || count_queued(e->fd, SIOCINQ);
}

static size_t pick_size(struct rng *r)
{
    static const size_t limits[] = { 8, 1000, 40000, CALL_MAX };

    if (!rng_below(r, 5))
        return RECORD * (1 + rng_below(r, 5)) + rng_below(r, 3) - 1;
    return 1 + rng_below(r, limits[rng_below(r, ARRAY_LEN(limits))]);
}

struct run {
    struct pair pair;
    struct rng rng;
    const struct end *updated; /* the recipient of the last key update */
    size_t update_at;          /* the position of that update in its stream */
};

/* Updates do not overlap. OpenSSL fails a connection that receives a second update while its reply to the
 * first waits behind a blocked write, and it does not read while it is blocked in sending an update. */
static bool can_update_key(const struct run *run, const struct end *e)
{
    const struct end *last = run->updated;

    if (SSL_version(e->tls) != TLS1_3_VERSION || e->untaken || e->sent == STREAM)
        return false;
    return !last || (last->received > run->update_at && SSL_is_init_finished(last->tls) &&
                     SSL_get_key_update_type(last->tls) == SSL_KEY_UPDATE_NONE);
}

static void *take_step(void *ctx)
{
    struct run *run = ctx;
    struct rng *r = &run->rng;
    bool server = rng_below(r, 2);
    struct end *e = server ? &run->pair.server : &run->pair.client;
    const struct end *peer = server ? &run->pair.client : &run->pair.server;

    if (rng_below(r, 2)) {
        if (can_update_key(run, e) && rng_below(r, 2)) {
            assert_true(SSL_key_update(e->tls, (int)rng_below(r, 2))); /* with or without a reply */
            run->updated = peer;
            run->update_at = e->sent;
        }
        send_next(e, pick_size(r));
    } else if (has_event(e)) {
        (void)receive_next(e, pick_size(r));
    } else {
        /* Every byte that was taken has arrived. Bytes that await a retry may have arrived too. */
        assert_in_range(e->received, peer->sent, peer->sent + peer->untaken);
    }
    return NULL;
}

static void exchange_streams(struct setup o, uint64_t seed, bool threads)
{
    struct run run = { .pair = connect_pair(o) };
    pthread_t thread;

    rng_seed(&run.rng, seed);
    for (int i = 0; run.pair.server.received < STREAM || run.pair.client.received < STREAM; i++) {
        if (i == STEPS_MAX)
            fail_msg("seed %d makes no progress", (int)seed);
        if (threads && i % 2) {
            assert_int_equal(pthread_create(&thread, NULL, take_step, &run), 0);
            assert_int_equal(pthread_join(thread, NULL), 0);
        } else {
            (void)take_step(&run);
        }
    }
    assert_true(run.updated || SSL_version(run.pair.server.tls) != TLS1_3_VERSION);
    close_pair(&run.pair);
}

static void random_calls_deliver_both_streams(void **state)
{
    static const struct setup setups[] = {
        { .protocol = "TLSv1.3" },
        { .protocol = "TLSv1.2" },
        { .protocol = "TLSv1.3", .short_records = true },
        { .protocol = "TLSv1.2", .cipher = "ECDHE-ECDSA-AES128-SHA" },
    };
    static const int buffers[] = { 2048, 9000, 40000, 200000 };
    uint64_t seed = 0;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(setups); i++)
        for (size_t k = 0; k < 4 * ARRAY_LEN(buffers); k++) {
            struct setup o = setups[i];

            o.buffer_bytes = buffers[k % ARRAY_LEN(buffers)];
            exchange_streams(o, ++seed, false);
        }
}

/* Each thread ends after one call, which frees its buffer. */
static void connections_move_between_threads(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++)
        exchange_streams((struct setup){ .protocol = "TLSv1.3", .buffer_bytes = 40000 }, seed, true);
}

static void request_sent_with_the_handshake_is_reported(void **state)
{
    struct pair p = create_pair((struct setup){ .protocol = "TLSv1.3" });

    (void)state;
    while (!step_handshake(&p.client))
        assert_false(step_handshake(&p.server));
    send_next(&p.client, 100);
    assert_true(step_handshake(&p.server));
    assert_true(has_event(&p.server));
    assert_int_equal(receive_next(&p.server, CALL_MAX), 100);
    assert_int_equal(SSL_get_fd(p.server.tls), p.server.fd);
    close_pair(&p);
}

static void small_read_leaves_most_input_in_the_socket(void **state)
{
    struct pair p = connect_pair((struct setup){ .protocol = "TLSv1.3", .buffer_bytes = 200000 });

    (void)state;
    send_next(&p.client, 8UL * RECORD);
    assert_int_equal(p.client.sent, 8 * RECORD);
    while (p.server.received < p.client.sent) {
        assert_int_equal(receive_next(&p.server, 1024), 1024);
        assert_true(p.server.received + count_queued(p.server.fd, SIOCINQ) + 3UL * RECORD > p.client.sent);
    }
    assert_false(has_event(&p.server));
    close_pair(&p);
}

static void blocked_connection_holds_one_record_and_idle_connection_none(void **state)
{
    struct pair p = connect_pair((struct setup){ .protocol = "TLSv1.2", .buffer_bytes = 9000 });
    long idle = library_bytes;

    (void)state;
    for (int i = 0; i < 10; i++)
        send_next(&p.server, CALL_MAX);
    assert_true(p.server.untaken > 0);
    assert_true(library_bytes < idle + 2L * RECORD);
    while (p.client.received < STREAM) {
        send_next(&p.server, CALL_MAX);
        (void)receive_next(&p.client, CALL_MAX);
    }
    assert_true(library_bytes < idle + 1024);
    assert_false(tls_socket_has_input(tls_socket_find(SSL_get_rbio(p.client.tls))));
    close_pair(&p);
}

/* If the last record were sent with MSG_MORE, it would stay in the socket's queue for 200 ms. */
static void last_record_is_transmitted_at_once(void **state)
{
    static const size_t sizes[] = { 1, RECORD - 1, RECORD, RECORD + 1 };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        struct pair p = connect_pair((struct setup){ .protocol = "TLSv1.3", .tcp = true });

        send_next(&p.client, sizes[i]);
        assert_int_equal(p.client.sent, sizes[i]);
        assert_int_equal(count_queued(p.client.fd, SIOCOUTQNSD), 0);
        close_pair(&p);
    }
}

static void data_before_a_close_is_delivered(void **state)
{
    (void)state;
    for (int notify = 0; notify < 2; notify++)
        for (size_t step = 1000; step <= CALL_MAX; step *= 10) {
            struct pair p = connect_pair((struct setup){ .protocol = "TLSv1.2" });

            send_next(&p.client, 50000);
            SSL_set_quiet_shutdown(p.client.tls, !notify);
            close_end(&p.client);
            while (p.server.received < 50000)
                assert_true(receive_next(&p.server, step) > 0);
            assert_int_equal(tls_recv(p.server.tls, sink, step), 0);
            assert_int_equal(tls_recv(p.server.tls, sink, step), 0);
            assert_false(tls_has_more(p.server.tls));
            close_pair(&p);
        }
}

static void close_with_buffered_input_frees_it(void **state)
{
    struct pair p = connect_pair((struct setup){ .protocol = "TLSv1.3" });

    (void)state;
    for (int i = 0; i < 10; i++)
        send_next(&p.client, 100);
    assert_int_equal(receive_next(&p.server, 100), 100);
    assert_int_equal(count_queued(p.server.fd, SIOCINQ), 0);
    assert_true(tls_has_more(p.server.tls));
    close_end(&p.server);
    assert_int_equal(tls_send(p.client.tls, stream, 100), -1);
    assert_int_equal(errno, EPIPE);
    close_pair(&p);
}

static void incomplete_record_is_not_reported_as_input(void **state)
{
    static const uint8_t start[] = { 23, 3, 3, 1, 0, 'a', 'b', 'c' };
    struct pair p = connect_pair((struct setup){ .protocol = "TLSv1.2" });

    (void)state;
    for (size_t i = 0; i < sizeof(start); i++) {
        assert_int_equal(write(p.client.fd, start + i, 1), 1);
        assert_int_equal(receive_next(&p.server, 100), 0);
    }
    assert_int_equal(shutdown(p.client.fd, SHUT_WR), 0);
    assert_int_equal(tls_recv(p.server.tls, sink, 100), 0);
    close_pair(&p);
}

static void corrupt_record_fails_only_its_own_connection(void **state)
{
    static const uint8_t corrupt[200] = { 23, 3, 3, 0, 100 };
    struct pair bad = connect_pair((struct setup){ .protocol = "TLSv1.3" });
    struct pair good = connect_pair((struct setup){ .protocol = "TLSv1.3" });

    (void)state;
    assert_int_equal(write(bad.client.fd, corrupt, sizeof(corrupt)), sizeof(corrupt));
    assert_int_equal(tls_recv(bad.server.tls, sink, 100), -1);
    assert_int_equal(errno, EPROTO);
    assert_false(tls_has_more(bad.server.tls));
    assert_int_equal(receive_next(&good.server, 100), 0);
    send_next(&good.client, 100);
    assert_int_equal(receive_next(&good.server, 1000), 100);
    close_pair(&bad);
    close_pair(&good);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(random_calls_deliver_both_streams),
        TEST(connections_move_between_threads),
        TEST(request_sent_with_the_handshake_is_reported),
        TEST(small_read_leaves_most_input_in_the_socket),
        TEST(blocked_connection_holds_one_record_and_idle_connection_none),
        TEST(last_record_is_transmitted_at_once),
        TEST(data_before_a_close_is_delivered),
        TEST(close_with_buffered_input_frees_it),
        TEST(incomplete_record_is_not_reported_as_input),
        TEST(corrupt_record_fails_only_its_own_connection),
    };
    struct rng r;
    int failed;

    if (!CRYPTO_set_mem_functions(allocate_counted, resize_counted, free_counted))
        return 1;
    (void)signal(SIGPIPE, SIG_IGN);
    rng_seed(&r, 1);
    for (size_t i = 0; i < STREAM; i++)
        stream[i] = (uint8_t)rng_next(&r);
    own = certificate_new("CN=broker", NULL, 10, NULL);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    certificate_done(&own);
    return failed;
}
