#include "broker/net/conn_limits.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/kafka/api_keys.h"
#include "api/kafka/frame.h"
#include "broker/net/listener.h"
#include "common/clock.h"
#include "tests/lib/test.h"

enum { FDS_MAX = 32, SETTLED_MS = 300 };

/* A broker with two listeners: BROKERS is the one of the brokers. */
struct node {
    struct loop *loop;
    struct conn_limits *limits;
    struct listener *brokers, *clients;
    int fd[FDS_MAX], n;
};

static void handle(struct request *r)
{
    static const uint8_t body[4];
    struct buf b = { 0 };

    buf_put(&b, body, sizeof(body));
    request_reply_raw(r, &b, NULL, NULL, 0);
}

static struct listener *open_listener(struct node *n, const char *name, bool privileged)
{
    struct listener_options o = { .loop = n->loop, .name = name, .host = "127.0.0.1",
                                  .request_bytes_max = 1 << 20, .idle_ms_max = 600000,
                                  .connections_max = INT32_MAX, .limits = n->limits,
                                  .is_management = strcmp(name, "REPLICATION") == 0,
                                  .privileged = privileged, .handle = handle };
    struct listener *l;
    struct why why;

    assert_ok(listener_new(&o, &l, &why));
    return l;
}

static void apply(struct node *n, const char *more)
{
    OWNED_MEM char *all =
        mem_printf("process.roles=broker\nnode.id=1\ncontroller.quorum.voters=9@localhost:9093\n"
                   "listeners=BROKERS://:9092,CLIENTS://:9094\ncontroller.listener.names=CONTROLLER\n"
                   "listener.security.protocol.map=CONTROLLER:PLAINTEXT,BROKERS:PLAINTEXT,CLIENTS:PLAINTEXT\n"
                   "inter.broker.listener.name=BROKERS\nlog.dirs=/a\n%s",
                   more);
    struct image *image = image_new();
    struct properties *p = NULL;
    struct config_levels l;
    struct config *c;
    struct why why;

    assert_ok(properties_parse(str_of(all), &p, &why));
    assert_ok(config_new(p, NULL, &c, &why));
    l = config_levels(c, image);
    conn_limits_apply(n->limits, &l);
    image_free(image);
    config_free(c);
}

static void open_node(struct node *n, const char *properties)
{
    *n = (struct node){ 0 };
    assert_ok(loop_new(&n->loop));
    n->limits = conn_limits_new(n->loop);
    n->brokers = open_listener(n, "BROKERS", true);
    n->clients = open_listener(n, "CLIENTS", false);
    apply(n, properties);
}

static void close_node(struct node *n)
{
    while (n->n)
        close(n->fd[--n->n]);
    listener_free(n->brokers);
    listener_free(n->clients);
    conn_limits_free(n->limits);
    loop_free(n->loop);
}

static void run_for(struct node *n, int64_t ms)
{
    for (int64_t until = clock_mono_ms() + ms; clock_mono_ms() < until;)
        assert_ok(loop_turn(n->loop, 5));
}

static void dial(struct node *n, const struct listener *l, int count)
{
    struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons(listener_port(l)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };

    for (int i = 0; i < count; i++) {
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

        assert_true(n->n < FDS_MAX);
        assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof(a)), 0);
        n->fd[n->n++] = fd;
    }
    run_for(n, SETTLED_MS);
}

/* The kernel took them; whether the node did is another matter. */
static int closed(const struct node *n)
{
    int count = 0;

    for (int i = 0; i < n->n; i++) {
        char byte;
        ssize_t got = recv(n->fd[i], &byte, 1, MSG_DONTWAIT | MSG_PEEK);

        count += got == 0 || (got < 0 && errno != EAGAIN);
    }
    return count;
}

#define EXPECT(n, brokers_n, clients_n, closed_n)                                                  \
    do {                                                                                           \
        assert_int_equal(listener_connections((n)->brokers), brokers_n);                           \
        assert_int_equal(listener_connections((n)->clients), clients_n);                           \
        assert_int_equal(closed(n), closed_n);                                                     \
    } while (0)

