"""A consumer of remote records against a plain parallel download of the same objects, and produce latency meanwhile.

The download uses the defaults of the AWS CLI, ten connections and ranges of about 8 MiB, and discards the bytes. Both
clients only receive into one buffer, and no proxy is involved: delay_requests.c delays the broker's requests."""
import multiprocessing
import os
import socket
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from queue import Empty, SimpleQueue

from remote_cluster import BATCH_RECORDS, MIB, RemoteCluster, consume_records, describe_store, object_servers

# isort: split
import machine
import method
import scrub
from clusters import load
from confluent_kafka import Producer

TOPIC = "history"
CONNECTIONS, RANGE_BYTES = 10, 8 * MIB
DELAYS_MS, WRITE_MIB_PER_SECOND, PACED_MIB_PER_SECOND = (0, 30), 128, 100
CACHE_MIB, EXPRESS_OBJECT_BYTES = 256, 8 * MIB


def download_ranges(server, ranges, delay_ms):
    buffer, total = bytearray(MIB), 0
    with socket.create_connection((object_servers.HOST, server.port)) as connection:
        while True:
            try:
                key, start, end = ranges.get_nowait()
            except Empty:
                return total
            path = f"/{server.bucket}/{key}"
            headers = {**object_servers.sign_request(server, "GET", path, "", b""), "range": f"bytes={start}-{end - 1}"}
            time.sleep(delay_ms / 1000)
            lines = [f"GET {path} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items()), "", ""]
            connection.sendall("\r\n".join(lines).encode())
            head, separator, body = connection.recv(4096, socket.MSG_WAITALL).partition(b"\r\n\r\n")
            assert separator and head.startswith(b"HTTP/1.1 206 "), head
            left = end - start - len(body)
            while left:
                received = connection.recv_into(buffer, min(left, MIB), socket.MSG_WAITALL)
                assert received, "MinIO closed the connection"
                left -= received
            total += end - start


def download_objects(server, sizes, delay_ms):
    ranges = SimpleQueue()
    for key, size in sizes.items():
        count = max(1, round(size / RANGE_BYTES))
        for i in range(count):
            ranges.put((key, size * i // count, size * (i + 1) // count))
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        return sum(pool.map(lambda _: download_ranges(server, ranges, delay_ms), range(CONNECTIONS)))


def read_client_seconds():
    return sum(os.times()[:4])


def time_reader(read, expected_bytes, pids):
    """Returns MiB/s, the machine's utilisation, and the CPU seconds per GB of the client and of each process."""
    def read_clocks():
        return [time.monotonic(), machine.read_idle_seconds(), read_client_seconds(),
                *(machine.read_cpu_seconds([pid]) for pid in pids)]
    before = read_clocks()
    assert read() == expected_bytes
    seconds, idle, *cpu = (b - a for a, b in zip(before, read_clocks(), strict=True))
    return [expected_bytes / MIB / seconds, method.compute_utilisation(idle, seconds),
            *(used * 1e9 / expected_bytes for used in cpu)]


def compare_readers(readers, pids, pairs):
    """The first reader is the baseline. Each has a warm-up run, and the order is reversed in every other round."""
    runs = {name: [] for name in readers}
    for number in range(pairs + 1):
        for name in list(readers)[::-1 if number % 2 else 1]:
            result = time_reader(*readers[name], pids)
            runs[name] += [result] if number else []
    baseline = [run[0] for run in next(iter(runs.values()))]
    print(f"  {'':22}{'MiB/s':>6}  {'ratio (range)':20}{'busy':>5}   CPU s/GB of client, broker, MinIO")
    for name, results in runs.items():
        rate, busy, *cpu = map(statistics.median, zip(*results, strict=True))
        ratio, low, high = method.compute_ratio([(r[0], b) for r, b in zip(results, baseline, strict=True)])
        print(f"  {name:22}{rate:6.0f}  {f'{ratio:.2f} ({low:.2f}-{high:.2f})':20}{busy:5.0%}   "
              + "  ".join(f"{seconds:.2f}" for seconds in cpu), flush=True)


def repeat_reader(read, started):
    started.set()
    while True:
        read()


def measure_window(producer, read):
    """The reader runs in another process, so that it does not share the producer's interpreter."""
    if not read:
        return scrub.measure_window(producer)
    context = multiprocessing.get_context("fork")
    started = context.Event()
    process = context.Process(target=repeat_reader, args=(read, started), daemon=True)
    process.start()
    try:
        assert started.wait(60)
        latencies = scrub.measure_window(producer)
        assert process.is_alive(), "the reader has failed"
        return latencies
    finally:
        process.kill()
        process.join()


def compare_latencies(cluster, readers, pairs):
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "linger.ms": 0, "socket.nagle.disable": True})
    scrub.measure_window(producer)
    p99 = {name: [] for name in readers}
    for number in range(pairs):
        for name in list(readers)[::-1 if number % 2 else 1]:
            p99[name].append(statistics.quantiles(measure_window(producer, readers[name]), n=100)[98])
    print(f"Produce p99 in ms on the same broker, {scrub.RECORDS_PER_SECOND} records/s with acks=all: "
          "median (range) of the windows, and its rise")
    for name, values in p99.items():
        median, low, high = method.compute_spread(values)
        print(f"  {name:44}{median:6.2f} ({low:.2f}-{high:.2f})  {median - statistics.median(p99['no reader']):+.2f}")


def make_idle(pid):
    """Its threads then run only while a core has nothing else to do, which resembles another machine."""
    for thread in os.listdir(f"/proc/{pid}/task"):
        os.sched_setscheduler(int(thread), os.SCHED_IDLE, os.sched_param(0))


def read_idly(read):
    make_idle(os.getpid())
    return read()


def consume_with_librdkafka(cluster, ends, size):
    load("consume", cluster.bootstrap(), TOPIC, sum(ends))
    return size


def check_delay(cluster, delay_ms):
    """Reads the first batch, which the cache cannot hold after a full pass."""
    began = time.monotonic()
    consume_records(cluster.host, TOPIC, [BATCH_RECORDS])
    assert time.monotonic() - began >= delay_ms / 1000, "the broker's requests are not delayed"


@contextmanager
def store_records(args):
    """Yields MinIO, the cluster, the bytes of the records, their end offsets, and the sizes of their objects."""
    assert args.mib >= 1.5 * CACHE_MIB, "the records must not fit in the broker's cache"
    properties = {"remote.log.manager.task.interval.ms": 50, "klamm.remote.cache.bytes": CACHE_MIB * MIB}
    with object_servers.run_minio() as server, \
            RemoteCluster({**describe_store(server), **properties}, args.express) as cluster:
        topic_id = cluster.create_tiered_topic(TOPIC, args.partitions, {})
        cluster.create_tiered_topic("written", 1, {})
        size = cluster.write_records(TOPIC, args.partitions, args.mib, WRITE_MIB_PER_SECOND,
                                     EXPRESS_OBJECT_BYTES if args.express else None)
        ends = cluster.evict_records(TOPIC, args.partitions)
        sizes = {key: n for key, n in server.list_objects().items() if topic_id in key and key.endswith(".segment")}
        print(f"{size / MIB:.0f} MiB in {args.partitions} partition(s) and {len(sizes)} objects, "
              f"with a median size of {statistics.median(sizes.values()) / MIB:.1f} MiB", flush=True)
        yield server, cluster, size, ends, sizes


def measure_read_cpu(args):
    """Unlike the rates, this figure hardly depends on other load, so a short run is enough."""
    with store_records(args) as (_, cluster, size, ends, _):
        readers = {"minimal consumer": partial(consume_records, cluster.host, TOPIC, ends),
                   "librdkafka consumer": partial(consume_with_librdkafka, cluster, ends, size)}
        print(f"CPU s/GB of the broker: median (range) of {args.pairs} runs after a warm-up")
        for name, read in readers.items():
            runs = [time_reader(read, size, [cluster.brokers[0].process.pid])[-1] for _ in range(args.pairs + 1)]
            median, low, high = method.compute_spread(runs[1:])
            print(f"  {name:22}{median:.2f} ({low:.2f}-{high:.2f})", flush=True)


def measure_catch_up(args):
    with store_records(args) as (server, cluster, size, ends, sizes):
        consume = partial(consume_records, cluster.host, TOPIC, ends)
        for delay_ms in DELAYS_MS:
            cluster.set_delay(delay_ms)
            check_delay(cluster, delay_ms)
            print(f"With {delay_ms} ms added to each request: medians of {args.pairs} runs", flush=True)
            download = partial(download_objects, server, sizes, delay_ms)
            compare_readers({"parallel download": (download, sum(sizes.values())), "minimal consumer": (consume, size),
                             "librdkafka consumer": (partial(consume_with_librdkafka, cluster, ends, size), size)},
                            [cluster.brokers[0].process.pid, server.pid], args.pairs)
        compare_latencies(cluster, {
            "no reader": None,
            f"consumer at {PACED_MIB_PER_SECOND} MiB/s": partial(consume, PACED_MIB_PER_SECOND),
            "consumer at full speed": consume,
            "download at full speed, without the broker": download}, args.pairs)
        make_idle(server.pid)
        print("With MinIO and the consumer at idle priority:")
        compare_latencies(cluster, {
            "no reader": None,
            f"consumer at {PACED_MIB_PER_SECOND} MiB/s": partial(read_idly, partial(consume, PACED_MIB_PER_SECOND)),
            "consumer at full speed": partial(read_idly, consume)}, args.pairs)
