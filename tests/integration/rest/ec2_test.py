"""EC2 beside MSK, as terraform-provider-aws and boto3 call it: the VPC, security groups, rules, tags, pages.

    ec2_test.py KLAMMD [TEST...]"""
import sys

import rest_test
from klammd import ACCOUNT, SUBNETS, Klammd, run_tests
from rest_test import active, client, gone, refused

ALL_OUT = {"IpProtocol": "-1", "FromPort": 0, "ToPort": 0, "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}


def permission(port=9092, **source):
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, **(source or {"IpRanges": [{"CidrIp": "10.0.0.0/8"}]})}


def filters(**members):
    return [{"Name": name.replace("__", ":").replace("_", "-"), "Values": v if isinstance(v, list) else [v]}
            for name, v in members.items()]


def group(c, id_):
    return c.describe_security_groups(GroupIds=[id_])["SecurityGroups"][0]


def test_data_sources_find_the_vpc_its_subnets_and_zones():
    c = client("ec2")
    for name, value in (("isDefault", "true"), ("is-default", "true"), ("cidr", "127.77.0.0/16"), ("cidrBlock", "127.77.0.0/16"),
                        ("state", "available"), ("vpcId", "vpc-*")):
        assert [v["VpcId"] for v in c.describe_vpcs(Filters=[{"Name": name, "Values": [value]}])["Vpcs"]] == ["vpc-1"], name
    assert c.describe_vpcs(Filters=filters(is_default="false"))["Vpcs"] == []
    vpc = c.describe_vpcs()["Vpcs"][0]
    assert vpc["CidrBlockAssociationSet"][0]["CidrBlockState"]["State"] == "associated", vpc
    for name in ("enableDnsHostnames", "enableDnsSupport", "enableNetworkAddressUsageMetrics"):
        told = c.describe_vpc_attribute(VpcId="vpc-1", Attribute=name)
        assert isinstance(told[name[0].upper() + name[1:]]["Value"], bool), told
    refused(c.describe_vpc_attribute, "InvalidVpcID.NotFound", "vpc-2", VpcId="vpc-2", Attribute="enableDnsSupport")
    for name, value, found in (("availabilityZone", "us-east-1a", 2), ("availability-zone", "us-east-1a", 2),
                               ("availabilityZoneId", "us-east-1b", 1), ("defaultForAz", "false", 1), ("default-for-az", "true", 3),
                               ("cidrBlock", "127.77.2.0/24", 1), ("cidr-block", "127.77.*", 4), ("mapPublicIpOnLaunch", "false", 4),
                               ("subnet-id", "subnet-[ab]", 0), ("outpost-arn", "x", 0)):
        assert len(c.describe_subnets(Filters=[{"Name": name, "Values": [value]}])["Subnets"]) == found, name
    assert len(c.describe_availability_zones(AllAvailabilityZones=True, Filters=filters(state="available"))["AvailabilityZones"]) == 3
    assert c.describe_route_tables(Filters=filters(vpc_id="vpc-1"))["RouteTables"] == []


