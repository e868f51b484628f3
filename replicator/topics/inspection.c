#include "replicator/topics/inspection.h"

#include "api/config/config_keys.h"
#include "api/kafka/errors.h"
#include "replicator/topics/describe.h"

/* Kafka's defaults, for a cluster that hides these settings. */
enum { DEFAULT_MESSAGE_BYTES = 1048588, DEFAULT_IN_SYNC_REPLICAS = 1, DEFAULT_TOMBSTONE_MS = 86400000 };

static void record_existence(struct synced_topic *topic,
                             const struct kf_metadata_response_metadata_response_topic *m)
{
    if (topic->partitions && memcmp(&topic->id, &m->topic_id, sizeof(topic->id)) != 0)
        topic_forget_target(topic);
    topic->presence = PRESENCE_EXISTS;
    topic->id = m->topic_id;
    topic->partitions = m->partitions_n;
    if (topic->partitions >= topic->wanted_partitions || !topic->name) {
        problem_clear(&topic->problems[STEP_CREATION]);
        hold_clear(&topic->holds[STEP_CREATION]);
    }
}

static void report_hidden_topic(struct synced_topic *topic)
{
    if (!topic->has_synced_acls) {
        topic_report_denial(topic, STEP_CREATION, REPLICATOR_TARGET, "Describe");
        return;
    }
    problem_set(
        &topic->problems[STEP_CREATION], PROBLEM_TARGET_AUTHORIZATION, topic->name,
        "The target cluster denies the operation Describe on topic %s. Once a topic has an ACL, even a "
        "copied one, the replicator needs an ACL of its own.",
        topic->target_name);
}

static void record_metadata(const struct topic_table *t, struct synced_topic *topic,
                            const struct kf_metadata_response_metadata_response_topic *m)
{
    if (!m->error_code && m->partitions_n > 0) {
        record_existence(topic, m);
    } else if (m->error_code == KF_ERR_UNKNOWN_TOPIC_OR_PARTITION ||
               m->error_code == KF_ERR_INVALID_TOPIC_EXCEPTION) { /* CreateTopics will explain the name */
        if (topic->partitions)
            topic_forget_target(topic);
        topic->presence = PRESENCE_MISSING;
    } else if (m->error_code == KF_ERR_TOPIC_AUTHORIZATION_FAILED) {
        report_hidden_topic(topic);
    } else if (topic_is_overdue(t, topic)) {
        problem_set(&topic->problems[STEP_CREATION],
                    topic->name ? PROBLEM_TOPIC_CREATION : PROBLEM_STATE_UNUSABLE, topic->name,
                    "The target cluster cannot describe topic %s: %s.", topic->target_name,
                    kf_error_name(m->error_code));
    }
}

bool inspect_presence(struct topic_table *t)
{
    OWNED_ARENA a = { 0 };
    struct str *names = arena_array(&a, t->topics_n + 1, sizeof(*names));
    const struct kf_metadata_response *m;
    struct map by_name = { 0 };
    err_t e;

    for (size_t i = 0; i <= t->topics_n; i++) {
        struct synced_topic *topic = i < t->topics_n ? t->topics[i] : &t->state;

        names[i] = str_of(topic->target_name);
        topic->presence = PRESENCE_UNKNOWN;
        (void)map_set(&by_name, names[i].p, names[i].n, topic);
    }
    e = kf_cluster_metadata(t->sessions[REPLICATOR_TARGET], names, (int32_t)t->topics_n + 1, &a, &m, NULL);
    for (int32_t i = 0; !e && i < m->topics_n; i++) {
        struct synced_topic *topic = m->topics[i].name.p ? map_get_str(&by_name, m->topics[i].name) : NULL;

        if (topic)
            record_metadata(t, topic, &m->topics[i]);
    }
    if (!e)
        t->target_brokers = m->brokers_n;
    map_done(&by_name);
    return !e;
}

static json_int_t read_number(const struct topic_config *c, const char *name, int64_t fallback)
{
    const char *text = topic_config_find(c, name);
    int64_t value;

    return text && config_parse_int64(text, &value) ? value : fallback;
}

static void record_limits(struct synced_topic *topic, const struct topic_config *c)
{
    json_decref(topic->limits);
    topic->limits = json_pack("{s:I, s:I}", "maxMessageBytes",
                              read_number(c, "max.message.bytes", DEFAULT_MESSAGE_BYTES), "minInSyncReplicas",
                              read_number(c, "min.insync.replicas", DEFAULT_IN_SYNC_REPLICAS));
    problem_clear(&topic->problems[STEP_LIMITS]);
}

