/* From a request to its decide, and from the commit to its reply. */
#include "broker/controller/shell_internal.h"

#include "api/kafka/fields.h"
#include "api/kafka/frame.h"
#include "api/kafka/msg/add_raft_voter.h"
#include "api/kafka/msg/api_versions.h"
#include "api/kafka/msg/default_principal_data.h"
#include "api/kafka/msg/envelope.h"
#include "api/kafka/msg/sasl_authenticate.h"
#include "api/kafka/msg/sasl_handshake.h"
#include "api/kafka/release.h"
#include "api/kafka/request_limits.h"
#include "broker/controller/core/throttle.h"
#include "broker/net/throttle_field.h"
#include "common/clock.h"

enum { FEATURES_MAX = 32, ZERO_MINIMA_SINCE = 4, NODE_REQUEST_BYTES_MAX = 64 * 1024 };

static struct controller *of(const struct request *r)
{
    return r->ctx;
}

bool controller_serves(int16_t api_key)
{
    switch (api_key) {
    case KF_API_API_VERSIONS:
    case KF_API_SASL_HANDSHAKE:
    case KF_API_SASL_AUTHENTICATE:
    case KF_API_FETCH:
    case KF_API_FETCH_SNAPSHOT:
    case KF_API_VOTE:
    case KF_API_BEGIN_QUORUM_EPOCH:
    case KF_API_END_QUORUM_EPOCH:
    case KF_API_DESCRIBE_QUORUM:
    case KF_API_ADD_RAFT_VOTER:
    case KF_API_REMOVE_RAFT_VOTER:
    case KF_API_UPDATE_RAFT_VOTER:
    case KF_API_ENVELOPE: return true;
    default: return core_decide(api_key) != NULL;
    }
}

static void put_features(struct controller *c, struct arena *a, int16_t version,
                         struct kf_api_versions_response *m)
{
    const char *name;
    int16_t level;
    size_t at = 0;

    m->supported_features = arena_array(a, FEATURES_MAX, sizeof(*m->supported_features));
    m->supported_features[m->supported_features_n++] = (__typeof__(*m->supported_features)){
        STR_LIT("metadata.version"),
        METADATA_VERSION_MIN,
        METADATA_VERSION_LATEST,
    };
    if (version >= ZERO_MINIMA_SINCE) {
        m->supported_features[m->supported_features_n++] =
            (__typeof__(*m->supported_features)){ STR_LIT("kraft.version"), 0, 1 };
        while ((name = release_feature_next(&at)))
            m->supported_features[m->supported_features_n++] =
                (__typeof__(*m->supported_features)){ str_of(name), 0, release_feature_max(name) };
    }
    /* Unknown to one that has not caught up yet: whoever started it waits for this (the agent's probe). */
    if ((c->active || c->caught_up) && c->raft.high_watermark > 0)
        m->finalized_features_epoch = c->raft.high_watermark - 1;
    m->finalized_features = arena_array(a, FEATURES_MAX, sizeof(*m->finalized_features));
    if (c->kraft_version > 0)
        m->finalized_features[m->finalized_features_n++] =
            (__typeof__(*m->finalized_features)){ STR_LIT("kraft.version"), c->kraft_version,
                                                  c->kraft_version };
    for (at = 0; m->finalized_features_n < FEATURES_MAX &&
                 image_feature_next(c->image, &at, &name, &level);)
        m->finalized_features[m->finalized_features_n++] =
            (__typeof__(*m->finalized_features)){ str_of(arena_text(a, str_of(name))), level,
                                                  level };
}

static void api_versions(struct controller *c, struct request *r)
{
    struct kf_api_versions_response m;
    const struct kf_api *api;
    int at = 0;

    kf_init(&kf_api_versions_response_schema, &m);
    m.api_keys = arena_array(r->arena, KF_API_KEYS_MAX, sizeof(*m.api_keys));
    while ((api = kf_api_next(&at))) {
        if ((api->listeners & KF_ON_CONTROLLER) && controller_serves(api->key))
            m.api_keys[m.api_keys_n++] = (__typeof__(*m.api_keys)){ api->key, api->min, api->max };
    }
    put_features(c, r->arena, r->api_version, &m);
    request_reply(r, &kf_api_versions_response_schema, &m);
}

