#include "replicator/topics/creation.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/create_partitions.h"
#include "api/kafka/msg/create_topics.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/mem.h"
#include "replicator/topics/describe.h"
#include "replicator/topics/guard.h"

/* A KRaft controller refuses a request for more than 10,000 partitions. */
enum { BATCH_PARTITIONS_MAX = 2000, DEFAULT_REPLICAS = -1, PROBING_MS = 3000 };

struct order {
    struct synced_topic *topic;
    struct topic_config config;
    int16_t error; /* of the last attempt */
    struct str message;
    bool is_finished, was_probed;
};

/* The topics of one request, and what their refusals have shown about the cluster. */
struct batch {
    struct topic_table *table;
    struct arena *arena;
    struct order orders[BATCH_TOPICS_MAX];
    size_t n;
    int16_t replicas;
    struct topic_config refused;
};

static bool is_refused(const struct batch *b, const struct topic_setting *s)
{
    for (size_t i = 0; i < b->refused.n; i++)
        if (!strcmp(b->refused.items[i].name, s->name) && !strcmp(b->refused.items[i].value, s->value))
            return true;
    return false;
}

static struct topic_config get_config(const struct batch *b, const struct order *o)
{
    return o->topic->name ? o->config : config_plan_state_topic(b->replicas, b->arena);
}

/* Includes those of the first `settings_n` settings that are not known to be refused. */
static struct kf_create_topics_request_creatable_topic build_topic(const struct batch *b,
                                                                   const struct order *o, size_t settings_n)
{
    struct topic_config config = get_config(b, o);
    struct kf_create_topics_request_creatable_topic t = { .name = str_of(o->topic->target_name),
                                                          .num_partitions = o->topic->wanted_partitions,
                                                          .replication_factor = b->replicas };

    t.configs = arena_array(b->arena, config.n + 1, sizeof(*t.configs));
    for (size_t i = 0; i < config.n && i < settings_n; i++) {
        if (is_refused(b, &config.items[i]))
            continue;
        t.configs[t.configs_n].name = str_of(config.items[i].name);
        t.configs[t.configs_n++].value = str_of(config.items[i].value);
    }
    return t;
}

/* NULL if the cluster did not answer. */
static const struct kf_create_topics_response *send_request(const struct batch *b,
                                                            struct kf_create_topics_request *request)
{
    const void *response;

    request->timeout_ms = BROKER_TIMEOUT_MS;
    if (kf_cluster_call(b->table->sessions[REPLICATOR_TARGET], KF_CONTROLLER, KF_API_CREATE_TOPICS, -1,
                        request, b->arena, &response, NULL))
        return NULL;
    return response;
}

static void read_result(const struct kf_create_topics_response *response, struct order *o)
{
    o->error = KF_ERR_NETWORK_EXCEPTION;
    o->message = str_of(NULL);
    for (int32_t i = 0; response && i < response->topics_n; i++) {
        if (!str_is(response->topics[i].name, o->topic->target_name))
            continue;
        o->error = response->topics[i].error_code;
        o->message = response->topics[i].error_message;
    }
}

static bool may_be_caused_by_a_setting(int16_t error)
{
    return error == KF_ERR_INVALID_CONFIG || error == KF_ERR_INVALID_REQUEST ||
           error == KF_ERR_POLICY_VIOLATION;
}

static bool needs_other_factor(const struct batch *b, const struct order *o)
{
    return o->error == KF_ERR_INVALID_REPLICATION_FACTOR && b->replicas != DEFAULT_REPLICAS;
}

static void finish_order(const struct batch *b, struct order *o)
{
    struct synced_topic *topic = o->topic;
    bool is_transient = kf_error_retriable(o->error) || o->error == KF_ERR_TOPIC_ALREADY_EXISTS;

    o->is_finished = true;
    if (!o->error) {
        topic->history.is_own_topic = true;
        guard_note_creation(topic);
        problem_clear(&topic->problems[STEP_CREATION]);
        log_event(LOG_INFO, "topic_created", "topic=%s partitions=%d replicas=%d", topic->target_name,
                  topic->wanted_partitions, b->replicas);
    } else if (o->error == KF_ERR_TOPIC_AUTHORIZATION_FAILED) {
        topic_report_denial(topic, STEP_CREATION, REPLICATOR_TARGET, "Create");
    } else if (!is_transient || topic_is_overdue(b->table, topic)) {
        problem_set(&topic->problems[STEP_CREATION],
                    topic->name ? PROBLEM_TOPIC_CREATION : PROBLEM_STATE_UNUSABLE, topic->name,
                    "The target cluster cannot create topic %s: %s.", topic->target_name,
                    describe_broker_error(o->error, o->message, b->arena));
    }
}

