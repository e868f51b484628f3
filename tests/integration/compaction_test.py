"""Compacted topics on real brokers: the newest value of every key stays at its offset, old ones go, whoever is killed."""
import os
import random
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from harness import SEED, long, run, until
from replication_test import WHOLE_SECONDS, Cluster, bounce, read
from txn_test import SMALL, producer
from txn_test import read as read_values

KILLS = int(os.environ.get("KLAMM_KILLS", "6"))
QUICK = {**SMALL, "log.cleaner.backoff.ms": 200, "log.segment.delete.delay.ms": 500}
TOPIC = {"cleanup.policy": "compact", "segment.bytes": "1048576", "min.cleanable.dirty.ratio": "0.1",
         "file.delete.delay.ms": "500", "delete.retention.ms": "1000"}
KEYS = 500


def write(cluster, values, topic="c", **config):
    """{key: (offset, value)} of the last record of each key; a value of None is a tombstone."""
    newest, failed = {}, []

    def told(e, m):
        if e:
            failed.append(e)
        else:
            newest[m.key()] = max(newest.get(m.key(), (-1, None)), (m.offset(), m.value() or b""))
    p = Producer({"bootstrap.servers": cluster.bootstrap(), "acks": "all", "linger.ms": 5, "log_level": 0,
                  "enable.idempotence": True, **config})
    for key, value in values:
        p.produce(topic, value, key=key, partition=0, on_delivery=told)
        p.poll(0)
    assert p.flush(300) == 0 and not failed, failed
    return newest


def updates(rng, count, size=400):
    for _ in range(count):
        yield b"k%d" % rng.randrange(KEYS), rng.randbytes(size)


def kept(cluster, topic="c"):
    return {offset: value for offset, value in read(cluster, topic).items()}


def bytes_of(cluster, topic="c"):
    """Of the partition's segments on each broker; a look in which one was swapped away is taken again."""
    def of(broker):
        while True:
            try:
                return sum(p.stat().st_size for p in (broker.dir / "data" / f"{topic}-0").glob("*.log"))
            except FileNotFoundError:
                pass
    return [of(b) for b in cluster.brokers]


def small(cluster, most):
    return until(lambda: all(0 < n < most for n in bytes_of(cluster)) and bytes_of(cluster), WHOLE_SECONDS,
                 f"logs below {most} bytes: {bytes_of(cluster)}", 0.2)


def check_newest(cluster, newest):
    found = kept(cluster)
    for key, (offset, value) in newest.items():
        assert found.get(offset) == (value or None), f"{key} at {offset}"
    return found


def old_values_go_and_the_newest_stay_on_every_replica():
    rng = random.Random(SEED)
    with Cluster(QUICK) as c:
        c.topic("c", 1, TOPIC)
        newest = {}
        for codec in ("none", "lz4", "zstd", "gzip", "snappy"):
            newest.update(write(c, updates(rng, 5000), **{"compression.type": codec}))
        most = 25000 * 400 // 3
        sizes = small(c, most)
        found = check_newest(c, newest)
        assert len(found) < 25000
        bounce(c.brokers)
        c.wait_whole("c")
        check_newest(c, newest)
        assert (c.brokers[0].dir / "data/cleaner-offset-checkpoint").read_text().count("c 0 ") == 1
        return f"{sizes} of {25000 * 400} bytes"


