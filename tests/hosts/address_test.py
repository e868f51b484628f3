"""Nodes that change their addresses in `host` mode, with encrypted volumes, security groups and TLS clients.

The tests share one installation and its cluster, in this order; each may be named alone. With --no-domain, the
installation has no `brokers.domain`, and other tests run. With --subnets, it is in `addresses` mode.
"""
import itertools
import json
import os
import re
import sys
import time
from collections.abc import Callable

import service
from encryption_test import NODES, cut_power, is_unlocked, list_folders, write_marker
from hosts_test import of
from installation import DOMAIN, NODE, YAML, Cluster, Installation
from lab import NETWORK, ROOT, Host, Lab, until
from traffic import Traffic

sys.path.insert(0, str(ROOT / "tests/integration"))
from harness import run

UNUSED = (f"{NETWORK}.50.{n}" for n in itertools.count(1))
DATA = "/var/lib/klamm-agent"
FLAP_S = 6  # longer than a new address needs to settle
REACH = """import socket, sys
host, port = sys.argv[1].split(":")
socket.create_connection((host, int(port)), 1)
"""


class OnHosts(Installation):
    """Only the client is allowed by a rule, so the nodes depend on the rules that klamm derives for them."""

    def __init__(self, lab: Lab, has_domain: bool) -> None:
        super().__init__(lab)
        self.has_domain = has_domain

    def configure(self) -> None:
        zones = [word for zone in "abc" for word in ("--zone", zone)]
        self.control.run("klammd", "init", "--listen", self.control.address, *zones, "--no-start")
        yaml = self.control.path(YAML)
        if self.has_domain:
            yaml.write_text(re.sub(r"(?m)^brokers:.*\n(  .*\n)*", "", yaml.read_text())
                            + f"brokers: {{network: host, domain: {DOMAIN}}}\n")

    def begin(self) -> None:
        super().begin()
        self.klamm("firewall", "revoke", "sg-1", "--from", f"{NETWORK}.0.0/16", "--ports", "all")
        self.klamm("firewall", "allow", "sg-1", "--from", f"{self.client.address}/32")


def list_nodes(cluster: Cluster) -> list[Host]:
    return [cluster.klamm.lab[name] for name in NODES]


def list_addresses(host: Host) -> list[str]:
    return re.findall(r"inet (\S+)", host.run("ip", "-4", "address", "show", "dev", "eth0").stdout)


def count_events(host: Host, event: str) -> int:
    return host.log("klamm-agent").count(f" {event} ")


def change_addresses(changes: dict[Host, str]) -> None:
    """As a DHCP client does it, which also announces the new address to the network."""
    for host in changes:
        host.run("ip", "address", "flush", "dev", "eth0")
    for host, address in changes.items():
        host.address = address
        host.run("ip", "address", "add", f"{address}/16", "dev", "eth0")
    for host in next(iter(changes)).lab.hosts.values():
        host.run("ip", "neighbour", "flush", "all")


def reboot_with_new_addresses(hosts: list[Host], stop: Callable[[Host], None]) -> None:
    for host in hosts:
        stop(host)
    for host in hosts:
        host.address = next(UNUSED)
        host.on()
        service.start(host, "klamm-agent")


def listens_at_its_address(host: Host) -> bool:
    """Whether all its brokers and controllers do, and nothing listens elsewhere."""
    sockets = re.findall(r'(\S+):\d+ +\S+ +users:\(\("klamm-broker",pid=(\d+)', host.run("ss", "-ltnpH").stdout)
    return {address for address, _ in sockets} == {host.address} and len({pid for _, pid in sockets}) == len(
        list_folders(host))


def are_all_running(cluster: Cluster) -> bool:
    nodes = json.loads(cluster.klamm.klamm("node", "list", "-o", "json"))
    return all(p["state"].lower() == "running" for node in nodes for p in node["processes"])


def wait_for_acknowledgements(traffic: Traffic) -> None:
    traffic.totals()
    until(lambda: traffic.totals()["gap"] < 0.2, 60, "both producers get acknowledgements", 0.5)


def wait_for_recovery(cluster: Cluster, traffic: Traffic) -> None:
    """The only step that the test takes is that of the DNS server."""
    klamm = cluster.klamm
    for host in list_nodes(cluster):
        until(lambda h=host: listens_at_its_address(h), 60, f"{host.name} listens at {host.address}", 0.2)
        assert list_addresses(host) == [f"{host.address}/16"], list_addresses(host)
    klamm.learn_names()
    until(lambda: are_all_running(cluster), 60, "all processes run", 0.2)
    until(traffic.healthy, 60, "all replicas are in sync", 0.5)
    wait_for_acknowledgements(traffic)
    # The group must have joined again: librdkafka waits five minutes for a join request that the next change cuts off.
    written = traffic.totals()["acked"]
    until(lambda: traffic.totals()["group"] > written, 60, "the group has caught up", 0.2)


