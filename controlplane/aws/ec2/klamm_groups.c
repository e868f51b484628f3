#include "controlplane/aws/ec2/klamm_groups.h"

#include <stdlib.h>

#include "common/ip_range.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/fleet/network/vpcs.h"

enum { MEMBERS_MAX = 1000 };

static json_t *describe_rule(struct call *c, const char *id, const json_t *is)
{
    const char *protocol = json_string_value(json_object_get(is, "protocol"));
    int from = (int)json_integer_value(json_object_get(is, "from"));
    int to = (int)json_integer_value(json_object_get(is, "to"));
    bool is_all = strcmp(protocol, "-1") == 0;
    const char *ports = is_all       ? "all"
                        : from == to ? arena_printf(c->arena, "%d", from)
                                     : arena_printf(c->arena, "%d-%d", from, to);

    return json_pack("{s:s, s:s, s:s, s:O}", "ruleId", id, "protocol", is_all ? "all" : protocol, "ports",
                     ports, "source", json_object_get(is, "source"));
}

static json_t *describe_group(struct call *c, const char *id, const json_t *group)
{
    json_t *rules = json_array(), *members = json_object_get(group, "members"), *rule;
    const char *rule_id;

    json_object_foreach (json_object_get(group, "rules"), rule_id, rule)
        if (!json_is_true(json_object_get(json_object_get(rule, "is"), "egress")))
            json_array_append_new(rules, describe_rule(c, rule_id, json_object_get(rule, "is")));
    return json_pack("{s:s, s:O, s:s, s:o, s:o}", "groupId", id, "name", json_object_get(group, "name"),
                     "vpcId", vpcs_of_group(c->store, c->config, id), "ingressRules", rules, "members",
                     members ? json_copy(members) : json_array());
}

static void append_group(struct call *c, const char *id, json_t *group, void *list)
{
    json_array_append_new(list, describe_group(c, id, group));
}

void rest_klamm_list_security_groups(struct call *c)
{
    json_t *list = json_array();

    ec2_each_group(c, append_group, list);
    c->answer = json_pack("{s:o}", "securityGroups", list);
}

/* Returns a copy of the group of the path, or NULL if the call is refused. */
static json_t *copy_group(struct call *c, const char **ret_id)
{
    const json_t *group;

    *ret_id = arena_text(c->arena, c->parameters[0]);
    group = strlen(*ret_id) == c->parameters[0].n ? ec2_group(c, *ret_id) : NULL;
    if (!group)
        call_not_found(c, "groupId", "The security group does not exist.");
    return call_refused(c) ? NULL : json_deep_copy(group);
}

/* Stores the group, which is taken over, unless the call is refused. */
static void store_group(struct call *c, const char *id, json_t *group)
{
    if (call_refused(c)) {
        json_decref(group);
        return;
    }
    c->answer = describe_group(c, id, group);
    ec2_keep(c, id, group);
    log_event(LOG_INFO, "security_group_change", "id=%s", id);
}

static const char *read_query(struct call *c, const char *name)
{
    struct str value = call_query(c, name, 0);

    return value.p ? arena_text(c->arena, value) : "";
}

/* Returns the canonical form in the arena, or NULL if `text` is not an address or range. */
static const char *normalize_range(struct call *c, const char *text)
{
    char canonical[IP_RANGE_TEXT_BYTES];
    struct ip_range range;

    if (!ip_range_parse(text, &range))
        return NULL;
    ip_range_print(&range, canonical);
    return arena_printf(c->arena, "%s", canonical);
}

/* Returns the text after the port, or NULL. */
static const char *parse_port(const char *text, int *ret)
{
    size_t n = strspn(text, "0123456789");
    long port = strtol(text, NULL, 10);

    *ret = (int)port;
    return n && port <= UINT16_MAX ? text + n : NULL;
}

