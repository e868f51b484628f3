"""The benchmark method: when a server is steady, when a run is valid, and when a ratio may be given.

Everything here is a pure function of samples; method_test.py tests it.
"""
import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import pairwise

WARM_UP_WINDOWS = 3
WARM_UP_TOLERANCE = 0.15  # between each warm-up window's cost and their mean
DRIFT_TOLERANCE = 0.10  # between the costs of the two halves of a measurement
SATURATED_UTILISATION = 0.90  # of all cores
RATE_TOLERANCE = 0.05  # between the offered and the achieved rate
LAG_LIMIT_SECONDS = 1.0  # of offered load that the consumer has not received yet
OTHER_CORES_LIMIT = 0.10  # used by processes outside the benchmark
STEAL_LIMIT = 0.05  # of all cores, withheld by the hypervisor
BACKLOG_P99_MS = 100  # a longer latency is time in a queue, not the cost of a request
BUSY_THREAD_CORES = 0.80  # a thread this busy limits the rate
IDLE_UTILISATION = 0.05  # the most at which a run may start


class Mark(StrEnum):
    SATURATED = "saturated"
    NOT_SUSTAINED = "not sustained"
    NOT_STEADY = "not steady"
    DISTURBED = "disturbed"


class Role(StrEnum):
    """The groups of a klamm broker's threads."""
    REACTOR = "reactor"
    NETWORK = "network"
    IO = "I/O"
    OTHER = "other"


@dataclass(frozen=True)
class Thread:
    pid: int
    tid: int
    name: str


@dataclass(frozen=True)
class Timing:
    """Durations in seconds. Samples are one second apart, so these also count samples."""
    min_warm_up: int
    max_warm_up: int
    window: int
    measure: int


@dataclass(frozen=True)
class Sample:
    """Totals at one moment. Times are in seconds."""
    time: float
    produced: float
    server_cpu: float
    consumed: float | None = None  # None: the workload has no consumer
    client_cpu: float = 0.0
    other_cpu: float = 0.0
    idle: float = 0.0  # the mean over the cores
    steal: float = 0.0  # the mean over the cores
    server_threads: dict[Thread, float] = field(default_factory=dict)
    client_threads: dict[Thread, float] = field(default_factory=dict)
    latencies_ms: Sequence[float] = ()  # since the previous sample


@dataclass(frozen=True)
class Measurement:
    """One workload on one server."""
    warm_up_seconds: float
    seconds: float
    records_per_second: float
    server_cores: float
    client_cores: float
    other_cores: float
    utilisation: float
    steal: float  # a share of all cores
    consumer_lag: float | None  # records, at the end
    p50_ms: float | None
    p99_ms: float | None
    bottleneck: str | None  # at full speed only
    marks: list[Mark]
    role_cores: dict[Role, float] = field(default_factory=dict)  # at full speed only


def compute_cost(first: Sample, last: Sample) -> float:
    """Server CPU seconds per record; infinite if no record was produced."""
    records = last.produced - first.produced
    return (last.server_cpu - first.server_cpu) / records if records > 0 else math.inf


def is_steady(costs: Sequence[float]) -> bool:
    mean = statistics.fmean(costs)
    return math.isfinite(mean) and all(abs(cost - mean) <= WARM_UP_TOLERANCE * mean for cost in costs)


def has_warmed_up(samples: Sequence[Sample], timing: Timing) -> bool:
    """Whether consecutive windows were steady at any time after the minimum warm-up."""
    span = WARM_UP_WINDOWS * timing.window
    return any(is_steady([compute_cost(samples[i], samples[i + timing.window])
                          for i in range(end - span, end, timing.window)])
               for end in range(max(span, timing.min_warm_up), len(samples)))


