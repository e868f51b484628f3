"""`klamm health`, metrics, doctor and events when agents, nodes or klammd fail."""
import json
import os
import signal
import time
import urllib.request

from harness import kill_and_wait, long, run, until
from managed import Managed

TRANSITIONS = ("NODE_", "PARTITIONS_", "QUORUM_")


def node_pids(c: Managed, node: str) -> list[int]:
    """The agent first, so that it does not react to the fate of its processes."""
    files = c.dir.glob(f"agents/{node}/processes/*/*/pid")
    return [c.children[node].pid, *(int(file.read_text().split()[0]) for file in files)]


def send_signal(pids: list[int], number: int) -> None:
    for pid in pids:
        os.kill(pid, number)


def wait_for(c: Managed, **expected: object) -> dict:
    def find() -> dict | None:
        health = c.health()
        return health if all(health[key] == value for key, value in expected.items()) else None
    return until(find, 40, f"health has {expected}", 0.2)


def transitions(c: Managed) -> list[str]:
    return sorted(event["type"] for event in c.events("") if event["type"].startswith(TRANSITIONS))


def wait_for_recorded(c: Managed, severity: str) -> None:
    until(lambda: [e["severity"] for e in c.events("HEALTH_CHANGED")][-1:] == [severity], 60,
          f"an event says {severity}", 0.5)


def metrics(c: Managed) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{c.port}/metrics", timeout=30) as response:
        return response.read().decode()


def create_topics(c: Managed) -> None:
    """Each broker has the only replica of one partition of `single`, and `strict` needs all three brokers."""
    c.klamm("topic", "create", "orders", "single", "--partitions", "3", "--replicas", "1")
    c.klamm("topic", "create", "orders", "strict", "--partitions", "7", "--config", "min.insync.replicas=3")
    c.wait_in_sync("strict", 7)
    wait_for(c, severity="OK", offlinePartitions=0, quorum="AVAILABLE")


def failures_show_everywhere_and_missing_agents_are_never_ok() -> None:
    with Managed() as c:
        create_topics(c)
        node = c.agent_of(3)
        pids = node_pids(c, node)
        c.kill(node)
        assert "the broker is still serving" in " ".join(wait_for(c, brokersUnknown=1)["sentences"])

        kill_and_wait(pids[1:], 10)
        health = wait_for(c, offlinePartitions=1, underMinIsrPartitions=7)
        assert (health["severity"], health["brokersRunning"], health["brokersUnknown"]) == ("CRITICAL", 2, 0), health
        offline, strict = health["sentences"][:2]
        assert health["offlinePartitionNames"][0] in offline and f"broker 3 on node {node}" in offline, health
        assert "strict-" in strict and " and 2 more" in strict and f"broker 3 on node {node}" in strict, health
        assert f"CRITICAL: {offline}" in c.klamm("cluster", "describe", "orders").stdout
        assert any("below the minimum ISR" in finding for finding in c.findings("partitions"))
        page = metrics(c)
        assert 'klamm_cluster_health{cluster="orders"} 3' in page, page
        assert 'klamm_cluster_offline_partitions{cluster="orders"} 1' in page, page
        assert 'kind="broker",seen="unknown"} 1' in page and 'broker="3"' not in page, page

        for broker in (1, 2):
            c.kill(c.agent_of(broker))
        health = wait_for(c, brokersUnknown=3)
        assert health["severity"] != "OK" and health["offlinePartitions"] is None, health
        assert health["fullestVolume"] is None and health["quorum"] == "UNKNOWN", health
        c.restart("klammd")
        health = c.health()
        assert health["severity"] != "OK" and health["brokersRunning"] == 0, health
        assert "klamm_cluster_offline_partitions{" not in metrics(c)


