"""A producer with acks=all, and a watch on what the chart promises while it runs."""
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from waiting import until

PARTITIONS = 6


def find_processes(word):
    """Returns the PIDs whose command lines contain the word. The sandbox sees the processes of all pods."""
    pids = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        with suppress(OSError):
            if word.encode() in path.read_bytes():
                pids.append(int(path.parent.name))
    return pids


class Load:
    """With is_safe, no delivery may fail, and two brokers, controllers and in-sync replicas must remain."""

    def __init__(self, settings, topic, is_safe=True):
        self.settings, self.topic, self.is_safe = settings, topic, is_safe
        self.acknowledged, self.failures, self.slowest = {}, [], 0
        self.fewest = {}
        self.stopped = threading.Event()
        self.admin = AdminClient(settings)
        self.admin.create_topics([NewTopic(topic, PARTITIONS, 3, config={"min.insync.replicas": "2"})])[topic].result()

    def __enter__(self):
        pool = ThreadPoolExecutor(3)
        self.tasks = [pool.submit(task) for task in (self.produce_records, self.watch_processes, self.watch_replicas)]
        return self

    def __exit__(self, kind, *_):
        try:
            if not kind:
                self.wait_for_progress()
        finally:
            self.stopped.set()
        for task in self.tasks:
            task.result()
        if not kind:
            self.verify()

    def __str__(self):
        return (f"{len(self.acknowledged)} records, {len(self.failures)} failed, slowest {self.slowest:.1f} s, "
                f"fewest {self.fewest}")

    def wait_for_progress(self):
        count = len(self.acknowledged)
        until(lambda: len(self.acknowledged) > count + 100, 120, "records are acknowledged")

    def note_delivery(self, error, message):
        if error:
            self.failures.append(error)
        else:
            self.acknowledged[message.value()] = (message.partition(), message.offset())
            self.slowest = max(self.slowest, message.latency())

    def produce_records(self):
        # A quarter of the Java client's default timeout.
        producer = Producer(self.settings | {"enable.idempotence": True, "acks": "all", "delivery.timeout.ms": 30000})
        number = 0
        while not self.stopped.wait(0.03):
            for partition in range(PARTITIONS):
                number += 1
                producer.produce(self.topic, b"%0200d" % number, partition=partition, on_delivery=self.note_delivery)
            producer.poll(0)
        assert producer.flush(90) == 0

    def note_count(self, name, count):
        self.fewest[name] = min(self.fewest.get(name, count), count)

    def watch_processes(self):
        while not self.stopped.wait(0.25):
            self.note_count("brokers", len(find_processes("/broker-")))
            self.note_count("controllers", len(find_processes("/controller-")))

    def watch_replicas(self):
        while not self.stopped.wait(0.25):
            with suppress(KafkaException):
                for partition in self.admin.list_topics(self.topic, 2).topics[self.topic].partitions.values():
                    self.note_count("in sync", len(partition.isrs))

    def verify(self):
        """Every acknowledged record is at its offset, once."""
        consumer = Consumer(self.settings | {"group.id": "verify", "enable.auto.commit": False,
                                             "enable.partition.eof": True})
        consumer.assign([TopicPartition(self.topic, partition, 0) for partition in range(PARTITIONS)])
        stored, ended, deadline = {}, set(), time.monotonic() + 120
        while len(ended) < PARTITIONS:
            assert time.monotonic() < deadline, f"only the partitions {ended} were read"
            for message in consumer.consume(10000, 1):
                if not message.error():
                    assert message.value() not in stored, f"{message.value()} is repeated"
                    stored[message.value()] = (message.partition(), message.offset())
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    ended.add(message.partition())
        consumer.close()
        assert self.acknowledged.items() <= stored.items(), f"acknowledged records are lost: {self}"
        if self.is_safe:
            assert not self.failures and len(self.fewest) == 3 and min(self.fewest.values()) >= 2, str(self)
