#include "controlplane/collect/replicator_window.h"

#include <string.h>

#include "api/agent/tasks.h"
#include "common/json.h"
#include "common/mem.h"

static const struct replicator_metric metrics[] = {
    { "ReplicationLatency", "Milliseconds", "totals", "latencyMs", FIGURE_GAUGE, SCOPE_REPLICATOR,
      "Longest time from a record's timestamp to its commit. Absent if nothing was copied." },
    { "MessageLag", "Count", "totals", "messageLag", FIGURE_GAUGE, SCOPE_REPLICATOR,
      "Source offsets that are readable but not yet committed at the target. MSK counts only unread ones." },
    { "ReplicatorThroughput", "Bytes/Second", "totals", "bytes", FIGURE_RATE, SCOPE_REPLICATOR,
      "Bytes written to the target." },
    { "ReplicatorBytesInPerSec", "Bytes/Second", "totals", "bytesIn", FIGURE_RATE, SCOPE_REPLICATOR,
      "Bytes read from the source, including records that are dropped to prevent a loop." },
    { "ReplicatorFailure", "Count", "totals", "failures", FIGURE_COUNT, SCOPE_REPLICATOR,
      "Failed attempts to copy." },
    { "ReplicationFailures", "Count", "totals", "failures", FIGURE_COUNT, SCOPE_REPLICATOR,
      "The same as ReplicatorFailure." },
    { "ConsumerGroupCount", "Count", "groups", "count", FIGURE_GAUGE, SCOPE_REPLICATOR,
      "Consumer groups whose offsets are synchronized." },
    { "ConsumerGroupOffsetSyncFailure", "Count", "groups", "syncFailures", FIGURE_COUNT, SCOPE_REPLICATOR,
      "Failed attempts to synchronize a group's offsets." },
    { "AuthError", "Count", "source", "authErrors", FIGURE_COUNT, SCOPE_SOURCE, "Failed logins." },
    { "AuthError", "Count", "target", "authErrors", FIGURE_COUNT, SCOPE_TARGET, NULL },
    { "ThrottleTime", "Milliseconds", "source", "throttleMs", FIGURE_COUNT, SCOPE_SOURCE,
      "Total time for which the cluster throttled the replicator." },
    { "ThrottleTime", "Milliseconds", "target", "throttleMs", FIGURE_COUNT, SCOPE_TARGET, NULL },
    { "KafkaClusterPingSuccessCount", "Count", "source", "reachable", FIGURE_GAUGE, SCOPE_SOURCE,
      "1 if the cluster is reachable, and otherwise 0." },
    { "KafkaClusterPingSuccessCount", "Count", "target", "reachable", FIGURE_GAUGE, SCOPE_TARGET, NULL },
    { "TopicCount", "Count", NULL, "topicCount", FIGURE_GAUGE, SCOPE_REPLICATOR, "Replicated topics." },
    { "ReplicationLatency", "Milliseconds", NULL, "latencyMs", FIGURE_GAUGE, SCOPE_TOPIC, NULL },
    { "MessageLag", "Count", NULL, "messageLag", FIGURE_GAUGE, SCOPE_TOPIC, NULL },
    { "ReplicatorThroughput", "Bytes/Second", NULL, "bytes", FIGURE_RATE, SCOPE_TOPIC, NULL },
};

const struct replicator_metric *replicator_list_metrics(size_t *ret_n)
{
    *ret_n = ARRAY_LEN(metrics);
    return metrics;
}

double replicator_read_figure(const json_t *o, const char *key)
{
    const json_t *value = json_object_get(o, key);

    if (json_is_boolean(value))
        return json_is_true(value);
    return json_is_number(value) ? json_number_value(value) : -1;
}

static double read_metric(const json_t *status, const struct replicator_metric *m)
{
    return replicator_read_figure(m->part ? json_object_get(status, m->part) : status, m->key);
}

static bool is_same(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key));
}

/* Returns the new total, which is unknown (NULL) until the counter has a value. A counter that was absent or
 * has decreased has started again at zero. */
static json_t *add_increase(const json_t *total, double before, double after)
{
    if (after < 0)
        return json_copy((json_t *)(uintptr_t)total);
    return json_real(json_number_value(total) + (before < 0 || after < before ? after : after - before));
}

static void add_topics(struct replicator_window *w, const json_t *before, const json_t *after)
{
    const json_t *old_topics = json_object_get(before, "topics"), *topics = json_object_get(after, "topics");
    bool was_cut = replicator_read_figure(before, "topicCount") > (double)json_array_size(old_topics);
    json_t *by_name = json_object();

    for (size_t i = 0; i < json_array_size(old_topics); i++)
        json_object_set(by_name, json_get_text_or_empty(json_array_get(old_topics, i), "name"),
                        json_array_get(old_topics, i));
    for (size_t i = 0; i < json_array_size(topics); i++) {
        const json_t *topic = json_array_get(topics, i);
        const char *name = json_get_text_or_empty(topic, "name");
        const json_t *old = json_object_get(by_name, name);

        if (old || !was_cut)
            json_object_set_new(w->topics, name,
                                add_increase(json_object_get(w->topics, name),
                                             replicator_read_figure(old, "bytes"),
                                             replicator_read_figure(topic, "bytes")));
    }
    json_decref(by_name);
}

