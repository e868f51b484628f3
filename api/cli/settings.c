/* klamm cluster upgrade, cluster monitor; klamm policy show, put, delete */
#include <stdio.h>

#include "api/cli/follow.h"
#include "api/cli/log_delivery.h"
#include "api/rest/members.h"
#include "common/fs.h"

#define POLICY "/v1/clusters/{cluster}/policy"

static const struct cli_option upgrade_options[] = { FOLLOW_OPTIONS, { NULL, NULL, NULL } };

static const struct cli_option monitor_options[] = {
    { "level", "LEVEL",
      "monitoring level: DEFAULT, PER_BROKER, PER_TOPIC_PER_BROKER or PER_TOPIC_PER_PARTITION" },
    { "jmx-exporter", "SWITCH", "on or off: Prometheus exporter for Kafka metrics" },
    { "node-exporter", "SWITCH", "on or off: Prometheus exporter for host metrics" },
    LOG_DELIVERY_OPTIONS,
    LOG_DELIVERY_STOP_OPTIONS,
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static const struct cli_option put_options[] = {
    { "file", "PATH", "JSON file that contains the policy (required)" },
    { "current-version", "V", "replace the policy only if its current version is V" },
    { NULL, NULL, NULL },
};

static int upgrade(struct cli *c)
{
    return cli_update_text(c, "/v1/clusters/{cluster}/version", "targetKafkaVersion");
}

/* --`option` on or off as openMonitoring.prometheus.`member` of `body`. */
static int add_exporter(struct cli *c, const char *option, const char *member, json_t *body)
{
    json_auto_t *given = json_object();
    int code = cli_add_switch(c, option, given, "switch");
    json_auto_t *change = json_pack("{s:{s:{s:{s:O}}}}", "openMonitoring", "prometheus", member,
                                    "enabledInBroker", cli_at(given, "switch.enabled"));

    if (change)
        json_object_update_recursive(body, change);
    return code;
}

static int monitor(struct cli *c)
{
    json_auto_t *body = json_object();
    int code = add_exporter(c, "jmx-exporter", "jmxExporter", body);

    if (!code)
        code = add_exporter(c, "node-exporter", "nodeExporter", body);
    if (!code)
        code = log_delivery_add(c, body);
    if (!code)
        code = log_delivery_keep_others(c, body);
    if (args_get(c->args, "level"))
        json_object_set_new(body, "enhancedMonitoring", json_string(args_get(c->args, "level")));
    if (!code && !json_object_size(body))
        code = cli_fail(CLI_USAGE, "specify at least one of --level, --jmx-exporter, --node-exporter, "
                                   "--log-group, --no-log-group, --log-bucket and --no-log-bucket");
    return code ? code : follow_update(c, "PUT", "/v1/clusters/{cluster}/monitoring", json_incref(body));
}

static int policy_show(struct cli *c)
{
    return cli_show_member(c, "GET", POLICY, NULL, "policy");
}

static int policy_put(struct cli *c)
{
    const char *path = args_get(c->args, "file"), *version = args_get(c->args, "current-version");
    OWNED_BUF text = { 0 };
    json_auto_t *body = NULL;
    err_t e;

    if (!path)
        return cli_fail(CLI_USAGE, "--file is required: specify a JSON file that contains the policy");
    e = fs_read_all(fs_posix(), path, POLICY_BYTES_MAX, &text);
    if (e)
        return cli_fail(CLI_USAGE, "--file: %s: %s", path, fs_error_text(e));
    body = json_pack("{s:s, s:s*}", "policy", buf_text(&text), "currentVersion", version);
    if (!body)
        return cli_fail(CLI_USAGE, "--file: %s is not valid UTF-8", path);
    return cli_show_member(c, "PUT", POLICY, body, "currentVersion");
}

static int policy_delete(struct cli *c)
{
    return cli_call(c, "DELETE", POLICY, NULL, NULL);
}

const struct cli_command cli_settings_commands[] = {
    { "cluster upgrade", "CLUSTER VERSION", "upgrade a cluster to a newer Kafka version",
      "Calls UpdateClusterKafkaVersion. Run `klamm versions --for CLUSTER` to list the versions that you can "
      "upgrade to.", 2, 2, upgrade_options, false,
      upgrade },
    { "cluster monitor", "CLUSTER", "set the monitoring level, exporters and log delivery",
      "When the exporters are on, every broker and controller serves /metrics on port 11001 (Kafka metrics) "
      "and port 11002 (host metrics).", 1, 1,
      monitor_options, false, monitor },
    { "policy show", "CLUSTER", "print a cluster's resource policy", NULL, 1, 1, NULL, false, policy_show },
    { "policy put", "CLUSTER", "set a cluster's resource policy", NULL, 1, 1, put_options, false,
      policy_put },
    { "policy delete", "CLUSTER", "delete a cluster's resource policy", NULL, 1, 1, NULL, false,
      policy_delete },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
