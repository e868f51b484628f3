"""Clusters, users, keys, sessions and policies of a released version keep working at each stage of an upgrade.
KLAMM_RELEASED is the directory of that version's programs."""
import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
import boto3
from harness import BUILD, ZONES, run, until
from managed_security_test import add_user, alter, create_user, scram_client, users
from rolling_test import Installation, go_back
from secured_test import (
    active,
    allow,
    enters,
    new_authority,
    new_client,
    new_user,
    refusal,
    request,
    scram,
    signed,
    tls,
    ways,
)
from service_test import Traffic

OVERRIDE = "listener.name.client_secure.ssl.client.auth"


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


class Access:
    """Every kind of identity, created by the released programs."""

    def __init__(self, parts):
        self.parts, iam = parts, parts.client("iam")
        authority = new_authority(parts)
        self.arn, _ = active(parts, **request("orders", Sasl={"Scram": {"Enabled": True}, "Iam": {"Enabled": True}},
                                              Tls={"Enabled": True, "CertificateAuthorityArnList": [authority]}))
        self.listeners = ways(parts, self.arn)
        self.certificate = new_client(parts, authority, "erin")

        self.secret = new_user(parts, parts.client("kms").create_key()["KeyMetadata"]["Arn"], "alice", "one")
        parts.client().batch_associate_scram_secret(ClusterArn=self.arn, SecretArnList=[self.secret])
        add_user(parts, "orders", "bob", "two")
        admin = scram_client(parts, self.arn, "bob", "two")
        assert create_user(admin, "carol", "three") is None
        assert create_user(admin, "__klamm", "four") is None
        assert alter(admin, "1", OVERRIDE, "required") is None

        user = iam.create_user(UserName="dave")["User"]["Arn"]
        shared = iam.create_policy(PolicyName="shared", PolicyDocument=policy(
            allow("*", "*"), {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"},
            {"Effect": "Allow", "Action": "kms:Decrypt", "Resource": "*"}))["Policy"]["Arn"]
        iam.attach_user_policy(UserName="dave", PolicyArn=shared)
        self.role = iam.create_role(RoleName="app", AssumeRolePolicyDocument=policy(
            {"Effect": "Allow", "Principal": {"AWS": user}, "Action": "sts:AssumeRole"}))["Role"]["Arn"]
        iam.attach_role_policy(RoleName="app", PolicyArn=shared)
        self.key = iam.create_access_key(UserName="dave")["AccessKey"]
        self.session = self.assume_role()
        until(lambda: all(enters(signed(parts, broker, self.session)) for broker in self.brokers("SaslIam")), 20,
              "every broker knows the role")

    def brokers(self, listener):
        return self.listeners[listener].split(",")

    def client(self, service, key):
        return boto3.client(service, endpoint_url=self.parts.endpoint, region_name="us-east-1",
                            aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"],
                            aws_session_token=key.get("SessionToken"))

    def assume_role(self):
        return self.client("sts", self.key).assume_role(RoleArn=self.role, RoleSessionName="job")["Credentials"]

    def check(self, stage):
        parts, keys = self.parts, (self.key, self.session, self.assume_role())
        for broker in self.brokers("SaslScram"):
            for name, password in (("alice", "one"), ("bob", "two"), ("carol", "three")):
                assert enters(scram(parts, broker, name, password)), (stage, name, broker)
        for broker in self.brokers("Tls"):
            assert refusal(tls(parts, broker, **self.certificate)) is None, (stage, broker)
        for n, key in enumerate(keys):
            for broker in self.brokers("SaslIam"):
                assert enters(signed(parts, broker, key)), (stage, n, broker)
            assert "one" in self.client("secretsmanager", key).get_secret_value(SecretId=self.secret)["SecretString"]

    def check_revocation(self, stage):
        """Older brokers cannot confirm a change, but they receive it."""
        iam = self.parts.client("iam")
        key = iam.create_access_key(UserName="dave")["AccessKey"]
        for wanted in True, False:
            until(lambda w=wanted: all(enters(signed(self.parts, b, key)) == w for b in self.brokers("SaslIam")), 10,
                  f"{stage}: a new key is admitted, and a deleted one is refused")
            if wanted:
                iam.delete_access_key(UserName="dave", AccessKeyId=key["AccessKeyId"])

    def check_seals(self):
        """The shared seal of older releases is replaced with the agent's next poll, without any change of access."""
        files = list(self.parts.dir.glob("agents/*/processes/*/*/files/iam.json"))
        assert len(files) == 6, files
        until(lambda: all(book["seal"] != book["sessions"]["legacySeal"] and "journal" in book
                          for book in (json.loads(file.read_text()) for file in files)), 30,
              "every process has its cluster's seal", 0.1)

    def check_changes_by_clients(self):
        parts = self.parts
        assert not enters(scram(parts, self.listeners["SaslScram"], "__klamm", "four"))
        assert {name: user["source"] for name, user in users(parts).items()} == {
            "alice": "secret", "bob": "klamm", "carol": "kafka", "__klamm": "kafka"}
        parts.klamm("user", "remove", "orders", "__klamm")
        assert f"{OVERRIDE} was set through the Kafka protocol" in parts.klamm("doctor", ok=False).stdout
        assert alter(scram_client(parts, self.arn, "bob", "two"), "1", OVERRIDE, None) is None
        until(lambda: OVERRIDE not in parts.klamm("doctor", ok=False).stdout, 10, "the finding is gone")


def every_identity_keeps_its_access():
    with Installation() as parts:
        parts.start()
        access = Access(parts)
        config = signed(parts, access.listeners["SaslIam"], access.session)
        with Traffic(config.pop("bootstrap.servers"), **config) as traffic:
            parts.replace("klammd", BUILD)
            access.check("old agents")
            access.check_revocation("old agents")
            assert "agents run an older release" in parts.klamm("user", "list", "orders").stderr
            assert "has no user 'nobody'" in parts.klamm("user", "remove", "orders", "nobody", ok=False).stderr
            for zone in ZONES:
                parts.replace(f"agent-{zone}", BUILD)
            access.check("old brokers")
            access.check_revocation("old brokers")
            parts.klamm("cluster", "restart", "orders")
            access.check("all new")
            access.check_seals()
            access.check_revocation("all new")
            access.check_changes_by_clients()
            go_back(parts)
            parts.klamm("cluster", "restart", "orders")
            access.check("rolled back")
        return f"{len(traffic.acknowledged)} records, the longest wait {traffic.longest * 1000:.0f} ms"


if __name__ == "__main__":
    run([every_identity_keeps_its_access])
