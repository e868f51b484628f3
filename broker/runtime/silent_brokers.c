#include "broker/runtime/silent_brokers.h"

#include <errno.h>
#include <string.h>

#include "api/kafka/channel.h"
#include "broker/config/topic_config.h"
#include "broker/server/broker.h"
#include "common/log.h"

enum { PROBE_MS = 1000, REPEAT_MS = 60000 };

struct probe {
    struct list node;
    struct broker *b;
    int32_t id;
    int64_t epoch;
    struct kf_channel *channel;
};

/* Clients were recently disconnected because of this broker. */
struct disconnection {
    struct list node;
    int32_t id;
    int64_t at_ms;
};

struct silent_brokers {
    struct broker *b;
    int32_t *active; /* the other brokers that were serving at the last update */
    size_t active_n;
    struct list probes, disconnections;
};

static void free_probe(struct probe *p)
{
    list_remove(&p->node);
    kf_channel_free(p->channel);
    mem_free(p);
}

static bool is_silence(err_t e, const char *reason)
{
    return e == ERR_TIMEOUT || (e == ERR_UNREACHABLE && !strstr(reason, strerror(ECONNREFUSED)));
}

static void free_disconnection(struct disconnection *d)
{
    list_remove(&d->node);
    mem_free(d);
}

/* Returns false, and records nothing, if the broker has caused a disconnection within REPEAT_MS. */
static bool record_disconnection(struct silent_brokers *s, int32_t id)
{
    int64_t now_ms = loop_now_ms(s->b->loop);
    struct disconnection *d;

    list_each(node, &s->disconnections) {
        d = list_item(node, struct disconnection, node);
        if (now_ms - d->at_ms >= REPEAT_MS)
            free_disconnection(d);
        else if (d->id == id)
            return false;
    }
    d = mem_new(struct disconnection);
    *d = (struct disconnection){ .id = id, .at_ms = now_ms };
    list_push(&s->disconnections, &d->node);
    return true;
}

static void on_up(void *ctx)
{
    free_probe(ctx);
}

/* A broker that has restarted meanwhile has a new epoch, and its old connections are closed. */
static void on_down(void *ctx, err_t e, const char *reason)
{
    struct probe *p = ctx;
    struct broker *b = p->b;
    const struct broker_registration *reg = image_broker(b->image, p->id);

    if (is_silence(e, reason) && reg && reg->fenced && reg->epoch == p->epoch) {
        bool is_due = record_disconnection(b->silent_brokers, p->id);

        log_event(LOG_WARN, "broker_silent", "broker=%d reason=\"%s\" action=\"%s\"", p->id, reason,
                  is_due ? "disconnecting clients once" : "none; clients were disconnected recently");
        for (unsigned i = 0; is_due && i < b->listeners_n; i++)
            if (b->listeners[i])
                listener_ask_to_reconnect(b->listeners[i]);
    }
    free_probe(p);
}

static bool is_enabled(const struct broker *b)
{
    struct config_levels levels = config_levels(b->config, b->image);

    return broker_config_bool(&levels, "klamm.reconnect.clients.on.broker.loss");
}

/* Every second broker waits longer. A Java client that lost all other connections at once would send its
 * metadata request to the silent broker. */
static int64_t choose_timeout_ms(const struct broker *b)
{
    const struct broker_registration *reg;
    int64_t rank = 0;

    for (size_t at = 0; (reg = image_broker_next(b->image, &at));)
        rank += !reg->fenced && reg->id < b->config->node_id;
    return PROBE_MS * (1 + rank % 2);
}

static void start_probe(struct silent_brokers *s, const struct broker_registration *reg)
{
    struct broker *b = s->b;
    const struct endpoint *to = broker_endpoint(reg, b->config->inter_broker_listener);
    struct why reason = { "" };
    struct probe *p;
    err_t e;

    if (!to || !is_enabled(b))
        return;
    p = mem_new(struct probe);
    *p = (struct probe){ .b = b, .id = reg->id, .epoch = reg->epoch };
    list_push(&s->probes, &p->node);
    e = kf_channel_new(&(struct kf_channel_options){ .loop = b->loop, .host = to->host, .port = to->port,
                                                     .security = b->to_brokers, .client_id = "klamm-probe",
                                                     .connect_timeout_ms = choose_timeout_ms(b),
                                                     .up = on_up, .down = on_down, .ctx = p },
                       &p->channel, &reason);
    if (e)
        on_down(p, e, reason.text);
}

void silent_brokers_update(struct silent_brokers *s)
{
    const struct broker_registration *reg;
    size_t n = 0;

    if (!s)
        return;
    for (size_t i = 0; i < s->active_n; i++) {
        reg = image_broker(s->b->image, s->active[i]);
        if (reg && reg->fenced && !reg->in_controlled_shutdown)
            start_probe(s, reg);
    }
    for (size_t at = 0; image_broker_next(s->b->image, &at);)
        n++;
    s->active = mem_resize_array(s->active, n + 1, sizeof(*s->active));
    s->active_n = 0;
    for (size_t at = 0; (reg = image_broker_next(s->b->image, &at));)
        if (!reg->fenced && !reg->in_controlled_shutdown && reg->id != s->b->config->node_id)
            s->active[s->active_n++] = reg->id;
}

struct silent_brokers *silent_brokers_new(struct broker *b)
{
    struct silent_brokers *s = mem_new(struct silent_brokers);

    s->b = b;
    list_init(&s->probes);
    list_init(&s->disconnections);
    return s;
}

struct silent_brokers *silent_brokers_free(struct silent_brokers *s)
{
    if (!s)
        return NULL;
    while (!list_empty(&s->probes))
        free_probe(list_item(s->probes.next, struct probe, node));
    while (!list_empty(&s->disconnections))
        free_disconnection(list_item(s->disconnections.next, struct disconnection, node));
    mem_free(s->active);
    mem_free(s);
    return NULL;
}
