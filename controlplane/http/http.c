#include "controlplane/http/http.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/queue.h>
#include <sys/resource.h>

#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#include <event2/keyvalq_struct.h>
#include <event2/listener.h>

#include "common/clock.h"
#include "common/hex.h"
#include "common/limits.h"
#include "common/log.h"
#include "common/mem.h"
#include "common/net.h"
#include "common/uuid.h"
#include "controlplane/http/guard.h"

enum { ACCEPT_AGAIN_MS = 200, ACCEPT_SAY_MS = 60000, BACKLOG = 4096 };

struct http_server {
    struct http_server_options o;
    struct evhttp *http;
    struct guard *guard;
    struct handshakes *handshakes; /* NULL: plain HTTP */
};

static struct bufferevent *new_connection(struct event_base *base, void *ctx)
{
    struct http_server *s = ctx;

    (void)base;
    return guard_connection(s->guard, s->handshakes);
}

static struct bufferevent *buffer_of(struct evhttp_request *raw)
{
    return evhttp_connection_get_bufferevent(evhttp_request_get_connection(raw));
}

static const char *method_name(const struct evhttp_request *raw)
{
    switch (evhttp_request_get_command(raw)) {
    case EVHTTP_REQ_GET:
        return "GET";
    case EVHTTP_REQ_POST:
        return "POST";
    case EVHTTP_REQ_PUT:
        return "PUT";
    case EVHTTP_REQ_DELETE:
        return "DELETE";
    case EVHTTP_REQ_PATCH:
        return "PATCH";
    case EVHTTP_REQ_HEAD:
        return "HEAD";
    case EVHTTP_REQ_OPTIONS:
    case EVHTTP_REQ_TRACE:
    case EVHTTP_REQ_CONNECT:
        break;
    }
    return "OTHER";
}

/* A connection may live longer than the certificate that was good when it began. */
static bool has_expired(const X509 *certificate)
{
    return X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0;
}

/* It may also live longer than the trust in the CA at the end of the chain. */
static bool has_trusted_root(const SSL *ssl)
{
    STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl); /* NULL in a resumed session */
    X509 *last = chain ? sk_X509_value(chain, sk_X509_num(chain) - 1) : SSL_get0_peer_certificate(ssl);
    X509_STORE_CTX *lookup = X509_STORE_CTX_new();
    X509_OBJECT *root = NULL;
    bool found;

    if (X509_STORE_CTX_init(lookup, SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl)), NULL, NULL))
        root = X509_STORE_CTX_get_obj_by_subject(lookup, X509_LU_X509, X509_get_issuer_name(last));
    found = root != NULL;
    X509_OBJECT_free(root);
    X509_STORE_CTX_free(lookup);
    return found;
}

/* The common name of a verified client certificate, in `ret`; NULL without one. */
static const char *peer_name(struct evhttp_request *raw, char ret[HTTP_PEER_BYTES])
{
    SSL *ssl = bufferevent_openssl_get_ssl(buffer_of(raw));
    X509 *certificate = ssl ? SSL_get0_peer_certificate(ssl) : NULL;
    int n = -1;

    if (certificate && SSL_get_verify_result(ssl) == X509_V_OK && !has_expired(certificate) &&
        has_trusted_root(ssl))
        n = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, ret,
                                      HTTP_PEER_BYTES);
    return n > 0 ? ret : NULL;
}

static void make_id(char ret[37])
{
    snprintf(ret, 37, "%s", hex_format_uuid(uuid_random().b).text);
}

static void request_free(struct http_request *r)
{
    if (r->watch)
        event_free(r->watch);
    mem_free(r);
}

/* The connection is going away with a request unanswered. */
static void on_close(void *ctx)
{
    struct http_request *r = ctx;

    if (r->cancelled)
        r->cancelled(r);
    request_free(r);
}

static void on_request(struct evhttp_request *raw, void *ctx)
{
    struct http_server *s = ctx;
    struct http_request *r = mem_new(struct http_request);
    struct evbuffer *in = evhttp_request_get_input_buffer(raw);
    size_t n = evbuffer_get_length(in);
    struct str uri = str_of(evhttp_request_get_uri(raw));
    const char *mark;

    mark = memchr(uri.p, '?', uri.n);
    r->raw = raw;
    r->guard = s->guard;
    r->ctx = s->o.ctx;
    r->method = str_of(method_name(raw));
    r->path = mark ? str_make(uri.p, (size_t)(mark - uri.p)) : uri;
    r->query = mark ? str_make(mark + 1, uri.n - r->path.n - 1) : str_of("");
    r->body = slice_make(n ? evbuffer_pullup(in, -1) : (const uint8_t *)"", n);
    r->peer = s->o.tls ? peer_name(raw, r->peer_name) : NULL;
    make_id(r->id);
    guard_serving(s->guard, evhttp_request_get_connection(raw), on_close, r);
    s->o.handle(r);
}

static void accept_again(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    evconnlistener_enable(ctx);
}

/* Out of descriptors, say: who waits stays in the kernel's queue, and is not looked at again and
 * again. */
