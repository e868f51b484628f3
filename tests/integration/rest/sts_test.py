"""Temporary credentials at the API: every member of AssumeRole, and the kinds of credentials that klamm refuses.

    sts_test.py KLAMMD [TEST...]"""
import json
import os
import shutil
import subprocess
import sys
import urllib.error
import urllib.request
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest import mock

import botocore.auth
import rest_test
from klammd import ACCOUNT, KEY, Klammd, Skip, run_tests
from permissions_walk import send
from rest_test import client, refused

EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}


def policy(*statements: dict[str, Any]) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def create_role(name: str, trusted: str | list[str] = "sts:*", condition: Any = None, **more: Any) -> dict[str, str]:
    """Creates a role that can do everything. Returns the members with which AssumeRole names it."""
    trust = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": trusted}
    document = policy(trust | ({"Condition": condition} if condition else {}))
    arn = client("iam").create_role(RoleName=name, AssumeRolePolicyDocument=document, **more)["Role"]["Arn"]
    client("iam").put_role_policy(RoleName=name, PolicyName="p", PolicyDocument=policy(EVERYTHING))
    return {"RoleArn": arn, "RoleSessionName": "test"}


def session(answer: dict[str, Any], service: str = "sts") -> Any:
    keys = answer["Credentials"]
    return client(service, keys["SecretAccessKey"], keys["AccessKeyId"], aws_session_token=keys["SessionToken"])


def tags(**values: str) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in values.items()]


def fetch(request: str | urllib.request.Request) -> tuple[int, str]:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=20) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def test_a_session_does_not_pass_to_a_recreated_role_or_user() -> None:
    iam = client("iam")
    of_role = client("sts").assume_role(**create_role("again", Path="/team/a/"))
    assert session(of_role).get_caller_identity()["Arn"] == f"arn:aws:sts::{ACCOUNT}:assumed-role/again/test"
    iam.delete_role_policy(RoleName="again", PolicyName="p")
    iam.delete_role(RoleName="again")
    create_role("again", Path="/team/a/")
    refused(session(of_role).get_caller_identity, "InvalidClientTokenId")

    iam.create_user(UserName="again", Path="/a:role/")
    key = iam.create_access_key(UserName="again")["AccessKey"]
    of_user = client("sts", key["SecretAccessKey"], key["AccessKeyId"]).get_session_token()
    assert session(of_user).get_caller_identity()["Arn"].endswith(":user/a:role/again")
    iam.delete_access_key(UserName="again", AccessKeyId=key["AccessKeyId"])
    iam.delete_user(UserName="again")
    iam.create_user(UserName="again", Path="/a:role/")
    refused(session(of_user).get_caller_identity, "InvalidClientTokenId")


def test_the_external_id_is_checked() -> None:
    role = create_role("partner", condition={"StringEquals": {"sts:ExternalId": "tenant-7"}})
    refused(client("sts").assume_role, "AccessDenied", **role)
    refused(client("sts").assume_role, "AccessDenied", **role, ExternalId="tenant-8")
    assert client("sts").assume_role(**role, ExternalId="tenant-7")


def test_the_source_identity_needs_a_permission_and_stays_along_a_chain() -> None:
    plain, first = create_role("no-source", "sts:AssumeRole"), create_role("source")
    second = create_role("of-ann", condition={"StringEquals": {"aws:SourceIdentity": "ann"}})
    refused(client("sts").assume_role, "AccessDenied", "sts:SetSourceIdentity", **plain, SourceIdentity="ann")
    refused(client("sts").assume_role, "ValidationError", "sourceIdentity", **first, SourceIdentity="aws:ann")
    made = client("sts").assume_role(**first, SourceIdentity="ann")
    assert made["SourceIdentity"] == "ann", made
    assert session(made).assume_role(**second)["SourceIdentity"] == "ann"
    refused(session(made).assume_role, "ValidationError", "SourceIdentity", **first, SourceIdentity="bob")
    refused(session(made).assume_role, "AccessDenied", "sts:SetSourceIdentity", **plain)
    refused(session(client("sts").assume_role(**first, SourceIdentity="bob")).assume_role, "AccessDenied", **second)


