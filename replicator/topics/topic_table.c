#include "replicator/topics/topic_table.h"

#include <stdarg.h>
#include <stdio.h>

#include "api/kafka/errors.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/printable.h"
#include "replicator/state/records.h"

enum { OVERDUE_MS = 30000, MESSAGE_BYTES = 1024, RESULT_BYTES = 200 };

void problem_clear(json_t **slot)
{
    json_decref(*slot);
    *slot = NULL;
}

void hold_clear(struct change_hold *hold)
{
    problem_clear(&hold->problem);
    hold->is_waiting = false;
}

void problem_set(json_t **slot, enum replicator_problem problem, const char *topic, const char *format, ...)
{
    json_t *list = json_array();
    char message[MESSAGE_BYTES];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    problem_clear(slot);
    *slot = json_incref(replicator_problem_add(list, problem, "%s", message));
    if (topic)
        MUST(json_object_set_new(*slot, "topic", json_string(topic)) == 0);
    json_decref(list);
}

void topic_report_denial(struct synced_topic *topic, enum topic_step step, enum replicator_side side,
                         const char *operation)
{
    bool is_source = side == REPLICATOR_SOURCE;

    problem_set(&topic->problems[step],
                is_source ? PROBLEM_SOURCE_AUTHORIZATION : PROBLEM_TARGET_AUTHORIZATION, topic->name,
                "The %s cluster denies the operation %s on topic %s.", is_source ? "source" : "target",
                operation, is_source ? topic->name : topic->target_name);
}

const char *describe_broker_error(int16_t code, struct str message, struct arena *a)
{
    if (!message.n)
        return kf_error_name(code);
    return arena_printf(a, "%s (%.*s)", kf_error_name(code), STR_ARG(message));
}

json_t *make_error_result(const char *text)
{
    char printable[RESULT_BYTES + 1];

    printable_copy(str_of(text), RESULT_BYTES, printable);
    return json_pack("{s:s}", "error", printable);
}

json_t *make_refusal_result(enum replicator_side side, const char *verb, int16_t code, struct str message)
{
    const char *cluster = side == REPLICATOR_SOURCE ? "source" : "target";
    OWNED_ARENA a = { 0 };

    if (code != KF_ERR_TOPIC_AUTHORIZATION_FAILED)
        return make_error_result(arena_printf(&a, "%sConfigs failed at the %s cluster: %s.", verb, cluster,
                                              describe_broker_error(code, message, &a)));
    return make_error_result(arena_printf(&a,
                                          "The %s cluster denies the replicator %sConfigs on the topic. With "
                                          "IAM, allow its role kafka-cluster:%sTopicDynamicConfiguration.",
                                          cluster, verb, verb));
}

void topic_forget_target(struct synced_topic *topic)
{
    json_decref(topic->limits);
    topic->limits = NULL;
    topic->partitions = 0;
    topic->id = (struct uuid){ 0 };
    topic->has_synced_configs = false;
    config_history_done(&topic->history);
    problem_clear(&topic->problems[STEP_LIMITS]);
    problem_clear(&topic->problems[STEP_CONFIGS]);
    for (int step = 0; step < TOPIC_STEPS; step++)
        hold_clear(&topic->holds[step]);
    topic->is_surveyed = false;
    topic->facts.own_records = OWN_RECORDS_UNKNOWN;
    topic->inquiry_ms = 0;
    json_decref(topic->preview);
    topic->preview = NULL;
}

bool topic_is_overdue(const struct topic_table *t, const struct synced_topic *topic)
{
    return topic->incomplete_since_ms && t->context.now_ms - topic->incomplete_since_ms >= OVERDUE_MS;
}

static void release_topic(struct synced_topic *topic)
{
    topic_forget_target(topic);
    for (int step = 0; step < TOPIC_STEPS; step++)
        problem_clear(&topic->problems[step]);
    mem_free(topic->name);
    mem_free(topic->target_name);
    *topic = (struct synced_topic){ 0 };
}

struct topic_table topic_table_make(struct board *board)
{
    return (struct topic_table){ .board = board, .blocks = json_object(),
                                 .unconfirmed_blocks = json_object() };
}

void topic_table_done(struct topic_table *t)
{
    for (size_t i = 0; i < t->topics_n; i++) {
        release_topic(t->topics[i]);
        mem_free(t->topics[i]);
    }
    mem_free((void *)t->topics);
    release_topic(&t->state);
    for (int side = 0; side < REPLICATOR_SIDES; side++)
        kf_cluster_free(t->sessions[side]);
    settings_free(t->settings);
    map_done(&t->seen_acls);
    problem_clear(&t->acl_problem);
    json_decref(t->blocks);
    json_decref(t->unconfirmed_blocks);
    json_decref(t->finish);
}

