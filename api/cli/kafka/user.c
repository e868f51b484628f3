/* klamm user list, add, remove: who logs in by SCRAM, without secrets of Secrets Manager */
#include <stdio.h>

#include "api/cli/cli.h"
#include "api/cli/password.h"
#include "api/cli/print.h"
#include "common/buf.h"

#define USERS "/klamm/v1/clusters/{cluster}/users"

static const struct cli_option add_options[] = {
    { "password-file", "FILE",
      "read the password from the first line of FILE (default: standard input)" },
    { NULL, NULL, NULL },
};

static const struct table_column columns[] = {
    { "USER", "username" }, { "MECHANISM", "mechanism" }, { "SECRET", "secretArn" },
    { "SOURCE", "source" }, { NULL, NULL }
};

static int list(struct cli *c)
{
    return cli_list(c, USERS, "users", columns);
}

/* --- changes --- */

static int add(struct cli *c)
{
    OWNED_BUF line = { 0 };
    const char *password = "";
    json_auto_t *body = NULL;
    int code = cli_read_password(c, &line, &password);

    if (!code)
        code = cli_resolve_cluster(c);
    if (code)
        return code;
    body = json_pack("{s:s}", "password", password);
    if (!body)
        return cli_fail(CLI_USAGE, "the password is not valid UTF-8");
    return cli_show_line(c, "PUT", USERS "/{2}", body, "user %s can now authenticate\n",
                         c->args->positional[1]);
}

static int remove_user(struct cli *c)
{
    return cli_show_line(c, "DELETE", USERS "/{2}", NULL, "user %s was removed\n", c->args->positional[1]);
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
