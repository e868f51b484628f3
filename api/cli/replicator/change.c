/* klamm replicator create, update and delete */
#include <stdio.h>

#include "api/cli/replicator/check.h"
#include "api/cli/replicator/commands.h"
#include "api/cli/replicator/lookup.h"
#include "api/cli/replicator/request.h"
#include "api/cli/replicator/role.h"

static void print_result(const struct cli *c, const json_t *result)
{
    if (c->json)
        cli_print_json(result);
    else
        printf("%s %s\n", cli_text(result, "replicatorArn"), cli_text(result, "replicatorState"));
}

/* Replaces `*answer`, the response of a change, with the description after `state` has ended. */
static int await_running(struct cli *c, const char *state, int64_t deadline_ms, json_t **answer)
{
    const char *name = c->args->positional[0];
    OWNED_MEM char *message = NULL;
    json_t *description = NULL;
    int code;

    if (args_get(c->args, "no-wait"))
        return CLI_OK;
    code = lookup_wait(c, cli_text(*answer, "replicatorArn"), state, deadline_ms, &description);
    if (code && code != CLI_NOT_FOUND)
        return code;
    json_decref(*answer);
    *answer = description;
    if (code || strcmp(cli_text(description, "replicatorState"), "DELETING") == 0)
        return cli_fail(CLI_NOT_FOUND, "the replicator was deleted while it was %s", state);
    message = cli_copy_printable(cli_text(description, "stateInfo.message"));
    if (strcmp(cli_text(description, "replicatorState"), "FAILED") == 0)
        return cli_fail(CLI_REFUSED,
                        "the replicator failed: %s (%s); fix the cause, run `klamm replicator delete %s`, "
                        "and create it again",
                        message, cli_text(description, "stateInfo.code"), name);
    if (*message)
        cli_fail(CLI_OK, "warning: %s (%s); see `klamm replicator status %s`", message,
                 cli_text(description, "stateInfo.code"), name);
    return CLI_OK;
}

static int send_creation(struct cli *c, json_t *request, json_t **ret)
{
    OWNED_MEM char *role = NULL;
    int code = check_before_creation(c, request);

    if (code)
        return code;
    if (args_get(c->args, "request") || args_get(c->args, "role"))
        return cli_call(c, "POST", REPLICATORS_PATH, request, ret);
    code = role_create(c, request, &role);
    if (code)
        return code;
    json_object_set_new(request, "serviceExecutionRoleArn", json_string(role));
    code = cli_call(c, "POST", REPLICATORS_PATH, request, ret);
    /* Without a response, the replicator may exist and need its role. */
    if (code && code != CLI_UNREACHABLE)
        role_delete(c, role);
    else
        fprintf(stderr, "created the role %s\n", role);
    return code;
}

/* An older klammd ignores the members that it does not know. */
static void warn_of_ignored_members(struct cli *c, const json_t *request, const char *arn)
{
    static const char *const members[][2] = { { "keepSourceCompression", "--compression source" },
                                              { "wayBack", "--way-back on" } };
    json_auto_t *description = cli_try_get(c, REPLICATORS_PATH "/%s", arn);

    for (size_t i = 0; description && i < ARRAY_LEN(members); i++)
        if (json_is_true(json_object_get(lookup_flow(request), members[i][0])) &&
            !json_object_get(lookup_flow(description), members[i][0]))
            cli_fail(CLI_OK, "warning: %s has no effect, because klammd is too old", members[i][1]);
}

int cli_replicator_create(struct cli *c)
{
    json_auto_t *request = NULL;
    json_auto_t *answer = NULL;
    int64_t deadline_ms;
    int code = lookup_deadline(c, &deadline_ms);

    if (!code)
        code = request_build_create(c, &request);
    if (!code)
        code = send_creation(c, request, &answer);
    if (code)
        return code;
    warn_of_ignored_members(c, request, cli_text(answer, "replicatorArn"));
    code = await_running(c, "CREATING", deadline_ms, &answer);
    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("%s\n", cli_text(answer, "replicatorArn"));
    return code;
}