def tombstones_take_keys_away_and_go_themselves():
    rng = random.Random(SEED)
    with Cluster(QUICK) as c:
        c.topic("c", 1, TOPIC)
        write(c, updates(rng, 5000))
        gone = [b"k%d" % i for i in range(KEYS // 2)]
        tombs = write(c, [(k, None) for k in gone])
        newest = write(c, [(b"k%d" % i, rng.randbytes(3000)) for i in range(KEYS // 2, KEYS)] * 3)
        last = max(o for o, _ in tombs.values())

        def absent():
            write(c, [(b"z", rng.randbytes(3000))] * 400)  # rolls segments, so that there is something to clean
            return not {o for o, _ in tombs.values()} & set(kept(c))
        until(absent, WHOLE_SECONDS, "tombstones are gone", 1)
        found = check_newest(c, newest)
        assert all(o > last or o in found for o in found)


def aborted_transactions_are_dropped_and_readers_of_committed_records_see_no_difference():
    rng = random.Random(SEED)
    with Cluster(QUICK) as c:
        c.topic("c", 1, TOPIC)
        p = producer(c, "txn")
        newest = {}
        for n in range(60):
            p.begin_transaction()
            batch = [(b"k%d" % rng.randrange(KEYS), b"%d/%d/" % (n, i) + rng.randbytes(1000)) for i in range(100)]
            for key, value in batch:
                p.produce("c", value, key=key, partition=0)
            assert p.flush(100) == 0
            if n % 3 == 0:
                p.abort_transaction(100)
            else:
                p.commit_transaction(100)
                newest.update({k: v for k, v in batch})
        small(c, 60 * 100 * 1000 // 2)
        values = read_values(c, "c")
        assert set(newest.values()) <= set(values), "a newest value is lost"
        aborted = [v for v in values if int(v.split(b"/")[0]) % 3 == 0]
        assert not aborted, aborted[:3]


def clean_offsets(cluster, topic):
    """{partition: up to where it is clean} of the broker where that is least."""
    least = {}
    for b in cluster.brokers:
        path = b.dir / "data/cleaner-offset-checkpoint"
        lines = path.read_text().splitlines()[2:] if path.exists() else []
        found = {int(p): int(o) for t, p, o in map(str.split, lines) if t == topic}
        least = {p: min(o, least.get(p, o)) for p, o in found.items()} if least or b is cluster.brokers[0] else {}
    return least


def cleaned(cluster, topic, offset, go_on):
    """Every replica is clean up to `offset`; `go_on` writes, so that segments end."""
    def there():
        go_on()
        return clean_offsets(cluster, topic).get(0, -1) >= offset
    until(there, WHOLE_SECONDS, f"{topic} is clean up to {offset}: {clean_offsets(cluster, topic)}", 0.2)


def what_is_aborted_beside_an_open_transaction_is_never_read_and_deletes_nothing():
    with Cluster(QUICK) as c:
        c.topic("c", 1, {**TOPIC, "min.cleanable.dirty.ratio": "0.01"})
        a, b = producer(c, "a"), producer(c, "b")

        def segment():
            return write(c, [(b"x", b"x" * 600000)] * 2)[b"x"][0]
        segment()
        good = write(c, [(b"k", b"good")])[b"k"][0]
        a.begin_transaction()
        a.produce("c", b"1", key=b"a", partition=0)
        assert a.flush(100) == 0  # the last stable offset is here, inside a segment
        b.begin_transaction()
        b.produce("c", b"aborted", key=b"k", partition=0)
        assert b.flush(100) == 0
        b.abort_transaction(100)
        segment()
        cleaned(c, "c", 1, segment)
        time.sleep(1)  # what else the cleaner may do, it has done
        assert b"good" in read_values(c, "c")
        a.commit_transaction(100)
        cleaned(c, "c", segment(), segment)
        for _ in range(2):
            values = read_values(c, "c")
            assert b"good" in values and b"1" in values and b"aborted" not in values, [v[:10] for v in values]
            assert kept(c)[good] == b"good"
            bounce(c.brokers)
            c.wait_whole("c")


def a_group_keeps_its_committed_offset_when_its_log_is_cleaned_beside_a_transaction():
    with Cluster({**QUICK, "offsets.topic.num.partitions": 1}) as c:
        c.topic("t", 3)
        group = Consumer({"bootstrap.servers": c.bootstrap(), "group.id": "g", "enable.auto.commit": False, "log_level": 0})
        admin = c.admin()

        def commit(partition, offset):
            group.commit(offsets=[TopicPartition("t", partition, offset)], asynchronous=False)

        def committed(*partitions):
            def told():
                try:
                    return [p.offset for p in group.committed([TopicPartition("t", p) for p in partitions], 20)]
                except KafkaException as e:  # the coordinator has just moved
                    assert e.args[0].name() in ("NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS", "_TRANSPORT"), e
                    return None
            return until(told, WHOLE_SECONDS, "committed offsets", 0.2)

        def send(name, partition, offset):
            p = producer(c, name)
            p.begin_transaction()
            p.send_offsets_to_transaction([TopicPartition("t", partition, offset)], group.consumer_group_metadata(), 60)
            return p

        def segments_end_after(ms):
            resource = ConfigResource(ConfigResource.Type.TOPIC, "__consumer_offsets", incremental_configs=[
                ConfigEntry(k, v, incremental_operation=AlterConfigOpType.SET)
                for k, v in (("segment.ms", str(ms)), ("min.cleanable.dirty.ratio", "0.01"))])
            admin.incremental_alter_configs([resource])[resource].result(30)
        until(lambda: commit(0, 10) is None, WHOLE_SECONDS, "an offset is committed")
        a = send("a", 1, 5)  # the last stable offset is here, inside a segment
        send("b", 0, 99).abort_transaction(100)
        segments_end_after(200)
        for n in range(5):
            time.sleep(0.3)
            commit(2, n)
        time.sleep(1)  # what the cleaner may do, it has done
        assert committed(0, 2) == [10, 4]
        a.commit_transaction(100)
        cleaned(c, "__consumer_offsets", 10, lambda: commit(2, 4))
        bounce(c.brokers)
        c.wait_whole("__consumer_offsets")
        assert committed(0, 1, 2) == [10, 5, 4]
        group.close()


def a_topic_made_anew_is_not_taken_for_clean():
    with Cluster(QUICK) as c:
        admin = c.admin()
        for _ in range(2):
            c.topic("c", 1, TOPIC)
            assert clean_offsets(c, "c").get(0, 0) == 0
            write(c, updates(random.Random(SEED), 8000))
            until(lambda: clean_offsets(c, "c").get(0, 0) > 2000, WHOLE_SECONDS, "it is cleaned", 0.2)
            admin.delete_topics(["c"])["c"].result(30)
            until(lambda: not any(b.dir.glob("data/c-0") and "c 0 " in (b.dir / "data/cleaner-offset-checkpoint").read_text()
                                  for b in c.brokers), WHOLE_SECONDS, "no broker calls it clean", 0.1)


@long
def brokers_killed_at_any_moment_of_cleaning_lose_no_newest_value():
    rng = random.Random(SEED)
    with Cluster(QUICK) as c:
        c.topic("c", 1, {**TOPIC, "min.insync.replicas": "2"})
        newest = {}
        for _ in range(KILLS):
            newest.update(write(c, updates(rng, 4000)))
            time.sleep(rng.uniform(0, 0.6))
            bounce(rng.sample(c.brokers, rng.choice((1, 1, 3))))
            c.wait_whole("c")
        check_newest(c, newest)
        small(c, KILLS * 4000 * 400 // 2)
        check_newest(c, newest)
        return f"{KILLS} kills, KLAMM_SEED={SEED}"


if __name__ == "__main__":
    run([old_values_go_and_the_newest_stay_on_every_replica, tombstones_take_keys_away_and_go_themselves,
         aborted_transactions_are_dropped_and_readers_of_committed_records_see_no_difference,
         what_is_aborted_beside_an_open_transaction_is_never_read_and_deletes_nothing,
         a_group_keeps_its_committed_offset_when_its_log_is_cleaned_beside_a_transaction,
         a_topic_made_anew_is_not_taken_for_clean,
         brokers_killed_at_any_moment_of_cleaning_lose_no_newest_value])
