"""Tiered storage on real brokers, with a directory as the object store."""
import random
import shutil
import time

from batches import make_batch
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import NewTopic
from harness import PATIENCE, SEED, long, run, until
from moving_test import DIRS, alter, is_in, other, place
from replication_test import KILLS, write
from share_test import SMALL, Member, earliest
from tiered import EARLIEST, EARLIEST_LOCAL, EARLIEST_PENDING, LATEST_TIERED, MIB, TIERED, TieredCluster

CORRUPT_MESSAGE, OFFSET_OUT_OF_RANGE, UNKNOWN_SERVER_ERROR = 2, 1, -1
REMOTE_BYTES, TOTAL_BYTES = -1000001, -1000002
SMALL_BATCHES = {"batch.size": 100_000}


def fill(c, topic, count=3500):
    assert not write(c, topic, count, 1000, **SMALL_BATCHES)


def start_topic(c, config=None, count=3500):
    c.topic("t", config={**TIERED, **(config or {})})
    c.wait_whole("t")
    fill(c, "t", count)
    return c.wait_tiered("t")


def consume(c, end, **config):
    """The values up to offset `end`."""
    consumer = Consumer({"bootstrap.servers": c.bootstrap(), "group.id": "g", "enable.auto.commit": False,
                         "auto.offset.reset": "error", "log_level": 0, **config})
    consumer.assign([TopicPartition("t", 0, 0)])
    values = []

    def has_reached_end():
        for message in consumer.consume(10000, 0.05):
            assert not message.error(), message.error()
            values.append(message.value())
        return consumer.position([TopicPartition("t", 0)])[0].offset >= end
    until(has_reached_end, 30, f"the consumer reaches offset {end}", 0)
    consumer.close()
    return values


def number(values):
    return [int(v[:20]) for v in values]


def produce_batch(c, batch):
    request = {"transactional_id": None, "acks": -1, "timeout_ms": 30000,
               "topic_data": [{"name": "t", "partition_data": [{"index": 0, "records": batch}]}]}
    result = c.call(c.leader("t"), "Produce", request, 9)["responses"][0]["partition_responses"][0]
    assert not result["error_code"], result
    return result["base_offset"]


def log_of(node):
    return (node.dir / "log.txt").read_text()


def records_are_read_from_the_store_and_deleted_with_the_topic():
    with TieredCluster() as c:
        local = start_topic(c)
        assert 2000 < local < 3500
        assert [c.offset("t", k) for k in (EARLIEST, LATEST_TIERED, EARLIEST_PENDING)] == [0, local - 1, local]
        assert number(consume(c, 3500)) == list(range(3500))
        assert len({c.read_batches(b, "t", 0, 3500) for b in c.brokers}) == 1

        request = {"topics": [{"name": "t", "partitions": [{"partition_index": 0, "offset": local - 5}]}],
                   "timeout_ms": 30000}
        result = c.call(c.leader("t"), "DeleteRecords", request)["topics"][0]["partitions"][0]
        assert (result["error_code"], result["low_watermark"]) == (0, local - 5), result
        until(lambda: len(c.objects()) == 1, 20, "the objects below the log start are deleted")
        assert c.fetch(c.leader("t"), "t", local - 6)["error_code"] == OFFSET_OUT_OF_RANGE
        assert c.read_batches(c.leader("t"), "t", local - 5, 3500)

        admin = c.admin()
        admin.delete_topics(["t"])["t"].result()
        until(lambda: not c.objects("*"), 20, "the topic's objects are deleted")


def sizes_include_the_remote_records():
    with TieredCluster() as c:
        local = start_topic(c)
        remote, total = (len(c.read_batches(c.leader("t"), "t", 0, end)) for end in (local, 3500))
        assert (c.offset("t", REMOTE_BYTES), c.offset("t", TOTAL_BYTES)) == (remote, total)
        c.topic("u")
        fill(c, "u", 10)
        assert c.offset("u", REMOTE_BYTES) == 0 < c.offset("u", TOTAL_BYTES)


