#include "broker/net/listener.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/net/conn.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/log.h"
#include "common/loop_load.h"
#include "common/net.h"
#include "common/tls/tls.h"

enum {
    BACKLOG = 65535,       /* the kernel has it at net.core.somaxconn; who finds it full waits a second */
    ACCEPTS_PER_TURN = 16, /* clients that are there do not wait for thousands that come */
    ACCEPT_RETRY_MS = 100, /* after the process ran out of descriptors */
    TELL_AGAIN_MS = 60000,
};

/* Small buffers and large ones are kept apart, so that a rare large frame finds one. */
struct stream_input *listener_take_in(struct listener *l, size_t n)
{
    bool large = n > IN_BYTES_MIN;
    struct stream_input *b = l->spare_in[large];

    if (b && b->capacity >= n) {
        l->spare_in[large] = b->next;
        l->spare_in_bytes -= b->capacity;
        return b;
    }
    b = mem_try(sizeof(*b) + n);
    if (b)
        *b = (struct stream_input){ .capacity = n };
    return b;
}

void listener_give_in(struct listener *l, struct stream_input *b)
{
    bool large = b->capacity > IN_BYTES_MIN;

    if (b->stream || l->spare_in_bytes + b->capacity > SPARE_BYTES_MAX) {
        stream_input_unref(b);
        return;
    }
    b->next = l->spare_in[large];
    l->spare_in[large] = b;
    l->spare_in_bytes += b->capacity;
}

struct buf listener_take_out(struct listener *l)
{
    return l->spare_out_n ? l->spare_out[--l->spare_out_n] : (struct buf){ 0 };
}

void listener_give_out(struct listener *l, struct buf *b)
{
    if (l->spare_out_n == ARRAY_LEN(l->spare_out) || b->capacity > SPARE_OUT_BYTES_MAX) {
        buf_done(b);
        return;
    }
    b->n = 0;
    l->spare_out[l->spare_out_n++] = *b;
    *b = (struct buf){ 0 };
}

struct request_slot *listener_take_request(struct listener *l)
{
    struct request_slot *s = l->spare_requests;

    if (!s)
        return mem_new(struct request_slot);
    l->spare_requests = s->next;
    l->spare_requests_n--;
    return s;
}

void listener_give_request(struct listener *l, struct request_slot *s)
{
    if (!l || l->spare_requests_n >= SPARE_REQUESTS_MAX) {
        arena_done(&s->arena);
        mem_free(s);
        return;
    }
    arena_clear(&s->arena);
    s->next = l->spare_requests;
    l->spare_requests = s;
    l->spare_requests_n++;
}

void listener_touch(struct listener *l, struct conn *c)
{
    c->active_ms = loop_now_ms(l->o.loop);
    list_remove(&c->node);
    list_push(&l->conns, &c->node);
    if (!l->idle.slot && l->o.idle_ms_max > 0)
        loop_timer_set(l->o.loop, &l->idle, clock_after_ms(c->active_ms, l->o.idle_ms_max));
}

/* A parked request is not idleness, and neither is a request or a response that takes long to transfer. */
static bool is_in_use(const struct conn *c, int64_t since_ms)
{
    return c->oldest || reservation_waits(&c->reservation) ||
           (c->in && c->reservation.progress_ms > since_ms) ||
           (conn_out_left(c) && c->backlog.progress_ms > since_ms);
}

/* The oldest connection decides when to look again; no one there, no timer. */
static void idle_check(struct loop_timer *t)
{
    struct listener *l = container_of(t, struct listener, idle);
    int64_t limit = loop_now_ms(l->o.loop) - l->o.idle_ms_max;

    list_each_item (c, &l->conns, struct conn, node) {
        if (c->active_ms > limit) {
            loop_timer_set(l->o.loop, t, clock_after_ms(c->active_ms, l->o.idle_ms_max));
            return;
        }
        if (is_in_use(c, limit))
            listener_touch(l, c);
        else
            conn_close(c, "idle");
    }
}

uint8_t listener_peer_bytes(const struct sockaddr *a, uint8_t *ret)
{
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)a;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)a;

    if (a->sa_family == AF_INET) {
        memcpy(ret, &v4->sin_addr, 4);
        return 4;
    }
    if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) {
        memcpy(ret, v6->sin6_addr.s6_addr + 12, 4);
        return 4;
    }
    memcpy(ret, &v6->sin6_addr, 16);
    return 16;
}

static void accept_resume(struct loop_timer *t)
{
    struct listener *l = container_of(t, struct listener, retry_accept);

    (void)loop_rewatch(l->o.loop, &l->watch, EPOLLIN);
}

bool listener_is_to_tell(struct listener *l, int64_t *told_ms)
{
    int64_t now_ms = loop_now_ms(l->o.loop);

    if (*told_ms && now_ms - *told_ms < TELL_AGAIN_MS)
        return false;
    *told_ms = now_ms;
    return true;
}

