"""Resources for permissions_test.py, and a request and the expected context for each row of the permission table.

The table says where a value comes from. This file says what the value must then be."""
import http.client
import json
import urllib.parse
from dataclasses import dataclass, field

import rest_test
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from klammd import ACCOUNT, REGION
from permissions_table import RESOURCE_KEYS, ROUTES, SERVICE_KEYS
from replicators import make_request
from rest_test import active, client, v1

IAM = f"arn:aws:iam::{ACCOUNT}:"
TARGETS = {"kms": "TrentService", "secretsmanager": "secretsmanager", "acm-pca": "ACMPrivateCA",
           "application-autoscaling": "AnyScaleFrontendService"}
EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}
BOUNDARY = "arn:aws:iam::aws:policy/AmazonMSKReadOnlyAccess"
# The members that derived values come from.
DERIVED_FROM = {"derive_public_access": {"connectivityInfo.publicAccess.type": "SERVICE_PROVIDED_EIPS"},
                "derive_kms_key_arn": {"KmsKeyId": "alias/walk"}, "derive_source_identity": {"SourceIdentity": "me"}}
# The values of other members are their own names.
VALUES = {"KmsKeyId": "alias/walk", "BlockPublicPolicy": True, "BypassPolicyLockoutSafetyCheck": True,
          "ForceDeleteWithoutRecovery": False, "RecoveryWindowInDays": 7, "PendingWindowInDays": 8,
          "RotationPeriodInDays": 90, "TransitiveTagKeys[]": "given"}


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def format_arn(service, resource):
    return f"arn:aws:{service}:{REGION}:{ACCOUNT}:{resource}"


def list_tags(owner, key="Key", value="Value"):
    return [{key: "owner", value: owner}]


@dataclass
class Resource:
    identifier: str | None
    arn: str
    owner: str | None = None  # the value of the stored tag "owner"
    label: str | None = None  # replaces the ARN in a refusal
    keys_of: str | None = None  # the type in RESOURCE_KEYS, if it differs from the row's
    stored: dict = field(default_factory=dict)
    request_tags: bool = False  # aws:ResourceTag has the request's tags


def create_kafka_resources():
    msk, iam = client(), {"Sasl": {"Iam": {"Enabled": True}}}
    cluster = msk.create_cluster(**v1("walk", Tags={"owner": "cluster"}, ClientAuthentication=iam))["ClusterArn"]
    active(cluster)
    operation = msk.update_connectivity(
        ClusterArn=cluster, ConnectivityInfo={"VpcConnectivity": {"ClientAuthentication": iam}},
        CurrentVersion=msk.describe_cluster(ClusterArn=cluster)["ClusterInfo"]["CurrentVersion"])["ClusterOperationArn"]
    active(cluster)
    connection = msk.create_vpc_connection(
        TargetClusterArn=cluster, Authentication="SASL_IAM", VpcId="vpc-1", ClientSubnets=["subnet-a"],
        SecurityGroups=["sg-1"], Tags={"owner": "connection"})["VpcConnectionArn"]
    configuration = msk.create_configuration(Name="walk", ServerProperties=b"num.partitions=2")["Arn"]
    scaling = client("application-autoscaling")
    target = scaling.register_scalable_target(
        ServiceNamespace="kafka", ResourceId=cluster, ScalableDimension="kafka:broker-storage:VolumeSize",
        MinCapacity=1, MaxCapacity=2000, Tags={"owner": "target"})["ScalableTargetARN"]
    replicator = msk.create_replicator(**make_request("walk", Tags={"owner": "replicator"}))["ReplicatorArn"]
    replicators = [Resource(replicator, replicator, "replicator")]
    both = [Resource(cluster, cluster, "cluster"), Resource(connection, connection, "connection")]
    return {
        "CLUSTER": both[:1], "CONNECTION": both[1:], "CLUSTER_OR_CONNECTION": both + replicators,
        "REPLICATOR": replicators, "NEW_REPLICATOR": [Resource("new", format_arn("kafka", "replicator/new/*"))],
        "NEW_CLUSTER": [Resource("new", format_arn("kafka", "cluster/new/*"))],
        "CONFIGURATION": [Resource(configuration, configuration)],
        "NEW_CONFIGURATION": [Resource("new", format_arn("kafka", "configuration/new/*"))],
        "NEW_CONNECTION": [Resource(cluster, format_arn("kafka", f"vpc-connection/{ACCOUNT}/walk/*"))],
        "OPERATION_CLUSTER": [Resource(operation, cluster, "cluster")],
        "TOPIC": [Resource("t", cluster.replace(":cluster/", ":topic/") + "/t", "cluster")],
        ("TOPIC", None): [Resource(None, cluster.replace(":cluster/", ":topic/") + "/*", "cluster")],
        "CONSUMER_GROUP": [Resource("g", cluster.replace(":cluster/", ":group/") + "/g", "cluster")],
        "SCALABLE_TARGET": [Resource(cluster, target, "target")],
        ("SCALABLE_TARGET", "ResourceARN"): [Resource(target, target, "target")]}


