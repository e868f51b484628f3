"""IAM credentials at the brokers of managed clusters: revocation, quotas, and the keys of session tokens."""
import base64
import json
import socket
import ssl
import struct
import urllib.parse
from datetime import UTC, datetime, timedelta
from typing import Any

import boto3
from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from harness import Parts, run, until
from raw import Reader, text
from secured_test import active, request, ways

REGION = "us-east-1"
EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}
MECHANISMS = ("AWS_MSK_IAM", "OAUTHBEARER")
Keys = dict[str, str]


def policy(*statements: dict[str, Any]) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def login_message(mechanism: str, keys: Keys) -> bytes:
    signed = AWSRequest("GET", "https://broker/", params={"Action": "kafka-cluster:Connect"})
    credentials = Credentials(keys["AccessKeyId"], keys["SecretAccessKey"], keys.get("SessionToken"))
    SigV4QueryAuth(credentials, "kafka-cluster", REGION, 900).add_auth(signed)
    if mechanism == "OAUTHBEARER":  # without the slash, as the Java library writes it
        token = base64.urlsafe_b64encode(signed.url.replace("/?", "?").encode()).rstrip(b"=")
        return b"n,,\1auth=Bearer " + token + b"\1\1"
    query = urllib.parse.parse_qsl(urllib.parse.urlsplit(signed.url).query)
    return json.dumps({"version": "2020_10_22", "host": "broker"} | {k.lower(): v for k, v in query}).encode()


class Connection:
    """One connection that never reconnects, unlike those of client libraries."""

    def __init__(self, parts: Parts, address: str) -> None:
        host, port = address.split(":")
        context = ssl.create_default_context(cafile=parts.dir / "klammd/pki/ca.crt")
        self.file = context.wrap_socket(socket.create_connection((host, int(port)), 30),
                                        server_hostname=host).makefile("rwb")

    def ask(self, api: int, version: int, body: bytes) -> Any:
        message = struct.pack(">hhi", api, version, 1) + text("test") + body
        self.file.write(struct.pack(">i", len(message)) + message)
        self.file.flush()
        size = self.file.read(4)
        if not size:
            raise ConnectionError("closed by the broker")
        return Reader(self.file.read(struct.unpack(">i", size)[0])[4:])

    def log_in(self, keys: Keys, mechanism: str) -> bool:
        message = login_message(mechanism, keys)
        self.ask(17, 1, text(mechanism))
        return bool(self.ask(36, 1, struct.pack(">i", len(message)) + message).take("h") == 0)

    def throttle_ms(self) -> int:
        """Sends a Metadata request."""
        return int(self.ask(3, 3, struct.pack(">i", 0)).take("i"))

    def is_open(self) -> bool:
        try:
            self.throttle_ms()
        except (ConnectionError, ssl.SSLError):
            return False
        return True


class Cluster:
    def __init__(self, parts: Parts, name: str) -> None:
        self.parts = parts
        self.arn, _ = active(parts, **request(name, Sasl={"Iam": {"Enabled": True}}))
        self.broker = ways(parts, self.arn)["SaslIam"].split(",")[0]

    def try_login(self, keys: Keys, mechanism: str = "AWS_MSK_IAM") -> Connection | None:
        connection = Connection(self.parts, self.broker)
        return connection if connection.log_in(keys, mechanism) else None

    def connect(self, keys: Keys, mechanism: str = "AWS_MSK_IAM") -> Any:
        return until(lambda: self.try_login(keys, mechanism), 10, f"a login by {mechanism}", 0.1)

    def seals(self) -> set[str]:
        paths = self.parts.dir.glob(f"agents/*/processes/{self.arn.split('/')[-1]}/*/files/iam.json")
        return {json.loads(path.read_text())["seal"] for path in paths}


def create_user(parts: Parts, name: str) -> Keys:
    iam = parts.client("iam")
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=policy(EVERYTHING))
    return dict(iam.create_access_key(UserName=name)["AccessKey"])


def create_role(parts: Parts, name: str) -> str:
    iam = parts.client("iam")
    trust = policy({"Effect": "Allow", "Principal": {"AWS": "123456789012"}, "Action": "sts:AssumeRole"})
    arn = iam.create_role(RoleName=name, Path="/team/", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName=name, PolicyName="p", PolicyDocument=policy(EVERYTHING))
    return str(arn)


def assume(parts: Parts, role: str, name: str = "test") -> Keys:
    return dict(parts.client("sts").assume_role(RoleArn=role, RoleSessionName=name)["Credentials"])


