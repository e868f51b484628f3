"""The published workloads and their timing."""
from dataclasses import dataclass
from enum import Enum, auto

from method import WARM_UP_WINDOWS, Timing

APACHE_FIRST_WARM_UP_SECONDS = 60  # of load on a new JVM, before its first measurement
# The Java clients compile their code at first, and share the cores with Apache Kafka's compiler.
JAVA_WARM_UP_SECONDS = {"klamm": 10, "apache": 20}
APACHE_LATENCY_WARM_UP_SECONDS = 20  # single-record requests take paths that the JVM has not compiled yet
EXTRA_WARM_UP_SECONDS = 25  # beyond the minimum, before a run is marked
WINDOW_SECONDS = 2
MEASURE_SECONDS = 15
IDLE_SETTLE_SECONDS, IDLE_SECONDS = 5, 30
QUICK_TIMING = Timing(min_warm_up=3, max_warm_up=3, window=1, measure=2)
LIMIT_TIMING = Timing(min_warm_up=3, max_warm_up=9, window=1, measure=MEASURE_SECONDS)
# Prebuilt requests load a server evenly from the first second, so these runs can be shorter.
PREBUILT_TIMING = Timing(min_warm_up=4, max_warm_up=8, window=1, measure=6)
PREBUILT_APACHE_WARM_UP_SECONDS = 10
PREBUILT_CONNECTIONS, PREBUILT_BATCHES_PER_REQUEST, PREBUILT_IN_FLIGHT = 4, 4, 5


class Kind(Enum):
    JAVA = auto()  # ProducerPerformance and ConsumerPerformance at a fixed rate
    FULL_SPEED = auto()  # librdkafka producers
    LATENCY = auto()  # a librdkafka producer and consumer at a fixed rate, one record per request
    PREBUILT = auto()  # feed.c at full speed


@dataclass(frozen=True)
class Workload:
    name: str
    title: str
    kind: Kind
    nodes: int = 1
    rate: int | None = None  # records per second; None: full speed
    record_bytes: int = 1024  # the Java producer sends whole lines of the payload file, which have about this size
    partitions: int = 12
    producers: int = 1
    tls: bool = False
    client_compression: str | None = None
    topic_compression: str | None = None
    no_limit_reason: str | None = None
    batch_bytes: int | None = None  # of prebuilt batches, before compression
    internal_tls: bool = False  # between the nodes
    server_cores: int | None = None  # confines each server; such a workload also runs on one core


WORKLOADS = (
    Workload("java-plaintext", "Java clients, 20,000 records/s", Kind.JAVA, rate=20_000),
    Workload("java-zstd", "Java clients, 10,000 records/s, zstd", Kind.JAVA, rate=10_000, client_compression="zstd"),
    Workload("java-tls", "Java clients, 20,000 records/s, TLS", Kind.JAVA, rate=20_000, tls=True),
    Workload("throughput-1kib", "librdkafka at full speed, 1 KiB records", Kind.FULL_SPEED),
    Workload("throughput-100b", "librdkafka at full speed, 100 B records", Kind.FULL_SPEED, record_bytes=100),
    Workload("latency", "End to end, 1,000 records/s of 200 B", Kind.LATENCY, rate=1000, record_bytes=200,
             partitions=1),
    Workload("broker-gzip", "Two producers at full speed, the broker compresses with gzip", Kind.FULL_SPEED,
             producers=2, topic_compression="gzip",
             no_limit_reason="compression dominates the cost, and the limit program only makes system calls"),
    Workload("replicated-java", "Three nodes, Java clients, 5,000 records/s", Kind.JAVA, nodes=3, rate=5000),
    Workload("replicated-throughput", "Three nodes, librdkafka at full speed, 1 KiB records", Kind.FULL_SPEED,
             nodes=3),
    Workload("replicated-latency", "Three nodes, end to end, 1,000 records/s of 200 B", Kind.LATENCY, nodes=3,
             rate=1000, record_bytes=200, partitions=1),
)
CORES_WORKLOADS = (
    Workload("cores-plaintext", "Prebuilt 128 KiB batches", Kind.PREBUILT, batch_bytes=128 << 10),
    Workload("cores-tls", "Prebuilt 128 KiB batches, TLS", Kind.PREBUILT, batch_bytes=128 << 10, tls=True),
    Workload("cores-zstd", "Prebuilt 128 KiB batches, zstd, two cores", Kind.PREBUILT, batch_bytes=128 << 10,
             client_compression="zstd", server_cores=2,
             no_limit_reason="decompression dominates the cost, and the limit program only makes system calls"),
    Workload("cores-replicated", "Three nodes, prebuilt 16 KiB batches, TLS on all data connections", Kind.PREBUILT,
             nodes=3, batch_bytes=16 << 10, tls=True, internal_tls=True),
)
ALL_WORKLOADS = (*WORKLOADS, *CORES_WORKLOADS)


def choose_timing(workload: Workload, engine: str, loaded_seconds: float, quick: bool) -> Timing:
    """`loaded_seconds` is how long the running servers have been under load already."""
    if quick:
        return QUICK_TIMING
    if workload.kind is Kind.PREBUILT and engine == "apache":
        minimum = max(PREBUILT_APACHE_WARM_UP_SECONDS, APACHE_FIRST_WARM_UP_SECONDS - int(loaded_seconds))
        return Timing(minimum, minimum + PREBUILT_APACHE_WARM_UP_SECONDS, WINDOW_SECONDS, PREBUILT_TIMING.measure)
    if workload.kind is Kind.PREBUILT:
        return PREBUILT_TIMING
    if engine == "limit":
        return LIMIT_TIMING
    minimum = WARM_UP_WINDOWS * WINDOW_SECONDS
    if workload.kind is Kind.JAVA:
        minimum = JAVA_WARM_UP_SECONDS["apache" if engine == "apache" else "klamm"]
    if workload.kind is Kind.LATENCY and engine == "apache":
        minimum = APACHE_LATENCY_WARM_UP_SECONDS
    if engine == "apache":
        minimum = max(minimum, APACHE_FIRST_WARM_UP_SECONDS - int(loaded_seconds))
    return Timing(minimum, minimum + EXTRA_WARM_UP_SECONDS, WINDOW_SECONDS, MEASURE_SECONDS)