def test_only_transitive_tags_pass_along_a_chain() -> None:
    sts, first, plain = client("sts"), create_role("tagged"), create_role("no-tags", "sts:AssumeRole")
    last = create_role("red", condition={"StringEquals": {"aws:PrincipalTag/Team": "red"},
                                         "Null": {"aws:PrincipalTag/Desk": "true"}})
    made = session(sts.assume_role(**first, Tags=tags(Team="red", Desk="4"), TransitiveTagKeys=["team"]))
    refused(made.assume_role, "AccessDenied", **last)
    assert session(session(made.assume_role(**first)).assume_role(**first)).assume_role(**last)
    refused(made.assume_role, "InvalidParameterValue", "transitive", **first, Tags=tags(TEAM="blue"))
    refused(made.assume_role, "AccessDenied", "sts:TagSession", **plain)
    refused(sts.assume_role, "AccessDenied", "sts:TagSession", **plain, Tags=tags(a="1"))
    refused(sts.assume_role, "InvalidParameterValue", "Duplicate", **first, Tags=tags(a="1", A="2"))
    refused(sts.assume_role, "InvalidParameterValue", "'b'", **first, Tags=tags(a="1"), TransitiveTagKeys=["b"])
    assert sts.assume_role(**plain, Tags=[], TransitiveTagKeys=[], PolicyArns=[])


def test_session_policies_are_combined() -> None:
    role, allow = create_role("limited"), {"Sid": "Same", "Effect": "Allow", "Resource": "*"}
    document = policy(allow | {"Action": "kafka:ListClusters"})
    arns = [{"arn": client("iam").create_policy(PolicyName="list", PolicyDocument=document)["Policy"]["Arn"]}]
    inline = policy(allow | {"Action": "kafka:ListConfigurations"})
    made = client("sts").assume_role(**role, PolicyArns=arns, Policy=inline)
    kafka = session(made, "kafka")
    assert kafka.list_clusters() and kafka.list_configurations() and 0 < made["PackedPolicySize"] < 100
    refused(kafka.list_kafka_versions, "AccessDeniedException", "session policy")
    refused(client("sts").assume_role, "ValidationError", "PolicyArns", **role, PolicyArns=arns * 11)
    huge = policy(EVERYTHING | {"Resource": "arn:aws:kafka:::" + "x" * 13000})
    refused(client("sts").assume_role, "PackedPolicyTooLarge", **role, Policy=huge)
    large = client("sts").assume_role(**role, Policy=huge.replace("x" * 2000, "", 1))
    assert session(large).get_caller_identity() and large["PackedPolicySize"] > 90


def test_durations_have_limits() -> None:
    role = create_role("long", MaxSessionDuration=7200)
    made = client("sts").assume_role(**role, DurationSeconds=7200)
    assert abs(made["Credentials"]["Expiration"] - datetime.now(UTC) - timedelta(hours=2)) < timedelta(minutes=5)
    refused(client("sts").assume_role, "ValidationError", "MaxSessionDuration", **role, DurationSeconds=7201)
    refused(session(made).assume_role, "ValidationError", "role chaining", **role, DurationSeconds=3601)
    assert session(client("sts").get_session_token()).assume_role(**role, DurationSeconds=7200)  # not a chain
    refused(session(made).get_session_token, "AccessDenied", "session credentials")


def test_a_token_is_padded_on_request() -> None:
    made = client("sts").get_session_token(MinimumSessionTokenSize=4096)
    assert made["SessionTokenSize"] == len(made["Credentials"]["SessionToken"]) == 4096, made
    assert session(made).get_caller_identity()["UserId"] == KEY


