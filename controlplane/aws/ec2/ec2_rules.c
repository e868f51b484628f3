/* Rules of security groups: authorized, changed and revoked, each with an id of its own. */
#include "controlplane/aws/ec2/ec2.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "common/json.h"
#include "controlplane/fleet/network/vpcs.h"

enum { RULES_MAX = EC2_RULES_MAX, DESCRIPTION_MAX = 255, PORT_MAX = 65535 };

/* What a rule may let in, as requests and as answers name it. */
static const struct source {
    const char *kind, *list, *item, *told, *told_item;
} sources[] = {
    { "cidrIpv4", "IpRanges", "CidrIp", "ipRanges", "cidrIp" },
    { "cidrIpv6", "Ipv6Ranges", "CidrIpv6", "ipv6Ranges", "cidrIpv6" },
    { "prefixListId", "PrefixListIds", "PrefixListId", "prefixListIds", "prefixListId" },
    { "group", "Groups", "GroupId", "groups", "groupId" },
};

json_t *ec2_rule_new(bool egress, const char *protocol, int from, int to, const char *kind,
                     const char *source)
{
    return json_pack("{s:{s:b, s:s, s:i, s:i, s:s, s:s}, s:{}}", "is", "egress", egress, "protocol",
                     protocol, "from", from, "to", to, "kind", kind, "source", source, "tags");
}

/* --- reading requests --- */

/* As AWS tells it: names where there are some. */
static const char *protocol_of(struct call *c, const char *prefix)
{
    static const struct {
        const char *given, *told;
    } names[] = {
        { "all", "-1" }, { "6", "tcp" }, { "17", "udp" }, { "1", "icmp" }, { "58", "icmpv6" }
    };
    const char *given = ec2_text(c, arena_printf(c->arena, "%sIpProtocol", prefix));
    char *lower = arena_printf(c->arena, "%s", given ? given : "");
    char *end;
    long number;

    for (char *p = lower; *p; p++)
        *p = (char)(*p >= 'A' && *p <= 'Z' ? *p - 'A' + 'a' : *p);
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(lower, names[i].given) == 0 || strcmp(lower, names[i].told) == 0)
            return names[i].told;
    number = strtol(lower, &end, 10);
    if (!given || !*given)
        ec2_refuse_missing(c, "ipProtocol");
    else if (*end || number < 0 || number > 255)
        ec2_refuse_value(c, "Invalid value '%.32s' for IP protocol. Unknown protocol.", given);
    return lower;
}

static int port_of(struct call *c, const char *prefix, const char *name, const char *protocol)
{
    const char *text = ec2_text(c, arena_printf(c->arena, "%s%s", prefix, name));
    bool needed = strcmp(protocol, "tcp") == 0 || strcmp(protocol, "udp") == 0;
    char *end = NULL;
    long port = text ? strtol(text, &end, 10) : -1;

    if (strcmp(protocol, "-1") == 0)
        return -1; /* all ports, whatever is said */
    if (text && (!*text || *end || port < -1 || port > PORT_MAX))
        ec2_refuse_value(c, "%s: '%.32s' must be an integer from -1 to %d.", name, text, PORT_MAX);
    else if (!text && needed)
        ec2_refuse_value(c,
                         "Invalid value 'Must specify both from and to ports with TCP/UDP.' for portRange.");
    return (int)port;
}

static bool is_cidr(const char *text, int family, int bits_max)
{
    char address[INET6_ADDRSTRLEN];
    const char *slash = strchr(text, '/');
    uint8_t binary[16];
    char *end = NULL;
    long bits = slash ? strtol(slash + 1, &end, 10) : -1;

    if (!slash || (size_t)(slash - text) >= sizeof(address) || !slash[1] || *end || bits < 0 ||
        bits > bits_max)
        return false;
    memcpy(address, text, (size_t)(slash - text));
    address[slash - text] = 0;
    return inet_pton(family, address, binary) == 1;
}

static void check_same_vpc(struct call *c, const char *source)
{
    const char *vpc = vpcs_of_group(c->store, c->config, source), *id;

    if (ec2_named_group(c, &id) && strcmp(vpc, vpcs_of_group(c->store, c->config, id)) != 0)
        call_refuse(c, 400, "InvalidGroup.NotFound", "",
                    "The security group '%s' belongs to another VPC, %s. A rule can refer only to a group in "
                    "the same VPC.", source, vpc);
}

