"""Brokers that share their node's address: where clients and other nodes find them, and that they keep their ports on
another node."""
import fcntl
import socket
import struct
import subprocess
import sys

import records
from confluent_kafka.admin import AdminClient
from harness import PATIENCE, ZONES, Parts, run, state_of, until
from nodes_test import lose, may_remove
from secured_test import active, request, tls, ways


def at(parts, n):
    return "--cpus", "8", "--memory-gib", "32", "--storage-gib", "1000", "--address", f"{parts.network}.200.{n}"


def start(parts, nodes, ports="21000-21999"):
    """Agents by name and zone, each at an address of its own."""
    with open(parts.dir / "klammd.yaml", "a", encoding="utf-8") as f:
        f.write(f"brokers: {{network: host, ports: {ports}}}\n")
    parts.start_klammd()
    for n, (name, zone) in enumerate(nodes):
        parts.start_agent(zone, name, at(parts, n + 1))


def in_sync(config, topic):
    return len(AdminClient(config).list_topics(topic, timeout=10 * PATIENCE).topics[topic].partitions[0].isrs)


def hosts_of(bootstrap):
    return {b.split(":")[1]: b.split(":")[0] for b in bootstrap.split(",")}


def brokers_keep_their_ports_on_another_node():
    with Parts() as parts:
        start(parts, [(f"agent-{zone}", zone) for zone in ZONES])
        arn, took = active(parts, **request("shared"))
        before = ways(parts, arn)["Tls"]
        assert sorted(hosts_of(before).values()) == [f"{parts.network}.200.{n}" for n in (1, 2, 3)], before
        assert all(21000 <= int(port) < 22000 for port in hosts_of(before)), before
        records.through(tls(parts, before), "t")

        parts.start_agent("a", "agent-spare", at(parts, 9))
        lose(parts, "agent-a")
        until(lambda: may_remove(parts, "agent-a"), 30, "agent-a may be removed", 0.2)
        parts.klamm("node", "remove", "agent-a", "--data-is-lost")
        until(lambda: state_of(parts.client(), arn) == "ACTIVE", 60, "it is ACTIVE again", 0.1)
        after = ways(parts, arn)["Tls"]
        moved = [port for port, host in hosts_of(after).items() if host != hosts_of(before)[port]]
        assert hosts_of(after).keys() == hosts_of(before).keys() and len(moved) == 1, (before, after)
        assert hosts_of(after)[moved[0]] == f"{parts.network}.200.9", after
        until(lambda: in_sync(tls(parts, after), "t") == 3, 30, "it has caught up", 0.1)
        records.through(tls(parts, after), "afterwards")
        return f"ACTIVE after {took * 1000:.0f} ms"


def nodes_reuse_ports_and_a_process_that_moves_gets_free_ones():
    """The range has six blocks, which is one cluster's need."""
    with Parts() as parts:
        start(parts, [(f"agent-{zone}", zone) for zone in ZONES], "21000-21099")
        first, _ = active(parts, **request("first"))
        parts.klamm("node", "cordon", "agent-a")
        parts.start_agent("a", "agent-spare", at(parts, 9))
        second, _ = active(parts, **request("second"))
        before, others = (ways(parts, arn)["Tls"].split(",") for arn in (first, second))
        port = before[0].split(":")[1]
        assert others[0] == f"{parts.network}.200.9:{port}", (before, others)
        records.through(tls(parts, ",".join(before)), "t")

        parts.klamm("node", "drain", "agent-a")
        after = ways(parts, first)["Tls"].split(",")
        assert after[0].startswith(f"{parts.network}.200.9:") and after[0] != others[0], after
        assert after[1:] == before[1:] and ways(parts, second)["Tls"].split(",") == others
        assert in_sync(tls(parts, after[0]), "t") == 3
        records.through(tls(parts, after[0]), "afterwards")
        records.through(tls(parts, others[0]), "t")
        assert "ports_conflict" not in parts.log("klammd")


def doctor_reports_ports_that_collide_after_nodes_get_one_name():
    with Parts() as parts:
        start(parts, [(f"agent-{zone}", zone) for zone in ZONES], "21000-21099")
        active(parts, **request("first"))
        parts.klamm("node", "cordon", "agent-a")
        parts.start_agent("a", "agent-spare", at(parts, 9))
        active(parts, **request("second"))
        parts.kill("agent-spare")
        parts.start_agent("a", "agent-spare", (*at(parts, 9), "--advertise", f"{parts.network}.200.1"))
        until(lambda: "ports_conflict" in parts.log("klammd"), 30, "klammd learns the name")
        assert "on node agent-spare shares the ports from" in " ".join(parts.klamm("doctor", ok=False).stdout.split())


def in_ipv6_alone():
    """klammd, agents and brokers at ::1, where loopback has just been switched on."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        fcntl.ioctl(s, 0x8914, struct.pack("16sh14x", b"lo", 1))  # SIOCSIFFLAGS, IFF_UP
    with Parts() as parts:
        config = parts.dir / "klammd.yaml"
        config.write_text(config.read_text().replace(f"listen: 127.0.0.1:{parts.port + 2}", f'listen: "[::1]:{parts.port + 2}"')
                          + "brokers: {network: host}\n")
        parts.start_klammd()
        for zone in ZONES:
            parts.start_agent(zone, options=at(parts, 1)[:-1] + ("::1", "--server", f"https://[::1]:{parts.port + 2}"))
        arn, _ = active(parts, **request("six"))
        found = ways(parts, arn)["Tls"]
        assert all(b.startswith("[::1]:") for b in found.split(",")), found
        records.through(tls(parts, found), "t")


def an_installation_may_have_ipv6_alone():
    done = subprocess.run(["unshare", "--net", sys.executable, __file__, "in_ipv6_alone"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


if __name__ == "__main__":
    if sys.argv[1:] == ["in_ipv6_alone"]:
        in_ipv6_alone()
    else:
        run([brokers_keep_their_ports_on_another_node, nodes_reuse_ports_and_a_process_that_moves_gets_free_ones,
             doctor_reports_ports_that_collide_after_nodes_get_one_name, an_installation_may_have_ipv6_alone],
            together=2)
