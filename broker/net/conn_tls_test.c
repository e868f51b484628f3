/* Connections of a listener that speaks TLS. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/kafka/frame.h"
#include "broker/log/log.h"
#include "broker/net/listener.h"
#include "common/clock.h"
#include "common/tls/tls.h"
#include "tests/lib/certificates.h"
#include "tests/lib/test.h"

enum { WAIT_MS = 20000, LARGE = 3 * 1024 * 1024, FILE_BYTES = 1024 * 1024 + 7, HEADER = 8 };

struct world {
    struct loop *loop;
    struct listener *l;
    struct certificate authority, server;
    int file; /* >= 0: every answer is this file */
    int seen;
    char name[64]; /* of whom the last request was */
};

struct client {
    int fd;
    SSL *tls;
};

static void handle(struct request *r)
{
    struct world *w = r->ctx;
    struct log_span span = { .fd = w->file, .n = FILE_BYTES };
    struct buf body = { 0 };
    size_t at = 0;

    w->seen++;
    (void)snprintf(w->name, sizeof(w->name), "%.*s", STR_ARG(r->principal_name));
    if (w->file < 0)
        buf_put(&body, r->body.p, cursor_left(&r->body));
    request_reply_raw(r, &body, &span, &at, w->file >= 0);
}

static void start(struct world *w, enum tls_peer peer)
{
    struct listener_options o = { .name = "SSL", .host = "127.0.0.1", .request_bytes_max = 2 * LARGE,
                                  .idle_ms_max = 60000, .connections_max = 10, .handle = handle, .ctx = w };
    struct why reason;

    (void)signal(SIGPIPE, SIG_IGN);
    w->file = -1;
    w->authority = certificate_new("CN=authority", NULL, 10, NULL);
    w->server = certificate_new("CN=broker", "DNS:localhost,IP:127.0.0.1", 10, &w->authority);
    assert_ok(loop_new(&w->loop));
    o.loop = w->loop;
    o.tls = certificate_context(&w->server, &w->authority, true, peer, NULL);
    assert_ok(listener_new(&o, &w->l, &reason));
    tls_context_free(o.tls);
}

static void stop(struct world *w)
{
    w->l = listener_free(w->l);
    w->loop = loop_free(w->loop);
    certificate_done(&w->authority);
    certificate_done(&w->server);
}

static int dial(struct world *w)
{
    struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons(listener_port(w->l)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof(a)), 0);
    return fd;
}

/* What the handshake came to. */
static err_t greet(struct world *w, const struct certificate *own, const char *protocols,
                   struct client *ret)
{
    SSL_CTX *context = certificate_context(own, &w->authority, false, TLS_PEER_NONE, protocols);
    int64_t until = clock_mono_ms() + WAIT_MS;
    struct why reason;
    uint32_t events;
    err_t e;

    ret->fd = dial(w);
    assert_int_equal(fcntl(ret->fd, F_SETFL, O_NONBLOCK), 0);
    ret->tls = tls_connect_new(context, ret->fd, "localhost", true);
    tls_context_free(context);
    while ((e = tls_handshake(ret->tls, &events, &reason)) == ERR_AGAIN && clock_mono_ms() < until)
        assert_ok(loop_turn(w->loop, 1));
    return e;
}

static void leave(struct client *c)
{
    tls_free(c->tls);
    close(c->fd);
}

static void put_request(struct buf *b, size_t n)
{
    struct kf_header h = { .api_key = KF_API_API_VERSIONS, .client_id = STR_LIT("t") };
    size_t begin = kf_request_begin(&h, b);

    for (size_t i = 0; i < n; i++)
        buf_put_u8(b, (uint8_t)(i * 7 >> 3));
    kf_frame_end(b, begin);
}

/* Sends while it receives: neither side waits for the other. False: the connection was closed. */
static bool exchange(struct world *w, struct client *c, const struct buf *out, size_t n, struct buf *in)
{
    int64_t until = clock_mono_ms() + WAIT_MS;

    for (size_t sent = 0; in->n < n && clock_mono_ms() < until;) {
        ssize_t got = sent < out->n ? tls_send(c->tls, out->p + sent, out->n - sent) : 0;

        sent += got > 0 ? (size_t)got : 0;
        got = tls_recv(c->tls, buf_reserve(in, n - in->n), n - in->n);
        if (got == 0 || (got < 0 && errno != EAGAIN))
            return false;
        in->n += got > 0 ? (size_t)got : 0;
        assert_ok(loop_turn(w->loop, got > 0 ? 0 : 1));
    }
    return in->n == n;
}

static void check_echo(struct world *w, struct client *c, size_t n)
{
    OWNED_BUF out = { 0 }, in = { 0 };

    put_request(&out, n);
    assert_true(exchange(w, c, &out, HEADER + n, &in));
    assert_memory_equal(in.p + HEADER, out.p + out.n - n, n);
}

static void requests_of_any_size_are_answered_in_both_versions(void **state)
{
    static const size_t sizes[] = { 0, 1, 16000, 16384, 16385, 100000, LARGE };
    struct world w = { 0 };
    struct client c;

    (void)state;
    start(&w, TLS_PEER_NONE);
    for (int v = 2; v <= 3; v++) {
        assert_ok(greet(&w, NULL, v == 2 ? "TLSv1.2" : "TLSv1.3", &c));
        for (size_t i = 0; i < ARRAY_LEN(sizes); i++)
            check_echo(&w, &c, sizes[i]);
        leave(&c);
    }
    assert_string_equal(w.name, "ANONYMOUS");
    stop(&w);
}

