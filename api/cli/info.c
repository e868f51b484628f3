/* klamm bootstrap, nodes, operations, versions, types */
#include <stdio.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"
#include "api/rest/kafka_version.h"

static const struct cli_option bootstrap_options[] = {
    { "kind", "KIND",
      "print only the bootstrap string of one listener: plaintext, tls, scram, iam, vpc-tls, vpc-scram, "
      "vpc-iam, public-tls, public-scram or public-iam" },
    { NULL, NULL, NULL },
};

/* What MSK calls the kinds of bootstrap string. */
static const struct {
    const char *kind, *member;
} bootstrap_kinds[] = {
    { "plaintext", "bootstrapBrokerString" },
    { "tls", "bootstrapBrokerStringTls" },
    { "scram", "bootstrapBrokerStringSaslScram" },
    { "iam", "bootstrapBrokerStringSaslIam" },
    { "vpc-tls", "bootstrapBrokerStringVpcConnectivityTls" },
    { "vpc-scram", "bootstrapBrokerStringVpcConnectivitySaslScram" },
    { "vpc-iam", "bootstrapBrokerStringVpcConnectivitySaslIam" },
    { "public-tls", "bootstrapBrokerStringPublicTls" },
    { "public-scram", "bootstrapBrokerStringPublicSaslScram" },
    { "public-iam", "bootstrapBrokerStringPublicSaslIam" },
};

static int print_kind(const json_t *answer, const char *kind)
{
    for (unsigned i = 0; i < ARRAY_LEN(bootstrap_kinds); i++) {
        if (strcmp(kind, bootstrap_kinds[i].kind) != 0)
            continue;
        if (!*cli_text(answer, bootstrap_kinds[i].member))
            return cli_fail(CLI_NOT_FOUND, "the cluster has no %s listener", kind);
        printf("%s\n", cli_text(answer, bootstrap_kinds[i].member));
        return CLI_OK;
    }
    return cli_fail(
        CLI_USAGE,
        "--kind: '%s' must be plaintext, tls, scram, iam, vpc-tls, vpc-scram, vpc-iam, public-tls, "
        "public-scram or public-iam",
        kind);
}

void cli_print_bootstrap(const json_t *answer)
{
    for (unsigned i = 0; i < ARRAY_LEN(bootstrap_kinds); i++)
        if (*cli_text(answer, bootstrap_kinds[i].member))
            printf("%-9s  %s\n", bootstrap_kinds[i].kind, cli_text(answer, bootstrap_kinds[i].member));
}

static int bootstrap(struct cli *c)
{
    const char *kind = args_get(c->args, "kind"), *target = "/v1/clusters/{cluster}/bootstrap-brokers";
    json_auto_t *answer = NULL;
    int code;

    if (!kind)
        return cli_show(c, "GET", target, NULL, cli_print_bootstrap);
    code = cli_call(c, "GET", target, NULL, &answer);
    return code ? code : print_kind(answer, kind);
}

/* MSK has a type for brokers alone, and controllers' ids stand in their ARNs. */
static void add_row(json_t *node)
{
    const char *arn = strrchr(cli_text(node, "nodeARN"), '-');
    const json_t *controller = json_object_get(node, "controllerNodeInfo");
    const json_t *endpoint = json_array_get(json_object_get(controller, "endpoints"), 0);

    json_object_set_new(
        node, "id",
        json_string(controller && arn ? arn + 1 : cli_text(node, "brokerNodeInfo.brokerId")));
    json_object_set_new(node, "type",
                        json_string(controller ? "CONTROLLER" : cli_text(node, "nodeType")));
    json_object_set_new(node, "address",
                        json_string(controller
                                        ? json_string_value(endpoint)
                                        : cli_text(node, "brokerNodeInfo.clientVpcIpAddress")));
}

static int nodes(struct cli *c)
{
    static const struct table_column columns[] = {
        { "ID", "id" },
        { "TYPE", "type" },
        { "ADDRESS", "address" },
        { "SUBNET", "brokerNodeInfo.clientSubnet" },
        { "INSTANCE", "instanceType" },
        { "ADDED", "addedToClusterTime" },
        { NULL, NULL },
    };

    return cli_list_with(c, "/v1/clusters/{cluster}/nodes", "nodeInfoList", columns, add_row);
}

