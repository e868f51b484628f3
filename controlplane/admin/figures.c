/* klamm's own call: the last hour of a cluster's brokers, as klammd has heard it from their agents. */
#include <stdlib.h>

#include "common/clock.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/fleet/liveness.h"

/* Whole numbers where that is enough: an hour of many brokers is a long answer. */
static json_t *sample(const struct hour_sample *s)
{
    return json_pack("[I, I, I, I, f, I, I]", (json_int_t)s->at_ms, (json_int_t)s->bytes_in,
                     (json_int_t)s->bytes_out, (json_int_t)s->messages_in,
                     (double)(int)(s->cpu * 10000) / 10000, (json_int_t)s->memory_bytes,
                     (json_int_t)s->under_replicated);
}

static json_t *broker(struct store *store, const struct process *p, int64_t after_ms)
{
    bool is_current = liveness_is_current(store_node(store, str_of(p->host)), clock_mono_ms());
    json_t *o = json_pack("{s:i}", "brokerId", p->node_id), *samples = json_array();
    const struct hour_sample *s;

    for (unsigned i = 0; p->hour && (s = hour_at(p->hour, i)); i++)
        if (s->at_ms > after_ms)
            json_array_append_new(samples, sample(s));
    json_object_set_new(o, "stale", json_boolean(!is_current));
    if (p->hour && is_current)
        json_object_set_new(o, "now", figures_encode(&p->hour->last));
    json_object_set_new(o, "samples", samples);
    return o;
}

static int64_t after(struct call *c)
{
    struct str text = call_query(c, "after", 0);
    const char *digits = text.p ? arena_text(c->arena, text) : "0";
    char *end;
    long long n = strtoll(digits, &end, 10);

    if (!*digits || *end || n < 0)
        call_bad(c, "after", "after: '%.64s' must be a time in milliseconds since the Unix epoch.", digits);
    return n;
}

void rest_klamm_describe_figures(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    int64_t after_ms = after(c);
    json_t *brokers;

    if (!cluster || call_refused(c))
        return;
    brokers = json_array();
    list_each (node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == PROCESS_BROKER)
            json_array_append_new(brokers, broker(c->store, p, after_ms));
    }
    c->answer = json_pack("{s:[s, s, s, s, s, s, s], s:o}", "members", "time", "bytesInPerSecond",
                          "bytesOutPerSecond", "messagesInPerSecond", "cpuCores", "memoryBytes",
                          "underReplicatedPartitions", "brokers", brokers);
}
