#include "replicator/topics/finish.h"

#include "api/kafka/errors.h"
#include "common/json.h"
#include "replicator/topics/config_sync.h"

static json_t *encode_settings(struct topic_config c)
{
    json_t *settings = json_object();

    for (size_t i = 0; i < c.n; i++)
        json_object_set_new(settings, c.items[i].name, json_string(c.items[i].value));
    return settings;
}

struct topic_config survey_topic(struct synced_topic *topic, const struct description *source,
                                 const struct description *target, struct arena *a)
{
    struct topic_config changes = { 0 };

    topic->is_surveyed = target->error != KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;
    topic->facts.is_source_a_copy = config_is_of_a_copy(&source->config);
    topic->facts.is_target_a_copy = config_is_of_a_copy(&target->config);
    if (!guard_is_target_original(&topic->facts))
        changes = config_plan_finish(&source->config, &target->config, a);
    json_decref(topic->preview);
    topic->preview = NULL;
    if (!source->error && !target->error)
        topic->preview = json_pack("{s:o, s:o}", "changed", encode_settings(changes), "left",
                                   encode_settings(config_list_left(&source->config, &target->config, a)));
    return changes;
}

/* NULL if a cluster did not answer. */
static json_t *finish_topic(struct topic_table *t, struct synced_topic *topic)
{
    const struct description *d[REPLICATOR_SIDES];
    struct topic_config changes;
    struct str message = { 0 };
    OWNED_ARENA a = { 0 };
    int16_t error = 0;
    json_t *result;

    if (!topic || !topic->is_copied)
        return make_error_result("It has records that are not copied yet, or its lag is unknown.");
    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
        d[side] = describe_topics(t, side, &topic, 1, NULL, &a);
        if (!d[side] || d[side]->error)
            return d[side] ? make_refusal_result(side, "Describe", d[side]->error, message) : NULL;
    }
    changes = survey_topic(topic, d[REPLICATOR_SOURCE], d[REPLICATOR_TARGET], &a);
    if (changes.n)
        error = alter_topic(t, REPLICATOR_TARGET, topic->target_name, changes, &a, &message);
    if (error)
        return make_refusal_result(REPLICATOR_TARGET, "Alter", error, message);
    result = json_deep_copy(topic->preview);
    json_object_clear(json_object_get(topic->preview, "changed"));
    return result;
}

static struct synced_topic *find_topic(const struct topic_table *t, const char *name)
{
    for (size_t i = 0; i < t->topics_n; i++)
        if (str_is(str_of(name), t->topics[i]->name))
            return t->topics[i];
    return NULL;
}

void finish_topics(struct topic_table *t)
{
    const json_t *request = json_object_get(t->settings->document, "finish"), *name;
    bool is_answered = true;
    size_t i;

    if (json_get_int(request, "id") == json_get_int(t->finish, "id"))
        return;
    json_decref(t->finish);
    t->finish = request ? json_pack("{s:I, s:{}}", "id", json_get_int(request, "id"), "results") : NULL;
    json_array_foreach (json_object_get(request, "topics"), i, name) {
        json_t *result = is_answered ? finish_topic(t, find_topic(t, json_string_value(name))) : NULL;

        is_answered = result && !topic_table_is_stopping(t);
        json_object_set_new(json_object_get(t->finish, "results"), json_string_value(name),
                            result ? result : make_error_result("The request was interrupted. Repeat it."));
    }
}
