"""Properties of security that are changed while brokers run: klamm takes and refuses what Apache Kafka does, in the same
words, and limits of connections are in effect alike."""
import re
import socket
import struct
import sys
import time
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path[:0] = [str(ROOT / "tests/integration"), str(ROOT / "tests/faults")]
import raw
from harness import run, until
from nodes import BROKER_PORT, Node
from raw import text
from replication_test import Cluster
from tls_test import Certificates

PORTS = {"SECURED": 9094, "TLS": 9095, "FREE": 9096}
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
ALTER, GET_TELEMETRY, PUSH_TELEMETRY, VERSIONS = 44, 71, 72, 18
SETTLED = 10  # seconds that a change may take until it shows
FAMILIES = ("ssl.", "sasl.", "max.connection", "connection", "security.", "principal.builder", "socket.", "delegation.")
OF_MECHANISMS = ("sasl.jaas.config", "sasl.login.class", "sasl.login.callback.handler.class", "sasl.server.callback.handler.class",
                 "connections.max.reauth.ms")
VALUES = {
    "ssl.client.auth": "required", "ssl.enabled.protocols": "TLSv1.3", "ssl.cipher.suites": "TLS_AES_256_GCM_SHA384",
    "ssl.protocol": "TLSv1.2", "ssl.keystore.type": "PKCS12", "ssl.truststore.type": "PKCS12", "ssl.allow.dn.changes": "true",
    "ssl.allow.san.changes": "true", "ssl.endpoint.identification.algorithm": "", "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
    "sasl.jaas.config": f'{PLAIN} user_bob="b";', "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "max.connections.per.ip.overrides": "10.1.1.1:5", "security.inter.broker.protocol": "SSL",
}
# What klamm answers otherwise, and why.
KNOWN = {
    r"\.ssl\.key\.password$": "a password that no key needs does no harm",
}
# Apache Kafka stores these changes although they have no effect on a running listener. klamm refuses them by name, but
# must never refuse a setting that it applies.
WITHOUT_EFFECT = (r"42 Cannot update {key} dynamically: klamm would not apply", r"42 {key}: this value is not supported",
                  r"42 This broker has no TLS listener for these configs: \[{key}\]")
APPLIED = (r"max\.connection|^listener\.name\.(secured|tls)\.ssl\.(keystore\.|truststore\.|client\.auth|cipher\.suites"
           r"|enabled\.protocols)")
# Around an answer of Apache Kafka's, or of klamm's.
WRAPPED = [(r"org\.apache\.kafka\.common\.\w+\.?\w*Exception: ", ""), (r"Invalid value (.*) for configuration Invalid dynamic configuration",
           r"\1"), (r"Validation of dynamic config update of SSLFactory failed: ", ""), (r"^requirement failed: ", ""), (r"listener \w+: ", ""),
           (r"Failed to load (?:PEM )?SSL (?:keystore|truststore) (\S+).*", r"Failed to load \1")]


class DynamicNode(Node):
    def properties(self) -> dict[str, object]:
        found = super().properties()
        if self.role != "broker":
            return found
        address, pki = self.cluster.net.address[self.host], self.cluster.certificates
        found["listeners"] += "".join(f",{name}://{address}:{port}" for name, port in PORTS.items())
        store = pki.make(self.host, f"/CN={self.host}", f"IP:{address}")
        for name in ("secured", "tls"):
            found |= {f"listener.name.{name}.ssl.{key}": value for key, value in {
                "keystore.type": "PEM", "keystore.location": store, "truststore.type": "PEM", "truststore.location": pki.authority}.items()}
        return {**found, "listener.name.secured.sasl.enabled.mechanisms": "PLAIN",
                "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SECURED:SASL_SSL,TLS:SSL,FREE:PLAINTEXT",
                "listener.name.secured.plain.sasl.jaas.config": f'{PLAIN} user_alice="a";'}


