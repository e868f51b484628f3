#include "api/cli/restore.h"

#include <stdio.h>
#include <string.h>

#include "api/cli/follow.h"
#include "api/cli/print.h"

#define POINTS_PATH "/klamm/v1/restore-points"

static const struct cli_option restore_options[] = {
    { "brokers", "N", "number of brokers (default: that of the source)" },
    { "subnets", "IDS", "three comma-separated subnet IDs (default: those of the source)" },
    { "security-groups", "IDS", "comma-separated security group IDs (default: those of the source)" },
    { "request", "FILE", "read further members of the KlammRestoreCluster request from a JSON file" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

static int list_points(struct cli *c)
{
    static const struct table_column columns[] = {
        { "CLUSTER", "clusterName" }, { "TIME", "time" }, { "RESTORABLE", "restorable" },
        { "REASON", "reason" },       { NULL, NULL },
    };

    return cli_list(c, POINTS_PATH, "restorePoints", columns);
}

static bool names_point(const char *source, const json_t *point)
{
    return strcmp(source, cli_text(point, "clusterName")) == 0 ||
           strcmp(source, cli_text(point, "clusterArn")) == 0 ||
           strcmp(source, cli_text(point, "restorePointId")) == 0;
}

static int choose_point(const char *source, const json_t *points, const json_t **ret)
{
    OWNED_BUF choices = { 0 };
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(points); i++) {
        if (!names_point(source, json_array_get(points, i)))
            continue;
        *ret = json_array_get(points, i);
        buf_printf(&choices, "\n  %s  %s", cli_text(*ret, "time"), cli_text(*ret, "restorePointId"));
        n++;
    }
    if (!n)
        return cli_fail(CLI_NOT_FOUND, "no restore point of '%s' was found; see `klamm cluster restorable`",
                        source);
    if (n > 1)
        return cli_fail(CLI_USAGE, "'%s' has several restore points; specify one of these IDs instead:%s",
                        source, buf_text(&choices));
    return CLI_OK;
}

/* Returns false if the option is not valid UTF-8. */
static bool add_list(const struct cli *c, const char *option, json_t *to, const char *member)
{
    OWNED_MEM char *text = args_get(c->args, option) ? mem_strdup(args_get(c->args, option)) : NULL;
    char *rest = text, *item;

    if (text)
        json_object_set_new(to, member, json_array());
    while ((item = strsep(&rest, ",")))
        if (json_array_append_new(json_object_get(to, member), json_string(item)))
            return false;
    return true;
}

/* The caller frees `*ret`, also after a failure. */
static int build_request(const struct cli *c, json_t **ret)
{
    const char *file = args_get(c->args, "request");
    int64_t brokers = 0;
    json_error_t error;
    struct why reason;

    *ret = file ? json_load_file(file, 0, &error) : json_object();
    if (!json_is_object(*ret))
        return cli_fail(CLI_USAGE, "--request: %s: %s", file, *ret ? "must contain an object" : error.text);
    if (args_number(c->args, "brokers", 1, 1000, &brokers, &reason))
        return cli_fail(CLI_USAGE, "%s", reason.text);
    if (brokers)
        json_object_set_new(*ret, "numberOfBrokerNodes", json_integer(brokers));
    if (json_object_set_new(*ret, "clusterName", json_string(c->args->positional[1])) ||
        !add_list(c, "subnets", *ret, "clientSubnets") ||
        !add_list(c, "security-groups", *ret, "securityGroups"))
        return cli_fail(CLI_USAGE, "the arguments are not valid UTF-8");
    return CLI_OK;
}

static int follow_restore(struct cli *c, json_t *answer)
{
    const json_t *warnings = json_object_get(answer, "warnings");
    const char *arn = cli_text(answer, "clusterArn");
    int code = CLI_OK;

    for (size_t i = 0; i < json_array_size(warnings); i++)
        fprintf(stderr, "klamm: warning: %s\n", json_string_value(json_array_get(warnings, i)));
    if (!args_get(c->args, "no-wait")) {
        code = follow_cluster(c, arn);
        json_object_set_new(answer, "state", json_string("ACTIVE"));
    }
    if (code == CLI_NOT_FOUND)
        return cli_fail(code, "the cluster was deleted while it was being restored");
    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("%s\n", arn);
    return code;
}

static int restore_cluster(struct cli *c)
{
    json_t *request = NULL, *points = NULL, *answer = NULL;
    const json_t *point = NULL;
    int code = follow_check(c);

    if (!code)
        code = build_request(c, &request);
    if (!code)
        code = cli_call_pages(c, POINTS_PATH, "restorePoints", &points);
    if (!code)
        code = choose_point(c->args->positional[0], points, &point);
    if (!code) {
        json_object_set(request, "restorePointId", json_object_get(point, "restorePointId"));
        code = cli_call(c, "POST", "/klamm/v1/restores", request, &answer);
    }
    if ((!code || code == CLI_PLANNED) && !c->json)
        fprintf(stderr, "The restore point is from %s. The source, %s, can never run again.\n",
                cli_text(point, "time"), cli_text(point, "clusterName"));
    if (!code)
        code = follow_restore(c, answer);
    json_decref(request);
    json_decref(points);
    json_decref(answer);
    return code;
}

const struct cli_command cli_restore_commands[] = {
    { "cluster restorable", "", "list the restore points of Express clusters",
      "Reads the object store, so it also finds clusters that klammd does not know.", 0, 0, NULL, CLI_CALLS,
      list_points },
    { "cluster restore", "SOURCE NAME", "restore a lost Express cluster from the object store",
      "Creates the cluster NAME from the newest restore point of SOURCE, which is a cluster's name or ARN, "
      "or a restore point's ID. The new cluster takes over the source's objects, so the source can never run "
      "again. Do not delete the source first, because that deletes its objects.",
      2, 2, restore_options, CLI_CALLS, restore_cluster },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
