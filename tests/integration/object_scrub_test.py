"""The scrub of objects finds what is missing or damaged, has it uploaded again, and reports the rest."""
import contextlib
import json
import signal
import time

import raw
from confluent_kafka import Producer
from copy_checks_test import CORRUPT_MESSAGE, find_objects, flip_byte, list_events, read_events
from damage_matrix_test import read_status
from express import ExpressCluster
from harness import long, run, until
from managed_objects import Stored, create_topic, produce
from nodes import BROKER_PORT
from object_store_health_test import list_findings, read_health, start_express
from object_stores import use_directory
from replication_test import WHOLE_SECONDS, write
from tiered import EARLIEST_LOCAL, LATEST_TIERED, MIB, TIERED, TieredCluster

CHECKS = {"klamm.remote.scrub.check.interval.ms": 100}
READS = {**CHECKS, "klamm.remote.scrub.interval.ms": 1000, "klamm.remote.scrub.bytes.per.second": 1 << 30}
NO_SCRUB = {"klamm.remote.scrub.check.interval.ms": 3_600_000, "klamm.remote.scrub.bytes.per.second": 0}
HISTORY = {"klamm.express.history.interval.ms": 500, "klamm.express.history.retention.ms": 600_000}
NO_HISTORY = {"klamm.express.history.retention.ms": "0"}
# An object of several blocks is confirmed by its summary, which does not show a damaged block.
LARGE = {"remote.storage.enable": "true", "segment.bytes": str(6 * MIB), "retention.ms": "-1"}


def fill(c, topic, count):
    assert not write(c, topic, count, 1000, **{"batch.size": 100_000})


def wait_for(what, holds):
    return until(holds, WHOLE_SECONDS, what, 0.05)


def wait_objects(c, topic, count):
    return wait_for(f"{count} objects of {topic}", lambda: len(found := find_objects(c, topic)) >= count and found)


def list_losses(c):
    statuses = [read_status(node) or {"problems": []} for node in c.brokers if node.running()]
    return [p["reason"] for status in statuses for p in status["problems"] if p["kind"] == "objects"]


def list_markers(c):
    return list(c.store.glob("v1/*/suspects/*.suspect"))


def find_range(path):
    end, base = path.name.split("_")[:2]
    return int(base), int(end)


