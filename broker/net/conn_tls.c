#include <unistd.h>

#include "broker/config/principal_rules.h"
#include "broker/net/conn.h"
#include "common/log.h"
#include "common/tls/tls.h"

static void tell_way(struct listener *l, SSL *tls)
{
    bool kernel = tls_is_in_kernel(tls);

    if (l->tls_way_told)
        return;
    l->tls_way_told = true;
    log_event(LOG_INFO, "tls_encrypts", "listener=%s where=%s", l->name, kernel ? "kernel" : "broker");
}

/* False when no rule says whose the certificate is. With SASL the client says that itself. */
static bool name_client(struct conn *c, const char *name)
{
    const struct listener_options *o = &c->l->o;

    if (o->greet)
        return true;
    c->principal_name = name ? principal_rules_apply(o->principal_rules, name) : NULL;
    listener_count(c->l, name && !c->principal_name ? LISTENER_FAILED_LOGINS : LISTENER_LOGINS, 1);
    if (c->principal_name)
        conn_set_login_method(c, LOGIN_CERTIFICATE);
    if (!name || c->principal_name)
        return true;
    log_event(LOG_WARN, "client_without_name",
              "listener=%s subject=\"%s\" reason=\"no rule in ssl.principal.mapping.rules matches the "
              "certificate subject\"",
              c->l->name, name);
    return false;
}

/* The first request may have come with the end of the handshake: then `tls` has it already. */
void conn_tls_new(void *listener, const struct handshaken *h)
{
    struct listener *l = listener;
    /* The listener may have been shut, or its networks or context replaced, during the handshake. */
    bool admitted = !listener_is_shut(l) && listener_lets_in(l, h->peer, h->peer_n);
    struct conn *c = admitted ? conn_new(l, h->fd, h->peer, h->peer_n) : NULL;

    if (!c) {
        mem_free(h->name);
        tls_free(h->tls);
        close(h->fd);
        return;
    }
    c->tls = h->tls;
    c->tls_more = tls_has_more(h->tls);
    tell_way(l, h->tls);
    if (!name_client(c, h->name))
        conn_close(c, "the client certificate does not map to a principal");
    else if (conn_review_certificate(c))
        conn_wake(c);
    mem_free(h->name);
}

ssize_t conn_tls_recv(struct conn *c, void *p, size_t n)
{
    ssize_t got = tls_recv(c->tls, p, n);

    c->tls_more = got == (ssize_t)n && tls_has_more(c->tls);
    return got;
}

void conn_tls_suspect(struct conn *c, const uint8_t *first)
{
    if (c->last_frame_n || c->tls || first[0] != 0x16 || first[1] != 0x03 || /* RFC 8446, 5.1 */
        !listener_is_to_tell(c->l, &c->l->tls_client_told_ms))
        return;
    log_event(LOG_WARN, "client_with_tls",
              "listener=%s reason=\"the client uses TLS on a plaintext listener; "
              "set the client's security.protocol to match the listener\"",
              c->l->name);
}
