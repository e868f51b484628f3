/* klamm user list, add, remove: who logs in by SCRAM, without secrets of Secrets Manager */
#include <stdio.h>

#include "api/cli/cli.h"
#include "api/cli/password.h"
#include "api/cli/print.h"
#include "common/buf.h"
#include "common/fs.h"

static const struct cli_option add_options[] = {
    { "password-file", "FILE",
      "read the password from the first line of FILE (default: standard input)" },
    { NULL, NULL, NULL },
};

static const struct table_column columns[] = {
    { "USER", "username" }, { "MECHANISM", "mechanism" }, { "SECRET", "secretArn" },
    { "SOURCE", "source" }, { NULL, NULL }
};

static int path_of(struct cli *c, char **ret)
{
    OWNED_MEM char *arn = NULL, *all = NULL, *one = NULL;
    int code = cli_cluster_arn(c, c->args->positional[0], &arn);

    if (code)
        return code;
    all = rest_path("/klamm/v1/clusters/%s/users", arn);
    one = c->args->positional_n > 1 ? rest_path("/%s", c->args->positional[1]) : mem_strdup("");
    *ret = mem_printf("%s%s", all, one);
    return CLI_OK;
}

static int list(struct cli *c)
{
    OWNED_MEM char *target = NULL;
    int code = path_of(c, &target);

    return code ? code : cli_list(c, target, "users", columns);
}

/* --- changes --- */

static int change(struct cli *c, const char *method, const char *target, const json_t *body,
                  const char *done)
{
    json_t *answer = NULL;
    int code = cli_call(c, method, target, body, &answer);

    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("user %s %s\n", c->args->positional[1], done);
    json_decref(answer);
    return code;
}

static int add(struct cli *c)
{
    OWNED_MEM char *target = NULL;
    OWNED_BUF line = { 0 };
    const char *password = "";
    json_t *body = NULL;
    int code = cli_read_password(c, &line, &password);

    if (!code)
        code = path_of(c, &target);
    if (!code)
        body = json_pack("{s:s}", "password", password);
    if (!code && !body)
        code = cli_fail(CLI_USAGE, "the password is not valid UTF-8");
    if (!code)
        code = change(c, "PUT", target, body, "can now authenticate");
    json_decref(body);
    return code;
}

static int remove_user(struct cli *c)
{
    OWNED_MEM char *target = NULL;
    int code = path_of(c, &target);

    return code ? code : change(c, "DELETE", target, NULL, "was removed");
}

const struct cli_command cli_user_commands[] = {
    { "user list", "CLUSTER", "list SASL/SCRAM users, including Secrets Manager users",
      "SOURCE is klamm for `klamm user add`, secret for Secrets Manager, and kafka for a user that was "
      "created through the Kafka protocol.",
      1, 1, NULL, false, list },
    { "user add", "CLUSTER NAME", "add a SASL/SCRAM user or change a password",
      "The password is read from standard input or --password-file, for example:\n"
      "  klamm user add orders alice <password.txt",
      2, 2, add_options, false, add },
    { "user remove", "CLUSTER NAME", "remove a SASL/SCRAM user", NULL, 2, 2, NULL, false, remove_user },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
