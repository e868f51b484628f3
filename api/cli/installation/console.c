/* klamm console, klamm permissions */
#include <stdio.h>

#include "api/cli/cli.h"

/* The link alone: `xdg-open $(klamm console)`. */
static int console(struct cli *c)
{
    json_t *answer = NULL;
    int code = cli_call(c, "POST", "/klamm/v1/console/links", NULL, &answer);

    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("%s%s\n", rest_client_endpoint(c->client), cli_text(answer, "path"));
    json_decref(answer);
    return code;
}

static int permissions(struct cli *c)
{
    OWNED_MEM char *arn = NULL;
    OWNED_MEM char *target = NULL;
    json_t *answer = NULL, *operation;
    size_t i;
    int code = c->args->positional_n ? cli_cluster_arn(c, c->args->positional[0], &arn) : CLI_OK;

    if (code)
        return code;
    target = arn ? rest_query("/klamm/v1/permissions", "clusterArn", arn)
                 : mem_strdup("/klamm/v1/permissions");
    code = cli_call(c, "GET", target, NULL, &answer);
    if (!code && c->json)
        cli_print_json(answer);
    else
        json_array_foreach (json_object_get(answer, "operations"), i, operation)
            puts(json_string_value(operation));
    json_decref(answer);
    return code;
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
