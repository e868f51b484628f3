/* The table of supported EC2 actions. */
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/aws/ec2/ec2_networks.h"

const struct aws_operation ec2_operations[] = {
    READS("DescribeSubnets", ec2_describe_subnets),
    READS("DescribeVpcs", ec2_describe_vpcs),
    READS("DescribeAvailabilityZones", ec2_describe_zones),
    READS("DescribeVpcAttribute", ec2_describe_vpc_attribute),
    CHANGES("CreateVpc", ec2_create_vpc),
    CHANGES("DeleteVpc", ec2_delete_vpc),
    CHANGES("ModifyVpcAttribute", ec2_modify_vpc_attribute),
    CHANGES("CreateSubnet", ec2_create_subnet),
    CHANGES("DeleteSubnet", ec2_delete_subnet),
    CHANGES("ModifySubnetAttribute", ec2_modify_subnet_attribute),
    READS("DescribeNetworkInterfaces", ec2_describe_network_interfaces),
    READS("DescribeRouteTables", ec2_describe_route_tables),
    READS("DescribeSecurityGroups", ec2_describe_security_groups),
    CHANGES("CreateSecurityGroup", ec2_create_security_group),
    CHANGES("DeleteSecurityGroup", ec2_delete_security_group),
    READS("DescribeSecurityGroupRules", ec2_describe_security_group_rules),
    CHANGES("AuthorizeSecurityGroupIngress", ec2_authorize_rules),
    CHANGES("AuthorizeSecurityGroupEgress", ec2_authorize_rules),
    CHANGES("RevokeSecurityGroupIngress", ec2_revoke_rules),
    CHANGES("RevokeSecurityGroupEgress", ec2_revoke_rules),
    CHANGES("ModifySecurityGroupRules", ec2_modify_rules),
    CHANGES("UpdateSecurityGroupRuleDescriptionsIngress", ec2_update_rule_descriptions),
    CHANGES("UpdateSecurityGroupRuleDescriptionsEgress", ec2_update_rule_descriptions),
    CHANGES("CreateTags", ec2_create_tags),
    CHANGES("DeleteTags", ec2_delete_tags),
    READS("DescribeTags", ec2_describe_tags),
    { .name = NULL },
};

static const char *get_advice(const char *action)
{
    static const char routing[] = "klamm does not route traffic: brokers use the network of their nodes. "
                                  "Remove the resource; clusters do not need it.";
    static const struct {
        const char *word, *advice;
    } all[] = {
        { "Gateway", routing },
        { "Route", routing },
        { "Vpn", routing },
        { "Peering", routing },
        { "Address", "klamm has no Elastic IP addresses. Remove the resource, and use the agent option "
                     "--advertise to give a node a public address." },
        { "Endpoint", "klamm has no VPC endpoints. Remove the resource, and connect to klammd and the "
                      "brokers directly." },
        { "NetworkAcl", "klamm has no network ACLs. Use security groups to filter connections." },
        { "CidrBlock", "A VPC or subnet has one IPv4 CIDR block, which is set at its creation." },
        { "Dhcp", "klamm does not configure client machines. Remove the resource." },
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (strstr(action, all[i].word))
            return all[i].advice;
    return "Of EC2, klamm has only VPCs, subnets, security groups and their tags. Remove the resource, or "
           "manage it with a client or provider that does not use klamm's endpoint.";
}

void ec2_refuse_action(struct call *c, const char *action)
{
    call_refuse(c, 400, "InvalidAction", "", "The EC2 action %.80s is not supported by klamm. %s", action,
                get_advice(action));
}