def an_empty_replica_copies_only_the_tail_and_can_lead():
    with TieredCluster() as c:
        c.topic("t", config=TIERED)
        c.wait_whole("t")
        idempotent = make_batch([b"%020d" % 0], timestamp=int(time.time() * 1000) - 5000, producer=(77, 0))
        assert produce_batch(c, idempotent) == 0
        fill(c, "t")
        local, leader = c.wait_tiered("t"), c.leader("t")
        expected = c.read_batches(leader, "t", 0, 3501)
        node = next(b for b in c.brokers if b is not leader)
        assert node.terminate()
        shutil.rmtree(node.dir / "data/t-0")
        node.start()
        until(lambda: f"replica_bootstrapped topic=t partition=0 start=0 local_start={local}" in log_of(node), 30,
              "the replica restarts after the uploaded records")
        c.wait_whole("t")
        node.kill()
        node.start()
        until(lambda: log_of(node).count("broker_running") == 3, 30, "the broker runs again")
        c.make_leader("t", node)
        assert (c.offset("t", EARLIEST), c.offset("t", EARLIEST_LOCAL)) == (0, local)
        assert c.read_batches(node, "t", 0, 3501) == expected
        assert produce_batch(c, idempotent) == 0  # recognized as a duplicate


def find_refusal(c, name, config):
    admin = c.admin()
    try:
        admin.create_topics([NewTopic(name, 1, 3, config=config)])[name].result()
    except KafkaException as e:
        assert e.args[0].name() == "INVALID_CONFIG", e
        return e.args[0].str()
    raise AssertionError(f"{config} was accepted")


