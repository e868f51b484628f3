/* Closes the connections of producers and consumers once, between two requests (listener.h). */
#include "broker/net/conn.h"
#include "broker/net/conn_request.h"

/* After this long, the clients' own timeouts have expired. */
enum { RECONNECT_MS = 60000 };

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
    if (!c->zombie && !c->has_one_way && loop_now_ms(c->l->o.loop) < c->reconnect_until_ms)
        request_is_last(r);
}
