"""`klammd backup` and `klammd restore`: a lost control plane is there again, and no cluster notices."""
import json
import shutil
import socket
import ssl
import subprocess
import sys
import time
from pathlib import Path

from harness import (
    Parts,
    cluster_request,
    free_port_block,
    pids_of,
    process_dirs,
    run,
    state_of,
    until,
)

PASSPHRASE = "correct horse battery"


class Restorable(Parts):
    """Its klammd can be backed up, lost with its disk, and restored."""

    def klammd(self, *words: str | Path, ok: bool = True) -> subprocess.CompletedProcess[str]:
        secret = self.dir / "passphrase"
        secret.write_text(f"\ufeff{PASSPHRASE}\r\n")  # as an editor may leave it
        done = subprocess.run([self.build / "klammd", *words, "--passphrase-file", secret], capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=120, check=False)
        assert not ok or done.returncode == 0, f"klammd {words}: {done.returncode} {done.stderr}"
        return done

    def backup(self, name: str = "backup") -> Path:
        self.klammd("backup", self.dir / name, "--config", self.dir / "klammd.yaml")
        return self.dir / name

    def lose_klammd(self) -> None:
        """The machine with its disk, klammd.yaml and secrets."""
        self.kill("klammd")
        shutil.rmtree(self.dir / "klammd")
        (self.dir / "klammd.yaml").unlink()
        (self.dir / "secret").unlink()

    def restore(self, backup: Path, config: str = "klammd.yaml") -> str:
        return self.klammd("restore", backup, "--config", self.dir / config).stdout


def connected(parts: Parts) -> int:
    return parts.klamm("node", "list").stdout.count("CONNECTED")


class Twice(Restorable):
    """Its agents are told of a second machine, where klammd can be restored while the first one is away."""

    def __init__(self) -> None:
        super().__init__()
        self.first, self.second = self.port, free_port_block()
        config = self.dir / "klammd.yaml"
        config.write_text(config.read_text().replace("  lost_after", f"  urls: https://127.0.0.1:{self.second + 2}/\n  lost_after"))

    def start_second(self, backup: Path) -> None:
        config = self.dir / "second/klammd.yaml"
        self.restore(backup, "second/klammd.yaml")
        text = config.read_text()
        for i in range(3):
            text = text.replace(f"127.0.0.1:{self.first + i}", f"127.0.0.1:{self.second + i}")
        config.write_text(text)
        self.spawn("second", self.build / "klammd", "--config", config)
        self.call(self.second)
        until(self.answers, 15, "the second klammd answers")

    def call(self, port: int) -> None:
        """`klamm` and boto3 call this one from now on."""
        self.port, self.endpoint = port, f"http://127.0.0.1:{port}"

    def answers(self) -> bool:
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.port)) == 0


def a_lost_klammd_is_restored_and_no_broker_notices() -> str:
    with Restorable() as parts:
        client = parts.start().client()
        arn = client.create_cluster(**cluster_request("kept"))["ClusterArn"]
        until(lambda: state_of(client, arn) == "ACTIVE", 40, "ACTIVE")
        backup = parts.backup()  # while klammd runs
        assert backup.stat().st_mode & 0o777 == 0o600
        assert b"kept" not in backup.read_bytes()
        pids = sorted(pids_of(parts.dir, "klamm-broker"))
        parts.lose_klammd()
        began = time.monotonic()
        said = parts.restore(backup)
        assert socket.gethostname() in said and "1 cluster, 3 nodes" in said, said
        parts.start_klammd()
        until(lambda: connected(parts) == 3, 20, "all agents are back", 0.02)
        took = time.monotonic() - began
        assert state_of(client, arn) == "ACTIVE"
        parts.klamm("cluster", "reboot", "kept", "1")  # it is managed again
        until(lambda: state_of(client, arn) == "ACTIVE", 40, "ACTIVE after a reboot")
        assert len(set(pids) & set(pids_of(parts.dir, "klamm-broker"))) == len(pids) - 1
        return f"back {took:.1f} s after the restore began"