static int operations(struct cli *c)
{
    static const struct table_column columns[] = {
        { "OPERATION", "operationType" },
        { "STATE", "operationState" },
        { "CREATED", "creationTime" },
        { "ENDED", "endTime" },
        { "ERROR", "errorInfo.errorString" },
        { "ARN", "operationArn" },
        { NULL, NULL },
    };

    return cli_list(c, "/v1/clusters/{cluster}/operations", "clusterOperationInfoList", columns);
}

static void print_pair(const json_t *pair)
{
    const json_t *targets = json_object_get(pair, "targetVersions"), *to;
    size_t i;

    json_array_foreach ((json_t *)(uintptr_t)targets, i, to)
        printf("%s -> %s\n", cli_text(pair, "sourceVersion"), json_string_value(to));
    if (!json_array_size(targets))
        printf("%s is the latest version\n", cli_text(pair, "sourceVersion"));
}

/* GetCompatibleKafkaVersions: from what the cluster has to what it can get. */
static int versions_for(struct cli *c, const char *cluster)
{
    OWNED_MEM char *arn = NULL;
    OWNED_MEM char *target = NULL;
    json_t *answer = NULL, *pair;
    size_t i;
    int code = cli_cluster_arn(c, cluster, &arn);

    if (code)
        return code;
    target = rest_path("/v1/compatible-kafka-versions?clusterArn=%s", arn);
    code = cli_call(c, "GET", target, NULL, &answer);
    if (!code && c->json)
        cli_print_json(json_object_get(answer, "compatibleKafkaVersions"));
    else
        json_array_foreach (json_object_get(answer, "compatibleKafkaVersions"), i, pair)
            print_pair(pair);
    json_decref(answer);
    return code;
}

static const struct cli_option versions_options[] = {
    { "for", "CLUSTER", "only versions that this cluster can be upgraded to" },
    { NULL, NULL, NULL },
};

/* A name that this program does not know, from a newer klammd, gets no description. */
static void describe_version(json_t *row)
{
    const char *name = cli_text(row, "version"), *release = kafka_version_release(name);

    if (kafka_version_is_legacy(name))
        json_object_set_new(row, "note", json_string(KAFKA_VERSION_LEGACY_LIMITS));
    if (release)
        json_object_set_new(row, "release", json_string(release));
}

static int versions(struct cli *c)
{
    static const struct table_column columns[] = {
        { "VERSION", "version" }, { "STATUS", "status" }, { "FEATURE LEVEL", "release" },
        { "NOTE", "note" },       { NULL, NULL },
    };

    if (args_get(c->args, "for"))
        return versions_for(c, args_get(c->args, "for"));
    return cli_list_with(c, "/v1/kafka-versions", "kafkaVersions", columns, describe_version);
}

static int types(struct cli *c)
{
    static const struct table_column columns[] = {
        { "TYPE", "instanceType" },       { "VCPUS", "vcpus" },
        { "MEMORY GIB", "memoryGiB" },    { "NETWORK MBPS", "networkMbps" },
        { "PARTITIONS", "partitionsMax" }, { "CACHE GIB", "cacheGiB" },
        { NULL, NULL },
    };

    return cli_list(c, "/klamm/v1/instance-types", "instanceTypes", columns);
}

const struct cli_command cli_info_commands[] = {
    { "bootstrap", "CLUSTER", "show a cluster's bootstrap broker addresses",
      NULL, 1, 1, bootstrap_options, false,
      bootstrap },
    { "nodes", "CLUSTER", "list a cluster's brokers and controllers", NULL, 1, 1, NULL, false,
      nodes },
    { "operations", "CLUSTER", "list a cluster's current and past operations", NULL, 1, 1, NULL, false,
      operations },
    { "versions", "", "list the supported Kafka versions", NULL, 0, 0, versions_options, false,
      versions },
    { "types", "", "list the broker instance types",
      "Express types (express.*) keep their records in the object store and have no volume size to choose. "
      "CACHE GIB is the disk space that each such broker uses. With -o json, they also show their throughput "
      "limits.",
      0, 0, NULL, false, types },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