static struct kf_envelope_response *wrap_response(struct arena *a, const struct kf_header *h,
                                                  const void *response)
{
    struct kf_envelope_response *m = MESSAGE_NEW(a, kf_envelope_response);
    OWNED_BUF out = { 0 };

    if (kf_response_encode(h->api_key, h->api_version, h->correlation_id, kf_api(h->api_key)->response,
                           response, &out, NULL)) {
        m->error_code = KF_ERR_UNKNOWN_SERVER_ERROR;
        return m;
    }
    m->response_data.n = out.n - 4; /* without the frame's size */
    m->response_data.p = memcpy(arena_alloc(a, out.n - 4), out.p + 4, out.n - 4);
    return m;
}

static void forget_waiting(struct request *r)
{
    struct waiting *w = r->parked;

    list_remove(&w->node);
    loop_timer_clear(of(r)->loop, &w->pause);
    r->cancelled = NULL;
}

static struct waiting *park_reply(struct controller *c, struct request *r, const struct kf_schema *s,
                                  const void *msg)
{
    struct waiting *w = arena_new(r->arena, struct waiting);

    *w = (struct waiting){ .r = r, .offset = c->next_offset, .schema = s, .msg = msg };
    list_push(&c->waiting, &w->node);
    r->parked = w;
    r->cancelled = forget_waiting;
    return w;
}

/* At once when nothing of what it rests on is still uncommitted. */
void controller_reply_when_committed(struct controller *c, struct request *r,
                                     const struct kf_schema *s, const void *msg)
{
    if (!c->active || c->raft.high_watermark >= c->next_offset)
        request_reply(r, s, msg);
    else
        (void)park_reply(c, r, s, msg);
}

void controller_answer_waiting(struct controller *c)
{
    while (!list_empty(&c->waiting)) {
        struct waiting *w = list_item(c->waiting.next, struct waiting, node);

        if (w->offset > c->raft.high_watermark || w->pause.slot)
            break;
        forget_waiting(w->r);
        request_reply(w->r, w->schema,
                      w->embedded ? wrap_response(w->r->arena, w->embedded, w->msg) : w->msg);
    }
}

static void end_pause(struct loop_timer *t)
{
    controller_answer_waiting(of(container_of(t, struct waiting, pause)->r));
}

/* Kafka's brokers and clients look for the active controller again when they hear NOT_CONTROLLER.
 */
static void refuse(struct request *r, const struct kf_schema *s)
{
    void *msg = arena_alloc(r->arena, s->size);
    int16_t *error = kf_find_member(s, msg, "error_code");

    if (!error) {
        request_close(r, "this node is not the active controller");
        return;
    }
    kf_init(s, msg);
    *error = KF_ERR_NOT_CONTROLLER;
    request_reply(r, s, msg);
}

void controller_refuse_waiting(struct controller *c)
{
    while (!list_empty(&c->waiting)) {
        struct waiting *w = list_item(c->waiting.next, struct waiting, node);

        forget_waiting(w->r);
        refuse(w->r, w->schema);
    }
}

/* What any controller answers from its image; the rest is the active one's. */
static bool reads(int16_t api_key)
{
    return api_key == KF_API_DESCRIBE_CLUSTER || api_key == KF_API_DESCRIBE_CONFIGS ||
           api_key == KF_API_DESCRIBE_ACLS;
}

/* Whether request_percentage applies: not to what brokers and controllers ask for themselves. */
static bool is_charged(const struct kf_api *api)
{
    return reads(api->key) || (api->forwardable && api->key != KF_API_ALLOCATE_PRODUCER_IDS);
}

/* The reply to a decoded request, and its records in this turn's batch. NULL: not the active
 * controller, or a new voter is asked first (voter_ask_parks). */
static const void *decide(struct controller *c, const struct kf_api *api, int16_t version,
                          struct arena *a, const struct caller *who, const void *msg)
{
    struct call k = { &c->core,    a,           version,         loop_now_ms(c->loop), c->next_offset,
                      &c->decided, clock_wall_ms(), .who = who };
    int64_t begun_ns = clock_mono_ns();
    void *res;

