/* klamm replicator resolve */
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "api/cli/replicator/commands.h"
#include "api/cli/replicator/lookup.h"
#include "api/cli/replicator/problems.h"

static int build_filter(const struct cli *c, json_t **ret)
{
    const char *topic = args_get(c->args, "topic");
    int64_t partition = -1;

    if (!topic)
        return cli_fail(CLI_USAGE, "--topic is required; `klamm replicator status %s` lists the problems",
                        c->args->positional[0]);
    if (cli_read_number(c->args, "partition", 0, INT32_MAX, &partition))
        return CLI_USAGE;
    *ret = json_pack("{s:s, s:o*, s:s*}", "topic", topic, "partition",
                     partition < 0 ? NULL : json_integer(partition), "code", args_get(c->args, "code"));
    return *ret ? CLI_OK : cli_fail(CLI_USAGE, "the arguments are not valid UTF-8");
}

static bool is_selected(const json_t *problem, json_t *filter)
{
    const char *key;
    json_t *value;

    json_object_foreach (filter, key, value)
        if (!json_equal(value, json_object_get(problem, key)))
            return false;
    return json_object_get(problem, "token");
}

/* `*ret` maps each token to its problem, made printable. The caller owns it, also after a failure. */
static int find_problems(struct cli *c, const json_t *description, json_t *filter, json_t **ret)
{
    OWNED_MEM char *target = lookup_route(description, "status");
    json_auto_t *status = NULL;
    json_t *problem;
    size_t i;
    int code = cli_call(c, "GET", target, NULL, &status);

    if (code)
        return code;
    if (!json_is_true(json_object_get(status, "fresh")))
        return cli_fail(CLI_REFUSED, "the replicator has not reported recently, so its problems are unknown");
    *ret = json_object();
    json_array_foreach (json_object_get(status, "problems"), i, problem)
        if (is_selected(problem, filter))
            json_object_set(*ret, cli_text(problem, "token"), problem);
    lookup_make_printable(*ret);
    if (!json_object_size(*ret))
        return cli_fail(CLI_REFUSED, "no matching problem can be resolved; see `klamm replicator status %s`",
                        c->args->positional[0]);
    return CLI_OK;
}

static int ask_user(void)
{
    char line[16];

    if (!isatty(STDIN_FILENO))
        return cli_fail(CLI_USAGE, "nothing was changed; add --yes to accept this without a terminal");
    fputs("This cannot be undone. Type yes to continue: ", stderr);
    if (fgets(line, sizeof(line), stdin) && strcasecmp(line, "yes\n") == 0)
        return CLI_OK;
    return cli_fail(CLI_REFUSED, "nothing was changed");
}

/* The question can stay open for a long time. Tokens limit the answer to the problems that were shown. */
static int send_resolutions(struct cli *c, const char *target, json_t *filter, json_t *problems,
                            json_t *resolved)
{
    const char *token;
    json_t *problem;

    json_object_foreach (problems, token, problem) {
        json_auto_t *answer = NULL;
        int code;

        json_object_set_new(filter, "token", json_string(token));
        code = cli_call(c, "POST", target, filter, &answer);
        if (code)
            return cli_fail(code,
                            "resolved %zu of %zu problems; see `klamm replicator status %s` for the rest",
                            json_array_size(resolved), json_object_size(problems), c->args->positional[0]);
        json_array_extend(resolved, json_object_get(answer, "resolved"));
    }
    return CLI_OK;
}

int cli_replicator_resolve(struct cli *c)
{
    json_auto_t *filter = NULL;
    json_auto_t *description = NULL;
    json_auto_t *problems = NULL;
    json_auto_t *result = json_pack("{s:[]}", "resolved");
    json_t *resolved = json_object_get(result, "resolved"), *problem;
    OWNED_MEM char *target = NULL;
    const char *token;
    int code = build_filter(c, &filter);

    if (!code)
        code = lookup_description(c, &description);
    if (!code)
        code = find_problems(c, description, filter, &problems);
    if (code)
        return code;
    json_object_foreach (problems, token, problem)
        problem_print(stderr, problem);
    target = lookup_route(description, "resolve");
    if (c->dry)
        return cli_call(c, "POST", target, filter, NULL);
    if (!args_get(c->args, "yes"))
        code = ask_user();
    if (!code)
        code = send_resolutions(c, target, filter, problems, resolved);
    if (!code && c->json)
        cli_print_json(result);
    else if (!code)
        printf("resolved %zu problem%s\n", json_array_size(resolved),
               json_array_size(resolved) == 1 ? "" : "s");
    return code;
}
