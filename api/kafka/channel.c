#include "api/kafka/channel.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/kafka/channel_internal.h"
#include "api/kafka/fields.h"
#include "api/kafka/frame.h"
#include "api/kafka/negotiate.h"
#include "api/kafka/sasl_client_iam.h"
#include "common/invariant.h"
#include "common/limits.h"
#include "common/log.h"
#include "common/net.h"
#include "common/threads/streams.h"
#include "common/tls/tls.h"

enum { READ_STEP = 64 * 1024, CONNECT_MS = 10000, TRUST_CHECK_MS = 1000 };
enum { TRANSFER_PAUSE_MS = 5000, TRANSFER_CHECK_MS = 1000 };

struct call {
    struct list node;
    const struct kf_api *api;
    int16_t version;
    int32_t correlation_id;
    int64_t deadline_ms; /* 0: none */
    int64_t timeout_ms;
    kf_done_fn done;     /* NULL: cancelled */
    void *ctx;
};

static void fail(struct kf_channel *c, err_t e, const char *reason);

/* Channels send no file ranges. */
static void absorb_news(struct kf_channel *c, const struct stream_news *news)
{
    struct stream_input **tail = &c->inputs;
    struct output unsent = { 0 };

    while (*tail)
        tail = &(*tail)->next;
    *tail = news->inputs;
    for (struct stream_output *o = news->outputs, *next; o; o = next) {
        next = o->next;
        if (output_left(&o->out))
            buf_put(&unsent.bytes, o->out.bytes.p + o->out.sent, output_left(&o->out));
        output_done(&o->out);
        mem_free(o);
    }
    if (unsent.bytes.n) {
        output_append(&unsent, &c->out);
        c->out = unsent;
    }
    c->stays_inline |= news->is_closing;
    c->has_ended |= news->has_ended || news->has_failed;
}

static void recall_stream(struct kf_channel *c)
{
    struct stream_news news;

    stream_recall(c->stream, &news);
    c->stream = NULL;
    absorb_news(c, &news);
}

static void close_fd(struct kf_channel *c)
{
    if (c->watch.fd < 0)
        return;
    if (c->stream)
        recall_stream(c);
    for (struct stream_input *in; (in = c->inputs); stream_input_unref(in))
        c->inputs = in->next;
    loop_unwatch(c->o.loop, &c->watch);
    c->tls = tls_free(c->tls);
    loop_timer_clear(c->o.loop, &c->over);
    loop_timer_clear(c->o.loop, &c->trust_timer);
    if (list_empty(&c->calls))
        net_set_reset_on_close(c->watch.fd, false);
    close(c->watch.fd);
    c->watch.fd = -1;
    loop_timer_clear(c->o.loop, &c->timer);
    loop_undefer(c->o.loop, &c->flush);
}

/* Runs a callback; false when it freed the channel. */
static bool finish(struct kf_channel *c, struct call *call, err_t e, const void *msg)
{
    bool freed = false, *outer = c->freed;
    kf_done_fn done = call->done;
    void *ctx = call->ctx;
    int16_t version = call->version;

    list_remove(&call->node);
    mem_free(call);
    if (!done)
        return true;
    c->freed = &freed;
    done(ctx, e, msg, version);
    if (freed) {
        if (outer)
            *outer = true;
        return false;
    }
    c->freed = outer;
    return true;
}

static void fail(struct kf_channel *c, err_t e, const char *reason)
{
    if (c->failed)
        return;
    c->failed = true;
    c->up = false;
    close_fd(c);
    while (!list_empty(&c->calls))
        if (!finish(c, list_item(c->calls.next, struct call, node), e, NULL))
            return;
    if (c->o.down)
        c->o.down(c->o.ctx, e, reason);
}

static void arm(struct kf_channel *c)
{
    int64_t at = 0;

    list_each_item (call, &c->calls, const struct call, node)
        if (call->deadline_ms && (!at || call->deadline_ms < at))
            at = call->deadline_ms;
    if (at)
        loop_timer_set(c->o.loop, &c->timer, at);
    else
        loop_timer_clear(c->o.loop, &c->timer);
}

