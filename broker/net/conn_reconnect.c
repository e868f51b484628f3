/* Closes the connections of producers and consumers once, between two requests (listener.h). */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include "broker/net/conn.h"
#include "broker/net/conn_request.h"

/* After this long, the clients' own timeouts have expired. */
enum { RECONNECT_MS = 60000 };
enum { LINGER_MS = 10000, DISCARD_BYTES = 64 * 1024 };

void listener_ask_to_reconnect(struct listener *l)
{
    if (l->o.privileged)
        return;
    list_each(node, &l->conns)
        list_item(node, struct conn, node)->reconnect_until_ms = loop_now_ms(l->o.loop) + RECONNECT_MS;
}

void request_allow_reconnect(struct request *r)
{
    struct conn *c = r->conn;

    c->has_one_way |= r->one_way;
    if (c->zombie || c->has_one_way || loop_now_ms(c->l->o.loop) >= c->reconnect_until_ms)
        return;
    c->is_reconnecting = true;
    request_is_last(r);
}

static void end_output(struct conn *c)
{
    if (c->tls) {
        (void)SSL_shutdown(c->tls);
        SSL_set_quiet_shutdown(c->tls, 1); /* tls_free must not use the socket again */
        ERR_clear_error();
    }
    (void)shutdown(c->watch.fd, SHUT_WR);
}

/* Closing a socket with unread requests resets the connection, which can destroy responses that the client
 * has not read yet. A producer without idempotence would then send the same records again. */
bool conn_linger(struct conn *c)
{
    struct loop *loop = c->l->o.loop;
    char discarded[DISCARD_BYTES];
    ssize_t n;

    if (!c->is_reconnecting)
        return false;
    if (!c->linger_until_ms) {
        c->linger_until_ms = loop_now_ms(loop) + LINGER_MS;
        loop_timer_set(loop, &c->mute, c->linger_until_ms);
        end_output(c);
    }
    if (loop_now_ms(loop) >= c->linger_until_ms)
        return false;
    n = recv(c->watch.fd, discarded, sizeof(discarded), MSG_TRUNC);
    return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}
