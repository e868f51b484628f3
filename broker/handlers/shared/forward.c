#include "broker/handlers/shared/forward.h"

#include "api/kafka/frame.h"
#include "api/kafka/msg/create_topics.h"
#include "api/kafka/msg/default_principal_data.h"
#include "api/kafka/msg/envelope.h"
#include "api/kafka/request_limits.h"
#include "broker/net/throttle_field.h"
#include "broker/server/broker.h"
#include "broker/server/controller_link.h"
#include "api/kafka/fields.h"
#include "common/log.h"

enum {
    FORWARD_MS_MAX = 60000,
    HEADER_BYTES_MAX = 64 * 1024, /* its tagged fields could otherwise exceed what the controller reads */
    PRINCIPAL_VERSION = 0,
    CREATE_TOPICS_VERSION = 7,
    CREATE_TOPICS_MS = 30000,
    TOPICS_ASKED_MAX = 1000, /* names under way at once */
};

/* The principal as Kafka's default serde writes it: a version, then the message. */
static struct slice principal_bytes(const struct request *r, struct buf *ret)
{
    struct kf_default_principal_data d = { .type = r->principal_type,
                                          .name = r->principal_name,
                                          .token_authenticated = r->by_token };
    struct why reason;

    buf_put_be16(ret, PRINCIPAL_VERSION);
    if (kf_encode(&kf_default_principal_data_schema, PRINCIPAL_VERSION, &d, ret, &reason))
        log_event(LOG_ERROR, "principal_not_encoded", "reason=\"%s\"", reason.text);
    return buf_slice(ret);
}

static struct kf_envelope_request envelope(const struct request *r, struct slice data, struct buf *principal)
{
    return (struct kf_envelope_request){
        .request_data = data,
        .request_principal = principal_bytes(r, principal),
        .client_host_address = slice_make(r->peer_address, r->peer_address_n),
    };
}

/* A client's request on its way; in the request's arena. */
struct forwarded {
    struct broker *b;
    struct request *r;
    struct kf_envelope_request message;
    struct buf principal, own; /* `own`: a request that this broker wrote */
    forward_answer answer;     /* NULL: the client's own bytes, its answer goes to it as it is */
    void *ctx;
    struct link_request *call;
};

static void skip_tags(struct cursor *c)
{
    for (uint32_t n = cursor_uvarint(c); n && !cursor_bad(c); n--) {
        (void)cursor_uvarint(c);
        (void)cursor_take(c, cursor_uvarint(c));
    }
}

static struct cursor behind_header(const struct request *r, struct slice data)
{
    struct cursor c = cursor_over(data);

    (void)cursor_be32(&c);
    if (r->flexible)
        skip_tags(&c);
    return c;
}

static void hand_over(struct forwarded *f, struct slice data)
{
    const struct kf_schema *s = kf_api(f->r->api_key)->response;
    struct cursor c = behind_header(f->r, data);
    void *m = arena_alloc(f->r->arena, s->size);

    if (cursor_bad(&c) || kf_decode(s, f->r->api_version, &c, f->r->arena, m))
        request_close(f->r, "the controller sent a malformed response");
    else
        f->answer(f->ctx, f->r, m);
}

/* The inner answer without its header, which the listener writes anew. */
static void pass_on(struct request *r, struct slice data)
{
    struct cursor c = behind_header(r, data);
    struct buf body = { 0 };

    if (cursor_bad(&c)) {
        request_close(r, "the controller sent a malformed response");
        return;
    }
    buf_put(&body, c.p, cursor_left(&c));
    request_reply_raw(r, &body, NULL, NULL, 0);
}

/* The controller only reports its throttle time; the broker mutes the client. */
static void adopt_throttle(struct request *r, struct slice data)
{
    struct cursor c = behind_header(r, data);
    const struct kf_schema *s = kf_api(r->api_key)->response;
    size_t at;

    if (!cursor_bad(&c) && throttle_field_find(s, r->api_version, slice_make(c.p, cursor_left(&c)), &at))
        request_throttle(r, (int32_t)be32_get(c.p + at));
}

