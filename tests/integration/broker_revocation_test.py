"""How a broker and a controller treat open connections after a revocation. The test takes the agent's part."""
import base64
import hashlib
import json
import os
import ssl
import subprocess
from collections.abc import Callable
from pathlib import Path

from delegation_tokens_test import EXPIRE, SECRET, Session, Token
from harness import run, until
from logins import REFUSED, Connection, scram_keys, tls_context
from nodes import CONTROLLER_PORT, Node
from replication_test import WHOLE_SECONDS
from sasl_test import SASL_PORT, SaslCluster, SaslNode
from tls_test import TLS_PORT, Certificates, TlsCluster

SCRAM = "SCRAM-SHA-512"
CLOSING = {"klamm.close.revoked.connections": "true"}


def accepted(connect: Callable[[], Connection]) -> Connection | None:
    try:
        return connect().ping()
    except REFUSED:
        return None


def replace(path: Path, content: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.with_suffix(".new").write_text(content)
    path.with_suffix(".new").rename(path)


def log_of(node: Node) -> str:
    return (node.dir / "log.txt").read_text()


def applied(node: Node) -> str:
    path = node.dir / "applied"
    return path.read_text() if path.exists() else ""


def announce(node: Node, files: dict[str, str]) -> str:
    """Writes access files and then a new revision, which it returns."""
    path = node.dir / "files/revision"
    revision = f"{int(path.read_text()) + 1 if path.exists() else 1}\n"
    for name, content in {**files, "revision": revision}.items():
        replace(node.dir / "files" / name, content)
    return revision


def deliver(node: Node, files: dict[str, str]) -> None:
    revision = announce(node, files)
    until(lambda: applied(node) == revision, 10, f"{node.host} confirms revision {revision}")


def check_not_confirmed(node: Node, files: dict[str, str]) -> None:
    revision = announce(node, files).strip()
    until(lambda: f"access_not_confirmed revision={revision} " in log_of(node), 10, "the failure is logged")
    assert applied(node).strip() != revision


def dial(c: SaslCluster) -> Connection:
    return Connection((c.net.address[c.brokers[0].host], SASL_PORT))


def log_in_with_password(c: SaslCluster, name: str, password: str) -> Connection:
    return until(lambda: accepted(lambda: dial(c).login_scram(name, password.encode())), 10, f"{name} logs in")


def set_password(c: SaslCluster, name: str, password: str) -> Connection:
    c.user(SCRAM, name, password)
    return log_in_with_password(c, name, password)


def by_default_connections_outlive_their_password_as_in_kafka() -> None:
    with SaslCluster() as c:
        c.topic("t", replicas=[[1]])
        alice, half = set_password(c, "alice", "one"), dial(c)
        final = half.begin_scram("alice", b"one")
        set_password(c, "alice", "two")
        assert not accepted(lambda: half.authenticate(final) and half)
        c.user(SCRAM, "alice", None)
        until(lambda: not accepted(lambda: dial(c).login_scram("alice", b"two")), 10, "alice is refused")
        assert not accepted(lambda: dial(c).login_scram("alice", b"two"))
        assert alice.is_served()
        assert "connection_revoked" not in log_of(c.brokers[0])


def scram_users_of_the_metadata_log_and_tokens_lose_their_connections() -> None:
    with SaslCluster({**CLOSING, **SECRET}) as c:
        c.topic("t", replicas=[[1]])
        bob = set_password(c, "bob", "his own")
        polling = set_password(c, "alice", "one").begin_long_poll("t")
        idle = set_password(c, "alice", "two")
        polling.wait_closed()
        assert idle.is_served()
        c.user(SCRAM, "alice", None)
        c.user(SCRAM, "alice", "two")
        idle.wait_closed()  # before the next login, which the old credential would also allow
        again = log_in_with_password(c, "alice", "two")
        c.user(SCRAM, "alice", None)
        again.wait_closed()

        otto = Session(c, "otto", "geheim")

        def log_in(token: Token) -> Connection:
            password = base64.b64encode(token.hmac)
            return until(lambda: accepted(lambda: dial(c).login_scram(token.id, password, ",tokenauth=true")), 10,
                         "the token logs in")
        tokens = [otto.create() for _ in range(3)]
        removed, shortened, kept = map(log_in, tokens)
        assert otto.change(EXPIRE, tokens[0], -1)[0] == otto.change(EXPIRE, tokens[1], 1000)[0] == 0
        removed.wait_closed()
        shortened.wait_closed()
        assert bob.is_served() and kept.is_served()
        for line in ('User:alice" reason="the SCRAM credential was replaced',
                     'User:alice" reason="the SCRAM user was deleted',
                     'User:otto" reason="the delegation token was removed',
                     'User:otto" reason="the delegation token expired'):
            assert line in log_of(c.brokers[0]), line


class ManagedSaslNode(SaslNode):
    def properties(self) -> dict[str, object]:
        return {**super().properties(), "klamm.managed.directory": self.dir,
                "klamm.scram.file": self.dir / "files/scram.json", "klamm.shut.listeners.file": self.dir / "files/shut"}


class ManagedSaslCluster(SaslCluster):
    node_class = ManagedSaslNode


def scram_file(**passwords: bytes) -> dict[str, str]:
    users = {}
    for name, password in passwords.items():
        client, server = scram_keys(password, name.encode())
        members = {"salt": name.encode(), "storedKey": hashlib.sha512(client).digest(), "serverKey": server}
        users[name] = {"iterations": 4096, **{k: base64.b64encode(v).decode() for k, v in members.items()}}
    return {"scram.json": json.dumps({"users": users})}


def a_revision_is_confirmed_only_after_its_connections_are_closed() -> None:
    with ManagedSaslCluster() as c:
        broker = c.brokers[0]
        c.topic("t", replicas=[[1]])
        deliver(broker, scram_file(alice=b"one", bob=b"two", carol=b"three"))
        alices = [dial(c).login_scram("alice", b"one") for _ in range(150)]  # more than one slice closes
        bob, carol = dial(c).login_scram("bob", b"two"), dial(c).login_scram("carol", b"three")
        deliver(broker, scram_file(bob=b"two", carol=b"new"))
        assert not any(connection.is_served() for connection in (carol, *reversed(alices)))
        assert log_of(broker).count("connection_revoked") == len(alices) + 1
        check_not_confirmed(broker, {"scram.json": "{"})
        assert bob.is_served()
        deliver(broker, scram_file(bob=b"two"))
        assert bob.is_served()
        deliver(broker, {"shut": "CLIENT\n"})
        assert not bob.is_served()
        assert 'User:bob" reason="the listener was closed"' in log_of(broker)


class ManagedTlsCluster(TlsCluster):
    """Mutual TLS on the controller's listener and on CLIENT, which has a truststore of its own."""

    def __init__(self) -> None:
        # The broker's session must outlast a revocation of the controller's key.
        super().__init__({"listener.security.protocol.map": "CONTROLLER:SSL,PLAINTEXT:PLAINTEXT,CLIENT:SSL",
                          "ssl.client.auth": "required", "broker.session.timeout.ms": 120_000})

    def stores(self, node: Node) -> dict[str, object]:
        clients = node.dir / "files/clients.pem"
        replace(clients, Path(self.certificates.authority).read_text())
        return {**super().stores(node), "klamm.managed.directory": node.dir,
                "listener.name.client.ssl.truststore.location": clients}

    def context(self, keystore: str) -> ssl.SSLContext:
        return tls_context(self.certificates.authority, keystore)

    def dial(self, keystore: str) -> Connection:
        return Connection((self.address(), TLS_PORT), self.context(keystore))

    def dial_controller(self, keystore: str) -> Connection:
        return Connection((self.net.address[self.controllers[0].host], CONTROLLER_PORT), self.context(keystore))


def make_crl(ca: Certificates, keystore: str) -> str:
    (ca.dir / "index").write_text("")
    (ca.dir / "ca.cnf").write_text("[ca]\ndefault_ca=c\n[c]\ndatabase=index\ndefault_md=sha256\ndefault_crl_days=1\n")
    words = ("ca", "-config", "ca.cnf", "-cert", "ca.pem", "-keyfile", "ca.key")
    ca.openssl(*words, "-revoke", keystore)
    ca.openssl(*words, "-gencrl", "-out", "crl.pem")
    return (ca.dir / "crl.pem").read_text()


def key_digest(keystore: os.PathLike[str] | str) -> str:
    der = subprocess.check_output(["openssl", "pkey", "-in", keystore, "-pubout", "-outform", "DER"])
    return hashlib.sha256(der).hexdigest() + "\n"


def only_clients_that_are_no_longer_trusted_are_closed() -> None:
    with ManagedTlsCluster() as c:
        broker, other = c.brokers[0], Certificates(c.dir / "other")  # both CAs have the same name
        c.topic("t", replicas=[[1]])
        first, second = (Path(ca.authority).read_text() for ca in (c.certificates, other))
        bob_pem, carol_pem = other.make("bob", "/CN=bob"), other.make("carol", "/CN=carol")
        context = c.context(c.alice)
        alice = Connection((c.address(), TLS_PORT), context).ping()
        resumed = Connection(alice.address, context, alice.socket.session).ping()
        assert not resumed.socket.session_reused
        assert not accepted(lambda: c.dial(bob_pem))
        deliver(broker, {"clients.pem": first + second})
        bob, carol = c.dial(bob_pem).ping().begin_long_poll("t"), c.dial(carol_pem).ping()
        assert alice.is_served()
        check_not_confirmed(broker, {"clients.pem": first + "-----BEGIN X509 CRL-----\nAA==\n-----END X509 CRL-----\n"})
        assert alice.is_served() and carol.is_served()
        deliver(broker, {"clients.pem": second})
        assert not alice.is_served() and not resumed.is_served()
        assert not accepted(lambda: Connection(alice.address, context, alice.socket.session))
        deliver(broker, {"clients.pem": second + make_crl(other, bob_pem)})
        bob.wait_closed()
        assert not accepted(lambda: c.dial(bob_pem))
        assert carol.is_served() and accepted(lambda: c.dial(carol_pem))
        assert log_of(broker).count("connection_revoked") == 3


def a_revoked_node_key_is_refused_in_both_directions() -> None:
    with ManagedTlsCluster() as c:
        broker, controller = c.brokers[0], c.controllers[0]
        until(lambda: c.brokers_up() == 1, WHOLE_SECONDS, "the broker is up")
        bob_pem = c.certificates.make("bob", "/CN=bob")
        for node, connect in ((broker, c.dial), (controller, c.dial_controller)):
            alice, bob = connect(c.alice).ping(), connect(bob_pem).ping()
            deliver(node, {"revoked-nodes": "f" * 64 + "\n" + key_digest(c.alice) + "0" * 64 + "\n"})
            assert not alice.is_served()
            check_not_confirmed(node, {"revoked-nodes": "not a digest\n"})
            assert not accepted(lambda connect=connect: connect(c.alice))
            assert bob.is_served()
        deliver(controller, {"revoked-nodes": ""})
        assert "outgoing_connection_revoked" not in log_of(broker)
        deliver(broker, {"revoked-nodes": key_digest(c.certificates.dir / f"{controller.host}.pem")})
        until(lambda: "outgoing_connection_revoked" in log_of(broker), 10, "the broker leaves the controller")
        until(lambda: 'error=UNAUTHENTICATED reason="the certificate is not trusted: certificate revoked"'
              in log_of(broker), 10, "the broker refuses the controller's certificate")
        (broker.dir / "files/revoked-nodes").unlink()
        deliver(broker, {})
        c.topic("t", replicas=[[1]])


if __name__ == "__main__":
    run([by_default_connections_outlive_their_password_as_in_kafka,
         scram_users_of_the_metadata_log_and_tokens_lose_their_connections,
         a_revision_is_confirmed_only_after_its_connections_are_closed,
         only_clients_that_are_no_longer_trusted_are_closed, a_revoked_node_key_is_refused_in_both_directions],
        together=3)