def create_iam_resources():
    """Requests spell the names in upper case, and must still be checked against the stored ARNs."""
    iam, stored = client("iam"), {"boundary": BOUNDARY}
    iam.create_user(UserName="walk", Path="/p/", Tags=list_tags("user"), PermissionsBoundary=BOUNDARY)
    iam.create_role(RoleName="walk", Path="/p/", Tags=list_tags("role"), PermissionsBoundary=BOUNDARY,
                    AssumeRolePolicyDocument=policy({"Effect": "Allow", "Action": "sts:*",
                                                     "Principal": {"AWS": IAM + "root"}}))
    iam.create_group(GroupName="walk", Path="/p/")
    iam.create_instance_profile(InstanceProfileName="walk", Path="/p/", Tags=list_tags("profile"))
    managed = iam.create_policy(PolicyName="walk", PolicyDocument=policy(EVERYTHING),
                                Tags=list_tags("policy"))["Policy"]["Arn"]
    key = iam.create_access_key(UserName="walk")["AccessKey"]["AccessKeyId"]
    user, role = [Resource("WALK", IAM + "user/p/walk", "user", "user walk", "USER", stored)], IAM + "role/p/walk"
    kinds = {"USER": "user", "GROUP": "group", "ROLE": "role", "PROFILE": "instance-profile", "POLICY": "policy"}
    return {
        "USER": user, "USER_OR_CALLER": user,
        "KEY_OWNER": [Resource(key, IAM + "user/p/walk", "user", f"access key {key}", "USER")],
        "GROUP": [Resource("WALK", IAM + "group/p/walk", label="group walk")],
        "ROLE": [Resource("WALK", role, "role", "role walk", stored=stored)],
        "PASSED_ROLE": [Resource("WALK", role, "role", keys_of="ROLE")],
        "PASSED_ROLE_ARN": [Resource(IAM + "role/WALK", role, "role", keys_of="ROLE")],
        "ASSUMED_ROLE": [Resource(role, role, "role")],
        "PROFILE": [Resource("WALK", IAM + "instance-profile/p/walk", "profile", "instance profile walk")],
        "POLICY": [Resource(managed, managed, "policy", f"policy {managed}")],
        "RENAMED_USER": [Resource("WALK", IAM + "user/q/renamed", "user")],
        "RENAMED_GROUP": [Resource("WALK", IAM + "group/q/renamed")],
        **{f"NEW_{name}": [Resource("new", f"{IAM}{kind}/q/new")] for name, kind in kinds.items()},
        **{("ENTITY_LIST", kind): [Resource(None, f"{IAM}{kind}/")] for kind in kinds.values()}}


