"""Clients that run beside checker.py in the campaign on tiered topics. Each is a thread that collects its findings."""
import random
import struct
import threading
import time
import traceback
from collections import Counter

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from group import PASSING

CONNECTION = {"reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 500, "socket.timeout.ms": 5000,
              "topic.metadata.refresh.interval.ms": 5000, "log_level": 0}
PRODUCER = {**CONNECTION, "enable.idempotence": True, "retry.backoff.ms": 20, "request.timeout.ms": 4000}
FINISH_SECONDS = 120
NUMBER = struct.Struct(">q")


def create_consumer(bootstrap, group="unused"):
    return Consumer({**CONNECTION, "bootstrap.servers": bootstrap, "group.id": group, "check.crcs": True,
                     "enable.auto.commit": False, "auto.offset.reset": "error", "enable.partition.eof": True,
                     "fetch.wait.max.ms": 100, "isolation.level": "read_committed"})


def read_log(bootstrap, topic, partition=0):
    """Returns the log start and {offset: value} of the committed records. No fetch may fail."""
    consumer, found = create_consumer(bootstrap), {}
    start, _ = consumer.get_watermark_offsets(TopicPartition(topic, partition), timeout=30)
    consumer.assign([TopicPartition(topic, partition, start)])
    while (message := consumer.poll(FINISH_SECONDS)) is not None and not message.error():
        found[message.offset()] = message.value()
    consumer.close()
    error = "timeout" if message is None else message.error().name()
    assert error == "_PARTITION_EOF", f"{topic}-{partition} was not read to its end: {error}"
    return start, found


class Worker(threading.Thread):
    """A subclass provides run_step(), which is repeated until stop() is called, and check_result()."""

    def __init__(self, bootstrap, topic):
        super().__init__(daemon=True)
        self.bootstrap, self.topic, self.wrong, self.stopping = bootstrap, topic, [], threading.Event()

    def run(self):
        try:
            while not self.stopping.wait(0.05):
                self.run_step()
        except Exception:
            self.wrong.append(traceback.format_exc())

    def stop(self):
        self.stopping.set()
        self.join(FINISH_SECONDS)
        assert not self.is_alive(), f"the client of {self.topic} does not stop"


class HistoryReader(Worker):
    """Reads one partition after another from offset 0. Records may be delayed, but never missing or changed."""

    def __init__(self, bootstrap, topic, partitions):
        super().__init__(bootstrap, topic)
        self.seen = [[] for _ in range(partitions)]
        self.consumer, self.passes, self.records = create_consumer(bootstrap), 0, 0
        self.begin_pass()

    def begin_pass(self):
        self.partition, self.next = self.passes % len(self.seen), 0
        self.consumer.assign([TopicPartition(self.topic, self.partition, 0)])

    def run_step(self):
        for message in self.consumer.consume(500, 0.05):
            where, seen = f"{self.topic}-{self.partition} offset {self.next}", self.seen[self.partition]
            if (error := message.error()) and error.name() == "_PARTITION_EOF":
                self.passes += 1
                self.begin_pass()
                return
            if error:
                assert error.name() in (*PASSING, "UNKNOWN"), f"{where}: {error}"  # UNKNOWN: the store has failed
                continue
            assert message.offset() == self.next, f"{where}: received offset {message.offset()}"
            if self.next == len(seen):
                seen.append(message.value())
            assert seen[self.next] == message.value(), f"{where} has changed"
            self.next += 1
            self.records += 1

    def check_result(self):
        self.consumer.close()
        if self.passes < len(self.seen):
            self.wrong.append(f"the history was read only {self.passes} times")
        return f"{self.records} records in {self.passes} passes from offset 0"


class ExpiringWriter(Worker):
    """Keeps remote retention busy. Everything above the log start must remain, and at least RETENTION_BYTES."""
    RETENTION_BYTES, PADDING = 3 << 20, random.Random(7).randbytes(25_000)

    def __init__(self, bootstrap, topic):
        super().__init__(bootstrap, topic)
        self.producer = Producer({**PRODUCER, "bootstrap.servers": bootstrap, "message.timeout.ms": 0})
        self.sent, self.acknowledged = 0, {}

    def note_delivery(self, error, message):
        if error:
            self.wrong.append(f"{self.topic}: {error}")
        elif message.offset() is not None:
            self.acknowledged[message.offset()] = message.value()[:NUMBER.size]

    def run_step(self):
        if len(self.producer) < 20:
            self.producer.produce(self.topic, NUMBER.pack(self.sent) + self.PADDING, on_delivery=self.note_delivery)
            self.sent += 1
        self.producer.poll(0)

    def stop(self):
        super().stop()
        assert self.producer.flush(FINISH_SECONDS) == 0, f"records of {self.topic} were never acknowledged"

    def check_result(self):
        start, found = read_log(self.bootstrap, self.topic)
        self.wrong += [f"{self.topic} offset {offset} was acknowledged and is not there"
                       for offset, number in self.acknowledged.items()
                       if offset >= start and found.get(offset) != number + self.PADDING]
        size = len(found) * (len(self.PADDING) + 100)  # with an upper bound of each record's overhead
        if not start or size < self.RETENTION_BYTES:
            self.wrong.append(f"{self.topic} begins at {start} and holds {size} bytes")
        return f"{start} records expired, {len(found)} remain"


class TransactionWriter(Worker):
    """Commits and aborts transactions that span several segments. Only the committed ones may be visible."""
    RECORDS = 8

    def __init__(self, bootstrap, topic):
        super().__init__(bootstrap, topic)
        self.producer = Producer({**PRODUCER, "bootstrap.servers": bootstrap, "transactional.id": topic,
                                  "transaction.timeout.ms": 600_000})
        self.producer.init_transactions(FINISH_SECONDS)
        self.outcomes = []

    def end_transaction(self, commits):
        """Follows librdkafka's protocol for errors. Returns whether the transaction was committed."""
        while True:
            try:
                (self.producer.commit_transaction if commits else self.producer.abort_transaction)(FINISH_SECONDS)
                return commits
            except KafkaException as e:
                if e.args[0].txn_requires_abort():
                    commits = False
                elif not e.args[0].retriable():
                    raise

    def run_step(self):
        number = len(self.outcomes)
        self.producer.begin_transaction()
        for _ in range(self.RECORDS):
            self.producer.produce(self.topic, NUMBER.pack(number))
            time.sleep(0.05)
        self.producer.flush(FINISH_SECONDS)
        self.outcomes.append(self.end_transaction(number % 3 != 1))

    def check_result(self):
        expected = Counter({number: self.RECORDS for number, committed in enumerate(self.outcomes) if committed})
        found = Counter(NUMBER.unpack(value)[0] for value in read_log(self.bootstrap, self.topic)[1].values())
        if found != expected or not 0 < len(expected) < len(self.outcomes):
            self.wrong.append(f"{self.topic}: of {len(self.outcomes)} transactions, records are missing from "
                              f"{dict(expected - found)} and should not be visible from {dict(found - expected)}")
        return f"{len(expected)} transactions committed, {len(self.outcomes) - len(expected)} aborted"
