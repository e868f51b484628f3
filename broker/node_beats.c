#include "broker/node_beats.h"

#include <string.h>

#include "api/kafka/link.h"
#include "api/kafka/msg/broker_heartbeat.h"
#include "broker/config/config.h"
#include "broker/server/broker.h"

enum { ANSWER_MS = 1000 };

/* One controller. */
struct ear {
    struct node_beats *beats;
    struct kf_link link; /* after a failure, the next beat dials again */
    bool leads;
};

struct node_beats {
    struct broker *b;
    struct loop_timer timer;
    unsigned ears_n;
    struct ear ears[];
};

static void on_answer(void *ctx, err_t e, const void *msg, int16_t version)
{
    (void)ctx, (void)e, (void)msg, (void)version;
}

static void tell(void *ctx)
{
    struct ear *ear = ctx;
    const struct broker *b = ear->beats->b;
    struct kf_broker_heartbeat_request q;

    kf_init(&kf_broker_heartbeat_request_schema, &q);
    q.broker_id = b->config->node_id;
    q.broker_epoch = b->life.epoch;
    q.current_metadata_offset = b->metadata_offset;
    /* What cannot be sent now is sent with the next beat. */
    kf_link_call(&ear->link, KF_API_BROKER_HEARTBEAT, &q, ANSWER_MS, on_answer);
}

static void on_timer(struct loop_timer *t)
{
    struct node_beats *n = container_of(t, struct node_beats, timer);

    loop_timer_in(n->b->loop, t, n->b->life.heartbeat_ms);
    if (n->b->life.state != LIFE_RUNNING)
        return;
    for (unsigned i = 0; i < n->ears_n; i++)
        if (!n->ears[i].leads)
            kf_link_wake(&n->ears[i].link);
}

struct node_beats *node_beats_new(struct broker *b)
{
    const struct config *c = b->config;
    unsigned count = c->bootstrap_n ? c->bootstrap_n : c->voters_n;
    struct node_beats *n = mem_zero(sizeof(*n) + count * sizeof(struct ear));

    n->b = b;
    n->ears_n = count;
    for (unsigned i = 0; i < count; i++) {
        const struct config_voter *at = c->bootstrap_n ? &c->bootstrap[i] : &c->voters[i];

        n->ears[i].beats = n;
        n->ears[i].link = (struct kf_link){
            .loop = b->loop, .host = at->host, .port = at->port, .security = b->to_controllers,
            .client_id = "klamm-broker", .connect_timeout_ms = ANSWER_MS, .ready = tell, .ctx = &n->ears[i],
        };
    }
    n->timer.fire = on_timer;
    loop_timer_in(b->loop, &n->timer, config_int(c, "broker.heartbeat.interval.ms"));
    return n;
}

struct node_beats *node_beats_free(struct node_beats *n)
{
    if (!n)
        return NULL;
    loop_timer_clear(n->b->loop, &n->timer);
    for (unsigned i = 0; i < n->ears_n; i++)
        kf_link_close(&n->ears[i].link);
    mem_free(n);
    return NULL;
}

void node_beats_leader(struct node_beats *n, const char *host, uint16_t port)
{
    for (unsigned i = 0; n && i < n->ears_n; i++) {
        struct ear *ear = &n->ears[i];

        ear->leads = host && port == ear->link.port && strcmp(host, ear->link.host) == 0;
    }
}