def a_flapping_or_multi_homed_node_restarts_nothing(cluster: Cluster) -> str:
    """While its address is missing, another interface has the route to klammd."""
    host = cluster.klamm.lab["a-1"]
    with Traffic(cluster) as traffic:
        host.run("ip", "link", "add", "eth1", "type", "veth", "peer", "name", "eth2")
        host.run("ip", "address", "add", "192.168.77.2/24", "dev", "eth1")
        host.run("ip", "link", "set", "eth1", "up")
        host.run("ip", "link", "set", "eth2", "up")
        host.run("ip", "route", "add", "default", "dev", "eth1")
        host.run("ip", "address", "flush", "dev", "eth0")
        until(lambda: count_events(host, "node_address_missing"), 30, "the agent misses its address")
        time.sleep(FLAP_S)
        service.stop(host, "klamm-agent")
        service.start(host, "klamm-agent")
        time.sleep(FLAP_S)
        assert not list_addresses(host)
        change_addresses({host: host.address})
        host.run("ip", "link", "delete", "eth1")
        wait_for_recovery(cluster, traffic)
    assert count_events(host, "process_launched") == 2 and not count_events(host, "node_address_changed")
    return traffic.told()


def change_while_klammd_is_down(cluster: Cluster, host: Host, traffic: Traffic) -> None:
    service.stop(cluster.klamm.control, "klammd")
    before = count_events(host, "process_needs_address")
    change_addresses({host: next(UNUSED)})
    until(lambda: count_events(host, "process_needs_address") == before + 2, 30, "its processes have stopped")
    wait_for_acknowledgements(traffic)
    service.start(cluster.klamm.control, "klammd")


def nodes_change_their_addresses_one_at_a_time(cluster: Cluster) -> str:
    a, b, c = nodes = list_nodes(cluster)
    changes: dict[Host, Callable[[], None]] = {
        a: lambda: change_addresses({a: next(UNUSED)}),
        b: lambda: reboot_with_new_addresses([b], cut_power),
        c: lambda: change_while_klammd_is_down(cluster, c, traffic)}
    took = []
    with Traffic(cluster) as traffic:
        for host, change in changes.items():
            began, expected = time.monotonic(), {node: count_events(node, "process_launched") for node in nodes}
            expected[host] += 2
            change()
            wait_for_recovery(cluster, traffic)
            assert {node: count_events(node, "process_launched") for node in nodes} == expected
            took.append(f"{time.monotonic() - began:.0f} s")
    return f"recovered in {', '.join(took)}; {traffic.told()}"


def all_nodes_change_their_addresses_together(cluster: Cluster) -> str:
    """First each gets the address of another node, and then all are killed and return with new ones.

    Their disks keep all writes, as with pods: a power failure of every replica loses records that were not flushed.
    """
    a, b, c = nodes = list_nodes(cluster)
    took = []
    with Traffic(cluster) as traffic:
        for change in (lambda: change_addresses({a: b.address, b: c.address, c: a.address}),
                       lambda: reboot_with_new_addresses(nodes, Host.off)):
            began = time.monotonic()
            change()
            wait_for_recovery(cluster, traffic)
            took.append(f"{time.monotonic() - began:.0f} s")
    assert is_unlocked(cluster)
    for broker in cluster.bootstrap["tls"].split(","):
        name, port = broker.split(":")
        target = f"{cluster.klamm.client.run('getent', 'hosts', name).stdout.split()[0]}:{port}"
        cluster.klamm.client.run(sys.executable, "-c", REACH, target)
        assert "timed out" in cluster.klamm.control.run(sys.executable, "-c", REACH, target, ok=False).stderr
    return f"recovered in {', '.join(took)}; {traffic.told()}"


def an_operation_survives_a_change_of_address(cluster: Cluster) -> str:
    klamm, (a, b, _) = cluster.klamm, list_nodes(cluster)
    with Traffic(cluster) as traffic:
        before = count_events(a, "process_restarts")
        restart = klamm.client.start("klamm", "cluster", "restart", cluster.name, env=klamm.environment, log="restart")
        until(lambda: count_events(a, "process_restarts") > before, 30, "the rolling restart has begun")
        change_addresses({a: b.address, b: a.address})
        assert restart.poll() is None
        assert restart.wait(120) == 0, klamm.client.log("restart")
        wait_for_recovery(cluster, traffic)
    return traffic.told()


