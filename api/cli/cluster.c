/* klamm cluster create, list, describe, delete */
#include <stdio.h>

#include "api/cli/configurations.h"
#include "api/cli/encrypt.h"
#include "api/cli/follow.h"
#include "api/cli/health.h"
#include "api/cli/log_delivery.h"
#include "api/cli/print.h"
#include "api/cli/security_group.h"
#include "api/rest/exposure.h"

enum { SUBNETS_MAX = 3 }; /* of a cluster, as MSK has it */

static const struct cli_option create_options[] = {
    { "subnets", "IDS", "two or three comma-separated subnet IDs in different zones (default: one subnet "
                        "from each of the first three zones)" },
    { "brokers", "N", "number of brokers, a multiple of the number of subnets (default: one per subnet)" },
    { "instance-type", "TYPE", "broker instance type from `klamm types` (default: kafka.m7g.large)" },
    { "volume-gib", "N", "size of each broker's volume in GiB; not for Express brokers (default: 10)" },
    { "throughput-mib", "N", "provisioned storage throughput of each broker in MiB/s (default: none)" },
    { "storage-mode", "MODE", "LOCAL, or TIERED to let topics use the object store (default: LOCAL)" },
    { "rebalancing", "STATUS",
      "automatic rebalancing of Express brokers: ACTIVE or PAUSED (default: ACTIVE)" },
    { "kafka-version", "VERSION", "Kafka version (default: the latest in `klamm versions`)" },
    { "configuration", "NAME", "name or ARN of the configuration to apply (see `klamm config list`)" },
    { "revision", "N", "revision of the configuration (default: the latest)" },
    { "client-broker", "MODE",
      "encryption between clients and brokers: TLS, TLS_PLAINTEXT or PLAINTEXT "
      "(default: TLS, unless klammd.yaml sets default_client_broker)" },
    { "kms-key", "KEY",
      "ID, ARN or alias of the KMS key for encryption at rest (default: alias/aws/kafka, if klammd.yaml "
      "enables encryption_at_rest)" },
    LOG_DELIVERY_OPTIONS,
    { "tag", "KEY=VALUE", "add a tag; can be repeated" },
    { "request", "FILE",
      "read the CreateClusterV2 request from a JSON file instead of using the options above" },
    FOLLOW_OPTIONS,
    FOLLOW_WAIT_OPTION,
    { NULL, NULL, NULL },
};

static const struct cli_option delete_options[] = {
    { "current-version", "V", "delete the cluster only if its currentVersion is V" },
    FOLLOW_OPTIONS,
    FOLLOW_WAIT_OPTION,
    { NULL, NULL, NULL },
};

static const struct cli_option list_options[] = {
    { "prefix", "TEXT", "only clusters whose name starts with TEXT" },
    { NULL, NULL, NULL },
};

json_t *cli_split_list(const char *text)
{
    json_t *list = json_array();

    for (;;) {
        size_t n = strcspn(text, ",");

        if (n)
            json_array_append_new(list, json_stringn(text, n));
        if (!text[n])
            return list;
        text += n + 1;
    }
}

/* Newest as the service orders them: the last that is ACTIVE. */
static int newest_version(struct cli *c, char **ret)
{
    json_t *versions, *v;
    size_t i;
    int code = cli_call_pages(c, "/v1/kafka-versions", "kafkaVersions", &versions);

    if (code)
        return code;
    *ret = NULL;
    json_array_foreach (versions, i, v)
        if (strcmp(cli_text(v, "status"), "ACTIVE") == 0) {
            mem_free(*ret);
            *ret = mem_strdup(cli_text(v, "version"));
        }
    json_decref(versions);
    return *ret ? CLI_OK : cli_fail(CLI_REFUSED,
                                    "klammd reports no active Kafka version; see `klamm versions`");
}

int cli_parse_tags(struct cli *c, json_t **ret)
{
    const char *tag;

    *ret = json_object();
    for (unsigned i = 0; (tag = args_nth(c->args, "tag", i)); i++) {
        const char *equals = strchr(tag, '=');

        if (!equals || equals == tag) {
            json_decref(*ret);
            *ret = NULL;
            return cli_fail(CLI_USAGE, "--tag: '%s' must be KEY=VALUE", tag);
        }
        json_object_setn_new(*ret, tag, (size_t)(equals - tag), json_string(equals + 1));
    }
    return CLI_OK;
}

