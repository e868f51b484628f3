/* The use of VPCs, subnets and security groups by clusters, tasks and VPC connections. */
#include "controlplane/aws/ec2/ec2_networks.h"
#include "controlplane/store/tasks.h"

static bool lists_id(const json_t *o, const char *member, const char *id)
{
    return members_list_has(json_object_get(o, member), id);
}

const char *ec2_find_user(struct call *c, const char *id)
{
    const char *key;
    json_t *document;

    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);
        const json_t *group = json_object_get(cluster->spec, "brokerNodeGroupInfo");

        if (lists_id(group, "clientSubnets", id) || lists_id(group, "securityGroups", id))
            return arena_printf(c->arena, "cluster %s", cluster->name);
    }
    list_each (node, store_owners(c->store)) {
        const struct task_owner *o = list_item(node, struct task_owner, node);

        for (size_t i = 0; i < json_array_size(o->networks); i++) {
            const json_t *config = json_array_get(o->networks, i);

            if (lists_id(config, "subnetIds", id) || lists_id(config, "securityGroupIds", id))
                return arena_printf(c->arena, "%s %s", o->kind->name, o->name);
        }
    }
    json_object_foreach (store_documents(c->store, DOCUMENT_VPC_CONNECTION), key, document) {
        const char *vpc = json_string_value(json_object_get(document, "vpcId"));

        if (((vpc && strcmp(vpc, id) == 0) || lists_id(document, "subnets", id) ||
             lists_id(document, "securityGroups", id)))
            return arena_printf(c->arena, "VPC connection %s", key);
    }
    return NULL;
}

static const char *get_vpc_of_subnet(struct call *c, const char *id)
{
    struct vpc_subnet subnet;

    return vpcs_find_subnet(c->store, c->config, id, &subnet) ? subnet.vpc_id : NULL;
}

static const char *get_vpc_of_group(struct call *c, const char *id)
{
    return vpcs_of_group(c->store, c->config, id);
}

/* `is_open` also allows IDs that are unknown or in the default VPC. */
static void check_members(struct call *c, const char *parameter, const json_t *ids,
                          const char *(*get_vpc)(struct call *c, const char *id), const char *vpc,
                          bool is_open)
{
    for (size_t i = 0; i < json_array_size(ids); i++) {
        const char *id = json_string_value(json_array_get(ids, i));
        const char *own = id ? get_vpc(c, id) : NULL;

        if (!id || (is_open && (!own || strcmp(own, c->config->vpc_id) == 0)))
            continue;
        if (!own)
            call_bad(c, parameter, "%s: '%.64s' does not exist in the VPC %.64s.", parameter, id, vpc);
        else if (strcmp(own, vpc) != 0)
            call_bad(c, parameter,
                     "%s: '%.64s' belongs to the VPC %s, not to %.64s. All subnets and security groups must "
                     "be in the same VPC.",
                     parameter, id, own, vpc);
    }
}

/* The default group of the default VPC stays implicit, as in the documents that earlier releases stored. */
static void add_default_group(json_t *o, const struct vpc *vpc)
{
    if (!vpc->is_default && !json_array_size(json_object_get(o, "securityGroups")))
        json_object_set_new(o, "securityGroups", json_pack("[s]", vpc->default_group));
}

void ec2_prepare_cluster(struct call *c, json_t *spec)
{
    json_t *group = json_object_get(spec, "brokerNodeGroupInfo");
    struct vpc vpc = vpcs_of_spec(c->store, c->config, spec);

    check_members(c, "clientSubnets", json_object_get(group, "clientSubnets"), get_vpc_of_subnet, vpc.id,
                  false);
    check_members(c, "securityGroups", json_object_get(group, "securityGroups"), get_vpc_of_group, vpc.id,
                  false);
    if (group)
        add_default_group(group, &vpc);
}

/* klamm does not know the subnets and groups of the `networks` of klammd.yaml, so a connection from a network
 * that klammd.yaml defines can name any that are not in a VPC from the API. */
void ec2_prepare_connection(struct call *c, json_t *connection)
{
    const char *id = json_string_value(json_object_get(connection, "vpcId"));
    struct vpc vpc;
    bool is_created = vpcs_find(c->store, c->config, id, &vpc) && !vpc.is_default;

    check_members(c, "clientSubnets", json_object_get(connection, "subnets"), get_vpc_of_subnet, id,
                  !is_created);
    check_members(c, "securityGroups", json_object_get(connection, "securityGroups"), get_vpc_of_group, id,
                  !is_created);
    if (is_created)
        add_default_group(connection, &vpc);
}

void ec2_check_vpc_config(struct call *c, const json_t *config)
{
    const json_t *subnets = json_object_get(config, "subnetIds");
    struct vpc vpc = vpcs_of_subnet(c->store, c->config, json_string_value(json_array_get(subnets, 0)));

    check_members(c, "subnetIds", subnets, get_vpc_of_subnet, vpc.id, false);
    check_members(c, "securityGroupIds", json_object_get(config, "securityGroupIds"), get_vpc_of_group,
                  vpc.id, false);
}
