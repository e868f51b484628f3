"""The disk of an Express broker is a cache: it evicts uploaded segments, and nothing else."""
import tempfile
from contextlib import contextmanager
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import ConfigResource
from harness import long, run, until
from replication_test import write
from tiered import LATEST_TIERED, MIB, TieredCluster

VOLUME = 192 * MIB  # producers are refused in its last 64 MiB
RECORD = 64 * 1024
# Only eviction can free space within a test. A follower's segment can end in records that the leader uploads by age.
EXPRESS = {"klamm.express": "true", "min.insync.replicas": 2, "transaction.state.log.min.isr": 2,
           "share.coordinator.state.topic.min.isr": 2, "remote.log.manager.task.interval.ms": 600_000,
           "log.retention.check.interval.ms": 600_000, "log.segment.delete.delay.ms": 600_000,
           "klamm.express.upload.ms": 500}


@contextmanager
def start_cluster():
    with tempfile.TemporaryDirectory(prefix="klamm-limit-") as folder:
        limit = Path(folder) / "volume.limit"
        limit.write_text(f"{VOLUME}\n")
        with TieredCluster({**EXPRESS, "klamm.volume.limit.file": limit}) as c:
            yield c


def fill(c, topic, mebibytes):
    assert not write(c, topic, mebibytes * MIB // RECORD, RECORD)


def measure(broker, topic="*"):
    """Includes the files that wait for deletion."""
    while True:
        try:
            return sum(p.stat().st_size for p in broker.dir.glob(f"data/{topic}-[0-9]*/*.log*"))
        except FileNotFoundError:  # the broker has removed a file during the walk
            continue


def wait_half_empty(c):
    try:
        until(lambda: all(measure(b) <= VOLUME // 2 + MIB for b in c.brokers), 60, "the volumes are half empty", 0.05)
    except AssertionError:
        for b in c.brokers:
            print(f"segments of broker {b.id}:", sorted(p.name for p in b.dir.glob("data/*/*.log*")))
        raise


def check_records(c, topic, mebibytes):
    count = mebibytes * MIB // RECORD
    consumer = Consumer({"bootstrap.servers": c.bootstrap(), "group.id": "g", "enable.auto.commit": False,
                         "auto.offset.reset": "error", "log_level": 0})
    consumer.assign([TopicPartition(topic, 0, 0)])
    offsets = []

    def has_all():
        for message in consumer.consume(1000, 0.05):
            assert not message.error() and len(message.value()) > RECORD, message.error()
            offsets.append(message.offset())
        return len(offsets) >= count
    until(has_all, 60, f"the records of {topic}", 0)
    consumer.close()
    assert offsets == list(range(count))


def an_active_segment_is_rolled_and_evicted_by_every_replica():
    with start_cluster() as c:
        c.topic("t")
        admin, resource = c.admin(), ConfigResource("topic", "t")
        configs = admin.describe_configs([resource])[resource].result()
        assert (configs["segment.bytes"].value, configs["remote.storage.enable"].value) == (str(128 * MIB), "true")
        c.wait_whole("t")
        fill(c, "t", 100)
        wait_half_empty(c)
        check_records(c, "t", 100)


def create_topics(c, *names):
    for name in names:
        c.topic(name, config={"segment.bytes": str(4 * MIB)})
        c.wait_whole(name)


@long
def the_oldest_segments_of_all_topics_go_first():
    with start_cluster() as c:
        create_topics(c, "old", "new")
        fill(c, "old", 40)
        until(lambda: c.offset("old", LATEST_TIERED) == 40 * MIB // RECORD - 1, 30, "old is uploaded", 0.05)
        fill(c, "new", 70)
        wait_half_empty(c)
        sizes = [(measure(b, "old") // MIB, measure(b, "new") // MIB) for b in c.brokers]
        assert all(8 < old < 28 and new == 70 for old, new in sizes), sizes
        check_records(c, "old", 40)


@long
def nothing_is_evicted_before_its_upload():
    with start_cluster() as c:
        create_topics(c, "t")
        away = c.store.with_suffix(".away")
        c.store.rename(away)
        c.store.touch()
        try:
            fill(c, "t", 110)
            # Only eviction makes a follower list the store.
            until(lambda: all("remote_task_failed" in (b.dir / "log.txt").read_text() for b in c.brokers), 30,
                  "every replica has tried the store", 0.05)
            assert all(measure(b) >= 110 * MIB for b in c.brokers)
        finally:
            c.store.unlink()
            away.rename(c.store)
        wait_half_empty(c)
        check_records(c, "t", 110)


if __name__ == "__main__":
    run([an_active_segment_is_rolled_and_evicted_by_every_replica,
         the_oldest_segments_of_all_topics_go_first,
         nothing_is_evicted_before_its_upload])