/* A script that applies the same settings again succeeds, although klammd would refuse the request. */
static int report_no_change(struct cli *c, const json_t *description)
{
    cli_fail(CLI_OK, "the replicator already has these settings");
    print_result(c, description);
    return c->dry ? CLI_PLANNED : CLI_OK;
}

int cli_replicator_update(struct cli *c)
{
    json_auto_t *description = NULL;
    json_auto_t *request = NULL;
    json_auto_t *answer = NULL;
    OWNED_MEM char *target = NULL;
    int64_t deadline_ms;
    int code = lookup_deadline(c, &deadline_ms);

    if (!code)
        code = lookup_description(c, &description);
    if (!code)
        code = request_build_update(c, description, &request);
    if (code)
        return code;
    if (!request)
        return report_no_change(c, description);
    check_warn_of_filters(c, description, request);
    target = rest_path(REPLICATORS_PATH "/%s/replication-info", cli_text(description, "replicatorArn"));
    code = cli_call(c, "PUT", target, request, &answer);
    if (!code)
        code = await_running(c, "UPDATING", deadline_ms, &answer);
    if (!code)
        print_result(c, answer);
    return code;
}

/* Also true if that cannot be determined. */
static bool is_role_in_use(struct cli *c, const char *role)
{
    json_auto_t *all = NULL;
    json_t *one;
    size_t i;

    if (cli_call_pages(c, REPLICATORS_PATH, "replicators", &all))
        return true;
    json_array_foreach (all, i, one) {
        OWNED_MEM char *target = rest_path(REPLICATORS_PATH "/%s", cli_text(one, "replicatorArn"));
        json_auto_t *description = NULL;
        struct rest_refusal refusal;
        err_t e = cli_send(c, "GET", target, NULL, &description, &refusal);

        if (e ? e != ERR_NOT_FOUND : strcmp(cli_text(description, "serviceExecutionRoleArn"), role) == 0)
            return true;
    }
    return false;
}

static int await_deletion(struct cli *c, const char *arn, int64_t deadline_ms)
{
    json_auto_t *description = NULL;
    int code = lookup_wait(c, arn, "DELETING", deadline_ms, &description);

    if (!code)
        return cli_fail(CLI_REFUSED, "the replicator is %s instead of deleted",
                        cli_text(description, "replicatorState"));
    return code == CLI_NOT_FOUND ? CLI_OK : code;
}

static void warn_of_lag(struct cli *c, const char *arn)
{
    json_auto_t *status = cli_try_get(c, "/klamm/v1/replicators/%s/status", arn);

    if (json_integer_value(cli_at(status, "totals.messageLag")) > 0)
        cli_fail(CLI_OK, "warning: %s offsets have not been copied, and a new replicator cannot resume here",
                 cli_text(status, "totals.messageLag"));
}

int cli_replicator_delete(struct cli *c)
{
    const char *version = args_get(c->args, "current-version"), *arn, *role;
    bool waits = !args_get(c->args, "no-wait");
    json_auto_t *description = NULL;
    json_auto_t *answer = NULL;
    OWNED_MEM char *path = NULL;
    OWNED_MEM char *target = NULL;
    int64_t deadline_ms;
    int code = lookup_deadline(c, &deadline_ms);

    if (!code)
        code = lookup_description(c, &description);
    if (code)
        return code;
    arn = cli_text(description, "replicatorArn");
    role = cli_text(description, "serviceExecutionRoleArn");
    path = rest_path(REPLICATORS_PATH "/%s", arn);
    target = rest_query(path, "currentVersion", version);
    warn_of_lag(c, arn);
    code = cli_call(c, "DELETE", target, NULL, &answer);
    if (!code && waits)
        code = await_deletion(c, arn, deadline_ms);
    if (code)
        return code;
    if (waits)
        json_object_set_new(answer, "replicatorState", json_string("DELETED"));
    if (role_is_generated(role) && waits && !is_role_in_use(c, role))
        role_delete(c, role);
    else if (role_is_generated(role))
        fprintf(stderr, "kept the role %s\n", role);
    print_result(c, answer);
    return CLI_OK;
}
