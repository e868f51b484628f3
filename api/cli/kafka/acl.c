/* klamm acl list, add, remove: what principals may do in a cluster */
#include <stdio.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"

#define PATH "/klamm/v1/clusters/{cluster}/acls"

enum { ACLS_MAX = 100 };

#define RESOURCES                                                                                  \
    { "topic", "NAME", "resource: a topic" },                                                      \
    { "group", "NAME", "resource: a consumer, share or streams group" },                           \
    { "transactional-id", "ID", "resource: a transactional ID" },                                  \
    { "user-principal", "NAME", "resource: a user (for access to the user's delegation tokens)" }, \
    { "delegation-token", "ID", "resource: a delegation token" },                                  \
    { "on-cluster", NULL, "resource: the cluster itself" },                                        \
    { "prefixed", NULL, "treat the resource name as a prefix" }

static const struct cli_option list_options[] = {
    { "principal", "NAME", "only ACLs for this principal, such as alice or User:alice" },
    { "operation", "NAME", "only ACLs for this operation, such as READ, WRITE or DESCRIBE" },
    RESOURCES,
    { NULL, NULL, NULL },
};

static const struct cli_option change_options[] = {
    { "principal", "NAME", "the principal, such as alice or User:alice; User:* means all users" },
    { "operation", "NAME", "the operation, such as READ, WRITE, CREATE or ALL" },
    RESOURCES,
    { "host", "ADDRESS", "the client IP address that the ACL applies to" },
    { "deny", NULL, "deny the operation instead of allowing it; a DENY ACL overrides any ALLOW ACL" },
    { NULL, NULL, NULL },
};

/* Options that name resources, and their types. */
static const struct {
    const char *option, *type;
} resources[] = {
    { "topic", "TOPIC" },
    { "group", "GROUP" },
    { "transactional-id", "TRANSACTIONAL_ID" },
    { "user-principal", "USER" },
    { "delegation-token", "DELEGATION_TOKEN" },
    { "on-cluster", "CLUSTER" },
};

/* Whose type is not said is a user. */
static char *principal_of(const char *name)
{
    return strchr(name, ':') ? mem_strdup(name) : mem_printf("User:%s", name);
}

static char *resource_of(const char *type, const char *name)
{
    return strcmp(type, "USER") == 0 ? principal_of(name)
                                     : mem_strdup(*name ? name : "kafka-cluster");
}

static void print_rows(const json_t *acls)
{
    static const struct table_column columns[] = {
        { "PRINCIPAL", "principal" },   { "HOST", "host" },
        { "PERMISSION", "permission" }, { "OPERATION", "operation" },
        { "TYPE", "resourceType" },     { "PATTERN", "patternType" },
        { "RESOURCE", "resourceName" }, { NULL, NULL },
    };

    if (json_array_size(acls))
        print_table(columns, acls);
}

static void print_acls(const json_t *answer)
{
    const json_t *acls = json_object_get(answer, "acls");
    json_int_t count = json_integer_value(json_object_get(answer, "count"));

    print_rows(acls);
    if (count > (json_int_t)json_array_size(acls))
        printf("and %lld more\n", (long long)(count - (json_int_t)json_array_size(acls)));
}

/* --- filters --- */

static void add_resource_parameters(const char *type, const char *value, char **target)
{
    OWNED_MEM char *name = resource_of(type, value);

    rest_extend_query(target, "resourceType", type);
    rest_extend_query(target, "resourceName", name);
}

