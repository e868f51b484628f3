"""klammd's CA is rotated while clients run, and certificates that expire soon are reported."""
import json
import shutil
import socket
import ssl
import subprocess
import threading
import time
import urllib.request
from datetime import UTC, datetime

import records
from backup_test import Restorable, connected
from certificates_test import Peer
from harness import ROOT, ZONES, long, run, until
from secured_test import active, request, ways
from service_test import Traffic

END = "-----END CERTIFICATE-----\n"


class Rotating(Restorable):
    """Its agents have a copy of the first CA as --ca-file, which nobody updates."""

    def spawn(self, name, *argv):
        original = self.dir / "klammd/pki/ca.crt"
        if name != "klammd" and not self.old.exists():
            shutil.copy(original, self.old)
        super().spawn(name, *(self.old if word == original else word for word in argv))

    @property
    def old(self):
        return self.dir / "old.crt"

    def ca(self, *words):
        return json.loads(self.klamm("ca", *words, "-o", "json").stdout)

    def await_state(self, state):
        until(lambda: self.ca("status")["state"] == state, 30, f"the rotation is {state}", 0.1)

    def waits(self):
        return {wait["subject"]: wait["reason"] for wait in self.ca("status")["waitingFor"]}

    def save_bundles(self):
        """Returns files with both CAs and with only the new one."""
        both, new = self.dir / "both.crt", self.dir / "new.crt"
        both.write_text(self.klamm("ca", "bundle").stdout)
        assert both.read_text().count(END) == 2 and both.read_text().startswith(self.old.read_text())
        new.write_text(both.read_text().split(END, 1)[1])
        return both, new

    def findings(self, check):
        found = json.loads(self.klamm("doctor", "-o", "json", ok=False).stdout)["findings"]
        return [finding for finding in found if finding["check"] == check]

    def restart(self, name):
        self.kill(name)
        self.start_klammd() if name == "klammd" else self.start_agent(name[-1])

    def await_agents(self, number):
        until(lambda: connected(self) == number, 20, f"{number} agents are connected", 0.1)


def strict_context(ca_file):
    context = ssl.create_default_context(cafile=ca_file)
    context.verify_flags = ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_TRUSTED_FIRST
    return context


def shake_hands(address, ca_file):
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), 30) as plain:
        strict_context(ca_file).wrap_socket(plain, server_hostname=host).close()


def is_trusted(address, ca_file):
    try:
        shake_hands(address, ca_file)
    except ssl.SSLCertVerificationError:
        return False
    return True


class NewConnections:
    """Opens one connection after another to the API and to every broker, and trusts only `ca_file`."""

    def __init__(self, parts, brokers, ca_file, api_lock):
        self.parts, self.brokers, self.ca_file, self.api_lock = parts, brokers, ca_file, api_lock
        self.stop, self.errors, self.rounds = threading.Event(), [], 0
        self.thread = threading.Thread(target=self.connect_repeatedly)

    def call_api(self):
        self.parts.klamm("cluster", "list", "--endpoint", f"https://127.0.0.1:{self.parts.port + 1}",
                         "--ca-file", self.ca_file)

    def connect_repeatedly(self):
        while not self.stop.wait(0.02):
            try:
                for broker in self.brokers:
                    shake_hands(broker, self.ca_file)
                with self.api_lock:  # held by the test while klammd is down
                    self.call_api()
                self.rounds += 1
            except (OSError, AssertionError) as error:
                self.errors.append(repr(error))

    def await_round(self):
        seen = self.rounds
        until(lambda: self.errors or self.rounds > seen + 1, 30, "new connections are opened")

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, kind, value, trace):
        if not kind:
            self.await_round()
        self.stop.set()
        self.thread.join()
        assert kind or not self.errors, (self.ca_file.name, self.errors[:5])


def client_config(ca_file):
    return {"security.protocol": "ssl", "ssl.ca.location": str(ca_file), "log_level": 0}


