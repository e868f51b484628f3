/* Actions and resources of MSK's API, by the names and paths of its operations. */
#include "controlplane/msk/allow_kafka.h"

#include "controlplane/call/allow.h"
#include "controlplane/msk/vpc_connections.h"

static bool is(const struct call *c, const char *operation)
{
    return strcmp(c->route->name, operation) == 0;
}

static const char *arn(struct call *c, const char *kind, const char *name)
{
    return allow_arn(c, "kafka", arena_printf(c->arena, "%s/%s/*", kind, name ? name : ""));
}

/* The path's first parameter is an ARN of something, but an operation's, which has no policies. */
static const char *resource_of(struct call *c)
{
    if (is(c, "CreateCluster") || is(c, "CreateClusterV2"))
        return arn(c, "cluster", allow_member(c, "clusterName"));
    if (is(c, "CreateConfiguration"))
        return arn(c, "configuration", allow_member(c, "name"));
    if (is(c, "CreateVpcConnection"))
        return allow_member(c, "targetClusterArn") ? allow_member(c, "targetClusterArn") : "*";
    if (!c->parameters[0].p || strstr(c->route->pattern, "/operations/{}") ||
        strstr(c->route->pattern, "/nodes/{}"))
        return "*";
    return arena_text(c->arena, c->parameters[0]);
}

static bool ask(struct call *c, const char *action, const char *resource)
{
    struct str of = is(c, "CreateVpcConnection") ? str_of(resource) : c->parameters[0];
    const struct cluster *cluster = store_cluster(c->store, of);
    const json_t *connection = cluster ? NULL : vpc_connection_find(c, arena_text(c->arena, of));
    struct deed d = { .action = action,
                      .resource = resource,
                      .tags = cluster ? cluster->tags : json_object_get(connection, "tags"),
                      .policy = cluster ? cluster->policy : NULL };

    return allow(c, &d);
}

/* --- topics --- */

/* What a broker would ask for the same. The first that is refused ends it. */
static const struct {
    const char *operation, *actions[4];
} of_topics[] = {
    { "CreateTopic", { "CreateTopic" } },
    { "DeleteTopic", { "DescribeTopic", "DeleteTopic" } },
    { "UpdateTopic", { "DescribeTopic", "AlterTopic", "AlterTopicDynamicConfiguration" } },
    { "DescribeTopic", { "DescribeTopic", "DescribeTopicDynamicConfiguration" } },
    { "DescribeTopicPartitions", { "DescribeTopic", "DescribeTopicDynamicConfiguration" } },
    { "ListTopics", { "DescribeTopic" } },
};

/* "arn:..:topic/cluster/uuid/name" for the cluster's ARN; all topics when none is named. */
static const char *topic_arn(struct call *c)
{
    static const char kind[] = ":cluster/";
    const char *cluster = arena_text(c->arena, c->parameters[0]), *at = strstr(cluster, kind),
               *name = c->parameters[1].p ? arena_text(c->arena, c->parameters[1])
                                          : allow_member(c, "topicName");

    if (!at)
        return cluster;
    return arena_printf(c->arena, "%.*s:topic/%s/%s", (int)(at - cluster), cluster,
                        at + sizeof(kind) - 1, name ? name : "*");
}

static bool allow_topics(struct call *c, const char *const *actions)
{
    const char *topic = topic_arn(c), *own = arena_printf(c->arena, "kafka:%s", c->route->name);
    bool good = ask(c, own, is(c, "ListTopics") ? resource_of(c) : topic) &&
                ask(c, "kafka-cluster:Connect", resource_of(c));

    for (unsigned i = 0; good && i < 4 && actions[i]; i++)
        good = ask(c, arena_printf(c->arena, "kafka-cluster:%s", actions[i]), topic);
    return good;
}

/* --- klamm's own of groups and topics --- */

/* "arn:..:group/cluster/uuid/name", as IAM has it for the brokers; NULL: a call of something else. */
static const char *part_of_cluster(struct call *c)
{
    static const char kind[] = ":cluster/";
    const char *cluster = arena_text(c->arena, c->parameters[0]), *at = strstr(cluster, kind),
               *of = strstr(c->route->pattern, "/groups/{}")   ? "group"
                     : strstr(c->route->pattern, "/topics/{}") ? "topic"
                                                               : NULL;

    return at && of ? arena_printf(c->arena, "%.*s:%s/%s/%.*s", (int)(at - cluster), cluster, of,
                                   at + sizeof(kind) - 1, STR_ARG(c->parameters[1]))
                    : NULL;
}

/* --- all --- */

/* What some operations need beside their own action. */
static bool allow_more(struct call *c)
{
    const char *configuration =
        json_string_value(json_object_get(json_object_get(c->body, "configurationInfo"), "arn"));

    if (strncmp(c->route->name, "CreateCluster", 13) == 0 &&
        json_object_size(json_object_get(c->body, "tags")))
        return ask(c, "kafka:TagResource", resource_of(c));
    if (is(c, "UpdateClusterConfiguration") && configuration)
        return ask(c, "kafka:UpdateClusterConfiguration", configuration);
    return true;
}

bool allow_kafka(struct call *c)
{
    static const char own[] = "Klamm";
    const char *name = c->route->name;
    bool klamm = strncmp(name, own, sizeof(own) - 1) == 0;

    if (is(c, "KlammCreateConsoleLink") || is(c, "KlammListPermissions"))
        return true;
    for (unsigned i = 0; i < ARRAY_LEN(of_topics); i++)
        if (is(c, of_topics[i].operation))
            return allow_topics(c, of_topics[i].actions);
    return ask(c,
               arena_printf(c->arena, "%s:%s", klamm ? "klamm" : "kafka",
                            klamm ? name + sizeof(own) - 1 : name),
               klamm && part_of_cluster(c) ? part_of_cluster(c) : resource_of(c)) &&
           allow_more(c);
}