/* Who comes waits in the kernel's queue. */
static void hold(struct listener *l, int64_t ms)
{
    (void)loop_rewatch(l->o.loop, &l->watch, 0);
    loop_timer_in(l->o.loop, &l->retry_accept, ms);
}

static void accept_failed(struct listener *l, int error)
{
    if (error == EAGAIN || error == EINTR || error == ECONNABORTED)
        return;
    if (listener_is_to_tell(l, &l->failure_told_ms))
        log_event(LOG_WARN, "accept_failed", "listener=%s error=%s", l->name,
                  strerrordesc_np(error));
    hold(l, ACCEPT_RETRY_MS);
}

/* Who has not finished a handshake counts too. `waits`: somebody is there. */
static bool is_full(struct listener *l, bool waits)
{
    uint32_t limit;
    const char *property = conn_limits_full(l, &limit);

    if (!property)
        return false;
    if (waits) {
        if (listener_is_to_tell(l, &l->refusal_told_ms))
            log_event(LOG_WARN, "clients_wait", "listener=%s reason=%s limit=%u", l->name, property, limit);
        hold(l, ACCEPT_RETRY_MS);
    }
    return true;
}

bool listener_lets_in(const struct listener *l, const uint8_t *peer, uint8_t peer_n)
{
    uint32_t address;

    if (!l->chooses || peer_n != 4)
        return !l->chooses;
    address = (uint32_t)peer[0] << 24 | (uint32_t)peer[1] << 16 | (uint32_t)peer[2] << 8 | peer[3];
    for (unsigned i = 0; i < l->let_in_n; i++)
        if (cidr_has(&l->let_in[i], address))
            return true;
    return false;
}

static bool is_refused(struct listener *l, int fd, const uint8_t *peer, uint8_t peer_n)
{
    uint32_t limit;

    if (!listener_lets_in(l, peer, peer_n)) {
        if (listener_is_to_tell(l, &l->refusal_told_ms))
            log_event(LOG_WARN, "connection_refused", "listener=%s reason=klamm.networks.file",
                      l->name);
        close(fd);
        return true;
    }
    if (conn_limits_is_reserved(l, fd)) {
        if (listener_is_to_tell(l, &l->refusal_told_ms))
            log_event(LOG_WARN, "connection_refused", "listener=%s reason=file_limit", l->name);
        close(fd);
        return true;
    }
    if (!conn_limits_refuse(l, peer, peer_n, &limit))
        return conn_limits_hold(l, fd, peer, peer_n);
    if (listener_is_to_tell(l, &l->refusal_told_ms))
        log_event(LOG_WARN, "connection_refused", "listener=%s reason=max.connections.per.ip limit=%u",
                  l->name, limit);
    close(fd);
    return true;
}

static void take(struct listener *l, int fd, const uint8_t *peer, uint8_t peer_n)
{
    int one = 1;

    listener_count(l, LISTENER_ACCEPTED, 1);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
    if (l->handshakes)
        handshakes_begin(l->handshakes, fd, l->o.tls, peer, peer_n);
    else if (!conn_new(l, fd, peer, peer_n))
        close(fd);
}

static void accept_ready(struct loop_watch *w, uint32_t events)
{
    struct listener *l = container_of(w, struct listener, watch);

    (void)events;
    for (int i = 0; i < ACCEPTS_PER_TURN && !is_full(l, i == 0); i++) {
        struct sockaddr_storage a;
        socklen_t n = sizeof(a);
        uint8_t peer[16], peer_n;
        int64_t wait_ms;
        int fd = accept4(w->fd, (struct sockaddr *)&a, &n, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0) {
            accept_failed(l, errno);
            return;
        }
        peer_n = listener_peer_bytes((const struct sockaddr *)&a, peer);
        if (!is_refused(l, fd, peer, peer_n))
            take(l, fd, peer, peer_n);
        wait_ms = conn_limits_came(l, loop_now_ms(l->o.loop));
        if (wait_ms) {
            hold(l, wait_ms);
            return;
        }
    }
}

/* All addresses: IPv6 with IPv4 mapped where the kernel has it, else IPv4. */
static err_t bind_any(const struct listener_options *o, int *ret_fd, struct why *reterr)
{
    const char *hosts[] = { *o->host ? o->host : "::", *o->host ? NULL : "0.0.0.0" };
    char port[8], shown[320];
    err_t e = ERR_INVALID;

    snprintf(port, sizeof(port), "%u", o->port);
    snprintf(shown, sizeof(shown), "%s://%s:%s", o->name, o->host, port);
    (void)why(reterr, e, "listener %s: cannot resolve the host", shown);
    for (unsigned i = 0; e && i < ARRAY_LEN(hosts) && hosts[i]; i++) {
        struct addrinfo hints = { .ai_flags = AI_PASSIVE | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM };
        struct addrinfo *found = NULL;

        if (getaddrinfo(hosts[i], port, &hints, &found))
            continue;
        for (struct addrinfo *a = found; e && a; a = a->ai_next) {
            *ret_fd = net_listen(a, BACKLOG);
            e = *ret_fd >= 0 ? ERR_OK
                             : why(reterr, ERR_INVALID, "cannot bind listener %s: %s", shown,
                                   strerrordesc_np(errno));
        }
        freeaddrinfo(found);
    }
    return e;
}