def damage(path):
    """Returns the intact contents."""
    intact = path.read_bytes()
    flip_byte(path, len(intact) // 2)
    return intact


def put_back(path, contents):
    temporary = path.with_name(".returning")
    temporary.write_bytes(contents)
    temporary.rename(path)


def verify(node):
    """Returns the status after a verification that includes the objects."""
    def find_result():
        status = read_status(node)
        is_over = status["verification"]["startedMs"] >= began_ms and not status["verification"]["running"]
        return is_over and status
    wait_for("the status file", lambda: read_status(node))
    began_ms = int(time.time() * 1000)
    node.signal(signal.SIGUSR1)
    return wait_for("the verification", find_result)


def a_leader_replaces_a_missing_object_and_one_with_a_damaged_block():
    with TieredCluster(READS) as c:
        c.topic("t", config=LARGE)
        c.wait_whole("t")
        fill(c, "t", 13000)
        end = c.offset("t", -1)
        records = c.read_batches(c.leader("t"), "t", 0, end)
        first, second = wait_objects(c, "t", 2)
        damage(first)
        second.unlink()
        wait_for("both are replaced", lambda: not first.exists() and len(find_objects(c, "t")) == 2)
        c.alter("t", {"local.retention.bytes": "1"})
        c.wait_tiered("t")
        assert c.read_batches(c.leader("t"), "t", 0, end) == records
        wait_for("no loss remains", lambda: not list_losses(c) and not list_markers(c))
        assert "object_lost" not in [e["kind"] for e in list_events(c, "t")]


def a_follower_replaces_the_objects_whose_records_the_leader_lacks():
    def is_readable(path):
        result = c.fetch(c.broker(3), "t", find_range(path)[0] + 2000)
        return not result["error_code"] and result["records"]

    with TieredCluster({**READS, "follower.fetch.last.tiered.offset.enable": "true"}) as c:
        c.topic("t", replicas=[[1]], config=LARGE)
        fill(c, "t", 13000)
        first, second = wait_objects(c, "t", 2)
        wait_for("the upload is acknowledged", lambda: c.offset("t", LATEST_TIERED) == find_range(second)[1] - 1)
        end = c.offset("t", -1)
        records = c.read_batches(c.broker(1), "t", 0, end)
        assert raw.reassign(c.net.address[c.broker(1).host], BROKER_PORT, "t", 0, [3, 1]) == 0
        wait_for("the new replica is in sync", lambda: len(c.in_sync("t")) == 2)
        assert c.broker(1).terminate()
        wait_for("the new replica leads", lambda: c.leader("t").id == 3)
        assert c.offset("t", EARLIEST_LOCAL) == find_range(second)[1]
        damage(first)
        second.unlink()
        wait_for("both losses are marked", lambda: len(list_markers(c)) == 2)
        c.broker(1).start()
        wait_for("no loss remains", lambda: not list_losses(c) and not list_markers(c))
        assert not first.exists() and c.leader("t").id == 3
        wait_for("the records are readable", lambda: is_readable(first) and is_readable(second))
        assert c.read_batches(c.broker(3), "t", 0, end) == records


def a_loss_is_reported_across_an_election_until_the_object_returns_or_expires():
    def wait_loss(path, words):
        return wait_for(f"{words}: {path.name}", lambda: [r for r in list_losses(c) if path.name in r and words in r])

    with TieredCluster({**CHECKS, "klamm.remote.scrub.bytes.per.second": 0}) as c:
        c.topic("t", config=TIERED)
        c.wait_whole("t")
        fill(c, "t", 3500)
        c.wait_tiered("t")
        first, second = find_objects(c, "t")[:2]
        leader, intact = c.leader("t"), damage(second)
        wait_for("a read fails", lambda: c.fetch(leader, "t", find_range(second)[0])["error_code"] == CORRUPT_MESSAGE)
        wait_loss(second, "is damaged")
        wait_for("the loss is marked", lambda: list_markers(c))
        assert leader.terminate()
        wait_loss(second, "is damaged")
        put_back(second, intact)
        wait_for("no loss remains", lambda: not list_losses(c) and not list_markers(c))

        first.unlink()
        [reason] = wait_loss(first, "is missing")
        assert f"offsets 0 to {find_range(first)[1] - 1} " in reason, reason
        kinds = [e["kind"] for e in read_events(c.leader("t"))]
        assert kinds == ["object_lost", "object_repaired", "object_lost"], kinds
        c.delete_records("t", find_range(first)[1])
        wait_for("no loss remains", lambda: not list_losses(c) and not list_markers(c))


def a_verification_reads_all_objects_and_an_outage_is_no_loss():
    with TieredCluster(NO_SCRUB) as c:
        c.topic("t", config=TIERED)
        c.wait_whole("t")
        fill(c, "t", 3500)
        c.wait_tiered("t")
        leader, objects = c.leader("t"), find_objects(c, "t")
        status = verify(leader)
        assert status["verification"]["bytesDone"] > sum(path.stat().st_size for path in objects), status
        assert not status["problemCount"] and not status["verification"]["bytesUncompared"], status

        intact = [damage(objects[0]), objects[2].read_bytes()]
        objects[2].unlink()
        assert verify(leader)["problemCounts"]["objects"] == 2
        put_back(objects[0], intact[0])
        put_back(objects[2], intact[1])
        assert not verify(leader)["problemCount"]

        folder = objects[0].parent
        folder.rename(folder.with_name("moved"))
        folder.symlink_to(folder.name)  # every request fails
        status = verify(leader)
        assert not status["problemCount"] and status["verification"]["bytesUncompared"], status


def write_keys(c, records):
    producer = Producer({"bootstrap.servers": c.bootstrap(), "log_level": 0})
    for key, value in records.items():
        producer.produce("state", value, key)
    assert producer.flush(WHOLE_SECONDS) == 0


def start_express_topics(c):
    """Each topic has segment objects, and a tail that only packs hold."""
    c.topic("t")
    c.topic("state", config={"cleanup.policy": "compact"})
    for count in (1, 2):
        fill(c, "t", 100)
        write_keys(c, {f"{count} {i}": bytes(1000) for i in range(100)})
        for topic in ("t", "state"):
            wait_objects(c, topic, count)
    fill(c, "t", 3)
    write_keys(c, {"tail": b"value"})
    c.wait_point()


def restore_and_count(c):
    wait_for("no loss remains", lambda: not list_losses(c))
    c.wait_point()
    c.destroy()
    c.restore("t", "state")
    return len(c.read_topic("t")), len(c.read_topic("state"))


def has_event(c, words):
    return any(words in e["message"] for node in c.brokers for e in read_events(node))


def new_points_are_complete_after_the_bucket_was_emptied():
    with ExpressCluster({**CHECKS, **HISTORY, "klamm.express.history.interval.ms": 600_000}) as c:
        start_express_topics(c)
        wait_for("a kept point", c.kept)
        verify(c.broker(1))  # lists the history
        for path in c.objects() + c.stored("packs") + c.stored("points"):
            path.unlink(missing_ok=True)
        wait_for("the history is reported", lambda: has_event(c, "has disappeared"))
        c.alter("1", NO_HISTORY, "broker")
        wait_for("packs are stored again", lambda: has_event(c, "stored its packs again"))
        for topic in ("t", "state"):
            wait_for(f"{topic} is uploaded again", lambda t=topic: list_events(c, t))
        assert restore_and_count(c) == (203, 201)


def damaged_packs_and_copies_are_stored_again():
    with ExpressCluster({**NO_SCRUB, **NO_HISTORY, "klamm.express.backup.interval.ms": 300}) as c:
        start_express_topics(c)
        packs = c.stored("packs")
        c.wait_point()  # a verification reads only the packs of completed rounds
        damage(find_objects(c, "state")[0])
        for path in packs:
            with contextlib.suppress(FileNotFoundError):  # no point needs it any longer
                damage(path)
        for node in c.brokers:
            assert not verify(node)["verification"]["bytesUncompared"]
        assert has_event(c, "stored its packs again")
        wait_for("the copy is replaced", lambda: list_events(c, "state"))
        assert restore_and_count(c) == (203, 201)


def an_object_that_only_the_history_needs_is_checked_too():
    with ExpressCluster({**CHECKS, **HISTORY}) as c:
        c.topic("t")
        for count in (1, 2):
            fill(c, "t", 100)
            first = wait_objects(c, "t", count)[0]
        now_ms = time.time() * 1000
        wait_for("a kept point", lambda: any(int(p.name.split("_")[1]) > now_ms for p in c.kept()))
        admin = c.admin()
        admin.delete_topics(["t"])["t"].result()
        c.wait_point()
        status = verify(c.broker(1))
        assert not status["problemCount"] and not status["verification"]["bytesUncompared"], status

        intact = damage(first)
        assert verify(c.broker(1))["problemCounts"]["objects"]
        assert "older restore point" in list_losses(c)[0] and first.name in list_losses(c)[0], list_losses(c)
        put_back(first, intact)
        assert not verify(c.broker(1))["problemCount"]

        first.unlink()
        assert verify(c.broker(1))["problemCounts"]["objects"] and has_event(c, "older restore point")
        c.alter("1", NO_HISTORY, "broker")
        wait_for("the points have left the history", lambda: not list_losses(c))


@long
def health_doctor_events_and_verify_name_a_lost_object():
    def find_cause():
        return [cause for cause in read_health(parts)["causes"] if cause["code"] == "ObjectsLost"]

    def list_types():
        return [json.loads(line)["type"] for line in parts.klamm("events", "orders", "-o", "json").stdout.splitlines()]

    with Stored() as parts:
        root = use_directory(parts.config)
        arn = start_express(parts)
        create_topic(parts.servers(arn), "old", segment_bytes=str(MIB), local_retention_bytes="1")
        produce(parts.servers(arn), "old", 40)
        [first] = wait_for("the first upload", lambda: list(root.rglob("*_0_0_0_*.segment")))
        segment = f"agents/*/processes/*/*/data/old-0/{0:020}.log"
        until(lambda: not list(parts.dir.glob(segment)), 330, "local retention", 1)
        intact = first.read_bytes()
        first.unlink()
        [cause] = until(find_cause, 70, "health reports the loss", 0.5)
        assert cause["severity"] == "CRITICAL" and first.name in cause["message"], cause
        assert "restore point is incomplete" in cause["message"], cause
        [finding] = list_findings(parts, "replicas")
        assert first.name in finding["problem"], finding
        done = parts.klamm("cluster", "verify", "orders", ok=False)
        assert done.returncode and first.name in done.stdout, done
        assert "OBJECT_LOST" in list_types()

        put_back(first, intact)
        parts.klamm("cluster", "verify", "orders")
        wait_for("the finding has ended", lambda: not find_cause() and "OBJECT_REPAIRED" in list_types())


@long
def health_is_never_ok_after_a_restart_without_the_store():
    def is_failing():
        health = read_health(parts)
        assert health["severity"] != "OK", health
        return health["tieredStorage"]["uploads"] == "FAILING"

    with Stored() as parts:
        root = use_directory(parts.config)
        start_express(parts)
        wait_for("health is OK", lambda: read_health(parts)["severity"] == "OK")
        parts.kill_nodes()
        wait_for("the nodes are lost", lambda: not read_health(parts)["brokersRunning"])
        [folder] = root.glob("**/v1")
        folder.rename(folder.with_name("moved"))
        folder.touch()
        parts.start_nodes()
        until(is_failing, 60, "health names the failure", 0.05)
        assert not read_health(parts)["lostObjects"]


if __name__ == "__main__":
    run([a_leader_replaces_a_missing_object_and_one_with_a_damaged_block,
         a_follower_replaces_the_objects_whose_records_the_leader_lacks,
         a_loss_is_reported_across_an_election_until_the_object_returns_or_expires,
         a_verification_reads_all_objects_and_an_outage_is_no_loss,
         new_points_are_complete_after_the_bucket_was_emptied, damaged_packs_and_copies_are_stored_again,
         an_object_that_only_the_history_needs_is_checked_too,
         health_doctor_events_and_verify_name_a_lost_object, health_is_never_ok_after_a_restart_without_the_store],
        together=3)