class DynamicCluster(Cluster):
    node_class = DynamicNode

    def __init__(self, engine: str) -> None:
        super().__init__({"offsets.topic.replication.factor": 1, "min.insync.replicas": 1}, (engine,), (engine,))
        self.certificates = Certificates(self.dir / "certificates")
        self.other = self.certificates.make("other", "/CN=other", "DNS:other")
        self.fewer = self.certificates.make("fewer", "/CN=broker-1", "DNS:elsewhere")
        self.address = self.net.address[self.brokers[0].host]

    def admitted(self) -> socket.socket | None:
        """A connection that the broker serves, or None while a connection limit keeps it out."""
        s = socket.socket()
        s.settimeout(10)
        try:
            s.connect((self.address, BROKER_PORT))
            exchange(s, VERSIONS, b"")
            return s
        except (OSError, struct.error):
            s.close()
            return None

    def ask(self, api: int, body: bytes) -> raw.Reader:
        """Sends the request once, on a connection that the broker has admitted."""
        with until(self.admitted, 30, "the broker admits a connection", 0.5) as s:
            s.settimeout(60)
            return exchange(s, api, body)

    def change(self, broker: str, values: dict[str, str | None], really: bool = False) -> str:
        """`ok`, or the error's number and words."""
        body = struct.pack(">ib", 1, 4) + text(broker) + struct.pack(">i", len(values))
        for key, value in values.items():
            body += text(key) + struct.pack(">b", value is None) + text(value)
        answer = self.ask(ALTER, body + (b"\0" if really else b"\1"))
        answer.take("i"), answer.take("i")
        error, size = answer.take("h"), answer.take("h")
        said = answer.bytes(size).decode()
        return f"{error} {plain(said.replace(str(self.dir), 'DIR').replace(self.address, 'ADDRESS'))}" if error else "ok"


def exchange(s: socket.socket, api: int, body: bytes) -> raw.Reader:
    """Sends version 0 of a request and returns the response after its correlation id."""
    message = struct.pack(">hhih", api, 0, 7, 4) + b"test" + body
    s.sendall(struct.pack(">i", len(message)) + message)
    with s.makefile("rb") as f:
        answer = raw.Reader(f.read(struct.unpack(">i", f.read(4))[0]))
    assert answer.take("i") == 7
    return answer


def plain(said: str) -> str:
    for pattern, by in WRAPPED:
        said = re.sub(pattern, by, said)
    return said.strip()


def keys() -> list[str]:
    source = (ROOT / "api/config/config_broker_keys.c").read_text()
    return [key for key in re.findall(r'K\("([^"]+)"', source) if key.startswith(FAMILIES)]


def value(c: DynamicCluster, key: str) -> str:
    if key in VALUES:
        return VALUES[key]
    if key == "ssl.truststore.location":
        return c.certificates.authority
    return c.other if key == "ssl.keystore.location" else "org.example.None" if "class" in key else "0.1" if "er.factor" in key or \
        key.endswith(("jitter", "w.factor")) else "77" if re.search(r"\.ms|seconds|size|max\.conn|bytes", key) else "abc"


def cases(c: DynamicCluster) -> list[tuple[str, dict[str, str | None]]]:
    """Each property for one broker and for all, common, of each listener, and of a mechanism."""
    found = [(prefix + key, value(c, key)) for prefix in ("", "listener.name.secured.", "listener.name.tls.", "listener.name.free.")
             for key in keys()]
    found += [(f"listener.name.secured.plain.{key}", value(c, key)) for key in OF_MECHANISMS]
    found += [("listener.name.tls.ssl.keystore.location", c.fewer), ("listener.name.tls.ssl.keystore.location", "/none.pem"),
              ("max.connections", "0"), ("listener.name.free.max.connections", "0"), ("max.connections.per.ip", "0")]
    return [(broker, {key: v}) for broker in ("1", "") for key, v in found]


