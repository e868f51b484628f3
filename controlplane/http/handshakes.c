#include "controlplane/http/handshakes.h"

#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <openssl/err.h>
#include <poll.h>
#include <unistd.h>

#include "common/list.h"
#include "common/mem.h"
#include "controlplane/auxdb/worker.h"

enum {
    THREADS_MAX = 4,
    QUEUED_MAX = 64,
    READ_BYTES = 960, /* libevent keeps this room on an idle connection; with its header it is 1 KiB */
};

struct handshakes {
    struct event_base *base;
    SSL_CTX *tls;
    struct evconnlistener *listener;
    struct aux_worker *worker; /* NULL while it is being stopped */
    struct list open;
    unsigned queued; /* handshakes that are not waiting for their peer */
};

struct handshake {
    struct list link;
    struct handshakes *all;
    struct bufferevent *buffer;
    SSL *ssl;
    struct event *event;
    bool has_started;
    int result; /* of SSL_get_error */
};

static void add_queued(struct handshakes *all)
{
    if (++all->queued == QUEUED_MAX)
        (void)evconnlistener_disable(all->listener);
}

static void free_handshake(struct handshake *h)
{
    list_remove(&h->link);
    event_free(h->event);
    (void)bufferevent_decref(h->buffer);
    mem_free(h);
}

/* On a thread. A client that gave up while it was in the kernel's queue is not worth the work. */
static void advance_handshake(void *ctx)
{
    struct handshake *h = ctx;
    struct pollfd peer = { .fd = SSL_get_fd(h->ssl), .events = POLLRDHUP };

    h->result = SSL_ERROR_SYSCALL;
    if (!SSL_in_before(h->ssl) || poll(&peer, 1, 0) != 1)
        h->result = SSL_get_error(h->ssl, SSL_do_handshake(h->ssl));
    ERR_clear_error();
}

static void submit_step(evutil_socket_t fd, short what, void *ctx);

static void finish_step(void *ctx)
{
    struct handshake *h = ctx;
    struct handshakes *all = h->all;

    if (!all->worker)
        return;
    if (all->queued-- == QUEUED_MAX)
        (void)evconnlistener_enable(all->listener);
    if ((h->result == SSL_ERROR_WANT_READ || h->result == SSL_ERROR_WANT_WRITE) &&
        !event_assign(h->event, all->base, SSL_get_fd(h->ssl),
                      h->result == SSL_ERROR_WANT_READ ? EV_READ : EV_WRITE, submit_step, h) &&
        !event_add(h->event, NULL))
        return;
    if (h->result != SSL_ERROR_NONE || bufferevent_enable(h->buffer, EV_READ))
        bufferevent_trigger_event(h->buffer, BEV_EVENT_READING | BEV_EVENT_ERROR, 0);
    free_handshake(h);
}

static void submit_step(evutil_socket_t fd, short what, void *ctx)
{
    struct handshake *h = ctx;

    (void)fd;
    (void)what;
    if (h->has_started)
        add_queued(h->all);
    else
        (void)bufferevent_disable(h->buffer, EV_READ | EV_WRITE);
    h->has_started = true;
    aux_worker_submit(h->all->worker, advance_handshake, finish_step, h);
}

/* evhttp cannot adopt an established connection. It gets one that claims to be established, and the first
 * step disables that before the loop polls again. */
struct bufferevent *handshakes_open_buffer(struct handshakes *all)
{
    SSL *ssl = SSL_new(all->tls);
    struct bufferevent *buffer;
    struct handshake *h;

    if (!ssl)
        return NULL;
    SSL_set_accept_state(ssl);
    SSL_set1_verify_cert_store(ssl, SSL_CTX_get_cert_store(all->tls)); /* a CA rotation replaces the store */
    SSL_set_mode(ssl, SSL_MODE_NO_AUTO_CHAIN);                         /* which this would read too */
    buffer = bufferevent_openssl_socket_new(all->base, -1, ssl, BUFFEREVENT_SSL_OPEN, BEV_OPT_CLOSE_ON_FREE);
    if (!buffer)
        return NULL;
    (void)bufferevent_set_max_single_read(buffer, READ_BYTES);
    bufferevent_incref(buffer);
    h = mem_new(struct handshake);
    *h = (struct handshake){ .all = all, .buffer = buffer, .ssl = ssl };
    h->event = event_new(all->base, -1, 0, submit_step, h);
    list_push(&all->open, &h->link);
    add_queued(all);
    event_active(h->event, 0, 0);
    return buffer;
}

struct handshakes *handshakes_new(struct event_base *base, SSL_CTX *tls, struct evconnlistener *listener)
{
    struct handshakes *all = mem_new(struct handshakes);
    long cpus = sysconf(_SC_NPROCESSORS_ONLN);

    *all = (struct handshakes){ .base = base, .tls = tls, .listener = listener };
    list_init(&all->open);
    all->worker = aux_worker_new(base, cpus > THREADS_MAX ? THREADS_MAX : cpus > 1 ? (size_t)cpus - 1 : 1);
    if (all->worker)
        return all;
    mem_free(all);
    return NULL;
}

void handshakes_free(struct handshakes *all)
{
    struct aux_worker *worker = all ? all->worker : NULL;

    if (!all)
        return;
    all->worker = NULL;
    aux_worker_free(worker);
    list_each (at, &all->open)
        free_handshake(list_item(at, struct handshake, link));
    mem_free(all);
}
