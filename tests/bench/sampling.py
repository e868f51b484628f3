"""Samples a running load once a second until the method accepts a measurement."""
import os
import time

import machine
import method
from drivers import Driver
from method import Measurement, Sample, Timing

FIRST_RECORD_SECONDS = 120


def take_sample(driver: Driver, with_threads: bool = False) -> Sample:
    driver.processes.check_running()
    servers, clients = driver.server_pids, driver.processes.list_pids()
    progress = driver.read_progress()
    with_threads |= driver.workload.rate is None  # reading them would disturb a latency run
    return Sample(
        time=time.monotonic(), produced=progress.produced, consumed=progress.consumed,
        server_cpu=machine.read_cpu_seconds(servers), client_cpu=machine.read_cpu_seconds(clients),
        idle=machine.read_idle_seconds(), steal=machine.read_steal_seconds(),
        other_cpu=machine.read_other_cpu_seconds({os.getpid(), *servers, *clients}),
        server_threads=machine.read_thread_seconds(servers) if with_threads else {},
        client_threads=machine.read_thread_seconds(clients) if with_threads else {},
        latencies_ms=progress.latencies_ms)


def wait_for_first_record(driver: Driver) -> Sample:
    deadline = time.monotonic() + FIRST_RECORD_SECONDS
    while not (sample := take_sample(driver)).produced:
        if sample.time > deadline:
            raise TimeoutError(f"no record was acknowledged within {FIRST_RECORD_SECONDS} s")
        time.sleep(0.2)
    return sample


def sample_load(driver: Driver, timing: Timing) -> tuple[Measurement, list[Sample]]:
    """The driver's load must have been started, and is still running afterwards."""
    samples = [wait_for_first_record(driver)]
    while (measurement := method.conclude_run(samples, timing, driver.workload.rate)) is None:
        time.sleep(max(0.0, samples[-1].time + 1 - time.monotonic()))
        samples.append(take_sample(driver))
    if not measurement.records_per_second:
        raise RuntimeError("no record was acknowledged during the measurement")
    return measurement, samples