/* Of --subnets, or the first subnet of each zone there is, as many as a cluster may have. */
static int subnets_of(struct cli *c, json_t **ret)
{
    const char *subnets = args_get(c->args, "subnets");
    json_auto_t *all = NULL, *zones = NULL;
    json_t *subnet;
    size_t i;
    int code;

    if (subnets) {
        *ret = cli_split_list(subnets);
        return CLI_OK;
    }
    code = cli_call_pages(c, "/klamm/v1/subnets", "subnets", &all);
    if (code)
        return code;
    *ret = json_array();
    zones = json_object();
    json_array_foreach (all, i, subnet) {
        const char *zone = cli_text(subnet, "availabilityZone");

        if (json_object_get(zones, zone) || json_array_size(*ret) == SUBNETS_MAX)
            continue;
        json_object_set_new(zones, zone, json_true());
        json_array_append(*ret, json_object_get(subnet, "subnetId"));
    }
    return CLI_OK;
}

/* `provisioned` gets what options may leave out. */
static int add_options(struct cli *c, json_t *provisioned)
{
    const char *client_broker = args_get(c->args, "client-broker"), *key = args_get(c->args, "kms-key");
    const json_t *group = json_object_get(provisioned, "brokerNodeGroupInfo");
    int64_t throughput = 0;

    if (client_broker || key)
        json_object_set_new(
            provisioned, "encryptionInfo",
            json_pack("{s:o*, s:o*}", "encryptionInTransit",
                      client_broker ? json_pack("{s:s}", "clientBroker", client_broker) : NULL,
                      "encryptionAtRest", key ? json_pack("{s:s}", "dataVolumeKMSKeyId", key) : NULL));
    if (cli_read_number(c->args, "throughput-mib", 1, 1000000, &throughput))
        return CLI_USAGE;
    if (throughput)
        json_object_set_new(
            json_object_get(json_object_get(group, "storageInfo"), "ebsStorageInfo"), "provisionedThroughput",
            json_pack("{s:b, s:I}", "enabled", true, "volumeThroughput", (json_int_t)throughput));
    return configurations_add_info(c, provisioned);
}

static int add_storage_options(struct cli *c, json_t *provisioned)
{
    const char *mode = args_get(c->args, "storage-mode"), *status = args_get(c->args, "rebalancing");
    json_t *group = json_object_get(provisioned, "brokerNodeGroupInfo");

    if ((mode && json_object_set_new(provisioned, "storageMode", json_string(mode))) ||
        (status && json_object_set_new(provisioned, "rebalancing", json_pack("{s:s}", "status", status))))
        return cli_fail(CLI_USAGE, "the arguments are not valid UTF-8");
    if (!cli_is_express(cli_text(group, "instanceType")))
        return CLI_OK;
    if (args_get(c->args, "volume-gib") || args_get(c->args, "throughput-mib"))
        return cli_fail(CLI_USAGE, "--volume-gib and --throughput-mib do not apply to Express brokers");
    json_object_del(group, "storageInfo");
    return CLI_OK;
}

/* What every request has; the lists are taken over. */
static json_t *pack(struct cli *c, const char *version, int64_t brokers, int64_t gib, json_t *subnets,
                    json_t *tags)
{
    const char *type = args_get(c->args, "instance-type");

    return json_pack("{s:s, s:o, s:{s:s, s:I, s:{s:s, s:o, s:{s:{s:I}}}}}", "clusterName",
                     c->args->positional[0], "tags", tags, "provisioned", "kafkaVersion", version,
                     "numberOfBrokerNodes", (json_int_t)brokers, "brokerNodeGroupInfo", "instanceType",
                     type ? type : "kafka.m7g.large", "clientSubnets", subnets, "storageInfo",
                     "ebsStorageInfo", "volumeSize", (json_int_t)gib);
}

