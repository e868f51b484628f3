#include "controlplane/msk/vpc_connections.h"

#include "api/rest/members.h"
#include "common/json.h"
#include "controlplane/aws/ec2/ec2_networks.h"
#include "controlplane/call/documents.h"
#include "controlplane/fleet/security/admission.h"
#include "controlplane/spec/validate.h"

const json_t *vpc_connection_find(struct call *c, const char *arn)
{
    return store_document(c->store, DOCUMENT_VPC_CONNECTION, arn);
}

static bool is_known_network(struct call *c, const char *id)
{
    return config_has_network(c->config, id) || vpcs_get_client_range(c->store, c->config, id);
}

static const char *state_of(struct call *c, const json_t *connection)
{
    const struct cluster *cluster =
        store_cluster(c->store, str_of(json_get_text(connection, "clusterArn")));
    enum listeners_outer way;

    if (json_get_bool(connection, "rejected"))
        return "REJECTED";
    return cluster && cluster->state != CLUSTER_DELETING &&
                   admission_lets_in(cluster, connection, &way) &&
                   is_known_network(c, json_get_text(connection, "vpcId"))
               ? "AVAILABLE"
               : "INACTIVE";
}

/* What all answers tell of it. */
static json_t *told(struct call *c, const char *arn, const json_t *connection)
{
    return json_pack("{s:s, s:s, s:O, s:o}", "vpcConnectionArn", arn, "state", state_of(c, connection),
                     "authentication", json_object_get(connection, "authentication"), "creationTime",
                     json_time(json_get_int(connection, "createdMs")));
}

static json_t *told_to_client(struct call *c, const char *arn, const json_t *connection)
{
    json_t *o = told(c, arn, connection);

    json_object_set(o, "targetClusterArn", json_object_get(connection, "clusterArn"));
    json_object_set(o, "vpcId", json_object_get(connection, "vpcId"));
    return o;
}

static json_t *told_in_full(struct call *c, const char *arn, const json_t *connection,
                            const char *subnets)
{
    json_t *o = told_to_client(c, arn, connection);

    json_object_set(o, subnets, json_object_get(connection, "subnets"));
    json_object_set(o, "securityGroups", json_object_get(connection, "securityGroups"));
    json_object_set(o, "tags", json_object_get(connection, "tags"));
    return o;
}

/* --- CreateVpcConnection --- */

static struct cluster *target(struct call *c)
{
    const char *arn = json_get_text(c->body, "targetClusterArn");
    struct cluster *cluster = arn ? store_cluster(c->store, str_of(arn)) : NULL;

    if (arn && !cluster)
        call_bad(c, "targetClusterArn",
                 "The ARN that you supplied doesn't identify an existing cluster: %.200s", arn);
    else if (cluster && (cluster->state == CLUSTER_DELETING || cluster->state == CLUSTER_FAILED))
        call_bad(c, "targetClusterArn",
                 "You can't create a VPC connection to a cluster in %s state.",
                 store_cluster_state_name(cluster->state));
    return cluster;
}

static void check(struct call *c, const struct cluster *cluster, json_t *connection)
{
    const char *vpc = json_get_text(connection, "vpcId"),
               *authentication = json_get_text(connection, "authentication");
    enum listeners_outer way;

    if (!admission_lets_in(cluster, connection, &way))
        call_bad(
            c, "authentication",
            "authentication: multi-VPC private connectivity with %s is not enabled for the cluster %s. "
            "Enable it with UpdateConnectivity, then try again.",
            authentication, cluster->name);
    if (!is_known_network(c, vpc))
        call_bad(c, "vpcId",
                 "vpcId: '%.64s' is not the ID of a VPC, or of a network defined in klammd.yaml.", vpc);
    ec2_prepare_connection(c, connection);
}

static json_t *new_connection(struct call *c, const struct cluster *cluster, json_t *tags)
{
    return json_pack("{s:s, s:O, s:O, s:O, s:O, s:o, s:I}", "clusterArn", cluster->arn,
                     "authentication", json_object_get(c->body, "authentication"), "vpcId",
                     json_object_get(c->body, "vpcId"), "subnets",
                     json_object_get(c->body, "clientSubnets"), "securityGroups",
                     json_object_get(c->body, "securityGroups"), "tags", tags, "createdMs",
                     (json_int_t)c->now_ms);
}

