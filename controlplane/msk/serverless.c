#include "controlplane/msk/serverless.h"

#include "api/rest/kafka_version.h"
#include "api/rest/members.h"
#include "controlplane/fleet/network/vpcs.h"
#include "controlplane/store/elastic.h"

enum { VPCS_MAX = 5, VOLUME_GIB = 10 };

static void refuse_all(struct call *c, const struct refusal *r)
{
    if (r->why.text[0])
        call_bad(c, r->parameter, "%s", r->why.text);
}

/* IAM is its only way in: left out, it is on. */
static void check_authentication(struct call *c, const json_t *in)
{
    struct refusal refusal = { 0 };
    json_auto_t *given = members_take(members_serverless, in, &refusal);
    const json_t *sasl = json_object_get(json_object_get(given, "clientAuthentication"), "sasl");

    refuse_all(c, &refusal);
    if (json_is_false(json_object_get(json_object_get(sasl, "iam"), "enabled")))
        call_bad(c, "clientAuthentication",
                 "clientAuthentication: a serverless cluster supports only IAM authentication, so iam must "
                 "be enabled.");
}

/* One of vpcConfigs, with the security group that it has when it names none. */
static json_t *take_vpc(struct call *c, const json_t *in)
{
    struct refusal refusal = { 0 };
    json_t *ret = members_take(members_vpc_config, in, &refusal);
    const char *subnet = json_string_value(json_array_get(json_object_get(ret, "subnetIds"), 0));

    refuse_all(c, &refusal);
    if (ret && !json_object_get(ret, "securityGroupIds"))
        json_object_set_new(ret, "securityGroupIds",
                            json_pack("[s]", vpcs_of_subnet(c->store, c->config, subnet).default_group));
    return ret ? ret : json_object();
}

static json_t *take_vpcs(struct call *c, const json_t *in)
{
    const json_t *all = json_object_get(in, "vpcConfigs");
    json_t *ret = json_array();

    if (!json_is_array(all) || !json_array_size(all) || json_array_size(all) > VPCS_MAX)
        call_bad(c, "vpcConfigs", "vpcConfigs: must be a list of 1 to %d VPC configurations.", VPCS_MAX);
    for (size_t i = 0; i < json_array_size(all) && i < VPCS_MAX; i++)
        json_array_append_new(ret, take_vpc(c, json_array_get(all, i)));
    return ret;
}

/* A member of all VPCs together; new. */
static json_t *together(const json_t *vpcs, const char *member)
{
    json_t *ret = json_array();

    for (size_t i = 0; i < json_array_size(vpcs); i++)
        json_array_extend(ret, json_object_get(json_array_get(vpcs, i), member));
    return ret;
}

json_t *serverless_provisioned(struct call *c, const json_t *in, json_t **ret_kept)
{
    json_t *vpcs = take_vpcs(c, in), *subnets;
    int32_t brokers;

    check_authentication(c, in);
    if (call_refused(c)) {
        json_decref(vpcs);
        return NULL;
    }
    subnets = together(vpcs, "subnetIds");
    brokers = serverless_min_brokers(&c->config->serverless, (int32_t)json_array_size(subnets));
    *ret_kept = json_pack("{s:o, s:{s:{s:{s:b}}}}", "vpcConfigs", vpcs, "clientAuthentication",
                          "sasl", "iam", "enabled", 1);
    return json_pack("{s:s, s:I, s:{s:s, s:o, s:o, s:{s:{s:i}}}, s:{s:{s:{s:b}}}}", "kafkaVersion",
                     kafka_version_latest(), "numberOfBrokerNodes", (json_int_t)brokers,
                     "brokerNodeGroupInfo", "instanceType", "kafka.m7g.large", "clientSubnets",
                     subnets, "securityGroups", together(vpcs, "securityGroupIds"), "storageInfo",
                     "ebsStorageInfo", "volumeSize", VOLUME_GIB, "clientAuthentication", "sasl",
                     "iam", "enabled", 1);
}

void serverless_mark(json_t *spec, json_t *kept)
{
    json_object_set(spec, SERVERLESS, kept);
    json_object_set_new(spec, ELASTIC, json_true());
}