static void forwarded_done(void *ctx, err_t e, const void *answer)
{
    const struct kf_envelope_response *m = answer;
    struct forwarded *f = ctx;

    buf_done(&f->principal);
    buf_done(&f->own);
    request_begin_work(f->r);
    if (!e && m->response_data.p)
        adopt_throttle(f->r, m->response_data);
    if (e)
        request_close(f->r, e == ERR_TIMEOUT ? "timed out waiting for the active controller"
                                             : "the controller cannot handle the forwarded request");
    else if (m->error_code || !m->response_data.p)
        request_close(f->r, "the controller rejected the forwarded request");
    else if (f->answer)
        hand_over(f, m->response_data);
    else
        pass_on(f->r, m->response_data);
}

static void forwarded_cancelled(struct request *r)
{
    struct forwarded *f = r->parked;

    link_cancel(f->b->forwarding, f->call);
    buf_done(&f->principal);
    buf_done(&f->own);
}

static void send_envelope(struct broker *b, struct request *r, struct forwarded *f, struct slice frame)
{
    f->b = b;
    f->r = r;
    f->message = envelope(r, frame, &f->principal);
    r->parked = f;
    r->cancelled = forwarded_cancelled;
    f->call = link_send(b->forwarding, &(struct link_call){
        .api_key = KF_API_ENVELOPE, .message = &f->message, .timeout_ms = FORWARD_MS_MAX,
        .done = forwarded_done, .ctx = f,
    });
}

void api_forward(struct broker *b, struct request *r)
{
    if (cursor_left(&r->body) > kf_request_limits(r->api_key).bytes)
        request_refuse_too_large(r);
    else if (r->frame.n - cursor_left(&r->body) > HEADER_BYTES_MAX)
        request_close(r, "the request header is too large to be forwarded");
    else
        send_envelope(b, r, arena_new(r->arena, struct forwarded), r->frame);
}

void forward_message(struct broker *b, struct request *r, const void *message, forward_answer done, void *ctx)
{
    struct forwarded *f = arena_new(r->arena, struct forwarded);
    struct kf_header h = { .api_key = r->api_key, .api_version = r->api_version,
                           .correlation_id = r->correlation_id, .client_id = r->client_id };
    struct why reason;

    f->answer = done;
    f->ctx = ctx;
    if (kf_request_encode(&h, message, &f->own, &reason)) {
        log_event(LOG_ERROR, "request_not_encoded", "reason=\"%s\"", reason.text);
        buf_done(&f->own);
        request_close(r, "cannot encode the request to forward it to the controller");
        return;
    }
    buf_consume(&f->own, sizeof(uint32_t)); /* an envelope carries no frame size */
    send_envelope(b, r, f, buf_slice(&f->own));
}

/* Topics that a client wants made, by its Metadata or as a Streams application. */
struct topic_wish {
    struct broker *b;
    struct kf_envelope_request message;
    struct buf principal, request;
    struct arena memory;
    struct str *names;
    int32_t n;
    topics_made done; /* may be NULL */
    uint8_t peer[16];
};

static const struct kf_create_topics_response *read_made(struct topic_wish *w, struct slice data)
{
    struct kf_create_topics_response *m = arena_new(&w->memory, struct kf_create_topics_response);
    struct cursor c = cursor_over(data);

    (void)cursor_be32(&c);
    skip_tags(&c);
    return kf_decode(&kf_create_topics_response_schema, CREATE_TOPICS_VERSION, &c, &w->memory, m) ? NULL
                                                                                                  : m;
}

static void wish_free(struct topic_wish *w)
{
    for (int32_t i = 0; i < w->n; i++)
        (void)map_remove(&w->b->wished_topics, w->names[i].p, w->names[i].n);
    buf_done(&w->principal);
    buf_done(&w->request);
    arena_done(&w->memory);
    mem_free(w);
}

