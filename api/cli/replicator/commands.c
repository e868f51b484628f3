#include "api/cli/replicator/commands.h"

#include "api/cli/follow.h"
#include "api/cli/replicator/lookup.h"

#define SIDE_OPTIONS(side)                                                                                   \
    { side, "CLUSTER", "name or ARN of the " side ", if it is a cluster of this klamm" },                    \
    { side "-brokers", "LIST", "bootstrap string of an external " side ": HOST:PORT,..." },                  \
    { side "-id", "ID", "Kafka cluster ID of an external " side ", from `kafka-cluster.sh cluster-id`" },    \
    { side "-scram", "SECRET", "authenticate with the SASL/SCRAM user in this secret" },                     \
    { side "-mechanism", "NAME", "SCRAM mechanism: SHA512 (default) or SHA256" },                            \
    { side "-mtls", "SECRET", "authenticate with the client certificate in this secret" },                   \
    { side "-iam", "SECRET", "authenticate to an external " side " with the access key in this secret" },    \
    { side "-region", "NAME", "region of the external " side " (required for IAM)" },                        \
    { side "-ca", "SECRET", "use TLS, and trust the CA in this secret (default: the node's CAs)" },          \
    { side "-tls", NULL, "use TLS even without authentication or a CA" },                                    \
    { side "-subnets", "IDS", "comma-separated subnet IDs (default: those of the klamm cluster)" },          \
    { side "-firewall", "IDS", "comma-separated security group IDs (default: those of the klamm cluster)" }

#define SWITCH_OPTIONS(note)                                                                                 \
    { "new-topics", "SWITCH", "on or off: also copy topics that are created later" note },                   \
    { "copy-configs", "SWITCH", "on or off: copy topic configurations" note },                               \
    { "copy-acls", "SWITCH", "on or off: copy the ACLs of topics" note },                                    \
    { "sync-offsets", "SWITCH", "on or off: translate the offsets of consumer groups" note },                \
    { "new-groups", "SWITCH", "on or off: also synchronize groups that are created later" note }

#define LOG_OPTIONS                                                                                          \
    { "log-group", "NAME", "deliver the replicator's log to this existing CloudWatch Logs group" },          \
    { "log-bucket", "NAME", "deliver the replicator's log to this existing bucket of the object store" },    \
    { "log-prefix", "TEXT", "with --log-bucket: key prefix of the log objects (default: none)" }

static const struct cli_option create_options[] = {
    SIDE_OPTIONS("source"),
    SIDE_OPTIONS("target"),
    { "topics", "REGEX", "copy the topics whose whole name matches; can be repeated (default: .*)" },
    { "exclude-topics", "REGEX", "do not copy these topics; can be repeated" },
    { "groups", "REGEX", "synchronize the groups whose whole name matches; can be repeated (default: .*)" },
    { "exclude-groups", "REGEX", "do not synchronize these groups; can be repeated" },
    SWITCH_OPTIONS(" (default: on)"),
    { "start", "POSITION", "latest (default) copies only new records; earliest also copies existing ones" },
    { "topic-names", "STYLE", "names at the target: prefixed (default) for ALIAS.TOPIC, or identical" },
    { "compression", "CODEC", "compression at the target: none (default), gzip, snappy, lz4 or zstd" },
    { "offset-sync", "MODE", "legacy (default), or enhanced to translate offsets in both directions" },
    { "role", "ROLE", "name or ARN of the service execution role (default: create one)" },
    { "description", "TEXT", "description of the replicator" },
    LOG_OPTIONS,
    { "tag", "KEY=VALUE", "add a tag; can be repeated" },
    { "request", "FILE",
      "read the CreateReplicator request from a JSON file instead of using the options above" },
    FOLLOW_OPTIONS,
    FOLLOW_WAIT_OPTION,
    { NULL, NULL, NULL },
};

static const struct cli_option list_options[] = {
    { "prefix", "TEXT", "only replicators whose name starts with TEXT" },
    { NULL, NULL, NULL },
};

static const struct cli_option update_options[] = {
    { "topics", "REGEX", "replace the list of topics to copy; can be repeated" },
    { "exclude-topics", "REGEX", "replace the list of excluded topics; can be repeated; '' empties it" },
    { "groups", "REGEX", "replace the list of groups to synchronize; can be repeated" },
    { "exclude-groups", "REGEX", "replace the list of excluded groups; can be repeated; '' empties it" },
    SWITCH_OPTIONS(""),
    LOG_OPTIONS,
    { "no-log-group", NULL, "stop delivering the log to a log group" },
    { "no-log-bucket", NULL, "stop delivering the log to a bucket" },
    FOLLOW_OPTIONS,
    FOLLOW_WAIT_OPTION,
    { NULL, NULL, NULL },
};

static const struct cli_option delete_options[] = {
    { "current-version", "V", "delete the replicator only if its currentVersion is V" },
    FOLLOW_OPTIONS,
    FOLLOW_WAIT_OPTION,
    { NULL, NULL, NULL },
};

