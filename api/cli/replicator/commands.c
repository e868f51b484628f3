#include "api/cli/replicator/commands.h"

#include "api/cli/follow.h"
#include "api/cli/replicator/lookup.h"
#include "api/cli/replicator/sides.h"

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

#define CREATE_OPTIONS                                                                                       \
    SIDE_OPTIONS("source"),                                                                                  \
    SIDE_OPTIONS("target"),                                                                                  \
    { "topics", "REGEX", "copy the topics whose whole name matches; can be repeated (default: .*)" },        \
    { "exclude-topics", "REGEX", "do not copy these topics; can be repeated" },                              \
    { "groups", "REGEX", "synchronize the groups whose whole name matches; can be repeated (default: .*)" }, \
    { "exclude-groups", "REGEX", "do not synchronize these groups; can be repeated" },                       \
    SWITCH_OPTIONS(" (default: on)"),                                                                        \
    { "start", "POSITION", "latest (default) copies only new records; earliest also copies existing ones" }, \
    { "topic-names", "STYLE", "names at the target: prefixed (default) for ALIAS.TOPIC, or identical" },     \
    { "compression", "CODEC", "codec at the target: source (default), none, gzip, snappy, lz4 or zstd" },    \
    { "way-back", "SWITCH",                                                                                  \
      "on or off: protect a target that clients are leaving; --copy-configs and --copy-acls then default "   \
      "to off (default: on with identical names, if a replicator copies from this external target to the "   \
      "source)" },                                                                                           \
    { "offset-sync", "MODE", "legacy (default), or enhanced to translate offsets in both directions" },      \
    { "role", "ROLE", "name or ARN of the service execution role (default: create one)" },                   \
    { "description", "TEXT", "description of the replicator" },                                              \
    LOG_OPTIONS,                                                                                             \
    { "tag", "KEY=VALUE", "add a tag; can be repeated" },                                                    \
    { "request", "FILE",                                                                                     \
      "read the CreateReplicator request from a JSON file instead of using the options above" }

static const struct cli_option check_options[] = { CREATE_OPTIONS, { NULL, NULL, NULL } };

static const struct cli_option create_options[] = {
    CREATE_OPTIONS,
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
      "the two clusters and the secrets. It prints the findings of a short `klamm replicator check`, but "
      "continues despite them.\n"
      "For example:\n"
      "  klamm replicator create standby --source orders --target orders-b \\\n"
      "      --start earliest --topic-names identical",
      1, 1, create_options, CLI_CALLS, cli_replicator_create },
    { "replicator check", "NAME", "list what would go wrong with a replicator",
      "Examines both clusters from a node, and changes nothing. Specify the options of `klamm replicator "
      "create`, or only the name of an existing replicator. Without --role, the check of a new replicator "
      "uses your own permissions. Exits with 1 if it finds an error, or with 4 if it could not finish.",
      1, 1, check_options, CLI_CALLS, cli_replicator_check },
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
    { "replicator resolve", "REPLICATOR", "accept a loss of records, or approve a withheld change",
      "Lists the topic's problems that need a decision, says what each resolution loses, and asks for "
      "confirmation. A resolution cannot be undone, and applies only to the listed problems.",
      1, 1, resolve_options, CLI_CALLS, cli_replicator_resolve },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
