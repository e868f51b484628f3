/* klamm quota list, set, remove: how much users, clients and addresses may take */
#include <stdio.h>
#include <stdlib.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"

#define PATH "/klamm/v1/clusters/{cluster}/quotas"
#define ENTITY                                                                                \
    { "user", "NAME", "quotas for this user" },                                               \
    { "client-id", "NAME", "quotas for this client ID; with --user, for that combination" },  \
    { "ip", "ADDRESS", "quotas for this IP address" },                                        \
    { "user-defaults", NULL, "default quotas for users that have none of their own" },        \
    { "client-defaults", NULL, "default quotas for client IDs that have none of their own" }, \
    { "ip-defaults", NULL, "default quotas for IP addresses that have none of their own" }

static const struct cli_option options[] = { ENTITY, { NULL, NULL, NULL } };

static const struct {
    const char *option, *defaults, *member;
} parts[] = {
    { "user", "user-defaults", "user" },
    { "client-id", "client-defaults", "clientId" },
    { "ip", "ip-defaults", "ip" },
};

static const char *part_of(struct cli *c, unsigned i)
{
    return args_get(c->args, parts[i].defaults) ? "<default>" : args_get(c->args, parts[i].option);
}

static char *build_target(struct cli *c)
{
    char *target = mem_strdup(PATH);

    for (unsigned i = 0; i < ARRAY_LEN(parts); i++)
        rest_extend_query(&target, parts[i].member, part_of(c, i));
    return target;
}

/* One row a quota. */
static void print_quotas(const json_t *entries)
{
    static const struct table_column columns[] = {
        { "USER", "user" },   { "CLIENT ID", "clientId" }, { "IP", "ip" },
        { "QUOTA", "quota" }, { "VALUE", "value" },        { NULL, NULL }
    };
    json_t *rows = json_array(), *entry, *value;
    const char *key;
    size_t i;

    json_array_foreach((json_t *)(uintptr_t)entries, i, entry)
        json_object_foreach (json_object_get(entry, "quotas"), key, value)
    {
        json_t *row = json_copy(json_object_get(entry, "entity"));

        json_object_set_new(row, "quota", json_string(key));
        json_object_set(row, "value", value);
        json_array_append_new(rows, row);
    }
    print_table(columns, rows);
    json_decref(rows);
}

static void print_one( const json_t *answer)
{
    json_auto_t *entries = json_pack("[O]", answer);

    print_quotas(entries);
}

static int list(struct cli *c)
{
    OWNED_MEM char *target = build_target(c);

    return cli_show_pages(c, target, "quotas", print_quotas);
}

static int change(struct cli *c, const char *method, const char *target, const json_t *body)
{
    c->tell = print_one;
    return cli_show(c, method, target, body, print_one);
}

/* NAME=VALUE; the value `none` takes one away. */
static int take_quota(const char *word, json_t *to)
{
    const char *value = strchr(word, '=');
    OWNED_MEM char *name = mem_strndup(word, value ? (size_t)(value - word) : 0);
    bool none = value && strcmp(value + 1, "none") == 0;
    char *end = NULL;
    double n = value && !none ? strtod(value + 1, &end) : 0;
    bool whole = n >= 0 && n < 9e15 && n == (double)(json_int_t)n;

    if (!*name || (!none && (end == value + 1 || *end)))
        return cli_fail(CLI_USAGE,
                        "'%s' must be NAME=NUMBER or NAME=none, such as producer_byte_rate=1048576",
                        word);
    json_object_set_new(to, name,
                        none    ? json_null()
                        : whole ? json_integer((json_int_t)n)
                                : json_real(n));
    return CLI_OK;
}

static int set(struct cli *c)
{
    json_t *entity = json_object(), *quotas = json_object();
    json_auto_t *body = json_pack("{s:o, s:o}", "entity", entity, "quotas", quotas);
    int code = CLI_OK;

    for (unsigned i = 0; i < ARRAY_LEN(parts); i++)
        if (part_of(c, i))
            json_object_set_new(entity, parts[i].member, json_string(part_of(c, i)));
    for (unsigned i = 1; i < c->args->positional_n && !code; i++)
        code = take_quota(c->args->positional[i], quotas);
    return code ? code : change(c, "PUT", PATH, body);
}

static int remove_quotas(struct cli *c)
{
    OWNED_MEM char *target = build_target(c);

    return change(c, "DELETE", target, NULL);
}

const struct cli_command cli_quota_commands[] = {
    { "quota list", "CLUSTER", "list client quotas",
      "With --user, --client-id or --ip, lists every quota that includes that user, client ID or address.",
      1, 1, options, false, list },
    { "quota set", "CLUSTER NAME=VALUE...",
      "set quotas for a user, client ID or IP address",
      "For users and client IDs, NAME is producer_byte_rate or consumer_byte_rate (bytes per second per "
      "broker), request_percentage, or controller_mutation_rate. For IP addresses, NAME is "
      "connection_creation_rate. Use NAME=none to remove one quota.",
      2, ARGS_MAX, options, false, set },
    { "quota remove", "CLUSTER", "remove all quotas of a user, client ID or IP address",
      NULL, 1, 1, options, false,
      remove_quotas },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