static void keep_new(struct call *c, struct cluster *cluster, json_t *connection)
{
    const char *arn = arena_printf(c->arena, "arn:aws:kafka:%s:%s%s%s/%s/%s", c->config->region,
                                   c->config->account_id, ":vpc-connection/",
                                   c->config->account_id, cluster->name, document_uuid(c));

    document_put(c, arn, connection);
    c->answer = told_in_full(c, arn, connection, "clientSubnets");
    json_object_del(c->answer, "targetClusterArn");
    json_object_set_new(c->answer, "state", json_string("CREATING"));
    c->handed = cluster;
}

void rest_create_vpc_connection(struct call *c)
{
    struct refusal refusal = { 0 }, of_tags = { 0 };
    struct cluster *cluster = target(c);
    json_auto_t *tags = validate_tags(json_object_get(c->body, "tags"), &of_tags), *connection = NULL;

    if (!members_check(members_vpc_connection, c->body, &refusal))
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    if (!tags)
        call_bad(c, of_tags.parameter, "%s", of_tags.why.text);
    if (call_refused(c))
        return;
    connection = new_connection(c, cluster, json_incref(tags));
    check(c, cluster, connection);
    if (!call_refused(c))
        keep_new(c, cluster, json_incref(connection));
}

/* --- one --- */

/* That of the path; NULL: refused. */
static const json_t *named(struct call *c, const char **ret_arn)
{
    const json_t *found;

    *ret_arn = arena_text(c->arena, c->parameters[0]);
    found = vpc_connection_find(c, *ret_arn);
    if (!found)
        call_not_found(c, "arn",
                       "The ARN that you supplied doesn't identify an existing VPC connection: %.200s",
                       *ret_arn);
    return found;
}

void rest_describe_vpc_connection(struct call *c)
{
    const char *arn;
    const json_t *connection = named(c, &arn);

    if (connection)
        c->answer = told_in_full(c, arn, connection, "subnets");
}

void rest_delete_vpc_connection(struct call *c)
{
    const char *arn;
    const json_t *connection = named(c, &arn);

    if (!connection)
        return;
    c->handed = store_cluster(c->store, str_of(json_get_text(connection, "clusterArn")));
    document_remove(c, arn);
    c->answer = json_pack("{s:s, s:s}", "vpcConnectionArn", arn, "state", "DELETING");
}

/* --- lists --- */

/* `cluster` NULL: those to all clusters. */
static void list(struct call *c, const char *member, const struct cluster *cluster,
                 json_t *(*tell)(struct call *c, const char *arn, const json_t *connection))
{
    json_t *items = json_array();
    struct page page;
    const char **arns;
    size_t n;

    c->answer = json_pack("{s:o}", member, items);
    if (call_refused(c) || !call_page(c, &page))
        return;
    arns = document_list(c, DOCUMENT_VPC_CONNECTION, "", &n);
    for (size_t i = 0; i < n; i++) {
        const json_t *connection = vpc_connection_find(c, arns[i]);

        if (connection && (!cluster || strcmp(json_get_text(connection, "clusterArn"), cluster->arn) == 0) &&
            page_take(&page, arns[i]))
            json_array_append_new(items, tell(c, arns[i], connection));
    }
    page_end(c, &page);
}

void rest_list_vpc_connections(struct call *c)
{
    list(c, "vpcConnections", NULL, told_to_client);
}

static json_t *told_to_owner(struct call *c, const char *arn, const json_t *connection)
{
    json_t *o = told(c, arn, connection);

    json_object_set_new(o, "owner", json_string(c->config->account_id));
    return o;
}

void rest_list_client_vpc_connections(struct call *c)
{
    list(c, "clientVpcConnections", call_cluster(c), told_to_owner);
}

/* --- RejectClientVpcConnection --- */

void rest_reject_client_vpc_connection(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    const char *arn = json_get_text(c->body, "vpcConnectionArn");
    const json_t *connection = arn ? vpc_connection_find(c, arn) : NULL;

    if (!arn)
        call_bad(c, "vpcConnectionArn",
                 "The request is missing a required parameter: vpcConnectionArn.");
    else if (cluster && (!connection || strcmp(json_get_text(connection, "clusterArn"), cluster->arn) != 0))
        call_bad(c, "vpcConnectionArn",
                 "vpcConnectionArn: the cluster %s has no VPC connection '%.200s'.", cluster->name,
                 arn);
    if (call_refused(c))
        return;
    document_put(c, arn, document_with(connection, json_pack("{s:b}", "rejected", 1)));
    c->answer = json_object();
    c->handed = cluster;
}