def java_connects(bootstrap, ca_file):
    properties = ca_file.with_suffix(".properties")
    properties.write_text(f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={ca_file}\n")
    done = subprocess.run([ROOT / "tests/interop/apache.sh", "org.apache.kafka.tools.TopicCommand", "--list",
                           "--bootstrap-server", bootstrap, "--command-config", properties],
                          capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 0 or "SslAuthenticationException" in done.stdout + done.stderr, done
    return done.returncode == 0


def rotate_under_load(*, java):
    with Rotating() as parts:
        parts.start()
        arn, _ = active(parts, **request("rotated"))
        bootstrap = ways(parts, arn)["Tls"]
        brokers, api, api_lock = bootstrap.split(","), f"127.0.0.1:{parts.port + 1}", threading.Lock()
        secrets = parts.client("secretsmanager")
        secrets.create_secret(Name="kept", SecretString="sealed before the rotation")
        session = parts.client("sts").get_session_token()["Credentials"]

        def kill_klammd():
            with api_lock:
                parts.restart("klammd")

        with (Traffic(bootstrap, "old", **client_config(parts.old)),
              NewConnections(parts, brokers, parts.old, api_lock) as trusting_old):
            assert parts.ca("rotate", "--timeout", "0")["state"] != "NONE"
            kill_klammd()
            parts.ca("rotate", "--timeout", "150")
            both, new = parts.save_bundles()
            with NewConnections(parts, brokers, new, api_lock):
                kill_klammd()
                parts.await_state("OVERLAP")
                records.through({"bootstrap.servers": bootstrap, **client_config(new)}, "new")
                assert not java or all(java_connects(bootstrap, ca_file) for ca_file in (parts.old, new, both))
        with (Traffic(bootstrap, "both", **client_config(both)),
              NewConnections(parts, brokers, both, api_lock) as trusting_both,
              NewConnections(parts, brokers, new, api_lock)):
            assert parts.ca("retire")["state"] == "NONE"
            kill_klammd()
            until(lambda: not any(is_trusted(at, parts.old) for at in (api, *brokers)), 30, "the old CA is retired")
            parts.restart("agent-a")
            parts.await_agents(len(ZONES))
        assert not java or (java_connects(bootstrap, new) and not java_connects(bootstrap, parts.old))
        assert parts.klamm("ca", "bundle").stdout == new.read_text() == (parts.dir / "klammd/pki/ca.crt").read_text()
        for zone in ZONES:
            trusted = parts.dir / f"agents/agent-{zone}/identity/ca.crt"
            until(lambda trusted=trusted: trusted.read_text() == new.read_text(), 30, "the agent drops the old CA")
        assert parts.client("secretsmanager").get_secret_value(SecretId="kept")["SecretString"].startswith("sealed")
        subprocess.run([parts.build / "klamm", "cluster", "list"], check=True, capture_output=True, env={
            **parts.env(), "AWS_ACCESS_KEY_ID": session["AccessKeyId"], "AWS_SESSION_TOKEN": session["SessionToken"],
            "AWS_SECRET_ACCESS_KEY": session["SecretAccessKey"]})
        return f"{(trusting_old.rounds + trusting_both.rounds) * (len(brokers) + 1)} new connections"


def clients_see_no_error_during_a_rotation():
    return rotate_under_load(java=False)


@long
def java_clients_may_trust_either_ca_during_the_overlap():
    return rotate_under_load(java=True)


def refusal_of(parts, *words):
    done = parts.klamm("ca", *words, ok=False)
    assert done.returncode == 1, done
    return done.stderr


def an_absent_agent_prevents_the_retirement_and_catches_up():
    with Rotating() as parts:
        parts.start_klammd()
        parts.start_agent("a")
        parts.start_agent("b")
        parts.await_agents(2)
        assert "No CA rotation is in progress" in refusal_of(parts, "retire")
        parts.klamm("ca", "rotate", "--dry-run")
        assert parts.ca("status")["state"] == "NONE"
        old_agent = Peer(parts, "agent-a", "copy")
        old_agent.connect()
        assert old_agent.status() == 200
        parts.kill("agent-b")
        parts.ca("rotate", "--timeout", "0")
        until(lambda: list(parts.waits()) == ["node agent-b"], 20, "only agent-b is awaited", 0.1)
        assert "agent-b" in refusal_of(parts, "retire")
        assert [finding["subject"] for finding in parts.findings("ca-rotation")] == ["node agent-b"]
        assert "in the future" in refusal_of(parts, "retire", "--at", "2020-01-01T00:00:00Z")
        assert "UTC time" in refusal_of(parts, "retire", "--at", "2099-02-31T00:00:00Z")
        assert "retireTime" in parts.ca("retire", "--at", "2099-01-01T00:00:00Z")
        assert "retireTime" not in parts.ca("retire", "--at", "never")
        due = int(time.time()) + 5
        parts.ca("retire", "--at", datetime.fromtimestamp(due, UTC).strftime("%Y-%m-%dT%H:%M:%SZ"))
        until(lambda: time.time() > due + 1 and parts.ca("status")["state"] == "REISSUING", 20, "it is overdue", 0.2)
        parts.start_agent("b")
        parts.await_state("NONE")
        assert old_agent.status() == 401, "an open connection outlives the CA of its certificate"
        parts.restart("agent-b")
        parts.await_agents(2)
        token = parts.klamm("node", "token").stdout.strip()
        subprocess.run([parts.build / "klamm-agent", "join", token, "--zone", "us-east-1c", "--name", "late",
                        "--data-dir", parts.dir / "agents/late"], check=True, capture_output=True)


@long
def backups_from_before_during_and_after_a_rotation_can_be_restored():
    with Rotating() as parts:
        parts.start_klammd()
        parts.start_agent("a")
        parts.await_agents(1)
        parts.client("secretsmanager").create_secret(Name="kept", SecretString="value")

        def restore(backup, *, keep_pki=False):
            parts.kill("klammd")
            for path in (parts.dir / "klammd").iterdir():
                if not (keep_pki and path.name == "pki"):
                    shutil.rmtree(path) if path.is_dir() else path.unlink()
            parts.restore(backup)
            parts.start_klammd()
            parts.await_agents(1)
            assert parts.client("secretsmanager").get_secret_value(SecretId="kept")["SecretString"] == "value"

        before = parts.backup("before")
        parts.ca("rotate", "--timeout", "150")
        restore(before)
        assert parts.ca("status")["state"] == "NONE"
        parts.ca("rotate", "--timeout", "150")
        during = parts.backup("during")
        parts.ca("retire")
        after = parts.backup("after")
        restore(during)
        parts.await_state("OVERLAP")
        restore(after)
        restore(before, keep_pki=True)
        parts.ca("rotate", "--timeout", "150")
        parts.ca("retire")
        parts.restart("agent-a")
        restore(parts.backup("twice"))


def openssl(*words):
    return subprocess.run(["openssl", *words], check=True, capture_output=True, text=True).stdout


def set_ca_lifetime(parts, days):
    pki = parts.dir / "klammd/pki"
    pem = openssl("x509", "-in", pki / "ca.crt", "-key", pki / "ca.key", "-days", str(days))
    for path in (pki / "ca.crt", parts.old):
        path.write_text(pem)


def expiry_is_announced_and_an_expired_ca_can_be_rotated():
    with Rotating() as parts:
        parts.start_klammd()
        parts.start_agent("a")
        parts.await_agents(1)
        assert not parts.findings("certificate")
        client_ca = parts.dir / "clients.crt"
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "89",
                "-subj", "/CN=clients", "-keyout", parts.dir / "clients.key", "-out", client_ca)
        arn = parts.klamm("ca", "import", client_ca).stdout.strip()
        assert not parts.findings("certificate"), "no cluster uses the client CA"
        parts.client().create_cluster(**request("mutual", Tls={"Enabled": True, "CertificateAuthorityArnList": [arn]}))
        set_ca_lifetime(parts, 30)
        parts.restart("klammd")
        assert {finding["subject"] for finding in parts.findings("certificate")} == {"klammd", arn}
        assert parts.log("klammd").count("certificate_expires") == 2
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        metrics = direct.open(f"{parts.endpoint}/metrics").read().decode()
        expires = float(metrics.split('klamm_certificate_expiry_timestamp_seconds{ca="klammd"} ')[1].split()[0])
        assert round((expires - time.time()) / 86400) == 30

        set_ca_lifetime(parts, 0)
        expired = time.time() + 1
        until(lambda: time.time() > expired, 5, "the CA has expired")
        parts.restart("klammd")
        parts.restart("agent-a")
        assert "ca_recertified" in parts.log("klammd")
        parts.ca("rotate", "--timeout", "150")
        parts.ca("retire")
        parts.await_agents(1)


if __name__ == "__main__":
    run([clients_see_no_error_during_a_rotation, java_clients_may_trust_either_ca_during_the_overlap,
         an_absent_agent_prevents_the_retirement_and_catches_up,
         backups_from_before_during_and_after_a_rotation_can_be_restored,
         expiry_is_announced_and_an_expired_ca_can_be_rotated], together=4)