/* The request out of the options. */
static int request_of(struct cli *c, json_t **ret)
{
    const char *version = args_get(c->args, "kafka-version");
    OWNED_MEM char *newest = NULL;
    json_t *subnets = NULL, *tags = NULL, *provisioned;
    int64_t brokers, gib = 10;
    int code = subnets_of(c, &subnets);

    brokers = (int64_t)json_array_size(subnets);
    if (!code && (cli_read_number(c->args, "brokers", 1, 1000, &brokers) ||
                  cli_read_number(c->args, "volume-gib", 1, 16384, &gib)))
        code = CLI_USAGE;
    if (!code)
        code = cli_parse_tags(c, &tags);
    if (!code && !version)
        code = newest_version(c, &newest);
    if (code) {
        json_decref(subnets);
        return code;
    }
    *ret = pack(c, version ? version : newest, brokers, gib, subnets, tags);
    if (!*ret)
        return cli_fail(CLI_USAGE, "the arguments are not valid UTF-8");
    provisioned = json_object_get(*ret, "provisioned");
    code = add_storage_options(c, provisioned);
    if (!code)
        code = log_delivery_add(c, provisioned);
    return code ? code : add_options(c, provisioned);
}

static int request_from(const char *path, const char *name, json_t **ret)
{
    json_error_t error;

    *ret = json_load_file(path, 0, &error);
    if (!*ret)
        return cli_fail(CLI_USAGE, "--request: %s: line %d: %s", path, error.line, error.text);
    json_object_set_new(*ret, "clusterName", json_string(name));
    return CLI_OK;
}

/* The cluster as it is now, which it was created to be. */
static int created(struct cli *c, const char *arn)
{
    json_auto_t *info = NULL;
    int code = follow_cluster(c, arn);

    if (code == CLI_NOT_FOUND)
        return cli_fail(code, "the cluster was deleted while it was being created");
    if (!code)
        code = cli_describe(c, arn, &info);
    if (code)
        return code;
    if (c->json)
        cli_print_json(info);
    else
        printf("%s\n", arn);
    return CLI_OK;
}

/* klammd fills in the defaults, so this reads the cluster back. A caller who may create clusters but not
 * describe them gets no warning, and no error either. */
static void warn_if_open(struct cli *c, const char *arn)
{
    json_auto_t *answer = cli_try_get(c, "/api/v2/clusters/%s", arn);
    const json_t *spec = cli_at(answer, "clusterInfo.provisioned");
    const char *name = c->args->positional[0];
    OWNED_MEM char *remedy = NULL;

    if (spec && exposure_problem(spec)) {
        remedy = exposure_remedy(spec, name);
        fprintf(stderr, "klamm: warning: cluster %s %s. %s\n", name, exposure_problem(spec), remedy);
    }
}

static int create(struct cli *c)
{
    const char *file = args_get(c->args, "request");
    json_auto_t *request = NULL, *answer = NULL;
    int code = follow_check(c);

    if (!code)
        code = file ? request_from(file, c->args->positional[0], &request) : request_of(c, &request);
    if (!code)
        code = cli_call(c, "POST", "/api/v2/clusters", request, &answer);
    if (code)
        return code;
    warn_if_open(c, cli_text(answer, "clusterArn"));
    security_group_warn_if_closed(c, cli_text(answer, "clusterArn"));
    if (!args_get(c->args, "no-wait"))
        code = created(c, cli_text(answer, "clusterArn"));
    else if (c->json)
        cli_print_json(answer);
    else
        printf("%s\n", cli_text(answer, "clusterArn"));
    return code;
}

static int list(struct cli *c)
{
    static const struct table_column columns[] = {
        { "NAME", "clusterName" },
        { "STATE", "state" },
        { "BROKERS", "provisioned.numberOfBrokerNodes" },
        { "TYPE", "provisioned.brokerNodeGroupInfo.instanceType" },
        { "KAFKA", "provisioned.currentBrokerSoftwareInfo.kafkaVersion" },
        { "CREATED", "creationTime" },
        { NULL, NULL },
    };
    OWNED_MEM char *target = rest_query("/api/v2/clusters", "clusterNameFilter", args_get(c->args, "prefix"));

    return cli_list(c, target, "clusterInfoList", columns);
}

/* Serverless clusters always require IAM authentication over TLS. */
static json_t *access_text(const json_t *info)
{
    const json_t *spec = json_object_get(info, "provisioned");
    const char *problem = spec ? exposure_problem(spec) : NULL;

    return problem ? json_sprintf("OPEN: %s", problem) : json_string("requires authentication and TLS");
}

