/* KlammRestoreTopic: a CreateTopic call whose topic the brokers fill from a restore point. */
#include "controlplane/admin/restore.h"

#include <string.h>

#include "api/config/config_keys.h"
#include "api/iam/value.h"
#include "api/rest/restore.h"
#include "common/json.h"
#include "common/properties.h"
#include "controlplane/admin/admin.h"
#include "controlplane/admin/restore_verdict.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/msk/msk_handlers.h"

/* The member of the call's body that carries the response from the handler to its `finish`. */
#define RESULT "result"

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, DEFAULT_RETENTION_HOURS = 168 };

/* --- the request --- */

static void check_members(struct call *c)
{
    const char *key;
    json_t *value;

    json_object_foreach (c->body, key, value)
        if (!config_list_has("sourceTopicName,topicName,restorePointId,time,partial,configs", key))
            call_bad(c, "", "%.64s: a restore has no such parameter.", key);
}

static void read_point(struct call *c, json_t *query)
{
    const char *id = admin_text(c, c->body, "restorePointId", false);
    const char *time = admin_text(c, c->body, "time", false);
    const char *folder = arena_printf(c->arena, "%s/", json_get_text_or_empty(query, "folder"));
    int64_t at_ms;

    if (id && time)
        call_bad(c, "time", "Specify either restorePointId or time, not both.");
    else if (id && strncmp(id, folder, strlen(folder)) != 0)
        call_bad(c, "restorePointId", "restorePointId: must be the ID of a restore point of this cluster.");
    else if (id)
        json_object_set_new(query, "name", json_string(strrchr(id, '/') + 1));
    else if (time && (!strchr(time, '-') || !iam_date_read(str_of(time), &at_ms)))
        call_bad(c, "time", "time: must be an ISO 8601 time, such as 2026-01-31T09:30:00Z.");
    else if (time && at_ms > c->now_ms + MINUTE_MS)
        call_bad(c, "time", "time: %.64s is in the future.", time);
    else if (time)
        json_object_set_new(query, "atMs", json_integer(at_ms));
}

/* Returns the cluster's claim, or refuses. */
static const json_t *find_claim(struct call *c, const struct cluster *cluster)
{
    const json_t *claim = claims_find(c->store, cluster->uuid);
    uint8_t key[VOLUME_KEY_BYTES];
    struct why reason;

    if (!cluster_get_spec(cluster)->is_express)
        call_bad(c, "clusterArn", "Only Express clusters have restore points.");
    else if (claim_get_phase(claim) != FOLDER_ACTIVE)
        call_conflict(c, "clusterArn", "The cluster is not running.");
    else if (json_object_get(claim, "key") &&
             object_keeper_unwrap_key(fleet_objects(c->fleet), json_object_get(claim, "key"), key, &reason))
        call_conflict(c, "clusterArn", "%s", reason.text);
    explicit_bzero(key, sizeof(key));
    return call_refused(c) ? NULL : claim;
}

/* --- the new topic --- */

/* The others are the controller's own, or describe a reassignment or an earlier restore. */
static bool is_inherited(const char *name)
{
    static const char *const parts[] = { "klamm.remote.", "klamm.restore.", "klamm.recovery.",
                                         ".replication.throttled.replicas" };

    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        if (strstr(name, parts[i]))
            return false;
    return true;
}

/* The objects of a tiered topic and those of a compacted one cannot replace each other. */
static void check_policy(struct call *c, const json_t *topic)
{
    const char *policy = json_string_value(json_object_get(c->ask.configs, "cleanup.policy"));
    bool is_tiered;

    (void)config_parse_bool(
        json_get_text_or_empty(json_object_get(topic, "configs"), "remote.storage.enable"), &is_tiered);
    if (policy && config_list_has(policy, "compact") == is_tiered)
        call_bad(c, "configs", "configs: the topic must be restored %s compaction, as its source was.",
                 is_tiered ? "without" : "with");
}

static void complete_configs(struct call *c, const json_t *verdict, bool is_partial)
{
    const json_t *topic = json_object_get(verdict, "topic");
    json_t *configs = c->ask.configs ? c->ask.configs : (c->ask.configs = json_object()), *value;
    const char *name;

    json_object_foreach (json_object_get(topic, "configs"), name, value)
        if (is_inherited(name) && !json_object_get(configs, name))
            json_object_set(configs, name, value);
    json_object_set_new(
        configs, RESTORE_FROM_PROPERTY,
        json_sprintf("%s/%s/%lld%s", json_get_text_or_empty(json_object_get(verdict, "point"), "name"),
                     json_get_text_or_empty(topic, "id"), json_integer_value(json_object_get(topic, "epoch")),
                     is_partial ? "/partial" : ""));
}

static int64_t find_default_retention_ms(struct store *s, const struct cluster *cluster, const json_t *claim)
{
    static const struct {
        const char *name;
        int64_t unit_ms;
    } keys[] = { { "log.retention.ms", 1 }, { "log.retention.minutes", MINUTE_MS },
                 { "log.retention.hours", HOUR_MS } };
    json_auto_t *description = claim_describe(s, cluster, claim);
    OWNED(properties) p = NULL;
    err_t e = properties_parse(
        str_of(json_get_text_or_empty(json_object_get(description, "configuration"), "properties")), &p,
        NULL);
    int64_t n;

    for (size_t i = 0; !e && i < ARRAY_LEN(keys); i++)
        if (properties_get(p, keys[i].name) && config_parse_int64(properties_get(p, keys[i].name), &n))
            return __builtin_mul_overflow(n, keys[i].unit_ms, &n) ? -1 : n;
    return (int64_t)DEFAULT_RETENTION_HOURS * HOUR_MS;
}

