/* klamm vpc: clients of other VPCs, which ways they have, and who may come */
#include <stdio.h>

#include "api/cli/follow.h"
#include "api/cli/print.h"

static const struct cli_option open_options[] = {
    { "tls", "SWITCH", "on or off: mutual TLS authentication for VPC connections" },
    { "scram", "SWITCH", "on or off: SASL/SCRAM authentication for VPC connections" },
    { "iam", "SWITCH", "on or off: IAM authentication for VPC connections" },
    { "public", "SWITCH", "on or off: public access from any network" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static const struct cli_option allow_options[] = {
    { "way", "METHOD", "authentication method: tls, scram or iam (required)" },
    { NULL, NULL, NULL },
};

/* --- klamm vpc open --- */

/* The cluster's connectivityInfo as it is: a new object. */
static int get_info(struct cli *c, json_t **ret)
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, "GET", "/v1/clusters/{cluster}", NULL, &answer);

    *ret = json_deep_copy(cli_at(answer, "clusterInfo.brokerNodeGroupInfo.connectivityInfo"));
    return code;
}

static json_t *object_in(json_t *o, const char *name)
{
    if (!json_object_get(o, name))
        json_object_set_new(o, name, json_object());
    return json_object_get(o, name);
}

/* The ways in `info` as they are asked for. */
static int change_ways(struct cli *c, json_t *info)
{
    json_t *ways = object_in(object_in(info, "vpcConnectivity"), "clientAuthentication");
    json_t *sasl = object_in(ways, "sasl"), *access = json_object();
    bool public;
    int code = cli_add_switch(c, "tls", ways, "tls");

    if (!code)
        code = cli_add_switch(c, "scram", sasl, "scram");
    if (!code)
        code = cli_add_switch(c, "iam", sasl, "iam");
    if (!code)
        code = cli_add_switch(c, "public", access, "public");
    public = json_is_true(json_object_get(json_object_get(access, "public"), "enabled"));
    if (json_object_size(access))
        json_object_set_new(
            info, "publicAccess",
            json_pack("{s:s}", "type", public ? "SERVICE_PROVIDED_EIPS" : "DISABLED"));
    json_decref(access);
    return code;
}

static bool asks_for_any(const struct cli *c)
{
    for (const struct cli_option *o = open_options; strcmp(o->name, "no-wait") != 0; o++)
        if (args_get(c->args, o->name))
            return true;
    return false;
}

static int vpc_open(struct cli *c)
{
    json_auto_t *cluster = NULL, *info = NULL;
    int code = asks_for_any(c)
                   ? cli_describe_named(c, &cluster)
                   : cli_fail(CLI_USAGE, "specify at least one of --tls, --scram, --iam and --public");

    if (!code)
        code = get_info(c, &info);
    if (!code)
        code = change_ways(c, info);
    if (code)
        return code;
    return follow_call(c, "PUT", "/v1/clusters/{cluster}/connectivity",
                       json_pack("{s:s, s:O}", "currentVersion", cli_text(cluster, "currentVersion"),
                                 "connectivityInfo", info));
}

/* --- connections --- */

static int vpc_allow(struct cli *c)
{
    static const char *const ways[][2] = { { "tls", "TLS" },
                                           { "scram", "SASL_SCRAM" },
                                           { "iam", "SASL_IAM" } };
    const char *way = args_get(c->args, "way"), *authentication = NULL;
    OWNED_MEM char *arn = NULL;
    json_auto_t *body = NULL;
    int code;

    for (size_t i = 0; way && i < ARRAY_LEN(ways); i++)
        if (strcmp(way, ways[i][0]) == 0)
            authentication = ways[i][1];
    if (!authentication)
        return cli_fail(CLI_USAGE, "--way: '%s' must be tls, scram or iam", way ? way : "");
    code = cli_cluster_arn(c, c->args->positional[0], &arn);
    if (code)
        return code;
    body = json_pack("{s:s, s:s, s:s, s:[], s:[]}", "targetClusterArn", arn, "authentication",
                     authentication, "vpcId", c->args->positional[1], "clientSubnets",
                     "securityGroups");
    return cli_show_member(c, "POST", "/v1/vpc-connection", body, "vpcConnectionArn");
}

static int vpc_list(struct cli *c)
{
    static const struct table_column columns[] = { { "ARN", "vpcConnectionArn" },
                                                   { "STATE", "state" },
                                                   { "AUTHENTICATION", "authentication" },
                                                   { "VPC", "vpcId" },
                                                   { NULL, NULL } };
    /* ListClientVpcConnections returns the owner instead of the VPC. */
    static const struct table_column client_columns[] = { { "ARN", "vpcConnectionArn" },
                                                          { "STATE", "state" },
                                                          { "AUTHENTICATION", "authentication" },
                                                          { "OWNER", "owner" },
                                                          { NULL, NULL } };

    if (!c->args->positional_n)
        return cli_list(c, "/v1/vpc-connections", "vpcConnections", columns);
    return cli_list(c, "/v1/clusters/{cluster}/client-vpc-connections", "clientVpcConnections",
                    client_columns);
}

static void print_connection(const json_t *answer)
{
    static const struct table_column fields[] = { { "arn", "vpcConnectionArn" },
                                                  { "state", "state" },
                                                  { "authentication", "authentication" },
                                                  { "vpc", "vpcId" },
                                                  { "cluster", "targetClusterArn" },
                                                  { "created", "creationTime" },
                                                  { NULL, NULL } };

    print_fields(fields, answer);
}

static int vpc_show(struct cli *c)
{
    return cli_show(c, "GET", "/v1/vpc-connection/{1}", NULL, print_connection);
}

static int vpc_reject(struct cli *c)
{
    json_auto_t *body = json_pack("{s:s}", "vpcConnectionArn", c->args->positional[1]);

    return cli_call(c, "PUT", "/v1/clusters/{cluster}/client-vpc-connection", body, NULL);
}

static int vpc_remove(struct cli *c)
{
    return cli_call(c, "DELETE", "/v1/vpc-connection/{1}", NULL, NULL);
}

const struct cli_command cli_vpc_commands[] = {
    { "vpc open", "CLUSTER", "enable or disable multi-VPC and public access",
      "Calls UpdateConnectivity. Settings that you omit are unchanged. Enabling a new listener causes one "
      "rolling restart.",
      1, 1, open_options, false, vpc_open },
    { "vpc allow", "CLUSTER VPC", "create a VPC connection to a cluster",
      "Calls CreateVpcConnection, which lets clients in a VPC connect with one authentication method. VPC is "
      "the ID of the cluster's own VPC, of one created with `aws ec2 create-vpc`, or of one listed under "
      "`networks` in klammd.yaml.",
      2, 2, allow_options, false, vpc_allow },
    { "vpc list", "[CLUSTER]", "list VPC connections", NULL, 0, 1, NULL, false, vpc_list },
    { "vpc show", "ARN", "show a VPC connection", NULL, 1, 1, NULL, false, vpc_show },
    { "vpc reject", "CLUSTER ARN", "permanently reject a VPC connection", NULL, 2, 2, NULL, false,
      vpc_reject },
    { "vpc remove", "ARN", "delete a VPC connection", NULL, 1, 1, NULL, false, vpc_remove },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