def an_address_that_an_earlier_release_added_is_removed(cluster: Cluster) -> str:
    """Such an agent kept its processes running at the former address, and did not store the node's address."""
    host = cluster.klamm.lab["c-1"]
    with Traffic(cluster) as traffic:
        former = host.address
        service.stop(host, "klamm-agent")
        change_addresses({host: next(UNUSED)})
        host.run("ip", "address", "add", f"{former}/32", "dev", "eth0")
        host.path(f"{DATA}/address").unlink()
        for folder in list_folders(host):
            (folder / "address").write_text(f"{former} eth0\n")
        service.start(host, "klamm-agent")
        wait_for_recovery(cluster, traffic)
    return traffic.told()


def durable_acks_survive_a_power_failure_that_changes_all_addresses(cluster: Cluster) -> str:
    """The property is set for the cluster, so that it covers committed offsets too."""
    klamm = cluster.klamm
    klamm.client.write("/root/durable.properties", "klamm.durable.acks=true\n")
    klamm.klamm("config", "create", "durable", "--file", "/root/durable.properties")
    klamm.klamm("cluster", "configure", cluster.name, "durable")
    with Traffic(cluster) as traffic:
        for _ in range(3):
            reboot_with_new_addresses(list_nodes(cluster), cut_power)
            wait_for_recovery(cluster, traffic)
    return traffic.told()


def read_bootstrap(cluster: Cluster) -> list[str]:
    """Later clients use the new string. Returns its hosts."""
    ways = cluster.klamm.aws("kafka", "get-bootstrap-brokers", "--cluster-arn", cluster.arn)
    cluster.bootstrap = {"scram": ways["BootstrapBrokerStringSaslScram"], "tls": ways["BootstrapBrokerStringTls"]}
    return [broker.split(":")[0] for broker in cluster.bootstrap["tls"].split(",")]


def restart_agents(options: dict[Host, str]) -> None:
    for host, text in options.items():
        service.stop(host, "klamm-agent")
        host.write("/etc/default/klamm-agent", f'KLAMM_AGENT="{NODE} {text}"\n')
    for host in options:
        service.start(host, "klamm-agent")


def list_downtimes(host: Host, since: int) -> list[tuple[str, str, str]]:
    """For each restart: when it began, the process, and when the process was ready again."""
    log = host.log("klamm-agent")[since:]
    return re.findall(r"(?ms)^(\S+) INFO process_restarts (?=id=(\S+) .*?^(\S+) INFO process_ready id=\2 )", log)


def healthy_processes_move_to_new_addresses_one_at_a_time(cluster: Cluster) -> str:
    """The nodes keep their previous addresses. One of them is known by a name from now on."""
    a, *_ = nodes = list_nodes(cluster)
    starts = {host: len(host.log("klamm-agent")) for host in nodes}
    with Traffic(cluster) as traffic:
        for host in nodes:
            host.address = next(UNUSED)
            host.run("ip", "address", "add", f"{host.address}/16", "dev", "eth0")
        publish_name(cluster, a)
        restart_agents({host: f"--address {'a.lab' if host is a else host.address}" for host in nodes})
        until(lambda: all(map(listens_at_its_address, nodes)) and are_all_running(cluster), 90, "all have moved", 0.5)
        assert read_bootstrap(cluster) == ["a.lab", nodes[1].address, nodes[2].address]
        traffic.set_bootstrap(cluster.bootstrap["scram"])
        silence = traffic.silence()
    downtimes = sorted(downtime for host in nodes for downtime in list_downtimes(host, starts[host]))
    assert len(downtimes) == 6 and all(one[2] <= two[0] for one, two in itertools.pairwise(downtimes)), downtimes
    return f"silent for {silence:.2f} s; {traffic.told()}"


def a_node_whose_fixed_address_is_replaced_stops_its_processes(cluster: Cluster) -> str:
    def run_doctor() -> str:
        return klamm.client.run("klamm", "doctor", env=klamm.environment, ok=False).stdout

    klamm, host = cluster.klamm, cluster.klamm.lab["b-1"]
    restart_agents({host: f"--address {host.address}"})
    read_bootstrap(cluster)
    with Traffic(cluster) as traffic:
        fixed = host.address
        change_addresses({host: next(UNUSED)})
        until(lambda: not host.runs("klamm-broker"), 30, "its processes have stopped", 0.2)
        until(lambda: "agent's --address" in run_doctor(), 30, "doctor names the cause", 0.5)
        assert count_events(host, "node_address_superseded") == 1
        wait_for_acknowledgements(traffic)
        change_addresses({host: fixed})
        until(lambda: listens_at_its_address(host) and are_all_running(cluster), 30, "its processes are back", 0.5)
        until(traffic.healthy, 60, "all replicas are in sync", 0.5)
    return traffic.told()


