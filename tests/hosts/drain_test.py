"""Every node of a cluster is drained, removed and switched off, one after another, while clients write and read."""
import contextlib
import json
import os
import sys
from collections.abc import Iterator
from subprocess import Popen

from hosts_test import addresses, node_of
from installation import Cluster, Installation
from lab import ROOT, Lab, until
from traffic import PARTITIONS, RATE, Traffic, ask

sys.path.insert(0, str(ROOT / "tests/integration"))
from harness import run

REPLACEMENTS = {"a-1": "a-2", "b-1": "b-2", "c-1": "c-2"}


@contextlib.contextmanager
def client(cluster: Cluster, program: str, *arguments: str) -> Iterator[Popen[str]]:
    process = cluster.client("scram", sys.executable, ROOT / program, cluster.bootstrap["scram"], *arguments,
                             log=os.path.basename(program))
    try:
        yield process
    finally:
        assert process.stdin
        process.stdin.close()
        process.kill()
        process.wait()


def replace_node(cluster: Cluster, old: str, new: str) -> None:
    klamm = cluster.klamm
    klamm.join(klamm.lab[new])
    until(lambda: any(n["name"] == new and n["state"] == "CONNECTED"
                      for n in json.loads(klamm.klamm("node", "list", "-o", "json"))), 60, f"{new} is connected")
    plan = klamm.klamm("node", "drain", old, "--dry-run", "-o", "json")
    assert ("bootstrap strings" in plan) == isinstance(klamm, HostNetwork), plan
    klamm.klamm("node", "drain", old, "--no-wait")

    def ended() -> dict | None:
        klamm.learn_names()  # in place of a DNS server, so that clients find the temporary broker
        drain = json.loads(klamm.client.run("klamm", "node", "drain", old, "--status", "--no-wait", "-o", "json",
                                            env=klamm.environment, ok=False).stdout)["drain"]
        return drain if drain["state"] != "running" else None

    drain = until(ended, 300, f"the drain of {old} ends", 0.2)
    assert (drain["state"], drain["movesDone"]) == ("done", 2), drain
    assert not klamm.lab[old].runs("klamm-broker")
    assert not list(klamm.lab[old].path("/var/lib/klamm-agent/processes").glob("*/*"))
    klamm.klamm("node", "remove", old)
    klamm.lab[old].off()


class HostNetwork(Installation):
    """Brokers use the addresses of their nodes and have no DNS names, as after `klammd init --zone`."""

    def configure(self) -> None:
        zones = [word for zone in "abc" for word in ("--zone", zone)]
        self.control.run("klammd", "init", "--listen", self.control.address, *zones, "--no-start")


def check_addresses(cluster: Cluster, before: dict[int, list[str]]) -> str:
    """Returns the current bootstrap string."""
    klamm = cluster.klamm
    now = klamm.aws("kafka", "get-bootstrap-brokers", "--cluster-arn", cluster.arn)["BootstrapBrokerStringSaslScram"]
    expected = cluster.bootstrap["scram"]
    if isinstance(klamm, HostNetwork):
        for old, new in REPLACEMENTS.items():
            expected = expected.replace(f"{klamm.lab[old].address}:", f"{klamm.lab[new].address}:")
        assert expected != cluster.bootstrap["scram"]
    else:
        assert addresses(cluster) == before
    assert now == expected, (now, expected)
    return str(now)


def replace_all_nodes(installation: type[Installation]) -> str:
    with Lab("klammd", "client", *REPLACEMENTS, *REPLACEMENTS.values()) as lab, \
            installation(lab, later=tuple(REPLACEMENTS.values())) as klamm:
        cluster = Cluster(klamm, "orders")
        klamm.klamm("topic", "create", "orders", "single", "--partitions", str(PARTITIONS), "--replicas", "1")
        before = addresses(cluster)
        with Traffic(cluster) as traffic, \
                client(cluster, "tests/faults/checker.py", "single", str(PARTITIONS), str(RATE), "5") as single:
            ask(single)
            until(lambda: json.loads(ask(single, "totals"))["group"], 30, "the group reads the single-replica topic")
            until(traffic.healthy, 60, "all replicas are in sync", 0.5)
            with client(cluster, "tests/integration/isr_watch.py") as watch:
                assignment = json.loads(ask(watch, "result"))["assignment"]
                for old, new in REPLACEMENTS.items():
                    replace_node(cluster, old, new)
                seen = json.loads(ask(watch, "result"))
            silence = traffic.silence()
            bootstrap = check_addresses(cluster, before)
            for checker in (traffic.checker, single):  # they read everything back with a new consumer
                ask(checker, f"bootstrap {bootstrap}")
            result = json.loads(ask(single, "finish"))
        assert result["acked"] and not any(result[key] for key in ("wrong", "lost", "doubled", "reordered")), result
        assert not seen["lower"], seen["lower"]
        assert seen["brokers"] == [1, 2, 3, 11001, 11002, 11003], seen["brokers"]
        assert seen["assignment"] == assignment
        assert [node_of(cluster, broker) for broker in (1, 2, 3)] == list(REPLACEMENTS.values())
    return (f"{traffic.told()}; {result['acked']} acknowledged with one replica, 0 lost; longest silence "
            f"{silence:.2f} s; no smaller ISR in {seen['samples']} samples")


def all_nodes_are_replaced_under_load_without_loss() -> str:
    return replace_all_nodes(Installation)


def running_clients_follow_brokers_to_the_addresses_of_new_nodes() -> str:
    return replace_all_nodes(HostNetwork)


if __name__ == "__main__":
    assert os.getuid() == 0, "a lab needs root"
    run([all_nodes_are_replaced_under_load_without_loss,
         running_clients_follow_brokers_to_the_addresses_of_new_nodes])
