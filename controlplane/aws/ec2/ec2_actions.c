/* The table of supported EC2 actions. */
#include "controlplane/aws/ec2/ec2.h"

static const struct action {
    const char *name;
    rest_fn handle;
} actions[] = {
    { "DescribeSubnets", ec2_describe_subnets },
    { "DescribeVpcs", ec2_describe_vpcs },
    { "DescribeAvailabilityZones", ec2_describe_zones },
    { "DescribeVpcAttribute", ec2_describe_vpc_attribute },
    { "DescribeNetworkInterfaces", ec2_describe_network_interfaces },
    { "DescribeRouteTables", ec2_describe_route_tables },
    { "DescribeSecurityGroups", ec2_describe_security_groups },
    { "CreateSecurityGroup", ec2_create_security_group },
    { "DeleteSecurityGroup", ec2_delete_security_group },
    { "DescribeSecurityGroupRules", ec2_describe_security_group_rules },
    { "AuthorizeSecurityGroupIngress", ec2_authorize_ingress },
    { "AuthorizeSecurityGroupEgress", ec2_authorize_egress },
    { "RevokeSecurityGroupIngress", ec2_revoke_ingress },
    { "RevokeSecurityGroupEgress", ec2_revoke_egress },
    { "ModifySecurityGroupRules", ec2_modify_rules },
    { "UpdateSecurityGroupRuleDescriptionsIngress", ec2_describe_ingress_anew },
    { "UpdateSecurityGroupRuleDescriptionsEgress", ec2_describe_egress_anew },
    { "CreateTags", ec2_create_tags },
    { "DeleteTags", ec2_delete_tags },
    { "DescribeTags", ec2_describe_tags },
};

const char *ec2_action_name(unsigned i)
{
    return i < ARRAY_LEN(actions) ? actions[i].name : NULL;
}

void ec2_dispatch(struct call *c)
{
    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        if (strcmp(c->action, actions[i].name) != 0)
            continue;
        if (ec2_check_request(c))
            actions[i].handle(c);
        return;
    }
    call_refuse(c, 400, "InvalidAction", "", "The action %s is not supported by klamm.", c->action);
}