static const struct cli_option resolve_options[] = {
    { "topic", "NAME", "the topic's name at the source (required)" },
    { "partition", "N", "only the problems of this partition" },
    { "code", "CODE", "only the problems with this code" },
    { "yes", NULL, "accept the loss without a question (required without a terminal)" },
    { NULL, NULL, NULL },
};

static const struct cli_option cutover_options[] = {
    { "quiet-period", "SECONDS", "how long the source must receive no records (default: 10)" },
    { "timeout", "SECONDS", "maximum time to wait (default: 3600)" },
    { NULL, NULL, NULL },
};

static const struct cli_option secret_options[] = {
    { "username", "NAME", "store a SASL/SCRAM user" },
    { "password-file", "FILE",
      "read the password of the user (default: standard input) or of an encrypted private key from the first "
      "line of FILE" },
    { "certificate", "FILE", "store a client certificate and its chain, for mutual TLS" },
    { "private-key", "FILE", "the client certificate's private key, in PEM format" },
    { "access-key", "FILE", "store the access key in this AWS credentials file, for IAM" },
    { "key-profile", "NAME", "profile in the file of --access-key (default: \"default\")" },
    { "ca", "FILE", "store the CA certificates that verify a cluster's brokers" },
    { "replace", NULL, "replace the value of an existing secret" },
    { NULL, NULL, NULL },
};

static int show_events(struct cli *c)
{
    OWNED_MEM char *arn = NULL;
    OWNED_MEM char *path = NULL;
    int code = lookup_arn(c, &arn);

    if (code)
        return code;
    path = rest_path("/klamm/v1/replicators/%s/events", arn);
    return cli_show_events(c, path);
}

static int show_logs(struct cli *c)
{
    return cli_show_logs(c, "/klamm/v1/replicators/%s/logs", lookup_arn);
}

const struct cli_command cli_replicator_commands[] = {
    { "replicator create", "NAME", "copy topics and group offsets to another cluster",
      "Calls CreateReplicator, waits until the replicator is RUNNING, and prints its ARN. Each side is a "
      "cluster of this klamm or an external Kafka cluster. SECRET is the name or ARN of a secret; see "
      "`klamm replicator secret`. Without --role, the command first creates an IAM role that can use only "
      "the two clusters and the secrets.\n"
      "For example:\n"
      "  klamm replicator create standby --source orders --target orders-b \\\n"
      "      --start earliest --topic-names identical",
      1, 1, create_options, CLI_CALLS, cli_replicator_create },
    { "replicator list", "", "list replicators", NULL, 0, 0, list_options, CLI_CALLS, cli_replicator_list },
    { "replicator describe", "REPLICATOR", "show a replicator's state and settings", NULL, 1, 1, NULL,
      CLI_CALLS, cli_replicator_describe },
    { "replicator update", "REPLICATOR", "change a replicator's filters, switches or log delivery",
      "Calls UpdateReplicationInfo and waits until the change is in effect. Settings that you omit are "
      "unchanged.",
      1, 1, update_options, CLI_CALLS, cli_replicator_update },
    { "replicator delete", "REPLICATOR", "delete a replicator, but not the records it copied",
      "Also deletes the IAM role if `klamm replicator create` made it and no other replicator uses it, "
      "except with --no-wait.",
      1, 1, delete_options, CLI_CALLS, cli_replicator_delete },
    { "replicator status", "REPLICATOR", "show a replicator's lag, latency and problems", NULL, 1, 1, NULL,
      CLI_CALLS, cli_replicator_status },
    { "replicator events", "REPLICATOR", "show a replicator's events, oldest first",
      "To see the events of a recently deleted replicator, specify its ARN. With -o json or -o yaml, each "
      "event is printed on one line.",
      1, 1, cli_event_options, CLI_CALLS, show_events },
    { "replicator logs", "REPLICATOR", "show a replicator's log", "Lines are kept for up to 15 days.", 1, 1,
      cli_log_options, CLI_CALLS, show_logs },
    { "replicator resolve", "REPLICATOR", "accept a loss of records so that copying continues",
      "Lists the topic's problems that need a decision, says what each resolution loses, and asks for "
      "confirmation. A resolution cannot be undone, and applies only to the listed problems.",
      1, 1, resolve_options, CLI_CALLS, cli_replicator_resolve },
    { "replicator cutover", "REPLICATOR", "check that clients can switch to the target",
      "Stop the producers and consumers at the source first. The command waits until the source is quiet and "
      "the lag is zero, synchronizes the group offsets a last time, and verifies both clusters. It exits "
      "with 0 only if clients can switch. The replicator keeps running.",
      1, 1, cutover_options, CLI_CALLS, cli_replicator_cutover },
    { "replicator secret", "NAME", "store a credential or a CA for a replicator",
      "Creates a Secrets Manager secret in the format that replicators need, and prints its ARN. Specify one "
      "of --username, --certificate, --access-key and --ca. For example:\n"
      "  klamm replicator secret old-user --username mirror <password.txt",
      1, 1, secret_options, CLI_CALLS, cli_replicator_secret },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
