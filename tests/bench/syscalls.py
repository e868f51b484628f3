"""Counts the servers' system calls and heap allocations per produce request. Not for publication.

perf records the system calls with a tracepoint, which barely slows the server and so leaves its batching unchanged.
It needs root. The request counts come from the broker's own metrics.
"""
import argparse
import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

import machine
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


def read_call_names() -> dict[str, str]:
    """The names of this architecture's system calls, by number."""
    macros = subprocess.run(["cpp", "-dM"], input="#include <sys/syscall.h>\n", capture_output=True, text=True,
                            check=True).stdout
    return {number: name for name, number in re.findall(r"#define __NR(?:3264)?_(\w+) (\d+)$", macros, re.MULTILINE)}


@contextlib.contextmanager
def record_calls(pids: Sequence[int], output: Path) -> Iterator[None]:
    """Records exactly while the block runs. `output` is complete afterwards."""
    command = ["perf", "record", "--event", "raw_syscalls:sys_enter", "--pid", ",".join(map(str, pids)),
               "--delay", "-1", "--control", "fd:0,1", "--mmap-pages", "16M", "--no-buildid", "--no-buildid-cache",
               "--no-bpf-event", "--output", str(output)]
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


def count_calls(recording: Path) -> dict[str, int]:
    events = subprocess.run(["perf", "script", "--input", recording, "--fields", "trace", "--show-lost-events"],
                            capture_output=True, text=True, check=True).stdout
    recording.unlink()
    if "PERF_RECORD_LOST" in events:
        raise RuntimeError("perf lost events, so the counts would be too low")
    names = read_call_names()
    return dict(Counter(names.get(number, f"number {number}")
                        for number in re.findall(r"NR (\d+)", events)).most_common())


def read_totals(driver: Driver) -> dict[str, float]:
    pids = driver.server_pids
    return {"records": driver.read_progress().produced,
            "heap allocations": sum(int.from_bytes((driver.directory / str(pid)).read_bytes(), sys.byteorder)
                                    for pid in pids),
            "page faults": machine.read_page_faults(pids)}


def count_per_record(driver: Driver, seconds: int) -> dict[str, float]:
    recording = driver.directory / "perf.data"
    with record_calls(driver.server_pids, recording):
        before = read_totals(driver)
        time.sleep(seconds)
        totals = {name: total - before[name] for name, total in read_totals(driver).items()}
    calls = count_calls(recording)
    counts = {**totals, "all system calls": sum(calls.values()), **{f"`{name}`": n for name, n in calls.items()}}
    return {name: count / totals["records"] for name, count in counts.items()}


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
    counts = {"fetch requests": requests["Fetch"] / requests["records"], **counts}
    return counts, RequestShape(size, records, "observed")


def describe_preload(directory: Path) -> dict[str, str]:
    return {"LD_PRELOAD": str(BUILD / "count_allocations.so"), "KLAMM_ALLOCATIONS_DIR": str(directory)}


def format_counts(columns: dict[str, tuple[dict[str, float], RequestShape]]) -> str:
    """Omits the rows that would show only zeros."""
    rows = []
    for name in dict.fromkeys(name for counts, _ in columns.values() for name in counts):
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