@long
def invalid_changes_are_refused_and_disabling_deletes_the_objects():
    with TieredCluster() as c:
        local = start_topic(c)
        assert "cleanup.policy" in find_refusal(c, "u", {**TIERED, "cleanup.policy": "compact"})
        assert "must not exceed retention.ms" in find_refusal(c, "u", {**TIERED, "retention.ms": "5",
                                                                       "local.retention.ms": "6"})
        for change, reason in (({"remote.storage.enable": "false"}, "remote.log.delete.on.disable"),
                               ({"klamm.remote.generation": "1"}, "Unknown topic config")):
            try:
                c.alter("t", change)
            except KafkaException as e:
                assert reason in e.args[0].str(), e
            else:
                raise AssertionError(f"{change} was accepted")
        old = set(c.objects())
        c.alter("t", {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        until(lambda: c.offset("t", EARLIEST) == local, 20, "the log start moves to the local start")
        c.alter("t", {"remote.storage.enable": "true"})
        fill(c, "t")
        assert c.wait_tiered("t") > local
        until(lambda: not old & set(c.objects()), 20, "the objects of the first generation are deleted")
        assert c.offset("t", EARLIEST) == local
        assert c.read_batches(c.leader("t"), "t", local, 7000)


@long
def retention_covers_both_tiers():
    with TieredCluster() as c:
        start_topic(c, count=8000)
        c.alter("t", {"retention.bytes": str(4 * MIB)})
        until(lambda: c.offset("t", EARLIEST) > 0 and c.objects("start"), 20, "size retention moves the log start")
        start = c.offset("t", EARLIEST)
        assert 4 * MIB <= len(c.read_batches(c.leader("t"), "t", start, 8000)) < 5 * MIB
        until(lambda: int(c.objects()[0].name.split("_")[1]) == start, 20, "the expired objects are deleted")
        c.alter("t", {"retention.ms": "1"})
        until(lambda: c.offset("t", EARLIEST) == 8000 and not c.objects(), 20, "time retention empties the log")
        until(lambda: len(c.objects("start")) == 1, 20, "one start marker remains")


@long
def timestamps_are_found_in_both_tiers():
    with TieredCluster() as c:
        c.topic("t", config={**TIERED, "segment.bytes": str(10 * MIB)})
        c.wait_whole("t")
        producer = Producer({"bootstrap.servers": c.bootstrap(), "compression.type": "lz4", **SMALL_BATCHES})
        rng, base = random.Random(SEED), int(time.time() * 1000) - 10**6
        for i in range(25000):
            producer.produce("t", b"%020d" % i + rng.randbytes(1000), timestamp=base + 2 * i)
        assert producer.flush(30 * PATIENCE) == 0
        local = c.wait_tiered("t")
        for offset in (0, 1, 5000, 9999, 12345, local - 1, local, 24999):
            found = c.list_offset("t", base + 2 * offset - 1)
            assert (found["offset"], found["timestamp"]) == (offset, base + 2 * offset), (offset, found)
        assert c.offset("t", base + 10**5) == -1
        assert number(consume(c, 25000)) == list(range(25000))


@long
def aborted_records_stay_hidden_although_their_marker_is_in_another_object():
    with TieredCluster() as c:
        c.topic("t", config=TIERED)
        c.wait_whole("t")
        producer = Producer({"bootstrap.servers": c.bootstrap(), "transactional.id": "x", **SMALL_BATCHES})
        producer.init_transactions(30 * PATIENCE)
        for turn in range(4):
            producer.begin_transaction()
            for _ in range(2500):
                producer.produce("t", b"%020d" % turn + bytes(1000))
            assert producer.flush(30 * PATIENCE) == 0
            assert c.offset("t", LATEST_TIERED) < turn * 2501  # nothing of an open transaction is uploaded
            (producer.commit_transaction if turn % 2 else producer.abort_transaction)(30 * PATIENCE)
        assert c.wait_tiered("t") > 7503
        assert number(consume(c, 10003)) == [1] * 2500 + [3] * 2500
        assert len(consume(c, 10003, **{"isolation.level": "read_uncommitted"})) == 10000


@long
def a_damaged_or_missing_object_gives_an_error():
    with TieredCluster() as c:
        start_topic(c, count=4500)
        first, second, third = c.objects()[:3]
        damaged = bytearray(first.read_bytes())
        damaged[len(damaged) // 2] ^= 1
        first.write_bytes(damaged)
        second.unlink()
        leader = c.leader("t")
        for path in (first, second):
            def fail(offset=int(path.name.split("_")[1])):  # noqa: B008
                result = c.fetch(leader, "t", offset)
                assert not result["records"]
                return result["error_code"]
            assert until(fail, 20, "the fetch fails") == CORRUPT_MESSAGE
        assert first.name in log_of(leader)
        assert c.read_batches(leader, "t", int(third.name.split("_")[1]), 4500)


@long
def nothing_local_is_deleted_while_the_store_is_down():
    with TieredCluster() as c:
        local, leader = start_topic(c), c.leader("t")
        away = c.store.with_name(c.store.name + "-away")
        c.store.rename(away)
        try:
            fill(c, "t")
            until(lambda: "remote_task_failed" in log_of(leader), 20, "the upload fails")
            assert until(lambda: c.fetch(leader, "t", 0)["error_code"], 20, "the read fails") == UNKNOWN_SERVER_ERROR
            for node in c.brokers:
                assert (node.dir / f"data/t-0/{local:020d}.log").exists()
            assert c.read_batches(leader, "t", local, 7000)
        finally:
            away.rename(c.store)
        assert c.wait_tiered("t") > local
        until(lambda: c.fetch(leader, "t", 0)["records"], 20, "reads recover")
        assert number(consume(c, 7000)) == 2 * list(range(3500))


@long
def history_survives_lost_files_and_a_move_between_directories():
    with TieredCluster(log_dirs=DIRS) as c:
        start_topic(c)
        node = next(b for b in c.brokers if b is not c.leader("t"))
        c.make_leader("t", node)
        fill(c, "t")
        c.wait_tiered("t")
        expected = c.read_batches(node, "t", 0, 7000)
        to = other(place(node, "t", 0))
        assert alter(node, to, "t", [0]) == "NONE"
        until(lambda: is_in(node, to, "t", 0), 20, "the replica has moved")
        assert c.offset("t", EARLIEST) == 0 and c.read_batches(node, "t", 0, 7000) == expected
        assert node.terminate()
        for name in ("leader-epoch-checkpoint", "remote-log-start"):
            (node.dir / to / "t-0" / name).unlink()
        node.start()
        until(lambda: "leader_epochs_restored" in log_of(node), 30, "the epochs are read from the store")
        c.make_leader("t", node)
        assert c.offset("t", EARLIEST) == 0 and c.read_batches(node, "t", 0, 7000) == expected


@long
def share_groups_read_remote_records():
    with TieredCluster(SMALL) as c:
        start_topic(c)
        earliest(c, "g")
        c.alter("h", {"share.auto.offset.reset": "by_duration:P1D"}, "group")
        for group in ("g", "h"):
            member = Member(c, group, "t")
            member.start()
            until(lambda m=member: m.error or len(set(m.accepted)) == 3500, 60, f"{group} accepts all records")
            member.over = True
            member.join()
            assert not member.error, member.error


@long
def objects_are_encrypted_with_the_key():
    c = TieredCluster()
    (c.dir / "key").write_text("\ufeff" + "aB" * 32 + "\r\n")
    c.extra["klamm.remote.key.file"] = c.dir / "key"
    with c:
        start_topic(c)
        assert not any(b"%020d" % 5 in path.read_bytes() for path in c.objects())
        assert number(consume(c, 3500)) == list(range(3500))


@long
def kills_during_uploads_lose_nothing():
    with TieredCluster({"broker.session.timeout.ms": 1500, "replica.lag.time.max.ms": 1000}) as c:
        c.topic("t", config=TIERED)
        c.wait_whole("t")
        rng, failures, count = random.Random(SEED), [], 0
        producer = Producer({"bootstrap.servers": c.bootstrap(), "enable.idempotence": True, "log_level": 0,
                             "retry.backoff.ms": 20, **SMALL_BATCHES})
        for _ in range(KILLS):
            for _ in range(rng.randrange(1000, 5000)):
                producer.produce("t", b"%020d" % count + bytes(1000), on_delivery=lambda e, _: e and failures.append(e))
                count += 1
            producer.poll(rng.random() / 5)
            node = c.leader("t") if rng.random() < 0.7 else rng.choice(c.brokers)
            runs = log_of(node).count("broker_running")
            node.kill()
            node.start()
            until(lambda n=node, r=runs: log_of(n).count("broker_running") > r, 30, "the broker runs again")
            c.wait_whole("t")
        assert producer.flush(60 * PATIENCE) == 0 and not failures, failures[:1]
        c.wait_tiered("t")
        assert number(consume(c, count)) == list(range(count))
        assert len({c.read_batches(b, "t", 0, count) for b in c.brokers}) == 1
        return f"{KILLS} kills, {count} records, {len(c.objects())} objects"


if __name__ == "__main__":
    run([records_are_read_from_the_store_and_deleted_with_the_topic,
         sizes_include_the_remote_records,
         an_empty_replica_copies_only_the_tail_and_can_lead,
         invalid_changes_are_refused_and_disabling_deletes_the_objects,
         retention_covers_both_tiers,
         timestamps_are_found_in_both_tiers,
         aborted_records_stay_hidden_although_their_marker_is_in_another_object,
         a_damaged_or_missing_object_gives_an_error,
         nothing_local_is_deleted_while_the_store_is_down,
         history_survives_lost_files_and_a_move_between_directories,
         share_groups_read_remote_records,
         objects_are_encrypted_with_the_key,
         kills_during_uploads_lose_nothing], together=2)
