/* klamm storage; klamm cluster autoscale */
#include <stdio.h>
#include <string.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"

#define POLICY "klamm-storage"

enum { VOLUME_GIB_MAX = 16384 };

static const struct cli_option autoscale_options[] = {
    { "target", "PERCENT",
      "grow the volumes when any broker's usage exceeds this percentage, 10 to 80 (default: 60)" },
    { "max-gib", "N", "maximum volume size in GiB (required unless --off is used)" },
    { "off", NULL, "disable storage autoscaling" },
    { NULL, NULL, NULL },
};

static int call(struct cli *c, const char *operation, json_t *body, json_t **ret)
{
    struct rest_refusal refusal;
    bool dry = c->dry && strncmp(operation, "Describe", 8) != 0;
    json_t *plan = NULL;
    err_t e = rest_client_scaling(c->client, operation, body, dry ? &plan : ret, &refusal);

    json_decref(body);
    if (!e && dry)
        return cli_planned(c, plan);
    if (!e)
        return CLI_OK;
    return cli_fail(cli_exit_of(e), "%s (%s)", refusal.why.text,
                    *refusal.type ? refusal.type : "no response");
}

static json_t *resource(const char *arn)
{
    return json_pack("{s:s, s:s, s:s}", "ServiceNamespace", "kafka", "ResourceId", arn,
                     "ScalableDimension", "kafka:broker-storage:VolumeSize");
}

static json_t *target_of(const char *arn, int64_t max)
{
    json_t *o = resource(arn);

    json_object_set_new(o, "MinCapacity", json_integer(1));
    json_object_set_new(o, "MaxCapacity", json_integer(max));
    return o;
}

static json_t *policy_of(const char *arn, const char *name, int64_t percent)
{
    json_t *o = resource(arn);

    json_object_set_new(o, "PolicyName", json_string(name));
    json_object_set_new(o, "PolicyType", json_string("TargetTrackingScaling"));
    json_object_set_new(o, "TargetTrackingScalingPolicyConfiguration",
                        json_pack("{s:f, s:b, s:{s:s}}", "TargetValue", (double)percent,
                                  "DisableScaleIn", true, "PredefinedMetricSpecification",
                                  "PredefinedMetricType", "KafkaBrokerStorageUtilization"));
    return o;
}

/* There may be a policy of another name, made by Terraform: it is changed, there can be no second.
 */
static int policy_name(struct cli *c, const char *arn, char **ret)
{
    json_auto_t *answer = NULL;
    int code = call(c, "DescribeScalingPolicies", resource(arn), &answer);
    const char *name =
        cli_text(json_array_get(json_object_get(answer, "ScalingPolicies"), 0), "PolicyName");

    if (!code)
        *ret = mem_strdup(*name ? name : POLICY);
    return code;
}

static int turn_off(struct cli *c, const char *arn)
{
    json_auto_t *answer = NULL;
    int code = call(c, "DeregisterScalableTarget", resource(arn), &answer);

    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("storage autoscaling is disabled for %s\n", c->args->positional[0]);
    return code;
}

static int turn_on(struct cli *c, const char *arn, int64_t percent, int64_t max)
{
    OWNED_MEM char *name = NULL;
    json_auto_t *answer = NULL;
    int code = policy_name(c, arn, &name);

    if (!code && c->dry)
        cli_fail(CLI_OK, "this command makes two API calls; the dry run covers only the first, because the "
                         "second depends on it");
    if (!code)
        code = call(c, "RegisterScalableTarget", target_of(arn, max), NULL);
    if (!code)
        code = call(c, "PutScalingPolicy", policy_of(arn, name, percent), &answer);
    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("storage autoscaling is enabled for %s: volumes grow when usage exceeds %lld %%, up to %lld "
               "GiB\n",
               c->args->positional[0], (long long)percent, (long long)max);
    return code;
}

static int autoscale(struct cli *c)
{
    bool off = args_get(c->args, "off") != NULL;
    OWNED_MEM char *arn = NULL;
    int64_t percent = 60, max = 0;
    int code;

    if (cli_read_number(c->args, "target", 10, 80, &percent) ||
        cli_read_number(c->args, "max-gib", 1, VOLUME_GIB_MAX, &max))
        return CLI_USAGE;
    if (!off && !max)
        return cli_fail(CLI_USAGE,
                        "--max-gib is required: specify the maximum volume size in GiB");
    code = cli_cluster_arn(c, c->args->positional[0], &arn);
    if (code)
        return code;
    return off ? turn_off(c, arn) : turn_on(c, arn, percent, max);
}

/* --- klamm storage --- */

