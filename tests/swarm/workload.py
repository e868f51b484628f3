"""The librdkafka clients of a swarm. They write their events (history.py) to standard output.

    workload.py SETTINGS

SETTINGS is a JSON object with `seed`, `topics` (the partition count of each) and `connection` (client properties).
Each line of standard input is a command: the name of a role starts that client, and `stop` ends the writers, each of
which then records the event `stopped`. The end of the input ends the process. Workload.java has the same interface."""
import itertools
import json
import logging
import multiprocessing
import os
import random
import signal
import sys
import threading
import time
import traceback
import zlib
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from multiprocessing.synchronize import Event
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Message, Producer, ShareConsumer, TopicPartition
from history import append_event

MAIN_TOPIC, IDLE_TOPIC, COMPACTED_TOPIC, EXPIRING_TOPIC = "events", "idle", "state", "expiring"
KEYS = 10
CALL_SECONDS, TRANSACTION_SECONDS = 200, 22
RETRIES = {"reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 500, "retry.backoff.ms": 50,
           "retry.backoff.max.ms": 500, "topic.metadata.refresh.interval.ms": 3000, "log_level": 0,
           "socket.connection.setup.timeout.ms": 4000}
IMPATIENT = {"socket.timeout.ms": 5000}
CONSUMER = {**RETRIES, **IMPATIENT, "enable.auto.commit": False, "check.crcs": True, "fetch.wait.max.ms": 200,
            "fetch.min.bytes": 1 << 16, "isolation.level": "read_committed"}
READER = {**CONSUMER, "group.id": "unused", "auto.offset.reset": "error", "enable.partition.eof": True}
record_event = partial(append_event, sys.stdout.fileno())


def make_value(record: str) -> bytes:
    return f"{record} ".encode() * (1 + zlib.crc32(record.encode()) % 20)


def identify(message: Message) -> list[Any]:
    """Returns the offset and the ID. A damaged value gets an ID that was never sent."""
    value = message.value() or b""
    record = value.partition(b" ")[0].decode(errors="replace")
    return [message.offset(), record if value == make_value(record) else f"damaged {record}"]


class Client:
    def __init__(self, name: str, settings: dict[str, Any], stopping: Event) -> None:
        self.name, self.stopping = name, stopping
        self.topics: dict[str, int] = settings["topics"]
        self.connection: dict[str, Any] = {**settings["connection"], "client.id": name}
        self.rng = random.Random(f"{settings['seed']} {name}")

    def list_partitions(self, *topics: str) -> list[tuple[str, int]]:
        return [(topic, index) for topic in topics for index in range(self.topics.get(topic, 0))]

    def list_busy_partitions(self) -> list[tuple[str, int]]:
        """The idle topic is left alone, so that its brokers close its files."""
        return self.list_partitions(*(topic for topic in self.topics if topic != IDLE_TOPIC))

    def note_error(self, error: Any) -> None:
        record_event("error", client=self.name, error=str(error))

    def sort_messages(self, messages: list[Message]) -> dict[tuple[str, int], list[list[Any]]]:
        records = defaultdict(list)
        for message in messages:
            if not message.error():
                records[message.topic(), message.partition()].append(identify(message))
            elif message.error().name() != "_PARTITION_EOF":
                self.note_error(f"{message.topic()}-{message.partition()}: {message.error()}")
        return records


def run_guarded(function: Callable[..., None], client: Client, *arguments: Any) -> None:
    try:
        function(client, *arguments)
    except Exception as e:
        traceback.print_exc()
        record_event("failure", what=f"{client.name} ended: {e!r}")


def run_process(function: Callable[..., None], client: Client, *arguments: Any) -> None:
    process = multiprocessing.Process(target=run_guarded, args=(function, client, *arguments))
    process.start()
    process.join()


