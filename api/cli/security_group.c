#include "api/cli/security_group.h"

#include <stdio.h>

#include "api/cli/print.h"

#define GROUPS "/klamm/v1/security-groups"
#define FIREWALL "/klamm/v1/clusters/%s/firewall"
#define CLIENT_PORTS "9092-9098"

static const struct cli_option rule_options[] = {
    { "from", "SOURCE", "IP address, CIDR range or security group ID (required)" },
    { "ports", "PORTS", "TCP port or range, numbered as on MSK, or all (default: " CLIENT_PORTS ")" },
    { NULL, NULL, NULL },
};

static void put_list(const json_t *list, struct buf *ret)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_is_string(json_array_get(list, i)))
            buf_printf(ret, "%s%s", i ? ", " : "", json_string_value(json_array_get(list, i)));
}

static json_t *summarize_firewall(const json_t *firewall)
{
    const char *reason = cli_text(firewall, "reason");
    OWNED_BUF text = { 0 };

    put_list(json_object_get(firewall, "securityGroups"), &text);
    buf_printf(&text, " (%s%s%s)", cli_text(firewall, "state"), *reason ? ": " : "", reason);
    return json_string(buf_text(&text));
}

json_t *security_group_summarize(struct cli *c, const char *cluster_arn)
{
    json_auto_t *firewall = cli_try_get(c, FIREWALL, cluster_arn);

    return firewall ? summarize_firewall(firewall) : json_string("unknown");
}

static void warn_if_closed(const json_t *firewall)
{
    const char *group = json_string_value(json_array_get(json_object_get(firewall, "securityGroups"), 0));

    if (group && strcmp(cli_text(firewall, "state"), "OFF") != 0 &&
        json_is_false(json_object_get(firewall, "admitsClients")))
        (void)fprintf(stderr,
                      "klamm: note: the cluster's security groups allow no clients except those on its own "
                      "nodes. To allow others, run `klamm firewall allow %s --from CIDR`.\n",
                      group);
}

void security_group_warn_if_closed(struct cli *c, const char *cluster_arn)
{
    json_auto_t *firewall = cli_try_get(c, FIREWALL, cluster_arn);

    warn_if_closed(firewall);
}

/* One row for each rule, or a single row for a group without rules. */
static void append_rows(const json_t *group, json_t *rows)
{
    const json_t *rules = json_object_get(group, "ingressRules");
    OWNED_BUF members = { 0 };

    put_list(json_object_get(group, "members"), &members);
    for (size_t i = 0; i == 0 || i < json_array_size(rules); i++)
        json_array_append_new(rows, json_pack("{s:s, s:s, s:O*, s:s}", "id", cli_text(group, "groupId"),
                                              "name", cli_text(group, "name"), "rule",
                                              json_array_get(rules, i), "members",
                                              i ? "" : buf_text(&members)));
}

/* `answer` is one group, or the list of all. */
static void print_groups(const struct cli *c, const json_t *answer)
{
    static const struct table_column columns[] = {
        { "GROUP", "id" },         { "NAME", "name" },        { "PROTOCOL", "rule.protocol" },
        { "PORTS", "rule.ports" }, { "FROM", "rule.source" }, { "MEMBERS", "members" },
        { NULL, NULL },
    };
    const json_t *groups = json_object_get(answer, "securityGroups");
    json_auto_t *rows = NULL;

    if (c->json) {
        cli_print_json(groups ? groups : answer);
        return;
    }
    rows = json_array();
    if (!groups)
        append_rows(answer, rows);
    for (size_t i = 0; i < json_array_size(groups); i++)
        append_rows(json_array_get(groups, i), rows);
    print_table(columns, rows);
}

/* `body` is taken over. */
static int call_and_print(struct cli *c, const char *method, const char *target, json_t *body)
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, method, target, body, &answer);

    if (!code)
        print_groups(c, answer);
    json_decref(body);
    return code;
}

static int list_groups(struct cli *c)
{
    return call_and_print(c, "GET", GROUPS, NULL);
}

static int change_rule(struct cli *c, bool is_added)
{
    const char *source = args_get(c->args, "from"), *ports = args_get(c->args, "ports");
    OWNED_MEM char *target = mem_strdup(GROUPS "/{1}/rules");

    if (!source)
        return cli_fail(CLI_USAGE, "--from is required: an IP address, a CIDR range or a security group ID");
    ports = ports ? ports : CLIENT_PORTS;
    if (is_added)
        return call_and_print(c, "POST", target, json_pack("{s:s, s:s}", "source", source, "ports", ports));
    rest_extend_query(&target, "source", source);
    rest_extend_query(&target, "ports", ports);
    return call_and_print(c, "DELETE", target, NULL);
}

static int allow_source(struct cli *c)
{
    return change_rule(c, true);
}

static int revoke_source(struct cli *c)
{
    return change_rule(c, false);
}

static int add_member(struct cli *c)
{
    return call_and_print(c, "POST", GROUPS "/{1}/members",
                          json_pack("{s:s}", "address", c->args->positional[1]));
}

static int remove_member(struct cli *c)
{
    return call_and_print(c, "DELETE", GROUPS "/{1}/members?address={2}", NULL);
}

static void print_status(const json_t *firewall)
{
    static const struct table_column columns[] = {
        { "NODE", "name" }, { "STATE", "state" }, { "REASON", "reason" }, { NULL, NULL }
    };

    print_table(columns, json_object_get(firewall, "nodes"));
    warn_if_closed(firewall);
}

static int show_status(struct cli *c)
{
    return cli_show(c, "GET", "/klamm/v1/clusters/{cluster}/firewall", NULL, print_status);
}

const struct cli_command cli_security_group_commands[] = {
    { "firewall list", "", "list security groups with their ingress rules and members", NULL, 0, 0,
      NULL, CLI_CALLS, list_groups },
    { "firewall allow", "GROUP", "add an ingress rule to a security group",
      "GROUP is a group ID, such as sg-1. Use MSK's port numbers in every network mode: 9092 (plaintext), "
      "9094 (TLS), 9096 (SCRAM), 9098 (IAM), 9194-9198 (public access), 11001-11002 (metrics) and "
      "14001-14100 (multi-VPC).",
      1, 1, rule_options, CLI_CALLS, allow_source },
    { "firewall revoke", "GROUP", "remove an ingress rule from a security group",
      "The source and the ports must be those of the rule. Established connections stay open.", 1, 1,
      rule_options, CLI_CALLS, revoke_source },
    { "firewall join", "GROUP ADDRESS", "make client machines members of a security group",
      "ADDRESS is an IP address or a CIDR range. Rules that have GROUP as their source then allow it.", 2, 2,
      NULL, CLI_CALLS, add_member },
    { "firewall leave", "GROUP ADDRESS", "remove client machines from a security group", NULL, 2, 2,
      NULL, CLI_CALLS, remove_member },
    { "firewall status", "CLUSTER", "show whether a cluster's nodes enforce its security groups", NULL,
      1, 1, NULL, CLI_CALLS, show_status },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
