"""Changes of access reach the brokers, at the size of IAM's quotas too, and a caller learns where they have not."""
import hmac
import http.client
import json
import os
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from hashlib import sha256
from urllib.parse import urlencode

from backup_test import Restorable, connected
from botocore.exceptions import BotoCoreError
from harness import Parts, check_speed, long, run, until
from logins import Connection, tls_context
from managed import Managed
from managed_security_test import SCRAM, add_user, logs_in, users
from secured_test import active, allow, request, ways

BOTH = {"Sasl": {"Iam": {"Enabled": True}, "Scram": {"Enabled": True}}}


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def unconfirmed(response):
    """{"orders/broker-1": reason}"""
    header = response["ResponseMetadata"]["HTTPHeaders"].get("x-klamm-unconfirmed", "")
    return {item.split(";")[0]: item.split("reason=")[1] for item in header.split(", ") if item}


def admits(parts, arn, key):
    """The verdict of each broker, by its ID. A Kafka client would also report the refusals of the other brokers."""
    def is_admitted(address):
        host, port = address.split(":")
        connection = Connection((host, int(port)), tls_context(parts.dir / "klammd/pki/ca.crt"))
        with connection.socket:
            try:
                return bool(connection.login_iam(key))
            except PermissionError:
                return False
    return [is_admitted(address) for address in sorted(ways(parts, arn)["SaslIam"].split(","))]


