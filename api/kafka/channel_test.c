#include "api/kafka/channel.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/kafka/fields.h"
#include "api/kafka/frame.h"
#include "api/kafka/msg/api_versions.h"
#include "api/kafka/msg/envelope.h"
#include "common/net.h"
#include "tests/lib/test.h"
#include "tests/lib/wait.h"

/* LARGE_BYTES exceeds what the node's socket accepts while the node does not read. */
enum { NODE_BUFFER_BYTES = 4096, LARGE_BYTES = 32 * 1024, NEVER_MS = 3600000 };

/* A channel, and the socket of a node that answers only ApiVersions. */
struct pair {
    struct loop *loop;
    struct kf_channel *channel;
    int node_fd;
    err_t call_error, down_error;
};

static void note_down(void *ctx, err_t e, const char *reason)
{
    (void)reason;
    ((struct pair *)ctx)->down_error = e;
}

static void note_answer(void *ctx, err_t e, const void *msg, int16_t version)
{
    (void)msg, (void)version;
    ((struct pair *)ctx)->call_error = e;
}

static bool is_readable(int fd, int timeout_ms)
{
    return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, timeout_ms) == 1;
}

static void answer_versions(int fd)
{
    struct kf_api_versions_response_api_version envelope = { .api_key = KF_API_ENVELOPE };
    const struct kf_api *api = kf_api(KF_API_API_VERSIONS);
    struct kf_api_versions_response m;
    uint8_t request[256];
    OWNED_BUF out = { 0 };

    assert_true(recv(fd, request, sizeof(request), 0) > 0);
    kf_init(api->response, &m);
    m.api_keys = &envelope;
    m.api_keys_n = 1;
    assert_ok(kf_response_encode(api->key, api->max, 0, api->response, &m, &out, NULL));
    assert_int_equal(send(fd, out.p, out.n, 0), out.n);
}

static int open_listener(void)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *address;
    int fd;

    assert_int_equal(getaddrinfo("127.0.0.1", "0", &hints, &address), 0);
    fd = net_listen(address, 1);
    freeaddrinfo(address);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &(int){ NODE_BUFFER_BYTES }, sizeof(int)), 0);
    return fd;
}

static int accept_connection(int listener)
{
    int fd;

    assert_true(is_readable(listener, TEST_DEADLINE_MS));
    fd = accept(listener, NULL, NULL);
    close(listener);
    return fd;
}

static void open_channel(struct pair *p, int listener)
{
    struct kf_channel_options o = { .host = "127.0.0.1", .port = net_port(listener), .client_id = "test",
                                    .down = note_down, .ctx = p };

    *p = (struct pair){ 0 };
    assert_ok(loop_new(&p->loop));
    o.loop = p->loop;
    assert_ok(kf_channel_new(&o, &p->channel, NULL));
}

static void connect_pair(struct pair *p)
{
    int listener = open_listener();

    open_channel(p, listener);
    p->node_fd = accept_connection(listener);
    TURN_UNTIL(p->loop, is_readable(p->node_fd, 0));
    answer_versions(p->node_fd);
    TURN_UNTIL(p->loop, kf_channel_is_up(p->channel));
}

static void queue_large_request(struct pair *p, int64_t timeout_ms)
{
    static const uint8_t bytes[LARGE_BYTES];
    struct kf_envelope_request q = { .request_data = slice_make(bytes, sizeof(bytes)),
                                     .client_host_address = slice_make(bytes, 4) };
    struct kf_call call = { KF_API_ENVELOPE, -1, &q, timeout_ms, note_answer, p };

    assert_ok(kf_channel_call(p->channel, &call, NULL));
}

static void send_large_request(struct pair *p)
{
    queue_large_request(p, NEVER_MS);
    TURN_UNTIL(p->loop, is_readable(p->node_fd, 0));
}

static void free_pair(struct pair *p)
{
    kf_channel_free(p->channel);
    loop_free(p->loop);
    close(p->node_fd);
}

/* The node reads to the end: it must get a reset instead of the whole request. */
static void assert_request_is_lost(const struct pair *p)
{
    uint8_t bytes[NODE_BUFFER_BYTES];
    ssize_t n, total = 0;

    while ((n = recv(p->node_fd, bytes, sizeof(bytes), 0)) > 0)
        total += n;
    assert_true(total < LARGE_BYTES);
    assert_int_equal(n, -1);
    assert_int_equal(errno, ECONNRESET);
}

static void a_request_that_timed_out_is_not_delivered_later(void **state)
{
    struct pair p;

    (void)state;
    connect_pair(&p);
    queue_large_request(&p, 20);
    TURN_UNTIL(p.loop, p.down_error);
    assert_int_equal(p.call_error, ERR_TIMEOUT);
    assert_request_is_lost(&p);
    free_pair(&p);
}

static void the_request_of_a_freed_channel_is_not_delivered_later(void **state)
{
    struct pair p;

    (void)state;
    connect_pair(&p);
    send_large_request(&p);
    kf_channel_cancel(p.channel, &p);
    p.channel = kf_channel_free(p.channel);
    assert_request_is_lost(&p);
    free_pair(&p);
}

static _Noreturn void run_sender(int listener)
{
    struct pair p;

    open_channel(&p, listener);
    TURN_UNTIL(p.loop, kf_channel_is_up(p.channel));
    queue_large_request(&p, TEST_DEADLINE_MS);
    while (!p.down_error && !loop_turn(p.loop, -1))
        continue;
    _exit(1);
}

static void the_request_of_a_killed_process_is_not_delivered_later(void **state)
{
    int listener = open_listener();
    pid_t child = fork();
    struct pair p = { 0 };

    (void)state;
    assert_true(child >= 0);
    if (!child)
        run_sender(listener);
    p.node_fd = accept_connection(listener);
    answer_versions(p.node_fd);
    assert_true(is_readable(p.node_fd, TEST_DEADLINE_MS));
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_request_is_lost(&p);
    free_pair(&p);
}

static void a_shortened_timeout_outlasts_the_cancellation(void **state)
{
    struct pair p;

    (void)state;
    connect_pair(&p);
    send_large_request(&p);
    assert_true(kf_channel_has_undelivered(p.channel));
    kf_channel_shorten_timeout(p.channel, &p, 1);
    kf_channel_shorten_timeout(p.channel, &p, NEVER_MS);
    kf_channel_cancel(p.channel, &p);
    TURN_UNTIL(p.loop, p.down_error);
    assert_int_equal(p.down_error, ERR_TIMEOUT);
    assert_int_equal(p.call_error, ERR_OK);
    assert_request_is_lost(&p);
    free_pair(&p);
}

static void an_idle_channel_closes_without_a_reset(void **state)
{
    struct pair p;
    uint8_t byte;

    (void)state;
    connect_pair(&p);
    assert_false(kf_channel_has_undelivered(p.channel));
    p.channel = kf_channel_free(p.channel);
    assert_int_equal(recv(p.node_fd, &byte, 1, 0), 0);
    free_pair(&p);
}

TEST_MAIN(TEST(a_request_that_timed_out_is_not_delivered_later),
          TEST(the_request_of_a_freed_channel_is_not_delivered_later),
          TEST(the_request_of_a_killed_process_is_not_delivered_later),
          TEST(a_shortened_timeout_outlasts_the_cancellation), TEST(an_idle_channel_closes_without_a_reset))