def create_ec2_resources():
    ec2 = client("ec2")
    group = ec2.create_security_group(GroupName="walk", Description="d")["GroupId"]
    rule = ec2.describe_security_group_rules(
        Filters=[{"Name": "group-id", "Values": [group]}])["SecurityGroupRules"][0]["SecurityGroupRuleId"]
    resources = {}
    for name, kind, id_ in (("VPC", "vpc", "vpc-1"), ("SUBNET", "subnet", "subnet-a"),
                            ("SECURITY_GROUP", "security-group", group), ("RULE", "security-group-rule", rule)):
        ec2.create_tags(Resources=[id_], Tags=list_tags(kind))
        resources[name] = [Resource(id_, format_arn("ec2", f"{kind}/{id_}"), kind, keys_of=name,
                                    stored={"id": id_, "vpc": format_arn("ec2", "vpc/vpc-1"), "zone": "us-east-1a"})]
    return {**resources, "EC2_TAGGABLE": [one for one, in resources.values()],
            **{("NEW_EC2", kind): [Resource(None, format_arn("ec2", kind + "/*"),
                                          stored={"vpc": format_arn("ec2", "vpc/vpc-1")})]
               for kind in ("security-group", "security-group-rule", "vpc", "subnet")}}


def create_other_resources():
    kms = client("kms")
    key, other = (kms.create_key(Tags=list_tags(owner, "TagKey", "TagValue"))["KeyMetadata"]["Arn"]
                  for owner in ("key", "other"))
    kms.create_alias(AliasName="alias/walk", TargetKeyId=key)
    kms.create_alias(AliasName="alias/other", TargetKeyId=other)
    secret = client("secretsmanager").create_secret(Name="walk", SecretString="x", Tags=list_tags("secret"))["ARN"]
    authority = client("acm-pca").create_certificate_authority(
        CertificateAuthorityType="ROOT", Tags=list_tags("authority"), CertificateAuthorityConfiguration={
            "KeyAlgorithm": "EC_prime256v1", "SigningAlgorithm": "SHA256WITHECDSA", "Subject": {"CommonName": "walk"}},
    )["CertificateAuthorityArn"]
    return {
        "KEY": [Resource("alias/walk", key, "key", stored={"aliases[]": "alias/walk"})],
        ("KEY", "TargetKeyId"): [Resource(other.split("/")[1], other, "other", stored={"aliases[]": "alias/other"})],
        "ALIAS": [Resource("alias/walk", format_arn("kms", "alias/walk"))],
        "SECRET": [Resource("walk", secret, "secret", "walk", stored={"arn": secret})],
        "NEW_SECRET": [Resource("new", format_arn("secretsmanager", "secret:new-??????"), label="new",
                                request_tags=True)],
        "NEW_KEY": [Resource(None, "*", request_tags=True)], "NEW_AUTHORITY": [Resource(None, "*", request_tags=True)],
        "AUTHORITY": [Resource(authority, authority, "authority")], "NONE": [Resource(None, "*")]}


def flatten(value, prefix, list_name):
    if isinstance(value, dict):
        return [pair for name, item in value.items() for pair in flatten(item, [*prefix, name], list_name)]
    if isinstance(value, list):
        return [pair for n, item in enumerate(value, 1) for pair in flatten(item, [*prefix, *list_name, str(n)],
                                                                            list_name)]
    return [(".".join(prefix), value)]


def send(credentials, service, method, path, body, headers=None):
    """Sends a signed request, which no SDK has validated. Returns the status and the text."""
    klammd = rest_test.K
    request = AWSRequest(method, klammd.endpoint + path, data=body.encode(), headers=headers or {})
    SigV4Auth(Credentials(*credentials), service, REGION).add_auth(request)
    connection = http.client.HTTPConnection(klammd.host, klammd.http, timeout=60)
    try:
        connection.request(method, path, body.encode(), dict(request.headers))
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


