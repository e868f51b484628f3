"""Samples the metadata of a cluster, and records every partition whose ISR becomes smaller than it was at first.

As a program, `isr_watch.py BOOTSTRAP` answers each line of standard input with the result so far, in JSON. The file
$CLIENT holds more client properties.
"""
import json
import os
import sys
import threading
from pathlib import Path
from typing import Self

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient

INTERVAL_S = 0.05


class IsrWatch:
    def __init__(self, bootstrap: str, properties: dict[str, str] | None = None) -> None:
        self.admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0, **(properties or {})})
        self.first: dict[str, int] = {}
        self.lower: dict[str, list[int]] = {}
        self.assignment: dict[str, list[int]] = {}
        self.brokers: set[int] = set()
        self.samples = 0
        self.stop = threading.Event()
        self.thread = threading.Thread(target=self.sample_until_stopped)

    def sample(self) -> None:
        metadata = self.admin.list_topics(timeout=10)
        assignment = {}
        for topic in metadata.topics.values():
            for partition in topic.partitions.values():
                name = f"{topic.topic}-{partition.id}"
                assignment[name] = partition.replicas
                if len(partition.isrs) < self.first.setdefault(name, len(partition.isrs)) or partition.leader < 0:
                    self.lower[name] = partition.isrs
        self.assignment = assignment
        self.brokers |= set(metadata.brokers)
        self.samples += 1

    def sample_until_stopped(self) -> None:
        while not self.stop.wait(INTERVAL_S):
            try:
                self.sample()
            except KafkaException:  # the broker that was asked has stopped
                continue

    def __enter__(self) -> Self:
        self.sample()
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        self.thread.join()


def main() -> None:
    properties = dict(line.split("=", 1) for line in Path(os.environ["CLIENT"]).read_text().splitlines())
    with IsrWatch(sys.argv[1], properties) as watch:
        for _ in sys.stdin:
            print(json.dumps({"lower": dict(watch.lower), "assignment": watch.assignment, "samples": watch.samples,
                              "brokers": sorted(watch.brokers)}), flush=True)


if __name__ == "__main__":
    main()
