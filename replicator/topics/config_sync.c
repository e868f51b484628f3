#include "replicator/topics/config_sync.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/incremental_alter_configs.h"
#include "api/kafka/resource.h"
#include "common/log.h"
#include "replicator/topics/describe.h"
#include "replicator/topics/finish.h"
#include "replicator/topics/guard.h"

enum { OPERATION_SET, OPERATION_DELETE };

/* A request changes all given settings of a topic or none. After a refusal, they are sent one at a time. */
struct update {
    struct synced_topic *topic;
    struct topic_config changes;
    size_t from, to; /* the changes of the next request; none if they are equal */
    const char *refusals;
    bool is_settled; /* no change is waiting or must be repeated */
};

static struct kf_incremental_alter_configs_request_alter_configs_resource
build_resource(const char *name, const struct update *u, struct arena *a)
{
    struct kf_incremental_alter_configs_request_alter_configs_resource r = {
        .resource_type = RESOURCE_TOPIC, .resource_name = str_of(name)
    };

    r.configs = arena_array(a, u->to - u->from, sizeof(*r.configs));
    for (size_t i = u->from; i < u->to; i++, r.configs_n++) {
        r.configs[r.configs_n].name = str_of(u->changes.items[i].name);
        r.configs[r.configs_n].value = str_of(u->changes.items[i].value);
        r.configs[r.configs_n].config_operation =
            u->changes.items[i].value ? OPERATION_SET : OPERATION_DELETE;
    }
    return r;
}

int16_t alter_topic(struct topic_table *t, enum replicator_side side, const char *name,
                    struct topic_config changes, struct arena *a, struct str *ret_message)
{
    struct kf_incremental_alter_configs_request_alter_configs_resource resource =
        build_resource(name, &(struct update){ .changes = changes, .to = changes.n }, a);
    struct kf_incremental_alter_configs_request request = { .resources = &resource, .resources_n = 1 };
    const struct kf_incremental_alter_configs_response *response;
    err_t e = kf_cluster_call(t->sessions[side], KF_ANY_BROKER, KF_API_INCREMENTAL_ALTER_CONFIGS, -1,
                              &request, a, (const void **)&response, NULL);

    if (e || response->responses_n != 1)
        return e == ERR_UNSUPPORTED ? KF_ERR_UNSUPPORTED_VERSION : KF_ERR_NETWORK_EXCEPTION;
    *ret_message = response->responses[0].error_message;
    return response->responses[0].error_code;
}

static void confirm_changes(struct update *u)
{
    for (size_t i = u->from; i < u->to; i++) {
        const struct topic_setting *change = &u->changes.items[i];

        config_history_confirm(&u->topic->history, change);
        log_event(LOG_INFO, change->value ? "topic_setting_copied" : "topic_setting_removed",
                  "topic=%s setting=%s", u->topic->target_name, change->name);
    }
}

static void report_refusals(const struct update *u)
{
    if (u->refusals)
        problem_set(&u->topic->problems[STEP_CONFIGS], PROBLEM_TOPIC_CONFIGURATION, u->topic->name,
                    "The target cluster refuses settings of topic %s: %s.", u->topic->target_name,
                    u->refusals);
    else
        problem_clear(&u->topic->problems[STEP_CONFIGS]);
}

static void advance_update(struct update *u, int16_t error, struct str message, struct arena *a)
{
    if (error == KF_ERR_TOPIC_AUTHORIZATION_FAILED)
        topic_report_denial(u->topic, STEP_CONFIGS, REPLICATOR_TARGET, "AlterConfigs");
    if (error == KF_ERR_TOPIC_AUTHORIZATION_FAILED || kf_error_retriable(error)) {
        u->is_settled &= !kf_error_retriable(error);
        u->from = u->to;
        return;
    }
    if (error && u->to - u->from > 1) {
        u->to = u->from + 1;
        return;
    }
    if (error)
        u->refusals = arena_printf(a, "%s%s%s: %s", u->refusals ? u->refusals : "", u->refusals ? "; " : "",
                                   u->changes.items[u->from].name, describe_broker_error(error, message, a));
    else
        confirm_changes(u);
    u->from = u->to;
    if (u->to < u->changes.n)
        u->to++;
    else
        report_refusals(u);
}

static void read_result(const struct kf_incremental_alter_configs_response *response, struct update *u,
                        struct arena *a)
{
    for (int32_t i = 0; i < response->responses_n; i++)
        if (str_is(response->responses[i].resource_name, u->topic->target_name)) {
            advance_update(u, response->responses[i].error_code, response->responses[i].error_message, a);
            return;
        }
    advance_update(u, KF_ERR_UNKNOWN_SERVER_ERROR, str_of(NULL), a);
}