def what_is_wrong_with_a_backup_is_named_and_nothing_is_restored() -> None:
    with Restorable() as parts:
        parts.start_klammd()
        backup = parts.backup()
        refused = parts.klammd("restore", backup, "--config", parts.dir / "klammd.yaml", ok=False)
        assert refused.returncode == 1 and "a database already exists" in refused.stderr, refused
        parts.lose_klammd()
        content = bytearray(backup.read_bytes())
        content[len(content) // 2] ^= 1
        for name, data, reason in (("cut", backup.read_bytes()[:-1], "is truncated"), ("changed", bytes(content), "is damaged"),
                                   ("other", b"region: here\n", "not a file created by")):
            (parts.dir / name).write_bytes(data)
            refused = parts.klammd("restore", parts.dir / name, "--config", parts.dir / "klammd.yaml", ok=False)
            assert refused.returncode == 1 and reason in refused.stderr, refused
        (parts.dir / "wrong").write_text("wrong horse battery\n")
        refused = subprocess.run([parts.build / "klammd", "restore", backup, "--config", parts.dir / "klammd.yaml",
                                  "--passphrase-file", "/dev/stdin"], input=(parts.dir / "wrong").read_text(),
                                 capture_output=True, text=True, check=False)
        assert refused.returncode == 1 and "wrong passphrase" in refused.stderr, refused
        assert not (parts.dir / "klammd.yaml").exists() and not (parts.dir / "klammd/klammd.db").exists()
        parts.restore(backup)
        parts.start_klammd()


def refusal(parts: Parts) -> str:
    """What is said to who wants to change something; reading goes on."""
    parts.klamm("cluster", "list")
    refused = parts.klamm("cluster", "create", "more", "--subnets", "subnet-a,subnet-b,subnet-c", "--no-wait", ok=False)
    assert refused.returncode != 0, refused
    return refused.stderr


def agents_find_the_restored_klammd_and_the_lost_one_says_that_it_was_replaced() -> str:
    with Twice() as parts:
        client = parts.start().client()
        arn = client.create_cluster(**cluster_request("kept"))["ClusterArn"]
        until(lambda: state_of(client, arn) == "ACTIVE", 40, "ACTIVE")
        backup = parts.backup()
        parts.kill("klammd")
        began = time.monotonic()
        parts.start_second(backup)
        until(lambda: connected(parts) == 3, 20, "all agents have found the second klammd", 0.02)
        took = time.monotonic() - began
        for _ in range(2):  # it knows after its next start as well
            parts.call(parts.first)
            parts.start_klammd()
            until(lambda: "klammd_replaced" in parts.log("klammd"), 20, "the first klammd has heard of the second")
            assert "replaced by another one that was restored" in refusal(parts)
            parts.kill("klammd")
        parts.call(parts.second)
        assert connected(parts) == 3
        parts.klamm("cluster", "reboot", "kept", "1")
        return f"all agents were there {took:.1f} s after the restore began"


def without_its_key_klammd_answers_who_reads_and_changes_nothing() -> None:
    with Restorable() as parts:
        client = parts.start().client()
        arn = client.create_cluster(**cluster_request("kept"))["ClusterArn"]
        until(lambda: state_of(client, arn) == "ACTIVE", 40, "ACTIVE")
        pids = sorted(pids_of(parts.dir, "klamm-broker"))
        parts.kill("klammd")
        key, content = parts.dir / "klammd/pki/ca.key", (parts.dir / "klammd/pki/ca.key").read_bytes()
        for damage in (key.unlink, lambda: key.write_bytes(content[:50])):
            damage()
            parts.start_klammd()
            assert "pki/ca.key" in refusal(parts)
            until(lambda: connected(parts) == 3, 20, "agents are heard")
            assert state_of(client, arn) == "ACTIVE"
            parts.kill("klammd")
        key.write_bytes(content)
        parts.start_klammd()
        parts.klamm("cluster", "delete", "kept")
        assert sorted(pids) and not pids_of(parts.dir, "klamm-broker")


def what_an_old_backup_does_not_know_is_neither_lost_nor_doubled() -> None:
    with Restorable() as parts:
        client = parts.start().client()

        def create(name: str) -> str:
            arn = str(client.create_cluster(**cluster_request(name))["ClusterArn"])
            until(lambda: state_of(client, arn) == "ACTIVE", 60, f"{name} is ACTIVE")
            return arn
        deleted = create("deleted")
        backup = parts.backup()
        parts.klamm("cluster", "delete", "deleted")
        create("made")
        parts.start_agent("a", "agent-new")
        until(lambda: connected(parts) == 4, 20, "a node has joined")
        made = sorted(pids_of(parts.dir, "klamm-broker"))
        parts.lose_klammd()
        parts.restore(backup)
        parts.start_klammd()
        until(lambda: connected(parts) == 4, 20, "the node that the backup does not know is back")
        until(lambda: parts.klamm("node", "list").stdout.count("of made (running)") == 6, 20, "what runs on is told of")
        until(lambda: state_of(client, deleted) == "GONE", 20, "what was deleted stays deleted")
        create("next")
        pids = pids_of(parts.dir, "klamm-broker")
        assert set(made) < set(pids) and len(pids) == 2 * len(made), (made, pids)
        addresses = [line for path in process_dirs(parts.dir) for line in (path / "server.properties").read_text().splitlines()
                     if line.startswith("listeners=")]
        assert len(set(addresses)) == len(addresses) == 12, addresses


class Ahead(Parts):
    """Its klammd alone has a wall clock that is set while it runs (wall_clock.c)."""

    def __init__(self) -> None:
        super().__init__()
        self.library, self.clock = self.dir / "wall_clock.so", self.dir / "off_by"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.library, Path(__file__).parent / "wall_clock.c"], check=True)
        self.set_clock(0)

    def set_clock(self, years: int) -> None:
        (self.dir / "off_by.new").write_text(str(years * 365 * 86400))
        (self.dir / "off_by.new").replace(self.clock)

    def env(self) -> dict[str, str]:
        """By klammd's clock: whoever signs by another one is refused."""
        return dict(super().env(), LD_PRELOAD=str(self.library), KLAMM_WALL_CLOCK=str(self.clock))

    def spawn(self, name: str, *argv: str | Path) -> None:
        super().spawn(name, *(["env", *(f"{k}={self.env()[k]}" for k in ("LD_PRELOAD", "KLAMM_WALL_CLOCK"))]
                              if name == "klammd" else []), *argv)

    def describe_key(self, key: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([Path(sys.executable).parent / "aws", "kms", "describe-key", "--key-id", key, "--output", "json"],
                              env=self.env(), capture_output=True, text=True, check=False)


def certificate_of(host: str, port: int) -> bytes:
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with socket.create_connection((host, port), 10) as plain, context.wrap_socket(plain) as s:
        return s.getpeercert(True) or b""


def a_klammd_whose_clock_is_years_ahead_for_a_while_harms_no_cluster_and_no_key() -> None:
    with Ahead() as parts:
        client = parts.start().client()
        request = cluster_request("tls")
        request["EncryptionInfo"] = {"EncryptionInTransit": {"ClientBroker": "TLS", "InCluster": True}}
        arn = client.create_cluster(**request)["ClusterArn"]
        until(lambda: state_of(client, arn) == "ACTIVE", 40, "ACTIVE")
        host, port = client.get_bootstrap_brokers(ClusterArn=arn)["BootstrapBrokerStringTls"].split(",")[0].split(":")
        before = certificate_of(host, int(port))
        key = parts.client("kms").create_key()["KeyMetadata"]["KeyId"]
        parts.client("kms").schedule_key_deletion(KeyId=key, PendingWindowInDays=7)
        parts.set_clock(3)
        until(lambda: "clock_jumped by_s=9460" in parts.log("klammd"), 10, "klammd says that its clock has jumped")
        assert "NotFoundException" in parts.describe_key(key).stderr  # its days are over, by this clock
        time.sleep(1)
        assert certificate_of(host, int(port)) == before, "a certificate of the future was handed out"
        parts.set_clock(0)
        until(lambda: "clock_jumped by_s=-9460" in parts.log("klammd"), 10, "and back")
        described = parts.describe_key(key)
        assert json.loads(described.stdout)["KeyMetadata"]["KeyState"] == "PendingDeletion", described
        parts.client("kms").cancel_key_deletion(KeyId=key)
        assert certificate_of(host, int(port)) == before


if __name__ == "__main__":
    run([a_lost_klammd_is_restored_and_no_broker_notices,
         what_an_old_backup_does_not_know_is_neither_lost_nor_doubled,
         agents_find_the_restored_klammd_and_the_lost_one_says_that_it_was_replaced,
         without_its_key_klammd_answers_who_reads_and_changes_nothing,
         a_klammd_whose_clock_is_years_ahead_for_a_while_harms_no_cluster_and_no_key,
         what_is_wrong_with_a_backup_is_named_and_nothing_is_restored], together=6)