def test_what_klamm_lacks_is_refused_by_name() -> None:
    sts, role = client("sts"), create_role("plain")
    serial = f"arn:aws:iam::{ACCOUNT}:mfa/ann"
    refused(sts.assume_role, "AccessDenied", "SerialNumber", **role, SerialNumber=serial)
    refused(sts.get_session_token, "AccessDenied", "TokenCode", SerialNumber=serial, TokenCode="123456")
    context = {"ProviderArn": "arn:aws:iam::aws:contextProvider/IdentityCenter", "ContextAssertion": "text"}
    refused(sts.assume_role, "ValidationError", "ProvidedContexts", **role, ProvidedContexts=[context])
    refused(sts.get_federation_token, "InvalidAction", "GetFederationToken", Name="ann")
    refused(sts.assume_role_with_web_identity, "InvalidAction", "AssumeRoleWithWebIdentity", **role,
            WebIdentityToken="text")
    refused(sts.assume_role_with_saml, "InvalidAction", "AssumeRoleWithSAML", RoleArn=role["RoleArn"],
            PrincipalArn=f"arn:aws:iam::{ACCOUNT}:saml-provider/p", SAMLAssertion="text")
    header = f"AWS4-ECDSA-P256-SHA256 Credential={KEY}/20270101/sts/aws4_request, SignedHeaders=host, Signature=00"
    status, text = fetch(urllib.request.Request(sts.meta.endpoint_url, headers={"Authorization": header}))
    assert status == 403 and "<Code>IncompleteSignature</Code>" in text and "Version 4A" in text, text


def test_a_presigned_url_works_until_it_expires() -> None:
    sts = session(client("sts").assume_role(**create_role("presigned")))
    status, text = fetch(sts.generate_presigned_url("get_caller_identity", ExpiresIn=60, HttpMethod="GET"))
    assert status == 200 and "assumed-role/presigned/test" in text, text
    earlier = botocore.auth.get_current_datetime() - timedelta(minutes=2)
    with mock.patch("botocore.auth.get_current_datetime", return_value=earlier):
        status, text = fetch(sts.generate_presigned_url("get_caller_identity", ExpiresIn=60, HttpMethod="GET"))
    assert status == 403 and "Signature expired" in text, text


def test_a_clock_may_differ_by_five_minutes() -> None:
    for minutes, words in ((-4, ""), (4, ""), (-7, "Signature expired"), (7, "Signature not yet current")):
        now = botocore.auth.get_current_datetime() + timedelta(minutes=minutes)
        with mock.patch("botocore.auth.get_current_datetime", return_value=now):
            if words:
                refused(client("sts").get_caller_identity, "SignatureDoesNotMatch", words)
            else:
                assert client("sts").get_caller_identity()


def check_full_disk(role: dict[str, str]) -> None:
    iam = client("iam")
    status, text = fetch(iam.generate_presigned_url("create_user", {"UserName": "late"}, HttpMethod="GET"))
    assert status == 503 and "is full" in text, text
    # The last value of a repeated parameter names the operation.
    status, text = send((KEY, rest_test.K.secret), "iam", "POST", "/", "Action=ListUsers&Action=CreateUser&UserName=a",
                        {"Content-Type": "application/x-www-form-urlencoded"})
    assert status == 503 and "is full" in text, text
    for made in client("sts").assume_role(**role), client("sts").get_session_token():
        assert session(made).get_caller_identity()
    assert fetch(client("sts").generate_presigned_url("assume_role", role, HttpMethod="GET"))[0] == 200


def test_credentials_are_issued_when_the_disk_is_full() -> None:
    klammd, role = rest_test.K, create_role("full")
    data = klammd.path("data")
    for agent in klammd.agents:  # their polls would be refused
        agent.stopped = True
    klammd.kill()
    shutil.copytree(data, data + "-copy")
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m,mode=700", "none", data], check=False)
    if mounted.returncode:
        klammd.start()
        raise Skip("cannot mount a tmpfs")
    try:
        shutil.copytree(data + "-copy", data, dirs_exist_ok=True)
        with open(data + "/fill", "wb") as fill:
            os.posix_fallocate(fill.fileno(), 0, shutil.disk_usage(data).free - 65536)
        klammd.start()
        check_full_disk(role)
    finally:
        klammd.kill()
        subprocess.run(["umount", data], check=True)
        klammd.start()


def main() -> int:
    rest_test.K = Klammd(sys.argv[1])
    return int(run_tests(rest_test.K, globals(), sys.argv[2:], rest_test.violations))


if __name__ == "__main__":
    sys.exit(main())