def mistakes_in_the_address_option_are_named(cluster: Cluster) -> None:
    host = cluster.klamm.lab["a-1"]
    for value in ("0.0.0.0", "::", "224.0.0.1", f"{host.address}/16", f"{host.address}:9092"):
        done = host.run("klamm-agent", "--address", value, ok=False)
        assert done.returncode == 2 and f"--address: '{value}' must be" in done.stderr, done
    before = count_events(host, "node_name_wrong")
    host.write("/etc/hosts", f"{host.lab.names}127.0.1.1 a.lab\n")
    restart_agents({host: "--address a.lab"})
    until(lambda: count_events(host, "node_name_wrong name=a.lab resolves_to=127.0.1.1"), 30, "the agent warns")
    assert count_events(host, "node_name_wrong") == before + 1 and listens_at_its_address(host)


def publish_name(cluster: Cluster, host: Host) -> None:
    for other in (host, cluster.klamm.client):
        other.write("/etc/hosts", f"{host.lab.names}{host.address} a.lab\n")


def bootstrap_strings_and_certificates_follow_without_a_domain(cluster: Cluster) -> None:
    """The nodes also run a second cluster, whose clients use plaintext."""
    klamm, nodes = cluster.klamm, list_nodes(cluster)
    a, b, c = nodes
    request = {"ClusterName": "plain", "KafkaVersion": "4.3.0", "NumberOfBrokerNodes": 3,
               "BrokerNodeGroupInfo": {"InstanceType": "kafka.m7g.large",
                                       "ClientSubnets": [f"subnet-{zone}" for zone in "abc"],
                                       "StorageInfo": {"EbsStorageInfo": {"VolumeSize": 1}}},
               "EncryptionInfo": {"EncryptionInTransit": {"ClientBroker": "PLAINTEXT", "InCluster": False}}}
    publish_name(cluster, a)
    restart_agents({a: "--address a.lab", b: "", c: ""})
    klamm.aws("kafka", "create-cluster", "--cli-input-json", json.dumps(request))
    until(lambda: klamm.klamm("cluster", "list").count("ACTIVE") == 2, 30, "the second cluster is active", 0.2)
    change_addresses({host: next(UNUSED) for host in nodes})
    until(lambda: all(map(listens_at_its_address, nodes)) and are_all_running(cluster), 60, "all have moved", 0.5)
    publish_name(cluster, a)
    assert read_bootstrap(cluster) == ["a.lab", b.address, c.address]
    for broker in cluster.bootstrap["tls"].split(","):
        kind = "hostname" if broker.startswith("a.lab") else "ip"
        klamm.client.run("openssl", "s_client", "-connect", broker, "-CAfile", "/etc/klamm/ca.crt",
                         "-verify_return_error", f"-verify_{kind}", broker.split(":")[0])
    write_marker(cluster)
    klamm.klamm("topic", "create", "plain", "afterwards", "--partitions", "3", "--replicas", "3")


def allocated_addresses_return_after_a_restart_of_the_network(cluster: Cluster) -> str:
    host = cluster.klamm.lab["a-1"]
    allocated = {address for address in list_addresses(host) if address.endswith("/32")}
    assert len(allocated) == 2, allocated
    with Traffic(cluster) as traffic:
        for address in (host.address, f"{NETWORK}.1.200"):
            began = time.monotonic()
            change_addresses({host: address})
            until(lambda: allocated <= set(list_addresses(host)), 40, "the addresses are back", 0.1)
            assert time.monotonic() - began < 5
            wait_for_acknowledgements(traffic)
        until(traffic.healthy, 60, "all replicas are in sync", 0.5)
    assert set(list_addresses(host)) == {f"{host.address}/16", *allocated}
    return traffic.told()


WITH_DOMAIN = (a_flapping_or_multi_homed_node_restarts_nothing, nodes_change_their_addresses_one_at_a_time,
               all_nodes_change_their_addresses_together, an_operation_survives_a_change_of_address,
               an_address_that_an_earlier_release_added_is_removed,
               durable_acks_survive_a_power_failure_that_changes_all_addresses)
WITHOUT_DOMAIN = (healthy_processes_move_to_new_addresses_one_at_a_time,
                  a_node_whose_fixed_address_is_replaced_stops_its_processes,
                  mistakes_in_the_address_option_are_named, bootstrap_strings_and_certificates_follow_without_a_domain)
TESTS = {"": WITH_DOMAIN, "--no-domain": WITHOUT_DOMAIN,
         "--subnets": (allocated_addresses_return_after_a_restart_of_the_network,)}

if __name__ == "__main__":
    assert os.getuid() == 0, "a lab needs root"
    mode = next((word for word in sys.argv if word in TESTS), "")
    sys.argv = [word for word in sys.argv if word != mode]
    with (Lab("klammd", *NODES, "client") as lab,
          Installation(lab) if mode == "--subnets" else OnHosts(lab, mode != "--no-domain") as installation):
        made = Cluster(installation, "orders")
        run([of(made, test) for test in TESTS[mode]])
