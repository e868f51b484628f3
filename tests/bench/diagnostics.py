"""Diagnostic measures. They help to find regressions, but are not held to the method and are not for publication.

Each run gets new servers. Measures of throughput and latency get a generic warm-up load first; the others start cold.
"""
import os
import statistics
import subprocess
import sys
import tempfile
import time
import traceback
from functools import partial
from pathlib import Path

# This import comes first. It extends the import path with the test helpers, one of which has the same name.
import disk

# isort: split
import clusters
import control
import failover
import far
import groups
import machine
import many
import method
import one_node
import operations
import reading
import records
import replicated
import scrub
import secure
import transactions
from confluent_kafka.admin import AdminClient, NewTopic
from creation import measure_creations
from drivers import LibrdkafkaDriver
from engines import order_engines
from method import Mark
from payload import write_payload
from sampling import sample_load
from workloads import Kind, Workload, choose_timing

LABEL = "diagnostic, not for publication"
PUBLISHED = {"express-scaling"}  # with their own method, in README.md
COMPARED = {**one_node.MEASURES, **replicated.MEASURES, **failover.MEASURES, **groups.MEASURES,
            **transactions.MEASURES, **disk.MEASURES, **reading.MEASURES, **many.MEASURES, **secure.MEASURES,
            **far.MEASURES}
WARMED = {"produce-100b", "single-records", "produce-1kib", "produce-replicated", "produce-durable", "tail-readers",
          "backlog", "end-to-end-replicated", "end-to-end", "produce-sasl", "produce-sasl-replicated",
          "connection-storm", "transactions", "transactions-small", "transactions-one-node", "reassignment"}
WARM_UP = Workload("generic-warm-up", "Generic warm-up", Kind.LATENCY, rate=1000, partitions=3)


def print_creations(secured: bool, quick: bool) -> None:
    active, acknowledged = measure_creations(quick, secured)
    print(f"CreateCluster{' with TLS, SCRAM and IAM' if secured else ''}, 3 brokers, {len(active)} runs")
    for name, seconds in (("to ACTIVE", active), ("to the first acknowledged record", acknowledged)):
        print(f"  {name:<33} p50 {statistics.median(seconds):.3f} s  max {max(seconds):.3f} s   "
              + " ".join(f"{s:.3f}" for s in seconds), flush=True)


def run_express_scaling(quick: bool) -> None:
    """The module needs tests/objects/servers.py, which has the name of a module here, so it gets its own process."""
    code = f"import express_scaling; express_scaling.measure_express_scaling({quick})"
    subprocess.run([sys.executable, "-c", code], cwd=Path(__file__).parent, check=True)


ALONE = {
    "create-timing": ("CreateCluster to ACTIVE and to the first record", partial(print_creations, False)),
    "create-timing-secured": ("the same with TLS, SCRAM and IAM", partial(print_creations, True)),
    "broker-count": ("from 3 to 6 brokers and back, with 4 GiB of records", operations.c2),
    "cluster-updates": ("a storage update, a configuration update and a rolling restart", operations.c3),
    "rebalance-plan": ("the CPU time of a plan for 10,000 replicas on 50 brokers", control.c5),
    "self-healing": ("replacement of a dead process and of a dead node", operations.c6),
    "scrub": ("the effect of the default scrub rate on produce latency", scrub.measure_scrub),
    "express-scaling": ("an Express cluster from 3 to 6 brokers and back (published)", run_express_scaling),
}
TITLES = {name: measure[0] for name, measure in (*COMPARED.items(), *ALONE.items())}


def warm_up_servers(servers: one_node.Server | clusters.BenchCluster, quick: bool, marks: set[Mark]) -> None:
    """Runs the generic load until the method accepts it, and adds its marks to `marks`."""
    if isinstance(servers, clusters.BenchCluster):
        bootstrap, pids = servers.bootstrap(), [broker.process.pid for broker in servers.brokers]
    else:
        bootstrap, pids = servers.bootstrap, [servers.process.pid]
    admin = AdminClient({"bootstrap.servers": bootstrap})
    admin.create_topics([NewTopic(WARM_UP.name, WARM_UP.partitions, len(pids))])[WARM_UP.name].result(60)
    records.wait_for_leaders(bootstrap, WARM_UP.name, WARM_UP.partitions, 60)
    with tempfile.TemporaryDirectory(prefix="klamm-bench-") as directory:
        write_payload(Path(directory) / "payload")
        driver = LibrdkafkaDriver(WARM_UP, Path(directory), pids, bootstrap)
        try:
            driver.start_load()
            marks.update(sample_load(driver, choose_timing(WARM_UP, servers.kind, 0, quick))[0].marks)
        finally:
            driver.processes.kill_all()
    admin.delete_topics([WARM_UP.name])[WARM_UP.name].result(60)


def run_once(name: str, engine: str, quick: bool) -> tuple[dict[str, float], set[Mark]]:
    _, start, measure = COMPARED[name]
    marks: set[Mark] = set()
    begin = (machine.read_idle_seconds(), time.monotonic())

    def prepare_servers() -> None:
        nonlocal begin
        warm_up_servers(servers, quick, marks)
        begin = (machine.read_idle_seconds(), time.monotonic())

    os.sync()  # keeps the previous run's writeback out of this one
    with start(engine) as servers:
        if name in WARMED and isinstance(servers, clusters.BenchCluster):
            prepare_servers()
        elif name in WARMED:
            servers.after_up = prepare_servers  # a one-node measure starts its server itself
        figures = measure(servers, quick)
        utilisation = method.compute_utilisation(machine.read_idle_seconds() - begin[0], time.monotonic() - begin[1])
    if method.is_saturated(utilisation):
        marks.add(Mark.SATURATED)
    print(f"  {engine}: machine {utilisation:.0%} busy on average" + "".join(f", {m}" for m in sorted(marks)),
          flush=True)
    return figures, marks


def compare_engines(name: str, pairs: int, only: str | None, quick: bool) -> None:
    print(f"{COMPARED[name][0]}; {'after a generic warm-up' if name in WARMED else 'no warm-up'}", flush=True)
    runs: dict[str, list[dict[str, float]]] = {engine: [] for engine in order_engines(1) if only in (None, engine)}
    marks: set[Mark] = set()
    for pair in range(1, pairs + 1):
        for engine in order_engines(pair):
            if engine in runs:
                figures, run_marks = run_once(name, engine, quick)
                runs[engine].append(figures)
                marks |= run_marks
    comparable = name in WARMED and not (only or quick or marks)
    for key in next(iter(runs.values()))[0]:
        rows = list(zip(*([run[key] for run in engine_runs] for engine_runs in runs.values()), strict=True))
        ratio = method.compute_ratio(rows) if comparable else None
        values = "  ".join("/".join(f"{value:.4g}" for value in row) for row in rows)
        print(f"  {key:<32} {'/'.join(runs)} {values}   "
              + (f"diagnostic ratio {ratio[0]:.3g}" if ratio else "no ratio"), flush=True)


def run_diagnostic(name: str, pairs: int, only: str | None, quick: bool) -> bool:
    """Returns False if the measure failed."""
    print(name if name in PUBLISHED else f"{name} ({LABEL})", flush=True)
    try:
        if name in ALONE:
            ALONE[name][1](quick)
        else:
            compare_engines(name, pairs, only, quick)
    except Exception:
        traceback.print_exc()
        return False
    return True