static void replace_topics(struct topic_table *t, const json_t *list)
{
    struct map previous = { 0 };
    struct slice name;
    void *dropped;

    for (size_t i = 0; i < t->topics_n; i++)
        (void)map_set(&previous, t->topics[i]->target_name, strlen(t->topics[i]->target_name), t->topics[i]);
    t->topics_n = json_array_size(list);
    t->topics = (struct synced_topic **)mem_resize_array((void *)t->topics, t->topics_n + 1,
                                                         sizeof(struct synced_topic *));
    for (size_t i = 0; i < t->topics_n; i++) {
        const json_t *item = json_array_get(list, i);
        const char *target_name = json_get_text_or_empty(item, "targetName");
        struct synced_topic *topic = map_remove(&previous, target_name, strlen(target_name));

        if (!topic) {
            topic = mem_new(struct synced_topic);
            topic->name = mem_strdup(json_get_text_or_empty(item, "name"));
            topic->target_name = mem_strdup(target_name);
        }
        topic->wanted_partitions = (int32_t)json_integer_value(json_object_get(item, "partitions"));
        topic->is_copied = json_get_int_or(item, "messageLag", -1) == 0;
        topic->facts.is_way_back = t->settings->spec.is_way_back;
        topic->facts.has_identical_names = t->settings->spec.has_identical_names;
        t->topics[i] = topic;
    }
    for (size_t at = 0; map_next(&previous, &at, &name, &dropped);) {
        release_topic(dropped);
        mem_free(dropped);
    }
    map_done(&previous);
}

static void adopt_settings(struct topic_table *t)
{
    struct settings *previous = t->settings;

    t->settings = board_get_settings(t->board);
    settings_configure_sessions(t->settings, previous, t->sessions);
    settings_free(previous);
    if (str_is(str_of(t->state.target_name), t->settings->state_topic))
        return;
    release_topic(&t->state);
    t->state.target_name = mem_strdup(t->settings->state_topic);
    t->state.wanted_partitions = STATE_PARTITIONS;
}

bool topic_table_refresh(struct topic_table *t)
{
    json_t *copy = board_read(t->board, BOARD_COPY);
    const json_t *source = json_object_get(copy, "source"), *target = json_object_get(copy, "target");
    bool is_verified = json_is_true(json_object_get(copy, "verified"));

    adopt_settings(t);
    replace_topics(t, json_object_get(copy, "topics"));
    t->is_source_reachable = !json_is_false(json_object_get(source, "reachable"));
    t->is_fenced = json_has_text(copy, "state", "FENCED");
    t->context = (struct config_context){
        .has_identical_names = t->settings->spec.has_identical_names,
        .yields = strcmp(json_get_text_or_empty(source, "clusterId"),
                         json_get_text_or_empty(target, "clusterId")) > 0,
        .now_ms = clock_mono_ms(),
    };
    json_decref(copy);
    return is_verified;
}

/* Adding NULL to an array or an object has no effect. */
static void add_topic(const struct synced_topic *topic, json_t *post)
{
    bool is_blocked =
        json_has_text(topic->problems[STEP_LIMITS], "code", replicator_problem_code(PROBLEM_TARGET_BLOCKED));

    for (int step = 0; step < TOPIC_STEPS; step++) {
        json_array_append_new(json_object_get(post, "problems"), json_deep_copy(topic->problems[step]));
        json_array_append_new(json_object_get(post, "problems"), json_deep_copy(topic->holds[step].problem));
    }
    json_object_set_new(json_object_get(post, "limits"), topic->target_name, json_deep_copy(topic->limits));
    if (is_blocked || topic->holds[STEP_CREATION].problem)
        json_object_set_new(json_object_get(post, "closed"), topic->name,
                            json_integer(is_blocked ? 0 : topic->partitions));
    if (topic->preview)
        json_object_set_new(json_object_get(post, "previews"), topic->name, json_deep_copy(topic->preview));
    if (topic->inquiry_ms)
        json_object_set_new(json_object_get(post, "inquiries"), topic->name, json_integer(topic->inquiry_ms));
}

void topic_table_post(struct topic_table *t)
{
    json_t *post = json_pack("{s:[o*], s:{}, s:{}, s:{}, s:{}, s:o, s:o*}", "problems",
                             json_deep_copy(t->acl_problem), "limits", "inquiries", "previews", "closed",
                             "blocks", json_deep_copy(t->blocks), "finish", json_deep_copy(t->finish));

    add_topic(&t->state, post);
    for (size_t i = 0; i < t->topics_n; i++)
        add_topic(t->topics[i], post);
    board_post(t->board, BOARD_TOPICS, post);
    if (t->has_new_inquiry)
        board_wake(t->board);
    t->has_new_inquiry = false;
}

bool topic_table_is_stopping(const struct topic_table *t)
{
    uint64_t wakes = 0;

    return !board_wait(t->board, &wakes, 0);
}