static void validate_order(const struct batch *b, struct order *o, size_t settings_n)
{
    struct kf_create_topics_request_creatable_topic t = build_topic(b, o, settings_n);
    struct kf_create_topics_request request = { .topics = &t, .topics_n = 1, .validate_only = true };

    read_result(send_request(b, &request), o);
}

/* Some policies refuse a replication factor with the same error as a setting. */
static bool probe_replicas(struct batch *b, struct order *o)
{
    int16_t replicas = b->replicas;

    validate_order(b, o, 0);
    if (!may_be_caused_by_a_setting(o->error) || replicas == DEFAULT_REPLICAS)
        return !o->error;
    b->replicas = DEFAULT_REPLICAS;
    validate_order(b, o, 0);
    if (o->error)
        b->replicas = replicas;
    return !o->error;
}

/* Finds what the cluster refuses by validating one more setting at a time. Returns false if leaving out
 * settings cannot help. */
static bool probe_order(struct batch *b, struct order *o)
{
    struct topic_config config;

    if (!probe_replicas(b, o))
        return false;
    config = get_config(b, o);
    for (size_t i = 0; i < config.n; i++) {
        validate_order(b, o, i + 1);
        if (!o->error)
            continue;
        /* Without compaction, the state topic would lose positions. */
        if (!may_be_caused_by_a_setting(o->error) ||
            (!o->topic->name && strcmp(config.items[i].name, "cleanup.policy") == 0))
            return false;
        log_event(LOG_WARN, "topic_setting_refused", "topic=%s setting=%s error=%s", o->topic->target_name,
                  config.items[i].name, kf_error_name(o->error));
        topic_config_add(&b->refused, config.items[i], b->arena);
    }
    return true;
}

/* Sends the unfinished orders, and finishes those that no other factor or setting can help. Returns the first
 * of the others, or NULL. */
static struct order *attempt_orders(struct batch *b, bool may_probe)
{
    struct kf_create_topics_request request = { 0 };
    const struct kf_create_topics_response *response;
    struct order *first = NULL;

    request.topics = arena_array(b->arena, b->n + 1, sizeof(*request.topics));
    for (size_t i = 0; i < b->n; i++)
        if (!b->orders[i].is_finished)
            request.topics[request.topics_n++] = build_topic(b, &b->orders[i], SIZE_MAX);
    response = request.topics_n ? send_request(b, &request) : NULL;
    for (struct order *o = b->orders; o < b->orders + b->n; o++) {
        if (o->is_finished)
            continue;
        read_result(response, o);
        if (needs_other_factor(b, o) || (may_be_caused_by_a_setting(o->error) && may_probe && !o->was_probed))
            first = first ? first : o;
        else
            finish_order(b, o);
    }
    return first;
}

static void run_batch(struct batch *b)
{
    int64_t probe_until_ms = clock_mono_ms() + PROBING_MS;
    struct order *o;

    b->replicas = PREFERRED_REPLICAS;
    while (!topic_table_is_stopping(b->table) && (o = attempt_orders(b, clock_mono_ms() < probe_until_ms))) {
        /* A refused setting hides a refused factor until the probe leaves the setting out. */
        if (!needs_other_factor(b, o) && probe_order(b, o))
            o->was_probed = true;
        else if (!needs_other_factor(b, o))
            finish_order(b, o);
        else if (b->replicas > b->table->target_brokers)
            b->replicas--;
        else
            b->replicas = DEFAULT_REPLICAS;
    }
}

void create_state_topic(struct topic_table *t)
{
    OWNED_ARENA a = { 0 };
    struct batch b = { .table = t, .arena = &a, .orders = { { .topic = &t->state } }, .n = 1 };

    run_batch(&b);
}

/* Without the permission to read configurations, metadata still shows which topics exist. */
static struct description *check_existence(struct topic_table *t, struct synced_topic *const *topics,
                                           size_t n, struct arena *a)
{
    struct description *descriptions = arena_array(a, n, sizeof(*descriptions));
    const struct kf_metadata_response *m;
    struct str names[BATCH_TOPICS_MAX];

    for (size_t i = 0; i < n; i++)
        names[i] = str_of(topics[i]->name);
    if (kf_cluster_metadata(t->sessions[REPLICATOR_SOURCE], names, (int32_t)n, a, &m, NULL))
        return NULL;
    for (int32_t k = 0; k < m->topics_n; k++)
        for (size_t i = 0; i < n; i++)
            if (m->topics[k].error_code == KF_ERR_UNKNOWN_TOPIC_OR_PARTITION &&
                str_eq(m->topics[k].name, names[i]))
                descriptions[i].error = KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;
    return descriptions;
}