def has_drifted(samples: Sequence[Sample]) -> bool:
    middle = samples[len(samples) // 2]
    low, high = sorted((compute_cost(samples[0], middle), compute_cost(middle, samples[-1])))
    return not math.isfinite(high) or high - low > DRIFT_TOLERANCE * high


def compute_utilisation(idle_seconds: float, seconds: float) -> float:
    return min(1.0, max(0.0, 1 - idle_seconds / seconds))


def is_saturated(utilisation: float) -> bool:
    return utilisation >= SATURATED_UTILISATION


def is_sustained(offered: float, achieved: float, lag: float | None) -> bool:
    """A producer that is catching up exceeds the offered rate, so that does not count as sustained either."""
    return abs(achieved - offered) <= RATE_TOLERANCE * offered and (lag or 0) <= LAG_LIMIT_SECONDS * offered


def find_bottleneck(first: Sample, last: Sample) -> str:
    """The limit of a full-speed run: the machine, the side with a fully busy thread, or neither."""
    seconds = last.time - first.time
    if is_saturated(compute_utilisation(last.idle - first.idle, seconds)):
        server_uses_more = last.server_cpu - first.server_cpu > last.client_cpu - first.client_cpu
        return f"machine, mostly {'server' if server_uses_more else 'client'}"
    sides = (("server", first.server_threads, last.server_threads),
             ("client", first.client_threads, last.client_threads))
    cores, side = max((((cpu - before.get(thread, 0)) / seconds, side)
                       for side, before, after in sides for thread, cpu in after.items()), default=(0, ""))
    return side if cores >= BUSY_THREAD_CORES else f"no single thread (busiest: {side})"


def classify_thread(thread: Thread) -> Role:
    if thread.tid == thread.pid:
        return Role.REACTOR
    if thread.name.startswith("klamm-net-"):
        return Role.NETWORK
    return Role.IO if thread.name.startswith("klamm-io-") else Role.OTHER


def compute_thread_cores(samples: Sequence[Sample]) -> dict[Thread, float]:
    """The cores that each server thread used, including threads that started or exited between the samples."""
    # A new thread can be sampled before it has set its name, so only the ID identifies it.
    before = {thread.tid: cpu for thread, cpu in samples[0].server_threads.items()}
    latest = {thread.tid: (thread, cpu) for sample in samples[1:] for thread, cpu in sample.server_threads.items()}
    seconds = samples[-1].time - samples[0].time
    return {thread: (cpu - before.get(tid, 0)) / seconds for tid, (thread, cpu) in latest.items()}


def sum_role_cores(thread_cores: dict[Thread, float]) -> dict[Role, float]:
    return {role: sum(cores for thread, cores in thread_cores.items() if classify_thread(thread) is role)
            for role in Role} if thread_cores else {}


def project_ceiling(reactor_cost: float, total_cost: float, cores: int) -> float:
    """GB/s from costs in CPU seconds per GB. The reactor can use one core, and all threads together `cores`."""
    return min(1 / reactor_cost, cores / total_cost)


def find_percentile(ordered: Sequence[float], percent: int) -> float | None:
    return ordered[len(ordered) * percent // 100] if ordered else None


def evaluate_samples(samples: Sequence[Sample], timing: Timing, offered: float | None) -> Measurement:
    """Treats the last `timing.measure` seconds as the measurement and everything before as the warm-up."""
    warm_up, measured = samples[:-timing.measure], samples[-timing.measure - 1:]
    first, last = measured[0], measured[-1]
    seconds = last.time - first.time
    rate = (last.produced - first.produced) / seconds
    lag = None if last.consumed is None else max(0.0, last.produced - last.consumed)
    utilisation = compute_utilisation(last.idle - first.idle, seconds)
    # The total falls when a process exits and no visible parent inherits its time.
    other_cores = sum(max(0.0, b.other_cpu - a.other_cpu) for a, b in pairwise(measured)) / seconds
    latencies = sorted(ms for sample in measured[1:] for ms in sample.latencies_ms)
    steal = (last.steal - first.steal) / seconds
    p99_ms = find_percentile(latencies, 99)
    has_backlog = (p99_ms or 0) > BACKLOG_P99_MS  # records queued in the producer are not in `lag`
    findings = {
        Mark.SATURATED: is_saturated(utilisation),
        Mark.NOT_SUSTAINED: offered is not None and (has_backlog or not is_sustained(offered, rate, lag)),
        Mark.NOT_STEADY: not has_warmed_up(warm_up, timing) or has_drifted(measured),
        Mark.DISTURBED: other_cores > OTHER_CORES_LIMIT or steal > STEAL_LIMIT,
    }
    return Measurement(
        warm_up_seconds=first.time - samples[0].time, seconds=seconds, records_per_second=rate,
        server_cores=(last.server_cpu - first.server_cpu) / seconds,
        client_cores=(last.client_cpu - first.client_cpu) / seconds,
        other_cores=other_cores, utilisation=utilisation, steal=steal, consumer_lag=lag,
        p50_ms=find_percentile(latencies, 50), p99_ms=p99_ms,
        bottleneck=find_bottleneck(first, last) if offered is None else None,
        marks=[mark for mark, found in findings.items() if found],
        role_cores=sum_role_cores(compute_thread_cores(measured)))


def conclude_run(samples: Sequence[Sample], timing: Timing, offered: float | None) -> Measurement | None:
    """The measurement, or None while the load must continue.

    A marked measurement counts as more warm-up until the upper bound is reached. The exception is
    saturation at full speed, which more warm-up does not remove.
    """
    warm_up = len(samples) - 1 - timing.measure
    if warm_up < timing.min_warm_up:
        return None
    measurement = evaluate_samples(samples, timing, offered)
    expected = {Mark.SATURATED} if offered is None else set()
    return measurement if set(measurement.marks) <= expected or warm_up >= timing.max_warm_up else None


def select_comparable_pairs(marks: Sequence[set[Mark]], allow_saturation: bool) -> list[int]:
    """The indexes of the pairs that may enter a ratio, given each pair's marks.

    Overload is a property of the workload, so it rules out every pair. Other marks rule out only their own.
    """
    overload = {Mark.NOT_SUSTAINED} if allow_saturation else {Mark.NOT_SUSTAINED, Mark.SATURATED}
    if any(pair & overload for pair in marks):
        return []
    return [i for i, pair in enumerate(marks) if not pair & {Mark.NOT_STEADY, Mark.DISTURBED}]


def compute_spread(values: Sequence[float]) -> tuple[float, float, float]:
    """The median, the lowest and the highest value."""
    return statistics.median(values), min(values), max(values)


def compute_ratio(pairs: Sequence[tuple[float, float]]) -> tuple[float, float, float] | None:
    """The geometric mean, the lowest and the highest of the paired ratios; None if one is undefined."""
    if not pairs or any(a <= 0 or b <= 0 for a, b in pairs):
        return None
    ratios = [a / b for a, b in pairs]
    return statistics.geometric_mean(ratios), min(ratios), max(ratios)
