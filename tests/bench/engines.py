"""The servers that a workload runs on, and the order in which they are started."""
from collections.abc import Sequence
from dataclasses import dataclass

from workloads import Kind, Workload

ENGINES = {
    "klamm": "klamm",
    "inline": "klamm, inline",
    "one-core": "klamm, one core",
    "always": "klamm, always on threads",
    "random": "klamm, random threads",
    "baseline": "baseline",
    "apache": "Apache Kafka",
    "limit": "physical limit",
}
THREAD_SETTINGS = {"inline": "never", "always": "always", "random": "random"}  # values of KLAMM_TEST_THREADS
# The limit program follows klamm in the first pair, because it copies the size of the requests that klamm received.
START_ORDER = ("random", "always", "one-core", "baseline", "inline", "klamm", "limit", "apache")


@dataclass(frozen=True)
class Launch:
    """One start of a cluster."""
    engine: str
    nodes: int = 1
    internal_tls: bool = False
    cpus: tuple[int, ...] = ()  # the affinity of every node; empty: not confined
    short_retention: bool = False


def order_engines(pair: int, engines: Sequence[str] = ("klamm", "apache")) -> list[str]:
    """Pairs are numbered from 1 and alternate: A B, B A."""
    return list(engines if pair % 2 else reversed(engines))


def list_default_engines(workload: Workload, pair: int, has_baseline: bool) -> list[str]:
    if workload.kind is Kind.PREBUILT:
        # These workloads compare klamm with itself. Apache Kafka's warm-up would double their duration in each pair.
        return ["klamm", "limit", "inline", *["one-core"] * bool(workload.server_cores), *["apache"] * (pair == 1)]
    return ["klamm", "limit", "apache", *["baseline"] * (has_baseline and workload.name == "latency")]


def describe_launch(engine: str, workload: Workload, cpus: Sequence[int]) -> Launch:
    """`cpus` are those that the benchmark may use."""
    cores = 1 if engine == "one-core" else workload.server_cores
    confined = tuple(cpus[-cores:]) if cores and cores < len(cpus) else ()
    return Launch(engine, workload.nodes, workload.internal_tls, confined, workload.kind is Kind.PREBUILT)


def plan_launches(workloads: Sequence[Workload], pair: int, only: Sequence[str], has_baseline: bool,
                  cpus: Sequence[int]) -> list[tuple[Launch, list[Workload]]]:
    """The starts of one pair in order, each with the workloads that it serves. `only` replaces the default servers."""
    plan: dict[Launch, list[Workload]] = {}
    for engine in order_engines(pair, START_ORDER):
        for workload in workloads:
            is_selected = engine in (only or list_default_engines(workload, pair, has_baseline))
            if is_selected and not (engine == "limit" and workload.no_limit_reason):
                plan.setdefault(describe_launch(engine, workload, cpus), []).append(workload)
    return list(plan.items())
