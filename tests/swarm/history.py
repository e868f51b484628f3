"""The history of one seed: a file of JSON lines to which the campaign and all its clients append.

Every event has a `type` and `t`, the machine's monotonic time in seconds. A record's `id` is "PRODUCER:SEQUENCE", and
`records` is a list of [offset, id]. All readers use read_committed.

    topic       topic, partitions, compacted, retention (seconds or null), idle (true if it is rarely written)
    send        client, id, topic, partition, key, txn (null outside a transaction); written before the record is sent
    ack         client, id, offset (null if the client does not know it)
    epoch       producer: librdkafka began a new producer epoch, and sends unacknowledged records again
    commit      client, txn, number: the client is about to commit, with `number` as the offset of its own group
    committed, aborted   client, txn: the outcome that the client was given; without either, it is unknown
    offset      client, number: the offset that a transactional client's group has after its earlier transactions
    read        client, topic, partition, start (the position before the read, or null), records; group members add
                group and assigned (the time at which they got the partition)
    position    group, topic, partition, offset: an acknowledged offset commit
    delivered   client, group, topic, partition, records, polled (a time): from a share group
    accepted    group, topic, partition, records: the broker confirmed their acknowledgement
    subscribed  group, topic: the group must have read the topic by the end
    unreadable  topic, partition, since: a reader has had no answer from then until now
    scan        name, topic, partition, start, records, complete: a whole partition, read after all writers
                have stopped. The first scan is the reference. `copy` is true for a replicator's target.
    health      severity, causes
    healed      step, clients: all faults have ended, so the cluster must serve again, and so must these clients
    whole       all replicas are in sync
    failure     what: a crash, a failed operation, or an error that no client should get

Other types only help to diagnose a failure."""
import json
import os
import threading
import time
from collections import defaultdict
from pathlib import Path
from typing import Any

Event = dict[str, Any]


def append_event(descriptor: int, kind: str, **fields: Any) -> float:
    """Returns the event's time. One write on a file in append mode keeps the lines of several processes apart."""
    now = time.monotonic()
    os.write(descriptor, json.dumps({"type": kind, "t": now, **fields}, separators=(",", ":")).encode() + b"\n")
    return now


class History:
    def __init__(self, path: Path) -> None:
        self.descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
        self._file, self._rest, self._lock = path.open("rb"), b"", threading.Lock()
        self._events: list[Event] = []
        self._by_type: dict[str, list[Event]] = defaultdict(list)

    def add(self, kind: str, **fields: Any) -> float:
        return append_event(self.descriptor, kind, **fields)

    def _load(self) -> None:
        with self._lock:
            *lines, self._rest = (self._rest + self._file.read()).split(b"\n")
            for event in map(json.loads, lines):
                self._events.append(event)
                self._by_type[event["type"]].append(event)

    def read(self, first: int = 0) -> list[Event]:
        """Returns the events from this index on, in the order in which they were written."""
        self._load()
        return self._events[first:]

    def select(self, kind: str) -> list[Event]:
        self._load()
        return list(self._by_type[kind])
