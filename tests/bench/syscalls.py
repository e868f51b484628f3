"""Counts the servers' system calls and heap allocations per produce request. Not for publication.

perf counts the system calls with tracepoints, which barely slows the server and so leaves its batching unchanged.
It needs root. The request counts come from the broker's own metrics.
"""
import argparse
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

import probe
import report
from clusters import until
from drivers import Driver
from engines import ENGINES, describe_launch
from exposition import answers, scrape
from one_node import BUILD
from request_shape import RECORD_OVERHEAD_BYTES, REQUEST_OVERHEAD_BYTES, RequestShape, derive_request_shape
from servers import Servers
from workloads import Workload

DEFAULT_WORKLOADS = ("java-plaintext", "java-tls", "throughput-1kib", "throughput-100b")
EXPORTER_PORT = 11001
METRICS_REFRESH_SECONDS = 1.1  # a broker repeats its page for one second
# Each tracepoint takes tens of milliseconds to release, so the rarer calls are only counted as "other".
CALLS = ("read", "readv", "recvfrom", "recvmsg", "write", "writev", "sendto", "sendmsg", "sendfile64", "pread64",
         "pwrite64", "pwritev", "epoll_wait", "epoll_pwait", "epoll_pwait2", "epoll_ctl", "timerfd_settime", "futex",
         "ioctl", "setsockopt", "mmap", "munmap", "madvise", "brk")
ALL_CALLS, PAGE_FAULTS = "raw_syscalls:sys_enter", "page-faults"


def list_events() -> list[str]:
    """The set of system calls depends on the architecture."""
    known = subprocess.run(["perf", "list", "--raw-dump", "tracepoint"], capture_output=True, text=True,
                           check=True).stdout.split()
    if ALL_CALLS not in known:
        sys.exit("perf cannot read the system call tracepoints. Run as root, on a kernel that has them.")
    return [ALL_CALLS, PAGE_FAULTS, *(event for call in CALLS if (event := f"syscalls:sys_enter_{call}") in known)]


@contextlib.contextmanager
def count_events(pids: Sequence[int], output: Path) -> Iterator[None]:
    """Counts exactly while the block runs. `output` is complete afterwards."""
    command = ["perf", "stat", "--field-separator", ",", "--output", str(output), "--delay", "-1",
               "--control", "fd:0,1", "--event", ",".join(list_events()), "--pid", ",".join(map(str, pids))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          bufsize=0) as perf:
        def send_command(text: bytes) -> None:
            assert perf.stdin and perf.stdout and perf.stderr
            perf.stdin.write(text)
            if b"ack" not in perf.stdout.readline():
                raise RuntimeError(f"perf failed: {perf.stderr.read().decode()}")

        try:
            send_command(b"enable\n")
            yield
            send_command(b"disable\n")
        finally:
            perf.send_signal(signal.SIGINT)
            perf.wait()


def read_allocations(pids: Sequence[int], directory: Path) -> int:
    return sum(int.from_bytes((directory / str(pid)).read_bytes(), sys.byteorder) for pid in pids)


def count_per_record(driver: Driver, seconds: int) -> dict[str, float]:
    pids, output = driver.server_pids, driver.directory / "perf.csv"
    with count_events(pids, output):
        records, allocations = driver.read_progress().produced, read_allocations(pids, driver.directory)
        time.sleep(seconds)
        records = driver.read_progress().produced - records
        allocations = read_allocations(pids, driver.directory) - allocations
    rows = (line.split(",") for line in output.read_text().splitlines() if line and not line.startswith("#"))
    counts = {row[2].removeprefix("syscalls:sys_enter_"): int(row[0]) for row in rows}
    total, faults = counts.pop(ALL_CALLS), counts.pop(PAGE_FAULTS)
    counts |= {"other system calls": max(0, total - sum(counts.values())), "all system calls": total,
               "heap allocations": allocations, "page faults": faults}
    return {name: count / records for name, count in counts.items()}


def count_requests(servers: Servers, driver: Driver) -> Counter[str]:
    """The totals of requests by API, and of records under "records"."""
    totals = Counter({"records": int(driver.read_progress().produced)})
    for host in servers.hosts:
        for (family, labels), value in scrape(f"{host}:{EXPORTER_PORT}").samples.items():
            if family == "kafka_network_RequestMetrics_Count" and ("name", "RequestsPerSec") in labels:
                totals[dict(labels)["request"]] += int(value)
    return totals


def measure_broker(workload: Workload, engine: str, directory: Path,
                   args: argparse.Namespace) -> tuple[dict[str, float], RequestShape]:
    """Returns the counts per record, and the mean produce request."""
    servers = Servers(describe_launch(engine, workload, sorted(os.sched_getaffinity(0))), directory, args.baseline)
    servers.environment |= describe_preload(directory)
    servers.exporter_port = EXPORTER_PORT
    with probe.run_servers(servers, workload, directory) as driver:
        until(lambda: all(answers(f"{host}:{EXPORTER_PORT}") for host in servers.hosts), 10, "the exporters listen")
        probe.warm_up_briefly(driver)
        time.sleep(METRICS_REFRESH_SECONDS)
        before = count_requests(servers, driver)
        counts = count_per_record(driver, args.seconds)
        requests = count_requests(servers, driver) - before
    records = requests["records"] / requests["Produce"]
    size = round(records * (workload.record_bytes + RECORD_OVERHEAD_BYTES)) + REQUEST_OVERHEAD_BYTES
    counts["fetch requests"] = requests["Fetch"] / requests["records"]
    return counts, RequestShape(size, records, "observed")


def describe_preload(directory: Path) -> dict[str, str]:
    return {"LD_PRELOAD": str(BUILD / "count_allocations.so"), "KLAMM_ALLOCATIONS_DIR": str(directory)}


def format_counts(columns: dict[str, tuple[dict[str, float], RequestShape]]) -> str:
    """Omits the rows that would show only zeros."""
    rows = [["records", *(f"{shape.records:,.1f}" for _, shape in columns.values())]]
    for name in next(iter(columns.values()))[0]:
        cells = [f"{counts.get(name, 0) * shape.records:.2f}" for counts, shape in columns.values()]
        if any(float(cell) for cell in cells) or name == "heap allocations":
            rows.append([name, *cells])
    return report.format_table(["per produce request", *(ENGINES[engine] for engine in columns)], rows)


def print_counts(workloads: Sequence[Workload], args: argparse.Namespace) -> None:
    if not shutil.which("perf"):
        sys.exit("The perf command is missing. Install the package linux-perf.")
    engines = args.only or ["klamm", "limit"]
    with probe.prepare_directory(args.data_dir) as directory:
        for workload in workloads:
            columns = {engine: measure_broker(workload, engine, directory, args)
                       for engine in engines if engine != "limit"}
            if "limit" in engines and not workload.no_limit_reason:
                shape = next((shape for _, shape in columns.values()), derive_request_shape(workload))
                with probe.run_limit(workload, directory, shape, describe_preload(directory)) as driver:
                    probe.warm_up_briefly(driver)
                    columns["limit"] = count_per_record(driver, args.seconds), shape
            table = format_counts(columns) if columns else f"No physical limit: {workload.no_limit_reason}."
            print(f"{workload.title} (`{workload.name}`)\n\n{table}\n", flush=True)
