"""Formats benchmark results as Markdown."""
import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

import method
import workloads
from method import Mark, Measurement
from results import Results, Run
from workloads import WORKLOADS, Kind, Workload

ENGINES = {"klamm": "klamm", "apache": "Apache Kafka", "limit": "physical limit"}
DASH = "–"
QUICK_WARNING = "**Smoke test (--quick): the servers are not warm. These figures must not be published.**"
LEGEND = f"""\
- A figure is the median of the runs, with the lowest and the highest in parentheses. A ratio is the geometric mean
  of the pairs' ratios. CPU is user plus system time of all server processes. MB and GB count record values.
- Each server runs a workload until {method.WARM_UP_WINDOWS} consecutive windows of {workloads.WINDOW_SECONDS} s
  are within {method.WARM_UP_TOLERANCE:.0%} of their mean CPU per record. A new Apache Kafka process gets at least
  {workloads.APACHE_FIRST_WARM_UP_SECONDS} s of load. The same load is then measured for {workloads.MEASURE_SECONDS} s.
  A measurement that would be marked counts as more warm-up, for at most {workloads.EXTRA_WARM_UP_SECONDS} s.
- **{Mark.SATURATED}**: the machine was at least {method.SATURATED_UTILISATION:.0%} busy. No ratio is given, except for
  CPU per unit of work at full speed: those runs saturate by design, and their cost can still be compared.
- **{Mark.NOT_SUSTAINED}**: the rate differed from the offered rate by more than {method.RATE_TOLERANCE:.0%}, the
  consumer was more than {method.LAG_LIMIT_SECONDS:g} s behind, or p99 exceeded {method.BACKLOG_P99_MS} ms. No ratio is
  given.
- **{Mark.NOT_STEADY}**: the warm-up reached its bound, or CPU per record differed by more than
  {method.DRIFT_TOLERANCE:.0%} between the halves of the measurement. The pair is left out of the ratio.
- **{Mark.DISTURBED}**: other processes used more than {method.OTHER_CORES_LIMIT:g} cores, or the hypervisor withheld
  more than {method.STEAL_LIMIT:.0%} of the machine (steal time). The pair is left out of the ratio.
- The physical limit is one run of `tests/bench/limit.c`, measured for {workloads.LIMIT_TIMING.measure} s. It only
  receives, appends, forwards, replies and sends to the consumer. Its clients are minimal too, so its latency and its
  rate exclude the cost of a Kafka client. Its requests are sized as observed on klamm's connections for the Java
  clients, and as configured otherwise.
- The Java clients are ProducerPerformance and ConsumerPerformance at their defaults, with JSON records of 1 KiB.
  Full-speed runs have no consumer, and use acks=1 on one node. All other runs use acks=all. Topics have 12
  partitions, or one for latency, and a replica on every node.
- Resident memory is the sum over the nodes after their last workload. It has no ratio, because Apache Kafka's depends
  on the configured heap, and no physical limit, because it is not a cost of system calls."""


@dataclass(frozen=True)
class Metric:
    label: str
    compute: Callable[[Measurement], float | None]
    allow_saturation: bool = False


def list_metrics(workload: Workload) -> list[Metric]:
    cores = Metric("server cores", lambda m: m.server_cores)
    if workload.kind is Kind.JAVA:
        return [cores]
    if workload.kind is Kind.LATENCY:
        return [Metric("p50 ms", lambda m: m.p50_ms), Metric("p99 ms", lambda m: m.p99_ms), cores]
    size = workload.record_bytes
    if size < 1024:
        return [Metric("million records/s", lambda m: m.records_per_second / 1e6),
                Metric("CPU s per million records", lambda m: m.server_cores / m.records_per_second * 1e6, True)]
    return [Metric("MB/s", lambda m: m.records_per_second * size / 1e6),
            Metric("CPU s/GB", lambda m: m.server_cores / (m.records_per_second * size) * 1e9, True)]


def format_number(value: float) -> str:
    """At least three significant digits, without an exponent."""
    decimals = max(0, 2 - math.floor(math.log10(value))) if value > 0 else 0
    return f"{value:,.{decimals}f}"


def format_spread(middle: float, low: float, high: float) -> str:
    spread = "" if low == high else f" ({format_number(low)} to {format_number(high)})"
    return format_number(middle) + spread


def format_values(values: Sequence[float]) -> str:
    return format_spread(*method.compute_spread(values)) if values else DASH