static void on_accept_error(struct evconnlistener *l, void *ctx)
{
    static const struct timeval pause = { 0, ACCEPT_AGAIN_MS * 1000 };
    static int64_t told_ms;
    int error = errno;

    (void)ctx;
    if (!told_ms || clock_mono_ms() - told_ms >= ACCEPT_SAY_MS) {
        log_event(LOG_WARN, "accept_failed", "reason=\"%s\"", strerror(error));
        told_ms = clock_mono_ms();
    }
    evconnlistener_disable(l);
    (void)event_base_once(evconnlistener_get_base(l), -1, EV_TIMEOUT, accept_again, l, &pause);
}

/* Strangers take a quarter of the descriptors at most: agents and the store need some too. */
static unsigned strangers_max(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur / 4 >= HTTP_STRANGERS_MAX)
        return HTTP_STRANGERS_MAX;
    return limit.rlim_cur < 16 ? 4 : (unsigned)limit.rlim_cur / 4;
}

/* Connections inherit these. Without TCP_NODELAY, the last record of a large response waits 40 ms for an
 * acknowledgement. Without keepalive, a parked request outlives a machine that has lost power. */
static void set_socket_options(int fd)
{
    static const int on = 1, idle_s = 5, pause_s = 2, times = 3;

    _Static_assert(5 + 2 * 3 == HTTP_ALIVE_S, "as http.h says");
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &pause_s, sizeof(pause_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &times, sizeof(times));
}

/* Bound here: libevent resolves no 127.0.0.1 on a machine whose other addresses are all of IPv6. */
static struct evhttp_bound_socket *bind_to(struct evhttp *http, const struct http_server_options *o)
{
    struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_PASSIVE, .ai_socktype = SOCK_STREAM }, *at;
    char port[8];
    int fd;

    (void)snprintf(port, sizeof(port), "%u", o->port);
    errno = EINVAL;
    if (getaddrinfo(o->host, port, &hints, &at))
        return NULL;
    fd = net_listen(at, BACKLOG);
    freeaddrinfo(at);
    if (fd >= 0)
        set_socket_options(fd);
    return fd < 0 ? NULL : evhttp_accept_socket_with_handle(http, fd);
}

err_t http_server_new(const struct http_server_options *o, struct http_server **ret,
                      struct why *reterr)
{
    struct guard_limits limits = {
        .request_ms = HTTP_REQUEST_MS,
        .connections_max = strangers_max(),
        .stranger_bytes_max =
            o->stranger_bytes_max ? o->stranger_bytes_max : HTTP_REQUEST_BYTES_MAX,
        .underway_bytes_max = HTTP_UNDERWAY_BYTES_MAX,
    };
    struct http_server *s = mem_new(struct http_server);
    struct evhttp_bound_socket *bound;

    s->o = *o;
    s->guard = guard_new(o->base, &limits);
    s->http = evhttp_new(o->base);
    evhttp_set_max_headers_size(s->http, HTTP_HEADER_BYTES_MAX);
    evhttp_set_max_body_size(s->http, REST_BODY_BYTES_MAX);
    evhttp_set_timeout(s->http, HTTP_TIMEOUT_S);
    evhttp_set_allowed_methods(s->http, EVHTTP_REQ_GET | EVHTTP_REQ_POST | EVHTTP_REQ_PUT |
                                            EVHTTP_REQ_DELETE | EVHTTP_REQ_PATCH | EVHTTP_REQ_HEAD);
    evhttp_set_default_content_type(s->http, NULL);
    evhttp_set_bevcb(s->http, new_connection, s);
    evhttp_set_gencb(s->http, on_request, s);
    bound = bind_to(s->http, o);
    if (!bound) {
        http_server_free(s);
        return why(reterr, ERR_IO, "cannot listen on %s:%u: %s", o->host, o->port, strerror(errno));
    }
    evconnlistener_set_error_cb(evhttp_bound_socket_get_listener(bound), on_accept_error);
    s->handshakes = o->tls ? handshakes_new(o->base, o->tls, evhttp_bound_socket_get_listener(bound)) : NULL;
    if (o->tls && !s->handshakes) {
        http_server_free(s);
        return why(reterr, ERR_NOMEM, "cannot start the threads for TLS handshakes");
    }
    *ret = s;
    return ERR_OK;
}

struct http_server *http_server_free(struct http_server *s)
{
    if (!s)
        return NULL;
    handshakes_free(s->handshakes);
    evhttp_free(s->http);
    guard_release(s->guard);
    mem_free(s);
    return NULL;
}

const char *http_address(const struct http_request *r)
{
    struct evhttp_connection *connection = evhttp_request_get_connection(r->raw);
    char *address = NULL;
    uint16_t port;

    if (r->origin.is_set)
        return r->origin.address;
    if (connection)
        evhttp_connection_get_peer(connection, &address, &port);
    return address;
}

const X509 *http_peer_certificate(const struct http_request *r)
{
    return r->peer ? SSL_get0_peer_certificate(bufferevent_openssl_get_ssl(buffer_of(r->raw))) : NULL;
}

