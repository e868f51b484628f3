#include "replicator/copy/copier_internal.h"

enum { IDLE_MS = 100 };

bool copier_is_due(struct copier *c, int64_t at_ms)
{
    if (at_ms <= c->now_ms)
        return true;
    if (at_ms < c->wake_ms)
        c->wake_ms = at_ms;
    return false;
}

void trouble_note(struct copier *c, struct trouble *t, const char *reason)
{
    if (!t->since_ms)
        t->since_ms = c->now_ms;
    if (t->reason && strcmp(t->reason, reason) == 0)
        return;
    mem_free(t->reason);
    t->reason = mem_strdup(reason);
}

void trouble_clear(struct trouble *t)
{
    mem_free(t->reason);
    *t = (struct trouble){ 0 };
}

bool trouble_has_lasted(const struct copier *c, const struct trouble *t, int64_t ms)
{
    return t->since_ms && c->now_ms - t->since_ms >= ms;
}

struct copier *copier_new(const struct copier_options *o)
{
    struct copier *c = mem_new(struct copier);

    c->o = *o;
    c->spec = &settings_ref(o->settings)->spec;
    c->selection_problems = json_array();
    list_init(&c->ready);
    list_init(&c->writing);
    list_init(&c->dirty);
    list_init(&c->requests);
    c->state.topic.names[TARGET] = mem_strdup(o->settings->state_topic);
    c->state.topic.number = SIZE_MAX;
    c->state.topic.selected_n = STATE_CHUNKS + 1;
    topic_get_partition(&c->state.topic, STATE_CHUNKS);
    map_set(&c->by_name[TARGET], o->settings->state_topic, strlen(o->settings->state_topic), &c->state.topic);
    transaction_set_slot(c, 0);
    return c;
}

struct copier *copier_free(struct copier *c)
{
    if (!c)
        return NULL;
    list_each(node, &c->requests)
        request_free(list_item(node, struct request, node));
    for (size_t i = 0; i < c->topics_n; i++) {
        topic_done(c, c->topics[i]);
        mem_free(c->topics[i]);
    }
    topic_done(c, &c->state.topic);
    for (int side = 0; side < REPLICATOR_SIDES; side++) {
        cluster_done(&c->clusters[side]);
        map_done(&c->by_name[side]);
    }
    map_done(&c->by_source_id);
    mem_free((void *)c->topics);
    mem_free((void *)c->selected);
    json_decref(c->selection_problems);
    json_decref(c->limits);
    rebuild_memory_done(&c->memory);
    mem_free(c->transaction.id);
    mem_free(c->transaction.coordinator.host);
    buf_done(&c->transaction.chunks);
    json_decref(c->transaction.baseline);
    trouble_clear(&c->transaction.trouble);
    json_decref(c->state.baseline);
    replicator_filter_free(c->state.baseline_filter);
    mem_free(c->state.fault);
    settings_free(c->o.settings);
    mem_free(c);
    return NULL;
}

void copier_set_settings(struct copier *c, struct settings *settings)
{
    struct settings *previous = c->o.settings;

    INVARIANT(settings->spec.generation == c->spec->generation);
    c->o.settings = settings_ref(settings);
    c->spec = &settings->spec;
    settings_free(previous);
    c->is_selection_current = false;
    c->clusters[SOURCE].is_outdated = c->clusters[TARGET].is_outdated = true;
}

void copier_set_limits(struct copier *c, json_t *limits)
{
    if (limits == c->limits)
        return;
    json_decref(c->limits);
    c->limits = json_incref(limits);
    topic_read_limits(c, &c->state.topic);
    for (size_t i = 0; i < c->topics_n; i++)
        topic_read_limits(c, c->topics[i]);
}

void copier_set_switched(struct copier *c, const json_t *topics)
{
    for (size_t i = 0; c->spec->withholds_records && i < c->topics_n; i++)
        c->topics[i]->has_switched = json_object_get(topics, c->topics[i]->names[SOURCE]) != NULL;
}

int64_t copier_step(struct copier *c, int64_t now_ms, int64_t wall_ms)
{
    struct cluster *source = &c->clusters[SOURCE];

    INVARIANT(now_ms > 0);
    c->now_ms = now_ms;
    c->wall_ms = wall_ms;
    c->wake_ms = now_ms + IDLE_MS;
    if (!c->started_ms) {
        c->started_ms = now_ms;
        c->started_wall_ms = wall_ms;
    }
    if (c->transaction.phase == PHASE_FENCED)
        return c->wake_ms;
    cluster_step(c, SOURCE);
    cluster_step(c, TARGET);
    if (!clusters_are_verified(c))
        return c->wake_ms;
    transaction_step(c);
    for (size_t i = 0; i < source->brokers_n && !c->is_stopping; i++) {
        offsets_step(c, source->brokers[i]);
        fetch_step(c, source->brokers[i]);
    }
    return c->wake_ms;
}

uint64_t copier_edition(const struct copier *c)
{
    return c->edition;
}

void copier_stop(struct copier *c)
{
    c->is_stopping = true;
}

bool copier_has_stopped(const struct copier *c)
{
    const struct transaction *t = &c->transaction;

    if (t->phase == PHASE_COPY)
        return c->is_stopping && !t->has_begun;
    return c->is_stopping && (t->phase <= PHASE_INIT || t->phase >= PHASE_FENCED);
}