def get_session_token(parts: Parts, keys: Keys) -> Keys:
    sts = boto3.client("sts", REGION, endpoint_url=parts.endpoint, aws_access_key_id=keys["AccessKeyId"],
                       aws_secret_access_key=keys["SecretAccessKey"])
    return dict(sts.get_session_token()["Credentials"])


def check_revokes(cluster: Cluster, keys: Keys, *calls: tuple[str, dict[str, str]]) -> None:
    """After the IAM calls, the connections of `keys` are closed, and `keys` cannot log in."""
    connections = [cluster.connect(keys, mechanism) for mechanism in MECHANISMS]
    assert all(connection.is_open() for connection in connections)
    for operation, members in calls:
        getattr(cluster.parts.client("iam"), operation)(**members)
    until(lambda: not any(connection.is_open() for connection in connections), 10, f"closed by {calls}", 0.05)
    assert not any(cluster.try_login(keys, mechanism) for mechanism in MECHANISMS)


def check_users_are_revoked(cluster: Cluster) -> None:
    parts, user = cluster.parts, {"UserName": "ann"}
    keys = create_user(parts, "ann")
    session, key = get_session_token(parts, keys), user | {"AccessKeyId": keys["AccessKeyId"]}
    check_revokes(cluster, keys, ("update_access_key", key | {"Status": "Inactive"}))
    parts.client("iam").update_access_key(**key, Status="Active")
    check_revokes(cluster, keys, ("delete_access_key", key))
    check_revokes(cluster, session, ("delete_user_policy", user | {"PolicyName": "p"}), ("delete_user", user))
    cluster.connect(get_session_token(parts, create_user(parts, "ann")))
    assert not cluster.try_login(session)


def check_roles_are_revoked(cluster: Cluster) -> None:
    parts, role = cluster.parts, {"RoleName": "app"}
    session = assume(parts, create_role(parts, "app"))
    check_revokes(cluster, session, ("delete_role_policy", role | {"PolicyName": "p"}), ("delete_role", role))
    newer = assume(parts, create_role(parts, "app"))
    cluster.connect(newer)
    assert not cluster.try_login(session)
    cutoff = (datetime.now(UTC) + timedelta(seconds=30)).strftime("%Y-%m-%dT%H:%M:%SZ")
    deny = policy(EVERYTHING | {"Effect": "Deny", "Condition": {"DateLessThan": {"aws:TokenIssueTime": cutoff}}})
    check_revokes(cluster, newer, ("put_role_policy", role | {"PolicyName": "revoke", "PolicyDocument": deny}))


def check_quota_applies(cluster: Cluster, role: str) -> None:
    slow, other = (cluster.connect(assume(cluster.parts, role, name)) for name in ("slow", "other"))
    cluster.parts.klamm("quota", "set", "first", "request_percentage=0.001", "--user",
                        "arn:aws:sts::123456789012:assumed-role/stays/slow")
    until(slow.throttle_ms, 20, "the session is throttled", 0)
    assert other.throttle_ms() == 0


def check_seals_change(first: Cluster, role: str) -> None:
    parts, before = first.parts, first.seals()
    earlier = assume(parts, role)
    parts.start_agent("a", "agent-spare")
    until(lambda: "agent-spare" in parts.klamm("node", "list").stdout, 20, "the spare node has joined", 0.1)
    parts.klamm("node", "remove", "agent-spare")
    until(lambda: first.try_login(assume(parts, role)) is not None and not first.seals() & before, 10, "a new seal")

    def generation(keys: Keys) -> bytes:
        return base64.b64decode(keys["SessionToken"])[13:21]
    until(lambda: generation(assume(parts, role)) != generation(earlier), 10, "klammd uses the new seal")
    later = assume(parts, role)
    second = Cluster(parts, "second")
    assert len(first.seals()) == len(second.seals()) == 1 and first.seals() != second.seals()
    for cluster in first, second:
        cluster.connect(earlier)
        cluster.connect(later)


def credentials_work_until_they_are_revoked() -> None:
    with Parts() as parts:
        parts.start()
        cluster, role = Cluster(parts, "first"), create_role(parts, "stays")
        bystanders = [cluster.connect(keys) for keys in (assume(parts, role), create_user(parts, "stays"))]
        check_users_are_revoked(cluster)
        check_roles_are_revoked(cluster)
        check_quota_applies(cluster, role)
        check_seals_change(cluster, role)
        assert all(connection.is_open() for connection in bystanders)


if __name__ == "__main__":
    run([credentials_work_until_they_are_revoked])
