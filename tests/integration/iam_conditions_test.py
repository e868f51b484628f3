"""Condition keys at the brokers of a managed cluster, and at the controller to which they forward requests."""
import json
import socket
import ssl
import struct
import time
import urllib.parse
from datetime import UTC, datetime

from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from harness import PATIENCE, Parts, run, until
from raw import Reader, text
from secured_test import active, request, ways

SASL_HANDSHAKE, CREATE_TOPICS, SASL_AUTHENTICATE = 17, 19, 36
TOPIC_AUTHORIZATION_FAILED, SASL_AUTHENTICATION_FAILED = 29, 58
ALLOW_ALL = {"Effect": "Allow", "Action": "*", "Resource": "*"}
NEAR, FAR = "127.0.0.2", "127.0.0.3"


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def deny(action, condition):
    return {"Effect": "Deny", "Action": action, "Resource": "*", "Condition": condition}


def send(connection, api, version, body):
    frame = struct.pack(">hhih", api, version, 1, -1) + body
    connection.write(struct.pack(">i", len(frame)) + frame)
    connection.flush()
    size = connection.read(4)
    if not size:
        raise ConnectionResetError
    return Reader(connection.read(struct.unpack(">i", size)[0])[4:])


def sign_login(host, key):
    signed = AWSRequest("GET", f"https://{host}/", params={"Action": "kafka-cluster:Connect"})
    credentials = Credentials(key["AccessKeyId"], key["SecretAccessKey"], key.get("SessionToken"))
    SigV4QueryAuth(credentials, "kafka-cluster", "us-east-1", 900).add_auth(signed)
    members = {name.lower(): value for name, value in urllib.parse.parse_qsl(urllib.parse.urlsplit(signed.url).query)}
    return json.dumps({"version": "2020_10_22", "host": host, **members}).encode()


class Installation:
    def __init__(self, parts):
        self.iam, self.sts, self.kafka = parts.client("iam"), parts.client("sts"), parts.client()
        self.arn, _ = active(parts, **request("conditions", Sasl={"Iam": {"Enabled": True}}), Tags={"env": "test"})
        self.host, self.port = ways(parts, self.arn)["SaslIam"].split(",")[0].rsplit(":", 1)
        self.tls = ssl.create_default_context(cafile=parts.dir / "klammd/pki/ca.crt")

    def create_user(self, name, *statements):
        self.iam.create_user(UserName=name)
        if statements:
            self.iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=policy(*statements))
        return self.iam.create_access_key(UserName=name)["AccessKey"]

    def try_create_topic(self, key, source):
        """Logs in, which the broker authorizes, and validates a new topic, which the controller authorizes."""
        with (socket.create_connection((self.host, int(self.port)), 10 * PATIENCE, (source, 0)) as plain,
              self.tls.wrap_socket(plain, server_hostname=self.host) as secure, secure.makefile("rwb") as connection):
            send(connection, SASL_HANDSHAKE, 1, text("AWS_MSK_IAM"))
            login = sign_login(self.host, key)
            error = send(connection, SASL_AUTHENTICATE, 1, struct.pack(">i", len(login)) + login).take("h")
            if error:
                return error
            body = struct.pack(">i", 1) + text("t") + struct.pack(">ihiii?", 1, -1, 0, 0, 5000, True)
            answer = send(connection, CREATE_TOPICS, 2, body)
            answer.bytes(8)  # throttle time, number of topics
            answer.text()
            return answer.take("h")

    def expect(self, error, key, what, source=NEAR):
        def matches():
            try:
                return self.try_create_topic(key, source) == error
            except ConnectionError:  # the broker closes a connection whose access has just been revoked
                return False
        until(matches, 15, what, 0.05)


def check_source_addresses(site):
    outside = {"NotIpAddress": {"aws:SourceIp": NEAR}, "Bool": {"aws:ViaAWSService": "false"}}
    key = site.create_user("office", ALLOW_ALL, deny("*", outside))
    site.expect(0, key, "the listed address is admitted")
    site.expect(SASL_AUTHENTICATION_FAILED, key, "another address cannot log in", FAR)
    key = site.create_user("creator", ALLOW_ALL, deny("kafka-cluster:CreateTopic", outside))
    site.expect(0, key, "the controller sees the client's address")
    site.expect(TOPIC_AUTHORIZATION_FAILED, key, "the controller denies another address", FAR)


def check_sessions(site):
    account = site.sts.get_caller_identity()["Account"]
    trusted = {"Effect": "Allow", "Action": "sts:*", "Principal": {"AWS": account}}
    role = site.iam.create_role(RoleName="ops", AssumeRolePolicyDocument=policy(trusted))["Role"]["Arn"]

    def assume(**more):
        return site.sts.assume_role(RoleArn=role, RoleSessionName="me", **more)["Credentials"]

    def restrict(statement):
        site.iam.put_role_policy(RoleName="ops", PolicyName="p", PolicyDocument=policy(ALLOW_ALL, statement))

    old = assume()
    restrict(deny("kafka-cluster:CreateTopic", {"StringNotEquals": {"aws:SourceIdentity": "alice"}}))
    site.expect(0, assume(SourceIdentity="alice"), "the controller sees the source identity")
    site.expect(TOPIC_AUTHORIZATION_FAILED, old, "a session without a source identity is denied")
    limit = time.time()
    when = datetime.fromtimestamp(limit, UTC).isoformat(timespec="milliseconds")
    restrict(deny("*", {"DateLessThan": {"aws:TokenIssueTime": when}}))
    site.expect(0, assume(), "a session from after the revocation is admitted")
    site.expect(SASL_AUTHENTICATION_FAILED, old, "an older session is revoked")


def check_cluster_tags(site):
    key = site.create_user("tester", ALLOW_ALL, deny("*", {"StringEquals": {"aws:ResourceTag/env": "prod"}}),
                           deny("kafka-cluster:CreateTopic", {"Null": {"aws:ResourceTag/env": "false"}}))
    site.expect(0, key, "a topic does not inherit the cluster's tags")
    site.kafka.tag_resource(ResourceArn=site.arn, Tags={"env": "prod"})
    site.expect(SASL_AUTHENTICATION_FAILED, key, "a changed tag reaches the broker")


def check_recreated_user(site):
    key = site.create_user("named")
    principal = {"AWS": site.iam.get_user(UserName="named")["User"]["Arn"]}
    site.kafka.put_cluster_policy(ClusterArn=site.arn, Policy=policy({**ALLOW_ALL, "Principal": principal}))
    site.expect(0, key, "the cluster policy admits its user")
    site.iam.delete_access_key(UserName="named", AccessKeyId=key["AccessKeyId"])
    site.iam.delete_user(UserName="named")
    key = site.create_user("named", {**ALLOW_ALL, "Action": "kafka-cluster:Connect"})
    site.expect(TOPIC_AUTHORIZATION_FAILED, key, "a recreated user has only its own permissions")


def brokers_and_controllers_evaluate_global_keys():
    with Parts() as parts:
        site = Installation(parts.start())
        check_source_addresses(site)
        check_sessions(site)
        check_cluster_tags(site)
        check_recreated_user(site)


if __name__ == "__main__":
    run([brokers_and_controllers_evaluate_global_keys])