bool http_is_secure(const struct http_request *r)
{
    return r->origin.is_set ? r->origin.is_secure : bufferevent_openssl_get_ssl(buffer_of(r->raw)) != NULL;
}

void http_set_origin(struct http_request *r, const char *address, bool is_secure)
{
    (void)snprintf(r->origin.address, sizeof(r->origin.address), "%s", address);
    r->origin.is_set = true;
    r->origin.is_secure = is_secure;
}

const char *http_header(const struct http_request *r, const char *name)
{
    return evhttp_find_header(evhttp_request_get_input_headers(r->raw), name);
}

bool http_header_at(const struct http_request *r, unsigned i, struct str *ret_name,
                    struct str *ret_value)
{
    struct evkeyval *h = TAILQ_FIRST(evhttp_request_get_input_headers(r->raw));

    while (h && i--)
        h = TAILQ_NEXT(h, next);
    if (!h)
        return false;
    *ret_name = str_of(h->key);
    *ret_value = str_of(h->value);
    return true;
}

void http_answer_header(struct http_request *r, const char *name, const char *value)
{
    evhttp_add_header(evhttp_request_get_output_headers(r->raw), name, value);
}

/* libevent writes each chunk of its buffer as a TLS record. If klammd died after the head, boto3 would take
 * the missing body for a result without fields instead of retrying. */
static void join_head_and_body(struct evhttp_connection *connection)
{
    struct evbuffer *out = bufferevent_get_output(evhttp_connection_get_bufferevent(connection));
    size_t n = evbuffer_get_length(out);

    (void)evbuffer_pullup(out, n < SSL3_RT_MAX_PLAIN_LENGTH ? (ev_ssize_t)n : SSL3_RT_MAX_PLAIN_LENGTH);
}

void http_relay(struct http_request *r, int status, struct slice body)
{
    struct evhttp_connection *connection = evhttp_request_get_connection(r->raw);
    struct evbuffer *out = evbuffer_new();

    guard_served(r->guard, connection);
    if (body.n)
        evbuffer_add(out, body.p, body.n);
    evhttp_send_reply(r->raw, status, status < 300 ? "OK" : "Error", out);
    if (connection)
        join_head_and_body(connection);
    evbuffer_free(out);
    request_free(r);
}

void http_guard_reply(struct http_request *r, bool (*holds)(void *ctx), void *ctx, int status)
{
    r->condition.holds = holds;
    r->condition.ctx = ctx;
    r->condition.status = status;
}

void http_reply(struct http_request *r, int status, const char *error_type,
                const char *content_type, struct slice body)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(r->raw);

    if (r->condition.holds && !r->condition.holds(r->condition.ctx)) {
        http_relay(r, r->condition.status, slice_make(NULL, 0));
        return;
    }
    evhttp_add_header(headers, "x-amzn-RequestId", r->id);
    if (error_type)
        evhttp_add_header(headers, "x-amzn-ErrorType", error_type);
    if (str_is(r->method, "HEAD")) /* libevent would send it */
        body.n = 0;
    if (body.n)
        evhttp_add_header(headers, "Content-Type", content_type);
    http_relay(r, status, body);
}

void http_reply_json(struct http_request *r, int status, const char *error_type, json_t *body)
{
    char *text = json_dumps(body, JSON_COMPACT);

    json_decref(body);
    http_reply(r, status, error_type, "application/json",
               slice_make(text, text ? strlen(text) : 0));
    mem_free(text);
}

bool http_peer_gone(const struct http_request *r)
{
    struct pollfd p = { .fd = bufferevent_getfd(buffer_of(r->raw)), .events = POLLRDHUP };

    return poll(&p, 1, 0) == 1 && (p.revents & (POLLRDHUP | POLLHUP | POLLERR));
}

/* evhttp does not read while an answer is awaited, so the end of the connection has to be looked for. A
 * client that only speaks on too early is waited with; nobody watches it from then on. */
static void on_watch(evutil_socket_t fd, short what, void *ctx)
{
    struct http_request *r = ctx;

    (void)fd;
    (void)what;
    if (http_peer_gone(r))
        evhttp_connection_free(evhttp_request_get_connection(r->raw)); /* on_close is called */
}

void http_park(struct http_request *r, void *parked, void (*cancelled)(struct http_request *r))
{
    struct bufferevent *b = buffer_of(r->raw);
    struct evbuffer *input = evhttp_request_get_input_buffer(r->raw);

    r->body = slice_make("", 0);
    (void)evbuffer_drain(input, evbuffer_get_length(input)); /* a KiB, for as long as it waits */
    r->parked = parked;
    r->cancelled = cancelled;
    if (r->watch)
        event_free(r->watch);
    r->watch = event_new(bufferevent_get_base(b), bufferevent_getfd(b), EV_READ, on_watch, r);
    event_add(r->watch, NULL);
}

void http_unpark(struct http_request *r, struct slice body)
{
    r->body = body.p ? body : slice_make("", 0);
    r->parked = NULL;
    r->cancelled = NULL;
    event_free(r->watch);
    r->watch = NULL;
}
