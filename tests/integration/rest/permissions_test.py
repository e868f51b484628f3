"""Every row of the permission table refuses, and a permission check reads only what the handler reads.

    permissions_test.py KLAMMD [TEST...]"""
import functools
import html
import itertools
import json
import re
import runpy
import sys
from pathlib import Path

import botocore.session
import rest_test
from klammd import KEY, Klammd, run_tests
from permissions_table import ROOT, ROWS
from permissions_walk import BOUNDARY, EVERYTHING, IAM, Request, Walk, format_arn, policy, send
from rest_test import client, refused

DENIED = "is not authorized to perform"
walk = functools.cache(Walk)


@functools.cache
def create_caller():
    client("iam").create_user(UserName="caller")
    key = client("iam").create_access_key(UserName="caller")["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


def as_administrator():
    return KEY, rest_test.K.secret


def with_policy(*statements):
    """Replaces the caller's policy and returns its credentials."""
    credentials = create_caller()
    status, text = Request("iam", "PutUserPolicy", {"UserName": "caller", "PolicyName": "p",
                                                    "PolicyDocument": policy(*statements)}).send(as_administrator())
    assert status == 200, text
    return credentials


@functools.cache
def create_role():
    iam = client("iam")
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": IAM + "root"}})
    arn = iam.create_role(RoleName="caller", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="caller", PolicyName="p", PolicyDocument=policy(EVERYTHING))
    return arn


def with_session_policy(*statements):
    """Like with_policy, but much faster, because nothing is stored or sent to agents."""
    status, text = Request("sts", "AssumeRole", {"RoleArn": create_role(), "RoleSessionName": "walk",
                                                 "Policy": policy(*statements)}).send(as_administrator())
    assert status == 200, text
    return [re.search(f"<{name}>(.*?)<", text)[1] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")]


def allow(action, **condition):
    return {"Effect": "Allow", "Action": action, "Resource": "*", **({"Condition": condition} if condition else {})}


def deny(action, context=None, resource="*"):
    condition = {"Condition": {"ForAnyValue:StringEquals": context}} if context else {}
    return {"Effect": "Deny", "Action": action, "Resource": resource, **condition}


def set_strict(strict):
    path = Path(rest_test.K.path("klammd.yaml"))
    line = "strict_permissions: true\n"
    if (line in path.read_text()) != strict:
        path.write_text(path.read_text().replace(line, "") + line * strict)
        rest_test.K.kill()
        rest_test.K.start()


def expect_denied(response, action):
    assert response[0] in (400, 403) and f"{DENIED}: {action} " in response[1], response


def expect_success(response):
    assert response[0] < 300, response


def each_case():
    """Yields each row with a resource and a request. The request passes the operation's earlier rows."""
    for _, group in itertools.groupby(ROWS, lambda row: (row.service, row.operation)):
        rows = list(group)
        for row in rows:
            for resource in walk().find(row):
                yield row, resource, walk().build(rows, row, resource)


def expect_row_refuses(row, resource, response, reason):
    sentence = f"{DENIED}: {row.action} on resource: {resource.label or resource.arn}"
    if row.resource != "ASSUMED_ROLE":  # STS gives no reason
        sentence += " " + reason
    assert response[0] in (400, 403) and sentence in html.unescape(response[1]), (row, sentence, response)


def without(row, resource):
    """Returns credentials that allow everything except a row's action on its resource."""
    others = [{"Effect": "Allow", "Action": row.action, "NotResource": resource.arn}] if resource.arn != "*" else []
    return with_session_policy({"Effect": "Allow", "NotAction": row.action, "Resource": "*"}, *others)


def test_the_member_lists_match_botocore():
    script = runpy.run_path(str(ROOT / "scripts/request_models.py"))
    headers = {path: path.read_text() for path in script["FOLDER"].glob("*_models.h")}
    assert headers and script["generate"]() == headers, "run scripts/request_models.py"


def test_every_operation_with_a_tag_member_supplies_the_tag_keys():
    model = functools.cache(botocore.session.get_session().get_service_model)
    tagging = {(row.service, row.operation) for row in ROWS if row.tags}
    for service, operation in {(row.service, row.operation) for row in ROWS if not row.operation.startswith("Klamm")}:
        shape = model(service).operation_model(operation).input_shape
        has_tags = bool(shape and {"Tags", "TagKeys", "TagSpecifications"} & set(shape.members))
        assert has_tags == ((service, operation) in tagging), (service, operation)


def test_a_deny_on_the_action_resource_and_all_keys_of_each_row_refuses():
    """The Deny applies only if every key has its expected value. strict_permissions is not needed for this."""
    set_strict(False)
    for row, resource, request in each_case():
        if not row.unrestricted:
            statement = deny(row.action, walk().expect_context(row, resource, request), resource.arn)
            response = request.send(with_session_policy(EVERYTHING, statement))
            expect_row_refuses(row, resource, response, "with an explicit deny")


def test_each_row_needs_an_allow():
    set_strict(True)
    for row, resource, request in each_case():
        if row.unrestricted:
            expect_success(request.send(with_policy(deny("*"))))
        else:
            response = request.send(without(row, resource))
            expect_row_refuses(row, resource, response, "because no session policy allows")


def test_the_permissions_boundary_is_the_stored_one():
    walk()
    caller = with_policy(allow("iam:AttachUserPolicy", StringEquals={"iam:PermissionsBoundary": BOUNDARY}))
    members = {"PolicyArn": BOUNDARY, "PermissionsBoundary": BOUNDARY}
    expect_denied(Request("iam", "AttachUserPolicy", {"UserName": "caller", **members}).send(caller),
                  "iam:AttachUserPolicy")
    expect_success(Request("iam", "AttachUserPolicy", {"UserName": "walk", "PolicyArn": BOUNDARY}).send(caller))


def test_tags_in_a_member_that_the_operation_lacks_satisfy_no_condition():
    caller = with_policy(allow("*", StringEquals={"aws:RequestTag/team": "a"}))
    tags = [{"Key": "team", "Value": "a"}]
    for request in (Request("iam", "CreateGroup", {"GroupName": "stray", "Tags": tags}),
                    Request("secretsmanager", "CreateSecret", {"Name": "stray", "tags": {"team": "a"}}),
                    Request("kms", "CreateKey", {"Tags": tags}),  # KMS calls them TagKey and TagValue
                    Request("kafka", "CreateConfiguration", {"name": "stray", "tags": {"team": "a"}}),
                    Request("kafka", "CreateCluster", {"clusterName": "stray", "Tags": tags}),
                    Request("ec2", "CreateSecurityGroup", {"GroupName": "stray", "Tag": tags})):
        expect_denied(request.send(caller), f"{request.service}:{request.operation}")
    expect_success(Request("secretsmanager", "CreateSecret", {"Name": "tagged", "Tags": tags}).send(caller))


def test_a_tag_cannot_hide_behind_another_spelling_or_a_missing_value():
    cluster = walk().resources["CLUSTER"][0].arn
    caller = with_policy(EVERYTHING, deny("*", {"aws:RequestTag/env": "prod"}), deny("*", {"aws:TagKeys": "locked"}))
    for tags in ({"ENV": "test", "env": "prod"}, {"env": "prod", "ENV": "test"}):
        expect_denied(Request("kafka", "TagResource", {"tags": tags}, {0: cluster}).send(caller), "kafka:TagResource")
    expect_success(Request("kafka", "TagResource", {"tags": {"ENV": "a", "env": "b"}}, {0: cluster}).send(caller))
    for tags in ([{"Key": "locked"}], [{"Key": "env", "Value": "test"}, {"Key": "env", "Value": "prod"}]):
        expect_denied(Request("secretsmanager", "TagResource", {"SecretId": "walk", "Tags": tags}).send(caller),
                      "secretsmanager:TagResource")


def test_another_spelling_cannot_change_a_protected_tag_of_a_user_or_role():
    walk()
    caller = with_policy(EVERYTHING, deny("*", {"aws:TagKeys": "owner"}))
    for kind in ("User", "Role"):
        name = {kind + "Name": "walk"}
        for verb, members in (("Tag", {"Tags": [{"Key": "OWNER", "Value": "x"}]}), ("Untag", {"TagKeys": ["Owner"]})):
            expect_denied(Request("iam", verb + kind, {**name, **members}).send(caller), f"iam:{verb}{kind}")
        expect_success(Request("iam", "Tag" + kind, {**name, "Tags": [{"Key": "a", "Value": "x"}]}).send(caller))
        expect_success(Request("iam", "Untag" + kind, {**name, "TagKeys": ["A"]}).send(caller))


def test_the_repeated_checks_for_spellings_are_limited():
    caller, cluster = with_policy(EVERYTHING), walk().resources["CLUSTER"][0].arn
    spellings = ["".join(letters) for letters in itertools.product(*zip("abcde", "ABCDE", strict=True))]
    for request in (Request("kafka", "TagResource", {"tags": dict.fromkeys([*spellings, *map(str, range(200))], "")},
                            {0: cluster}),
                    Request("ec2", "CreateTags", {"ResourceId": ["subnet-c"] * 50,
                                                  "Tag": [{"Key": key} for key in spellings]})):
        status, text = request.send(caller)
        assert status == 400 and "The request has too many tags" in text, text


def test_the_key_of_a_new_cluster_needs_a_grant():
    key = walk().resources["KEY"][0].arn
    encryption = {"encryptionAtRest": {"dataVolumeKMSKeyId": "alias/walk"}}
    request = Request("kafka", "CreateCluster", {
        "clusterName": "keyed", "kafkaVersion": "4.3.0", "numberOfBrokerNodes": 3,
        "brokerNodeGroupInfo": rest_test.group(), "encryptionInfo": encryption})
    expect_denied(request.send(with_policy(EVERYTHING, deny("kms:CreateGrant", resource=key))), "kms:CreateGrant")
    set_strict(True)
    expect_denied(request.send(with_policy(allow(["kafka:*", "ec2:*"]))), "kms:CreateGrant")
    status, text = request.send(with_policy(allow(["kafka:*", "ec2:*", "kms:CreateGrant"])))
    assert status == 200, text
    client().delete_cluster(ClusterArn=json.loads(text)["clusterArn"])


def test_the_check_and_the_handler_read_the_same_form():
    ec2 = client("ec2")
    ec2.create_tags(Resources=["subnet-b"], Tags=[{"Key": key, "Value": "v"} for key in ("locked", "a", "b")])
    caller = with_policy(EVERYTHING, deny("ec2:DeleteTags", {"aws:TagKeys": "locked"}))

    def delete(form):
        return send(caller, "ec2", "POST", "/", "Action=DeleteTags&ResourceId.1=subnet-b" + form)

    for form in ("", "&Tag=", "&tag.1.Key=a", "&Tag.1.Key=a&Tag.1.Key=locked", "&Tag.1.Key=a&Tag.7.Key=locked",
                 "&T%61g.1.Key=locked"):
        expect_denied(delete(form), "ec2:DeleteTags")
    for form in ("&Tag.1.Value=v&Tag.2.Key=a", "&Tag.1.key=a", "&Tag.x.Key=a", "&Tag.1=a", "&Tag.1.Key.x=a",
                 "&Tag.1.Key=locked%00x"):
        assert delete(form)[0] == 400, form
    expect_success(delete("&Tag.1.Key=locked&Tag.1.Key=a"))
    expect_success(delete("&Tag.2.Key=b"))
    assert ec2.describe_subnets(SubnetIds=["subnet-b"])["Subnets"][0]["Tags"] == [{"Key": "locked", "Value": "v"}]
    status, text = send(caller, "iam", "POST", "/", "Action=ListUsers&Action=CreateUser&UserName=dry",
                        {"x-klamm-dry-run": "true"})
    assert status == 400 and "does not support dry runs" in text, text


def test_each_part_of_a_combined_update_is_checked():
    cluster = walk().resources["CLUSTER"][0].arn
    version = client().describe_cluster(ClusterArn=cluster)["ClusterInfo"]["CurrentVersion"]
    caller = with_policy(EVERYTHING, deny("kafka:UpdateConnectivity", {"kafka:publicAccessEnabled": "true"}))
    members = {"currentVersion": version, "connectivityInfo": {"publicAccess": {"type": "SERVICE_PROVIDED_EIPS"}}}
    expect_denied(Request("kafka", "KlammUpdateCluster", members, {0: cluster}).send(caller),
                  "kafka:UpdateConnectivity")


def test_an_omitted_identifier_is_checked_as_the_handler_resolves_it():
    group = walk().resources["SECURITY_GROUP"][0].arn
    caller = with_policy(EVERYTHING, deny("*", resource=[group, IAM + "user/caller", format_arn("ec2", "vpc/vpc-1")]))
    for request in (Request("ec2", "DeleteSecurityGroup", {"GroupName": "walk"}), Request("iam", "CreateAccessKey"),
                    Request("ec2", "CreateSecurityGroup", {"GroupName": "x", "GroupDescription": "x"})):
        expect_denied(request.send(caller), f"{request.service}:{request.operation}")


def test_ec2_honors_dry_run_after_the_permission_check():
    ec2 = client("ec2")
    group = ec2.create_security_group(GroupName="dry", Description="d")["GroupId"]
    before = ec2.describe_security_groups()["SecurityGroups"]
    rule = {"GroupId": group, "IpPermissions": [{"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}]}
    for call, members in ((ec2.create_security_group, {"GroupName": "dry2", "Description": "d"}),
                          (ec2.delete_security_group, {"GroupId": group}),
                          (ec2.authorize_security_group_ingress, rule), (ec2.revoke_security_group_egress, rule),
                          (ec2.create_tags, {"Resources": [group], "Tags": [{"Key": "a", "Value": "b"}]})):
        refused(call, "DryRunOperation", DryRun=True, **members)
    request = Request("ec2", "DeleteSecurityGroup", {"GroupId": group, "DryRun": "true"})
    expect_denied(request.send(with_policy(allow("kafka:*"))), "ec2:DeleteSecurityGroup")
    request.body["DryRun"] = "1"
    assert "must be true or false" in request.send(as_administrator())[1]
    assert ec2.describe_security_groups()["SecurityGroups"] == before


def test_ec2_rule_members_take_effect_or_are_refused():
    ec2 = client("ec2")
    group = ec2.create_security_group(GroupName="members", Description="d")["GroupId"]

    def list_rules():
        filters = [{"Name": "group-id", "Values": [group]}]
        return ec2.describe_security_group_rules(Filters=filters)["SecurityGroupRules"]

    def from_group(**pair):
        return {"IpPermissions": [{"IpProtocol": "-1", "IpRanges": [{"CidrIp": "10.0.0.0/8"}],
                                   "UserIdGroupPairs": [pair]}]}

    egress = list_rules()[0]["SecurityGroupRuleId"]
    single = {"IpProtocol": "-1", "CidrIp": "10.0.0.0/8"}
    many = [{"CidrIp": f"10.0.0.{n}/32"} for n in range(101)]
    for code, word, members in (
            ("InvalidParameterValue", "SourceSecurityGroupName", {"SourceSecurityGroupName": "default", **single}),
            ("InvalidParameterValue", "UserId", from_group(GroupId=group, UserId="999999999999")),
            ("InvalidParameterValue", "VpcPeering", from_group(GroupId=group, VpcPeeringConnectionId="pcx-1")),
            ("MissingParameter", "GroupId", from_group(GroupName="default")),
            ("InvalidParameterValue", "IpRanges", {"IpPermissions": [{"IpProtocol": "-1", "IpRanges": many}]}),
            ("InvalidParameterValue", "taggable", {"TagSpecifications": [{"ResourceType": "vpc"}], **single})):
        refused(ec2.authorize_security_group_ingress, code, word, GroupId=group, **members)
    refused(ec2.revoke_security_group_ingress, "InvalidSecurityGroupRuleId.NotFound", GroupId=group,
            SecurityGroupRuleIds=[egress])
    ec2.update_security_group_rule_descriptions_egress(
        GroupId=group, SecurityGroupRuleDescriptions=[{"SecurityGroupRuleId": egress, "Description": "out"}])
    assert [(rule["SecurityGroupRuleId"], rule["Description"]) for rule in list_rules()] == [(egress, "out")]


def test_scaling_refuses_a_role_that_it_would_not_use():
    scaling, cluster = client("application-autoscaling"), walk().resources["CLUSTER"][0].arn
    target = {"ServiceNamespace": "kafka", "ResourceId": cluster,
              "ScalableDimension": "kafka:broker-storage:VolumeSize"}
    scaling.register_scalable_target(RoleARN=IAM + "role/p/walk", **target)
    reported = scaling.describe_scalable_targets(ServiceNamespace="kafka")["ScalableTargets"][0]["RoleARN"]
    assert "/aws-service-role/" in reported, reported


def test_doctor_warns_while_strict_permissions_is_off():
    create_caller()
    for strict in (True, False):
        set_strict(strict)
        findings = json.loads(Request("kafka", "KlammListFindings").send(as_administrator())[1])["findings"]
        assert any(finding["check"] == "permissions" for finding in findings) != strict, findings


def test_strict_rows_need_no_allow_by_default():
    """These requests reach their handlers and may change the resources, so this test comes last."""
    set_strict(False)
    for row, resource, request in each_case():
        if row.strict:
            status, text = request.send(without(row, resource))
            assert status < 500 and DENIED not in text, (row, status, text)


def main():
    rest_test.K = Klammd(sys.argv[1])
    return run_tests(rest_test.K, globals(), sys.argv[2:], rest_test.violations)


if __name__ == "__main__":
    sys.exit(main())
