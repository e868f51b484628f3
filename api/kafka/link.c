#include "api/kafka/link.h"

static void report_failure(struct kf_link *l, err_t e)
{
    l->error = e;
    if (l->failed)
        l->failed(l->ctx);
}

static void handle_up(void *ctx)
{
    struct kf_link *l = ctx;

    (l->connected ? l->connected : l->ready)(l->ctx);
}

static void handle_down(void *ctx, err_t e, const char *reason)
{
    struct kf_link *l = ctx;

    (void)why(&l->reason, e, "%s", reason);
    l->channel = kf_channel_free(l->channel);
    report_failure(l, e);
}

static void dial_node(struct kf_link *l)
{
    struct kf_channel_options o = {
        .loop = l->loop, .host = l->host, .port = l->port, .security = l->security, .client_id = l->client_id,
        .connect_timeout_ms = l->connect_timeout_ms, .up = handle_up, .down = handle_down, .ctx = l,
    };
    struct why reason = { "" };
    err_t e = kf_channel_new(&o, &l->channel, &reason);

    if (e)
        handle_down(l, e, reason.text);
}

void kf_link_wake(struct kf_link *l)
{
    if (l->channel && kf_channel_is_up(l->channel))
        l->ready(l->ctx);
    else if (!l->channel && (!l->choose_address || l->choose_address(l->ctx)))
        dial_node(l);
}

static void handle_timer(struct loop_timer *t)
{
    kf_link_wake(container_of(t, struct kf_link, timer));
}

void kf_link_wake_in(struct kf_link *l, int64_t ms)
{
    l->timer.fire = handle_timer;
    loop_timer_in(l->loop, &l->timer, ms);
}

void kf_link_call(struct kf_link *l, int16_t api_key, const void *msg, int64_t timeout_ms, kf_done_fn done)
{
    struct kf_call call = { api_key, -1, msg, timeout_ms, done, l->ctx };
    err_t e = kf_channel_call(l->channel, &call, &l->reason);

    if (e)
        report_failure(l, e);
}

void kf_link_close(struct kf_link *l)
{
    l->channel = kf_channel_free(l->channel);
    loop_timer_clear(l->loop, &l->timer);
}