def a_rebalance_dry_run_is_not_recorded_as_a_rebalance() -> None:
    class Audited(Managed):
        def prepare(self) -> None:
            with open(self.dir / "klammd.yaml", "a") as config:
                config.write("audit_log: audit.log\n")

    with Audited() as c:
        assert "dry run: nothing was moved" in c.klamm("rebalance", "orders", "--dry-run").stdout
        assert not c.events("REBALANCE_")
        c.klamm("rebalance", "orders")
        assert [event["type"] for event in c.events("REBALANCE_")] == ["REBALANCE_STARTED", "REBALANCE_ENDED"]
        calls = map(json.loads, (c.dir / "audit.log").read_text().splitlines())
        assert [call.get("dryRun") for call in calls if call["action"] == "KlammRebalance"] == [True, None]


@long
def a_frozen_node_is_recorded_once_across_a_restart_of_klammd() -> None:
    with Managed() as c:
        create_topics(c)
        node = c.agent_of(3)
        pids = node_pids(c, node)
        send_signal(pids, signal.SIGSTOP)
        try:
            health = c.wait_for_health(f"Node {node} is down or cut off")
            assert (health["severity"], health["brokersRunning"]) == ("CRITICAL", 2), health
            listed = next(n for n in json.loads(c.klamm("node", "list", "-o", "json").stdout) if n["name"] == node)
            assert listed["state"] == "AWAY" and {p["state"] for p in listed["processes"]} == {"unknown"}, listed
            raised = ["NODE_LOST", "PARTITIONS_OFFLINE", "PARTITIONS_UNDER_MIN_ISR"]
            until(lambda: transitions(c) == raised, 30, "the events are recorded", 0.5)
            assert c.events("NODE_LOST")[0]["node"] == node
            c.restart("klammd")
            c.wait_for_health(f"Node {node} is down or cut off")
        finally:
            send_signal(pids[::-1], signal.SIGCONT)
        wait_for_recorded(c, "OK")
        assert transitions(c) == sorted([*raised, "NODE_BACK", "PARTITIONS_ONLINE", "PARTITIONS_MIN_ISR_RESTORED"])


@long
def losing_the_quorum_or_every_agent_is_critical() -> None:
    with Managed() as c:
        nodes = [c.agent_of(broker) for broker in (1, 2, 3)]
        pids = node_pids(c, nodes[1]) + node_pids(c, nodes[2])
        send_signal(pids, signal.SIGSTOP)
        try:
            assert wait_for(c, quorum="LOST", controllersRunning=1)["severity"] == "CRITICAL"
            finding, = c.findings("quorum")
            assert nodes[1] in finding and nodes[2] in finding, finding
            until(lambda: c.events("QUORUM_LOST"), 30, "the event is recorded", 0.5)
        finally:
            send_signal(pids[::-1], signal.SIGCONT)
        wait_for_recorded(c, "OK")
        assert len(c.events("QUORUM_")) == 2

        for node in nodes:
            c.kill(node)
        wait_for(c, severity="CRITICAL", brokersRunning=0, brokersUnknown=3)


@long
def a_rolling_restart_and_a_stalled_klammd_leave_no_health_events() -> None:
    with Managed() as c:
        create_topics(c)
        for broker in "123":
            c.klamm("cluster", "reboot", "orders", broker)
        c.children["klammd"].send_signal(signal.SIGSTOP)
        try:
            time.sleep(12)  # the length of the fault: longer than a report is valid
        finally:
            c.children["klammd"].send_signal(signal.SIGCONT)
        wait_for(c, severity="OK")
        assert not transitions(c) and not c.events("HEALTH_"), c.events("")


if __name__ == "__main__":
    run([
        failures_show_everywhere_and_missing_agents_are_never_ok,
        a_rebalance_dry_run_is_not_recorded_as_a_rebalance,
        a_frozen_node_is_recorded_once_across_a_restart_of_klammd,
        losing_the_quorum_or_every_agent_is_critical,
        a_rolling_restart_and_a_stalled_klammd_leave_no_health_events,
    ], together=3)