static void check_source(struct call *c, const struct source *s, const char *value)
{
    if ((s == &sources[0] && !is_cidr(value, AF_INET, 32)) ||
        (s == &sources[1] && !is_cidr(value, AF_INET6, 128)))
        ec2_refuse_value(c, "CIDR block %.80s is malformed", value);
    else if (s == &sources[3] && !ec2_group(c, value))
        call_refuse(c, 400, "InvalidGroup.NotFound", "",
                    "The security group '%.80s' does not exist", value);
    else if (s == &sources[3])
        check_same_vpc(c, value);
    else if (!*value || strlen(value) > DESCRIPTION_MAX)
        ec2_refuse_value(c, "%s: '%.80s' is invalid.", s->item, value);
}

/* `prefix` has protocol and ports, `value` is what `s` says. */
static json_t *read_rule(struct call *c, bool egress, const char *prefix, const struct source *s,
                         const char *value, const char *description)
{
    const char *protocol = protocol_of(c, prefix);
    int from = port_of(c, prefix, "FromPort", protocol),
        to = port_of(c, prefix, "ToPort", protocol);
    json_t *rule;

    check_source(c, s, value);
    if (description && strlen(description) > DESCRIPTION_MAX)
        ec2_refuse_value(c, "Description: must have at most %d characters.", DESCRIPTION_MAX);
    rule = ec2_rule_new(egress, protocol, from, to, s->kind, value);
    if (description)
        json_object_set_new(rule, "description", json_string(description));
    return rule;
}

/* All that one IpPermissions.N names. */
static void read_permission(struct call *c, bool egress, const char *prefix, json_t *rules)
{
    size_t before = json_array_size(rules);

    for (unsigned s = 0; s < ARRAY_LEN(sources); s++)
        for (unsigned i = 1; i <= EC2_ITEMS_MAX; i++) {
            const char *at = arena_printf(c->arena, "%s%s.%u.", prefix, sources[s].list, i);
            const char *value = ec2_text(c, arena_printf(c->arena, "%s%s", at, sources[s].item));

            if (!value)
                break;
            json_array_append_new(
                rules, read_rule(c, egress, prefix, &sources[s], value,
                                 ec2_text(c, arena_printf(c->arena, "%sDescription", at))));
        }
    if (json_array_size(rules) == before)
        call_refuse(
            c, 400, "MissingParameter", "",
            "The request must contain a CIDR range, a prefix list or a security group for each permission.");
}

/* The rules of IpPermissions, or of the single CidrIp that older clients send; a new list. */
static json_t *read_permissions(struct call *c, bool egress)
{
    const char *single = ec2_text(c, "CidrIp");
    json_t *rules = json_array();

    for (unsigned i = 1; i <= EC2_ITEMS_MAX; i++) {
        const char *prefix = arena_printf(c->arena, "IpPermissions.%u.", i);

        if (!call_query(c, arena_printf(c->arena, "%sIpProtocol", prefix), 0).p)
            break;
        read_permission(c, egress, prefix, rules);
    }
    if (single)
        json_array_append_new(rules, read_rule(c, egress, "", &sources[0], single, NULL));
    return rules;
}

/* --- telling --- */

static void put_source(struct call *c, const json_t *rule, const struct source *s, struct buf *b)
{
    const char *description = json_get_text(rule, "description");

    buf_put_text(b, "<item>");
    if (s == &sources[3])
        ec2_put(b, "userId", c->config->account_id);
    ec2_put(b, s->told_item, json_get_text(json_object_get(rule, "is"), "source"));
    if (description)
        ec2_put(b, "description", description);
    buf_put_text(b, "</item>");
}

static bool is_same_range(const json_t *is, const json_t *other)
{
    static const char *const names[] = { "egress", "protocol", "from", "to" };

    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (!json_equal(json_object_get(is, names[i]), json_object_get(other, names[i])))
            return false;
    return true;
}

static void put_ports(struct call *c, const json_t *is, struct buf *b)
{
    ec2_put(b, "ipProtocol", json_get_text(is, "protocol"));
    if (strcmp(json_get_text(is, "protocol"), "-1") == 0)
        return;
    ec2_put(b, "fromPort", arena_printf(c->arena, "%d", (int)json_get_int(is, "from")));
    ec2_put(b, "toPort", arena_printf(c->arena, "%d", (int)json_get_int(is, "to")));
}

