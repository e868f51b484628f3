/* Keeps a request from taking effect after its sender has given it up and sent it again.
 *
 * The sender resets a connection that it abandons, but the request may already be in this host's buffers, and
 * the reset may be lost. A request is therefore dropped if its connection has closed, and a sender's newer
 * connection closes its older ones. */
#include <poll.h>

#include "api/kafka/api_keys.h"
#include "broker/net/conn.h"
#include "common/clock.h"
#include "common/map.h"

/* The requests whose late copy could undo a later request, because no epoch fences it. The first two come
 * from producers, and would end their next transaction or fence their successor. */
static bool is_order_sensitive(int16_t api_key)
{
    switch (api_key) {
    case KF_API_END_TXN:
    case KF_API_INIT_PRODUCER_ID:
    case KF_API_WRITE_TXN_MARKERS:
    case KF_API_INITIALIZE_SHARE_GROUP_STATE:
    case KF_API_WRITE_SHARE_GROUP_STATE:
    case KF_API_DELETE_SHARE_GROUP_STATE:
    case KF_API_ENVELOPE:
    case KF_API_BROKER_HEARTBEAT:
    case KF_API_ASSIGN_REPLICAS_TO_DIRS:
    case KF_API_ADD_RAFT_VOTER:
    case KF_API_REMOVE_RAFT_VOTER:
    case KF_API_UPDATE_RAFT_VOTER: return true;
    default: return false;
    }
}

/* Apache Kafka's ID for markers has this form too: broker-N-txn-marker-sender. */
char *listener_make_sender_id(int32_t node_id, const char *purpose)
{
    return mem_printf("broker-%d-%s-sender", node_id, purpose);
}

static bool is_sender_id(struct str id)
{
    static const struct str prefix = STR_LIT("broker-"), suffix = STR_LIT("-sender");

    return id.n > prefix.n + suffix.n && str_eq(str_make(id.p, prefix.n), prefix) &&
           str_eq(str_make(id.p + id.n - suffix.n, suffix.n), suffix);
}

/* A sender waits for the ApiVersions response before it uses a connection, so the list has the order in which
 * it used its connections, however late their other requests arrive. */
static void register_sender(struct conn *c, struct str client_id)
{
    if (!list_empty(&c->sender.node) || !is_sender_id(client_id))
        return;
    c->sender.id_hash = map_hash(0, client_id.p, client_id.n);
    list_push(&c->l->senders, &c->sender.node);
}

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

/* Anyone can claim a client ID, so the principal and the address must match too. */
static bool is_same_sender(const struct conn *a, const struct conn *b)
{
    return a->sender.id_hash == b->sender.id_hash && a->peer_n == b->peer_n &&
           memcmp(a->peer, b->peer, a->peer_n) == 0 && is_same_text(a->principal_type, b->principal_type) &&
           is_same_text(a->principal_name, b->principal_name);
}

static void close_predecessors(struct conn *c)
{
    if (list_empty(&c->sender.node) || c->sender.has_closed_predecessors)
        return;
    c->sender.has_closed_predecessors = true;
    for (struct list *node = c->l->senders.next; node != &c->sender.node; node = node->next) {
        struct conn *older = list_item(node, struct conn, sender.node);

        if (is_same_sender(older, c))
            conn_close(older, "the sender has replaced the connection");
    }
}

/* The kernel reports a close even if unread bytes precede it, or a network thread has the socket. */
static bool has_peer_closed(const struct conn *c)
{
    struct pollfd p = { .fd = c->watch.fd, .events = POLLRDHUP };

    return poll(&p, 1, 0) > 0;
}

bool conn_check_sender(struct conn *c, const struct request *r, bool is_admitted)
{
    if (r->api_key == KF_API_API_VERSIONS)
        register_sender(c, r->client_id);
    if (!is_admitted || !is_order_sensitive(r->api_key))
        return true;
    if (has_peer_closed(c))
        return false;
    close_predecessors(c);
    return true;
}

struct conn_history request_note_txn(struct request *r)
{
    struct conn_history before = r->conn->history;

    r->conn->history.txn_request_ns = clock_mono_ns();
    return before;
}
