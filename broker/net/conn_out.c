#include "api/kafka/api_keys.h"
#include "api/kafka/codec_errors.h"
#include "api/kafka/fields.h"
#include "api/kafka/request_limits.h"
#include "broker/net/conn.h"
#include "broker/net/request_accounting.h"
#include "broker/net/throttle_field.h"
#include "common/invariant.h"
#include "common/log.h"
#include "common/threads/streams.h"
#include "common/tls/tls.h"

enum {
    FRAME_SIZE = 4,
    DEFERRED_COPIES_MAX = 256, /* each keeps a file open until the client has read it */
    TURN_BYTES = 4 << 20, /* a fast reader never fills the socket, and would keep the loop to itself */
};

size_t conn_out_left(const struct conn *c)
{
    return output_left(&c->out) + c->loan.out_n + c->held_n;
}

static struct log_span make_span(const struct output_range *r)
{
    return (struct log_span){ .ref = r->file, .fd = r->fd, .cut = r->version };
}

static bool is_range_valid(const struct output_range *r)
{
    struct log_span s = make_span(r);

    return log_span_valid(&s);
}

static void release_ranges(struct output *o, unsigned until)
{
    for (; o->ranges_released < until; o->ranges_released++) {
        const struct output_range *r = &o->ranges[o->ranges_released];
        struct log_span s = make_span(r);

        if (r->is_unreadable)
            log_span_failed(&s);
        log_span_done(&s);
    }
}

void conn_out_release_sent(struct output *o)
{
    release_ranges(o, o->ranges_sent);
}

/* Everything is sent: the memory serves the next connection. */
static void rewind_out(struct conn *c)
{
    listener_give_out(c->l, &c->out.bytes);
    c->out.sent = 0;
    c->out.ranges_n = c->out.ranges_sent = c->out.ranges_released = 0;
}

void conn_out_done(struct conn *c)
{
    release_ranges(&c->out, c->out.ranges_n);
    output_done(&c->out);
}

void conn_out_discard(struct conn *c)
{
    INVARIANT(c->closing);
    conn_take_back(c);
    conn_out_done(c);
    c->held_n = 0;
    for (struct request_slot *s = c->oldest; s; s = s->next)
        buf_done(&s->held);
}

err_t conn_flush(struct conn *c)
{
    int64_t begun_ns;
    size_t total = 0;
    err_t e;

    if (!c->out.bytes.p)
        return ERR_OK;
    if (c->loan.stream) {
        conn_send_lent(c);
        return ERR_OK;
    }
    begun_ns = c->timing.oldest ? clock_mono_ns() : 0;
    e = output_send(&c->out, c->watch.fd, c->tls, TURN_BYTES, &total);
    conn_out_release_sent(&c->out);
    c->tls_more |= total && c->tls && tls_has_more(c->tls); /* a send can resume reading */
    if (total)
        c->backlog.progress_ms = loop_now_ms(c->l->o.loop);
    if (!e) {
        rewind_out(c);
        backlog_update(c);
    }
    conn_timing_note_sent(c, begun_ns, 0, total);
    streams_note_traffic(c->l->o.streams, &c->loan.usage, total);
    return e == ERR_BUSY ? ERR_AGAIN : e;
}

static struct buf *out_of(struct conn *c)
{
    if (!c->out.bytes.p)
        c->out.bytes = listener_take_out(c->l);
    return &c->out.bytes;
}

void conn_out_put(struct conn *c, const struct buf *held)
{
    buf_put(out_of(c), held->p, held->n);
}

/* Straight to the socket's buffer when it is this request's turn, else held. */
static bool is_next(const struct request *r)
{
    return &r->conn->oldest->r == r;
}

static struct buf *answer_of(struct request *r)
{
    return is_next(r) ? out_of(r->conn) : &((struct request_slot *)r)->held;
}

/* Size (patched by end_frame) and response header. ApiVersions keeps header v0 in every
 * version, so that a client which asked too much can still read the answer. */
static size_t begin_frame(struct buf *b, const struct request *r)
{
    size_t at = b->n;

    buf_put_be32(b, 0);
    buf_put_be32(b, (uint32_t)r->correlation_id);
    if (r->flexible && r->api_key != KF_API_API_VERSIONS)
        buf_put_u8(b, 0);
    return at;
}

static void end_frame(struct request *r, struct buf *b, size_t at, size_t spans_bytes)
{
    be32_put(b->p + at, (uint32_t)(b->n - at - FRAME_SIZE + spans_bytes));
    ((struct request_slot *)r)->response_bytes = b->n - at + spans_bytes;
    conn_request_over(r);
}

void request_refuse_too_large(struct request *r)
{
    const struct kf_api *api = kf_api(r->api_key);
    const void *response = kf_make_limit_response(api, r->api_version, r->arena);
    const char *reason = kf_describe_limits(api, r->arena);

    if (!response) {
        request_close(r, reason);
        return;
    }
    log_event(LOG_INFO, "request_refused", "listener=%s api=%d version=%d reason=\"%s\"", r->listener_name,
              r->api_key, r->api_version, reason);
    r->judge = NULL;
    request_reply(r, api->response, response);
}

void *request_decode(struct request *r, const struct kf_schema *s, size_t bytes)
{
    void *m = arena_alloc(r->arena, bytes);
    err_t e = kf_decode_request(s, r->api_version, &r->body, r->arena, m);

    if (!e)
        return !r->judge || r->judge->asked(r, m) ? m : NULL;
    if (e == ERR_TOO_LARGE)
        request_refuse_too_large(r);
    else
        request_close(r, "malformed request body");
    return NULL;
}