/* One permission: all rules of the same protocol and ports. */
static void put_permission(struct call *c, json_t *rules, const json_t *is, struct buf *b)
{
    const char *id;
    json_t *rule;

    buf_put_text(b, "<item>");
    put_ports(c, is, b);
    for (unsigned s = 0; s < ARRAY_LEN(sources); s++) {
        buf_printf(b, "<%s>", sources[s].told);
        json_object_foreach (rules, id, rule) {
            const json_t *its = json_object_get(rule, "is");

            if (is_same_range(its, is) && strcmp(json_get_text(its, "kind"), sources[s].kind) == 0)
                put_source(c, rule, &sources[s], b);
        }
        buf_printf(b, "</%s>", sources[s].told);
    }
    buf_put_text(b, "</item>");
}

static bool is_first(json_t *rules, const char *id, const json_t *is)
{
    const char *other;
    json_t *rule;

    json_object_foreach (rules, other, rule)
        if (is_same_range(json_object_get(rule, "is"), is))
            return strcmp(other, id) == 0;
    return true;
}

void ec2_put_permissions(struct call *c, const json_t *group, bool egress, struct buf *b)
{
    const char *name = egress ? "ipPermissionsEgress" : "ipPermissions", *id;
    json_t *rules = json_object_get(group, "rules"), *rule;

    buf_printf(b, "<%s>", name);
    json_object_foreach (rules, id, rule) {
        const json_t *is = json_object_get(rule, "is");

        if (json_get_bool(is, "egress") == egress && is_first(rules, id, is))
            put_permission(c, rules, is, b);
    }
    buf_printf(b, "</%s>", name);
}

static void put_reference(struct call *c, const char *group_id, const json_t *is, struct buf *b)
{
    if (strcmp(json_get_text(is, "kind"), "group") != 0)
        return;
    buf_put_text(b, "<referencedGroupInfo>");
    ec2_put(b, "groupId", json_get_text(is, "source"));
    ec2_put(b, "userId", c->config->account_id);
    ec2_put(b, "vpcId", vpcs_of_group(c->store, c->config, group_id));
    buf_put_text(b, "</referencedGroupInfo>");
}

static const char *source_if(const json_t *is, const char *kind)
{
    return strcmp(json_get_text(is, "kind"), kind) == 0 ? json_get_text(is, "source") : NULL;
}

static void rule_item(struct call *c, struct ec2_question *q, const char *group_id, const char *id,
                      const json_t *rule)
{
    const json_t *is = json_object_get(rule, "is");
    const struct ec2_attribute a[] = {
        { "securityGroupRuleId", "security-group-rule-id", id },
        { "groupId", "group-id", group_id },
        { "groupOwnerId", NULL, c->config->account_id },
        { "isEgress", NULL, json_get_bool(is, "egress") ? "true" : "false" },
        { "ipProtocol", NULL, json_get_text(is, "protocol") },
        { "fromPort", NULL, arena_printf(c->arena, "%d", (int)json_get_int(is, "from")) },
        { "toPort", NULL, arena_printf(c->arena, "%d", (int)json_get_int(is, "to")) },
        { "cidrIpv4", NULL, source_if(is, "cidrIpv4") },
        { "cidrIpv6", NULL, source_if(is, "cidrIpv6") },
        { "prefixListId", NULL, source_if(is, "prefixListId") },
        { "description", NULL, json_get_text(rule, "description") },
        { "securityGroupRuleArn", NULL,
          arena_printf(c->arena, "arn:aws:ec2:%s:%s:security-group-rule/%s", c->config->region,
                       c->config->account_id, id) },
        { NULL, NULL, NULL },
    };
    OWNED_BUF reference = { 0 };

    put_reference(c, group_id, is, &reference);
    ec2_item(c, q, a, json_object_get(rule, "tags"), arena_printf(c->arena, "%s %s", group_id, id),
             &reference);
}

static void group_rules(struct call *c, const char *group_id, json_t *group, void *q)
{
    json_t *rules = json_object_get(group, "rules");
    size_t n;
    const char **ids = document_list_keys(c, rules, "", &n);

    for (size_t i = 0; i < n; i++)
        rule_item(c, q, group_id, ids[i], json_object_get(rules, ids[i]));
}

