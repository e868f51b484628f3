"""Partitions that lose all replicas are recovered from the object store, and topics are restored from it."""
import base64
import json
import random
import re
import shutil
import time

from confluent_kafka import KafkaException, Producer, ShareConsumer
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    ConfigResource,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)
from express import PARTITIONS, ExpressCluster, Transactor, check_transactions
from express_restore_test import COMPACTED, NO_HISTORY, SMALL_BATCHES, create_topics, numbers
from harness import PATIENCE, SEED, long, run, until
from replication_test import write
from tiered import LATEST_TIERED, MIB, TIERED

SKIPPED = 100_000_000
SMALL_SEGMENTS = {"segment.bytes": str(MIB), "local.retention.bytes": "1"}
ACCEPT_LOSS = {"klamm.recovery.accept.loss": "true"}


def read_events(c, kind):
    return [line for b in c.brokers for line in (b.dir / "log.txt").read_text().splitlines() if kind in line]


def wait_event(c, kind, text=""):
    return until(lambda: [e for e in read_events(c, kind) if text in e], 40, f"the event {kind} {text}")[0]


def has_records(c, topic):
    return not c.list_offset(topic, -1)["error_code"]


def erase_under_load(c, histories, rng):
    workers = [Transactor(c, name, rng.getrandbits(32), history) for name, history in histories.items()]
    known = sum(map(len, histories.values()))
    for w in workers:
        w.start()
    until(lambda: all(w.count_commits() > 15 for w in workers), 60, "each producer has committed")
    c.wait_point()
    c.erase_brokers()
    for w in workers:
        w.is_stopping = True
    cut_time = int(c.stored("points")[-1].name.split("_")[1]) / 1000
    c.ensure_running()
    for topic in ("events", "state", "__consumer_offsets", "__transaction_state"):
        c.wait_whole(topic)
    for w in workers:  # the survivors get a chance to commit a transaction whose first records are lost
        w.join(0.5)
    assert check_transactions(c, histories, cut_time) > known


def erased_brokers_recover_with_whole_transactions():
    with ExpressCluster({"klamm.express.upload.bytes": 5000}) as c:
        histories = create_topics(c)
        erase_under_load(c, histories, random.Random(SEED))
        assert len(read_events(c, "volume_empty")) == 3
        for b in c.brokers:  # kafka-transactions.sh find-hanging asks a broker about all its replicas
            def lists_producers(b=b):
                request = {"topics": [{"name": "events", "partition_indexes": list(range(PARTITIONS))}]}
                [topic] = c.call(b, "DescribeProducers", request)["topics"]
                return not any(p["error_code"] for p in topic["partitions"])
            until(lists_producers, 10, f"broker {b.id} lists the producers")
        wait_event(c, "partition_recovered", "partitions of __transaction_state")
        c.wait_point()
        c.destroy()
        c.restore("events", "state")
        check_transactions(c, histories, time.time())


@long
def brokers_can_be_erased_again_and_again():
    rng = random.Random(SEED)
    with ExpressCluster({"klamm.express.upload.bytes": 20_000}, log_dirs=("a", "b")) as c:
        histories = create_topics(c)
        for _ in range(6):
            erase_under_load(c, histories, rng)


def lost_offsets_are_reported_and_not_used_again():
    with ExpressCluster() as c:
        c.topic("t", config=SMALL_SEGMENTS)
        assert not write(c, "t", 1500, 1000, **SMALL_BATCHES)
        c.wait_point()
        c.pause_points()
        assert not write(c, "t", 500, 1000, **SMALL_BATCHES)
        used = 2000
        for _ in range(2):  # the second loss precedes the next point
            c.erase_brokers()
            saved = {p: p.read_bytes() for p in c.stored("points")}
            c.ensure_running()
            c.wait_whole("t")
            event = re.search(r"from offset (\d+) on are lost, and new records begin at offset (\d+)",
                              wait_event(c, "partition_recovered", "topic=t"))
            assert int(event[1]) == 1500 and int(event[2]) >= used + SKIPPED - 10
            assert not write(c, "t", 10, 1000)
            messages = c.read_topic("t")
            assert numbers(messages) == list(range(1500)) + list(range(10))
            assert messages[1500].offset() == int(event[2])
            assert c.fetch(c.leader("t"), "t", 1700)["error_code"] == 0
            used = messages[-1].offset() + 1
            for b in c.brokers:
                b.kill()
            for p in c.stored("points"):
                if p not in saved:
                    p.unlink()


