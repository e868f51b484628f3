#include "replicator/topics/inspection.h"

#include "api/config/config_keys.h"
#include "api/kafka/errors.h"
#include "replicator/topics/describe.h"

/* Kafka's defaults, for a cluster that hides these settings. */
enum { DEFAULT_MESSAGE_BYTES = 1048588, DEFAULT_IN_SYNC_REPLICAS = 1 };

static void record_existence(struct synced_topic *topic,
                             const struct kf_metadata_response_metadata_response_topic *m)
{
    if (topic->partitions && memcmp(&topic->id, &m->topic_id, sizeof(topic->id)) != 0)
        topic_forget_target(topic);
    topic->presence = PRESENCE_EXISTS;
    topic->id = m->topic_id;
    topic->partitions = m->partitions_n;
    if (topic->partitions >= topic->wanted_partitions || !topic->name)
        problem_clear(&topic->problems[STEP_CREATION]);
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

static bool inspect_batch(struct topic_table *t, struct synced_topic *const *topics, size_t n)
{
    static const char *const keys[] = { "max.message.bytes", "min.insync.replicas", "message.timestamp.type",
                                        NULL };
    OWNED_ARENA a = { 0 };
    const struct description *d = describe_topics(t, REPLICATOR_TARGET, topics, n, keys, &a);

    for (size_t i = 0; d && i < n; i++) {
        if (d[i].error) {
            report_description_error(topics[i], STEP_LIMITS, REPLICATOR_TARGET, d[i].error);
            continue;
        }
        record_limits(topics[i], &d[i].config);
        if (str_is(str_of(topic_config_find(&d[i].config, "message.timestamp.type")), "LogAppendTime"))
            problem_set(&topics[i]->problems[STEP_LIMITS], PROBLEM_TOPIC_CONFIGURATION, topics[i]->name,
                        "Topic %s at the target has message.timestamp.type=LogAppendTime, so the copies lose "
                        "their timestamps. Set it to CreateTime.",
                        topics[i]->target_name);
    }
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