void ec2_describe_security_group_rules(struct call *c)
{
    static const char *const filters[] = { "group-id", "security-group-rule-id", NULL };
    struct ec2_question q = { .set = "securityGroupRuleSet", .id_parameter = "SecurityGroupRuleId",
                              .missing = "InvalidSecurityGroupRuleId.NotFound", .filters = filters,
                              .paged = true };

    ec2_begin(c, &q);
    ec2_each_group(c, group_rules, &q);
    ec2_end(c, &q);
}

/* --- changing --- */

static const char *find_same(json_t *rules, const json_t *is)
{
    const char *id;
    json_t *rule;

    json_object_foreach (rules, id, rule)
        if (json_equal(json_object_get(rule, "is"), is))
            return id;
    return NULL;
}

/* The rules are added to `group`, a copy; their ids in `ret_ids`. */
static void add_rules(struct call *c, json_t *group, json_t *wanted, json_t *ret_ids)
{
    json_t *rules = json_object_get(group, "rules"), *rule;
    json_auto_t *tags = ec2_specified_tags(c);
    size_t i;

    json_array_foreach(wanted, i, rule)
    {
        const json_t *is = json_object_get(rule, "is");
        const char *id = ec2_new_id(c, "sgr-");

        if (find_same(rules, is))
            call_refuse(c, 400, "InvalidPermission.Duplicate", "",
                        "the specified rule \"peer: %.80s, %s, from port: %d, to port: %d, ALLOW\" "
                        "already exists",
                        json_get_text(is, "source"), json_get_text(is, "protocol"),
                        (int)json_get_int(is, "from"), (int)json_get_int(is, "to"));
        json_object_set_new(rule, "tags", json_deep_copy(tags));
        json_object_set(rules, id, rule);
        json_array_append_new(ret_ids, json_string(id));
    }
    if (json_object_size(rules) > RULES_MAX)
        call_refuse(c, 400, "RulesPerSecurityGroupLimitExceeded", "",
                    "The maximum number of rules per security group has been reached: %d.",
                    RULES_MAX);
}

static bool is_for_egress(const struct call *c)
{
    return strstr(c->operation->name, "Egress");
}

/* Stores a changed copy of the group, unless the call is refused. */
static void save_group(struct call *c, const char *id, json_t *group)
{
    if (call_refused(c))
        return;
    ec2_keep(c, id, json_incref(group));
    buf_put_text(&c->xml, "<return>true</return>");
}

void ec2_authorize_rules(struct call *c)
{
    bool egress = is_for_egress(c);
    const char *id;
    json_auto_t *group = json_deep_copy(ec2_named_group(c, &id)), *wanted = read_permissions(c, egress);
    json_auto_t *ids = json_array();
    json_t *one;
    struct ec2_question all = { .max = RULES_MAX };
    size_t i;

    if (!json_array_size(wanted))
        ec2_refuse_missing(c, "ipPermissions");
    if (group)
        add_rules(c, group, wanted, ids);
    save_group(c, id, group);
    if (call_refused(c))
        return;
    buf_put_text(&c->xml, "<securityGroupRuleSet>");
    json_array_foreach(ids, i, one)
        rule_item(c, &all, id, json_string_value(one),
                  json_object_get(json_object_get(group, "rules"), json_string_value(one)));
    buf_put_text(&c->xml, "</securityGroupRuleSet>");
}

/* Each direction has its own IAM action, so an ID must not reach a rule of the other direction. */
static json_t *find_by_id(struct call *c, json_t *rules, const char *id, bool egress)
{
    json_t *rule = json_object_get(rules, id);

    if (rule && json_get_bool(json_object_get(rule, "is"), "egress") == egress)
        return rule;
    call_refuse(c, 400, "InvalidSecurityGroupRuleId.NotFound", "",
                "The security group rule ID '%.80s' does not exist", id);
    return NULL;
}

/* By their ids. How many were named. */
static unsigned remove_named(struct call *c, json_t *rules, bool egress)
{
    unsigned n = 0;
    struct str id;

    for (; (id = ec2_numbered(c, "SecurityGroupRuleId", n)).p; n++)
        if (find_by_id(c, rules, id.p, egress))
            json_object_del(rules, id.p);
    return n;
}