class Writer(logging.Handler):
    """An idempotent producer. Its log tells when it begins a new epoch."""

    def __init__(self, client: Client, name: str, properties: dict[str, Any]) -> None:
        super().__init__()
        self.client, self.name, self.sequences, self.epochs = client, name, itertools.count(), 0
        logger = logging.Logger(name)
        logger.addHandler(self)
        codec = client.rng.choice(("none", "none", "lz4", "zstd", "gzip"))
        is_transactional = "transactional.id" in properties  # its log goes to standard error, for diagnosis
        mode = {} if is_transactional else {"message.timeout.ms": 0, "logger": logger}
        self.producer = Producer({**RETRIES, **client.connection, "enable.idempotence": True, "linger.ms": 2,
                                  "compression.type": codec, "debug": "eos", "log_level": 7, **mode, **properties})

    def emit(self, record: logging.LogRecord) -> None:
        text = record.getMessage()
        if "Acquired PID" in text or "bumped epoch to" in text:
            self.epochs += 1
            if self.epochs > 1:
                record_event("epoch", producer=self.name, reason=text)

    def send(self, topic: str, partition: int, txn: str | None = None) -> None:
        sequence, client = next(self.sequences), self.client.name
        record, key = f"{self.name}:{sequence}", f"{client}/{sequence % KEYS}"

        def note_delivery(error: Any, message: Message) -> None:
            if not error:
                record_event("ack", client=client, id=record, offset=message.offset())
            elif not txn and not error.name().startswith("_PURGE"):  # a fatal error precedes a purge
                record_event("failure", what=f"{record} was not delivered to {topic}-{partition}: {error.name()}")
        record_event("send", client=client, id=record, topic=topic, partition=partition, key=key, txn=txn)
        self.producer.produce(topic, make_value(record), key, partition, on_delivery=note_delivery)

    def await_readiness(self, topic: str) -> None:
        with suppress(KafkaException):
            self.producer.list_topics(topic, timeout=2)
        deadline = time.monotonic() + 2
        while not self.epochs and time.monotonic() < deadline:
            self.producer.poll(0.05)

    def flush(self) -> None:
        assert not self.producer.flush(CALL_SECONDS), f"records of {self.name} were never acknowledged"


def write_steadily(client: Client) -> None:
    writer = Writer(client, client.name, {**IMPATIENT, "request.timeout.ms": 4000})
    partitions = client.list_busy_partitions()
    while not client.stopping.wait(0.25):
        if len(writer.producer) < 2000:
            for partition in partitions:
                writer.send(*partition)
        writer.producer.poll(0)
    writer.flush()


def write_briefly(client: Client) -> None:
    """Each producer sends a few small batches without waiting for their acknowledgements, and ends."""
    for number in itertools.count():
        if client.stopping.wait(client.rng.uniform(0, 0.3)):
            return
        writer = Writer(client, f"{client.name}.{number}", {"batch.num.messages": client.rng.choice((1, 2, 5))})
        topic, pause = IDLE_TOPIC if client.rng.random() < 0.2 else MAIN_TOPIC, client.rng.choice((0.01, 0.03, 0.1))
        if client.rng.random() < 0.8:  # otherwise the records are queued until it is ready, and leave in a burst
            writer.await_readiness(topic)
        for _ in range(client.rng.randint(3, 5)):
            for partition in client.list_partitions(topic):
                writer.send(*partition)
            time.sleep(pause)
            writer.producer.poll(0)
        writer.flush()
        del writer.producer  # its logger refers to the writer, so it would stay connected until a collection


def perform_transaction(writer: Writer, group: Consumer, number: int) -> None:
    client, producer, rng = writer.client, writer.producer, writer.client.rng
    txn, commits = f"{client.name}/{number}", rng.random() < 0.6
    producer.begin_transaction()
    for _ in range(rng.randint(1, 4)):
        writer.send(*rng.choice(client.list_partitions(MAIN_TOPIC, COMPACTED_TOPIC)), txn)
        writer.send(*rng.choice(client.list_partitions(MAIN_TOPIC)), txn)
        time.sleep(rng.uniform(0, 0.1))
    producer.send_offsets_to_transaction([TopicPartition(MAIN_TOPIC, 0, number)], group.consumer_group_metadata(),
                                         CALL_SECONDS)
    writer.flush()
    time.sleep(rng.choice((0, 0.5, 1, 2, 3)))
    if commits:
        record_event("commit", client=client.name, txn=txn, number=number)
    (producer.commit_transaction if commits else producer.abort_transaction)(CALL_SECONDS)
    record_event("committed" if commits else "aborted", client=client.name, txn=txn)


def run_transactional_producer(client: Client, generation: int, finished: Event) -> None:
    """SIGALRM ends the process if a call hangs."""
    client.rng.seed(f"{client.rng.random()} {generation}")
    writer = Writer(client, f"{client.name}.{generation}", {
        "transactional.id": client.name, "transaction.timeout.ms": 300_000, "socket.timeout.ms": 120_000,
        "request.timeout.ms": 100_000})
    group = Consumer({**CONSUMER, **client.connection, "group.id": client.name})
    try:
        signal.alarm(TRANSACTION_SECONDS)
        writer.producer.init_transactions(CALL_SECONDS)
        for number in itertools.count(generation * 100_000 + 1):
            signal.alarm(TRANSACTION_SECONDS)
            if client.stopping.is_set():
                break
            perform_transaction(writer, group, number)
            if client.rng.random() < 0.5:
                read_offset(client, group, 1)
        if read_offset(client, group, CALL_SECONDS):
            finished.set()
    except KafkaException as e:
        # A late request of a predecessor can fence this producer.
        if e.args[0].fatal() and not (generation and e.args[0].name() == "_FENCED"):
            raise
        client.note_error(e)
    os._exit(0)


