/* The passes that close revoked connections. */
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/kafka/frame.h"
#include "broker/net/listener.h"
#include "tests/lib/wait.h"

enum { CLIENTS = 200, CHECK_NS = 100 * 1000 };

struct world {
    struct loop *loop;
    struct listener *listener;
    int fds[CLIENTS];
    bool revoked[CLIENTS]; /* a connection's session is its element */
    unsigned logins, refreshes, checks;
    bool changed, always_changed;
    err_t error;
};

static void admit(struct request *r)
{
    struct world *w = r->ctx;

    *r->session = &w->revoked[w->logins++];
    request_admit(r, str_of("alice"), false, 0);
    request_done(r);
}

static err_t refresh(void *ctx, bool *ret_changed)
{
    struct world *w = ctx;

    w->refreshes++;
    *ret_changed = w->changed || w->always_changed;
    w->changed = false;
    return w->error;
}

static const char *check(void *ctx, void *session, struct arena *a)
{
    struct world *w = ctx;

    (void)a;
    w->checks++;
    for (int64_t end_ns = clock_mono_ns() + CHECK_NS; clock_mono_ns() < end_ns;)
        continue;
    return *(bool *)session ? "revoked by the test" : NULL;
}

static void start(struct world *w)
{
    struct listener_options o = { .name = "SASL", .host = "127.0.0.1", .request_bytes_max = 100,
                                  .connections_max = CLIENTS, .handle = admit, .greet = admit,
                                  .greet_bytes_max = 100, .logins = { refresh, check, w }, .ctx = w };
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    struct kf_header h = { .api_key = KF_API_API_VERSIONS, .client_id = STR_LIT("t") };
    OWNED_BUF frame = { 0 };
    struct why reason;

    assert_ok(loop_new(&w->loop));
    o.loop = w->loop;
    assert_ok(listener_new(&o, &w->listener, &reason));
    to.sin_port = htons(listener_port(w->listener));
    kf_frame_end(&frame, kf_request_begin(&h, &frame));
    for (unsigned i = 0; i < CLIENTS; i++) {
        w->fds[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(connect(w->fds[i], (struct sockaddr *)&to, sizeof(to)), 0);
        assert_int_equal(send(w->fds[i], frame.p, frame.n, 0), frame.n);
        TURN_UNTIL(w->loop, w->logins == i + 1);
    }
}

static void stop(struct world *w)
{
    listener_free(w->listener);
    loop_free(w->loop);
    for (unsigned i = 0; i < CLIENTS; i++)
        close(w->fds[i]);
}

static void nothing_is_checked_until_something_changes(void **state)
{
    struct world w = { 0 };

    (void)state;
    start(&w);
    TURN_UNTIL(w.loop, w.refreshes >= 2);
    assert_ok(listener_confirm(w.listener, 1));
    assert_int_equal(w.checks, 0);
    w.revoked[7] = w.changed = true;
    TURN_UNTIL(w.loop, listener_connections(w.listener) == CLIENTS - 1 && w.checks == CLIENTS);
    stop(&w);
}

static void a_pass_takes_many_turns_and_is_confirmed_at_its_end(void **state)
{
    struct world w = { 0 };

    (void)state;
    start(&w);
    for (unsigned i = 0; i < CLIENTS; i += 2)
        w.revoked[i] = true;
    w.always_changed = true; /* further changes must not put off the confirmation */
    for (unsigned before = 0; listener_confirm(w.listener, 1) == ERR_AGAIN; before = w.checks) {
        assert_ok(loop_turn(w.loop, 5));
        assert_in_range(w.checks - before, 0, CLIENTS / 4);
    }
    assert_int_equal(listener_connections(w.listener), CLIENTS / 2);
    stop(&w);
}

static void a_change_during_a_pass_gets_another_pass(void **state)
{
    struct world w = { 0 };

    (void)state;
    start(&w);
    w.changed = true;
    TURN_UNTIL(w.loop, w.checks > 0);
    w.revoked[0] = w.changed = true; /* it has been checked already */
    w.error = ERR_MALFORMED;
    assert_int_equal(listener_confirm(w.listener, 1), ERR_MALFORMED);
    w.error = ERR_OK;
    TURN_UNTIL(w.loop, listener_confirm(w.listener, 1) == ERR_OK);
    assert_int_equal(listener_connections(w.listener), CLIENTS - 1);
    stop(&w);
}

static void removing_a_network_closes_its_connections(void **state)
{
    struct world w = { 0 };
    struct cidr networks[2];

    (void)state;
    start(&w);
    assert_true(cidr_parse(str_of("10.0.0.0/8"), &networks[0]));
    assert_true(cidr_parse(str_of("127.0.0.0/8"), &networks[1]));
    listener_let_in(w.listener, networks, 2);
    assert_ok(loop_turn(w.loop, 0));
    assert_int_equal(listener_connections(w.listener), CLIENTS);
    listener_let_in(w.listener, networks, 1);
    TURN_UNTIL(w.loop, listener_connections(w.listener) == 0);
    stop(&w);
}

TEST_MAIN(TEST(nothing_is_checked_until_something_changes),
          TEST(a_pass_takes_many_turns_and_is_confirmed_at_its_end),
          TEST(a_change_during_a_pass_gets_another_pass), TEST(removing_a_network_closes_its_connections))