    switch (api->key) {
    case KF_API_DESCRIBE_QUORUM: return raft_describe_quorum(c, a, version, msg);
    case KF_API_ADD_RAFT_VOTER: return raft_add_voter(c, a, msg);
    case KF_API_REMOVE_RAFT_VOTER: return raft_remove_voter(c, a, msg);
    case KF_API_UPDATE_RAFT_VOTER: return raft_update_voter(c, a, who->listener, msg);
    default: break;
    }
    if (!c->active && api->key == KF_API_BROKER_HEARTBEAT)
        core_overhear(&c->core, msg, k.now_ms);
    if (!c->active && !reads(api->key))
        return NULL;
    c->core.controller_id = c->raft.durable.leader;
    res = arena_alloc(a, api->response->size);
    kf_init(api->response, res);
    core_decide(api->key)(&k, msg, res);
    controller_commit(c);
    if (!is_charged(api))
        return res;
    return throttle_field_raise(a, api->response, version, res,
                                throttle_charge_time(&k, clock_mono_ns() - begun_ns));
}

/* What a node says about itself is small, and its lists are compared with each other. */
static bool is_about_node(int16_t api_key)
{
    return api_key == KF_API_BROKER_REGISTRATION || api_key == KF_API_BROKER_HEARTBEAT ||
           api_key == KF_API_CONTROLLER_REGISTRATION || api_key == KF_API_UPDATE_RAFT_VOTER;
}

static err_t decode(const struct kf_api *api, int16_t version, struct cursor *body, struct arena *a,
                    void **ret)
{
    *ret = arena_alloc(a, api->request->size);
    return kf_decode_request(api->request, version, body, a, *ret);
}

/* What rests on nothing uncommitted, and AddRaftVoter v1 that asks for the append alone. */
static bool answers_at_once(int16_t api_key, const void *msg)
{
    return api_key == KF_API_DESCRIBE_QUORUM ||
           (api_key == KF_API_ADD_RAFT_VOTER &&
            !((const struct kf_add_raft_voter_request *)msg)->ack_when_committed);
}

/* Whom a broker speaks for. */
static int16_t read_caller(const struct kf_envelope_request *q, const struct judging *j,
                           struct arena *a, struct caller *ret)
{
    struct cursor at = cursor_over(q->request_principal);
    int16_t form = (int16_t)cursor_be16(&at);
    struct kf_default_principal_data who;

    if (cursor_bad(&at) || kf_decode(&kf_default_principal_data_schema, form, &at, a, &who))
        return KF_ERR_PRINCIPAL_DESERIALIZATION_FAILURE;
    *ret = (struct caller){ who.type, who.name, who.token_authenticated, true, .asker = j ? j->who : NULL };
    return KF_ERR_NONE;
}

struct embedded {
    struct kf_header header;
    const void *response;
    bool at_once;
};

/* The embedded request of an Envelope: answered as the same request would be, its response bytes
 * inside. */
static int16_t unwrap(struct controller *c, struct arena *a, const struct kf_envelope_request *q,
                      struct embedded *ret)
{
    struct cursor inner = cursor_over(q->request_data);
    const struct kf_api *api = NULL;
    struct kf_header h;
    struct judging *j;
    struct caller who;
    const void *res;
    void *msg;
    int16_t error;
    err_t e = kf_header_decode(&inner, &h, &api);

    if (e == ERR_UNSUPPORTED)
        return api ? KF_ERR_UNSUPPORTED_VERSION : KF_ERR_INVALID_REQUEST;
    if (e || !api->forwardable)
        return KF_ERR_INVALID_REQUEST;
    if (!controller_serves(api->key))
        return KF_ERR_UNSUPPORTED_VERSION;
    e = decode(api, h.api_version, &inner, a, &msg);
    ret->header = h;
    if (e) {
        ret->response = e == ERR_TOO_LARGE ? kf_make_limit_response(api, h.api_version, a) : NULL;
        return ret->response ? KF_ERR_NONE : KF_ERR_INVALID_REQUEST;
    }
    error = controller_judge_inner(c, a, q, api, h.api_version, msg, &j, &res);
    if (!error)
        error = read_caller(q, j, a, &who);
    if (error)
        return error;
    who.client_id = h.client_id.p ? h.client_id : str_of("");
    if (!res) {
        res = decide(c, api, h.api_version, a, &who, msg);
        if (!res)
            return KF_ERR_NOT_CONTROLLER;
        res = j ? judge_answer(j, res) : res;
    }
    ret->at_once = answers_at_once(api->key, msg);
    ret->response = res;
    return KF_ERR_NONE;
}

