"""TLS on a broker's listeners and between nodes, with librdkafka and Python's own TLS."""
import os
import random
import re
import signal
import socket
import ssl
import struct
import subprocess
import time
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from harness import BUILD, PATIENCE, SEED, check_speed, long, run, until
from nodes import BROKER_PORT, Node
from replication_test import WHOLE_SECONDS, Cluster

TLS_PORT = 9094
BENCH = Path(__file__).resolve().parents[1] / "bench"
CONFIG = {
    "offsets.topic.replication.factor": 1, "min.insync.replicas": 1,
    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CLIENT:SSL",
}


class Certificates:
    """An authority and what it has signed, as PEM files below a directory."""

    def __init__(self, directory: Path) -> None:
        self.dir = directory
        directory.mkdir(parents=True, exist_ok=True)
        self.openssl("req", "-x509", *self.key("ca"), "-subj", "/CN=authority", "-days", "2", "-out", "ca.pem",
                     "-addext", "keyUsage=critical,keyCertSign,cRLSign")
        self.authority = str(directory / "ca.pem")

    @staticmethod
    def key(name: str) -> list[str]:
        return ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", f"{name}.key"]

    def openssl(self, *words: str) -> None:
        subprocess.run(["openssl", *words], cwd=self.dir, check=True, capture_output=True)

    def make(self, name: str, subject: str, hosts: str = "DNS:localhost") -> str:
        """The path of a keystore: key, certificate and authority."""
        self.openssl("req", *self.key(name), "-subj", subject, "-out", f"{name}.csr")
        (self.dir / f"{name}.ext").write_text(f"subjectAltName={hosts}\n")
        self.openssl("x509", "-req", "-in", f"{name}.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial",
                     "-days", "2", "-extfile", f"{name}.ext", "-out", f"{name}.crt")
        path = self.dir / f"{name}.pem"
        path.write_text("".join((self.dir / f).read_text() for f in (f"{name}.key", f"{name}.crt", "ca.pem")))
        return str(path)


class TlsNode(Node):
    """Brokers have a second listener, CLIENT, that speaks TLS."""

    def properties(self) -> dict[str, object]:
        found = super().properties()
        if self.role == "broker" and "CLIENT:" in str(found["listener.security.protocol.map"]):
            found["listeners"] += f",CLIENT://{self.cluster.net.address[self.host]}:{TLS_PORT}"
        return {**found, **self.cluster.stores(self)}