def write_transactions(client: Client) -> None:
    """After any error, a new producer takes over with a new epoch. librdkafka is not safe in the old one: a request
    that it has abandoned can arrive during the next transaction (KAFKA-17754), it uses the sequences of batches in
    flight again, and it can wait forever for a broker that has left the metadata."""
    finished = multiprocessing.Event()
    for generation in itertools.count():
        run_process(run_transactional_producer, client, generation, finished)
        if finished.is_set():
            return
        time.sleep(0.5)


def read_offset(client: Client, group: Consumer, seconds: float) -> bool:
    try:
        [found] = group.committed([TopicPartition(MAIN_TOPIC, 0)], seconds)
        if found.error:
            raise KafkaException(found.error)
    except KafkaException as e:
        client.note_error(e)
        return False
    record_event("offset", client=client.name, number=max(found.offset, -1))
    return True


@dataclass
class Pass:
    start: int | None  # the position
    left: float  # records
    since: float  # the last progress
    noted: float  # the last event


class Prober:
    """Reads every partition in passes, and records those that do not answer. A pass begins at the last record that
    was read, or with `rereads` at a random earlier one."""

    def __init__(self, client: Client, rereads: bool) -> None:
        self.client, self.rereads = client, rereads
        self.highest = dict.fromkeys(client.list_busy_partitions(), 0)
        self.due = dict.fromkeys(self.highest, 0.0)
        self.passes: dict[tuple[str, int], Pass] = {}
        self.connect()

    def connect(self) -> None:
        self.consumer, self.connected = Consumer({**READER, **self.client.connection}), time.monotonic()
        for key in self.passes:
            self.assign(key)

    def assign(self, key: tuple[str, int]) -> None:
        self.consumer.incremental_assign([TopicPartition(*key, self.passes[key].start or OFFSET_BEGINNING)])

    def begin_passes(self, now: float) -> None:
        for key, highest in self.highest.items():
            if key not in self.passes and now >= self.due[key]:
                start = self.client.rng.randint(0, highest) if self.rereads else highest
                self.passes[key] = Pass(None if key[0] == EXPIRING_TOPIC and not start else start,
                                        100 if self.rereads else float("inf"), now, now)
                self.assign(key)

    def note_silence(self, now: float) -> None:
        for (topic, index), state in self.passes.items():
            if now > state.noted + 2:
                state.noted = record_event("unreadable", topic=topic, partition=index, since=state.since)
        # The cluster is to blame only if a new client cannot read either.
        if any(now > max(state.since, self.connected) + 6 for state in self.passes.values()):
            threading.Thread(target=self.consumer.close).start()  # it can wait for a broker that has gone
            self.connect()

    def read_records(self) -> None:
        messages = self.consumer.consume(500, 0.25)
        for key, records in self.client.sort_messages(messages).items():
            state = self.passes[key]
            state.since = state.noted = record_event("read", client=self.client.name, topic=key[0], partition=key[1],
                                                     start=state.start, records=records)
            state.start, state.left = records[-1][0] + 1, state.left - len(records)
            self.highest[key] = max(self.highest[key], records[-1][0])
        for message in messages:
            key, error = (message.topic(), message.partition()), message.error() and message.error().name()
            if error == "_AUTO_OFFSET_RESET":
                assert key[0] == EXPIRING_TOPIC, f"{key} at offset {self.passes[key].start}: {message.error()}"
                self.highest[key] = 0
            if error in ("_PARTITION_EOF", "_AUTO_OFFSET_RESET"):
                self.passes[key].left = 0
        for key in [key for key, state in self.passes.items() if state.left <= 0]:
            self.consumer.incremental_unassign([TopicPartition(*key)])
            del self.passes[key]
            self.due[key] = time.monotonic() + (3 if self.rereads else 1)


def read_partitions(client: Client, rereads: bool) -> None:
    prober = Prober(client, rereads)
    while True:
        prober.begin_passes(time.monotonic())
        prober.read_records()
        prober.note_silence(time.monotonic())