def served(c: DynamicCluster, count: int, port: int) -> int:
    """How many of so many connections are answered at once."""
    all_of_them, request = [], struct.pack(">ihhih", 10, VERSIONS, 0, 7, 0)
    for _ in range(count):
        s = socket.create_connection((c.address, port), 10)
        s.settimeout(1.5)
        all_of_them.append(s)
    answers = 0
    for s in all_of_them:
        try:
            s.sendall(request)
            answers += len(s.recv(4)) == 4
        except OSError:
            pass
    for s in all_of_them:
        s.close()
    return answers


LIMITS = [({"listener.name.free.max.connections": "3"}, 3), ({"max.connections.per.ip": "6"}, 6),
          ({"max.connections.per.ip.overrides": "127.0.0.1:5,localhost:5"}, 5), ({"max.connections": "4"}, 4)]


def limits(c: DynamicCluster) -> list[int]:
    """How many are let in under each limit."""
    found = []
    for values, most in LIMITS:
        assert c.change("", values, really=True) == "ok", values
        deadline = time.monotonic() + SETTLED
        while (n := served(c, 9, PORTS["FREE"])) != most and time.monotonic() < deadline:
            time.sleep(0.5)
        found.append(n)
        assert c.change("", dict.fromkeys(values), really=True) == "ok", values
        until(lambda: served(c, 9, PORTS["FREE"]) == 9, SETTLED, "all are let in again", 0.5)
    return found


def telemetry(c: DynamicCluster) -> list[str]:
    """A client that speaks of its metrics though it was not asked to."""
    me, found, subscription = b"\5" * 16, [], b"\0\0\0\1"

    def push(of: bytes, terminating: int = 0, codec: int = 0) -> tuple[int, Callable[[], bytes]]:
        return PUSH_TELEMETRY, lambda: me + (of or subscription) + bytes([terminating, codec, 1, 0])
    get = (GET_TELEMETRY, lambda: me + b"\0")
    with socket.create_connection((c.address, BROKER_PORT), 60) as s:
        f = s.makefile("rb")
        for api, body in (push(b"\0\0\0\2"), get, get, push(b""), push(b""), get, push(b"", codec=9, terminating=1), push(b"", 1)):
            message = struct.pack(">hhih", api, 0, 7, 4) + b"test\0" + body()
            s.sendall(struct.pack(">i", len(message)) + message)
            answer = f.read(struct.unpack(">i", f.read(4))[0])
            if api == GET_TELEMETRY and answer[9:11] == b"\0\0":
                subscription = answer[27:31]
            found.append(answer.hex())
    return found


def answers(engine: str) -> tuple[list[str], list[int], list[str]]:
    with DynamicCluster(engine) as c:
        until(lambda: c.brokers_up() == 1, 60, "the broker is up", 0.2)
        said = [f"{broker or 'all'} {key}={v if '/' not in str(v) else Path(str(v)).name}: {c.change(broker, {key: v})}"
                for broker, values in cases(c) for key, v in values.items()]
        return said, limits(c), telemetry(c)


def is_refused_for_having_no_effect(line: str) -> bool:
    key = line.split("=")[0].split(" ", 1)[1]
    return not re.search(APPLIED, key) and any(re.search(form.format(key=re.escape(key)), line) for form in WITHOUT_EFFECT)


def changes_are_answered_as_by_apache_kafka() -> str:
    (klamm, let_in, spoken), (apache, apache_let_in, apache_spoken) = answers("klamm"), answers("apache")
    wrong = [f"klamm  {ours}\napache {theirs}" for ours, theirs in zip(klamm, apache, strict=True)
             if ours != theirs and not is_refused_for_having_no_effect(ours)
             and not any(re.search(known, ours.split("=")[0]) for known in KNOWN)]
    assert not wrong, f"{len(wrong)} of {len(klamm)}\n" + "\n".join(wrong[:30])
    assert let_in == apache_let_in == [most for _, most in LIMITS], (let_in, apache_let_in)
    assert spoken == apache_spoken, (spoken, apache_spoken)
    return f"{len(klamm)} changes, {sum(line.endswith(': ok') for line in klamm)} taken"


if __name__ == "__main__":
    run([changes_are_answered_as_by_apache_kafka])