def delete_key(iam, key):
    return unconfirmed(iam.delete_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"]))


class Secured(Managed):
    """The cluster `orders` with IAM and SCRAM, and the IAM user alice, who may connect through a group's policy."""

    def create(self, name):
        self.arn, _ = active(self, **request(name, **BOTH))
        self.iam = self.client("iam")
        self.iam.create_user(UserName="alice")
        self.iam.create_group(GroupName="clients")
        self.policy = self.iam.create_policy(PolicyName="connect", PolicyDocument=policy(allow("*", "*")))["Policy"]
        self.iam.attach_group_policy(GroupName="clients", PolicyArn=self.policy["Arn"])
        self.iam.add_user_to_group(GroupName="clients", UserName="alice")
        return ways(self, self.arn)["SaslIam"]

    def new_key(self):
        key = self.iam.create_access_key(UserName="alice")["AccessKey"]
        until(lambda: all(admits(self, self.arn, key)), 20, "every broker admits the new key")
        return key


def a_revocation_is_in_effect_when_the_call_returns():
    with Secured() as parts:
        first, second = parts.new_key(), parts.new_key()
        began = time.monotonic()
        assert delete_key(parts.iam, first) == {}
        took = time.monotonic() - began
        for folder in parts.dir.glob("agents/*/processes/*/*"):
            assert (folder / "applied").read_text() == (folder / "files/revision").read_text(), folder
        assert admits(parts, parts.arn, first) == [False] * 3

        # A node keeps its copy over restarts, and a damaged copy is replaced.
        parts.kill("agent-a")
        journal = parts.dir / "agents/agent-a/iam/journal"
        journal.write_bytes(journal.read_bytes().replace(b"clients", b"CLIENTS") + b"key/torn {")
        parts.restart("klammd")
        parts.start_agent("a")
        assert unconfirmed(parts.iam.detach_group_policy(GroupName="clients", PolicyArn=parts.policy["Arn"])) == {}
        assert admits(parts, parts.arn, second) == [False] * 3
        assert b"CLIENTS" not in journal.read_bytes() and b"torn" not in journal.read_bytes()
        assert parts.events("ACCESS_") == [] and parts.findings("revocation") == []
        return f"confirmed after {took * 1000:.0f} ms"


def processes_that_do_not_confirm_are_reported_until_they_do():
    with Secured() as parts:
        key = parts.new_key()
        add_user(parts, "orders", "bob", "secret")
        agent, cut_off = parts.agent_of(1), parts.folder(1)
        controller = next(cut_off.parent.glob("controller-*")).name
        expected = {"orders/broker-1": "AGENT_DISCONNECTED", f"orders/{controller}": "AGENT_DISCONNECTED"}
        parts.kill(agent)
        began = time.monotonic()
        assert delete_key(parts.iam, key) == expected
        check_speed(time.monotonic() - began < 10, "the call returns within 10 s")
        assert admits(parts, parts.arn, key) == [True, False, False]
        assert unconfirmed(parts.iam.create_user(UserName="carol")) == expected
        assert unconfirmed(parts.iam.list_users()) == {}

        done = parts.klamm("user", "remove", "orders", "bob", "-o", "json")
        assert f"orders/broker-1 on node {agent}: its agent is disconnected" in done.stderr, done
        assert {p["process"] for p in json.loads(done.stdout)["unconfirmed"]} == {"broker-1", controller}, done
        parts.restart("klammd")
        assert any("broker 1 of orders" in finding for finding in parts.findings("revocation"))

        # The broker that the agent launches never sees the revoked key.
        pid = parts.pid(1)
        os.kill(pid, signal.SIGKILL)
        until(lambda: not os.path.exists(f"/proc/{pid}/exe"), 10, "the broker has ended")
        parts.start_agent(agent[-1])
        until(lambda: parts.pid(1) != pid, 20, "the broker is launched", 0.001)
        assert "bob" not in (cut_off / "files/scram.json").read_text()
        until(lambda: not parts.findings("revocation"), 20, "the finding is gone", 0.2)
        assert admits(parts, parts.arn, key) == [False] * 3
        assert [e["type"] for e in parts.events("ACCESS_") if e["process"] == "broker"] == [
            "ACCESS_UNCONFIRMED", "ACCESS_CONFIRMED"]


def a_node_without_iam_clusters_gets_no_keys():
    with Parts() as parts:
        parts.start()
        active(parts, **request("orders", Sasl={"Scram": {"Enabled": True}}))
        assert not list(parts.dir.glob("agents/*/iam/*"))
        books = [json.loads(path.read_text()) for path in parts.dir.glob("agents/*/processes/*/*/files/iam.json")]
        assert len(books) == 6 and all(b["keys"] == b["principals"] == [] and "journal" not in b for b in books), books


@long
def a_broker_that_does_not_respond_delays_a_call_for_a_bounded_time():
    with Secured() as parts:
        key = parts.new_key()
        (parts.folder(2) / "applied").chmod(0o400)  # the broker cannot write its confirmation
        began = time.monotonic()
        assert delete_key(parts.iam, key) == {"orders/broker-2": "NO_RESPONSE"}
        check_speed(time.monotonic() - began < 10, "the call returns within 10 s")
        assert len(parts.findings("revocation")) == 1


def a_user_that_a_restored_klammd_does_not_know_is_refused():
    with Restorable() as parts:
        parts.start()
        arn, _ = active(parts, **request("orders", **SCRAM))
        add_user(parts, "orders", "early", "secret")
        backup = parts.backup()
        add_user(parts, "orders", "late", "secret")
        assert logs_in(parts, arn, "late", "secret")
        parts.lose_klammd()
        parts.klammd("restore", backup, "--config", parts.dir / "klammd.yaml")
        parts.start_klammd()
        until(lambda: connected(parts) == 3, 30, "the agents reconnect")
        files = list(parts.dir.glob("agents/*/processes/*/broker-*/files/scram.json"))
        assert len(files) == 3, files
        until(lambda: all(list(json.loads(file.read_text())["users"]) == ["early"] for file in files), 10,
              "every broker has the users of the backup")
        assert list(users(parts)) == ["early"]
        assert logs_in(parts, arn, "early", "secret")
        assert not logs_in(parts, arn, "late", "secret")


@long
def a_missing_confirmation_is_reported_although_klammd_was_killed_during_the_call():
    with Secured() as parts, ThreadPoolExecutor(1) as pool:
        key, applied = parts.new_key(), parts.folder(2) / "applied"
        revision = parts.folder(2) / "files/revision"
        until(lambda: applied.read_text() == revision.read_text(), 10, "the new key is confirmed")
        before = revision.read_text()
        applied.chmod(0o400)  # the broker cannot write its confirmation
        call = pool.submit(delete_key, parts.iam, key)
        until(lambda: revision.read_text() != before, 10, "the revocation reaches the node", 0.02)
        parts.kill("klammd")
        assert isinstance(call.exception(), BotoCoreError)
        parts.start_klammd()
        findings = until(lambda: parts.findings("revocation"), 30, "the broker is reported", 0.5)
        assert len(findings) == 1 and "broker 2 of orders" in findings[0], findings
        applied.chmod(0o660)
        until(lambda: not parts.findings("revocation"), 10, "the finding is gone", 0.2)


def large_policy(name, topics):
    prefix = "arn:aws:kafka:us-east-1:123456789012:topic/orders/*"
    return policy(allow("ReadData", *(f"{prefix}/{name}-{i:03}-*" for i in range(topics))))


class QuickIam:
    """Calls IAM at a tenth of boto3's CPU cost."""

    def __init__(self, parts):
        self.host = f"127.0.0.1:{parts.port}"
        self.connection = http.client.HTTPConnection(self.host)
        self.secret = (parts.dir / "secret").read_text()

    def call(self, action, **members):
        body = urlencode({"Action": action, "Version": "2010-05-08", **members}).encode()
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope, key = f"{now[:8]}/us-east-1/iam/aws4_request", f"AWS4{self.secret}".encode()
        canonical = f"POST\n/\n\nhost:{self.host}\nx-amz-date:{now}\n\nhost;x-amz-date\n{sha256(body).hexdigest()}"
        for part in *scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{sha256(canonical.encode()).hexdigest()}":
            key = hmac.digest(key, part.encode(), "sha256")
        self.connection.request("POST", "/", body, {"X-Amz-Date": now, "Authorization": (
            f"AWS4-HMAC-SHA256 Credential=AKIATEST/{scope}, SignedHeaders=host;x-amz-date, Signature={key.hex()}")})
        response = self.connection.getresponse()
        text = response.read().decode()
        assert response.status == 200, text
        return dict(re.findall(r"<(\w+)>([^<]*)</", text))


def add_users(parts, numbers):
    """Each has two keys and an inline policy near its quota, and is in a group. Returns the last key."""
    iam = QuickIam(parts)
    for n in numbers:
        name = f"u{n}"
        iam.call("CreateUser", UserName=name)
        iam.call("PutUserPolicy", UserName=name, PolicyName="own", PolicyDocument=large_policy(name, 27))
        iam.call("AddUserToGroup", GroupName=f"g{n % 10}", UserName=name)
        iam.call("CreateAccessKey", UserName=name)
        key = iam.call("CreateAccessKey", UserName=name)
    return key


@long
def five_thousand_users_with_large_policies():
    with Parts() as parts:
        parts.start()
        arns, iam = [active(parts, **request(name, **BOTH))[0] for name in ("orders", "billing")], parts.client("iam")
        for group in (f"g{n}" for n in range(10)):
            iam.create_group(GroupName=group)
            iam.put_group_policy(GroupName=group, PolicyName="connect", PolicyDocument=policy(allow("Connect", "*")))
            for name in (f"{group}-{n}" for n in range(10)):
                made = iam.create_policy(PolicyName=name, PolicyDocument=large_policy(name, 85))["Policy"]
                iam.attach_group_policy(GroupName=group, PolicyArn=made["Arn"])
        began = time.monotonic()
        with ThreadPoolExecutor(4) as pool:
            keys = list(pool.map(add_users, [parts] * 4, [range(n, 5000, 4) for n in range(4)]))
        notes = [f"25,000 calls in {time.monotonic() - began:.0f} s"]

        def revoke(key, when):
            until(lambda: all(all(admits(parts, arn, key)) for arn in arns), 30, f"the key is admitted {when}")
            when_called = time.monotonic()
            assert delete_key(iam, key) == {}, when
            notes.append(f"revoked in {time.monotonic() - when_called:.2f} s {when}")
            assert not any(any(admits(parts, arn, key)) for arn in arns), when

        revoke(keys[0], "at full size")
        journal = parts.dir / "agents/agent-a/iam/journal"
        size, inode = journal.stat().st_size, journal.stat().st_ino
        revoke(keys[1], "again")
        assert journal.stat().st_ino == inode and journal.stat().st_size - size < 100
        assert all(path.stat().st_size < 50_000 for path in parts.dir.glob("agents/*/processes/*/*/wanted.json"))
        parts.kill("agent-a")
        journal.unlink()
        parts.start_agent("a")
        revoke(keys[2], "after a node lost its copy")
        size, inode = journal.stat().st_size, journal.stat().st_ino
        parts.kill("klammd")
        parts.start_klammd()
        revoke(keys[3], "after a restart of klammd")
        assert journal.stat().st_ino == inode and journal.stat().st_size - size < 100
        assert "identities_" not in parts.log("agent-a") and "differ" not in parts.log("agent-b")
        return f"journal of {size >> 20} MiB; " + "; ".join(notes)


if __name__ == "__main__":
    run([a_revocation_is_in_effect_when_the_call_returns, processes_that_do_not_confirm_are_reported_until_they_do,
         a_node_without_iam_clusters_gets_no_keys, a_broker_that_does_not_respond_delays_a_call_for_a_bounded_time,
         a_user_that_a_restored_klammd_does_not_know_is_refused,
         a_missing_confirmation_is_reported_although_klammd_was_killed_during_the_call,
         five_thousand_users_with_large_policies], together=3)
