/* Slow and stalled peers of a listener, on a clock that the test advances. */
#include "broker/net/request_memory.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/kafka/api_keys.h"
#include "broker/net/conn.h"
#include "common/endian.h"
#include "tests/lib/wait.h"

enum { KIB = 1024, MIB = 1024 * KIB, BUDGET = 8 * MIB, PEERS_MAX = 16, IDLE_MS = 60000 };

static int64_t fake_now_ms = 1000000;

int64_t read_fake_clock(void) __asm__("__wrap_clock_mono_ns");

int64_t read_fake_clock(void)
{
    return fake_now_ms * 1000000;
}

struct peer {
    int fd;
    struct conn *conn;
    size_t left; /* of its frame */
};

struct node {
    struct loop *loop;
    struct request_memory memory;
    struct listener *listener;
    struct peer peers[PEERS_MAX];
    int peers_n, served;
    bool parks; /* requests are not answered */
};

static void forget_request(struct request *r)
{
    (void)r;
}

static void count_request(struct request *r)
{
    struct node *n = r->ctx;

    n->served++;
    if (n->parks)
        r->cancelled = forget_request;
    else
        request_done(r);
}

static void open_node(struct node *n)
{
    struct listener_options o = { .name = "CLIENTS", .host = "127.0.0.1", .request_bytes_max = BUDGET,
                                  .idle_ms_max = IDLE_MS, .connections_max = INT32_MAX,
                                  .handle = count_request, .ctx = n };
    struct why why;

    *n = (struct node){ 0 };
    assert_ok(loop_new(&n->loop));
    o.loop = n->loop;
    assert_ok(listener_new(&o, &n->listener, &why));
    request_memory_init(&n->memory, n->loop);
    n->memory.budget = BUDGET;
}

static void close_node(struct node *n)
{
    listener_free(n->listener);
    request_memory_done(&n->memory);
    loop_free(n->loop);
    while (n->peers_n)
        close(n->peers[--n->peers_n].fd);
}

/* Returns whether the kernel has taken all of `bytes`. */
static bool send_some(struct peer *p, size_t *bytes)
{
    static const uint8_t zeros[64 * KIB];
    size_t n = *bytes < sizeof(zeros) ? *bytes : sizeof(zeros);
    ssize_t sent = send(p->fd, zeros, n, MSG_DONTWAIT | MSG_NOSIGNAL);

    assert_true(sent >= 0 || errno == EAGAIN);
    if (sent > 0) {
        *bytes -= (size_t)sent;
        p->left -= (size_t)sent;
    }
    return !*bytes;
}

/* Connects and announces a frame. Afterwards the peer holds a reservation or waits for one. */
static struct peer *begin_frame(struct node *n, size_t size)
{
    struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons(listener_port(n->listener)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    uint32_t before = listener_connections(n->listener);
    struct peer *p = &n->peers[n->peers_n++];
    uint8_t head[8] = { 0 };

    p->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(p->fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)), 0);
    assert_int_equal(connect(p->fd, (struct sockaddr *)&a, sizeof(a)), 0);
    TURN_UNTIL(n->loop, listener_connections(n->listener) > before);
    p->conn = list_item(n->listener->conns.prev, struct conn, node);
    p->conn->memory = &n->memory;
    be32_put(head, (uint32_t)size - 4);
    be16_put(head + 4, KF_API_API_VERSIONS);
    assert_int_equal(send(p->fd, head, sizeof(head), 0), sizeof(head));
    TURN_UNTIL(n->loop, p->conn->in_n == sizeof(head));
    assert_int_equal(send(p->fd, "", 1, 0), 1);
    p->left = size - sizeof(head) - 1;
    TURN_UNTIL(n->loop, p->conn->in_n > sizeof(head) || reservation_waits(&p->conn->reservation));
    return p;
}

static void finish_frame(struct node *n, struct peer *p)
{
    int before = n->served;
    size_t bytes = p->left;

    while (!send_some(p, &bytes))
        assert_ok(loop_turn(n->loop, 0));
    TURN_UNTIL(n->loop, n->served > before);
}

static void advance_clock(struct node *n, int64_t ms)
{
    fake_now_ms += ms;
    assert_ok(loop_turn(n->loop, 0));
}

/* Sends `bytes` once in each of `seconds`. */
static void trickle(struct node *n, struct peer *p, size_t bytes, int seconds)
{
    uint32_t connections = listener_connections(n->listener);

    for (int i = 0; i < seconds && listener_connections(n->listener) == connections; i++) {
        size_t expected = p->conn->in_n + bytes, left = bytes;

        assert_true(send_some(p, &left));
        TURN_UNTIL(n->loop, p->conn->in_n == expected);
        advance_clock(n, 1000);
    }
}