void request_reply(struct request *r, const struct kf_schema *s, const void *msg)
{
    struct conn *c = r->conn;
    struct kf_error_observer errors = { request_count_error, r };
    struct why reason;
    struct buf *b;
    size_t at;
    err_t e;

    if (c->zombie || c->closing) {
        conn_request_over(r);
        return;
    }
    if (r->judge)
        msg = r->judge->answering(r, msg);
    request_throttle(r, conn_meter_charge(r));
    if (r->throttle_ms)
        msg = throttle_field_raise(r->arena, s, r->api_version, msg, r->throttle_ms);
    b = answer_of(r);
    at = begin_frame(b, r);
    e = kf_encode_observed(s, r->api_version, msg, &errors, b, &reason);
    if (e) {
        log_event(LOG_ERROR, "reply_not_encoded", "api=%s version=%d reason=\"%s\"",
                  kf_schema_name(s), r->api_version, reason.text);
        b->n = at;
        conn_close(c, "cannot encode the response");
        conn_request_over(r);
        return;
    }
    end_frame(r, b, at, 0);
}

void request_reply_error(struct request *r, int16_t error, const char *message)
{
    const struct kf_schema *s = kf_api(r->api_key)->response;
    void *m = message_new(r->arena, s, kf_schema_size(s));
    int16_t *error_code = kf_find_member(s, m, "error_code");
    struct str *error_message = kf_find_member(s, m, "error_message");

    INVARIANT(error_code);
    *error_code = error;
    if (error_message)
        *error_message = str_of(message);
    request_reply(r, s, m);
}

static void add_span(struct conn *c, const struct log_span *s)
{
    output_add_range(&c->out, (struct output_range){ .fd = s->fd, .position = s->position, .n = s->n,
                                                     .is_valid = is_range_valid, .file = s->ref,
                                                     .version = s->cut });
}

bool request_has_tight_memory(const struct request *r)
{
    return backlog_is_tight(r->conn->backlog.of);
}

/* Small ranges are cheaper copied into the reply than sent by a call of their own; an answer
 * that is held (rare: a fetch behind a waiting produce) takes copies of all. A network thread makes the
 * copies of a lent connection. Nothing is copied by choice while slow readers hold much memory. */
static err_t put_span(struct request *r, struct buf *b, struct log_span *s, size_t *spans_bytes)
{
    bool defers_copy = r->conn->loan.stream && r->conn->out.ranges_n < DEFERRED_COPIES_MAX;
    bool prefers_copy = s->n <= OUTPUT_COPY_MAX && !defers_copy && !request_has_tight_memory(r);
    err_t e = ERR_OK;

    if (!s->n) {
        log_span_done(s);
    } else if (prefers_copy || !is_next(r)) {
        e = fs_pread(fs_posix(), s->fd, buf_reserve(b, s->n), s->n, s->position);
        if (!e)
            b->n += s->n;
        log_span_done(s);
    } else {
        add_span(r->conn, s);
        *spans_bytes += s->n;
    }
    return e;
}

static err_t put_body(struct request *r, struct buf *b, const struct buf *body, struct log_span *spans,
                      const struct slice *borrowed, const size_t *at, unsigned spans_n, size_t *spans_bytes)
{
    size_t done = 0;
    err_t e = ERR_OK;

    for (unsigned i = 0; i < spans_n; i++) {
        if (e) {
            log_span_done(&spans[i]);
            continue;
        }
        INVARIANT(at[i] >= done && at[i] <= body->n);
        buf_put(b, body->p + done, at[i] - done);
        done = at[i];
        if (borrowed)
            buf_put(b, borrowed[i].p, borrowed[i].n);
        e = put_span(r, b, &spans[i], spans_bytes);
    }
    if (!e)
        buf_put(b, body->p + done, body->n - done);
    return e;
}

static void throttle_encoded(struct request *r, struct buf *body)
{
    const struct kf_schema *s = kf_api(r->api_key)->response;
    size_t at;

    request_throttle(r, conn_meter_charge(r));
    if (r->throttle_ms && throttle_field_find(s, r->api_version, buf_slice(body), &at) &&
        (int32_t)be32_get(body->p + at) < r->throttle_ms)
        be32_put(body->p + at, (uint32_t)r->throttle_ms);
}

void request_reply_raw(struct request *r, struct buf *body, struct log_span *spans, const size_t *at,
                       unsigned spans_n)
{
    request_reply_mixed(r, body, spans, NULL, at, spans_n);
}

void request_reply_mixed(struct request *r, struct buf *body, struct log_span *spans,
                         const struct slice *borrowed, const size_t *at, unsigned spans_n)
{
    struct conn *c = r->conn;
    size_t frame, spans_bytes = 0;
    struct buf *b;
    err_t e;

    if (c->zombie || c->closing) {
        for (unsigned i = 0; i < spans_n; i++)
            log_span_done(&spans[i]);
        buf_done(body);
        conn_request_over(r);
        return;
    }
    throttle_encoded(r, body);
    conn_timing_count_encoded_errors(r, buf_slice(body));
    b = answer_of(r);
    frame = begin_frame(b, r);
    e = put_body(r, b, body, spans, borrowed, at, spans_n, &spans_bytes);
    buf_done(body);
    if (!e) {
        end_frame(r, b, frame, spans_bytes);
        return;
    }
    log_event(LOG_ERROR, "reply_not_read", "error=\"%s\"", err_text(e));
    conn_close(c, "storage error while reading records for a response");
    conn_request_over(r);
}