static void clients_wait_and_brokers_come_in_their_place(void **state)
{
    struct node n;

    (void)state;
    open_node(&n, "max.connections=3\n");
    dial(&n, n.clients, 5);
    EXPECT(&n, 0, 3, 0);
    dial(&n, n.brokers, 2);
    EXPECT(&n, 2, 1, 2);
    for (int i = 0; i < 3; i++) /* the first of them, and who waited */
        close(n.fd[i]);
    n.fd[0] = n.fd[--n.n], n.fd[1] = n.fd[--n.n], n.fd[2] = n.fd[--n.n];
    run_for(&n, SETTLED_MS);
    EXPECT(&n, 2, 1, 0);
    close_node(&n);
}

static void clients_go_when_fewer_may_be_there(void **state)
{
    struct node n;

    (void)state;
    open_node(&n, "");
    dial(&n, n.clients, 6);
    apply(&n, "max.connections=4\n");
    run_for(&n, SETTLED_MS);
    EXPECT(&n, 0, 4, 2);
    close_node(&n);
}

static void a_listener_has_a_limit_of_its_own(void **state)
{
    struct node n;

    (void)state;
    open_node(&n, "listener.name.clients.max.connections=2\n");
    dial(&n, n.clients, 3);
    dial(&n, n.brokers, 3);
    EXPECT(&n, 3, 2, 0);
    close_node(&n);
}

static void an_address_has_only_so_many(void **state)
{
    struct node n;

    (void)state;
    open_node(&n, "max.connections.per.ip=2\n");
    dial(&n, n.clients, 1);
    dial(&n, n.brokers, 3);
    EXPECT(&n, 1, 1, 2);
    apply(&n, "max.connections.per.ip=1\nmax.connections.per.ip.overrides=::1:1, localhost:4 ,10.0.0.1:0\n");
    dial(&n, n.clients, 3);
    EXPECT(&n, 1, 3, 3);
    close_node(&n);
}

static void new_connections_come_only_so_fast(void **state)
{
    struct node n;

    (void)state;
    open_node(&n, "listener.name.clients.max.connection.creation.rate=1\n");
    dial(&n, n.clients, 14);
    EXPECT(&n, 0, 11, 0);
    dial(&n, n.brokers, 14);
    EXPECT(&n, 14, 11, 0);
    run_for(&n, 1000);
    EXPECT(&n, 14, 12, 0);
    close_node(&n);
}

/* Ten seconds' worth may come at once. */
static void who_comes_too_fast_is_closed_in_its_time(void **state)
{
    struct node n;

    (void)state;
    open_node(&n, "");
    conn_limits_rate(n.limits, (struct str){ 0 }, 1);
    dial(&n, n.brokers, 12); /* as brokers do */
    dial(&n, n.clients, 12);
    assert_int_equal(closed(&n), 0);
    run_for(&n, 1000);
    assert_int_equal(closed(&n), 2);
    conn_limits_clear_rates(n.limits);
    conn_limits_rate(n.limits, (struct str){ 0 }, 1);
    conn_limits_rate(n.limits, str_of("127.0.0.1"), 1000);
    dial(&n, n.clients, 5);
    run_for(&n, 1000);
    assert_int_equal(closed(&n), 2);
    close_node(&n);
}

static void a_management_listener_has_no_limits(void **state)
{
    struct node n;

    (void)state;
    open_node(&n, "");
    listener_free(n.brokers);
    n.brokers = open_listener(&n, "REPLICATION", true);
    apply(&n, "max.connections=25\nmax.connections.per.ip=2\nmax.connection.creation.rate=1\n");
    dial(&n, n.brokers, 20);
    assert_int_equal(listener_connections(n.brokers), 20);
    dial(&n, n.clients, 3);
    assert_int_equal(listener_connections(n.clients), 2);
    close_node(&n);
}

TEST_MAIN(TEST(a_management_listener_has_no_limits), TEST(who_comes_too_fast_is_closed_in_its_time),
          TEST(clients_wait_and_brokers_come_in_their_place), TEST(clients_go_when_fewer_may_be_there),
          TEST(a_listener_has_a_limit_of_its_own), TEST(an_address_has_only_so_many),
          TEST(new_connections_come_only_so_fast))