static bool is_waiting(const struct peer *p)
{
    return reservation_waits(&p->conn->reservation);
}

static void a_frame_that_keeps_arriving_has_no_deadline(void **state)
{
    struct peer *slow, *next;
    struct node n;

    (void)state;
    open_node(&n);
    slow = begin_frame(&n, (size_t)5 * MIB);
    next = begin_frame(&n, (size_t)5 * MIB);
    trickle(&n, slow, KIB, 3 * IDLE_MS / 1000);
    trickle(&n, slow, 0, REQUEST_STALLED_MS / 1000 - 2); /* a few lost packets */
    assert_int_equal(listener_connections(n.listener), 2);
    assert_true(is_waiting(next));
    finish_frame(&n, slow);
    finish_frame(&n, next);
    close_node(&n);
}

static void a_peer_without_progress_is_closed_for_one_that_waits(void **state)
{
    (void)state;
    for (size_t bytes = 0; bytes <= 1; bytes++) {
        struct peer *stalled, *next;
        struct node n;

        open_node(&n);
        stalled = begin_frame(&n, (size_t)5 * MIB);
        trickle(&n, stalled, bytes, 2 * REQUEST_STALLED_MS / 1000);
        assert_int_equal(listener_connections(n.listener), 1);
        next = begin_frame(&n, (size_t)5 * MIB);
        advance_clock(&n, 1000);
        assert_int_equal(listener_connections(n.listener), 1);
        finish_frame(&n, next);
        close_node(&n);
    }
}

static void a_pause_of_the_broker_does_not_count_against_a_peer(void **state)
{
    struct peer *sender;
    struct node n;

    (void)state;
    open_node(&n);
    sender = begin_frame(&n, (size_t)5 * MIB);
    (void)begin_frame(&n, (size_t)5 * MIB);
    advance_clock(&n, (int64_t)2 * REQUEST_STALLED_MS);
    assert_int_equal(listener_connections(n.listener), 2);
    finish_frame(&n, sender);
    close_node(&n);
}

static void smaller_frames_pass_larger_ones_that_fill_the_budget(void **state)
{
    struct peer *medium[3], *small[6];
    struct node n;

    (void)state;
    open_node(&n);
    assert_false(is_waiting(begin_frame(&n, BUDGET)));
    assert_true(is_waiting(begin_frame(&n, (size_t)3 * MIB)));
    for (size_t i = 0; i < ARRAY_LEN(medium); i++) {
        medium[i] = begin_frame(&n, (size_t)768 * KIB);
        assert_int_equal(is_waiting(medium[i]), i == 2);
    }
    for (size_t i = 0; i < ARRAY_LEN(small); i++) {
        small[i] = begin_frame(&n, (size_t)100 * KIB);
        assert_int_equal(is_waiting(small[i]), i == 5);
    }
    for (size_t i = 0; i < ARRAY_LEN(small); i++)
        finish_frame(&n, small[i]);
    for (size_t i = 0; i < ARRAY_LEN(medium); i++)
        finish_frame(&n, medium[i]);
    close_node(&n);
}

static void smaller_frames_do_not_starve_the_largest(void **state)
{
    struct node n;

    (void)state;
    open_node(&n);
    (void)begin_frame(&n, MIB);
    assert_false(is_waiting(begin_frame(&n, BUDGET)));
    close_node(&n);
}

static void parked_requests_are_not_closed_for_a_frame_that_waits_for_slow_uploads(void **state)
{
    struct peer *slow;
    struct node n;

    (void)state;
    open_node(&n);
    n.parks = true;
    slow = begin_frame(&n, (size_t)4 * MIB);
    for (int i = 0; i < 3; i++)
        finish_frame(&n, begin_frame(&n, MIB));
    assert_true(is_waiting(begin_frame(&n, (size_t)4 * MIB)));
    trickle(&n, slow, KIB, 2 * REQUEST_PARKED_MS / 1000);
    assert_int_equal(listener_connections(n.listener), 5);
    assert_true(is_waiting(begin_frame(&n, MIB)));
    advance_clock(&n, 1000);
    assert_int_equal(listener_connections(n.listener), 5); /* one more, and one has been closed */
    close_node(&n);
}

TEST_MAIN(TEST(parked_requests_are_not_closed_for_a_frame_that_waits_for_slow_uploads),
          TEST(a_frame_that_keeps_arriving_has_no_deadline),
          TEST(a_peer_without_progress_is_closed_for_one_that_waits),
          TEST(a_pause_of_the_broker_does_not_count_against_a_peer),
          TEST(smaller_frames_pass_larger_ones_that_fill_the_budget),
          TEST(smaller_frames_do_not_starve_the_largest))
