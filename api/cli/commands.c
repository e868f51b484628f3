#include "api/cli/commands.h"

#include <stdio.h>
#include <string.h>

#include "api/cli/kafka/records.h"
#include "api/cli/restore.h"
#include "api/cli/security_group.h"

static const struct cli_command *const groups[] = {
    cli_cluster_commands,       cli_update_commands,    cli_storage_commands,
    cli_verify_commands,        cli_top_commands,
    cli_configuration_commands, cli_info_commands,      cli_wait_commands,
    cli_tag_commands,           cli_node_commands,      cli_node_operation_commands,
    cli_dev_commands,
    cli_failover_commands,      cli_rebalance_commands, cli_topic_commands,
    cli_settings_commands,      cli_access_commands,    cli_vpc_commands,
    cli_security_group_commands, cli_prometheus_commands,
    cli_group_commands,         cli_read_commands,      cli_record_commands,
    cli_acl_commands,           cli_user_commands,      cli_quota_commands,
    cli_log_commands,
    cli_event_commands,         cli_authority_commands, cli_console_commands,
    cli_ca_rotation_commands,   cli_restore_commands,   cli_topic_restore_commands,
    cli_control_commands,       cli_replicator_commands,
    cli_cutover_commands,       cli_replicator_secret_commands,
    cli_doctor_commands,        cli_health_commands,    cli_shell_commands,
};

const struct cli_section cli_sections[] = {
    { "Clusters",
      { "cluster create", "cluster list", "cluster describe", "cluster delete", "cluster restorable",
        "cluster restore", "bootstrap", "nodes", "wait", "versions", "types" } },
    { "Cluster changes",
      { "cluster scale", "cluster grow", "cluster throughput", "cluster autoscale", "cluster tier",
        "cluster retype", "cluster upgrade", "cluster configure", "cluster update", "cluster reboot",
        "cluster restart", "cluster encrypt", "cluster balancing", "rebalance" } },
    { "Operations", { "operations", "operation describe", "operation wait", "operation cancel" } },
    { "Topics",
      { "topic list", "topic create", "topic describe", "topic inspect", "topic update", "topic delete",
        "topic restore", "topic read", "topic produce" } },
    { "Consumer groups", { "group list", "group describe", "group reset", "group delete" } },
    { "Replication between clusters",
      { "replicator check", "replicator create", "replicator list", "replicator describe",
        "replicator update", "replicator delete", "replicator status", "replicator events",
        "replicator logs", "replicator resolve", "replicator cutover", "replicator unblock",
        "replicator finish", "replicator secret" } },
    { "Monitoring and troubleshooting",
      { "doctor", "health", "events", "logs", "figures", "top", "storage", "cluster monitor",
        "cluster verify", "console" } },
    { "Prometheus", { "metrics targets", "metrics add-token", "metrics tokens", "metrics revoke" } },
    { "Configurations",
      { "config create", "config list", "config describe", "config revisions", "config update",
        "config check", "config delete" } },
    { "Authentication",
      { "cluster secure", "user list", "user add", "user remove", "scram list", "scram add", "scram remove",
        "ca import", "ca list", "ca show" } },
    { "klammd's certificate authority", { "ca status", "ca bundle", "ca rotate", "ca retire" } },
    { "High availability", { "control status", "control handover" } },
    { "Access control",
      { "acl list", "acl add", "acl remove", "policy show", "policy put", "policy delete",
        "permissions" } },
    { "Quotas", { "quota list", "quota set", "quota remove" } },
    { "Network access", { "vpc open", "vpc allow", "vpc list", "vpc show", "vpc reject", "vpc remove" } },
    { "Security groups",
      { "firewall list", "firewall allow", "firewall revoke", "firewall join", "firewall leave",
        "firewall status" } },
    { "Tags", { "tags list", "tags set", "tags remove" } },
    { "Nodes (the machines that run brokers)",
      { "node list", "node token", "node cordon", "node uncordon", "node maintenance", "node drain",
        "node events", "node remove" } },
    { "Local tools", { "dev", "failover", "completion", "man" } },
    { NULL, { NULL } },
};

const char *const cli_exit_codes[] = {
    [CLI_OK] = "success",
    [CLI_REFUSED] = "the request was rejected, or the operation failed",
    [CLI_USAGE] = "invalid arguments, or a missing file, endpoint or credentials",
    [CLI_UNREACHABLE] = "the endpoint is unreachable",
    [CLI_TIMEOUT] = "timed out while waiting",
    [CLI_NOT_FOUND] = "the cluster or other resource does not exist",
    NULL,
};

const struct cli_command *cli_command_at(unsigned i)
{
    for (unsigned g = 0; g < ARRAY_LEN(groups); g++)
        for (const struct cli_command *k = groups[g]; k->words; k++)
            if (!i--)
                return k;
    return NULL;
}

const struct cli_command *cli_find_command(const char *words)
{
    const struct cli_command *k;

    for (unsigned i = 0; (k = cli_command_at(i)); i++)
        if (strcmp(k->words, words) == 0)
            return k;
    return NULL;
}

char *cli_option_head(const struct cli_option *o)
{
    return mem_printf("--%s%s%s", o->name, o->value ? " " : "", o->value ? o->value : "");
}