@long
def share_groups_skip_the_lost_offsets():
    with ExpressCluster({"share.coordinator.state.topic.num.partitions": 1}) as c:
        c.topic("t")
        c.alter("g", {"share.auto.offset.reset": "earliest"}, "group")
        assert not write(c, "t", 50, 100)
        c.wait_point()
        c.erase_brokers()
        c.ensure_running()
        c.wait_whole("t")
        assert not write(c, "t", 5, 100)
        consumer, got = ShareConsumer({"bootstrap.servers": c.bootstrap(), "group.id": "g", "log_level": 0}), []
        consumer.subscribe(["t"])
        until(lambda: got.extend(consumer.poll(0.2)) or len(got) >= 55, 30, "the records on both sides of the gap", 0)
        consumer.close()
        assert numbers(got) == list(range(50)) + list(range(5))


@long
def a_replica_that_is_behind_the_point_catches_up_from_the_store():
    with ExpressCluster() as c:
        c.topic("t", config={"segment.bytes": str(MIB)})
        c.topic("k", config=COMPACTED)
        producer = Producer({"bootstrap.servers": c.bootstrap(), "log_level": 0, **SMALL_BATCHES})

        def write_both(first, end):
            for i in range(first, end):
                for topic in "tk":
                    producer.produce(topic, b"%020d" % i + bytes(500), b"%d" % i)
            assert producer.flush(20 * PATIENCE) == 0
        write_both(0, 300)
        stale, *others = c.brokers
        assert stale.terminate()
        write_both(300, 1000)
        c.wait_point()
        c.erase_brokers(others)
        c.ensure_running()
        for topic in "tk":
            c.wait_whole(topic)
            assert numbers(c.read_topic(topic)) == list(range(1000))


