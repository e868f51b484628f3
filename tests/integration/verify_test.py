"""`klamm cluster verify`, and how damaged and offline replicas show in `klamm health`, `doctor` and `events`."""
import json
import os
import signal
from pathlib import Path

import records
from harness import long, run, until
from managed import Managed

COUNT = 2000


def fill(c: Managed, topic: str, replicas: int = 3) -> None:
    records.create_topic(c.bootstrap, topic, 1, replicas=replicas, config={"min.insync.replicas": str(replicas)})
    assert len(records.produce(c.bootstrap, topic, 1, range(COUNT), **{"batch.num.messages": 100})) == COUNT


def corrupt(path: Path) -> None:
    with open(path, "r+b") as f:
        f.seek(path.stat().st_size // 2)
        f.write(b"\xa5" * 64)
        f.flush()
        os.fsync(f.fileno())


def states(result: dict) -> list[str]:
    return [broker["state"] for broker in result["brokers"]]


def restart_broker(c: Managed, broker: int, number: int) -> None:
    pid = c.pid(broker)
    os.kill(pid, number)
    until(lambda: c.pid(broker) != pid, 60, "the broker is started again")


def make_dead_link(path: Path) -> bool:
    try:
        path.symlink_to("no/such/directory")
    except FileExistsError:
        return False
    return True


def damage_is_repaired_and_recorded_once() -> None:
    with Managed() as c:
        assert c.klamm("cluster", "verify", "orders", "--status", ok=False).returncode == 5
        plan = json.loads(c.klamm("cluster", "verify", "orders", "--dry-run", "-o", "json").stdout)
        assert plan["brokersTouched"] == [1, 2, 3] and not c.events("VERIFICATION_"), plan
        fill(c, "rot")
        good = c.segments(1, "rot-0")[0].read_bytes()
        result = c.verify()
        assert (result["state"], result["bytesChecked"], result["repairs"]) == ("ok", 3 * len(good), 0), result

        corrupt(c.segments(2, "rot-0")[0])
        result = c.verify()
        assert result["state"] == "ok" and c.segments(2, "rot-0")[0].read_bytes() == good, result
        # The scrub that follows a broker's start may have been first.
        repaired, = c.events("REPLICA_")
        assert (repaired["type"], repaired["id"], repaired["topicName"]) == ("REPLICA_REPAIRED", 2, "rot"), repaired

        corrupt(c.segments(3, "rot-0")[0])
        result = c.verify()
        assert [b["repairs"] for b in result["brokers"]] == [0, 0, 1] and result["state"] == "ok", result

        c.restart("klammd")
        assert c.verify("--status") | {"startTime": 0, "endTime": 0} == result | {"startTime": 0, "endTime": 0}
        c.restart(c.agent_of(2))
        table = c.klamm("cluster", "verify", "orders").stdout
        assert table.endswith("made 0 repairs. All replicas are intact.\n"), table
        assert [event["id"] for event in c.events("REPLICA_")] == [2, 3], c.events("REPLICA_")
        assert len(c.events("VERIFICATION_STARTED")) == len(c.events("VERIFICATION_ENDED")) == 4
        records.check_equal(c.bootstrap, "rot", 1, COUNT)


def damage_without_another_replica_shows_everywhere() -> None:
    with Managed() as c:
        fill(c, "solo", replicas=1)
        broker = records.partitions_of(c.bootstrap, "solo")[0].leader
        corrupt(c.segments(broker, "solo-0")[0])
        result = c.verify()
        assert (result["state"], result["damagedReplicas"]) == ("problems", 1), result
        assert result["brokers"][broker - 1]["problems"] == [{"topic": "solo", "partition": 0, "kind": "damaged"}]
        done = c.klamm("cluster", "verify", "orders", "--status", ok=False)
        assert done.returncode == 1 and f"broker {broker}: solo-0: damaged\n" in done.stdout, done
        sentence = f"1 replica on broker {broker} is damaged (solo-0)."
        health = c.wait_for_health(sentence)
        assert (health["severity"], health["damagedReplicas"]) == ("CRITICAL", 1), health
        finding, = c.findings("replicas")
        assert f"broker {broker} of orders" in finding and "1 replica is damaged, such as solo-0" in finding

        restart_broker(c, broker, signal.SIGTERM)
        assert c.verify()["damagedReplicas"] == 1
        c.wait_for_health(sentence)
        assert [event["type"] for event in c.events("REPLICA_")] == ["REPLICA_DAMAGED"], c.events("REPLICA_")

        c.klamm("topic", "delete", "orders", "solo")
        assert c.wait_for_health("All 3 brokers are in sync")["severity"] == "OK"
        assert not c.findings("replicas")


def a_broker_that_restarts_is_unknown_but_agents_and_klammd_may_restart() -> None:
    with Managed() as c:
        fill(c, "kept")
        assert c.verify()["state"] == "ok"
        # The status file is replaced through this name; while it leads nowhere, no progress is reported.
        blockers = {broker: c.folder(broker) / "data/replica-status.json.tmp" for broker in (1, 2)}
        for blocker in blockers.values():
            until(lambda blocker=blocker: make_dead_link(blocker), 10, f"{blocker} is a link")
        assert c.verify("--no-wait")["state"] == "running"
        for broker in blockers:
            log = c.folder(broker) / "log.txt"
            until(lambda log=log: log.read_text().count("verification=1") == 2, 30, "the broker has verified")
        done = c.klamm("cluster", "verify", "orders", ok=False)
        assert done.returncode == 1 and "already running" in done.stderr, done
        assert c.klamm("cluster", "verify", "orders", "--status", "--timeout", "0", ok=False).returncode == 4

        c.restart("klammd")
        c.restart(c.agent_of(2))
        restart_broker(c, 1, signal.SIGKILL)
        c.wait_in_sync("kept")
        for blocker in blockers.values():
            blocker.unlink()
        result = c.verify("--status")
        first = result["brokers"][0]
        assert (result["state"], result["unknownBrokers"], first["state"]) == ("unknown", 1, "unknown"), result
        assert "restarted" in first["reason"] and first["damagedReplicas"] is None, first
        assert [b["damagedReplicas"] for b in result["brokers"][1:]] == [0, 0], result


def a_failed_log_directory_shows_in_health_and_doctor() -> None:
    with Managed() as c:
        fill(c, "kept")
        data = c.folder(3) / "data"
        aside = data.rename(data.with_name("aside"))
        data.touch()  # nothing can be created below a file
        records.create_topic(c.bootstrap, "next", 1, replicas=3)
        health = c.wait_for_health("Broker 3 is down, so its replicas are offline")
        assert health["severity"] != "OK", health
        finding, = c.findings("replicas")
        assert "broker 3 of orders" in finding and "all its replicas are offline" in finding, finding
        data.unlink()
        aside.rename(data)
        c.wait_for_health("All 3 brokers are in sync")
        assert not c.findings("replicas")


def a_replica_that_cannot_be_opened_shows_in_health_and_doctor() -> None:
    with Managed() as c:
        fill(c, "solo", replicas=1)
        broker = records.partitions_of(c.bootstrap, "solo")[0].leader
        agent, pid = c.agent_of(broker), c.pid(broker)
        c.kill(agent)
        os.kill(pid, signal.SIGTERM)
        until(lambda: (c.folder(broker) / "data/.kafka_cleanshutdown").exists(), 30, "the broker has stopped")
        segment = c.segments(broker, "solo-0")[0]
        os.truncate(segment, segment.stat().st_size // 2)
        c.start_agent(agent[-1])
        assert c.wait_for_health(f"1 replica on broker {broker} is damaged (solo-0).")["severity"] == "CRITICAL"
        finding, = c.findings("replicas")
        assert "such as solo-0" in finding, finding
        assert [event["topicName"] for event in c.events("REPLICA_DAMAGED")] == ["solo"]


@long
def a_broker_that_cannot_be_asked_is_unknown() -> None:
    with Managed() as c:
        fill(c, "kept")
        c.kill(c.agent_of(3))
        result = c.verify()
        assert result["state"] == "unknown" and states(result) == ["ok", "ok", "unknown"], result
        assert result["brokers"][2]["reason"] == "the node's agent is not connected", result
        assert c.wait_for_health("The state of the replicas on broker 3 is unknown")["severity"] != "OK"


if __name__ == "__main__":
    run([
        damage_is_repaired_and_recorded_once,
        damage_without_another_replica_shows_everywhere,
        a_broker_that_restarts_is_unknown_but_agents_and_klammd_may_restart,
        a_failed_log_directory_shows_in_health_and_doctor,
        a_replica_that_cannot_be_opened_shows_in_health_and_doctor,
        a_broker_that_cannot_be_asked_is_unknown,
    ], together=2)
