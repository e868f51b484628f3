/* Checks that apply to the request of every EC2 action before its handler runs. */
#include <strings.h>

#include "common/json.h"
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/fleet/network/vpcs.h"

/* Handlers read a list up to the first item without `required`, and at most `most` items. */
static const json_t *check_list(struct call *c, const json_t *parent, const char *name, const char *required,
                                unsigned most)
{
    const json_t *list = json_object_get(parent, name);

    if (json_array_size(list) > most)
        ec2_refuse_value(c, "%s: at most %u items are allowed.", name, most);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!json_get_text(json_array_get(list, i), required))
            call_refuse(c, 400, "MissingParameter", "", "Each item of %s must contain the parameter %s", name,
                        required);
    return list;
}

/* Refuses a member unless it is absent, empty or equal to `allowed`, which may be NULL. */
static void check_unsupported(struct call *c, const json_t *parent, const char *name, const char *allowed,
                              const char *advice)
{
    const char *value = json_get_text(parent, name);

    if (value && *value && (!allowed || strcmp(value, allowed) != 0))
        ec2_refuse_value(c, "%s: '%.80s' is not supported by klamm. %s", name, value, advice);
}

static void check_source_group(struct call *c, const json_t *pair)
{
    static const char advice[] = "A rule can refer only to a group in the same account and VPC.";
    const char *group = json_get_text(pair, "GroupId");
    const char *vpc = group ? vpcs_of_group(c->store, c->config, group) : NULL;

    check_unsupported(c, pair, "UserId", c->config->account_id, advice);
    check_unsupported(c, pair, "VpcId", vpc ? vpc : c->config->vpc_id, advice);
    check_unsupported(c, pair, "VpcPeeringConnectionId", NULL, advice);
}

static void check_permissions(struct call *c)
{
    static const char advice[] = "Specify the group's ID in IpPermissions.";
    const json_t *all = check_list(c, c->body, "IpPermissions", "IpProtocol", EC2_ITEMS_MAX);

    check_unsupported(c, c->body, "SourceSecurityGroupName", NULL, advice);
    check_unsupported(c, c->body, "SourceSecurityGroupOwnerId", NULL, advice);
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        const json_t *groups = check_list(c, one, "Groups", "GroupId", EC2_ITEMS_MAX);

        (void)check_list(c, one, "IpRanges", "CidrIp", EC2_ITEMS_MAX);
        (void)check_list(c, one, "Ipv6Ranges", "CidrIpv6", EC2_ITEMS_MAX);
        (void)check_list(c, one, "PrefixListIds", "PrefixListId", EC2_ITEMS_MAX);
        for (size_t j = 0; j < json_array_size(groups); j++)
            check_source_group(c, json_array_get(groups, j));
    }
}

static void check_rule_changes(struct call *c)
{
    static const char *const sources[] = { "CidrIpv4", "CidrIpv6", "PrefixListId", "ReferencedGroupId" };
    const json_t *all = check_list(c, c->body, "SecurityGroupRule", "SecurityGroupRuleId", EC2_ITEMS_MAX);

    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *rule = json_object_get(json_array_get(all, i), "SecurityGroupRule");
        unsigned n = 0;

        for (size_t j = 0; j < ARRAY_LEN(sources); j++)
            n += json_get_text(rule, sources[j]) != NULL;
        if (n > 1)
            call_refuse(c, 400, "InvalidParameterCombination", "",
                        "A rule can have only one of CidrIpv4, CidrIpv6, PrefixListId and "
                        "ReferencedGroupId.");
    }
    (void)check_list(c, c->body, "SecurityGroupRuleDescription", "SecurityGroupRuleId", EC2_ITEMS_MAX);
}

/* The permission check has seen all tags of the request, so all of them must be applied. */
static void check_tags(struct call *c)
{
    const char *type = strcmp(c->action, "CreateSecurityGroup") == 0 ? "security-group"
                       : strcmp(c->action, "CreateVpc") == 0         ? "vpc"
                       : strcmp(c->action, "CreateSubnet") == 0      ? "subnet"
                                                                     : "security-group-rule";
    const json_t *specification =
        json_array_get(check_list(c, c->body, "TagSpecification", "ResourceType", 1), 0);
    const char *given = json_get_text(specification, "ResourceType");

    if (given && strcmp(given, type) != 0)
        ec2_refuse_value(c, "'%.80s' is not a valid taggable resource type for this operation.", given);
    (void)check_list(c, specification, "Tag", "Key", UINT32_MAX);
    (void)check_list(c, c->body, "Tag", "Key", UINT32_MAX);
    if (json_array_size(json_object_get(c->body, "ResourceId")) > QUERY_VALUES_MAX)
        ec2_refuse_value(c, "ResourceId: at most %d values are allowed.", QUERY_VALUES_MAX);
}

bool ec2_check_request(struct call *c)
{
    const char *dry_run = json_get_text(c->body, "DryRun");

    check_permissions(c);
    check_rule_changes(c);
    check_tags(c);
    if (dry_run && strcasecmp(dry_run, "true") == 0)
        call_refuse(c, 412, "DryRunOperation", "", "Request would have succeeded, but DryRun flag is set.");
    else if (dry_run && strcasecmp(dry_run, "false") != 0)
        ec2_refuse_value(c, "DryRun: '%.32s' must be true or false.", dry_run);
    return !call_refused(c);
}
