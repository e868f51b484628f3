#include "api/cli/encrypt.h"

#include <stdio.h>
#include <string.h>

#include "api/cli/follow.h"
#include "api/cli/print.h"

#define PATH "/klamm/v1/clusters/%s/encryption"

const struct cli_option encrypt_options[] = {
    { "kms-key", "KEY",
      "ID, ARN or alias of the KMS key (default: the cluster's key, or else alias/aws/kafka)" },
    { "status", NULL, "show the state of each volume instead of encrypting" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

json_t *encrypt_get_state(struct cli *c, const char *cluster_arn)
{
    OWNED_MEM char *target = rest_path(PATH, cluster_arn);
    struct rest_refusal refusal;
    json_t *answer = NULL, *state;

    if (rest_client_call(c->client, "GET", target, NULL, &answer, &refusal))
        return json_pack("{s:s, s:s}", "state", "UNKNOWN", "summary",
                         "the call KlammDescribeEncryption failed or was denied");
    state = json_pack("{s:s, s:s}", "state", cli_text(answer, "state"), "summary",
                      cli_text(answer, "summary"));
    json_decref(answer);
    return state;
}

json_t *encrypt_summarize(struct cli *c, const char *cluster_arn)
{
    json_t *answer = encrypt_get_state(c, cluster_arn), *text;
    const char *state = cli_text(answer, "state");

    if (strcmp(state, "ENCRYPTED") == 0)
        text = json_string(cli_text(answer, "summary"));
    else
        text = json_sprintf("%s: %s", strcmp(state, "UNKNOWN") == 0 ? state : "NOT ENCRYPTED",
                            cli_text(answer, "summary"));
    json_decref(answer);
    return text;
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

static int show_status(struct cli *c, const char *target)
{
    json_t *status;
    int code = cli_call(c, "GET", target, NULL, &status);

    if (code)
        return code;
    if (c->json)
        cli_print_json(status);
    else
        print_status(status);
    json_decref(status);
    return CLI_OK;
}

int encrypt_run(struct cli *c)
{
    const char *key = args_get(c->args, "kms-key");
    OWNED_MEM char *arn = NULL, *target = NULL;
    json_t *body;
    int code;

    if (key && args_get(c->args, "status"))
        return cli_fail(CLI_USAGE, "--status cannot be combined with --kms-key");
    code = cli_cluster_arn(c, c->args->positional[0], &arn);
    if (code)
        return code;
    target = rest_path(PATH, arn);
    if (args_get(c->args, "status"))
        return show_status(c, target);
    body = json_pack("{s:s*}", "kmsKeyId", key);
    return body ? follow_call(c, "PUT", target, body) : cli_fail(CLI_USAGE, "--kms-key is not valid UTF-8");
}
