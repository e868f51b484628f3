"""Formats benchmark results as Markdown."""
import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace

import method
import workloads
from engines import ENGINES
from method import Mark, Measurement, Role
from results import Results, Run
from workloads import ALL_WORKLOADS, CORES_WORKLOADS, WORKLOADS, Kind, Workload

COMPARED = ("klamm", "apache", "limit")
PROJECTED_CORES = (8, 32)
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
- The physical limit is `tests/bench/limit.c`, which runs once in each pair. It only
  receives, appends, forwards, replies and sends to the consumer. Its clients are minimal too, so its latency and its
  rate exclude the cost of a Kafka client. Its requests are sized as observed on klamm's connections for the Java
  clients, and as configured otherwise.
- The Java clients are ProducerPerformance and ConsumerPerformance at their defaults, with JSON records of 1 KiB.
  Full-speed runs have no consumer, and use acks=1 on one node. All other runs use acks=all. Topics have 12
  partitions, or one for latency, and a replica on every node.
- Resident memory is the sum over the nodes after their last workload. It has no ratio, because Apache Kafka's depends
  on the configured heap, and no physical limit, because it is not a cost of system calls."""
CORES_LEGEND = f"""\
- The client is `tests/bench/feed.c`, which resends prebuilt batches of 1 KiB JSON records at full speed. It has
  {workloads.PREBUILT_CONNECTIONS} connections to each node, {workloads.PREBUILT_IN_FLIGHT} requests in flight on each,
  and batches for {workloads.PREBUILT_BATCHES_PER_REQUEST} partitions in each request. Batch sizes, MB and GB are
  before compression. Retention keeps only the active segments. The limit program has one connection and its own client.
- A run is measured for {workloads.PREBUILT_TIMING.measure} s, after at least {workloads.PREBUILT_TIMING.min_warm_up} s
  of warm-up. Apache Kafka has its usual warm-up and runs only in the first pair. These runs saturate the machine by
  design, so saturation does not remove a ratio.
- The reactor is a broker's main thread. Thread times come from the scheduler's statistics and are summed over the
  nodes. "Inline" is `KLAMM_TEST_THREADS=never`. "One core" confines the broker, but not the client, by CPU affinity.
- **The ceilings are projections, not measurements**: min(1 / reactor s/GB, cores / total s/GB), in GB/s of client
  traffic for each broker. They assume that the costs stay the same, that the thread limits are raised as needed, and
  that the network and the disks keep up."""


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


def format_ratio(results: Results, workload: Workload, metric: Metric, engine: str) -> str:
    """klamm's figure divided by that of `engine`."""
    klamm, other = (results.select_runs(workload.name, name) for name in ("klamm", engine))
    pairs = [(a.measurement, b.measurement) for a in klamm for b in other if a.pair == b.pair]
    usable = method.select_comparable_pairs([{*a.marks, *b.marks} for a, b in pairs], metric.allow_saturation)
    ratio = method.compute_ratio([(metric.compute(pairs[i][0]) or 0, metric.compute(pairs[i][1]) or 0) for i in usable])
    if results.quick or ratio is None:
        return "none"
    total = max(len(klamm), len(other))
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
            rows.append([title, "resident MiB", *(format_values(list(mib.values())) for mib in last),
                         DASH, "none", "none"])
    return rows


def format_comparison(results: Results) -> str:
    measured = [workload for workload in WORKLOADS if any(run.workload == workload.name for run in results.runs)]
    rows = [[f"{workload.title} (`{workload.name}`)" if i == 0 else "", metric.label,
             *(format_cell(metric, results.select_runs(workload.name, engine)) for engine in COMPARED),
             *(format_ratio(results, workload, metric, engine) for engine in ("limit", "apache"))]
            for workload in measured for i, metric in enumerate(list_metrics(workload))]
    table = format_table(["workload", "figure", *(ENGINES[engine] for engine in COMPARED),
                          "klamm / physical limit", "klamm / Apache Kafka"], rows + list_memory_rows(results, measured))
    notes = [f"`{w.name}` has no physical limit: {w.no_limit_reason}." for w in measured if w.no_limit_reason]
    return "\n\n".join([table, *notes])


def list_variant_rows(results: Results) -> list[list[str]]:
    """Compares klamm with the baseline, and with its other settings, in the workloads of the main table."""
    return [[f"`{workload.name}`", metric.label, format_cell(metric, results.select_runs(workload.name, "klamm")),
             ENGINES[engine], format_cell(metric, runs), format_ratio(results, workload, metric, engine)]
            for workload in WORKLOADS for engine in ENGINES
            if engine not in COMPARED and (runs := results.select_runs(workload.name, engine))
            for metric in list_metrics(workload)]