/* Retention goes by the records' timestamps, which a restore keeps. */
static void check_retention(struct call *c, const json_t *claim, const json_t *verdict, bool is_chosen,
                            json_t *warnings)
{
    const char *policy = json_get_text_or_empty(c->ask.configs, "cleanup.policy");
    json_int_t point_ms = json_integer_value(json_object_get(json_object_get(verdict, "point"), "timeMs"));
    json_int_t oldest_ms = json_integer_value(json_object_get(json_object_get(verdict, "topic"), "oldestMs"));
    int64_t retention_ms;

    if (!config_parse_int64(json_get_text_or_empty(c->ask.configs, "retention.ms"), &retention_ms))
        retention_ms = find_default_retention_ms(c->store, c->asked, claim);
    if ((*policy && !config_list_has(policy, "delete")) || retention_ms < 0 ||
        c->now_ms - oldest_ms < retention_ms)
        return;
    if (!is_chosen && c->now_ms - point_ms >= retention_ms)
        call_bad(c, "configs",
                 "With retention.ms=%lld, all restored records would expire at once. Choose the retention "
                 "explicitly, for example with --config retention.ms=-1.",
                 (long long)retention_ms);
    restore_add_risk(c, FORESEE_HIGH, warnings,
                     "With retention.ms=%lld, %s restored records expire at once. To keep them, restore the "
                     "topic with --config retention.ms=-1.",
                     (long long)retention_ms, c->now_ms - point_ms < retention_ms ? "the oldest" : "all");
}

static void finish_restore(struct call *c, const json_t *answer)
{
    json_t *result = json_object_get(c->body, RESULT);

    if (strstr(json_get_text_or_empty(answer, "message"),
               "Unknown topic config name: " RESTORE_FROM_PROPERTY))
        call_conflict(c, "clusterArn",
                      "The cluster is too old to restore a topic. Upgrade its nodes, and restart it.");
    else
        rest_finish_topic_change(c, answer);
    if (call_refused(c))
        return;
    json_object_update(c->answer, result);
    json_object_set_new(c->answer, "status", json_string("CREATING"));
    result = json_deep_copy(result);
    json_object_del(result, "unreadable");
    json_object_set(result, "topicName", json_object_get(c->body, "topicName"));
    admin_event(c, "TOPIC_RESTORE_STARTED", result, "Topic %s is being restored from topic %s, as of %s.",
                json_get_text_or_empty(c->body, "topicName"),
                json_get_text_or_empty(c->body, "sourceTopicName"),
                json_get_text_or_empty(c->answer, "restorePointTime"));
}

static void create_topic(struct call *c, const json_t *claim, const json_t *query, const json_t *verdict)
{
    const json_t *topic = json_object_get(verdict, "topic");
    bool is_partial = json_is_true(json_object_get(c->body, "partial"));
    json_t *warnings, *result;
    bool has_retention;

    json_object_set(c->body, "partitionCount", json_object_get(topic, "partitions"));
    json_object_set(c->body, "replicationFactor", json_object_get(topic, "replicas"));
    rest_create_topic(c);
    check_policy(c, topic);
    c->finish = NULL;
    if (call_refused(c))
        return;
    has_retention = json_object_get(c->ask.configs, "retention.ms") != NULL;
    complete_configs(c, verdict, is_partial);
    warnings = json_array();
    result = restore_describe_verdict(c, query, verdict, warnings);
    restore_add_risk(c, FORESEE_LOW, NULL,
                     "The topic gets the records of %s as of %s. Group offsets and ACLs are not restored.",
                     json_get_text_or_empty(query, "topics"),
                     json_get_text_or_empty(result, "restorePointTime"));
    check_retention(c, claim, verdict, has_retention, warnings);
    json_object_set(c->plan_notes, "bytes", json_object_get(verdict, "bytes"));
    json_object_update_new(result, json_pack("{s:s, s:O, s:o}", "sourceTopicName",
                                             json_get_text_or_empty(query, "topics"), "partitionCount",
                                             json_object_get(topic, "partitions"), "warnings", warnings));
    json_object_set_new(c->body, RESULT, result);
    c->finish = call_refused(c) ? NULL : finish_restore;
}

void rest_klamm_restore_topic(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    const char *source = admin_text(c, c->body, "sourceTopicName", true);
    bool is_partial = restore_read_flag(c, "partial");
    const json_t *claim, *verdict;
    json_auto_t *query = NULL;

    check_members(c);
    (void)admin_text(c, c->body, "topicName", true);
    if (source)
        restore_check_topic_name(c, "sourceTopicName", source);
    if (!restore_require_store(c) || !(claim = find_claim(c, cluster)))
        return;
    query = json_pack("{s:s, s:s, s:b}", "folder", json_get_text_or_empty(claim, "folder"), "topics", source,
                      "isSingleTopic", true);
    read_point(c, query);
    verdict =
        call_refused(c) ? NULL : restore_require_verdict(c, query, json_object_get(claim, "key"), is_partial);
    if (verdict)
        create_topic(c, claim, query, verdict);
}
