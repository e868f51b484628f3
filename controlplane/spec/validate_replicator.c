#include "controlplane/spec/validate_replicator.h"

#include <string.h>

#include "api/replicator/names.h"
#include "api/rest/member_tables.h"
#include "common/mem.h"
#include "controlplane/spec/validate.h"
#include "controlplane/spec/validate_logs.h"
#include "controlplane/spec/validate_replicator_side.h"

#define FILTER(name_, required_) \
    { .name = (name_), .kind = MEMBER_TEXT_LIST, .required = (required_), .max = REPLICATOR_TOPICS_MAX }
#define SIDE_NAMES                                                                       \
    TEXT("sourceKafkaClusterArn", false, 0, 0), TEXT("sourceKafkaClusterId", false, 0, 0), \
    TEXT("targetKafkaClusterArn", false, 0, 0), TEXT("targetKafkaClusterId", false, 0, 0)
/* Adds a refusal to `all`. */
#define ADD_REFUSAL(all, ...)           \
    do {                                \
        struct refusal one_ = { 0 };    \
                                        \
        refuse(&one_, __VA_ARGS__);     \
        refusal_add(all, &one_);        \
    } while (0)

enum { NAME_CHARACTERS_MAX = 128, DESCRIPTION_MAX = 1024, TOPIC_FILTER_MAX = 249, GROUP_FILTER_MAX = 256 };

static const char *const codecs[] = { "NONE", "GZIP", "SNAPPY", "LZ4", "ZSTD", NULL };
static const char *const positions[] = { "LATEST", "EARLIEST", NULL };
static const char *const namings[] = { "PREFIXED_WITH_SOURCE_CLUSTER_ALIAS", "IDENTICAL", NULL };
static const char *const sync_modes[] = { "LEGACY", "ENHANCED", NULL };

static const struct member position[] = { ENUM("type", positions), END };
static const struct member naming[] = { ENUM("type", namings), END };
static const struct member topics[] = {
    FILTER("topicsToReplicate", true),
    FILTER("topicsToExclude", false),
    BOOLEAN("copyAccessControlListsForTopics", false),
    BOOLEAN("copyTopicConfigurations", false),
    BOOLEAN("detectAndCopyNewTopics", false),
    OBJECT("startingPosition", false, position),
    OBJECT("topicNameConfiguration", false, naming),
    END,
};
static const struct member groups[] = {
    FILTER("consumerGroupsToReplicate", true),
    FILTER("consumerGroupsToExclude", false),
    BOOLEAN("detectAndCopyNewConsumerGroups", false),
    BOOLEAN("synchroniseConsumerGroupOffsets", false),
    ENUM("consumerGroupOffsetSyncMode", sync_modes),
    END,
};
static const struct member flow_members[] = {
    SIDE_NAMES,
    { .name = "targetCompressionType", .kind = MEMBER_TEXT, .required = true, .values = codecs },
    OBJECT("topicReplication", true, topics),
    OBJECT("consumerGroupReplication", true, groups),
    BOOLEAN("keepSourceCompression", false),
    BOOLEAN("wayBack", false),
    BOOLEAN("copyEarlyRecords", false),
    END,
};
static const struct member log_delivery[] = { OBJECT("replicatorLogDelivery", false, members_logs), END };
static const struct member create_members[] = {
    TEXT("replicatorName", true, 1, NAME_CHARACTERS_MAX),
    TEXT("description", false, 0, INT32_MAX), /* check_description counts characters, not bytes */
    TEXT("serviceExecutionRoleArn", true, 1, 0),
    OBJECT("logDelivery", false, log_delivery),
    END,
};

static const struct member topics_update[] = {
    FILTER("topicsToReplicate", true),
    FILTER("topicsToExclude", true),
    BOOLEAN("copyAccessControlListsForTopics", true),
    BOOLEAN("copyTopicConfigurations", true),
    BOOLEAN("detectAndCopyNewTopics", true),
    END,
};
static const struct member groups_update[] = {
    FILTER("consumerGroupsToReplicate", true),
    FILTER("consumerGroupsToExclude", true),
    BOOLEAN("detectAndCopyNewConsumerGroups", true),
    BOOLEAN("synchroniseConsumerGroupOffsets", true),
    END,
};
static const struct member update_members[] = {
    TEXT("currentVersion", true, 0, 0),
    SIDE_NAMES,
    OBJECT("topicReplication", false, topics_update),
    OBJECT("consumerGroupReplication", false, groups_update),
    OBJECT("logDelivery", false, log_delivery),
    END,
};

