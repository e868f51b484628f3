"""Short single runs for tuning. They are not held to the method and are not for publication."""
import argparse
import contextlib
import os
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import method
from clusters import until
from drivers import Driver, LimitDriver, create_driver
from engines import describe_launch
from method import Role, Sample, Timing
from payload import write_payload
from request_shape import RequestShape, derive_request_shape
from sampling import take_sample, wait_for_first_record
from secure import certificate
from servers import Servers
from workloads import JAVA_WARM_UP_SECONDS, Kind, Workload

WARM_UP_SECONDS = 4  # until retention frees as many pages as are written
CATCH_UP_SECONDS = 60


@contextlib.contextmanager
def prepare_directory(parent: Path) -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="klamm-bench-", dir=parent) as name:
        write_payload(Path(name) / "payload")
        certificate(Path(name), ["127.0.0.1"])
        yield Path(name)


@contextlib.contextmanager
def run_servers(servers: Servers, workload: Workload, directory: Path) -> Iterator[Driver]:
    """Starts the servers and the load, and stops both at the end."""
    with contextlib.ExitStack() as stack:
        stack.callback(servers.stop_nodes)
        servers.start_nodes()
        stack.callback(servers.processes.check_running)  # a server's exit explains a client's failure
        servers.create_topic(workload)
        driver = create_driver(workload, directory, servers)
        stack.callback(driver.processes.kill_all)
        driver.start_load()
        yield driver


@contextlib.contextmanager
def run_limit(workload: Workload, directory: Path, shape: RequestShape,
              environment: dict[str, str] | None = None) -> Iterator[Driver]:
    driver = LimitDriver(workload, directory, shape, environment)
    try:
        driver.start_load()
        yield driver
    finally:
        driver.processes.kill_all()


def has_caught_up(driver: Driver) -> bool:
    sample = take_sample(driver)
    return sample.produced - (sample.consumed or 0) <= method.LAG_LIMIT_SECONDS * (driver.workload.rate or 0)


def warm_up_briefly(driver: Driver) -> None:
    wait_for_first_record(driver)
    has_java_clients = driver.workload.kind is Kind.JAVA and not isinstance(driver, LimitDriver)
    time.sleep(JAVA_WARM_UP_SECONDS["klamm"] if has_java_clients else WARM_UP_SECONDS)
    if has_java_clients:
        until(lambda: has_caught_up(driver), CATCH_UP_SECONDS, "the Java consumer has caught up", 0.5)


def print_figures(workload: Workload, samples: Sequence[Sample]) -> None:
    m = method.evaluate_samples(samples, Timing(0, 0, 1, len(samples) - 1), workload.rate)
    gb_per_second = m.records_per_second * workload.record_bytes / 1e9
    if not gb_per_second:
        raise RuntimeError("no record was acknowledged during the measurement")

    def print_row(label: str, cores: float, has_share: bool = True) -> None:
        share = f"{cores / m.server_cores:7.1%}" if has_share else ""
        print(f"  {label:<28}{cores:7.3f} cores {cores / gb_per_second:7.3f} s/GB{share}")

    latency = "" if m.p50_ms is None else f", p50 {m.p50_ms:.3f} ms, p99 {m.p99_ms:.3f} ms"
    print(f"  {gb_per_second * 1000:,.1f} MB/s{latency}; machine {m.utilisation:.0%} busy, "
          f"other processes {m.other_cores:.2f} cores, {m.steal:.1%} steal")
    print_row("clients", m.client_cores, has_share=False)
    print_row("servers", m.server_cores)
    threads = method.compute_thread_cores(samples)
    for role in Role:
        print_row(f"  {role}", m.role_cores[role])
        members = [(thread, cores) for thread, cores in threads.items() if method.classify_thread(thread) is role]
        for thread, cores in members:
            if len(members) > 1 and cores >= 0.001:
                print_row(f"    {thread.name} {thread.tid}", cores)


def run_probes(workloads: Sequence[Workload], args: argparse.Namespace) -> None:
    cpus = sorted(os.sched_getaffinity(0))
    with prepare_directory(args.data_dir) as directory:
        for workload, engine in ((w, e) for w in workloads for e in args.only or ["klamm"]):
            if engine == "limit" and workload.no_limit_reason:
                print(f"{workload.name} has no physical limit: {workload.no_limit_reason}")
                continue
            with (run_limit(workload, directory, derive_request_shape(workload)) if engine == "limit" else
                  run_servers(Servers(describe_launch(engine, workload, cpus), directory, args.baseline),
                              workload, directory)) as driver:
                warm_up_briefly(driver)
                print(f"{workload.name}, {engine}: measuring for {args.seconds} s, "
                      f"PID {','.join(map(str, driver.server_pids))}", flush=True)
                samples = [take_sample(driver, with_threads=True)]
                for _ in range(args.seconds):
                    time.sleep(1)
                    samples.append(take_sample(driver, with_threads=True))
            print_figures(workload, samples)