def test_a_security_group_lives_as_terraform_makes_it():
    c = client("ec2")
    tags = [{"ResourceType": "security-group", "Tags": [{"Key": "Name", "Value": "a <b> ü"}]}]
    made = c.create_security_group(GroupName="kafka", Description="Managed by Terraform", VpcId="vpc-1", TagSpecifications=tags)
    id_ = made["GroupId"]
    assert id_.startswith("sg-") and len(id_) == 20, made
    assert len(group(c, id_)["IpPermissionsEgress"]) == 1
    c.revoke_security_group_egress(GroupId=id_, IpPermissions=[ALL_OUT])
    refused(c.revoke_security_group_egress, "InvalidPermission.NotFound", GroupId=id_, IpPermissions=[
        {"IpProtocol": "-1", "FromPort": 0, "ToPort": 0, "Ipv6Ranges": [{"CidrIpv6": "::/0"}]}])
    c.authorize_security_group_ingress(GroupId=id_, IpPermissions=[permission(IpRanges=[
        {"CidrIp": "10.0.0.0/8", "Description": "clients"}, {"CidrIp": "192.168.0.0/16"}], UserIdGroupPairs=[{"GroupId": id_}])])
    rest_test.K.kill()
    rest_test.K.start()
    c = client("ec2")
    told = group(c, id_)
    assert (told["GroupName"], told["Description"], told["VpcId"], told["OwnerId"], told["IpPermissionsEgress"]) == (
        "kafka", "Managed by Terraform", "vpc-1", ACCOUNT, []), told
    assert told["Tags"] == [{"Key": "Name", "Value": "a <b> ü"}], told
    assert told["IpPermissions"] == [{**permission(), "Ipv6Ranges": [], "PrefixListIds": [], "IpRanges": [
        {"CidrIp": "10.0.0.0/8", "Description": "clients"}, {"CidrIp": "192.168.0.0/16"}],
        "UserIdGroupPairs": [{"GroupId": id_, "UserId": ACCOUNT}]}], told
    assert [g["GroupId"] for g in c.describe_security_groups(Filters=filters(tag__Name="a <b>*"))["SecurityGroups"]] == [id_]
    assert [g["GroupId"] for g in c.describe_security_groups(GroupNames=["kafka"])["SecurityGroups"]] == [id_]
    refused(c.describe_security_groups, "InvalidGroup.NotFound", "nobody", GroupNames=["kafka", "nobody"])
    for name, value in (("ip-permission.cidr", "10.*"), ("ip-permission.group-id", id_), ("ip-permission.from-port", "9092")):
        assert [g["GroupId"] for g in c.describe_security_groups(Filters=[{"Name": name, "Values": [value]}])["SecurityGroups"]] == [id_]
        assert c.describe_security_groups(Filters=[{"Name": "egress." + name, "Values": [value]}])["SecurityGroups"] == []
    assert c.describe_network_interfaces(Filters=filters(group_id=id_))["NetworkInterfaces"] == []
    refused(c.create_security_group, "InvalidGroup.Duplicate", "kafka", GroupName="kafka", Description="d")
    c.delete_security_group(GroupId=id_)
    refused(c.describe_security_groups, "InvalidGroup.NotFound", id_, GroupIds=[id_])
    refused(c.delete_security_group, "InvalidGroup.NotFound", id_, GroupId=id_)
    refused(c.delete_security_group, "CannotDelete", GroupId="sg-1")


def test_a_rule_is_a_resource_of_its_own():
    c = client("ec2")
    id_ = c.create_security_group(GroupName="rules", Description="d")["GroupId"]
    rule = c.authorize_security_group_ingress(GroupId=id_, IpPermissions=[permission()], TagSpecifications=[
        {"ResourceType": "security-group-rule", "Tags": [{"Key": "a", "Value": "b"}]}])["SecurityGroupRules"][0]
    rule_id = rule["SecurityGroupRuleId"]
    read = lambda: c.describe_security_group_rules(SecurityGroupRuleIds=[rule_id])["SecurityGroupRules"][0]  # noqa: E731
    assert read() == rule and rule["CidrIpv4"] == "10.0.0.0/8" and rule["IsEgress"] is False and rule["Tags"], rule
    refused(c.authorize_security_group_ingress, "InvalidPermission.Duplicate", "10.0.0.0/8", GroupId=id_, IpPermissions=[permission()])
    c.modify_security_group_rules(GroupId=id_, SecurityGroupRules=[{"SecurityGroupRuleId": rule_id, "SecurityGroupRule": {
        "IpProtocol": "tcp", "FromPort": 9094, "ToPort": 9094, "CidrIpv4": "10.1.0.0/16", "Description": "tls"}}])
    told = read()
    assert (told["FromPort"], told["CidrIpv4"], told["Description"], told["Tags"]) == (
        9094, "10.1.0.0/16", "tls", [{"Key": "a", "Value": "b"}]), told
    c.create_tags(Resources=[rule_id, id_], Tags=[{"Key": "c", "Value": ""}])
    c.delete_tags(Resources=[rule_id], Tags=[{"Key": "a"}])
    assert read()["Tags"] == group(c, id_)["Tags"] == [{"Key": "c", "Value": ""}]
    everything = c.authorize_security_group_egress(GroupId=id_, IpPermissions=[
        {"IpProtocol": "all", "Ipv6Ranges": [{"CidrIpv6": "::/0"}]}])["SecurityGroupRules"][0]
    assert (everything["IpProtocol"], everything["FromPort"], everything["IsEgress"]) == ("-1", -1, True), everything
    assert len(c.describe_security_group_rules(Filters=filters(group_id=id_))["SecurityGroupRules"]) == 3
    c.revoke_security_group_ingress(GroupId=id_, SecurityGroupRuleIds=[rule_id])
    refused(read, "InvalidSecurityGroupRuleId.NotFound", rule_id)
    refused(c.revoke_security_group_ingress, "InvalidSecurityGroupRuleId.NotFound", GroupId=id_, SecurityGroupRuleIds=[rule_id])
    for code, wrong in (("InvalidParameterValue", permission(IpRanges=[{"CidrIp": "10.0.0.0"}])),
                        ("InvalidParameterValue", permission(port=70000)), ("InvalidParameterValue", {**permission(), "IpProtocol": "tpc"}),
                        ("InvalidGroup.NotFound", permission(UserIdGroupPairs=[{"GroupId": "sg-0"}]))):
        refused(c.authorize_security_group_ingress, code, GroupId=id_, IpPermissions=[wrong])
    c.delete_security_group(GroupId=id_)