/* `before` is NULL if the counters of `after` are counted in full. */
static void add_increases(struct replicator_window *w, const json_t *before, const json_t *after)
{
    double since_ms =
        before ? replicator_read_figure(before, "atMs") : replicator_read_figure(after, "startedMs");
    double elapsed_ms = replicator_read_figure(after, "atMs") - since_ms;

    for (size_t i = 0; i < ARRAY_LEN(metrics); i++) {
        const struct replicator_metric *m = &metrics[i];

        if (m->scope == SCOPE_TOPIC)
            continue;
        /* The node's clock can be set back. */
        if (m->kind == FIGURE_COUNT || (m->kind == FIGURE_RATE && elapsed_ms > 0))
            json_array_set_new(w->increases, i,
                               add_increase(json_array_get(w->increases, i), read_metric(before, m),
                                            read_metric(after, m)));
    }
    if (elapsed_ms <= 0)
        return;
    w->elapsed_ms += elapsed_ms;
    add_topics(w, before, after);
}

static void begin_minute(struct replicator_window *w, int64_t minute)
{
    json_decref(w->increases);
    json_decref(w->topics);
    *w = (struct replicator_window){ w->last, minute, 0, json_array(), json_object() };
    for (size_t i = 0; i < ARRAY_LEN(metrics); i++)
        json_array_append_new(w->increases, json_null());
}

bool replicator_window_add(struct replicator_window *w, const json_t *status, int64_t minute)
{
    bool is_same_run = is_same(w->last, status, "startedMs");
    double age_ms = replicator_read_figure(status, "atMs") - replicator_read_figure(status, "startedMs");

    if (is_same_run && is_same(w->last, status, "atMs"))
        return false;
    if (!w->increases || w->minute != minute)
        begin_minute(w, minute);
    /* The first status of a process that has run for long is only a baseline: an earlier klammd has counted
     * what it contains. */
    if (w->last || age_ms <= TASK_STATUS_FRESH_MS)
        add_increases(w, is_same_run ? w->last : NULL, status);
    json_decref(w->last);
    w->last = json_incref((json_t *)(uintptr_t)status);
    return true;
}

static double compute_value(const struct replicator_window *w, const json_t *increase,
                            enum figure_kind kind)
{
    if (!json_is_number(increase))
        return -1;
    return kind == FIGURE_RATE ? json_number_value(increase) * 1000 / w->elapsed_ms
                               : json_number_value(increase);
}

static void emit_if_known(replicator_sample_fn emit, void *ctx, struct replicator_sample sample)
{
    if (sample.value >= 0)
        emit(ctx, &sample);
}

static void emit_topic(const struct replicator_window *w, const json_t *topic, replicator_sample_fn emit,
                       void *ctx)
{
    const char *name = json_get_text_or_empty(topic, "name");

    for (const struct replicator_metric *m = metrics; m < metrics + ARRAY_LEN(metrics); m++) {
        double value;

        if (m->scope != SCOPE_TOPIC)
            continue;
        value = m->kind == FIGURE_GAUGE ? replicator_read_figure(topic, m->key)
                                        : compute_value(w, json_object_get(w->topics, name), m->kind);
        emit_if_known(emit, ctx, (struct replicator_sample){ m->name, m->unit, m->scope, name, value });
    }
}

void replicator_window_emit(const struct replicator_window *w, replicator_sample_fn emit, void *ctx)
{
    const json_t *topics = json_object_get(w->last, "topics");
    bool has_listed_topics = strcmp(json_get_text_or_empty(w->last, "state"), "RUNNING") == 0;

    for (size_t i = 0; i < ARRAY_LEN(metrics); i++) {
        const struct replicator_metric *m = &metrics[i];
        double value;

        if (m->scope == SCOPE_TOPIC || (!m->part && !has_listed_topics))
            continue;
        value = m->kind == FIGURE_GAUGE ? read_metric(w->last, m)
                                        : compute_value(w, json_array_get(w->increases, i), m->kind);
        emit_if_known(emit, ctx, (struct replicator_sample){ m->name, m->unit, m->scope, NULL, value });
    }
    for (size_t i = 0; i < json_array_size(topics); i++)
        emit_topic(w, json_array_get(topics, i), emit, ctx);
}

void replicator_window_done(struct replicator_window *w)
{
    json_decref(w->last);
    json_decref(w->increases);
    json_decref(w->topics);
    *w = (struct replicator_window){ 0 };
}