/* The addresses that are left share the remaining time. */
static void arm_connect_timer(struct kf_channel *c)
{
    int64_t left_ms = c->connect_deadline_ms - loop_now_ms(c->o.loop);

    loop_timer_in(c->o.loop, &c->timer, left_ms / (1 + (int64_t)dialer_count_left(&c->dialer)));
}

static void replace_socket(struct kf_channel *c, int fd)
{
    loop_unwatch(c->o.loop, &c->watch);
    close(c->watch.fd);
    c->watch.fd = fd;
    c->watch.events = EPOLLOUT;
    if ((c->tls && !SSL_set_fd(c->tls, fd)) || loop_watch(c->o.loop, &c->watch))
        fail(c, ERR_NOMEM, "cannot set up the connection");
    else
        arm_connect_timer(c);
}

/* A slow lookup says nothing about the node: it is never ERR_TIMEOUT, and the node gets the whole timeout. */
static void dial_first_address(struct kf_channel *c)
{
    struct why reason = { "" };
    int fd = -1;
    err_t e = dialer_connect_first(&c->dialer, &fd, &reason);

    c->connect_deadline_ms = clock_after_ms(loop_now_ms(c->o.loop), c->o.connect_timeout_ms);
    if (e)
        fail(c, e, reason.text);
    else
        replace_socket(c, fd);
}

/* Returns false if the host has no other address to try. */
static bool dial_next_address(struct kf_channel *c)
{
    int fd = dialer_connect_next(&c->dialer);

    if (fd >= 0)
        replace_socket(c, fd);
    return fd >= 0;
}

/* The kernel sends from its buffer long after a write, so only it knows. A retransmission is no progress. A
 * node answers in order, so a call gets its whole timeout after the previous response. */
static bool is_transferring(const struct kf_channel *c, const struct call *call)
{
    struct tcp_info info;
    socklen_t n = sizeof(info);

    return !getsockopt(c->watch.fd, IPPROTO_TCP, TCP_INFO, &info, &n) &&
           (info.tcpi_last_data_recv < call->timeout_ms ||
            (info.tcpi_last_data_sent < TRANSFER_PAUSE_MS && info.tcpi_last_ack_recv < TRANSFER_PAUSE_MS));
}

/* Returns false if a call has timed out. */
static bool extend_deadlines(struct kf_channel *c)
{
    int64_t now_ms = loop_now_ms(c->o.loop);

    list_each_item (call, &c->calls, struct call, node) {
        if (!call->deadline_ms || call->deadline_ms > now_ms)
            continue;
        if (!c->o.awaits_transfers ||
            (call->api != kf_api(KF_API_FETCH) && call->api != kf_api(KF_API_PRODUCE)) ||
            !is_transferring(c, call))
            return false;
        call->deadline_ms = now_ms + TRANSFER_CHECK_MS;
    }
    arm(c);
    return true;
}

static void on_timer(struct loop_timer *t)
{
    struct kf_channel *c = container_of(t, struct kf_channel, timer);

    if (c->dialer.is_resolving) {
        dial_first_address(c);
        return;
    }
    if (c->up ? extend_deadlines(c) : !c->dialled && dial_next_address(c))
        return;
    fail(c, ERR_TIMEOUT, c->up ? "the request timed out" : "the connection attempt timed out");
}

static void want(struct kf_channel *c, uint32_t events)
{
    if (loop_rewatch(c->o.loop, &c->watch, events))
        fail(c, ERR_IO, "cannot monitor the connection: epoll failed");
}

/* The end of the turn processes what the thread has read. Returns false if the channel failed. */
static bool take_back(struct kf_channel *c)
{
    recall_stream(c);
    c->is_returning = true;
    c->watch.events = EPOLLIN;
    loop_defer(c->o.loop, &c->flush);
    if (!loop_watch(c->o.loop, &c->watch))
        return true;
    fail(c, ERR_IO, "cannot monitor the connection: epoll failed");
    return false;
}

/* Called before each send and receive, so that a revoked peer exchanges no more data. Returns false if the
 * channel failed, and may have been freed. */
