#include "replicator/topics/blocks.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "api/replicator/handover.h"
#include "common/json.h"
#include "common/log.h"
#include "replicator/topics/config_sync.h"
#include "replicator/topics/describe.h"

static const struct topic_setting block_settings[] = { { BLOCK_LIMIT_NAME, BLOCK_LIMIT_VALUE, true },
                                                       { BLOCK_CODEC_NAME, BLOCK_CODEC_VALUE, true } };

/* One request, and what the brokers show of its topic. */
struct block {
    struct synced_topic topic; /* only the name, because the topic may no longer be replicated */
    const json_t *request;
    struct description seen; /* preferably that of a broker which does not show the requested state yet */
    bool is_seen, is_incomplete;
};

/* `members` is moved. */
static void add_answer(struct topic_table *t, const struct block *b, json_t *members)
{
    json_object_update_new(members, json_pack("{s:I, s:s*}", "id", json_get_int(b->request, "id"), "state",
                                              json_get_text(b->request, "state")));
    json_object_set_new(t->blocks, b->topic.name, members);
}

static bool has_setting(const struct block *b, const struct topic_setting *s)
{
    return str_is(str_of(topic_config_find_override(&b->seen.config, s->name)), s->value);
}

static json_t *prepare_block(struct topic_table *t, const struct block *b)
{
    const json_t *earlier = json_object_get(b->request, "saved");
    json_t *saved;

    /* That release added this API. Before it, a lagging follower stops at a batch above the limit. */
    if (kf_cluster_version(t->sessions[REPLICATOR_SOURCE], KF_ANY_BROKER, KF_API_DESCRIBE_CLIENT_QUOTAS) < 0)
        return make_error_result("Blocking writes needs Kafka 2.6 or later at the source.");
    if (!earlier && config_is_blocked(&b->seen.config))
        return make_error_result("It already has a write block that this replicator cannot lift.");
    saved = json_object();
    for (const struct topic_setting *s = block_settings; s < block_settings + ARRAY_LEN(block_settings); s++)
        json_object_set_new(saved, s->name,
                            json_string(earlier && has_setting(b, s)
                                            ? json_get_text(earlier, s->name)
                                            : topic_config_find_override(&b->seen.config, s->name)));
    return json_pack("{s:o}", "saved", saved);
}

/* A setting that someone has changed since the block keeps its new value. */
static struct topic_config plan_changes(const struct topic_table *t, const struct block *b, bool lifts,
                                        struct arena *a)
{
    bool is_unconfirmed = json_object_get(t->unconfirmed_blocks, b->topic.name);
    struct topic_config changes = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(block_settings); i++) {
        const struct topic_setting *s = &block_settings[i];
        const char *saved = json_get_text(json_object_get(b->request, "saved"), s->name);

        if (!lifts && !config_is_blocked(&b->seen.config))
            topic_config_add(&changes, *s, a);
        else if (lifts && (is_unconfirmed || has_setting(b, s)) && !str_is(str_of(saved), s->value))
            topic_config_add(&changes, (struct topic_setting){ .name = s->name, .value = saved }, a);
    }
    return changes;
}

/* Returns true if it has changed the topic. */
static bool change_block(struct topic_table *t, const struct block *b, bool lifts, struct arena *a)
{
    struct topic_config changes = plan_changes(t, b, lifts, a);
    struct str message = { 0 };
    int16_t error = 0;

    if (changes.n)
        error = alter_topic(t, REPLICATOR_SOURCE, b->topic.name, changes, a, &message);
    if (error && !kf_error_retriable(error))
        add_answer(t, b, make_refusal_result(REPLICATOR_SOURCE, "Alter", error, message));
    else if (changes.n && !lifts)
        json_object_set_new(t->unconfirmed_blocks, b->topic.name, json_true());
    else if (!error)
        json_object_del(t->unconfirmed_blocks, b->topic.name);
    if (!changes.n && !b->is_incomplete)
        add_answer(t, b, json_object());
    if (changes.n && !error)
        log_event(LOG_INFO, lifts ? "writes_unblocked" : "writes_blocked", "topic=%s", b->topic.name);
    return changes.n && !error;
}

