"""Scales an Express cluster from 3 to 6 brokers and back under a producer, for several amounts of stored data.

KLAMM_BENCH_MIB sets the amounts, such as "1024,10240". The temporary directory needs four times the largest.
KLAMM_BENCH_RATE sets the records per second. They are hardly batched, so 5,000 keep more than one core busy."""
import os
import statistics

from clusters import Writing, load

# isort: split
import records
from express_cluster import MIB, StoreCluster, express_request
from harness import until

PARTITIONS = 48
RECORD_BYTES = 1024
RECORDS_PER_SECOND = int(os.environ.get("KLAMM_BENCH_RATE", "1000"))
TAIL_MIB = 9
INSTANCE_TYPE = "express.m7g.4xlarge"  # the ingress limit of a smaller type would slow down the filling


def measure_resize(c: StoreCluster, writer: Writing, brokers: int) -> tuple[float, float, float]:
    """Returns the seconds, the MiB on the new replicas afterwards, and the producer's longest pause in ms."""
    before = c.list_replicas("data")
    writer.ask("mark")
    seconds = c.resize(brokers)
    after = c.list_replicas("data")
    if len({broker for broker, _ in after}) != brokers or len(after) != 3 * PARTITIONS:
        raise RuntimeError(f"the replicas are not spread over {brokers} brokers: {sorted(after)}")
    return seconds, c.measure_replicas("data", after - before) / MIB, writer.ask("seen")["worst_ms"]


def measure_size(mib: int, rounds: int) -> None:
    results: dict[int, list[tuple[float, float, float]]] = {6: [], 3: []}
    with StoreCluster(express_request("bench", INSTANCE_TYPE)) as c:
        records.create_topic(c.bootstrap, "data", PARTITIONS, replicas=3)
        load("produce", c.bootstrap, "data", mib * MIB // RECORD_BYTES, RECORD_BYTES, ACKS="all",
             SPREAD=str(PARTITIONS))
        until(lambda: c.measure_uploads() >= (mib - PARTITIONS * TAIL_MIB) * MIB, 600, "the uploads", 0.5)
        os.sync()  # otherwise the first round would compete with writing back the fill
        with Writing(c.bootstrap, "data", PARTITIONS, RECORDS_PER_SECOND, RECORD_BYTES) as writer:
            for _ in range(rounds):
                for brokers, found in results.items():
                    found.append(measure_resize(c, writer, brokers))
            writer.end()
    for brokers, found in results.items():
        seconds, copied, pauses = zip(*found, strict=True)
        print(f"  {mib:>6} MiB, to {brokers} brokers: first {seconds[0]:.2f} s, p50 {statistics.median(seconds):.2f} s,"
              f" max {max(seconds):.2f} s of {rounds} (target 3 s); at most {max(copied):.0f} MiB copied;"
              f" longest producer pause {max(pauses):.0f} ms", flush=True)


def measure_express_scaling(quick: bool) -> None:
    """An Express cluster from 3 to 6 brokers and back."""
    sizes = os.environ.get("KLAMM_BENCH_MIB", "1024" if quick else "1024,10240")
    print(f"Express scaling: {PARTITIONS} partitions, {RECORDS_PER_SECOND} records of {RECORD_BYTES} bytes per second")
    for mib in sizes.split(","):
        measure_size(int(mib), 2 if quick else 5)