static int describe(struct cli *c)
{
    static const struct table_column fields[] = {
        { "name", "clusterName" },
        { "arn", "clusterArn" },
        { "state", "state" },
        { "state code", "stateInfo.code" },
        { "state message", "stateInfo.message" },
        { "health", "health" },
        { "version", "currentVersion" },
        { "created", "creationTime" },
        { "kafka", "provisioned.currentBrokerSoftwareInfo.kafkaVersion" },
        { "brokers", "provisioned.numberOfBrokerNodes" },
        { "minimum brokers", "klammAutoscaling.minBrokers" },
        { "maximum brokers", "klammAutoscaling.maxBrokers" },
        { "instance type", "provisioned.brokerNodeGroupInfo.instanceType" },
        { "volume GiB", "provisioned.brokerNodeGroupInfo.storageInfo.ebsStorageInfo.volumeSize" },
        { "storage mode", "provisioned.storageMode" },
        { "rebalancing", "provisioned.rebalancing.status" },
        { "broker logs", "brokerLogs" },
        { "client to broker", "provisioned.encryptionInfo.encryptionInTransit.clientBroker" },
        { "client access", "access" },
        { "encryption at rest", "atRest" },
        { "KMS key", "provisioned.encryptionInfo.encryptionAtRest.dataVolumeKMSKeyId" },
        { "security groups", "firewall" },
        { "active operation", "activeOperationArn" },
        { NULL, NULL },
    };
    json_auto_t *info = NULL;
    int code = cli_describe_named(c, &info);
    const char *arn = c->cluster_arn;

    if (code)
        return code;
    if (c->json) {
        json_object_set_new(info, "klammEncryptionAtRest", encrypt_get_state(c, arn));
        cli_print_json(info);
    } else {
        json_object_set_new(info, "access", access_text(info));
        json_object_set_new(info, "health", cli_health_text(c, arn));
        json_object_set_new(info, "atRest", encrypt_summarize(c, arn));
        json_object_set_new(info, "firewall", security_group_summarize(c, arn));
        json_object_set_new(info, "brokerLogs", log_delivery_summarize(info));
        print_fields(fields, info);
    }
    return CLI_OK;
}

/* `answer` tells its state, which is another one once it is gone. */
static int deleted(struct cli *c, const char *arn, json_t *answer)
{
    int code = args_get(c->args, "no-wait") ? CLI_OK : follow_cluster(c, arn);

    if (code && code != CLI_NOT_FOUND)
        return code;
    if (!args_get(c->args, "no-wait"))
        json_object_set_new(answer, "state", json_string("DELETED"));
    if (c->json)
        cli_print_json(answer);
    else
        printf("%s %s\n", arn, cli_text(answer, "state"));
    return CLI_OK;
}

static int delete (struct cli *c)
{
    const char *version = args_get(c->args, "current-version");
    OWNED_MEM char *target = rest_query("/v1/clusters/{cluster}", "currentVersion", version);
    json_auto_t *answer = NULL;
    int code = follow_check(c);

    if (!code)
        code = cli_call(c, "DELETE", target, NULL, &answer);
    return code ? code : deleted(c, c->cluster_arn, answer);
}

const struct cli_command cli_cluster_commands[] = {
    { "cluster create", "NAME", "create a cluster",
      "Calls CreateClusterV2, waits until the cluster is ACTIVE, and prints its ARN. If creation fails, the "
      "command prints the reason, and the cluster stays in the FAILED state until you delete it.",
      1, 1, create_options, false, create },
    { "cluster list", "", "list clusters", NULL, 0, 0, list_options, false, list },
    { "cluster describe", "CLUSTER", "show a cluster's state and settings",
      NULL, 1, 1, NULL, false, describe },
    { "cluster encrypt", "CLUSTER", "encrypt a cluster's volumes",
      "Copies each unencrypted volume to an encrypted one and restarts its broker or controller, one at a "
      "time. Each node needs free space for a second copy of one volume's data. Encryption cannot be turned "
      "off again.",
      1, 1, encrypt_options, false, encrypt_run },
    { "cluster delete", "CLUSTER", "delete a cluster and its data", NULL, 1, 1, delete_options,
      false, delete },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
