/* klamm cluster reboot, configure, grow, scale, retype, update; klamm operation wait */
#include <stdio.h>

#include "api/cli/configurations.h"
#include "api/cli/follow.h"

static const struct cli_option follow_options[] = { FOLLOW_OPTIONS, { NULL, NULL, NULL } };

static const struct cli_option configure_options[] = {
    { "revision", "N", "revision of the configuration (default: the latest)" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static const struct cli_option grow_options[] = {
    { "volume-gib", "N",
      "new size of each broker's volume in GiB, at least 10 GiB more than the current size (required)" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static const struct cli_option throughput_options[] = {
    { "mib", "N", "storage throughput of each broker in MiB/s, at least 250" },
    { "off", NULL, "disable provisioned throughput" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static const struct cli_option scale_options[] = {
    { "brokers", "N", "new number of brokers, a multiple of the number of zones (required)" },
    { "no-rebalance", NULL, "do not move existing partitions to the new brokers" },
    { "rate-mib", "N",
      "limit copying to N MiB/s per broker (default: 512 MiB/s minus the broker's current traffic, but at "
      "least 8 MiB/s)" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static const struct cli_option update_options[] = {
    { "version", "VERSION", "Kafka version to upgrade to" },
    { "type", "TYPE", "new broker instance type, such as kafka.m7g.xlarge" },
    { "configuration", "NAME", "name or ARN of the configuration to apply (see `klamm config list`)" },
    { "revision", "N", "revision of the configuration (default: the latest)" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static const struct cli_option wait_options[] = {
    { "timeout", "SECONDS", "maximum time to wait (default: 3600)" },
    { NULL, NULL, NULL },
};

static int reboot(struct cli *c)
{
    int code = cli_resolve_cluster(c);
    json_t *ids;

    if (code)
        return code;
    ids = json_array();
    for (unsigned i = 1; i < c->args->positional_n; i++)
        json_array_append_new(ids, json_string(c->args->positional[i]));
    return follow_call(c, "PUT", "/v1/clusters/{cluster}/reboot-broker",
                       json_pack("{s:o}", "brokerIds", ids));
}

static int restart(struct cli *c)
{
    int code = cli_resolve_cluster(c);

    return code ? code : follow_call(c, "PUT", "/klamm/v1/clusters/{cluster}/restart", json_object());
}

static int configure(struct cli *c)
{
    OWNED_MEM char *configuration = NULL;
    json_auto_t *cluster = NULL;
    int64_t revision = 0;
    int code = cli_read_number(c->args, "revision", 1, 1000000, &revision);

    if (!code)
        code = cli_describe_named(c, &cluster);
    if (!code)
        code = configurations_find(c, c->args->positional[1], &configuration, revision ? NULL : &revision);
    if (code)
        return code;
    return follow_call(c, "PUT", "/v1/clusters/{cluster}/configuration",
                       json_pack("{s:s, s:{s:s, s:I}}", "currentVersion", cli_text(cluster, "currentVersion"),
                                 "configurationInfo", "arn", configuration, "revision",
                                 (json_int_t)revision));
}

/* One number out of an option, as a member of the request. `more` (may be NULL) is taken over. */
static int update_number(struct cli *c, const char *option, const char *format, const char *member,
                         json_t *more)
{
    json_auto_t *body = more ? more : json_object();
    int64_t n = 0;

    if (cli_read_number(c->args, option, 1, 1000000, &n))
        return CLI_USAGE;
    if (!n)
        return cli_fail(CLI_USAGE, "--%s is required", option);
    json_object_set_new(body, member, json_integer(n));
    return follow_update(c, "PUT", format, json_incref(body));
}

static int grow(struct cli *c)
{
    return update_number(c, "volume-gib", "/v1/clusters/{cluster}/storage", "volumeSizeGB", NULL);
}

static int set_throughput(struct cli *c)
{
    bool off = args_get(c->args, "off") != NULL;
    int64_t mib = 0;

    if (cli_read_number(c->args, "mib", 1, 1000000, &mib))
        return CLI_USAGE;
    if (off == (mib != 0))
        return cli_fail(CLI_USAGE, "specify either --mib or --off");
    return follow_update(c, "PUT", "/v1/clusters/{cluster}/storage",
                         json_pack("{s:{s:b, s:o*}}", "provisionedThroughput", "enabled", !off,
                                   "volumeThroughput", off ? NULL : json_integer(mib)));
}

static int enable_tiering(struct cli *c)
{
    return follow_update(c, "PUT", "/v1/clusters/{cluster}/storage",
                         json_pack("{s:s}", "storageMode", "TIERED"));
}

static int set_rebalancing(struct cli *c)
{
    const char *status = c->args->positional[1];

    if (strcmp(status, "ACTIVE") != 0 && strcmp(status, "PAUSED") != 0)
        return cli_fail(CLI_USAGE, "STATUS: '%s' must be ACTIVE or PAUSED", status);
    return follow_update(c, "PUT", "/v1/clusters/{cluster}/rebalancing",
                         json_pack("{s:{s:s}}", "rebalancing", "status", status));
}

static int scale(struct cli *c)
{
    json_t *more;
    int64_t rate = 0;

    if (cli_read_number(c->args, "rate-mib", 1, 1 << 20, &rate))
        return CLI_USAGE;
    more = json_object();
    if (args_get(c->args, "no-rebalance"))
        json_object_set_new(more, "klammRebalance", json_false());
    if (rate)
        json_object_set_new(more, "klammRateMiB", json_integer(rate));
    return update_number(c, "brokers", "/v1/clusters/{cluster}/nodes/count", "targetNumberOfBrokerNodes",
                         more);
}

int cli_update_text(struct cli *c, const char *path, const char *member)
{
    json_t *body = json_pack("{s:s}", member, c->args->positional[1]);

    return body ? follow_update(c, "PUT", path, body) : cli_fail(CLI_USAGE,
                                                                 "the arguments are not valid UTF-8");
}

static int retype(struct cli *c)
{
    return cli_update_text(c, "/v1/clusters/{cluster}/nodes/type", "targetInstanceType");
}

static int update(struct cli *c)
{
    json_auto_t *body = json_pack("{s:s*, s:s*}", "targetKafkaVersion", args_get(c->args, "version"),
                                  "targetInstanceType", args_get(c->args, "type"));
    int code =
        body ? configurations_add_info(c, body) : cli_fail(CLI_USAGE, "the arguments are not valid UTF-8");

    if (!code && !json_object_size(body))
        code = cli_fail(CLI_USAGE, "specify at least one of --version, --type and --configuration");
    return code ? code : follow_update(c, "PATCH", "/klamm/v1/clusters/{cluster}", json_incref(body));
}

static int wait_for(struct cli *c)
{
    return follow(c, c->args->positional[0]);
}

static int describe(struct cli *c)
{
    return follow_describe(c, c->args->positional[0]);
}

static int cancel_operation(struct cli *c)
{
    return cli_show_member(c, "DELETE", "/klamm/v1/operations/{1}", NULL, "clusterOperationArn");
}

const struct cli_command cli_update_commands[] = {
    { "cluster reboot", "CLUSTER BROKER...", "restart the specified brokers, one at a time",
      "BROKER is a broker ID. Each broker hands over its partition leadership, restarts, and catches up "
      "before the next one stops. A broker is not stopped while any of its partitions has an out-of-sync "
      "replica.",
      2, ARGS_MAX, follow_options, false, reboot },
    { "cluster restart", "CLUSTER", "restart all brokers and controllers, one at a time",
      "Each process restarts with the klamm version installed on its node, so run this command to complete a "
      "klamm upgrade. It uses the same safety checks as `klamm cluster reboot`.",
      1, 1, follow_options, false, restart },
    { "cluster configure", "CLUSTER CONFIGURATION", "apply a configuration with a rolling restart",
      "CONFIGURATION is a name or an ARN. If a broker fails to start with the new configuration, the "
      "restarted brokers are rolled back and the operation fails.",
      2, 2, configure_options, false, configure },
    { "cluster grow", "CLUSTER", "enlarge every broker's volume without a restart", NULL, 1, 1, grow_options,
      false, grow },
    { "cluster throughput", "CLUSTER", "set or disable provisioned storage throughput",
      "The instance type must be kafka.m5.4xlarge, kafka.m7g.2xlarge or larger, and the brokers' nodes must "
      "have enough free storage throughput (see `klamm node list`).",
      1, 1, throughput_options, false, set_throughput },
    { "cluster tier", "CLUSTER", "enable tiered storage",
      "Sets the storage mode to TIERED with a rolling restart. Topics with remote.storage.enable=true then "
      "keep their older records in the object store that klammd.yaml names. The mode cannot be set back to "
      "LOCAL.",
      1, 1, follow_options, false, enable_tiering },
    { "cluster balancing", "CLUSTER STATUS", "pause or resume automatic rebalancing of Express brokers",
      "Calls UpdateRebalancing. STATUS is ACTIVE or PAUSED. While rebalancing is paused, existing partitions "
      "are not moved to added brokers.",
      2, 2, follow_options, false, set_rebalancing },
    { "cluster scale", "CLUSTER", "add or remove brokers",
      "You can add one or more brokers per zone, or remove one broker per zone. Existing partitions are "
      "rebalanced onto new brokers. Brokers are drained before they are removed; if draining is impossible, "
      "the operation fails and no broker is removed.",
      1, 1, scale_options, false, scale },
    { "cluster retype", "CLUSTER TYPE", "change the instance type with a rolling restart", NULL, 2, 2,
      follow_options, false, retype },
    { "cluster update", "CLUSTER", "change Kafka version, instance type and configuration",
      "All changes are applied in one rolling restart, so each broker restarts once. If a broker fails to "
      "start, all brokers are rolled back.",
      1, 1, update_options, false, update },
    { "operation describe", "OPERATION-ARN", "show an operation and its steps", NULL, 1, 1, NULL, false,
      describe },
    { "operation cancel", "OPERATION-ARN", "cancel a running operation and roll it back",
      "When the rollback is complete, the operation fails with the error code Cancelled. Use `klamm "
      "operation wait` to wait for the rollback. Volumes that have grown keep their size, and partitions "
      "that have moved are not moved back.",
      1, 1, NULL, false, cancel_operation },
    { "operation wait", "OPERATION-ARN", "wait for an operation to finish", NULL, 1, 1, wait_options, false,
      wait_for },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
