"""Writes records to a site (sites.py), reads them back, and compares two topics.

    write(source, "orders", make_records(100, partitions=3), codec="zstd")
    with Writer(source, transactional=True) as writer:
        writer.write("orders", make_records(10, first=100)); writer.abort()
    wait_for_copy(source, "orders", target, "east.orders")
"""
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from harness import PATIENCE, until
from sites import EARLIEST

ORIGIN_HEADER = "__mskmr"


class Record(NamedTuple):
    key: bytes | None = None
    value: bytes | None = None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    timestamp: int = 0  # when writing, 0 is the current time
    partition: int = 0
    offset: int = -1

    def without_position(self):
        """The parts that a copy preserves. Only copies with identical names have origin headers."""
        return self._replace(offset=-1, headers=tuple(h for h in self.headers if h[0] != ORIGIN_HEADER))


def make_records(count, first=0, partitions=1, partition=None, size=0):
    """Record i has the key `key-i`, the value `value-i` padded to `size` bytes, one header and its own timestamp.
    It goes to `partition`, or else to partition i % `partitions`."""
    base = int(time.time() * 1000) - 600_000
    return [Record(b"key-%d" % i, (b"value-%d" % i).ljust(size, b"."), (("number", b"%d" % i),), base + i % 500_000,
                   i % partitions if partition is None else partition) for i in range(first, first + count)]


class Writer:
    """A producer. If it is transactional, `write` begins a transaction when none is open."""

    def __init__(self, site, transactional=False, codec="none", config=None):
        identity = {"transactional.id": f"writer-{uuid.uuid4()}", "transaction.timeout.ms": 600_000} \
            if transactional else {}
        self.producer = Producer(site.client_config(**{
            "compression.type": codec, "linger.ms": 100, "max.in.flight": 1, "retry.backoff.ms": 10,
            "message.max.bytes": 200 << 20, **identity, **(config or {})}))
        self.is_transactional, self.is_open = transactional, False
        if transactional:
            self.producer.list_topics(timeout=30 * PATIENCE)  # without a connection, librdkafka first waits 500 ms
            self.producer.init_transactions(60 * PATIENCE)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.producer = None

    def write(self, topic, records):
        """Returns the records with their offsets, once all are acknowledged."""
        if self.is_transactional and not self.is_open:
            self.producer.begin_transaction()
            self.is_open = True
        written, errors = list(records), []

        def note_delivery(index, error, message):
            if error:
                errors.append(error)
            else:
                written[index] = written[index]._replace(offset=message.offset())
        self.producer.list_topics(topic, timeout=30 * PATIENCE)  # otherwise the first lookup can take a second
        for index, record in enumerate(list(written)):
            if len(self.producer) >= 50_000:
                self.producer.flush(60 * PATIENCE)
            self.producer.produce(topic, record.value, record.key, record.partition, timestamp=record.timestamp,
                                  headers=list(record.headers),
                                  on_delivery=lambda e, m, i=index: note_delivery(i, e, m))
        assert self.producer.flush(60 * PATIENCE) == 0 and not errors, f"writing to {topic}: {errors[:1]}"
        return written

    def commit(self):
        self.producer.commit_transaction(60 * PATIENCE)
        self.is_open = False

    def abort(self):
        self.producer.abort_transaction(60 * PATIENCE)
        self.is_open = False


def write(site, topic, records, codec="none", config=None):
    with Writer(site, codec=codec, config=config) as writer:
        return writer.write(topic, records)


class Stream:
    """Writes a few records to every partition every 20 ms, from another thread."""

    def __init__(self, site, topic, partitions, first=0):
        self.site, self.topic, self.partitions, self.first = site, topic, partitions, first
        self.written, self.stopping, self.pool = [], threading.Event(), ThreadPoolExecutor(1)

    def __enter__(self):
        self.writing = self.pool.submit(self.write_until_stopped)
        return self

    def __exit__(self, *_):
        self.finish()

    def write_until_stopped(self):
        with Writer(self.site) as writer:
            while not self.stopping.wait(0.02):
                records = make_records(3 * self.partitions, self.first + len(self.written), self.partitions)
                self.written += writer.write(self.topic, records)

    def finish(self):
        """Returns all records."""
        self.stopping.set()
        self.writing.result()
        self.pool.shutdown()
        return self.written

    def wait_for_progress(self, replicator, partition=0):
        """Waits until a record that has not been written yet is committed at the target."""
        topic = replicator.name_at_target(self.topic)
        first_new = self.first + len(self.written) + 3 * self.partitions

        def has_new_record():
            replicator.check_alive()
            found = replicator.target.find_leader(topic, partition) and read(replicator.target, topic, [partition])
            return found and int(found[-1].key.removeprefix(b"key-")) >= first_new
        until(has_new_record, 30, f"a new record in {topic}-{partition}", 0.1)


def read(site, topic, partitions=None, isolation="read_committed"):
    """Returns the records that are readable now, ordered by partition and offset; none if the topic is missing."""
    remaining = set(range(site.count_partitions(topic)) if partitions is None else partitions)
    if not remaining:
        return []
    consumer = Consumer(site.client_config(**{
        "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True,
        "isolation.level": isolation, "fetch.wait.max.ms": 10, "fetch.error.backoff.ms": 20,
        "auto.offset.reset": "earliest", "receive.message.max.bytes": 1 << 30}))
    found = []

    def read_more():
        for m in consumer.consume(10000, 0.01):
            if m.error():
                assert m.error().code() == KafkaError._PARTITION_EOF, f"reading {topic}: {m.error()}"
                remaining.discard(m.partition())
            else:
                found.append(Record(m.key(), m.value(), tuple(m.headers() or ()), m.timestamp()[1], m.partition(),
                                    m.offset()))
        return not remaining
    try:
        consumer.assign([TopicPartition(topic, p, site.query_offset(topic, p, EARLIEST) or 0) for p in remaining])
        until(read_more, 60, f"the end of {topic} at {site.name}", 0)
    finally:
        consumer.close()
    return sorted(found, key=lambda record: (record.partition, record.offset))


def order_for_comparison(records):
    return [record.without_position() for record in sorted(records, key=lambda record: record.partition)]


def check_same(expected, actual):
    """Compares everything but offsets and origin headers, in the order of each partition."""
    expected, actual = order_for_comparison(expected), order_for_comparison(actual)
    for index, (wanted, found) in enumerate(zip(expected, actual, strict=False)):
        assert wanted == found, f"record {index}: expected {str(wanted)[:400]}, found {str(found)[:400]}"
    assert len(expected) == len(actual), f"expected {len(expected)} records, found {len(actual)}"


def wait_for_records(site, topic, expected, partitions=None, seconds=30):
    """Waits until the topic has as many committed records as `expected`, and then requires them to be the same.
    Returns the records with their offsets."""
    found = []

    def has_enough():
        if partitions and site.count_partitions(topic) <= max(partitions):
            return False
        found[:] = read(site, topic, partitions)
        return len(found) >= len(expected)
    try:
        until(has_enough, seconds, f"{len(expected)} records in {topic} at {site.name}", 0.1)
    except AssertionError as error:
        raise AssertionError(f"{error}; found {len(found)}") from None
    check_same(expected, found)
    return found


def wait_for_copy(source, topic, target, target_topic, partitions=None, seconds=30):
    """Waits until the target topic equals the committed records of the source topic, and returns its records."""
    expected = read(source, topic, partitions)
    assert expected, f"{topic} at {source.name} is empty"
    return wait_for_records(target, target_topic, expected, partitions, seconds)
