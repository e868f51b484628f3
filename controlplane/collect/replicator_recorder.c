#include "controlplane/collect/replicator_recorder.h"

#include <string.h>

#include "api/agent/metrics.h"
#include "common/json.h"
#include "controlplane/collect/replicator_window.h"

/* The samples of more than FEW_TOPICS topics are written only at the end of the minute. */
enum { STEP_MS = 5000, FEW_TOPICS = 50, LAST_STEPS_FROM_MS = 50000 };

struct recording {
    const struct replicator *replicator;
    struct metric_batch *batch;
    int64_t time_s;
    bool has_topics;
};

const json_t *replicator_find_current_status(struct fleet *f, const struct replicator *r)
{
    struct replicator_observation o = replicators_observe(f, r);

    return o.is_fresh && strcmp(json_get_text_or_empty(o.status, "state"), "FENCED") != 0 ? o.status : NULL;
}

static void record_sample(void *ctx, const struct replicator_sample *s)
{
    const struct recording *to = ctx;
    struct metric_dimension dimensions[2] = { { "ReplicatorName", to->replicator->name },
                                              { "Topic", s->topic } };
    struct metric_id id = { "AWS/Kafka", s->name, dimensions, s->scope == SCOPE_REPLICATOR ? 1 : 2 };

    if (s->scope == SCOPE_SOURCE || s->scope == SCOPE_TARGET) {
        const char *key = s->scope == SCOPE_SOURCE ? "sourceKafkaClusterAlias" : "targetKafkaClusterAlias";

        dimensions[1] =
            (struct metric_dimension){ "ClusterAlias", json_get_text_or_empty(to->replicator->flow, key) };
    }
    if (s->scope != SCOPE_TOPIC || to->has_topics)
        (void)metric_batch_add(to->batch, &id, s->unit, to->time_s, s->value);
}

static void record_replicator(struct replicator_recorder *rec, const struct replicator *r,
                              struct replicator_window *w, int64_t now_ms)
{
    const json_t *status = replicator_find_current_status(rec->fleet, r);
    struct recording to = { .replicator = r, .time_s = now_ms / 1000 };
    OWNED_MEM char *owner = NULL;

    if (!status || !replicator_window_add(w, status, now_ms / METRICS_MINUTE_MS))
        return;
    owner = mem_printf("replicator/%s", r->name); /* no cluster has such a name */
    to.batch = metric_batch_new(owner, 0);
    to.has_topics = json_array_size(json_object_get(status, "topics")) <= FEW_TOPICS ||
                    now_ms % METRICS_MINUTE_MS >= LAST_STEPS_FROM_MS;
    replicator_window_emit(w, record_sample, &to);
    (void)metric_history_add(rec->history, to.batch); /* the history reports an overflow */
}

void replicator_recorder_update(struct replicator_recorder *rec, int64_t now_ms)
{
    struct map kept = { 0 };

    if (rec->step == now_ms / STEP_MS)
        return;
    rec->step = now_ms / STEP_MS;
    list_each(link, store_replicators(rec->store)) {
        const struct replicator *r = list_item(link, struct replicator, node);
        struct replicator_window *w = map_remove(&rec->windows, r->id, strlen(r->id));

        if (!w)
            w = mem_new(struct replicator_window);
        (void)map_set(&kept, r->id, strlen(r->id), w);
        record_replicator(rec, r, w, now_ms);
    }
    replicator_recorder_done(rec);
    rec->windows = kept;
}

void replicator_recorder_done(struct replicator_recorder *rec)
{
    struct slice key;
    void *w;

    for (size_t at = 0; map_next(&rec->windows, &at, &key, &w);) {
        replicator_window_done(w);
        mem_free(w);
    }
    map_done(&rec->windows);
}