static err_t apply_updates(struct topic_table *t, struct update *updates, size_t n, struct arena *a)
{
    struct kf_incremental_alter_configs_request request = { 0 };
    const struct kf_incremental_alter_configs_response *response;
    err_t e;

    request.resources = arena_array(a, n, sizeof(*request.resources));
    for (;;) {
        request.resources_n = 0;
        for (size_t i = 0; i < n; i++)
            if (updates[i].from < updates[i].to)
                request.resources[request.resources_n++] =
                    build_resource(updates[i].topic->target_name, &updates[i], a);
        if (!request.resources_n)
            return ERR_OK;
        e = kf_cluster_call(t->sessions[REPLICATOR_TARGET], KF_ANY_BROKER, KF_API_INCREMENTAL_ALTER_CONFIGS,
                            -1, &request, a, (const void **)&response, NULL);
        if (e)
            return e;
        for (size_t i = 0; i < n; i++)
            if (updates[i].from < updates[i].to)
                read_result(response, &updates[i], a);
    }
}

static void describe_change(const struct topic_setting *change, const struct topic_config *target,
                            struct buf *out)
{
    const char *current = topic_config_find(target, change->name);

    buf_printf(out, "%s%s from %s to %s", out->n ? ", and " : "change ", change->name,
               current ? current : "no value", change->value ? change->value : "the broker's default");
}

/* Returns the changes that may be made now. The others are withheld together. */
static struct topic_config guard_changes(struct topic_table *t, struct synced_topic *topic,
                                         struct topic_config changes, const struct topic_config *target,
                                         struct arena *a)
{
    bool guards_all = guard_judge_change(&topic->facts, CHANGE_SETTINGS) != RULING_APPLY;
    struct topic_config harmless = { 0 };
    OWNED_BUF text = { 0 };

    for (size_t i = 0; i < changes.n; i++)
        if (guards_all || config_is_risky(&t->context, &changes.items[i], target))
            describe_change(&changes.items[i], target, &text);
        else
            topic_config_add(&harmless, changes.items[i], a);
    if (!text.n)
        hold_clear(&topic->holds[STEP_CONFIGS]);
    else if (!guard_permit_change(t, topic, STEP_CONFIGS, CHANGE_RISKY_SETTINGS, buf_text(&text)))
        return harmless;
    return changes;
}

static struct update plan_update(struct topic_table *t, struct synced_topic *topic,
                                 const struct description *source, const struct description *target,
                                 struct arena *a)
{
    struct update u = { .topic = topic };

    (void)survey_topic(topic, source, target, a);
    if (!t->settings->spec.copies_configs)
        return u;
    /* A broker may not know a new topic yet. The step that reads the limits reports the target's errors. */
    u.is_settled = target->error != KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (source->error) {
        hold_clear(&topic->holds[STEP_CONFIGS]);
        report_description_error(topic, STEP_CONFIGS, REPLICATOR_SOURCE, source->error);
        return u;
    }
    if (!target->error)
        u.changes = config_plan_changes(&t->context, &topic->history, &source->config, &target->config, a);
    if (!u.changes.n)
        report_refusals(&u);
    u.changes = guard_changes(t, topic, u.changes, &target->config, a);
    u.to = u.changes.n;
    u.is_settled &= !topic->holds[STEP_CONFIGS].is_waiting;
    return u;
}

/* Returns false if a cluster did not answer. */
static bool sync_batch(struct topic_table *t, struct synced_topic *const *topics, size_t n)
{
    OWNED_ARENA a = { 0 };
    const struct description *sources = describe_topics(t, REPLICATOR_SOURCE, topics, n, NULL, &a);
    const struct description *targets =
        sources ? describe_topics(t, REPLICATOR_TARGET, topics, n, NULL, &a) : NULL;
    struct update updates[BATCH_TOPICS_MAX];
    err_t e;

    if (!targets)
        return false;
    for (size_t i = 0; i < n; i++)
        updates[i] = plan_update(t, topics[i], &sources[i], &targets[i], &a);
    e = apply_updates(t, updates, n, &a);
    /* A target that lacks the API must still get its records. */
    for (size_t i = 0; i < n; i++)
        topics[i]->has_synced_configs |= updates[i].is_settled && (!e || e == ERR_UNSUPPORTED);
    return !e;
}

static void forget_configs(struct topic_table *t)
{
    for (size_t i = 0; i < t->topics_n; i++) {
        config_history_done(&t->topics[i]->history);
        problem_clear(&t->topics[i]->problems[STEP_CONFIGS]);
        hold_clear(&t->topics[i]->holds[STEP_CONFIGS]);
        t->topics[i]->has_synced_configs = false;
    }
}

static bool is_urgent(const struct topic_table *t, const struct synced_topic *topic)
{
    return !topic->is_surveyed || guard_is_due(t, topic, STEP_CONFIGS) ||
           (t->settings->spec.copies_configs && !topic->has_synced_configs);
}

void sync_configs(struct topic_table *t, bool is_due)
{
    struct synced_topic *batch[BATCH_TOPICS_MAX];

    if (!t->settings->spec.copies_configs)
        forget_configs(t);
    for (size_t at = 0; at < t->topics_n && t->is_source_reachable && !topic_table_is_stopping(t);) {
        size_t n = 0;

        for (; at < t->topics_n && n < BATCH_TOPICS_MAX; at++)
            if (t->topics[at]->presence == PRESENCE_EXISTS && (is_due || is_urgent(t, t->topics[at])))
                batch[n++] = t->topics[at];
        if (n && !sync_batch(t, batch, n))
            return;
    }
}