static err_t start_tls(struct listener *l)
{
    return handshakes_new(l->o.loop, l->name, conn_tls_new, l, &l->handshakes);
}

err_t listener_new(const struct listener_options *o, struct listener **ret, struct why *reterr)
{
    OWNED(listener) l = mem_new(struct listener);
    err_t e;

    l->o = *o;
    l->o.tls = NULL; /* the caller's, until there is a reference to it */
    l->name = mem_strdup(o->name);
    l->o.name = l->name;
    l->load = loop_load(o->loop);
    list_init(&l->conns);
    list_init(&l->senders);
    list_init(&l->limited);
    conn_review_init(l);
    l->rate_most = INT32_MAX;
    l->idle.fire = idle_check;
    l->retry_accept.fire = accept_resume;
    l->watch = (struct loop_watch){ .fd = -1, .events = o->paused ? 0 : EPOLLIN,
                                    .ready = accept_ready };
    e = bind_any(o, &l->watch.fd, reterr);
    if (e)
        return e;

    l->o.host = NULL;
    l->port = net_port(l->watch.fd);
    l->o.tls = tls_context_ref(o->tls);
    e = o->tls ? start_tls(l) : ERR_OK;
    if (!e)
        e = loop_watch(o->loop, &l->watch);
    if (e)
        return why(reterr, e, "cannot accept connections on listener %s: %s", o->name, err_text(e));
    conn_limits_join(l);
    listener_counts_init(l);

    *ret = l;
    l = NULL;
    return ERR_OK;
}

static void free_spares(struct listener *l)
{
    for (unsigned i = 0; i < ARRAY_LEN(l->spare_in); i++)
        for (struct stream_input *b; (b = l->spare_in[i]);) {
            l->spare_in[i] = b->next;
            mem_free(b);
        }
    while (l->spare_out_n)
        buf_done(&l->spare_out[--l->spare_out_n]);
    for (struct request_slot *s; (s = l->spare_requests);) {
        l->spare_requests = s->next;
        arena_done(&s->arena);
        mem_free(s);
    }
}

struct listener *listener_free(struct listener *l)
{
    if (!l)
        return NULL;
    if (l->watch.fd >= 0) {
        loop_unwatch(l->o.loop, &l->watch);
        close(l->watch.fd);
    }
    conn_review_done(l);
    l->handshakes = handshakes_free(l->handshakes);
    tls_context_free(l->o.tls);
    loop_timer_clear(l->o.loop, &l->idle);
    loop_timer_clear(l->o.loop, &l->retry_accept);
    list_each(node, &l->conns)
        conn_destroy(list_item(node, struct conn, node));
    conn_limits_leave(l);
    listener_counts_done(l);
    free_spares(l);
    mem_free(l->let_in);
    mem_free(l->name);
    mem_free(l);
    return NULL;
}

void listener_resume(struct listener *l)
{
    if (l->watch.fd >= 0)
        (void)loop_rewatch(l->o.loop, &l->watch, EPOLLIN);
}

void listener_shut(struct listener *l)
{
    if (l->watch.fd >= 0) {
        loop_unwatch(l->o.loop, &l->watch);
        loop_timer_clear(l->o.loop, &l->retry_accept);
        close(l->watch.fd);
        l->watch.fd = -1;
    }
    list_each(node, &l->conns)
        conn_revoke(list_item(node, struct conn, node), "the listener was closed");
}

bool listener_is_shut(const struct listener *l)
{
    return l->watch.fd < 0;
}

void listener_let_in(struct listener *l, const struct cidr *from, unsigned n)
{
    mem_free(l->let_in);
    l->let_in = mem_zero((n + 1) * sizeof(*from));
    memcpy(l->let_in, from, n * sizeof(*from));
    l->let_in_n = n;
    l->chooses = true;
    list_each_item (c, &l->conns, struct conn, node)
        if (!listener_lets_in(l, c->peer, c->peer_n))
            conn_revoke(c, "the client's address is not in an allowed network");
}

uint16_t listener_port(const struct listener *l)
{
    return l->port;
}

uint32_t listener_connections(const struct listener *l)
{
    return l->conns_n + (l->handshakes ? handshakes_n(l->handshakes) : 0);
}

void listener_set_tls(struct listener *l, SSL_CTX *c)
{
    SSL_CTX *old = l->o.tls;

    INVARIANT(l->handshakes && c);
    l->o.tls = tls_context_ref(c);
    tls_context_free(old);
    if (l->o.reviews_certificates) {
        l->review.tls_edition++;
        conn_review_request(l);
    }
}