static bool check_trust(struct kf_channel *c)
{
    OWNED_MEM char *subject = NULL;
    const char *reason;

    if (!c->trust || kf_security_is_current(c->trust, c->trust_edition))
        return true;
    if (c->stream && !take_back(c))
        return false;
    reason = kf_security_check_peer(c->trust, c->tls, &c->trust_edition);
    if (!reason)
        return true;
    subject = tls_peer_name(c->tls);
    log_event(LOG_INFO, "outgoing_connection_revoked", "port=%u subject=\"%s\" reason=\"%s\"", c->o.port,
              subject ? subject : "", reason);
    fail(c, ERR_UNAUTHENTICATED, reason);
    return false;
}

static void check_idle_trust(struct loop_timer *t)
{
    struct kf_channel *c = container_of(t, struct kf_channel, trust_timer);

    if (check_trust(c))
        loop_timer_in(c->o.loop, t, TRUST_CHECK_MS);
}

static bool receive(struct kf_channel *c);
static void receive_news(void *channel, struct stream_news *news);

static void lend_if_heavy(struct kf_channel *c)
{
    struct stream_options o = { .fd = c->watch.fd, .tls = c->tls, .usage = &c->usage,
                                .report = receive_news, .ctx = c };

    if (!c->usage.is_heavy || !c->up || c->stays_inline || c->in.n || c->out.bytes.n)
        return;
    c->stream = stream_lend(c->o.streams, &o);
    if (!c->stream)
        return;
    loop_unwatch(c->o.loop, &c->watch);
    buf_done(&c->in);
}

static void free_empty_buffer(const struct kf_channel *c, struct buf *b)
{
    if (c->o.frees_buffers && list_empty(&c->calls) && !b->n && b->capacity > 2UL * READ_STEP)
        buf_done(b);
}

static void send_out(struct loop_task *t)
{
    struct kf_channel *c = container_of(t, struct kf_channel, flush);
    size_t sent = 0;
    err_t e;

    if (!c->connected || c->failed || !check_trust(c) || (c->is_returning && !receive(c)))
        return;
    if (c->stream) {
        if (c->out.bytes.n)
            stream_send(c->stream, &c->out);
        return;
    }
    e = output_send(&c->out, c->watch.fd, c->tls, SIZE_MAX, &sent);
    if (e == ERR_CLOSED) {
        e = err_from_errno(errno);
        /* A node that has refused the client certificate may have sent an alert before it closed. */
        if (c->up || !c->tls || receive(c))
            fail(c, e, "cannot send the request");
        return;
    }
    /* Moving a long rest after each partial write would take quadratic time. */
    if (c->out.sent >= c->out.bytes.n - c->out.sent || c->o.streams) {
        buf_consume(&c->out.bytes, c->out.sent);
        c->out.sent = 0;
    }
    lend_if_heavy(c);
    if (!c->stream)
        want(c, e ? EPOLLIN | EPOLLOUT : EPOLLIN);
}

static err_t queue(struct kf_channel *c, const struct kf_call *call, int16_t version, struct why *reterr)
{
    struct kf_header h = { call->api_key, version, c->next_correlation_id, str_of(c->client_id) };
    struct call *open;
    err_t e;

    e = kf_request_encode(&h, call->msg, &c->out.bytes, reterr);
    if (e)
        return e;
    open = mem_new(struct call);
    *open = (struct call){ .api = kf_api(call->api_key),
                           .version = version,
                           .correlation_id = c->next_correlation_id++,
                           .deadline_ms = call->timeout_ms ? loop_now_ms(c->o.loop) + call->timeout_ms : 0,
                           .timeout_ms = call->timeout_ms,
                           .done = call->done,
                           .ctx = call->ctx };
    c->next_correlation_id &= INT32_MAX;
    list_push(&c->calls, &open->node);
    loop_defer(c->o.loop, &c->flush);
    return ERR_OK;
}

void kf_channel_queue_setup(struct kf_channel *c, const struct kf_call *call, int16_t version)
{
    MUST(queue(c, call, version, NULL) == ERR_OK);
    if (c->node.api_keys) /* until then, the timeout of the connection attempt applies */
        arm(c);
}

void kf_channel_end_setup(struct kf_channel *c, err_t e, const char *reason)
{
    if (e) {
        fail(c, e, reason);
        return;
    }
    c->up = true;
    arm(c);
    if (c->o.up)
        c->o.up(c->o.ctx);
}