def format_idle(results: Results) -> str:
    klamm, baseline = ({run.pair: (run.resident_mib, 100 * run.cores, run.threads)
                        for run in results.idle_runs if run.engine == engine} for engine in ("klamm", "baseline"))
    rows = []
    for i, label in enumerate(("resident MiB", "CPU, % of a core", "threads")):
        ratio = method.compute_ratio([(klamm[pair][i], baseline[pair][i]) for pair in klamm if pair in baseline])
        rows.append([label, *(format_values([run[i] for run in runs.values()]) for runs in (klamm, baseline)),
                     "none" if results.quick or ratio is None else format_spread(*ratio)])
    table = format_table(["figure", "klamm", "baseline", "klamm / baseline"], rows)
    return (f"{table}\n\nOne node without topics or clients (`idle`), measured for {workloads.IDLE_SECONDS} s. "
            "A baseline runs at the same time.")


def compute_cost(workload: Workload, m: Measurement, cores: float) -> float:
    """CPU seconds per GB."""
    return cores / (m.records_per_second * workload.record_bytes) * 1e9


def format_thread_costs(results: Results) -> str:
    rows = []
    for workload, engine in ((workload, engine) for workload in CORES_WORKLOADS for engine in ENGINES):
        if not (runs := [run.measurement for run in results.select_runs(workload.name, engine)]):
            continue
        threaded = [] if engine in ("apache", "limit") else runs
        columns = [[m.records_per_second * workload.record_bytes / 1e6 for m in runs],
                   [compute_cost(workload, m, m.server_cores) for m in runs],
                   [100 * m.role_cores[Role.REACTOR] / m.server_cores for m in threaded],
                   *([compute_cost(workload, m, m.role_cores[role]) for m in threaded] for role in Role),
                   [compute_cost(workload, m, m.client_cores) for m in runs]]
        rows.append([f"{workload.title} (`{workload.name}`)" if engine == "klamm" else f"`{workload.name}`",
                     ENGINES[engine], *map(format_values, columns),
                     ", ".join(mark for mark in Mark if any(mark in m.marks for m in runs))])
    return format_table(["workload", "server", "MB/s", "total CPU s/GB", "reactor's share, %",
                         *(f"{role} s/GB" for role in Role), "client s/GB", "marks"], rows)


def format_cores_ratios(results: Results) -> str:
    rows = [[f"`{workload.name}`", ENGINES[engine],
             *(format_ratio(results, workload, replace(metric, allow_saturation=True), engine)
               for metric in list_metrics(workload))]
            for workload in CORES_WORKLOADS for engine in ENGINES
            if engine != "klamm" and results.select_runs(workload.name, engine)]
    return format_table(["workload", "klamm against", "ratio of MB/s", "ratio of CPU s/GB"], rows)


def format_projections(results: Results) -> str:
    rows = []
    for workload in CORES_WORKLOADS:
        runs = [run.measurement for run in results.select_runs(workload.name, "klamm")]
        costs = [(compute_cost(workload, m, m.role_cores[Role.REACTOR]), compute_cost(workload, m, m.server_cores))
                 for m in runs]
        if costs:
            rows.append([f"`{workload.name}`",
                         *(format_values([method.project_ceiling(reactor, total, cores) for reactor, total in costs])
                           for cores in PROJECTED_CORES)])
    return format_table(["workload", *(f"projection for {cores} cores, GB/s" for cores in PROJECTED_CORES)], rows)


def format_conditions(results: Results) -> str:
    names = [workload.name for workload in ALL_WORKLOADS]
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
    measured = {run.workload for run in results.runs}
    if any(workload.name in measured for workload in WORKLOADS):
        parts += ["## Results", format_comparison(results)]
    if rows := list_variant_rows(results):
        parts += ["## Other builds and settings",
                  format_table(["workload", "figure", "klamm", "other server", "its figure", "klamm / other"], rows)]
    if any(workload.name in measured for workload in CORES_WORKLOADS):
        parts += ["## Use of cores", format_thread_costs(results), format_cores_ratios(results),
                  format_projections(results), CORES_LEGEND]
    if results.idle_runs:
        parts += ["## Idle node", format_idle(results)]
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
