/* klamm console, klamm permissions */
#include <stdio.h>

#include "api/cli/cli.h"

/* The link alone: `xdg-open $(klamm console)`. */
static int console(struct cli *c)
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, "POST", "/klamm/v1/console/links", NULL, &answer);

    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("%s%s\n", rest_client_endpoint(c->client), cli_text(answer, "path"));
    return code;
}

static void print_operations(const json_t *answer)
{
    const json_t *operations = json_object_get(answer, "operations");

    for (size_t i = 0; i < json_array_size(operations); i++)
        puts(json_string_value(json_array_get(operations, i)));
}

static int permissions(struct cli *c)
{
    const char *target =
        c->args->positional_n ? "/klamm/v1/permissions?clusterArn={cluster}" : "/klamm/v1/permissions";

    return cli_show(c, "GET", target, NULL, print_operations);
}

const struct cli_command cli_console_commands[] = {
    { "console", "", "print a sign-in link for the web console",
      "The link works once and expires after five minutes. It starts a twelve-hour session with the "
      "permissions of your access key. You can also open the endpoint in a browser and sign in with an "
      "access key.",
      0, 0, NULL, false, console },
    { "permissions", "[CLUSTER]", "list the API operations your access key can call", NULL, 0, 1, NULL, false,
      permissions },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
