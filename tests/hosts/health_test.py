"""`klamm health` while a host is silently cut off from everything, from klammd only, or from its peers only."""
import json
import os
import sys
import time

from hosts_test import active_controller, of
from installation import Cluster, Installation
from lab import ROOT, Lab, until

sys.path.insert(0, str(ROOT / "tests/integration"))
from harness import check_speed, run

NODES = ("a-1", "b-1", "c-1")


def wait_for_health(cluster: Cluster, text: str) -> dict:
    def find() -> dict | None:
        health = json.loads(cluster.klamm.klamm("health", cluster.name, "-o", "json"))[0]
        assert health["quorum"] != "LOST", health
        return health if text in " ".join(health["sentences"]) else None
    return until(find, 90, f"health says '{text}'", 0.3)


def events(cluster: Cluster, prefix: str) -> list[dict]:
    lines = cluster.klamm.klamm("events", cluster.name, "-o", "json").splitlines()
    return [event for event in map(json.loads, lines) if event["type"].startswith(prefix)]


def heal(cluster: Cluster) -> None:
    cluster.klamm.lab.heal()
    wait_for_health(cluster, "All 3 brokers are in sync")
    until(lambda: [e["severity"] for e in events(cluster, "HEALTH_CHANGED")][-1:] in ([], ["OK"]), 90,
          "an event says OK", 0.5)


def a_host_that_is_cut_off_is_critical_and_named(cluster: Cluster) -> str:
    node = active_controller(cluster)
    before = len(events(cluster, "NODE_")), len(events(cluster, "PARTITIONS_"))
    cluster.klamm.lab.cut(node)
    began = time.monotonic()
    wait_for_health(cluster, f"Node {node} is down or cut off")
    took = time.monotonic() - began
    check_speed(took < 15, f"detection took {took:.1f} s")
    health = wait_for_health(cluster, "1 partition is offline (single-")
    assert (health["severity"], health["brokersRunning"]) == ("CRITICAL", 2), health
    assert f"on node {node}" in health["sentences"][0], health
    until(lambda: events(cluster, "NODE_")[before[0]:] and events(cluster, "PARTITIONS_")[before[1]:], 30,
          "both events are recorded", 0.5)
    heal(cluster)
    found = events(cluster, "NODE_")[before[0]:]
    assert [(e["type"], e["node"]) for e in found] == [("NODE_LOST", node), ("NODE_BACK", node)], found
    assert [e["type"] for e in events(cluster, "PARTITIONS_")[before[1]:]] == [
        "PARTITIONS_OFFLINE", "PARTITIONS_ONLINE"]
    return f"detected after {took:.1f} s"


def a_host_that_only_klammd_cannot_reach_is_a_warning(cluster: Cluster) -> str:
    cluster.klamm.lab.cut("b-1", "klammd")
    health = wait_for_health(cluster, "The agent of node b-1 is unreachable")
    assert (health["severity"], health["offlinePartitions"], health["brokersUnknown"]) == ("WARNING", 0, 1), health
    assert "the broker is still serving" in " ".join(health["sentences"]), health
    heal(cluster)
    return ""


def a_host_that_only_its_peers_cannot_reach_is_critical(cluster: Cluster) -> str:
    cluster.klamm.lab.cut("c-1", "a-1", "b-1")
    health = wait_for_health(cluster, "Broker 3 on node c-1 is running, but the controllers have fenced it")
    assert (health["severity"], health["brokersRunning"], health["offlinePartitions"]) == ("CRITICAL", 2, 1), health
    heal(cluster)
    return ""


TESTS = (a_host_that_is_cut_off_is_critical_and_named, a_host_that_only_klammd_cannot_reach_is_a_warning,
         a_host_that_only_its_peers_cannot_reach_is_critical)

if __name__ == "__main__":
    assert os.getuid() == 0, "a lab needs root"
    with Lab("klammd", *NODES, "client") as lab, Installation(lab) as klamm:
        made = Cluster(klamm, "orders")
        klamm.klamm("topic", "create", "orders", "single", "--partitions", "3", "--replicas", "1")
        wait_for_health(made, "All 3 brokers are in sync")
        run([of(made, test) for test in TESTS])