static const struct {
    const char *arn, *id;
} side_names[REPLICATOR_SIDES] = {
    [REPLICATOR_SOURCE] = { "sourceKafkaClusterArn", "sourceKafkaClusterId" },
    [REPLICATOR_TARGET] = { "targetKafkaClusterArn", "targetKafkaClusterId" },
};

/* Terraform sends an empty string for a member that does not apply, so that counts as absent. */
static const char *get_nonempty_text(const json_t *o, const char *name)
{
    const char *text = json_string_value(json_object_get(o, name));

    return text && *text ? text : NULL;
}

static bool is_equal(const char *a, const char *b)
{
    return a && b && strcmp(a, b) == 0;
}

static void check_name(const char *name, struct refusal *all)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-";

    if (name && (name[strspn(name, allowed)] || *name == '-'))
        ADD_REFUSAL(all, "replicatorName",
                    "replicatorName: '%s' must contain only letters, digits and hyphens, and must not begin "
                    "with a hyphen.",
                    name);
}

static void check_description(const char *description, struct refusal *all)
{
    if (members_count_characters(description) > DESCRIPTION_MAX)
        ADD_REFUSAL(all, "description", "description must have at most %d characters.", DESCRIPTION_MAX);
}

static bool is_visible_ascii(char c)
{
    return (unsigned char)c > ' ' && (unsigned char)c <= '~';
}

/* Expressions are compiled one at a time, which bounds the memory. */
static bool check_expression(const char *member, const char *text, bool is_for_topics, struct refusal *r)
{
    size_t max = is_for_topics ? TOPIC_FILTER_MAX : GROUP_FILTER_MAX;
    json_auto_t *list = json_pack("[s]", text);
    struct replicator_filter *filter = NULL;
    struct why reason;

    if (!*text || members_count_characters(text) > max)
        return refuse(r, member, "%s: each expression must have 1 to %zu characters.", member, max);
    if (is_for_topics && (!is_visible_ascii(text[0]) || !is_visible_ascii(text[strlen(text) - 1])))
        return refuse(r, member,
                      "%s: '%s' begins or ends with a space or another character that no topic name has.",
                      member, text);
    if (replicator_filter_new(list, NULL, &filter, &reason))
        return refuse(r, member, "%s: %s.", member, reason.text);
    replicator_filter_free(filter);
    return true;
}

