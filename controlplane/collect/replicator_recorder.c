#include "controlplane/collect/replicator_recorder.h"

#include <string.h>

#include "api/agent/metrics.h"
#include "common/json.h"
#include "controlplane/collect/replicator_window.h"

/* The samples of more than FEW_TOPICS topics are written only at the end of the minute. */
enum { FEW_TOPICS = 50, LAST_STEPS_FROM_MS = 50000 };

struct recording {
    const struct replicator *replicator;
    struct metric_batch *batch;
    int64_t time_s;
    bool has_topics;
};

static void record_sample(void *ctx, const struct replicator_sample *s)
{
    const struct recording *to = ctx;
    struct metric_dimension dimensions[2] = { { "ReplicatorName", to->replicator->owner.name },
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

void replicator_recorder_add(const struct task *t, const json_t *status, void **window,
                             struct metric_history *history, int64_t now_ms)
{
    const struct replicator *r = store_replicator_of(t->owner);
    struct replicator_window *w = *window ? *window : mem_new(struct replicator_window);
    struct recording to = { .replicator = r, .time_s = now_ms / 1000 };
    OWNED_MEM char *owner = NULL;

    *window = w;
    if (!replicator_window_add(w, status, now_ms / METRICS_MINUTE_MS))
        return;
    owner = mem_printf("replicator/%s", r->owner.name); /* no cluster has such a name */
    to.batch = metric_batch_new(owner, 0);
    to.has_topics = json_array_size(json_object_get(status, "topics")) <= FEW_TOPICS ||
                    now_ms % METRICS_MINUTE_MS >= LAST_STEPS_FROM_MS;
    replicator_window_emit(w, record_sample, &to);
    (void)metric_history_add(history, to.batch); /* the history reports an overflow */
}

void replicator_recorder_free(void *window)
{
    replicator_window_done(window);
    mem_free(window);
}
