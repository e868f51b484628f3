"""Produce latency with the scrub off and at its default rate, in alternating windows on one broker."""
import json
import os
import statistics
import time

import records
from confluent_kafka import KafkaError, Message, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from harness import until
from one_node import Server

STORED_MIB, RECORD, RECORDS_PER_SECOND = 512, bytes(1024), 2000
WINDOW_SECONDS, WINDOWS = 3, 40


def switch_scrub(server: Server, admin: AdminClient, is_on: bool) -> None:
    """Deleting the setting restores the default rate and begins a pass."""
    operation = AlterConfigOpType.DELETE if is_on else AlterConfigOpType.SET
    entry = ConfigEntry("klamm.scrub.bytes.per.second", None if is_on else "0", incremental_operation=operation)
    resource = ConfigResource("broker", "1", incremental_configs=[entry])
    admin.incremental_alter_configs([resource])[resource].result()
    status = server.dir / "data/replica-status.json"
    until(lambda: status.exists() and json.loads(status.read_text())["scrub"]["running"] == is_on, 30,
          f"the scrub is {'on' if is_on else 'off'}", 0.05)


def measure_window(producer: Producer) -> list[float]:
    latencies = []

    def note_delivery(error: KafkaError | None, message: Message) -> None:
        seconds = message.latency()
        assert error is None and seconds is not None, error
        latencies.append(seconds * 1000)

    began = time.monotonic()
    for i in range(RECORDS_PER_SECOND * WINDOW_SECONDS):
        time.sleep(max(0, began + i / RECORDS_PER_SECOND - time.monotonic()))
        producer.produce("written", RECORD, partition=0, on_delivery=note_delivery)
        producer.poll(0)
    producer.flush()
    return latencies


def measure_scrub(quick: bool) -> None:
    percentiles: dict[bool, list[list[float]]] = {False: [], True: []}
    with Server("klamm") as server:
        with server.config.open("a") as file:
            file.write("klamm.scrub.interval.ms=1000\n")
        server.up("stored", 1)
        records.create_topic(server.bootstrap, "written", 1)
        records.fill(server.bootstrap, "stored", 1, STORED_MIB, 1)
        os.sync()
        admin = AdminClient({"bootstrap.servers": server.bootstrap})
        producer = Producer({"bootstrap.servers": server.bootstrap, "linger.ms": 0, "socket.nagle.disable": True})
        measure_window(producer)
        for window in range(4 if quick else WINDOWS):
            is_on = window % 4 in (1, 2)
            switch_scrub(server, admin, is_on)
            percentiles[is_on].append(statistics.quantiles(measure_window(producer), n=100))
    print(f"Produce latency in ms at {RECORDS_PER_SECOND} records/s: median and range of the windows")
    for percentile in (50, 99):
        off, on = ([window[percentile - 1] for window in percentiles[is_on]] for is_on in (False, True))
        print(f"  p{percentile}  off {statistics.median(off):.3f} ({min(off):.3f}-{max(off):.3f})"
              f"  on {statistics.median(on):.3f} ({min(on):.3f}-{max(on):.3f})"
              f"  {statistics.median(on) / statistics.median(off) - 1:+.1%}", flush=True)