static void many_requests_at_once_are_all_answered(void **state)
{
    OWNED_BUF out = { 0 }, in = { 0 };
    struct world w = { 0 };
    struct client c;

    (void)state;
    start(&w, TLS_PEER_NONE);
    assert_ok(greet(&w, NULL, NULL, &c));
    for (int i = 0; i < 3000; i++)
        put_request(&out, 100);
    assert_true(exchange(&w, &c, &out, (size_t)3000 * (HEADER + 100), &in));
    assert_int_equal(w.seen, 3000);
    leave(&c);
    stop(&w);
}

static void a_range_of_a_file_goes_out_whole(void **state)
{
    OWNED_BUF out = { 0 }, in = { 0 }, content = { 0 };
    struct world w = { 0 };
    struct client c;

    (void)state;
    start(&w, TLS_PEER_NONE);
    w.file = memfd_create("log", MFD_CLOEXEC);
    for (size_t i = 0; i < FILE_BYTES; i++)
        buf_put_u8(&content, (uint8_t)(i * 31 >> 5));
    assert_int_equal(pwrite(w.file, content.p, content.n, 0), FILE_BYTES);
    assert_ok(greet(&w, NULL, NULL, &c));
    put_request(&out, 1);
    assert_true(exchange(&w, &c, &out, HEADER + FILE_BYTES, &in));
    assert_memory_equal(in.p + HEADER, content.p, FILE_BYTES);
    leave(&c);
    close(w.file);
    stop(&w);
}

static void a_client_has_the_name_of_its_certificate(void **state)
{
    struct world w = { 0 };
    struct certificate alice;
    struct client c;

    (void)state;
    start(&w, TLS_PEER_REQUESTED);
    alice = certificate_new("C=DE,O=klamm,CN=alice", NULL, 10, &w.authority);
    assert_ok(greet(&w, &alice, NULL, &c));
    check_echo(&w, &c, 1);
    assert_string_equal(w.name, "CN=alice,O=klamm,C=DE");
    leave(&c);
    assert_ok(greet(&w, NULL, NULL, &c));
    check_echo(&w, &c, 1);
    assert_string_equal(w.name, "ANONYMOUS");
    leave(&c);
    certificate_done(&alice);
    stop(&w);
}

static bool is_closed(struct world *w, int fd)
{
    int64_t until = clock_mono_ms() + WAIT_MS;
    char c[64];
    ssize_t n;

    while ((n = recv(fd, c, sizeof(c), MSG_DONTWAIT)) != 0 && clock_mono_ms() < until) {
        if (n < 0 && errno == ECONNRESET)
            return true;
        assert_ok(loop_turn(w->loop, 1));
    }
    return n == 0;
}

static void plain_text_is_hung_up_on_and_half_a_greeting_stops_nobody(void **state)
{
    static const uint8_t half[] = { 0x16, 3, 1, 2, 0, 1, 0 };
    struct world w = { 0 };
    OWNED_BUF out = { 0 };
    struct client c;
    int plain, slow;

    (void)state;
    start(&w, TLS_PEER_NONE);
    plain = dial(&w);
    slow = dial(&w);
    put_request(&out, 10);
    assert_int_equal(send(plain, out.p, out.n, MSG_NOSIGNAL), (ssize_t)out.n);
    assert_int_equal(send(slow, half, sizeof(half), MSG_NOSIGNAL), sizeof(half));
    assert_true(is_closed(&w, plain));
    assert_ok(greet(&w, NULL, NULL, &c));
    check_echo(&w, &c, 10);
    assert_int_equal(listener_connections(w.l), 2); /* who has half a handshake counts */
    close(plain);
    close(slow);
    leave(&c);
    stop(&w);
}

static void a_listener_that_cannot_be_leaves_the_callers_certificate(void **state)
{
    struct world w;
    struct listener_options o = {
        .name = "SSL", .host = "127.0.0.1", .connections_max = 10, .handle = handle
    };
    struct listener *second = NULL;
    struct why reason;

    (void)state;
    start(&w, TLS_PEER_NONE);
    o.loop = w.loop;
    o.port = listener_port(w.l);
    o.tls = certificate_context(&w.server, &w.authority, true, TLS_PEER_NONE, NULL);
    assert_true(listener_new(&o, &second, &reason) != ERR_OK);
    tls_context_free(tls_context_ref(o.tls)); /* it is there still */
    tls_context_free(o.tls);
    stop(&w);
}

static void new_connections_take_the_new_certificate_and_old_ones_go_on(void **state)
{
    struct world w = { 0 };
    struct client old, new;
    SSL_CTX *next;

    (void)state;
    start(&w, TLS_PEER_NONE);
    assert_ok(greet(&w, NULL, NULL, &old));
    certificate_done(&w.server);
    w.server = certificate_new("CN=next", "DNS:localhost", 10, &w.authority);
    next = certificate_context(&w.server, &w.authority, true, TLS_PEER_NONE, NULL);
    listener_set_tls(w.l, next);
    tls_context_free(next);
    assert_ok(greet(&w, NULL, NULL, &new));
    {
        OWNED_MEM char *first = tls_peer_name(old.tls), *second = tls_peer_name(new.tls);

        assert_string_equal(first, "CN=broker");
        assert_string_equal(second, "CN=next");
    }
    check_echo(&w, &old, 100);
    check_echo(&w, &new, 100);
    leave(&old);
    leave(&new);
    stop(&w);
}

TEST_MAIN(TEST(requests_of_any_size_are_answered_in_both_versions),
          TEST(many_requests_at_once_are_all_answered), TEST(a_range_of_a_file_goes_out_whole),
          TEST(a_client_has_the_name_of_its_certificate),
          TEST(plain_text_is_hung_up_on_and_half_a_greeting_stops_nobody),
          TEST(a_listener_that_cannot_be_leaves_the_callers_certificate),
          TEST(new_connections_take_the_new_certificate_and_old_ones_go_on))
