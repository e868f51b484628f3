#include "controlplane/msk/serverless_view.h"

#include "controlplane/store/elastic.h"
#include "controlplane/store/operations.h"

/* Where a request names its cluster. */
enum subject { IN_PATH, IN_QUERY, BY_OPERATION };

static const struct {
    const char *name;
    enum subject subject;
} provisioned_only[] = {
    { "BatchAssociateScramSecret", IN_PATH },
    { "BatchDisassociateScramSecret", IN_PATH },
    { "DescribeCluster", IN_PATH },
    { "DescribeClusterOperation", BY_OPERATION },
    { "GetCompatibleKafkaVersions", IN_QUERY },
    { "ListClusterOperations", IN_PATH },
    { "ListNodes", IN_PATH },
    { "ListScramSecrets", IN_PATH },
    { "RebootBroker", IN_PATH },
    { "UpdateBrokerCount", IN_PATH },
    { "UpdateBrokerStorage", IN_PATH },
    { "UpdateBrokerType", IN_PATH },
    { "UpdateClusterConfiguration", IN_PATH },
    { "UpdateClusterKafkaVersion", IN_PATH },
    { "UpdateConnectivity", IN_PATH },
    { "UpdateMonitoring", IN_PATH },
    { "UpdateRebalancing", IN_PATH },
    { "UpdateSecurity", IN_PATH },
    { "UpdateStorage", IN_PATH },
};

static bool is_operator_view(const struct call *c)
{
    return c->view && strcmp(c->view, VIEW_OPERATOR) == 0;
}

bool serverless_hides_brokers(const struct call *c, const struct cluster *cluster)
{
    return cluster_is_elastic(cluster) && !is_operator_view(c);
}

bool serverless_hides_operation(const struct call *c, const struct operation *o)
{
    const struct cluster *cluster = store_cluster(c->store, str_of(o->cluster_arn));
    OWNED(operation_cursor) cursor = NULL;

    if (cluster || is_operator_view(c))
        return serverless_hides_brokers(c, cluster);
    cursor = operation_cursor_new(c->store, o->cluster_arn, ELASTIC);
    return operation_cursor_next(cursor);
}

static bool is_subject_hidden(struct call *c, enum subject subject)
{
    struct str arn = subject == IN_QUERY ? call_query(c, "clusterArn", 0) : c->parameters[0];
    const struct operation *o;

    if (!arn.p)
        return false;
    if (subject != BY_OPERATION)
        return serverless_hides_brokers(c, store_cluster(c->store, arn));
    o = store_operation(c->store, arn);
    return o && serverless_hides_operation(c, o);
}

bool serverless_allows(struct call *c, const char *operation)
{
    for (size_t i = 0; i < ARRAY_LEN(provisioned_only); i++) {
        enum subject subject = provisioned_only[i].subject;

        if (strcmp(provisioned_only[i].name, operation) != 0 || !is_subject_hidden(c, subject))
            continue;
        /* Existing tools match this sentence of MSK's. */
        call_bad(c, subject == BY_OPERATION ? "clusterOperationArn" : "clusterArn",
                 "This operation cannot be performed on serverless clusters.");
        return false;
    }
    return true;
}

static json_t *describe_limits(const struct serverless_policy *p, const struct cluster *cluster)
{
    int32_t zones = cluster_count_zones(cluster);

    return json_pack("{s:i, s:i}", "minBrokers", serverless_min_brokers(p, zones), "maxBrokers",
                     serverless_max_brokers(p, zones));
}

void serverless_filter_cluster(const struct call *c, const struct cluster *cluster, json_t *shape)
{
    const char *code = json_string_value(json_object_get(json_object_get(shape, "stateInfo"), "code"));

    if (!cluster_is_elastic(cluster))
        return;
    if (is_operator_view(c)) {
        json_object_set_new(shape, "klammAutoscaling", describe_limits(&c->config->serverless, cluster));
        return;
    }
    json_object_del(shape, "provisioned");
    if (cluster->state != CLUSTER_UPDATING && cluster->state != CLUSTER_REBOOTING)
        return;
    json_object_set_new(shape, "state", json_string(store_cluster_state_name(CLUSTER_ACTIVE)));
    json_object_del(shape, "activeOperationArn");
    /* The operation's waits are hidden with it. A problem with the cluster's key is still reported. */
    if (code && cluster->state_code && strcmp(code, cluster->state_code) == 0)
        json_object_del(shape, "stateInfo");
}