class TlsCluster(Cluster):
    node_class = TlsNode

    def __init__(self, extra: dict[str, object] | None = None, engines: tuple[str, ...] = ("klamm",),
                 controllers: tuple[str, ...] = ("klamm",)) -> None:
        super().__init__({**CONFIG, **(extra or {})}, controllers, engines)
        self.certificates = Certificates(self.dir / "certificates")
        self.alice = self.certificates.make("alice", "/O=klamm/CN=alice")

    def stores(self, node: Node) -> dict[str, object]:
        path = self.certificates.make(node.host, f"/CN={node.host}", f"DNS:localhost,IP:{self.net.address[node.host]}")
        return {"ssl.keystore.type": "PEM", "ssl.keystore.location": path,
                "ssl.truststore.type": "PEM", "ssl.truststore.location": self.certificates.authority}

    def address(self) -> str:
        return self.net.address[self.brokers[0].host]

    def client(self, own: bool = False, port: int = TLS_PORT) -> dict[str, object]:
        mine = {"ssl.certificate.location": self.alice, "ssl.key.location": self.alice} if own else {}
        return {"bootstrap.servers": self.bootstrap().replace(f":{BROKER_PORT}", f":{port}"), "log_level": 0,
                "security.protocol": "SSL", "ssl.ca.location": self.certificates.authority, **mine}

    def connect(self) -> ssl.SSLSocket:
        context = ssl.create_default_context(cafile=self.certificates.authority)
        raw = socket.create_connection((self.address(), TLS_PORT), 30)
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return context.wrap_socket(raw, server_hostname=self.address())

    def exchange(self, keystore: str) -> None:
        entry = ConfigEntry("listener.name.client.ssl.keystore.location", keystore, incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource(ConfigResource.Type.BROKER, "1", incremental_configs=[entry])
        admin = self.admin()  # an operation ends with the client that nobody holds
        admin.incremental_alter_configs([resource])[resource].result(30)

    def owner(self) -> str:
        """Whose certificate a new connection sees."""
        with self.connect() as s:
            return dict(pair for part in s.getpeercert()["subject"] for pair in part)["commonName"]


def ask_versions(s: socket.socket) -> None:
    """ApiVersions, version 0."""
    s.sendall(struct.pack(">ihhih", 10, 18, 0, 7, 0))
    answer = b""
    while len(answer) < 4 or len(answer) < 4 + struct.unpack(">i", answer[:4])[0]:
        more = s.recv(65536)
        assert more, "the connection is closed"
        answer += more
    assert answer[4:10] == struct.pack(">ih", 7, 0), answer[:10]


def write(config: dict[str, object], values: list[bytes], topic: str = "t") -> list[KafkaError]:
    """What went wrong."""
    errors: list[KafkaError] = []
    producer = Producer({**config, "message.timeout.ms": 30000, "error_cb": errors.append, "message.max.bytes": 2000000})
    for value in values:
        producer.produce(topic, value, partition=0, on_delivery=lambda e, m: errors.append(e) if e else None)
        producer.poll(0)
    until(lambda: not producer.flush(0.1) or errors, 40, "an answer to the producer")
    return errors


def read(config: dict[str, object], n: int, topic: str = "t") -> list[bytes]:
    consumer = Consumer({**config, "group.id": "g", "enable.auto.commit": False, "fetch.message.max.bytes": 8000000})
    consumer.assign([TopicPartition(topic, 0, 0)])
    found: list[bytes] = []
    while len(found) < n:
        message = consumer.poll(30)
        assert message is not None and not message.error(), message and message.error()  # an empty one is false
        found.append(message.value())
    consumer.close()
    return found


def records_of_any_size_pass() -> None:
    rng = random.Random(SEED)
    values = [rng.randbytes(n) for n in (0, 1, 100, 16384, 16385, 900000, *[300000] * 20)]
    with TlsCluster() as c:
        c.topic("t", replicas=[[1]])
        # Without idempotence, the retries after a starved broker's session has expired can repeat or reorder records.
        assert not write({**c.client(), "enable.idempotence": True}, values)
        assert read(c.client(), len(values)) == values


def certificates_that_expire_soon_are_logged() -> None:
    with TlsCluster({"listener.name.client.ssl.client.auth": "required"}) as c:
        broker = c.brokers[0]
        for store, subject in (("keystore", broker.host), ("keystore", "authority"), ("truststore", "authority")):
            line = f'certificate_expires listener=CLIENT store={store} subject="/CN={subject}" days_left='
            until(lambda line=line: line in (broker.dir / "log.txt").read_text(), 10, line)


def who_shows_no_certificate_is_refused_where_one_is_required() -> None:
    with TlsCluster({"listener.name.client.ssl.client.auth": "required"}) as c:
        c.topic("t", replicas=[[1]])
        assert not write(c.client(own=True), [b"x"])
        assert write(c.client(), [b"x"])
        told = []
        client = AdminClient({**c.client(), "error_cb": lambda e: told.append(e.str())})
        until(lambda: client.poll(0.05) or any("certificate required" in why for why in told), 10, "it is told why")


def a_whole_cluster_speaks_tls() -> None:
    """Brokers and controllers among themselves too, each with its certificate."""
    names = "CONTROLLER:SSL,PLAINTEXT:SSL"
    with TlsCluster({"listener.security.protocol.map": names, "ssl.client.auth": "required",
                     "offsets.topic.replication.factor": 3, "min.insync.replicas": 2}, engines=("klamm",) * 3) as c:
        config = c.client(own=True, port=BROKER_PORT)
        admin = AdminClient(config)

        def up() -> bool:
            try:
                return len(admin.list_topics(timeout=3).brokers) == 3
            except KafkaException:
                return False
        until(up, WHOLE_SECONDS, "all brokers are up", 0.1)
        admin.create_topics([NewTopic("t", 1, 3)])["t"].result(30)
        rng = random.Random(SEED)
        values = [rng.randbytes(1000) for _ in range(5000)]
        # On a busy machine the in-sync set can shrink, and a retry must not duplicate or reorder records.
        assert not write({**config, "acks": "all", "enable.idempotence": True}, values)
        until(lambda: len(admin.list_topics("t", timeout=10 * PATIENCE).topics["t"].partitions[0].isrs) == 3, 20, "all are in sync", 0.1)
        c.brokers[admin.list_topics("t", timeout=10 * PATIENCE).topics["t"].partitions[0].leader - 1].kill()
        assert read(config, len(values)) == values


def certificates_are_exchanged_while_the_broker_runs() -> None:
    with TlsCluster({"ssl.allow.dn.changes": "true"}) as c:
        c.topic("t", replicas=[[1]])
        hosts = f"DNS:localhost,IP:{c.address()}"
        old = c.connect()
        assert c.owner() == "broker-1"
        path = c.certificates.make("next", "/CN=next", hosts)
        c.exchange(path)
        until(lambda: c.owner() == "next", 10, "the new certificate")
        c.certificates.make("next", "/CN=renewed", hosts)  # the same file
        until(lambda: c.owner() == "renewed", 30, "the certificate of the changed file", 0.5)
        ask_versions(old)
        for keystore, reason in (("/none.pem", "/none.pem"), (c.certificates.make("other", "/CN=x"), "SubjectAltNames do not match")):
            try:
                c.exchange(keystore)
            except KafkaException as e:
                assert reason in e.args[0].str(), e
            else:
                raise AssertionError(f"{keystore} was taken")
        assert c.owner() == "renewed"


def a_keystore_that_cannot_be_used_keeps_the_broker_from_starting() -> None:
    with TlsCluster() as c:
        node = c.brokers[0]
        node.kill()
        text = (node.dir / "server.properties").read_text()
        own = c.certificates.dir / f"{node.host}.pem"
        good = own.read_text()
        jks = c.certificates.dir / "old.jks"
        jks.write_bytes(bytes.fromhex("feedfeed00000002"))
        others_key = Path(c.alice).read_text().split("-----BEGIN CERT")[0]
        with_jks = text.replace("keystore.type=PEM", "keystore.type=JKS\nssl.keystore.password=x").replace(str(own), str(jks))
        for change, wanted in (
                (own.unlink, "No such file"),
                (lambda: own.write_text("hello"), "no certificate"),
                (lambda: own.write_text(others_key + good[good.index("-----BEGIN CERT"):]),
                 "does not belong to the certificate of CN=broker-1"),
                (lambda: (node.dir / "server.properties").write_text(with_jks), "old.jks of type JKS: the file is truncated")):
            change()
            done = subprocess.run([BUILD / "klamm-broker", node.dir / "server.properties"], capture_output=True, text=True,
                                  timeout=60, check=False)
            assert done.returncode == 1 and wanted in done.stderr and "listener CLIENT" in done.stderr, (wanted, done.stderr)
        (node.dir / "server.properties").write_text(text)
        own.write_text("text before it\r\n" + good.replace("\n", "\r\n"))  # as an editor of Windows leaves it
        node.start()
        until(lambda: c.brokers_up() == 1, WHOLE_SECONDS, "the broker is up", 0.1)
        assert c.owner() == "broker-1"


def a_storm_of_clients_is_served_and_others_do_not_wait_for_it() -> None:
    """300 at once, twice, the second time by tickets (tests/bench/storm.c)."""
    with TlsCluster() as c:
        c.topic("t", replicas=[[1]])
        storm = c.dir / "storm"
        subprocess.run([BENCH / "client.sh", os.environ.get("KLAMM_CLIENT_BUILD", BUILD), storm], check=True)
        done = subprocess.run([storm, c.address(), str(TLS_PORT), "t", "300", "1000", str(c.brokers[0].process.pid)],
                              capture_output=True, text=True, timeout=240, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        first, again = ({k: float(v) for k, v in re.findall(r"(\w+)=([\d.]+)", line)} for line in done.stdout.splitlines())
        assert first["served"] == again["served"] == again["resumed"] == 300, (first, again)
        for seen in first, again:
            check_speed(seen["steady_p99_ms"] < 3 * seen["calm_p99_ms"] + 100, seen)


@long
def a_client_is_not_blamed_for_a_broker_that_stood_still() -> None:
    """Its first message waits for longer than a handshake may take; who says nothing is sent away."""
    with TlsCluster() as c:
        c.topic("t", replicas=[[1]])
        process = c.brokers[0].process
        silent, speaks = (socket.create_connection((c.address(), TLS_PORT), 10) for _ in range(2))
        time.sleep(0.5)  # both are accepted
        coming, going = ssl.MemoryBIO(), ssl.MemoryBIO()
        trusts = ssl.create_default_context(cafile=c.certificates.authority)
        tls = trusts.wrap_bio(coming, going, server_hostname=c.address())
        process.send_signal(signal.SIGSTOP)
        try:
            assert not shaken(tls)
            speaks.sendall(going.read())
            time.sleep(31)
        finally:
            process.send_signal(signal.SIGCONT)
        speaks.settimeout(20)
        while not shaken(tls):
            speaks.sendall(going.read())  # its second greeting, if the server wants another key
            got = speaks.recv(65536)
            assert got, "the broker closed the connection"
            coming.write(got)
        speaks.sendall(going.read())
        silent.settimeout(20)
        assert not silent.recv(1)


def shaken(tls: ssl.SSLObject) -> bool:
    try:
        tls.do_handshake()
        return True
    except ssl.SSLWantReadError:
        return False


if __name__ == "__main__":
    run([certificates_that_expire_soon_are_logged,
         records_of_any_size_pass, who_shows_no_certificate_is_refused_where_one_is_required, a_whole_cluster_speaks_tls,
         certificates_are_exchanged_while_the_broker_runs, a_storm_of_clients_is_served_and_others_do_not_wait_for_it,
         a_keystore_that_cannot_be_used_keeps_the_broker_from_starting, a_client_is_not_blamed_for_a_broker_that_stood_still])