/* What the options name, as parameters. A name: `pattern` says which ACLs it means. */
static int filter_of(struct cli *c, const char *pattern, char **target)
{
    const char *principal = args_get(c->args, "principal"), *name = NULL;
    OWNED_MEM char *whole = principal ? principal_of(principal) : NULL;

    for (unsigned i = 0; i < ARRAY_LEN(resources); i++) {
        const char *value = args_get(c->args, resources[i].option);

        if (value && name)
            return cli_fail(CLI_USAGE, "specify only one resource");
        if (value)
            add_resource_parameters(resources[i].type, value, target);
        name = value ? value : name;
    }
    if (args_get(c->args, "prefixed"))
        pattern = "PREFIXED";
    rest_extend_query(target, "patternType", name || args_get(c->args, "prefixed") ? pattern : NULL);
    rest_extend_query(target, "principal", whole);
    rest_extend_query(target, "operation", args_get(c->args, "operation"));
    rest_extend_query(target, "host", args_get(c->args, "host"));
    rest_extend_query(target, "permission", args_get(c->args, "deny") ? "DENY" : NULL);
    return args_nth(c->args, "principal", 1) || args_nth(c->args, "operation", 1)
               ? cli_fail(CLI_USAGE, "specify at most one --principal and one --operation")
               : CLI_OK;
}

static int list(struct cli *c)
{
    OWNED_MEM char *target = mem_strdup(PATH);
    int code = cli_resolve_cluster(c);

    if (!code)
        code = filter_of(c, "MATCH", &target);
    return code ? code : cli_show_pages(c, target, "acls", print_rows);
}

/* Sends it, and prints the ACLs of the answer. */
static int change(struct cli *c, const char *method, const char *target, const json_t *body)
{
    c->tell = print_acls;
    return cli_show(c, method, target, body, print_acls);
}

static int remove_acls(struct cli *c)
{
    OWNED_MEM char *target = mem_strdup(PATH);
    int code = cli_resolve_cluster(c);

    if (!code)
        code = filter_of(c, "LITERAL", &target);
    return code ? code : change(c, "DELETE", target, NULL);
}

/* --- add: every principal, operation and resource that is named, with each other --- */

static void add_acl(struct cli *c, const char *principal, const char *operation, const char *type,
                    const char *name, json_t *to)
{
    OWNED_MEM char *whole = principal_of(principal), *resource = resource_of(type, name);
    const char *host = args_get(c->args, "host");

    json_array_append_new(to, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "principal", whole,
                                        "operation", operation, "resourceType", type,
                                        "resourceName", resource, "patternType",
                                        args_get(c->args, "prefixed") ? "PREFIXED" : "LITERAL",
                                        "host", host ? host : "*", "permission",
                                        args_get(c->args, "deny") ? "DENY" : "ALLOW"));
}

static void add_resource(struct cli *c, const char *type, const char *name, json_t *to)
{
    const char *principal, *operation;

    for (unsigned i = 0; (principal = args_nth(c->args, "principal", i)); i++)
        for (unsigned k = 0; (operation = args_nth(c->args, "operation", k)); k++)
            add_acl(c, principal, operation, type, name, to);
}

static int add(struct cli *c)
{
    json_auto_t *acls = json_array(), *body = json_pack("{s:O}", "acls", acls);
    const char *name;

    for (unsigned r = 0; r < ARRAY_LEN(resources); r++)
        for (unsigned i = 0; (name = args_nth(c->args, resources[r].option, i)); i++)
            add_resource(c, resources[r].type, name, acls);
    if (!json_array_size(acls))
        return cli_fail(CLI_USAGE, "specify --principal, --operation and a resource, such as --topic");
    if (json_array_size(acls) > ACLS_MAX)
        return cli_fail(CLI_USAGE, "cannot add more than %d ACLs at once; split them across several commands",
                        ACLS_MAX);
    return change(c, "POST", PATH, body);
}

const struct cli_command cli_acl_commands[] = {
    { "acl list", "CLUSTER", "list a cluster's ACLs",
      "If you specify a resource, the list shows every ACL that applies to it, including wildcard and "
      "prefixed ACLs.", 1, 1,
      list_options, false, list },
    { "acl add", "CLUSTER", "add ACLs that allow or deny operations",
      "You can repeat --principal, --operation and the resource options. One ACL is added for each "
      "combination.",
      1, 1, change_options, false, add },
    { "acl remove", "CLUSTER", "remove the ACLs that match a filter",
      "An option that you omit matches any value. A resource name matches only literal ACLs with exactly "
      "that name, or prefixed ACLs if you add --prefixed.", 1, 1,
      change_options, false, remove_acls },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
