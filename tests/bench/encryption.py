"""The cost of encryption at rest: three brokers on loop volumes, unencrypted (XFS) and encrypted (ext4) in turn.

CPU time is that of the whole machine, clients included, because the kernel encrypts in its own threads. Writes are
timed until they are on the disk, and reads start with nothing in the page cache. Run it with encryption.sh."""
import argparse
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
import records  # noqa: E402
from encrypted_volumes_test import Encrypted, Plain  # noqa: E402

RECORD_BYTES, PARTITIONS, MIB = 1024, 6, 1 << 20


def read_cpu_seconds() -> float:
    user, nice, system, _, _, irq, softirq = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def measure(step: Callable[[], None], mib: int) -> tuple[float, float]:
    """Returns MiB per second and CPU seconds per GiB."""
    began, cpu = time.monotonic(), read_cpu_seconds()
    step()
    return mib / (time.monotonic() - began), (read_cpu_seconds() - cpu) * 1024 / mib


def run_load(*words: object) -> None:
    subprocess.run([os.environ["KLAMM_LOAD"], *map(str, words)], check=True, stdout=subprocess.DEVNULL,
                   env={**os.environ, "ACKS": "all", "SPREAD": str(PARTITIONS)})


def measure_cluster(kind: type[Plain], mib: int) -> list[float]:
    cluster, count = kind(), mib * MIB // RECORD_BYTES

    def produce() -> None:
        run_load("produce", cluster.bootstrap, "cost", count, RECORD_BYTES)
        os.sync()

    with cluster:
        records.create_topic(cluster.bootstrap, "cost", PARTITIONS, replicas=3)
        cluster.wait_in_sync("cost", PARTITIONS)
        os.sync()
        writing = measure(produce, mib)
        for path in cluster.dir.glob("agents/*/processes/*/broker-*/data/cost-*/*.log"):
            with open(path, "rb") as segment:
                os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return [*writing, *measure(lambda: run_load("consume", cluster.bootstrap, "cost", count), mib)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=1024, help="data to write in each run, before replication")
    parser.add_argument("--pairs", type=int, default=3, help="runs of each kind; the median is printed")
    args = parser.parse_args()
    runs: dict[type[Plain], list[list[float]]] = {Plain: [], Encrypted: []}
    for _ in range(args.pairs):
        for kind, results in runs.items():
            results.append(measure_cluster(kind, args.mib))
    print(f"{'':24}{'unencrypted':>12}{'encrypted':>12}{'ratio':>8}")
    for i, name in enumerate(("produce, MiB/s", "produce, CPU s/GiB", "cold read, MiB/s", "cold read, CPU s/GiB")):
        plain, encrypted = (statistics.median(result[i] for result in results) for results in runs.values())
        print(f"{name:24}{plain:12.2f}{encrypted:12.2f}{encrypted / plain:8.2f}")


if __name__ == "__main__":
    main()