static void wish_done(void *ctx, err_t e, const void *answer)
{
    const struct kf_envelope_response *m = answer;
    struct topic_wish *w = ctx;

    if (e)
        log_event(LOG_WARN, "topic_not_created", "topic=%.*s error=%s", STR_ARG(w->names[0]), err_name(e));
    if (w->done)
        w->done(w->b, w->names, w->n,
                e || m->error_code || !m->response_data.p ? NULL : read_made(w, m->response_data));
    wish_free(w);
}

static err_t encode_create_topics(const struct request *r, const struct kf_create_topics_request *q,
                                  struct buf *ret)
{
    struct kf_header h = { .api_key = KF_API_CREATE_TOPICS, .api_version = CREATE_TOPICS_VERSION,
                           .correlation_id = r->correlation_id, .client_id = r->client_id };
    struct why reason;
    err_t e = kf_request_encode(&h, q, ret, &reason);

    if (e)
        log_event(LOG_ERROR, "create_topics_not_encoded", "reason=\"%s\"", reason.text);
    else
        buf_consume(ret, sizeof(uint32_t)); /* an envelope carries no frame size */
    return e;
}

/* Those that are asked for already are left out. */
static struct topic_wish *wish_new(struct broker *b, const struct kf_create_topics_request *q,
                                   struct kf_create_topics_request *ret)
{
    struct topic_wish *w = mem_new(struct topic_wish);

    *ret = *q;
    w->b = b;
    w->names = arena_array(&w->memory, (size_t)q->topics_n, sizeof(*w->names));
    ret->topics = arena_array(&w->memory, (size_t)q->topics_n, sizeof(*ret->topics));
    for (int32_t i = 0; i < q->topics_n && b->wished_topics.n < TOPICS_ASKED_MAX; i++) {
        struct str name = q->topics[i].name;

        if (map_get_str(&b->wished_topics, name))
            continue;
        (void)map_set(&b->wished_topics, name.p, name.n, w);
        ret->topics[w->n] = q->topics[i];
        w->names[w->n++] = arena_str(&w->memory, name);
    }
    ret->topics_n = w->n;
    return w;
}

void forward_create_topics(struct broker *b, const struct request *r,
                           const struct kf_create_topics_request *q, topics_made done)
{
    struct kf_create_topics_request asked;
    struct topic_wish *w = wish_new(b, q, &asked);

    asked.timeout_ms = CREATE_TOPICS_MS;
    if (!w->n || encode_create_topics(r, &asked, &w->request)) {
        wish_free(w);
        return;
    }
    w->done = done;
    w->message = envelope(r, buf_slice(&w->request), &w->principal);
    memcpy(w->peer, r->peer_address, sizeof(w->peer));
    w->message.client_host_address.p = w->peer;
    (void)link_send(b->forwarding, &(struct link_call){
        .api_key = KF_API_ENVELOPE, .message = &w->message, .timeout_ms = FORWARD_MS_MAX,
        .done = wish_done, .ctx = w,
    });
}

/* What this broker's file says counts, else the controller's. */
static int32_t own_or_controllers(const struct broker *b, const char *key)
{
    return config_get(b->config, key) ? (int32_t)config_int(b->config, key) : -1;
}

void forward_create_topic(struct broker *b, const struct request *r, struct str topic)
{
    struct kf_create_topics_request_creatable_topic t;
    struct kf_create_topics_request q;

    kf_init(&kf_create_topics_request_creatable_topic_schema, &t);
    t.name = topic;
    t.num_partitions = own_or_controllers(b, "num.partitions");
    t.replication_factor = (int16_t)own_or_controllers(b, "default.replication.factor");
    kf_init(&kf_create_topics_request_schema, &q);
    q.topics = &t;
    q.topics_n = 1;
    forward_create_topics(b, r, &q, NULL);
}