bool inspect_state_topic(struct topic_table *t, struct arena *a)
{
    struct synced_topic *state = &t->state;
    const struct description *d = describe_topics(t, REPLICATOR_TARGET, &state, 1, NULL, a);

    if (!d)
        return false;
    if (d->error) {
        report_description_error(state, STEP_LIMITS, REPLICATOR_TARGET, d->error);
        return true;
    }
    if (state->partitions >= state->wanted_partitions && config_is_only_compacted(&d->config)) {
        record_limits(state, &d->config);
        t->context.reference = &d->config;
        return true;
    }
    json_decref(state->limits);
    state->limits = NULL;
    if (state->partitions < state->wanted_partitions)
        problem_set(&state->problems[STEP_LIMITS], PROBLEM_STATE_UNUSABLE, NULL,
                    "The state topic %s at the target needs %d partitions, but has %d. Add partitions.",
                    state->target_name, state->wanted_partitions, state->partitions);
    else
        problem_set(&state->problems[STEP_LIMITS], PROBLEM_STATE_UNUSABLE, NULL,
                    "The state topic %s at the target could lose the replicator's positions. Set its "
                    "cleanup.policy to compact.",
                    state->target_name);
    return true;
}

static bool has_policy(const struct topic_config *c, const char *policy)
{
    const char *policies = topic_config_find(c, "cleanup.policy");

    return policies && config_list_has(policies, policy);
}

static bool is_append_time(const struct topic_config *c)
{
    return str_is(str_of(topic_config_find(c, "message.timestamp.type")), "LogAppendTime");
}

static json_t *describe_log(const struct topic_config *c)
{
    return json_pack("{s:b, s:b, s:I, s:I}", "isCompacted", has_policy(c, "compact"), "isAppendTime",
                     is_append_time(c), "retentionMs",
                     has_policy(c, "delete") ? read_number(c, "retention.ms", -1) : -1, "tombstoneMs",
                     read_number(c, "delete.retention.ms", DEFAULT_TOMBSTONE_MS));
}

/* A source that overrides the type can be a copy of the target, whose type is then the intended one. */
static bool expects_own_timestamps(const struct topic_config *source)
{
    for (size_t i = 0; i < source->n; i++)
        if (strcmp(source->items[i].name, "message.timestamp.type") == 0)
            return !source->items[i].is_override && !is_append_time(source);
    return false;
}

/* `source` is NULL if it could not be read, and its last description then stays. */
static void record_topic(const struct topic_table *t, struct synced_topic *topic,
                         const struct topic_config *source, const struct topic_config *target)
{
    json_t *source_log =
        source ? describe_log(source) : json_incref(json_object_get(topic->limits, "source"));

    record_limits(topic, target);
    json_object_update_new(topic->limits,
                           json_pack("{s:o*, s:o}", "source", source_log, "target", describe_log(target)));
    if (is_append_time(target) && source && expects_own_timestamps(source) && !t->settings->spec.is_way_back)
        problem_set(&topic->problems[STEP_LIMITS], PROBLEM_TOPIC_CONFIGURATION, topic->name,
                    "Topic %s at the target has message.timestamp.type=LogAppendTime, so the copies lose "
                    "their timestamps. Set it to CreateTime.",
                    topic->target_name);
    if (!config_is_blocked(target))
        return;
    /* The copier would otherwise offer to skip each record as too large. */
    json_object_set_new(topic->limits, "maxMessageBytes", json_integer(0));
    problem_set(&topic->problems[STEP_LIMITS], PROBLEM_TARGET_BLOCKED, topic->name,
                "A cutover has blocked writes to topic %s at the target. Copying waits until the block is "
                "lifted.",
                topic->target_name);
}

static bool inspect_batch(struct topic_table *t, struct synced_topic *const *topics, size_t n)
{
    static const char *const keys[] = { "max.message.bytes", "min.insync.replicas", "message.timestamp.type",
                                        "cleanup.policy", "retention.ms", "delete.retention.ms",
                                        "compression.type", NULL };
    OWNED_ARENA a = { 0 };
    const struct description *d = describe_topics(t, REPLICATOR_TARGET, topics, n, keys, &a);
    const struct description *sources =
        d && t->is_source_reachable ? describe_topics(t, REPLICATOR_SOURCE, topics, n, keys, &a) : NULL;

    for (size_t i = 0; d && i < n; i++)
        if (d[i].error)
            report_description_error(topics[i], STEP_LIMITS, REPLICATOR_TARGET, d[i].error);
        else
            record_topic(t, topics[i], sources && !sources[i].error ? &sources[i].config : NULL,
                         &d[i].config);
    return d != NULL;
}

static bool is_prepared(const struct replicator_spec *spec, const struct synced_topic *topic)
{
    return topic->limits || ((topic->has_synced_configs || !spec->copies_configs) &&
                             (topic->has_synced_acls || !spec->copies_acls));
}

bool inspect_limits(struct topic_table *t)
{
    struct synced_topic *batch[BATCH_TOPICS_MAX];

    for (size_t at = 0; at < t->topics_n;) {
        size_t n = 0;

        for (; at < t->topics_n && n < BATCH_TOPICS_MAX; at++)
            if (t->topics[at]->presence == PRESENCE_EXISTS && is_prepared(&t->settings->spec, t->topics[at]))
                batch[n++] = t->topics[at];
        if (!inspect_batch(t, batch, n))
            return false;
    }
    return true;
}