/* Returns false if the source did not answer. */
static bool create_topics(struct topic_table *t, struct synced_topic *const *topics, size_t n)
{
    OWNED_ARENA a = { 0 };
    struct batch b = { .table = t, .arena = &a };
    /* A way back changes no settings, but a topic that it restores must keep its records. */
    const struct description *sources = t->settings->spec.copies_configs || t->settings->spec.is_way_back
                                            ? describe_topics(t, REPLICATOR_SOURCE, topics, n, NULL, &a)
                                            : check_existence(t, topics, n, &a);

    if (!sources)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (sources[i].error) {
            report_description_error(topics[i], STEP_CREATION, REPLICATOR_SOURCE, sources[i].error);
            continue;
        }
        b.orders[b.n].topic = topics[i];
        b.orders[b.n++].config = config_plan_creation(&t->context, &sources[i].config, &a);
    }
    run_batch(&b);
    return true;
}

static bool permit_creation(struct topic_table *t, struct synced_topic *topic)
{
    bool exists = topic->presence == PRESENCE_EXISTS;
    OWNED_MEM char *change =
        exists ? mem_printf("increase its partitions from %d to %d, which moves keys and cannot be undone",
                            topic->partitions, topic->wanted_partitions)
               : mem_printf("create the topic with %d partition%s", topic->wanted_partitions,
                            topic->wanted_partitions == 1 ? "" : "s");

    return guard_permit_change(t, topic, STEP_CREATION, exists ? CHANGE_PARTITIONS : CHANGE_TOPIC, change);
}

/* Collects the next topics from `*at` that have this presence and lack partitions. */
static size_t collect_batch(struct topic_table *t, enum topic_presence presence, size_t *at,
                            struct synced_topic *ret[BATCH_TOPICS_MAX])
{
    int64_t partitions = 0;
    size_t n = 0;

    for (; *at < t->topics_n && n < BATCH_TOPICS_MAX; ++*at) {
        struct synced_topic *topic = t->topics[*at];

        if (topic->presence != presence || topic->partitions >= topic->wanted_partitions)
            continue;
        partitions += topic->wanted_partitions - topic->partitions;
        if (n && partitions > BATCH_PARTITIONS_MAX)
            break;
        if (permit_creation(t, topic))
            ret[n++] = topic;
    }
    return topic_table_is_stopping(t) ? 0 : n;
}

void create_missing_topics(struct topic_table *t)
{
    struct synced_topic *topics[BATCH_TOPICS_MAX];

    for (size_t at = 0, n; (n = collect_batch(t, PRESENCE_MISSING, &at, topics));)
        if (!create_topics(t, topics, n))
            return;
}

static void finish_growth(const struct topic_table *t, struct synced_topic *topic,
                          const struct kf_create_partitions_response_create_partitions_topic_result *r,
                          struct arena *a)
{
    /* INVALID_PARTITIONS means that the metadata was out of date. */
    bool is_transient = kf_error_retriable(r->error_code) || r->error_code == KF_ERR_INVALID_PARTITIONS;

    if (!r->error_code)
        log_event(LOG_INFO, "partitions_added", "topic=%s partitions=%d", topic->target_name,
                  topic->wanted_partitions);
    else if (r->error_code == KF_ERR_TOPIC_AUTHORIZATION_FAILED)
        topic_report_denial(topic, STEP_CREATION, REPLICATOR_TARGET, "Alter");
    else if (!is_transient || topic_is_overdue(t, topic))
        problem_set(&topic->problems[STEP_CREATION], PROBLEM_TOPIC_CREATION, topic->name,
                    "The target cluster cannot increase the partitions of topic %s from %d to %d: %s.",
                    topic->target_name, topic->partitions, topic->wanted_partitions,
                    describe_broker_error(r->error_code, r->error_message, a));
}

/* Returns false if the target did not answer. */
static bool grow_topics(struct topic_table *t, struct synced_topic *const *topics, size_t n)
{
    OWNED_ARENA a = { 0 };
    struct kf_create_partitions_request request = { .topics_n = (int32_t)n, .timeout_ms = BROKER_TIMEOUT_MS };
    const struct kf_create_partitions_response *response;

    request.topics = arena_array(&a, n, sizeof(*request.topics));
    for (size_t i = 0; i < n; i++) {
        request.topics[i].name = str_of(topics[i]->target_name);
        request.topics[i].count = topics[i]->wanted_partitions;
        request.topics[i].assignments_n = -1;
    }
    if (kf_cluster_call(t->sessions[REPLICATOR_TARGET], KF_CONTROLLER, KF_API_CREATE_PARTITIONS, -1, &request,
                        &a, (const void **)&response, NULL))
        return false;
    for (int32_t r = 0; r < response->results_n; r++)
        for (size_t i = 0; i < n; i++)
            if (str_is(response->results[r].name, topics[i]->target_name))
                finish_growth(t, topics[i], &response->results[r], &a);
    return true;
}

void create_missing_partitions(struct topic_table *t)
{
    struct synced_topic *topics[BATCH_TOPICS_MAX];

    for (size_t at = 0, n; (n = collect_batch(t, PRESENCE_EXISTS, &at, topics));)
        if (!grow_topics(t, topics, n))
            return;
}