@dataclass
class Request:
    service: str
    operation: str
    body: dict = field(default_factory=dict)
    path: dict = field(default_factory=dict)
    query: dict = field(default_factory=dict)

    def put(self, source, value):
        origin, name = source
        if origin == "PATH":
            self.path[name] = value
        elif origin == "QUERY":
            self.query[name] = value
        elif origin == "MEMBER":
            *parents, last = name.split(".")
            at = self.body
            for part in parents:
                at = at.setdefault(part[:-2], [{}])[0] if part.endswith("[]") else at.setdefault(part, {})
            at.setdefault(last.removesuffix("[]"), [value] if last.endswith("[]") else value)

    def get(self, name):
        at = self.body
        for part in name.split("."):
            at = at[part[:-2]][0] if part.endswith("[]") else at[part]
        return at

    def send(self, credentials):
        if self.service in TARGETS:
            return send(credentials, self.service, "POST", "/", json.dumps(self.body),
                        {"X-Amz-Target": f"{TARGETS[self.service]}.{self.operation}"})
        if self.service != "kafka":
            pairs = flatten({"Action": self.operation, **self.body}, [], [] if self.service == "ec2" else ["member"])
            return send(credentials, self.service, "POST", "/", urllib.parse.urlencode(pairs))
        method, pattern = ROUTES[self.operation]
        path = pattern.format(*(urllib.parse.quote(self.path.get(i, "1"), safe="") for i in range(2)))
        query = "?" + urllib.parse.urlencode(self.query) if self.query else ""
        return send(credentials, "kafka", method, path + query, json.dumps(self.body) if self.body else "")


class Walk:
    def __init__(self):
        self.resources = {**create_kafka_resources(), **create_iam_resources(), **create_ec2_resources(),
                          **create_other_resources()}
        self.derived = {"derive_account": ACCOUNT, "derive_region": REGION, "derive_public_access": "true",
                        "derive_request_alias": "alias/walk", "derive_source_identity": "me",
                        "derive_kms_key_arn": self.resources["KEY"][0].arn}

    def find(self, row):
        """Returns the resources to test a row with."""
        return self.resources.get((row.resource, row.identifier and row.identifier[1])) or self.resources[row.resource]

    @staticmethod
    def list_keys(row, resource):
        return {**row.keys, **RESOURCE_KEYS.get(resource.keys_of or row.resource, {}),
                **SERVICE_KEYS.get(row.action.split(":")[0] + ":", {})}

    def build(self, rows, tested, resource):
        """Returns a request to which all rows of an operation apply."""
        request = Request(tested.service, tested.operation)
        if tested.service == "iam":
            request.body.update(Path="/q/", NewPath="/q/", NewUserName="renamed", NewGroupName="renamed")
        pairs = [(row, resource if row is tested else self.find(row)[0]) for row in rows]
        for row, its in pairs:
            if row.identifier:
                request.put(row.identifier, its.identifier)
        if tested.resource in ("TOPIC", "CONSUMER_GROUP"):
            request.put(("PATH", 0), self.resources["CLUSTER"][0].arn)
        for row, its in pairs:
            tag = {"TagKey": "given", "TagValue": "v"} if row.service == "kms" else {"Key": "given", "Value": "v"}
            if row.tags:
                request.put(row.tags, {"MAP": {"given": "v"}, "KEYS": "given"}.get(row.tag_format, tag))
            for origin, name in self.list_keys(row, its).values():
                members = {name: VALUES.get(name, name)} if origin == "MEMBER" else DERIVED_FROM.get(name, {})
                for member, value in members.items():
                    request.put(("MEMBER", member), value)
        return request

    def expect_context(self, row, resource, request):
        """Returns the condition keys that the check of a row must have, with their values."""
        stored_tags = {"given": "v"} if resource.request_tags else {"owner": resource.owner} if resource.owner else {}
        context = {f"aws:ResourceTag/{key}": value for key, value in stored_tags.items()}
        if row.tags:
            context["aws:TagKeys"] = "given"
        if row.tags and row.tag_format != "KEYS":
            context["aws:RequestTag/given"] = "v"
        for key, (origin, name) in self.list_keys(row, resource).items():
            if origin == "STORED_TAGS":
                assert stored_tags, row
                context.update({f"{key}/{tag}": value for tag, value in stored_tags.items()})
                continue
            value = {"MEMBER": request.get, "CONSTANT": str, "DERIVED": self.derived.__getitem__,
                     "STORED": resource.stored.__getitem__}[origin](name)
            context[key] = value if isinstance(value, str) else json.dumps(value)
        return context