static bool advance_block(struct topic_table *t, const struct block *b, struct arena *a)
{
    bool lifts = json_has_text(b->request, "state", "UNBLOCKING");

    if (lifts && b->seen.error == KF_ERR_UNKNOWN_TOPIC_OR_PARTITION)
        add_answer(t, b, json_object());
    else if (b->seen.error)
        add_answer(t, b, make_refusal_result(REPLICATOR_SOURCE, "Describe", b->seen.error, str_of(NULL)));
    else if (json_has_text(b->request, "state", "PREPARING"))
        add_answer(t, b, prepare_block(t, b));
    else if (lifts || json_has_text(b->request, "state", "BLOCKING"))
        return change_block(t, b, lifts, a);
    else if (!config_is_blocked(&b->seen.config))
        add_answer(t, b, make_error_result("The block no longer holds, because its settings were changed."));
    return false;
}

static void observe_blocks(struct topic_table *t, int32_t broker, struct block *blocks, size_t n,
                           struct arena *a)
{
    static const char *const keys[] = { BLOCK_LIMIT_NAME, BLOCK_CODEC_NAME, NULL };
    struct synced_topic *topics[BATCH_TOPICS_MAX] = { 0 };
    const struct description *d;

    for (size_t i = 0; i < n; i++)
        topics[i] = &blocks[i].topic;
    d = describe_topics_at(t, REPLICATOR_SOURCE, broker, topics, n, keys, a);
    for (size_t i = 0; i < n; i++) {
        struct block *b = &blocks[i];
        bool lifts = json_has_text(b->request, "state", "UNBLOCKING");

        if (d && (!b->is_seen || config_is_blocked(&d[i].config) == lifts))
            b->seen = d[i];
        b->is_seen |= d != NULL;
        b->is_incomplete |= !d;
    }
}

static bool sync_batch(struct topic_table *t, struct block *blocks, size_t n)
{
    bool is_changing = false, has_changed = false;
    const struct kf_metadata_response *m;
    OWNED_ARENA a = { 0 };

    for (size_t i = 0; i < n; i++)
        is_changing |= !json_has_text(blocks[i].request, "state", "BLOCKED");
    if (!is_changing)
        observe_blocks(t, KF_ANY_BROKER, blocks, n, &a);
    else if (!kf_cluster_metadata(t->sessions[REPLICATOR_SOURCE], NULL, 0, &a, &m, NULL))
        for (int32_t i = 0; i < m->brokers_n; i++)
            observe_blocks(t, m->brokers[i].node_id, blocks, n, &a);
    for (size_t i = 0; i < n && blocks[i].is_seen && !topic_table_is_stopping(t); i++)
        has_changed |= advance_block(t, &blocks[i], &a);
    return has_changed;
}

bool sync_blocks(struct topic_table *t)
{
    json_t *requests = json_object_get(t->settings->document, "blocks"), *request;
    OWNED_ARENA a = { 0 };
    struct block *blocks = arena_array(&a, json_object_size(requests) + 1, sizeof(*blocks));
    bool has_changed = false;
    const char *name;
    size_t n = 0;

    json_object_clear(t->blocks);
    json_object_foreach (requests, name, request)
        blocks[n++] = (struct block){ .topic.name = arena_text(&a, str_of(name)), .request = request };
    for (size_t at = 0; at < n && !t->is_fenced && t->is_source_reachable; at += BATCH_TOPICS_MAX)
        has_changed |= sync_batch(t, blocks + at, n - at < BATCH_TOPICS_MAX ? n - at : BATCH_TOPICS_MAX);
    return has_changed;
}
