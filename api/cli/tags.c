/* klamm tags list, set, remove */
#include <stdio.h>

#include "api/cli/cli.h"

#define PATH "/v1/tags/{cluster}"

static int list(struct cli *c)
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, "GET", PATH, NULL, &answer);
    json_t *tags = json_object_get(answer, "tags"), *value;
    const char *key;

    if (!code && c->json)
        cli_print_json(tags);
    else
        json_object_foreach (tags, key, value)
            printf("%s=%s\n", key, json_string_value(value));
    return code;
}

static int set(struct cli *c)
{
    json_auto_t *tags = json_object(), *body = json_pack("{s:O}", "tags", tags);

    for (unsigned i = 1; i < c->args->positional_n; i++) {
        const char *tag = c->args->positional[i], *equals = strchr(tag, '=');

        if (!equals || equals == tag)
            return cli_fail(CLI_USAGE, "'%s' must be KEY=VALUE", tag);
        json_object_setn_new(tags, tag, (size_t)(equals - tag), json_string(equals + 1));
    }
    return cli_call(c, "POST", PATH, body, NULL);
}

static int delete (struct cli *c)
{
    OWNED_MEM char *target = mem_strdup(PATH);

    for (unsigned i = 1; i < c->args->positional_n; i++)
        rest_extend_query(&target, "tagKeys", c->args->positional[i]);
    return cli_call(c, "DELETE", target, NULL, NULL);
}

const struct cli_command cli_tag_commands[] = {
    { "tags list", "CLUSTER", "list a cluster's tags", NULL, 1, 1, NULL, false, list },
    { "tags set", "CLUSTER KEY=VALUE...", "add or replace tags on a cluster", NULL, 2, ARGS_MAX, NULL, false,
      set },
    { "tags remove", "CLUSTER KEY...", "remove tags from a cluster", NULL, 2, ARGS_MAX, NULL, false, delete },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