/* A node that does not know our version answers in version 0. */
static err_t decode(const struct call *call, struct cursor body, struct arena *a, void *ret)
{
    struct cursor again = body;
    err_t e = kf_decode(call->api->response, call->version, &body, a, ret);

    if (e && call->api->key == KF_API_API_VERSIONS)
        e = kf_decode(call->api->response, 0, &again, a, ret);
    return e;
}

/* False when the channel failed or was freed. */
static bool on_frame(struct kf_channel *c, struct slice frame)
{
    struct call *call = list_item(c->calls.next, struct call, node);
    OWNED_ARENA local = { 0 };
    struct arena *a = &local;
    struct cursor body;
    int32_t correlation_id;
    void *msg;

    if (!c->node.api_keys) {
        /* kept for the channel's life: the answer to ApiVersions */
        buf_clear(&c->node_bytes);
        buf_put(&c->node_bytes, frame.p, frame.n);
        frame = buf_slice(&c->node_bytes);
        a = &c->node_arena;
    }
    body = cursor_over(frame);
    if (list_empty(&c->calls) ||
        kf_response_header_decode(call->api, call->version, &body, &correlation_id) ||
        correlation_id != call->correlation_id) {
        fail(c, ERR_MALFORMED, "received a response that matches no pending request");
        return false;
    }
    msg = arena_alloc(a, call->api->response->size);
    if (decode(call, body, a, msg)) {
        fail(c, ERR_MALFORMED, "received a malformed response");
        return false;
    }
    c->has_served = c->up;
    return finish(c, call, ERR_OK, msg) && !c->failed;
}

/* Processes the whole frames at the start of `in`; false when the channel is gone. */
static bool cut_frames(struct kf_channel *c, struct slice in, size_t *ret_n)
{
    size_t at = 0;

    while (in.n - at >= 4) {
        size_t n = be32_get(in.p + at);

        if (n > c->o.response_bytes_max) {
            bool is_alert = !c->up && in.p[at] == SSL3_RT_ALERT && in.p[at + 1] == SSL3_VERSION_MAJOR;

            fail(c, ERR_TOO_LARGE,
                 is_alert ? "the node expects TLS" : "received a response that exceeds the size limit");
            return false;
        }
        if (in.n - at - 4 < n)
            break;
        if (4 + n > c->usage.largest_frame_n)
            c->usage.largest_frame_n = 4 + n;
        if (!on_frame(c, slice_make(in.p + at + 4, n)))
            return false;
        at += 4 + n;
    }
    *ret_n = at;
    return true;
}

/* False when the channel is gone. */
static bool process_inputs(struct kf_channel *c)
{
    for (struct stream_input *in; (in = c->inputs);) {
        bool is_alive = true;
        size_t n;

        c->inputs = in->next;
        if (in->stream) {
            c->shared = in;
            is_alive = cut_frames(c, slice_make(in->bytes, in->n), &n);
        } else {
            buf_put(&c->in, in->bytes, in->n);
        }
        stream_input_unref(in);
        if (!is_alive)
            return false;
        c->shared = NULL;
    }
    return true;
}

static void receive_news(void *channel, struct stream_news *news)
{
    struct kf_channel *c = channel;

    absorb_news(c, news);
    if (news->wants_recall)
        (void)take_back(c);
    else if (check_trust(c) && process_inputs(c))
        arm(c);
}

/* A response that is known to be large is read in large steps. */
static size_t choose_read_step(const struct kf_channel *c)
{
    size_t frame_n = c->in.n >= 4 ? 4 + (size_t)be32_get(c->in.p) : 0;

    if (frame_n > c->usage.largest_frame_n || frame_n < c->in.n + READ_STEP)
        return READ_STEP;
    return frame_n - c->in.n + 4;
}

