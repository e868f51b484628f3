#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/kafka/frame.h"
#include "broker/net/listener.h"
#include "tests/lib/test.h"
#include "tests/lib/wait.h"

enum { CLIENTS_MAX = 8, FRAME_BYTES_MAX = 1024 };

#define MARKER_SENDER "broker-1-txn-marker-sender"

struct world {
    struct loop *loop;
    struct listener *listener;
    const char *next_principal;
    unsigned logins, handled;
    struct client {
        int fd;
        const char *id;
    } clients[CLIENTS_MAX];
};

static void admit_client(struct request *r)
{
    struct world *w = r->ctx;

    w->logins++;
    request_admit(r, str_of(w->next_principal), false, 0);
    request_done(r);
}

static void count_request(struct request *r)
{
    ((struct world *)r->ctx)->handled++;
    request_done(r);
}

static void start_listener(struct world *w)
{
    struct listener_options o = { .name = "PEERS", .host = "127.0.0.1", .request_bytes_max = FRAME_BYTES_MAX,
                                  .connections_max = CLIENTS_MAX, .handle = count_request,
                                  .greet = admit_client, .greet_bytes_max = FRAME_BYTES_MAX, .ctx = w };

    *w = (struct world){ .next_principal = "broker" };
    assert_ok(loop_new(&w->loop));
    o.loop = w->loop;
    assert_ok(listener_new(&o, &w->listener, NULL));
}

static void stop_listener(struct world *w)
{
    listener_free(w->listener);
    loop_free(w->loop);
    for (unsigned i = 0; i < w->logins; i++)
        close(w->clients[i].fd);
}

static void send_request(const struct client *c, int16_t api_key)
{
    struct kf_header h = { .api_key = api_key, .api_version = kf_api(api_key)->min,
                           .client_id = str_of(c->id) };
    OWNED_BUF frame = { 0 };

    kf_frame_end(&frame, kf_request_begin(&h, &frame));
    assert_int_equal(send(c->fd, frame.p, frame.n, MSG_NOSIGNAL), frame.n);
}

/* The client's address is 127.0.0.`host`. */
static const struct client *connect_client(struct world *w, const char *id, uint32_t host)
{
    struct sockaddr_in from = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host) };
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
                              .sin_port = htons(listener_port(w->listener)) };
    unsigned before = w->logins;
    struct client *c = &w->clients[before];

    *c = (struct client){ socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), id };
    assert_true(c->fd >= 0);
    assert_int_equal(bind(c->fd, (struct sockaddr *)&from, sizeof(from)), 0);
    assert_int_equal(connect(c->fd, (struct sockaddr *)&to, sizeof(to)), 0);
    send_request(c, KF_API_API_VERSIONS);
    TURN_UNTIL(w->loop, w->logins > before);
    return c;
}

static void assert_handled(struct world *w, const struct client *c, int16_t api_key)
{
    unsigned before = w->handled;

    send_request(c, api_key);
    TURN_UNTIL(w->loop, w->handled > before);
}

/* Returns how many requests are handled if the client closes before the listener reads them. */
static unsigned count_handled_after_close(int16_t api_key)
{
    const struct client *c;
    struct world w;

    start_listener(&w);
    c = connect_client(&w, "any", 1);
    assert_int_equal(setsockopt(c->fd, IPPROTO_TCP, TCP_CORK, &(int){ 1 }, sizeof(int)), 0);
    send_request(c, api_key);
    assert_int_equal(shutdown(c->fd, SHUT_WR), 0); /* one segment carries the request and the close */
    TURN_UNTIL(w.loop, listener_connections(w.listener) == 0);
    stop_listener(&w);
    return w.handled;
}

static void order_sensitive_requests_of_a_closed_connection_are_dropped(void **state)
{
    (void)state;
    assert_int_equal(count_handled_after_close(KF_API_WRITE_TXN_MARKERS), 0);
    assert_int_equal(count_handled_after_close(KF_API_INITIALIZE_SHARE_GROUP_STATE), 0);
    assert_int_equal(count_handled_after_close(KF_API_WRITE_SHARE_GROUP_STATE), 0);
    assert_int_equal(count_handled_after_close(KF_API_DELETE_SHARE_GROUP_STATE), 0);
}

static void a_produce_request_of_a_closed_connection_is_handled(void **state)
{
    (void)state;
    assert_int_equal(count_handled_after_close(KF_API_PRODUCE), 1);
}

static void a_senders_new_connection_closes_its_old_one(void **state)
{
    OWNED_MEM char *id = listener_make_sender_id(1, "txn-marker");
    const struct client *old, *new;
    struct world w;

    (void)state;
    assert_string_equal(id, MARKER_SENDER);
    start_listener(&w);
    old = connect_client(&w, id, 1);
    new = connect_client(&w, id, 1);
    assert_handled(&w, new, KF_API_WRITE_TXN_MARKERS);
    send_request(old, KF_API_WRITE_TXN_MARKERS);
    TURN_UNTIL(w.loop, listener_connections(w.listener) == 1);
    assert_int_equal(w.handled, 1);
    assert_handled(&w, new, KF_API_WRITE_TXN_MARKERS);
    stop_listener(&w);
}

static void a_late_request_leaves_the_new_connection_open(void **state)
{
    const struct client *old, *new;
    struct world w;

    (void)state;
    start_listener(&w);
    old = connect_client(&w, MARKER_SENDER, 1);
    new = connect_client(&w, MARKER_SENDER, 1);
    assert_handled(&w, old, KF_API_WRITE_TXN_MARKERS);
    assert_handled(&w, new, KF_API_WRITE_TXN_MARKERS);
    stop_listener(&w);
}

static void other_clients_cannot_close_a_senders_connection(void **state)
{
    const struct client *sender;
    struct world w;

    (void)state;
    start_listener(&w);
    sender = connect_client(&w, MARKER_SENDER, 1);
    assert_handled(&w, connect_client(&w, "broker-2-txn-marker-sender", 1), KF_API_WRITE_TXN_MARKERS);
    assert_handled(&w, connect_client(&w, MARKER_SENDER, 2), KF_API_WRITE_TXN_MARKERS);
    assert_handled(&w, connect_client(&w, MARKER_SENDER, 1), KF_API_PRODUCE);
    w.next_principal = "alice";
    assert_handled(&w, connect_client(&w, MARKER_SENDER, 1), KF_API_WRITE_TXN_MARKERS);
    assert_handled(&w, sender, KF_API_WRITE_TXN_MARKERS);
    stop_listener(&w);
}

/* Earlier releases use this ID on every broker. */
static void connections_with_an_ordinary_id_coexist(void **state)
{
    const struct client *first;
    struct world w;

    (void)state;
    start_listener(&w);
    first = connect_client(&w, "klamm-transactions", 1);
    assert_handled(&w, connect_client(&w, "klamm-transactions", 1), KF_API_WRITE_TXN_MARKERS);
    assert_handled(&w, first, KF_API_WRITE_TXN_MARKERS);
    stop_listener(&w);
}

TEST_MAIN(TEST(order_sensitive_requests_of_a_closed_connection_are_dropped),
          TEST(a_produce_request_of_a_closed_connection_is_handled),
          TEST(a_senders_new_connection_closes_its_old_one),
          TEST(a_late_request_leaves_the_new_connection_open),
          TEST(other_clients_cannot_close_a_senders_connection),
          TEST(connections_with_an_ordinary_id_coexist))
