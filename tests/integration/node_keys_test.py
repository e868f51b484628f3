"""Each node has its own keys for the cluster's internal CA, and they are revoked when the node leaves."""
import hashlib
import socket
import ssl
import struct
import subprocess

from certificates_test import Peer
from harness import Parts, copy_live_directory, long, run, state_of, until
from nodes_test import lose, may_remove
from secured_test import active, request, tls, ways
from service_test import Traffic

INTERNAL_PORT = 9095


def hash_key(pem):
    der = subprocess.run(["openssl", "pkey", "-pubout", "-outform", "DER"], input=pem.encode(), check=True,
                         capture_output=True).stdout
    return hashlib.sha256(der).hexdigest()


def files_on(parts, node, process="*"):
    return sorted(parts.dir.glob(f"agents/{node}/processes/*/{process}/files"))


def keys_on(parts, node, process="*"):
    return {hash_key((files / "node.pem").read_text()) for files in files_on(parts, node, process)}


def revoked_in(files):
    path = files / "revoked-nodes"
    return set(path.read_text().split()) if path.exists() else set()


def is_served(connection):
    """Whether the broker answers ApiVersions."""
    frame = struct.pack(">hhih", 18, 0, 1, -1)
    try:
        connection.sendall(struct.pack(">i", len(frame)) + frame)
        with connection.makefile("rb") as answer:
            size = answer.read(4)
            return bool(size and answer.read(struct.unpack(">i", size)[0]))
    except (ssl.SSLError, ConnectionError):
        return False


def connect_as_node(files, host):
    context = ssl.create_default_context(cafile=files / "cluster.pem")
    context.load_cert_chain(files / "node.pem")
    return context.wrap_socket(socket.create_connection((host, INTERNAL_PORT), 30), server_hostname=host)


def is_admitted(files, host):
    try:
        with connect_as_node(files, host) as connection:
            return is_served(connection)
    except (ssl.SSLError, ConnectionError):
        return False


def remove_node(parts, node):
    lose(parts, node)
    until(lambda: may_remove(parts, node), 30, f"{node} may be removed", 0.3)
    parts.klamm("node", "remove", node, "--data-is-lost")


def status_of(agent, path):
    agent.connection.request("POST", f"/agent/v1/{path}", "{}")
    answer = agent.connection.getresponse()
    answer.read()
    return answer.status


def every_key_of_a_removed_node_is_refused():
    with Parts() as parts:
        parts.start()
        arn, _ = active(parts, **request("keys"))
        host = next(b for b in ways(parts, arn)["Tls"].split(",") if b.startswith(f"{parts.network}.1.")).split(":")[0]
        first_keys = keys_on(parts, "agent-b")
        stolen = copy_live_directory(files_on(parts, "agent-b", "broker-*")[0], parts.dir / "stolen")
        parts.klamm("ca", "rotate", "--timeout", "150")  # renews the brokers' keys
        keys = first_keys | keys_on(parts, "agent-b")
        assert len(keys) == 3, "a controller's key, and a broker's key before and after the renewal"
        agent = Peer(parts, "agent-b", "agent-copy")
        agent.connect()
        assert agent.status() == 200
        with connect_as_node(stolen, host) as open_connection:
            assert is_served(open_connection), "a renewal revokes nothing"
            remove_node(parts, "agent-b")
            until(lambda: not is_served(open_connection), 10, "the open connection is closed", 0.1)
        assert not is_admitted(stolen, host)
        assert {status_of(agent, path) for path in ("report", "poll", "renew", "generation")} == {410}
        parts.kill("klammd")
        parts.start_klammd()
        parts.start_agent("b", "agent-b2")
        until(lambda: state_of(parts.client(), arn) == "ACTIVE" and len(files_on(parts, "agent-b2")) == 2, 40, "ACTIVE")
        assert not keys & keys_on(parts, "agent-b2")
        for node in ("agent-a", "agent-b2", "agent-c"):
            assert all(revoked_in(files) == keys for files in files_on(parts, node)), node
        assert is_admitted(files_on(parts, "agent-b2", "broker-*")[0], host)


@long
def keys_of_brokers_that_are_scaled_in_are_revoked():
    with Parts() as parts:
        parts.start()
        arn, _ = active(parts, **{**request("shrinking"), "NumberOfBrokerNodes": 6})
        before = keys_on(parts, "*")
        config = tls(parts, ways(parts, arn)["Tls"])
        with Traffic(config.pop("bootstrap.servers"), **config):
            parts.klamm("cluster", "scale", "shrinking", "--brokers", "3")
        until(lambda: len(files_on(parts, "*", "broker-*")) == 3, 30, "three brokers are deleted")
        gone = before - keys_on(parts, "*")
        assert len(gone) == 3
        until(lambda: all(revoked_in(files) == gone for files in files_on(parts, "*")), 10, "their keys are revoked")


if __name__ == "__main__":
    run([every_key_of_a_removed_node_is_refused, keys_of_brokers_that_are_scaled_in_are_revoked], together=2)