/* Returns the error that has ended the input, or ERR_OK. */
static err_t read_available(struct kf_channel *c)
{
    while (!c->has_ended) {
        size_t step = choose_read_step(c);
        uint8_t *to = buf_reserve(&c->in, step);
        ssize_t n = c->tls ? tls_recv(c->tls, to, step) : recv(c->watch.fd, to, step, 0);

        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return !n ? ERR_CLOSED : errno == EAGAIN ? ERR_OK : err_from_errno(errno);
        c->in.n += (size_t)n;
        streams_note_traffic(c->o.streams, &c->usage, (size_t)n);
        if ((size_t)n < step)
            return ERR_OK;
    }
    return ERR_CLOSED;
}

/* With TLS 1.3, a node refuses a client certificate only after the client has finished its handshake. */
static void report_end_of_input(struct kf_channel *c, err_t e)
{
    const char *alert = c->tls && !c->up && e == ERR_IO ? ERR_reason_error_string(ERR_peek_error()) : NULL;
    struct why reason;

    if (alert)
        e = why(&reason, ERR_UNAUTHENTICATED, "the node refused the TLS connection: %s", alert);
    else if (c->up && !c->has_served && !c->login && !list_empty(&c->calls))
        (void)why(&reason, e, "the node closed the connection at the first request; it may require SASL");
    else
        (void)why(&reason, e, "the node closed the connection");
    fail(c, e, reason.text);
}

/* False when the channel is gone. */
static bool receive(struct kf_channel *c)
{
    size_t n;
    err_t e;

    c->is_returning = false;
    if (!process_inputs(c))
        return false;
    e = read_available(c);
    if (e) {
        report_end_of_input(c, e);
        return false;
    }
    if (!cut_frames(c, buf_slice(&c->in), &n))
        return false;
    if (c->in.n)
        buf_consume(&c->in, n);
    free_empty_buffer(c, &c->in);
    free_empty_buffer(c, &c->out.bytes);
    arm(c);
    return true;
}

static void begin_talk(struct kf_channel *c)
{
    c->connected = true;
    if (c->trust)
        loop_timer_in(c->o.loop, &c->trust_timer, TRUST_CHECK_MS);
    kf_channel_begin_setup(c);
    want(c, EPOLLIN);
}

static void greet(struct kf_channel *c)
{
    struct why reason = { "" };
    uint32_t events = EPOLLIN;
    err_t e = tls_handshake(c->tls, &events, &reason);

    if (!e)
        begin_talk(c);
    else if (e == ERR_AGAIN)
        want(c, events);
    else
        fail(c, e, reason.text);
}

static void on_connected(struct kf_channel *c)
{
    int error = 0;
    socklen_t n = sizeof(error);

    if (getsockopt(c->watch.fd, SOL_SOCKET, SO_ERROR, &error, &n) < 0)
        error = errno;
    if (error) {
        if (!dial_next_address(c))
            fail(c, err_from_errno(error), strerror(error));
        return;
    }
    c->dialled = true;
    net_set_reset_on_close(c->watch.fd, true);
    loop_timer_set(c->o.loop, &c->timer, c->connect_deadline_ms);
    if (c->tls)
        greet(c);
    else
        begin_talk(c);
}

static void on_ready(struct loop_watch *w, uint32_t events)
{
    struct kf_channel *c = container_of(w, struct kf_channel, watch);

    if (c->dialer.is_resolving) {
        dial_first_address(c);
        return;
    }
    if (!c->dialled) {
        on_connected(c);
        return;
    }
    if (!c->connected) {
        greet(c);
        return;
    }
    if (events & EPOLLOUT)
        loop_defer(c->o.loop, &c->flush);
    if ((events & ~(uint32_t)EPOLLOUT) && check_trust(c))
        (void)receive(c);
}

static err_t dial(struct kf_channel *c, struct why *reterr)
{
    err_t e = dialer_start(&c->dialer, c->o.host, c->o.port, &c->watch.fd, reterr);

    if (e)
        return e;
    if (c->dialer.is_resolving)
        c->watch.events = EPOLLIN;
    if (kf_security_begin(c->o.security, c->watch.fd, c->o.host, &c->tls))
        return why(reterr, ERR_NOMEM, "out of memory while setting up TLS");
    return loop_watch(c->o.loop, &c->watch);
}

