"""Restoring a backup of klammd does not bring back access that was revoked after the backup."""
import json
import socket
import subprocess

from backup_test import Restorable, connected
from harness import long, run, state_of, until
from logins import REFUSED, Connection, tls_context
from managed_security_test import SCRAM, add_user, logs_in, users
from secured_test import active, new_authority, new_client, request, tls, ways

TRUST = json.dumps({"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}]})


def accepts_connections(address):
    host, port = address.split(":")
    try:
        socket.create_connection((host, int(port)), 5).close()
    except ConnectionRefusedError:
        return False
    return True


def restore(parts, backup, *options):
    parts.lose_klammd()
    said = parts.klammd("restore", backup, "--config", parts.dir / "klammd.yaml", *options).stdout
    parts.start_klammd()
    until(lambda: connected(parts) == 3, 30, "the agents reconnect")
    return said


class Scene:
    """A backup, and what was revoked after it."""

    def __init__(self, parts):
        self.parts, self.iam = parts, parts.client("iam")
        self.arn, _ = active(parts, **request("orders", **SCRAM, Unauthenticated={"Enabled": True}))
        self.open_listener = ways(parts, self.arn)["Tls"].split(",")[0]
        for name in ("removed", "changed", "kept"):
            add_user(parts, "orders", name, "first")
        self.iam.create_user(UserName="alice")
        self.deleted, self.kept = (
            self.iam.create_access_key(UserName="alice")["AccessKey"]["AccessKeyId"] for _ in "ab")
        self.iam.create_role(RoleName="old", AssumeRolePolicyDocument=TRUST)
        self.iam.create_user(UserName="left")
        self.backup = parts.backup()
        self.iam.delete_user(UserName="left")
        self.iam.delete_access_key(UserName="alice", AccessKeyId=self.deleted)
        for status in ("Inactive", "Active"):
            self.iam.update_access_key(UserName="alice", AccessKeyId=self.kept, Status=status)
        self.iam.delete_role(RoleName="old")
        parts.klamm("cluster", "secure", "orders", "--unauthenticated", "off")
        add_user(parts, "orders", "changed", "second")
        parts.klamm("user", "remove", "orders", "removed")

    def restore(self, *options):
        return restore(self.parts, self.backup, *options)

    def keys(self):
        return {k["AccessKeyId"]: k["Status"] for k in self.iam.list_access_keys(UserName="alice")["AccessKeyMetadata"]}

    def check_revoked(self):
        assert self.keys() == {self.deleted: "Inactive", self.kept: "Active"}, self.keys()
        assert self.iam.list_roles()["Roles"] == []
        assert [user["UserName"] for user in self.iam.list_users()["Users"]] == ["alice"]
        assert list(users(self.parts)) == ["kept"]
        assert list(ways(self.parts, self.arn)) == ["SaslScram"]
        assert not accepts_connections(self.open_listener)
        assert logs_in(self.parts, self.arn, "kept", "first")
        for name in ("removed", "changed"):
            assert not logs_in(self.parts, self.arn, name, "first"), name


def revocations_survive_a_restore_unless_they_are_undone():
    with Restorable() as parts:
        parts.start()
        scene = Scene(parts)
        assert "stay revoked" in scene.restore()
        scene.check_revoked()
        assert "keeps the newer settings" in parts.klamm("events", "orders").stdout
        until(lambda: state_of(parts.client(), scene.arn) == "ACTIVE", 60, "the cluster is ACTIVE")
        parts.klamm("cluster", "reboot", "orders", "1")
        scene.check_revoked()

        for zone in "abc":  # the agents' copies are on disk, and a second restore finds them
            parts.kill(f"agent-{zone}")
            parts.start_agent(zone)
        scene.restore()
        scene.check_revoked()

        assert "work again" in scene.restore("--undo-revocations")
        assert scene.keys() == {scene.deleted: "Active", scene.kept: "Active"}
        assert sorted(ways(parts, scene.arn)) == ["SaslScram", "Tls"]
        until(lambda: logs_in(parts, scene.arn, "removed", "first"), 30, "the user is admitted again")


def admits(parts, arn, files):
    host, port = ways(parts, arn)["Tls"].split(",")[0].split(":")
    context = tls_context(tls(parts, "")["ssl.ca.location"])
    context.load_cert_chain(files["ssl.certificate.location"], files["ssl.key.location"])
    try:
        return bool(Connection((host, int(port)), context).ping())
    except REFUSED:
        return False


@long
def revoked_certificates_stay_revoked():
    with Restorable() as parts:
        parts.start()
        authority = new_authority(parts)
        arn, _ = active(parts, **request("orders", Tls={"Enabled": True, "CertificateAuthorityArnList": [authority]}))
        kept, older = (new_client(parts, authority, name) for name in ("kept", "older"))
        backup = parts.backup()
        newer = new_client(parts, authority, "newer")
        for files in (older, newer):
            assert admits(parts, arn, files)
            serial = subprocess.check_output(
                ["openssl", "x509", "-noout", "-serial", "-in", files["ssl.certificate.location"]], text=True)
            parts.client("acm-pca").revoke_certificate(
                CertificateAuthorityArn=authority, RevocationReason="KEY_COMPROMISE",
                CertificateSerial=serial.strip().removeprefix("serial="))
        restore(parts, backup)
        until(lambda: state_of(parts.client(), arn) == "ACTIVE", 60, "the cluster is ACTIVE")
        parts.klamm("cluster", "reboot", "orders", "1")  # it starts with the files of the restored klammd
        assert [admits(parts, arn, files) for files in (kept, older, newer)] == [True, False, False]


if __name__ == "__main__":
    run([revocations_survive_a_restore_unless_they_are_undone, revoked_certificates_stay_revoked])