/* A CreateTopics response lists every config of each topic, so encoding it takes as long as deciding did. */
static bool encode_later(struct controller *c, struct request *r, const struct embedded *x)
{
    struct waiting *w;

    if (x->header.api_key != KF_API_CREATE_TOPICS || !c->active || !request_should_yield(r))
        return false;
    w = park_reply(c, r, &kf_envelope_response_schema, x->response);
    w->embedded = &x->header;
    w->pause.fire = end_pause;
    loop_timer_in(c->loop, &w->pause, 1);
    return true;
}

static void envelope(struct controller *c, struct request *r, const void *msg)
{
    struct embedded *x = arena_new(r->arena, struct embedded);
    struct kf_envelope_response *m = MESSAGE_NEW(r->arena, kf_envelope_response);

    m->error_code = unwrap(c, r->arena, msg, x);
    if (m->error_code ? voter_ask_parks(c, r, msg, envelope) : encode_later(c, r, x))
        return;
    if (!m->error_code)
        m = wrap_response(r->arena, &x->header, x->response);
    if (x->at_once)
        request_reply(r, &kf_envelope_response_schema, m);
    else
        controller_reply_when_committed(c, r, &kf_envelope_response_schema, m);
}

static void serve(struct controller *c, struct request *r, const void *msg)
{
    const struct kf_api *api = kf_api(r->api_key);
    const struct judging *j = r->judged;
    struct caller who = { r->principal_type, r->principal_name, r->by_token, false,
                          j ? j->who : NULL, r->listener_name, r->client_id };
    const void *res = decide(c, api, r->api_version, r->arena, &who, msg);

    if (!res && voter_ask_parks(c, r, msg, serve))
        return;
    if (!res)
        refuse(r, api->response);
    else if (answers_at_once(api->key, msg))
        request_reply(r, api->response, res);
    else
        controller_reply_when_committed(c, r, api->response, res);
}

/* Of a listener that asks nobody who he is. */
static void refuse_handshake(struct request *r)
{
    struct kf_sasl_handshake_response m = { .error_code = KF_ERR_ILLEGAL_SASL_STATE };

    request_reply(r, &kf_sasl_handshake_response_schema, &m);
}

static void refuse_token(struct request *r)
{
    struct kf_sasl_authenticate_response m;

    kf_init(&kf_sasl_authenticate_response_schema, &m);
    m.error_code = KF_ERR_ILLEGAL_SASL_STATE;
    m.error_message = str_of("SaslAuthenticate request received after successful authentication");
    request_reply(r, &kf_sasl_authenticate_response_schema, &m);
}

void controller_handle(struct request *r)
{
    struct controller *c = of(r);
    const struct kf_api *api = kf_api(r->api_key);
    void *msg;
    err_t e;

    if (!api || !controller_serves(r->api_key)) {
        request_close(r, "the controller does not support this API");
        return;
    }
    if (is_about_node(r->api_key) && r->frame.n > NODE_REQUEST_BYTES_MAX) {
        request_close(r, "the registration or heartbeat request exceeds the limit of 64 KiB");
        return;
    }
    e = decode(api, r->api_version, &r->body, r->arena, &msg);
    if (e == ERR_TOO_LARGE) {
        request_refuse_too_large(r);
        return;
    }
    if (e) {
        request_close(r, "malformed request");
        return;
    }
    if (!controller_allows(c, r, msg))
        return;
    switch (r->api_key) {
    case KF_API_API_VERSIONS: api_versions(c, r); break;
    case KF_API_SASL_HANDSHAKE: refuse_handshake(r); break;
    case KF_API_SASL_AUTHENTICATE: refuse_token(r); break;
    case KF_API_FETCH: raft_on_fetch(c, r, msg); break;
    case KF_API_FETCH_SNAPSHOT: raft_on_fetch_snapshot(c, r, msg); break;
    case KF_API_VOTE: raft_on_vote(c, r, msg); break;
    case KF_API_BEGIN_QUORUM_EPOCH: raft_on_begin_quorum_epoch(c, r, msg); break;
    case KF_API_END_QUORUM_EPOCH: raft_on_end_quorum_epoch(c, r, msg); break;
    case KF_API_ENVELOPE: envelope(c, r, msg); break;
    default: serve(c, r, msg); break;
    }
}