def join_group(client: Client, protocol: str) -> None:
    """Members come and go, so that partitions move and resume at the committed offsets. Each is a process, because
    librdkafka can hang while it closes."""
    group = client.name.rpartition(".")[0]
    record_event("subscribed", group=group, topic=MAIN_TOPIC)
    while True:
        run_process(run_member, client, group, protocol, client.rng.randint(5, 25))


def run_member(client: Client, group: str, protocol: str, seconds: int) -> None:
    signal.alarm(seconds + 10)
    timers = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500} if protocol == "classic" else {}
    assigned: dict[int, float] = {}
    starts: dict[int, int | None] = {}
    polled: list[Message] = []

    def note_reads() -> dict[int, int]:
        """Returns the new positions."""
        found = client.sort_messages(polled)
        polled.clear()
        for (topic, index), records in found.items():
            record_event("read", client=group, group=group, topic=topic, partition=index, records=records,
                         start=starts[index], assigned=assigned[index])
            starts[index] = records[-1][0] + 1
        return {index: starts[index] for _, index in found}

    def note_assignment(_: Consumer, partitions: list[TopicPartition]) -> None:
        note_reads()
        for partition in partitions:
            assigned[partition.partition], starts[partition.partition] = time.monotonic(), None

    # The log explains a reset of the position.
    consumer = Consumer({**CONSUMER, **client.connection, **timers, "group.id": group, "group.protocol": protocol,
                         "auto.offset.reset": "earliest", "log_level": 7, "debug": "consumer,topic"})
    consumer.subscribe([MAIN_TOPIC], on_assign=note_assignment)
    ends = time.monotonic() + seconds
    while time.monotonic() < ends:
        # A batch from consume() could span a rebalance.
        while (message := consumer.poll(0)) is not None:
            polled.append(message)
        commit_offsets(client, consumer, group, note_reads())
        time.sleep(0.4)
    consumer.close()


def commit_offsets(client: Client, consumer: Consumer, group: str, offsets: dict[int, int]) -> None:
    owned = [TopicPartition(p.topic, p.partition, offsets[p.partition]) for p in consumer.assignment()
             if p.partition in offsets]
    try:
        for result in consumer.commit(offsets=owned, asynchronous=False) if owned else ():
            if not result.error:
                record_event("position", group=group, topic=result.topic, partition=result.partition,
                             offset=result.offset)
    except KafkaException as e:
        client.note_error(e)


def join_share_group(client: Client) -> None:
    group = client.name.rpartition(".")[0]
    consumer = ShareConsumer({**RETRIES, **IMPATIENT, **client.connection, "group.id": group,
                              "share.acknowledgement.mode": "implicit"})
    consumer.subscribe([MAIN_TOPIC])
    record_event("subscribed", group=group, topic=MAIN_TOPIC)
    while True:
        polled = time.monotonic()
        try:
            delivered = client.sort_messages(consumer.poll(0.5))
            for (topic, index), records in delivered.items():
                record_event("delivered", client=group, group=group, topic=topic, partition=index, records=records,
                             polled=polled)
            for result, error in (consumer.commit_sync(10) if delivered else {}).items():
                if not error and (records := delivered.get((result.topic, result.partition))):
                    record_event("accepted", group=group, topic=result.topic, partition=result.partition,
                                 records=records)
        except KafkaException as e:
            client.note_error(e)
        time.sleep(0.4)


# The function and the number of clients of each role.
ROLES: dict[str, tuple[Callable[[Client], None], int]] = {
    "steady": (write_steadily, 1),
    "short-lived": (write_briefly, 3),
    "transactions": (write_transactions, 4),
    "follower": (partial(read_partitions, rereads=False), 1),
    "rereader": (partial(read_partitions, rereads=True), 1),
    "classic-group": (partial(join_group, protocol="classic"), 2),
    "consumer-group": (partial(join_group, protocol="consumer"), 2),
    "share-group": (join_share_group, 2),
}


def run_client(function: Callable[[Client], None], client: Client) -> None:
    run_guarded(function, client)
    record_event("stopped", client=client.name)


def main() -> None:
    """Each client is a process, so that one which hangs with the interpreter's lock does not stop the others."""
    multiprocessing.set_start_method("fork")
    os.setpgid(0, 0)
    settings, stopping = json.loads(sys.argv[1]), multiprocessing.Event()
    for command in map(str.strip, sys.stdin):
        if command == "stop":
            stopping.set()
            continue
        function, count = ROLES[command]
        for number in range(count):
            client = Client(f"{command}.{number}", settings, stopping)
            record_event("started", client=client.name, role=command)
            multiprocessing.Process(target=run_client, args=(function, client)).start()
    os.killpg(os.getpid(), signal.SIGKILL)


if __name__ == "__main__":
    main()