@long
def a_replica_keeps_its_records_while_their_object_is_damaged():
    for config in ({}, COMPACTED):
        with ExpressCluster() as c:
            c.topic("t", config=config)
            producer = Producer({"bootstrap.servers": c.bootstrap(), "log_level": 0, **SMALL_BATCHES})
            stale, *others = c.brokers
            for first in (0, 300, 600):
                for i in range(first, first + 300):
                    producer.produce("t", b"%020d" % i + bytes(1000), b"%d" % i)
                assert producer.flush(20 * PATIENCE) == 0
                until(lambda n=first + 200: any(int(p.name[:20]) > n for p in c.objects()), 30, "the upload")
                if not first:
                    assert stale.terminate()
            c.wait_point()
            c.erase_brokers(others)
            next(stale.dir.glob("*/replication-offset-checkpoint")).unlink()  # no record is known to be committed
            [segment] = stale.dir.glob("*/t-0/*.log")
            records, damaged = segment.read_bytes(), min(c.objects())
            intact = damaged.read_bytes()
            damaged.write_bytes(intact[:len(intact) // 2])
            c.ensure_running()
            assert damaged.name in wait_event(c, "partition_recovery_failed", "topic=t")
            assert records and segment.read_bytes() == records
            damaged.write_bytes(intact)
            c.wait_whole("t")
            assert numbers(c.read_topic("t")) == list(range(900))


@long
def partitions_recover_if_every_replica_has_lost_its_directory():
    with ExpressCluster() as c:
        c.topic("t")
        assert not write(c, "t", 300, 1000, **SMALL_BATCHES)
        c.wait_point()
        for b in c.brokers:
            assert b.terminate()
            shutil.rmtree(next(b.dir.glob("*/t-0")))
        c.ensure_running()
        c.wait_whole("t")
        assert numbers(c.read_topic("t")) == list(range(300))


@long
def partitions_recover_without_eligible_leader_replicas():
    with ExpressCluster() as c:
        c.topic("t")
        update = {"feature": "eligible.leader.replicas.version", "max_version_level": 0, "upgrade_type": 2}
        request = {"timeout_ms": 20000, "feature_updates": [update]}
        assert not c.call(c.brokers[0], "UpdateFeatures", request)["error_code"]
        assert not write(c, "t", 300, 1000, **SMALL_BATCHES)
        c.wait_point()
        c.erase_brokers()
        c.ensure_running()
        wait_event(c, "partition_recovered", "topic=t")
        c.wait_whole("t")
        assert numbers(c.read_topic("t")) == list(range(300))


def a_damaged_pack_stops_only_its_partition_until_the_loss_is_accepted():
    with ExpressCluster({"klamm.express.upload.bytes": 100 * MIB}) as c:
        for topic in ("t", "other"):
            c.topic(topic)
        for size in (100, 3000, 100):
            assert not write(c, "t", 100, size)
            c.wait_point()
            c.wait_point()
        assert not write(c, "other", 10, 100)
        c.wait_point()
        c.erase_brokers()
        for pack in c.stored("packs"):
            if pack.stat().st_size > 30_000:
                pack.unlink()
        c.ensure_running()
        assert ".pack" in wait_event(c, "partition_recovery_failed", "topic=t")
        c.wait_whole("other")
        assert not has_records(c, "t")
        c.alter("t", ACCEPT_LOSS)
        c.wait_whole("t")
        assert "cannot be read" in wait_event(c, "partition_recovered", "topic=t")
        offsets = [m.offset() for m in c.read_topic("t")]
        assert offsets[:100] == list(range(100)) and offsets[-100:] == list(range(200, 300)) and len(offsets) < 300
        c.wait_point()


@long
def an_earlier_point_is_used_only_if_the_loss_is_accepted():
    for damage in (lambda path: path.write_bytes(b"damaged" * 20), lambda path: path.unlink()):
        with ExpressCluster({"klamm.express.upload.bytes": 100 * MIB, "klamm.express.backup.interval.ms": 500}) as c:
            c.topic("t")
            for _ in range(4):
                assert not write(c, "t", 10, 100)
                c.wait_point()
            c.erase_brokers()
            *_, before, newest = c.stored("points")
            pack = c.stored("packs")[-1]
            shutil.copy(pack, pack.with_name(f"{int(newest.name[:20]) + 1:020}{pack.name[20:]}"))  # the next round's
            damage(newest)
            c.ensure_running()
            wait_event(c, "partition_recovery_failed", "topic=t")
            assert not has_records(c, "t") and before.exists()
            c.alter("t", ACCEPT_LOSS)
            c.wait_whole("t")
            assert len(c.read_topic("t")) in (30, 40)


@long
def a_wrong_key_discards_nothing_although_the_loss_is_accepted():
    c = ExpressCluster({"klamm.express": "false"})
    key = c.extra["klamm.remote.key.file"] = c.dir / "key"
    key.write_text("ab" * 32)
    with c:
        c.topic("t", config={**TIERED, **ACCEPT_LOSS})
        assert not write(c, "t", 2500, 1000, **SMALL_BATCHES)
        c.wait_tiered("t")
        key.write_text("cd" * 32)
        c.erase_brokers()
        c.ensure_running()
        wait_event(c, "partition_recovery_failed", "cannot be decrypted")
        assert not has_records(c, "t")


@long
def an_empty_replica_waits_for_the_store():
    with ExpressCluster() as c:
        c.topic("t")
        assert not write(c, "t", 100, 100)
        c.wait_point()
        c.erase_brokers()
        away = c.store.with_suffix(".away")
        c.store.rename(away)
        c.ensure_running()
        until(lambda: any(json.loads(f.read_text())["problemCounts"]["recovering"]
                          for b in c.brokers for f in b.dir.glob("*/replica-status.json")), 40, "the partition waits")
        assert not has_records(c, "t")
        away.rename(c.store)
        c.wait_whole("t")
        assert numbers(c.read_topic("t")) == list(range(100))


def a_tiered_topic_on_standard_brokers_keeps_its_uploaded_records():
    with ExpressCluster({"klamm.express": "false"}) as c:
        c.topic("t", config=TIERED)
        assert not write(c, "t", 3500, 1000, **SMALL_BATCHES)
        uploaded = c.wait_tiered("t")
        c.erase_brokers()
        c.ensure_running()
        wait_event(c, "partition_recovery_failed", f"only those below offset {uploaded}")
        assert not has_records(c, "t")
        c.alter("t", ACCEPT_LOSS)
        c.wait_whole("t")
        assert f"from offset {uploaded} on are lost" in wait_event(c, "partition_recovered", "uploaded objects")
        assert not write(c, "t", 2500, 1000, **SMALL_BATCHES)
        assert c.wait_tiered("t") > SKIPPED
        assert numbers(c.read_topic("t")) == list(range(uploaded)) + list(range(2500))


@long
def an_outdated_replica_on_standard_brokers_takes_the_uploaded_records():
    with ExpressCluster({"klamm.express": "false"}) as c:
        c.topic("t", config=TIERED)
        assert not write(c, "t", 500, 1000, **SMALL_BATCHES)
        stale, *others = c.brokers
        assert stale.terminate()
        assert not write(c, "t", 3000, 1000, **SMALL_BATCHES)
        uploaded = c.wait_tiered("t")
        c.erase_brokers(others)
        c.ensure_running()
        c.wait_whole("t")
        assert numbers(c.read_topic("t")) == list(range(500)) + list(range(uploaded - 500))
        assert c.offset("t", -1) > SKIPPED


def has_packed(c, value):
    try:
        return any(value in p.read_bytes() for p in c.stored("packs"))
    except FileNotFoundError:  # a cleanup is under way
        return True


def a_partial_restore_skips_only_what_cannot_be_read():
    with ExpressCluster(NO_HISTORY) as c:
        c.topic("t")
        c.topic("k", config=COMPACTED)
        producer = Producer({"bootstrap.servers": c.bootstrap(), "log_level": 0, **SMALL_BATCHES})
        for part in range(3):
            for i in range(100 * part, 100 * part + 100):
                for topic in "tk":
                    producer.produce(topic, b"%020d" % i + bytes(1000), b"%d" % i)
            assert producer.flush(20 * PATIENCE) == 0
            until(lambda part=part: len({p.parent for p in c.objects() if int(p.name[:20]) > 100 * part + 50}) == 2,
                  30, "uploads")
        c.wait_point()
        uploaded = min(int(max(folder.glob("*.segment")).name[:20]) for folder in {p.parent for p in c.objects()})
        until(lambda: not has_packed(c, b"%020d" % (uploaded - 1)), 30, "only the objects have the uploaded records")
        c.destroy()
        lost = {}
        for folder in {p.parent for p in c.objects()}:
            last = max(folder.glob("*.segment"))
            lost[folder] = range(int(last.name.split("_")[1]), int(last.name[:20]))
            last.unlink()
        assert sum(c.format_restored(b).returncode != 0 for b in c.brokers)
        for b in c.brokers:
            shutil.rmtree(b.dir)
        printed = "".join(c.format_restored(node, options=("--restore-partial",)).stdout for node in c.nodes())
        c.ensure_running()
        for topic in "tk":
            c.wait_whole(topic)
            first, last = map(int, re.search(rf"{topic}-0 lacks the offsets (\d+) to (\d+)", printed).groups())
            assert range(first, last + 1) in lost.values()
            assert numbers(c.read_topic(topic)) == [i for i in range(300) if not first <= i <= last]
        c.wait_point()


def a_deleted_topic_is_restored_with_its_last_records():
    with ExpressCluster() as c:
        c.topic("t")
        assert not write(c, "t", 300, 1000, **SMALL_BATCHES)
        c.wait_point()
        topic_id, kept, admin = describe_source(c, "t").split("/")[1], set(c.kept()), c.admin()
        admin.delete_topics(["t"])["t"].result()
        [point] = until(lambda: set(c.kept()) - kept, 30, "the last point with the topic is kept")
        c.wait_point()
        c.topic("t", config={"klamm.restore.from": f"{point.stem}.point/{topic_id}/1000"})
        c.wait_whole("t")
        assert not write(c, "t", 5, 1000)
        assert numbers(c.read_topic("t")) == list(range(300)) + list(range(5))
        resource = ConfigResource("topic", "t")  # tools copy the properties that they see to other topics
        assert "klamm.restore.from" not in admin.describe_configs([resource])[resource].result()


def consumers_skip_what_a_partial_restore_of_a_topic_lacks():
    with ExpressCluster() as c:
        c.topic("t", config=SMALL_SEGMENTS)
        for part in range(1, 9):
            assert not write(c, "t", 200, 1000, **SMALL_BATCHES)
            until(lambda part=part: c.offset("t", LATEST_TIERED) > 200 * part - 50, 30, "the upload")
        original = {m.offset(): m.value() for m in c.read_topic("t")}
        c.wait_tiered("t")
        c.wait_point()
        c.pause_points()
        missing, damaged = c.objects()[1], c.objects()[3]
        lost = {offset for p in (missing, damaged) for offset in range(int(p.name.split("_")[1]), int(p.name[:20]))}
        missing.unlink()
        whole = damaged.read_bytes()
        damaged.write_bytes(whole[:5000] + b"!" + whole[5001:])
        c.topic("u", config={"klamm.restore.from": describe_source(c, "t") + "/partial"})
        assert wait_event(c, "partition_restored", "cannot be read").count(" to ") == 2
        c.wait_whole("u")
        readable = {offset: value for offset, value in original.items() if offset not in lost}
        assert {m.offset(): m.value() for m in c.read_topic("u")} == readable


@long
def a_wrong_prefix_does_not_empty_a_tiered_topic():
    with ExpressCluster({"klamm.express": "false"}) as c:
        c.topic("t", config=TIERED)
        assert not write(c, "t", 2500, 1000, **SMALL_BATCHES)
        c.wait_tiered("t")
        c.extra["klamm.remote.prefix"] = "typo"
        c.erase_brokers()
        c.ensure_running()
        wait_event(c, "partition_recovery_failed", "/typo has no object")
        assert not has_records(c, "t")


def describe_source(c, topic):
    """The value of klamm.restore.from for the newest point."""
    request = {"topics": [{"name": topic}], "allow_auto_topic_creation": False}
    topic_id = c.call(c.brokers[0], "Metadata", request)["topics"][0]["topic_id"]
    newest = [p for p in c.stored("points") if p.suffix == ".point"][-1]
    return f"{newest.name}/{print_uuid(topic_id)}/1000"


def print_uuid(raw):
    return base64.urlsafe_b64encode(bytes(raw)).rstrip(b"=").decode()


def topics_are_restored_under_new_names_beside_their_producers():
    with ExpressCluster({"klamm.express.upload.bytes": 5000, **NO_HISTORY}) as c:
        histories = create_topics(c)
        workers = [Transactor(c, name, SEED + i, history) for i, (name, history) in enumerate(histories.items())]
        for w in workers:
            w.start()
        until(lambda: all(w.count_commits() > 15 for w in workers), 60, "each producer has committed")
        c.wait_point()
        c.pause_points()
        sources = {topic: describe_source(c, topic) for topic in ("events", "state")}
        c.topic("events2", PARTITIONS, {**SMALL_SEGMENTS, "klamm.restore.from": sources["events"]})
        c.topic("state2", PARTITIONS, {**COMPACTED, "klamm.restore.from": sources["state"]})
        for w in workers:
            w.is_stopping = True
            w.join()
        parts = {}
        for topic in ("events", "state"):
            c.wait_whole(topic + "2")
            original = {(m.partition(), m.offset()): m.key() for m in c.read_topic(topic, PARTITIONS)}
            for m in c.read_topic(topic + "2", PARTITIONS):
                assert original[m.partition(), m.offset()] == m.key()
                parts.setdefault(m.key().rsplit(b" ", 1)[0], []).append(m.key())
        assert len(parts) > 60 and {len(p) for p in parts.values()} == {4}
        assert len(read_events(c, "partition_restored")) == 2 * PARTITIONS

        c.make_leader("events2", next(b for b in c.brokers if b is not c.leader("events2")))
        before = len(c.read_topic("events2"))
        for w in workers:  # their sequence numbers in the source must not apply to the copy
            w.producer.begin_transaction()
            w.producer.produce("events2", b"new", partition=0)
            w.producer.commit_transaction(20 * PATIENCE)
        admin = c.admin()
        admin.delete_topics(["events"])["events"].result()
        c.resume_points()
        until(lambda: len({p.parent.parent for p in c.objects() if p.parent.name == "3"}) <= 3, 30, "the sweep")
        assert len(c.read_topic("events2")) == before + len(workers)


@long
def a_wrong_source_is_refused_or_reported_and_stops_no_restore_point():
    with ExpressCluster() as c:
        c.topic("t", 2)
        c.wait_point()
        c.wait_point()  # the first point is kept anyway
        c.pause_points()
        source = describe_source(c, "t")
        admin = c.admin()

        def create(name, partitions, config):
            admin.create_topics([NewTopic(name, partitions, 3, config=config)])[name].result()
        create("few", 1, {"klamm.restore.from": source})
        create("compacted", 2, {**COMPACTED, "klamm.restore.from": source})
        wait_event(c, "partition_recovery_failed", "must be created with 2 partitions")
        wait_event(c, "partition_recovery_failed", "must be created without compaction")
        assert not has_records(c, "few")
        for change, text in [(lambda: create("x", 1, {"klamm.restore.from": "yesterday"}), "must have the form"),
                             (lambda: c.alter("t", {"klamm.restore.from": source}), "only when a topic is created")]:
            try:
                change()
                raise AssertionError(f"accepted, although: {text}")
            except KafkaException as e:
                assert text in str(e), e
        c.resume_points()
        for _ in range(14):  # two cleanups
            c.wait_point()
        assert source.split("/")[0] in {p.name for p in c.stored("points")}


def restoring_a_topic_takes_more_than_the_permission_to_create_one():
    with ExpressCluster({"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                         "allow.everyone.if.no.acl.found": "true"}) as c:
        c.topic("t")
        c.wait_point()
        admin, source = c.admin(), describe_source(c, "t")
        acls = [AclBinding(ResourceType.BROKER, "kafka-cluster", ResourcePatternType.LITERAL, "User:*", "*", *rule)
                for rule in [(AclOperation.ALL, AclPermissionType.ALLOW), (AclOperation.ALTER, AclPermissionType.DENY)]]
        for future in admin.create_acls(acls).values():
            future.result()
        restored = NewTopic("u", 1, 3, config={"klamm.restore.from": source})
        results = admin.create_topics([NewTopic("plain", 1, 3), restored])
        assert results["plain"].exception() is None
        assert results["u"].exception().args[0].name() == "CLUSTER_AUTHORIZATION_FAILED"


if __name__ == "__main__":
    run([erased_brokers_recover_with_whole_transactions,
         brokers_can_be_erased_again_and_again,
         lost_offsets_are_reported_and_not_used_again,
         share_groups_skip_the_lost_offsets,
         a_replica_that_is_behind_the_point_catches_up_from_the_store,
         a_replica_keeps_its_records_while_their_object_is_damaged,
         partitions_recover_if_every_replica_has_lost_its_directory,
         partitions_recover_without_eligible_leader_replicas,
         a_damaged_pack_stops_only_its_partition_until_the_loss_is_accepted,
         an_earlier_point_is_used_only_if_the_loss_is_accepted,
         a_wrong_key_discards_nothing_although_the_loss_is_accepted,
         an_empty_replica_waits_for_the_store,
         a_tiered_topic_on_standard_brokers_keeps_its_uploaded_records,
         an_outdated_replica_on_standard_brokers_takes_the_uploaded_records,
         a_partial_restore_skips_only_what_cannot_be_read,
         a_deleted_topic_is_restored_with_its_last_records,
         consumers_skip_what_a_partial_restore_of_a_topic_lacks,
         a_wrong_prefix_does_not_empty_a_tiered_topic,
         topics_are_restored_under_new_names_beside_their_producers,
         restoring_a_topic_takes_more_than_the_permission_to_create_one,
         a_wrong_source_is_refused_or_reported_and_stops_no_restore_point], together=2)