def test_a_cluster_has_its_groups_as_long_as_it_lives():
    c, kafka = client("ec2"), client()
    id_ = c.create_security_group(GroupName="used", Description="d")["GroupId"]
    request = rest_test.v1("grouped")
    request["BrokerNodeGroupInfo"]["SecurityGroups"] = [id_]
    arn = kafka.create_cluster(**request)["ClusterArn"]
    assert kafka.describe_cluster(ClusterArn=arn)["ClusterInfo"]["BrokerNodeGroupInfo"]["SecurityGroups"] == [id_]
    refused(c.delete_security_group, "DependencyViolation", id_, "grouped", GroupId=id_)
    active(arn)
    kafka.delete_cluster(ClusterArn=arn)
    gone(arn)
    c.delete_security_group(GroupId=id_)


def test_subnets_are_found_by_tags():
    c = client("ec2")
    c.create_tags(Resources=["subnet-a", "subnet-b", "vpc-1"], Tags=[{"Key": "Tier", "Value": "private"}])
    found = c.describe_subnets(Filters=filters(tag__Tier="private", vpc_id="vpc-1"))["Subnets"]
    assert [s["SubnetId"] for s in found] == ["subnet-a", "subnet-b"] and found[0]["Tags"], found
    assert len(c.describe_tags(Filters=filters(key="Tier"))["Tags"]) == 3
    refused(c.create_tags, "InvalidID", "i-1", Resources=["subnet-a", "i-1"], Tags=[{"Key": "x", "Value": "y"}])
    c.delete_tags(Resources=["subnet-a", "subnet-b", "vpc-1"])
    assert c.describe_subnets(Filters=filters(tag_key="Tier"))["Subnets"] == [] and c.describe_tags()["Tags"] == []


def test_lists_come_in_pages_whose_tokens_hold():
    c = client("ec2")
    made = [c.create_security_group(GroupName="page-%d" % i, Description="d")["GroupId"] for i in range(11)]
    pages = list(c.get_paginator("describe_security_groups").paginate(PaginationConfig={"PageSize": 5}))
    assert [len(p["SecurityGroups"]) for p in pages] == [5, 5, 2]
    assert sorted(g["GroupId"] for p in pages for g in p["SecurityGroups"]) == sorted(made + ["sg-1"])
    first = c.describe_security_groups(MaxResults=5)
    last = first["SecurityGroups"][-1]["GroupId"]
    if last != "sg-1":
        c.delete_security_group(GroupId=last)
        made.remove(last)
    rest = c.describe_security_groups(NextToken=first["NextToken"])["SecurityGroups"]
    assert len(rest) == 7 and last not in [g["GroupId"] for g in rest]
    assert len(c.describe_subnets(MaxResults=5)["Subnets"]) == len(SUBNETS)
    refused(c.describe_subnets, "InvalidPaginationToken", NextToken="abc")
    refused(c.describe_subnets, "InvalidParameterValue", "maxResults", MaxResults=1001)
    refused(c.describe_security_groups, "InvalidParameterCombination", MaxResults=5, GroupIds=["sg-1"])
    for id_ in made:
        c.delete_security_group(GroupId=id_)


def main():
    rest_test.K = Klammd(sys.argv[1])
    return run_tests(rest_test.K, globals(), sys.argv[2:], rest_test.violations)


if __name__ == "__main__":
    sys.exit(main())
