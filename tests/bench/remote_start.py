"""The start time and memory of one broker before and after it has uploaded many small segments to MinIO."""
import math
import signal
import time

from remote_cluster import (
    EARLIEST_LOCAL,
    LATEST,
    LOCAL_RETENTION,
    consume_records,
    describe_store,
    list_offsets,
    object_servers,
    produce_batch,
)

# isort: split
import machine
import method
import records
from batches import make_batch
from confluent_kafka.admin import AdminClient, NewTopic
from exposition import scrape
from harness import until
from messages import Connection
from nodes import BROKER_PORT
from one_node import Server

TOPIC, FIRST_MS = "history", 1_700_000_000_000
EXPORTER_PORT = 11001
LOCAL_SEGMENTS = 4000  # the most that wait for their upload


def upload_segments(server, partitions, count):
    """Adds up to about `count` segments to each partition. Every second batch makes a roll due, which the broker
    performs when the files of the next segment are ready."""
    window = max(2, 2 * LOCAL_SEGMENTS // partitions)
    with Connection(server.host, BROKER_PORT) as connection:
        def wait_for_uploads(offset):
            until(lambda: min(list_offsets(connection, TOPIC, partitions, EARLIEST_LOCAL)) >= offset, 120,
                  f"the records below offset {offset} are only remote", 0.05)
        first = list_offsets(connection, TOPIC, partitions, LATEST)[0]
        for offset in range(first, first + 2 * count):
            wait_for_uploads(offset - window)
            batch = make_batch([bytes(100)], FIRST_MS + 10 * (offset // 2))
            assert not any(produce_batch(connection, TOPIC, range(partitions), batch))
        wait_for_uploads(first + 2 * count)


def count_segments(server):
    time.sleep(1)  # the exporter serves a page for up to a second
    page = scrape(f"{server.host}:{EXPORTER_PORT}")
    return int(page.value("kafka_server_BrokerTopicMetrics_Value", name="RemoteLogMetadataCount"))


def restart_broker(server, partitions, is_clean):
    """Returns the seconds to the first acknowledged record, and to the first record of one and of all partitions, if
    they have any; then the peak of resident memory in MiB."""
    server.stop(signal.SIGTERM if is_clean else signal.SIGKILL)
    batch, began = make_batch([b"probe"]), time.monotonic()
    server.start().wait_listening()
    with Connection(server.host, BROKER_PORT) as connection:
        until(lambda: produce_batch(connection, "probe", [0], batch) == [0], 60, "a record is acknowledged", 0.001)
    figures = {"first acknowledged record, s": time.monotonic() - began}
    for name, count in (("first remote record, s", 1), ("a remote record of every partition, s", partitions)):
        if partitions:
            consume_records(server.host, TOPIC, [1] * count)
            figures[name] = time.monotonic() - began
    peak_kib = machine.read_kib(f"/proc/{server.process.pid}/status", "VmHWM")
    return {**figures, "peak resident memory, MiB": peak_kib / 1024}


def report_restarts(title, server, partitions, pairs):
    for is_clean in (True, False):
        runs = [restart_broker(server, partitions, is_clean) for _ in range(pairs)]
        print(f"{title}, after {'a clean stop' if is_clean else 'kill -9'}: median (range) of {pairs} starts")
        for name in runs[0]:
            median, low, high = method.compute_spread([run[name] for run in runs])
            print(f"  {name:40}{median:8.3f} ({low:.3f}-{high:.3f})", flush=True)


def measure_start(args):
    with object_servers.run_minio() as store, Server("klamm") as server:
        (server.dir / "monitoring").write_text(f"jmx.exporter={server.host}:{EXPORTER_PORT}\n")
        properties = {**describe_store(store), **LOCAL_RETENTION, "remote.log.manager.task.interval.ms": 200,
                      "klamm.monitoring.file": server.dir / "monitoring"}
        with server.config.open("a") as file:
            file.writelines(f"{name}={value}\n" for name, value in properties.items())
        server.up("probe", 1)
        config = {"remote.storage.enable": "true", "segment.ms": "1", "local.retention.ms": "1", "retention.ms": "-1"}
        admin = AdminClient({"bootstrap.servers": server.bootstrap, "log_level": 0})
        admin.create_topics([NewTopic(TOPIC, args.partitions, 1, config=config)])[TOPIC].result()
        records.wait_for_leaders(server.bootstrap, TOPIC, args.partitions, 60)
        report_restarts(f"{args.partitions} empty partitions", server, 0, args.pairs)
        began, objects = time.monotonic(), 0
        while objects < args.segments:
            upload_segments(server, args.partitions, math.ceil((args.segments - objects) / args.partitions))
            objects = count_segments(server)
        uploaded = time.monotonic()
        assert len(store.list_objects()) == objects
        print(f"Uploading took {uploaded - began:.0f} s, and one plain listing {time.monotonic() - uploaded:.1f} s")
        report_restarts(f"{objects} remote segments", server, args.partitions, args.pairs)