/* Returns a new rule, or NULL if the call is refused. */
static json_t *parse_rule(struct call *c, const char *group_id, const char *source, const char *ports)
{
    const char *range = normalize_range(c, source), *rest;
    const char *kind = !range ? "group" : strchr(range, ':') ? "cidrIpv6" : "cidrIpv4";
    bool is_all = strcmp(ports, "all") == 0;
    int from, to;

    rest = parse_port(ports, &from);
    to = from;
    if (rest && *rest == '-')
        rest = parse_port(rest + 1, &to);
    if (!range && !ec2_group(c, source))
        call_bad(c, "source", "source: must be an IP address, a CIDR range or the ID of a security group.");
    else if (!range && strcmp(vpcs_of_group(c->store, c->config, source),
                              vpcs_of_group(c->store, c->config, group_id)) != 0)
        call_bad(c, "source", "source: a rule can refer only to a security group in the same VPC.");
    if (!is_all && (!rest || *rest || from > to))
        call_bad(c, "ports", "ports: must be a port such as 9094, a range such as 9092-9098, or all.");
    if (call_refused(c))
        return NULL;
    return ec2_rule_new(false, is_all ? "-1" : "tcp", is_all ? -1 : from, is_all ? -1 : to, kind,
                        range ? range : source);
}

/* Returns the ID of an equal rule, in the arena, or NULL. EC2 stores a range as its caller wrote it. */
static const char *find_rule(struct call *c, const json_t *group, const json_t *wanted)
{
    const char *id;
    json_t *rule;

    json_object_foreach (json_object_get(group, "rules"), id, rule) {
        json_auto_t *is = json_copy(json_object_get(rule, "is"));
        const char *range = normalize_range(c, json_string_value(json_object_get(is, "source")));
        bool is_equal;

        if (range)
            json_object_set_new(is, "source", json_string(range));
        is_equal = json_equal(is, json_object_get(wanted, "is"));
        if (is_equal)
            return arena_printf(c->arena, "%s", id);
    }
    return NULL;
}

void rest_klamm_allow_ingress(struct call *c)
{
    const char *id;
    json_t *group = copy_group(c, &id), *rules = json_object_get(group, "rules");
    const char *source = json_get_text_or_empty(c->body, "source");
    json_auto_t *rule = group ? parse_rule(c, id, source, json_get_text_or_empty(c->body, "ports")) : NULL;

    if (rule && !find_rule(c, group, rule))
        json_object_set(rules, ec2_new_id(c, "sgr-"), rule);
    if (json_object_size(rules) > EC2_RULES_MAX)
        call_bad(c, "groupId", "A security group can have at most %d rules.", EC2_RULES_MAX);
    store_group(c, id, group);
}

void rest_klamm_revoke_ingress(struct call *c)
{
    const char *id;
    json_t *group = copy_group(c, &id);
    json_auto_t *rule = group ? parse_rule(c, id, read_query(c, "source"), read_query(c, "ports")) : NULL;
    const char *found = rule ? find_rule(c, group, rule) : NULL;

    if (rule && !found)
        call_not_found(c, "source",
                       "The security group has no rule with exactly this source and these ports.");
    for (; found; found = find_rule(c, group, rule))
        json_object_del(json_object_get(group, "rules"), found);
    store_group(c, id, group);
}

static void change_members(struct call *c, const char *given, bool is_added)
{
    const char *id, *range = normalize_range(c, given);
    json_t *group = copy_group(c, &id), *members = json_array();
    const json_t *old = json_object_get(group, "members");

    for (size_t i = 0; range && i < json_array_size(old); i++)
        if (strcmp(json_string_value(json_array_get(old, i)), range) != 0)
            json_array_append(members, json_array_get(old, i));
    if (!range)
        call_bad(c, "address", "address: must be an IP address or a CIDR range.");
    else if (is_added)
        json_array_append_new(members, json_string(range));
    else if (group && json_array_size(members) == json_array_size(old))
        call_not_found(c, "address", "%s is not a member of the security group.", range);
    if (json_array_size(members) > MEMBERS_MAX)
        call_bad(c, "address", "A security group can have at most %d members. Use a CIDR range.",
                 MEMBERS_MAX);
    json_object_set_new(group, "members", members);
    store_group(c, id, group);
}

void rest_klamm_add_security_group_member(struct call *c)
{
    change_members(c, json_get_text_or_empty(c->body, "address"), true);
}

void rest_klamm_remove_security_group_member(struct call *c)
{
    change_members(c, read_query(c, "address"), false);
}