static void check_filters(const json_t *flow, struct refusal *all)
{
    static const struct {
        const char *parent, *member;
        bool is_for_topics;
    } filters[] = {
        { "topicReplication", "topicsToReplicate", true },
        { "topicReplication", "topicsToExclude", true },
        { "consumerGroupReplication", "consumerGroupsToReplicate", false },
        { "consumerGroupReplication", "consumerGroupsToExclude", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(filters); i++) {
        const json_t *list = json_object_get(json_object_get(flow, filters[i].parent), filters[i].member);
        struct refusal one = { 0 };

        for (size_t k = 0; k < json_array_size(list) && !one.parameter[0]; k++)
            if (!check_expression(filters[i].member, json_string_value(json_array_get(list, k)),
                                  filters[i].is_for_topics, &one))
                refusal_add(all, &one);
    }
}

static void check_logs(const json_t *request, struct refusal *all)
{
    const json_t *logs = json_object_get(json_object_get(request, "logDelivery"), "replicatorLogDelivery");
    struct refusal one = { 0 };

    if (json_is_true(json_object_get(json_object_get(logs, "firehose"), "enabled")))
        ADD_REFUSAL(all, "logDelivery",
                    "logDelivery: replicatorLogDelivery.firehose: this kind of log delivery is not supported "
                    "by klamm. Only cloudWatchLogs and s3 are.");
    if (!validate_log_group(logs, &log_members_of_replicators, &one))
        refusal_add(all, &one);
    if (!validate_log_bucket(logs, &log_members_of_replicators, &one))
        refusal_add(all, &one);
}

static const json_t *get_list(const json_t *in, const char *member, size_t size, struct refusal *all)
{
    const json_t *list = json_object_get(in, member);

    if (json_array_size(list) == size)
        return list;
    if (!list || json_is_null(list))
        ADD_REFUSAL(all, member, "The request is missing a required parameter: %s.", member);
    else
        ADD_REFUSAL(all, member, "%s must be a list with exactly %s.", member,
                    size == 1 ? "one item" : "two items");
    return NULL;
}

/* Returns NULL if a cluster is refused. */
static json_t *take_clusters(const json_t *in, struct refusal *all)
{
    const json_t *list = get_list(in, "kafkaClusters", REPLICATOR_SIDES, all);
    json_auto_t *clusters = json_array();
    bool is_valid = list != NULL;

    for (size_t i = 0; i < json_array_size(list); i++) {
        struct refusal found = { 0 };

        json_array_append_new(clusters, validate_replicator_side(json_array_get(list, i), &found));
        if (found.parameter[0])
            ADD_REFUSAL(all, found.parameter, "kafkaClusters[%zu]: %s", i, found.why.text);
        is_valid = is_valid && !found.parameter[0];
    }
    return is_valid ? json_incref(clusters) : NULL;
}

/* Whether every name that `flow` gives for the side is that of `cluster`. */
static bool names_cluster(const json_t *flow, enum replicator_side side, const json_t *cluster)
{
    const char *arn = get_nonempty_text(flow, side_names[side].arn),
               *id = get_nonempty_text(flow, side_names[side].id);

    return (!arn || is_equal(arn, replicator_side_get_arn(cluster))) &&
           (!id || is_equal(id, replicator_side_get_kafka_id(cluster)));
}

static bool find_side(const json_t *flow, enum replicator_side side, const json_t *clusters, size_t *ret,
                      struct refusal *all)
{
    const char *arn_member = side_names[side].arn, *id_member = side_names[side].id;
    const char *arn = get_nonempty_text(flow, arn_member), *id = get_nonempty_text(flow, id_member);

    if (!arn == !id) {
        ADD_REFUSAL(all, arn_member, "Specify exactly one of %s and %s.", arn_member, id_member);
        return false;
    }
    for (*ret = 0; *ret < json_array_size(clusters); ++*ret)
        if (names_cluster(flow, side, json_array_get(clusters, *ret)))
            return true;
    ADD_REFUSAL(all, arn ? arn_member : id_member, "%s: '%s' is not the %s of an item of kafkaClusters.",
                arn ? arn_member : id_member, arn ? arn : id, arn ? "mskClusterArn" : "apacheKafkaClusterId");
    return false;
}

static void find_sides(const json_t *flow, const json_t *clusters, size_t ret[REPLICATOR_SIDES],
                       struct refusal *all)
{
    bool has_source = find_side(flow, REPLICATOR_SOURCE, clusters, &ret[REPLICATOR_SOURCE], all);
    bool has_target = find_side(flow, REPLICATOR_TARGET, clusters, &ret[REPLICATOR_TARGET], all);

    if (has_source && has_target && ret[REPLICATOR_SOURCE] == ret[REPLICATOR_TARGET])
        ADD_REFUSAL(all, "replicationInfoList", "The source and the target must be different clusters.");
}

static void remove_side_names(json_t *flow)
{
    for (size_t i = 0; i < ARRAY_LEN(side_names); i++) {
        json_object_del(flow, side_names[i].arn);
        json_object_del(flow, side_names[i].id);
    }
}

static json_t *make_default_flow(bool is_way_back)
{
    return json_pack("{s:{s:[], s:b, s:b, s:b, s:{s:s}, s:{s:s}}, s:{s:[], s:b, s:b, s:s}}",
                     "topicReplication", "topicsToExclude", "copyAccessControlListsForTopics", !is_way_back,
                     "copyTopicConfigurations", !is_way_back, "detectAndCopyNewTopics", true,
                     "startingPosition", "type", positions[0], "topicNameConfiguration", "type", namings[0],
                     "consumerGroupReplication", "consumerGroupsToExclude", "detectAndCopyNewConsumerGroups",
                     true, "synchroniseConsumerGroupOffsets", true, "consumerGroupOffsetSyncMode",
                     sync_modes[0]);
}

static void check_naming(const json_t *flow, struct refusal *all)
{
    const json_t *names =
        json_object_get(json_object_get(flow, "topicReplication"), "topicNameConfiguration");
    const char *mode =
        get_nonempty_text(json_object_get(flow, "consumerGroupReplication"), "consumerGroupOffsetSyncMode");

    if (is_equal(get_nonempty_text(names, "type"), "IDENTICAL"))
        return;
    if (json_object_get(flow, "wayBack"))
        ADD_REFUSAL(all, "wayBack", "wayBack requires the topicNameConfiguration IDENTICAL.");
    if (is_equal(mode, "ENHANCED"))
        ADD_REFUSAL(all, "consumerGroupOffsetSyncMode",
                    "consumerGroupOffsetSyncMode ENHANCED requires the topicNameConfiguration IDENTICAL.");
}

static json_t *take_flow(const json_t *in, const json_t *clusters, size_t ret_indexes[REPLICATOR_SIDES],
                         struct refusal *all)
{
    const json_t *list = get_list(in, "replicationInfoList", 1, all);
    json_auto_t *given = list ? members_take(flow_members, json_array_get(list, 0), all) : NULL;
    json_t *flow = make_default_flow(json_is_true(json_object_get(given, "wayBack")));

    if (given && clusters)
        find_sides(given, clusters, ret_indexes, all);
    json_object_update_recursive(flow, given);
    remove_side_names(flow);
    /* Without klamm's additions, a description has only MSK's members. */
    for (const struct member *m = flow_members; m->name; m++)
        if (json_is_false(json_object_get(flow, m->name)))
            json_object_del(flow, m->name);
    check_filters(flow, all);
    check_naming(flow, all);
    if (json_object_get(flow, "copyEarlyRecords") && !json_object_get(flow, "wayBack"))
        ADD_REFUSAL(all, "copyEarlyRecords", "copyEarlyRecords requires wayBack.");
    return flow;
}

json_t *validate_replicator(const json_t *in, size_t ret_indexes[REPLICATOR_SIDES], struct refusal *reterr)
{
    json_auto_t *request = members_take(create_members, in, reterr);
    json_auto_t *clusters = take_clusters(in, reterr);
    json_auto_t *flow = take_flow(in, clusters, ret_indexes, reterr);
    struct refusal one = { 0 };
    json_auto_t *tags = validate_tags(json_object_get(in, "tags"), &one);

    if (!tags)
        refusal_add(reterr, &one);
    check_name(get_nonempty_text(request, "replicatorName"), reterr);
    check_description(get_nonempty_text(request, "description"), reterr);
    check_logs(request, reterr);
    if (reterr->parameter[0])
        return NULL;
    json_object_set(request, "kafkaClusters", clusters);
    json_object_set(request, "flow", flow);
    json_object_set(request, "tags", tags);
    return json_incref(request);
}

json_t *validate_replication_update(const json_t *in, const json_t *flow,
                                    const json_t *const sides[REPLICATOR_SIDES], struct refusal *reterr)
{
    json_auto_t *given = members_take(update_members, in, reterr);
    json_auto_t *changes = json_pack("{s:O*, s:O*}", "topicReplication",
                                     json_object_get(given, "topicReplication"), "consumerGroupReplication",
                                     json_object_get(given, "consumerGroupReplication"));
    json_auto_t *updated = json_deep_copy(flow);

    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++)
        if (!names_cluster(given, side, sides[side]))
            ADD_REFUSAL(reterr, side_names[side].arn,
                        "%s or %s names a different cluster than the replicator has on that side. The "
                        "clusters of a replicator cannot be changed.",
                        side_names[side].arn, side_names[side].id);
    check_filters(changes, reterr);
    check_logs(given, reterr);
    if (reterr->parameter[0])
        return NULL;
    json_object_update_recursive(updated, changes);
    return json_pack("{s:O, s:O*}", "flow", updated, "logDelivery", json_object_get(given, "logDelivery"));
}
