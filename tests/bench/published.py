"""Runs the published workloads in alternating pairs and saves the results after every run."""
import dataclasses
import json
import os
import sys
import time
import traceback
from collections.abc import Sequence
from pathlib import Path

import idle
import machine
import report
import request_shape
from drivers import Driver, LimitDriver, create_driver
from engines import Launch, order_engines, plan_launches
from payload import write_payload
from results import Results, Run
from sampling import sample_load
from secure import certificate
from servers import Servers
from workloads import Kind, Workload, choose_timing

OBSERVATION_SECONDS = 1


def observe_requests(servers: Servers, workload: Workload) -> request_shape.RequestShape | None:
    """The mean size of the produce requests of the running load."""
    addresses = servers.format_bootstrap(workload.tls).split(",")
    before, records = request_shape.read_producer_totals(addresses), servers.count_records(workload)
    time.sleep(OBSERVATION_SECONDS)
    after = request_shape.read_producer_totals(addresses)
    return request_shape.compute_request_shape(before, after, servers.count_records(workload) - records)


class Benchmark:
    """`directory` receives the data. The results go to `output` with the suffixes .json and .md."""

    def __init__(self, results: Results, directory: Path, output: Path, baseline: Path | None) -> None:
        self.results, self.directory, self.output, self.baseline = results, directory, output, baseline
        self.start_time = time.monotonic()
        write_payload(directory / "payload")
        certificate(directory, ["127.0.0.1"])
        output.parent.mkdir(parents=True, exist_ok=True)

    def save_results(self) -> None:
        self.results.setup["Duration"] = f"{(time.monotonic() - self.start_time) / 60:.1f} minutes"
        self.output.with_suffix(".json").write_text(json.dumps(dataclasses.asdict(self.results)) + "\n")
        self.output.with_suffix(".md").write_text(report.format_report(self.results))

    def record_failure(self, subject: str, error: Exception) -> None:
        traceback.print_exception(error)
        summary = str(error).partition("\n")[0]
        self.results.failures.append(f"{subject}: {type(error).__name__}: {summary}")
        self.save_results()

    def record_run(self, run: Run) -> None:
        m = run.measurement
        print(f"[{(time.monotonic() - self.start_time) / 60:4.1f} min] {run.workload}, {run.engine}, pair {run.pair}: "
              f"{m.records_per_second:,.0f} records/s, {m.server_cores:.3f} cores after {m.warm_up_seconds:.0f} s, "
              f"{m.steal:.1%} steal" + "".join(f", {mark}" for mark in m.marks), file=sys.stderr, flush=True)
        self.results.runs.append(run)
        self.save_results()

    def measure_load(self, driver: Driver, engine: str, pair: int, loaded_seconds: float = 0) -> Run:
        """Leaves the load running."""
        driver.start_load()
        timing = choose_timing(driver.workload, engine, loaded_seconds, self.results.quick)
        measurement, samples = sample_load(driver, timing)
        return Run(driver.workload.name, engine, pair, measurement, machine.read_resident_mib(driver.server_pids), None,
                   [(sample.time - samples[0].time, sample.produced, sample.server_cpu) for sample in samples])

    def run_workload(self, servers: Servers, workload: Workload, pair: int) -> None:
        servers.create_topic(workload)
        driver = create_driver(workload, self.directory, servers)
        try:
            run = self.measure_load(driver, servers.engine, pair, servers.loaded_seconds)
            servers.processes.check_running()
            self.record_run(run)
            if workload.kind is Kind.JAVA and servers.engine == "klamm":
                run.request_shape = observe_requests(servers, workload)
        finally:
            driver.processes.kill_all()
            servers.processes.check_running()  # a server's exit explains a failure better than the client's error
        servers.loaded_seconds += run.measurement.warm_up_seconds + run.measurement.seconds
        servers.delete_topic(workload)

    def run_launch(self, launch: Launch, workloads: Sequence[Workload], pair: int) -> None:
        """One start serves all the workloads of a topology. After a failure, the rest get new servers."""
        pending = list(workloads)
        while pending:
            servers = Servers(launch, self.directory, self.baseline)
            try:
                servers.start_nodes()
                while pending:
                    self.run_workload(servers, pending[0], pair)
                    pending.pop(0)
            except Exception as error:
                self.record_failure(f"{pending.pop(0).name}, {launch.engine}, pair {pair}", error)
            finally:
                servers.stop_nodes()

    def run_limit(self, workload: Workload, pair: int) -> None:
        """Uses the largest requests that klamm received, since those are the cheapest per record."""
        observed = [run.request_shape for run in self.results.select_runs(workload.name, "klamm") if run.request_shape]
        shape = max(observed, key=lambda s: s.records, default=request_shape.derive_request_shape(workload))
        driver = LimitDriver(workload, self.directory, shape)
        try:
            self.record_run(dataclasses.replace(self.measure_load(driver, "limit", pair), request_shape=shape))
        except Exception as error:
            self.record_failure(f"{workload.name}, limit, pair {pair}", error)
        finally:
            driver.processes.kill_all()

    def run_workloads(self, workloads: Sequence[Workload], pairs: int, only: Sequence[str]) -> None:
        cpus = sorted(os.sched_getaffinity(0))
        for key in sorted({(workload.kind is Kind.PREBUILT, workload.nodes) for workload in workloads}):
            group = [workload for workload in workloads if (workload.kind is Kind.PREBUILT, workload.nodes) == key]
            for pair in range(1, pairs + 1):
                for launch, served in plan_launches(group, pair, only, self.baseline is not None, cpus):
                    if launch.engine == "limit":
                        for workload in served:
                            self.run_limit(workload, pair)
                    else:
                        self.run_launch(launch, served, pair)

    def run_idle(self, pairs: int, only: Sequence[str]) -> None:
        engines = [engine for engine in ("klamm", "baseline")
                   if (not only or engine in only) and (engine == "klamm" or self.baseline)]
        for pair in range(1, pairs + 1 if engines else 1):
            servers = [Servers(Launch(engine), self.directory, self.baseline)
                       for engine in order_engines(pair, engines)]
            try:
                self.results.idle_runs += idle.measure_idle(servers, pair, self.results.quick)
            except Exception as error:
                self.record_failure(f"idle, pair {pair}", error)
            self.save_results()
