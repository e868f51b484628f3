#include "api/cli/encrypt.h"

#include <stdio.h>
#include <string.h>

#include "api/cli/follow.h"
#include "api/cli/print.h"

#define PATH "/klamm/v1/clusters/{cluster}/encryption"

const struct cli_option encrypt_options[] = {
    { "kms-key", "KEY",
      "ID, ARN or alias of the KMS key (default: the cluster's key, or else alias/aws/kafka)" },
    { "status", NULL, "show the state of each volume instead of encrypting" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

json_t *encrypt_get_state(struct cli *c, const char *cluster_arn)
{
    json_auto_t *answer = cli_try_get(c, "/klamm/v1/clusters/%s/encryption", cluster_arn);

    if (!answer)
        return json_pack("{s:s, s:s}", "state", "UNKNOWN", "summary",
                         "the call KlammDescribeEncryption failed or was denied");
    return json_pack("{s:s, s:s}", "state", cli_text(answer, "state"), "summary",
                     cli_text(answer, "summary"));
}

json_t *encrypt_summarize(struct cli *c, const char *cluster_arn)
{
    json_auto_t *answer = encrypt_get_state(c, cluster_arn);
    const char *state = cli_text(answer, "state"), *summary = cli_text(answer, "summary");

    if (strcmp(state, "ENCRYPTED") == 0)
        return json_string(summary);
    return json_sprintf("%s: %s", strcmp(state, "UNKNOWN") == 0 ? state : "NOT ENCRYPTED", summary);
}

static json_t *describe_detail(const json_t *volume)
{
    json_int_t copied = json_integer_value(json_object_get(volume, "copiedBytes"));
    json_int_t total = json_integer_value(json_object_get(volume, "totalBytes"));

    if (total)
        return json_sprintf("being encrypted: %.0f %%", 100.0 * (double)copied / (double)total);
    return json_string(json_is_true(json_object_get(volume, "locked")) ? "locked"
                                                                       : cli_text(volume, "reason"));
}

static void print_status(const json_t *status)
{
    static const struct table_column columns[] = {
        { "PROCESS", "process" }, { "ID", "id" },         { "NODE", "node" },
        { "STATE", "state" },     { "DETAIL", "detail" }, { NULL, NULL },
    };
    json_t *volumes = json_object_get(status, "volumes"), *volume;
    size_t i;

    json_array_foreach (volumes, i, volume)
        json_object_set_new(volume, "detail", describe_detail(volume));
    print_table(columns, volumes);
    if (*cli_text(status, "kmsKeyArn"))
        printf("KMS key: %s\n", cli_text(status, "kmsKeyArn"));
    if (json_object_get(status, "problem"))
        printf("%s\n", cli_text(json_object_get(status, "problem"), "message"));
}

int encrypt_run(struct cli *c)
{
    const char *key = args_get(c->args, "kms-key");
    json_t *body;
    int code;

    if (key && args_get(c->args, "status"))
        return cli_fail(CLI_USAGE, "--status cannot be combined with --kms-key");
    if (args_get(c->args, "status"))
        return cli_show(c, "GET", PATH, NULL, print_status);
    code = cli_resolve_cluster(c);
    if (code)
        return code;
    body = json_pack("{s:s*}", "kmsKeyId", key);
    return body ? follow_call(c, "PUT", PATH, body) : cli_fail(CLI_USAGE, "--kms-key is not valid UTF-8");
}