err_t kf_channel_new(const struct kf_channel_options *o, struct kf_channel **ret, struct why *reterr)
{
    OWNED(kf_channel) c = mem_new(struct kf_channel);
    err_t e;

    c->o = *o;
    if (!c->o.connect_timeout_ms)
        c->o.connect_timeout_ms = CONNECT_MS;
    if (!c->o.response_bytes_max)
        c->o.response_bytes_max = REQUEST_BYTES_MAX;
    c->client_id = mem_strdup(o->client_id);
    c->watch = (struct loop_watch){ -1, EPOLLOUT, on_ready };
    c->timer.fire = on_timer;
    c->flush.run = send_out;
    list_init(&c->calls);
    e = dial(c, reterr);
    c->o.host = NULL; /* borrowed for the call alone */
    c->login = kf_security_login(c->o.security);
    sasl_client_set_host(c->login, o->host);
    c->trust = c->tls ? kf_security_watch(c->o.security) : NULL;
    c->trust_timer.fire = check_idle_trust;
    c->o.security = NULL;
    if (e)
        return e;
    c->connect_deadline_ms = clock_after_ms(loop_now_ms(o->loop), c->o.connect_timeout_ms);
    arm_connect_timer(c);
    *ret = c;
    c = NULL;
    return ERR_OK;
}

struct kf_channel *kf_channel_free(struct kf_channel *c)
{
    if (!c)
        return NULL;
    if (c->freed)
        *c->freed = true;
    close_fd(c);
    while (!list_empty(&c->calls)) {
        struct call *call = list_item(c->calls.next, struct call, node);

        list_remove(&call->node);
        mem_free(call);
    }
    dialer_done(&c->dialer);
    sasl_client_free(c->login);
    kf_security_free(c->trust);
    buf_done(&c->in);
    output_done(&c->out);
    buf_done(&c->node_bytes);
    arena_done(&c->node_arena);
    mem_free(c->client_id);
    mem_free(c);
    return NULL;
}

bool kf_channel_is_up(const struct kf_channel *c)
{
    return c->up;
}

const void *kf_channel_node(const struct kf_channel *c)
{
    return c->up ? &c->node : NULL;
}

int16_t kf_channel_version(const struct kf_channel *c, int16_t api_key, int16_t max)
{
    if (!c->up)
        return -1;
    return kf_negotiate_version(&c->node, api_key, max);
}

err_t kf_channel_call(struct kf_channel *c, const struct kf_call *call, struct why *reterr)
{
    int16_t version = kf_channel_version(c, call->api_key, call->version_max);
    err_t e;

    if (!c->up)
        return why(reterr, ERR_UNREACHABLE, "the connection is not established");
    if (version < 0)
        return why(reterr, ERR_UNSUPPORTED,
                   "the node and klamm have no version of Kafka API key %d in common", call->api_key);
    e = queue(c, call, version, reterr);
    if (!e && call->timeout_ms)
        arm(c);
    return e;
}

struct stream_input *kf_channel_shared_input(const struct kf_channel *c)
{
    return c->shared;
}

bool kf_channel_take_input(struct kf_channel *c, const uint8_t *inside, struct buf *ret)
{
    if (c->in.n < 4 || c->in.n - 4 != be32_get(c->in.p) || (uintptr_t)inside - (uintptr_t)c->in.p >= c->in.n)
        return false;
    *ret = c->in;
    c->in = (struct buf){ 0 };
    return true;
}

void kf_channel_shorten_timeout(struct kf_channel *c, const void *ctx, int64_t timeout_ms)
{
    int64_t deadline_ms = loop_now_ms(c->o.loop) + timeout_ms;

    if (!c->up)
        return;
    list_each_item (call, &c->calls, struct call, node)
        if (call->ctx == ctx && call->done && (!call->deadline_ms || deadline_ms < call->deadline_ms))
            call->deadline_ms = deadline_ms;
    arm(c);
}

bool kf_channel_has_undelivered(const struct kf_channel *c)
{
    int unacknowledged = 0;

    return c->up && (output_left(&c->out) || ioctl(c->watch.fd, SIOCOUTQ, &unacknowledged) || unacknowledged);
}

void kf_channel_cancel(struct kf_channel *c, const void *ctx)
{
    list_each_item (call, &c->calls, struct call, node)
        if (call->ctx == ctx && ctx != c)
            call->done = NULL;
}
