#include "agent/watch/probe.h"

#include "api/kafka/msg/api_versions.h"
#include "api/kafka/msg/metadata.h"

enum { CONNECT_MS = 2000, ANSWER_MS = 5000 };

static void try_again(void *ctx)
{
    struct probe *p = ctx;

    p->wait_ms = p->wait_ms * 3 / 2 + 1;
    if (p->wait_ms > PROBE_MS_MAX)
        p->wait_ms = PROBE_MS_MAX;
    kf_link_wake_in(&p->link, p->wait_ms);
}

static void done(struct probe *p)
{
    probe_end(p);
    p->ready(p);
}

static void on_metadata(void *ctx, err_t e, const void *msg, int16_t version)
{
    const struct kf_metadata_response *m = msg;
    struct probe *p = ctx;

    (void)version;
    if (e)
        return; /* the channel goes down: the link calls try_again */
    for (int32_t i = 0; i < m->brokers_n; i++)
        if (m->brokers[i].node_id == p->node_id) {
            done(p);
            return;
        }
    try_again(p);
}

/* It has caught up with the metadata log when it can tell of the cluster's features. */
static void look_at(struct probe *p, const struct kf_api_versions_response *m)
{
    if (m->finalized_features_epoch >= 0)
        done(p);
    else
        try_again(p);
}

static void on_versions(void *ctx, err_t e, const void *msg, int16_t version)
{
    (void)version;
    if (!e)
        look_at(ctx, msg);
}

/* Another connection would do, and would cost a handshake where nodes speak TLS. */
static void ask(void *ctx)
{
    struct kf_api_versions_request versions = { STR_LIT("klamm-agent"), STR_LIT("1") };
    struct probe *p = ctx;

    if (p->broker)
        kf_link_call(&p->link, KF_API_METADATA, &(struct kf_metadata_request){ 0 }, ANSWER_MS, on_metadata);
    else
        kf_link_call(&p->link, KF_API_API_VERSIONS, &versions, ANSWER_MS, on_versions);
}

static void on_up(void *ctx)
{
    struct probe *p = ctx;

    if (p->broker)
        ask(p);
    else
        look_at(p, kf_channel_node(p->link.channel));
}

void probe_begin(struct probe *p)
{
    probe_end(p);
    p->link.connect_timeout_ms = CONNECT_MS;
    p->link.connected = on_up;
    p->link.ready = ask;
    p->link.failed = try_again;
    p->link.ctx = p;
    p->wait_ms = PROBE_MS_MIN;
    kf_link_wake_in(&p->link, PROBE_MS_MIN);
}

void probe_end(struct probe *p)
{
    kf_link_close(&p->link);
}