void ec2_revoke_rules(struct call *c)
{
    bool egress = is_for_egress(c);
    const char *id, *same;
    json_auto_t *group = json_deep_copy(ec2_named_group(c, &id)), *given = read_permissions(c, egress);
    json_t *rules = json_object_get(group, "rules"), *rule;
    size_t i;

    if (group && !remove_named(c, rules, egress) && !json_array_size(given))
        ec2_refuse_missing(c, "ipPermissions");
    json_array_foreach(given, i, rule)
    {
        same = group ? find_same(rules, json_object_get(rule, "is")) : NULL;
        if (same)
            json_object_del(rules, arena_printf(c->arena, "%s", same));
        else if (group)
            call_refuse(c, 400, "InvalidPermission.NotFound", "",
                        "The specified rule does not exist in this security group.");
    }
    save_group(c, id, group);
}

/* What SecurityGroupRule.N.SecurityGroupRule. says; NULL: refused. */
static json_t *read_change(struct call *c, bool egress, const char *prefix)
{
    static const char *const names[] = { "CidrIpv4", "CidrIpv6", "PrefixListId",
                                         "ReferencedGroupId" };
    const char *description = ec2_text(c, arena_printf(c->arena, "%sDescription", prefix));

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        const char *value = ec2_text(c, arena_printf(c->arena, "%s%s", prefix, names[i]));

        if (value)
            return read_rule(c, egress, prefix, &sources[i], value, description);
    }
    call_refuse(c, 400, "MissingParameter", "",
                "The request must contain a CIDR range, a prefix list or a security group for each rule.");
    return NULL;
}

void ec2_modify_rules(struct call *c)
{
    const char *id, *rule_id;
    json_auto_t *group = json_deep_copy(ec2_named_group(c, &id));
    json_t *rules = json_object_get(group, "rules");

    for (unsigned i = 1; group && i <= EC2_ITEMS_MAX; i++) {
        const char *at = arena_printf(c->arena, "SecurityGroupRule.%u.", i);
        json_t *old, *rule;

        rule_id = ec2_text(c, arena_printf(c->arena, "%sSecurityGroupRuleId", at));
        if (!rule_id)
            break;
        old = json_object_get(rules, rule_id);
        if (!old) {
            call_refuse(c, 400, "InvalidSecurityGroupRuleId.NotFound", "",
                        "The security group rule ID '%.80s' does not exist", rule_id);
            continue;
        }
        rule = read_change(c, json_get_bool(json_object_get(old, "is"), "egress"),
                           arena_printf(c->arena, "%sSecurityGroupRule.", at));
        if (rule) {
            json_object_set(rule, "tags", json_object_get(old, "tags"));
            json_object_set_new(rules, rule_id, rule);
        }
    }
    save_group(c, id, group);
}

static void describe_by_id(struct call *c, json_t *rules, bool egress)
{
    json_t *item;
    size_t i;

    json_array_foreach(json_object_get(c->body, "SecurityGroupRuleDescription"), i, item)
    {
        const char *id = json_get_text(item, "SecurityGroupRuleId");
        json_t *rule = find_by_id(c, rules, id, egress), *description = json_object_get(item, "Description");

        if (json_string_length(description) > DESCRIPTION_MAX)
            ec2_refuse_value(c, "Description: must have at most %d characters.", DESCRIPTION_MAX);
        else if (rule && description)
            json_object_set(rule, "description", description);
        else if (rule)
            json_object_del(rule, "description");
    }
}

/* UpdateSecurityGroupRuleDescriptions: IpPermissions name the rules and say what their descriptions
 * become. */
void ec2_update_rule_descriptions(struct call *c)
{
    bool egress = is_for_egress(c);
    const char *id, *same;
    json_auto_t *group = json_deep_copy(ec2_named_group(c, &id)), *given = read_permissions(c, egress);
    json_t *rules = json_object_get(group, "rules"), *rule;
    size_t i;

    if (group)
        describe_by_id(c, rules, egress);
    json_array_foreach(given, i, rule)
    {
        same = group ? find_same(rules, json_object_get(rule, "is")) : NULL;
        if (same && json_object_get(rule, "description"))
            json_object_set(json_object_get(rules, same), "description",
                            json_object_get(rule, "description"));
        else if (same)
            json_object_del(json_object_get(rules, same), "description");
        else
            call_refuse(c, 400, "InvalidPermission.NotFound", "",
                        "The specified rule does not exist in this security group.");
    }
    save_group(c, id, group);
}