/* "1.25 of 100 GiB" and such, in members of their own. */
static void add_texts(json_t *broker)
{
    const json_t *used = json_object_get(broker, "usedBytes"),
                 *total = json_object_get(broker, "totalBytes");
    const json_t *days = json_object_get(broker, "daysToFull");
    double gib = 1 << 30;
    OWNED_MEM char *text =
        total ? mem_printf("%.2f", json_number_value(used) / gib) : mem_strdup("-");
    OWNED_MEM char *of =
        total ? mem_printf("%.2f", json_number_value(total) / gib) : mem_strdup("-");
    OWNED_MEM char *percent =
        total ? mem_printf("%.1f %%", json_number_value(json_object_get(broker, "utilization")))
              : mem_strdup("-");
    OWNED_MEM char *full = days ? mem_printf("%.1f", json_number_value(days)) : mem_strdup("-");

    json_object_set_new(broker, "used", json_string(text));
    json_object_set_new(broker, "of", json_string(of));
    json_object_set_new(broker, "percent", json_string(percent));
    json_object_set_new(broker, "full", json_string(full));
}

static void print_scaling(const json_t *scaling)
{
    const char *refused = cli_text(scaling, "notGrownBecause");

    if (!scaling) {
        printf("storage autoscaling is disabled (enable it with `klamm cluster autoscale`)\n");
        return;
    }
    printf("storage autoscaling is enabled: volumes grow when usage exceeds %.4g %%, up to %s GiB (policy "
           "%s)\n",
           json_number_value(json_object_get(scaling, "targetUtilization")),
           cli_text(scaling, "maxCapacity"), cli_text(scaling, "policyName"));
    if (*refused)
        printf("the volumes cannot grow at the moment: %s\n", refused);
}

static void print_throughput(const json_t *answer)
{
    json_t *broker;
    size_t i;

    if (json_object_get(answer, "volumeThroughput"))
        printf("provisioned throughput: %s MiB/s per broker\n", cli_text(answer, "volumeThroughput"));
    json_array_foreach (json_object_get(answer, "brokers"), i, broker) {
        const json_t *limit = json_object_get(broker, "throughputLimit");

        if (limit)
            printf("  limit of broker %s: %s%s%s\n", cli_text(broker, "brokerId"), cli_text(limit, "state"),
                   *cli_text(limit, "reason") ? ", because " : "", cli_text(limit, "reason"));
    }
}

static void print_remote(const json_t *bytes)
{
    if (json_is_integer(bytes))
        printf("object store: %.2f GiB of records (%lld bytes), some of which are also on the volumes\n",
               json_number_value(bytes) / (1 << 30), (long long)json_integer_value(bytes));
    else if (bytes)
        printf("object store: unknown, because not every partition's leader has reported\n");
}

/* False also if the caller may not describe the cluster. */
static bool has_express_brokers(struct cli *c, const char *arn)
{
    json_auto_t *answer = cli_try_get(c, "/api/v2/clusters/%s", arn);

    return cli_is_express(cli_text(answer, "clusterInfo.provisioned.brokerNodeGroupInfo.instanceType"));
}

static void print_storage(const json_t *answer, bool is_express)
{
    static const struct table_column columns[] = {
        { "BROKER", "brokerId" }, { "NODE", "node" },    { "USED GIB", "used" },
        { "SIZE GIB", "of" },       { "USED", "percent" }, { "DAYS TO FULL", "full" },
        { NULL, NULL },
    };
    json_t *brokers = json_object_get(answer, "brokers"), *broker;
    size_t i;

    json_array_foreach(brokers, i, broker) add_texts(broker);
    print_table(columns, brokers);
    print_remote(json_object_get(answer, "remoteBytes"));
    if (is_express)
        printf("Express brokers keep their records in the object store and use these volumes as a cache\n");
    else
        print_scaling(json_object_get(answer, "autoScaling"));
    print_throughput(answer);
}

static int storage(struct cli *c)
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, "GET", "/klamm/v1/clusters/{cluster}/storage", NULL, &answer);

    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        print_storage(answer, has_express_brokers(c, c->cluster_arn));
    return code;
}

const struct cli_command cli_storage_commands[] = {
    { "storage", "CLUSTER", "show volume usage and the estimated days until full", NULL, 1, 1, NULL, false,
      storage },
    { "cluster autoscale", "CLUSTER", "enable or disable storage autoscaling",
      "When any broker's volume usage exceeds --target, all volumes grow by 10 GiB or 10%, whichever is "
      "larger. They grow further if that is needed to bring usage back down to the target. Volumes never "
      "shrink. Unlike on MSK, there is no six-hour cooldown.",
      1, 1, autoscale_options, false, autoscale },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