def format_cell(metric: Metric, runs: Sequence[Run]) -> str:
    values = [value for run in runs if (value := metric.compute(run.measurement)) is not None]
    marks = [mark for mark in Mark if any(mark in run.measurement.marks for run in runs)]
    return format_values(values) + (f" **{', '.join(marks)}**" if marks else "")


def format_ratio(results: Results, workload: Workload, metric: Metric) -> str:
    klamm, apache = (results.select_runs(workload.name, engine) for engine in ("klamm", "apache"))
    pairs = [(a.measurement, b.measurement) for a in klamm for b in apache if a.pair == b.pair]
    usable = method.select_comparable_pairs([{*a.marks, *b.marks} for a, b in pairs], metric.allow_saturation)
    ratio = method.compute_ratio([(metric.compute(pairs[i][0]) or 0, metric.compute(pairs[i][1]) or 0) for i in usable])
    if results.quick or ratio is None:
        return "none"
    total = max(len(klamm), len(apache))
    return format_spread(*ratio) + (f", {len(usable)} of {total} pairs" if len(usable) < total else "")


def format_table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in (header, ["---"] * len(header), *rows))


def list_memory_rows(results: Results, measured: Sequence[Workload]) -> list[list[str]]:
    rows = []
    for nodes, title in ((1, "One node after the load"), (3, "Three nodes after the load")):
        names = {workload.name for workload in measured if workload.nodes == nodes}
        last = [{run.pair: run.resident_mib for run in results.runs if run.engine == engine and run.workload in names}
                for engine in ("klamm", "apache")]
        if any(last):
            rows.append([title, "resident MiB", *(format_values(list(mib.values())) for mib in last), DASH, "none"])
    return rows


def format_comparison(results: Results) -> str:
    measured = [workload for workload in WORKLOADS if any(run.workload == workload.name for run in results.runs)]
    rows = [[f"{workload.title} (`{workload.name}`)" if i == 0 else "", metric.label,
             *(format_cell(metric, results.select_runs(workload.name, engine)) for engine in ENGINES),
             format_ratio(results, workload, metric)]
            for workload in measured for i, metric in enumerate(list_metrics(workload))]
    table = format_table(["workload", "figure", *ENGINES.values(), "klamm / Apache Kafka"],
                         rows + list_memory_rows(results, measured))
    notes = [f"`{w.name}` has no physical limit: {w.no_limit_reason}." for w in measured if w.no_limit_reason]
    return "\n\n".join([table, *notes])


def format_conditions(results: Results) -> str:
    names = [workload.name for workload in WORKLOADS]
    rows = []
    for run in sorted(results.runs, key=lambda r: (names.index(r.workload), list(ENGINES).index(r.engine), r.pair)):
        m, shape = run.measurement, run.request_shape
        rows.append([run.workload, ENGINES[run.engine], str(run.pair), f"{m.warm_up_seconds:.0f}", f"{m.seconds:.0f}",
                     f"{m.records_per_second:,.0f}", DASH if m.consumer_lag is None else f"{m.consumer_lag:,.0f}",
                     f"{m.utilisation:.0%}", f"{m.steal:.1%}",
                     f"{m.server_cores:.3f} / {m.client_cores:.3f} / {m.other_cores:.3f}",
                     m.bottleneck or DASH, f"{shape.size:,} ({shape.source})" if shape else DASH, ", ".join(m.marks)])
    return format_table(["workload", "server", "pair", "warm-up s", "measured s", "records/s", "consumer lag",
                         "machine busy", "steal", "cores: server / clients / other", "limited by", "request bytes",
                         "marks"], rows)


def format_report(results: Results) -> str:
    parts = ["# Benchmark report"]
    if results.quick:
        parts.append(QUICK_WARNING)
    if not results.complete:
        parts.append("**This run has not finished.**")
    parts.append("\n".join(f"- {name}: {value}" for name, value in results.setup.items()))
    if results.runs:
        parts += ["## Results", format_comparison(results)]
    if results.creation_seconds:
        parts += ["## Cluster creation",
                  "klamm alone, from CreateCluster to the first acknowledged record on three brokers "
                  f"(`create-cluster`): {format_values(results.creation_seconds)} s "
                  f"over {len(results.creation_seconds)} runs."]
    if results.failures:
        parts += ["## Failures", "\n".join(f"- {failure}" for failure in results.failures)]
    if results.runs:
        parts += ["## Conditions of each run", format_conditions(results), "## Method", LEGEND]
    if results.quick:
        parts.append(QUICK_WARNING)
    return "\n\n".join(parts) + "\n"
