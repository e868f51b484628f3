/* The requests that a channel sends before it is up: ApiVersions, and those of the SASL login. */
#include "api/kafka/channel_internal.h"
#include "api/kafka/errors.h"
#include "api/kafka/sasl_client_oauth.h"

enum { TOKEN_POLL_MS = 20 };

static void login_over(struct loop_timer *t)
{
    kf_channel_end_setup(container_of(t, struct kf_channel, over), ERR_CLOSED,
                         "closed the connection because its SASL session is about to expire; the next "
                         "connection authenticates again");
}

static void is_up(struct kf_channel *c)
{
    int64_t ms = c->login ? sasl_client_lifetime_ms(c->login) : 0;

    c->over.fire = login_over;
    if (ms) /* well before the node would say so */
        loop_timer_in(c->o.loop, &c->over, ms - ms / 8);
    kf_channel_end_setup(c, ERR_OK, NULL);
}

static void log_in(struct kf_channel *c);

static void on_login(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct kf_channel *c = ctx;
    struct why reason = { "" };

    (void)version;
    if (e)
        return; /* the channel fails anyway */
    e = sasl_client_answer(c->login, msg, &reason);
    if (e)
        kf_channel_end_setup(c, ERR_UNAUTHENTICATED, reason.text);
    else
        log_in(c);
}

static void log_in(struct kf_channel *c)
{
    struct kf_call call = { .timeout_ms = c->o.connect_timeout_ms, .done = on_login, .ctx = c };

    if (c->login && sasl_client_request(c->login, &call.api_key, &call.msg))
        kf_channel_queue_setup(c, &call, SASL_CLIENT_VERSION);
    else
        is_up(c);
}

static void prepare_login(struct loop_timer *t)
{
    struct kf_channel *c = container_of(t, struct kf_channel, over);
    struct why reason = { "" };
    err_t e = sasl_client_prepare(c->login, &reason);

    t->fire = prepare_login;
    if (!e)
        log_in(c);
    else if (e == ERR_AGAIN && loop_now_ms(c->o.loop) < c->connect_deadline_ms)
        loop_timer_in(c->o.loop, t, TOKEN_POLL_MS);
    else
        kf_channel_end_setup(c, ERR_UNAUTHENTICATED, reason.text);
}

static void ask_versions(struct kf_channel *c, int16_t version);

static void on_versions(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct kf_channel *c = ctx;
    const struct kf_api_versions_response *r = msg;

    if (e)
        return; /* the channel fails anyway */
    if (r->error_code == KF_ERR_UNSUPPORTED_VERSION && version > 0) {
        ask_versions(c, 0);
        return;
    }
    if (r->error_code) {
        kf_channel_end_setup(c, ERR_UNSUPPORTED, kf_error_name(r->error_code));
        return;
    }
    c->node = *r; /* its arrays live in node_arena: see on_frame */
    prepare_login(&c->over);
}

static void ask_versions(struct kf_channel *c, int16_t version)
{
    struct kf_api_versions_request r;
    struct kf_call call = { .api_key = KF_API_API_VERSIONS, .msg = &r, .done = on_versions, .ctx = c };

    kf_init(&kf_api_versions_request_schema, &r);
    r.client_software_name = str_of("klamm");
    r.client_software_version = str_of("1");
    call.timeout_ms = c->o.connect_timeout_ms;
    kf_channel_queue_setup(c, &call, version);
}

void kf_channel_begin_setup(struct kf_channel *c)
{
    ask_versions(c, kf_api(KF_API_API_VERSIONS)->max);
}
