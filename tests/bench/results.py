"""The results of a benchmark run, as they are saved in JSON."""
from dataclasses import dataclass, field

from method import Measurement
from request_shape import RequestShape


@dataclass
class Run:
    """One workload on klamm, on Apache Kafka or on the limit program."""
    workload: str
    engine: str
    pair: int
    measurement: Measurement
    resident_mib: float
    request_shape: RequestShape | None
    samples: list[tuple[float, float, float]]  # seconds, records and server CPU seconds, warm-up included


@dataclass
class IdleRun:
    engine: str
    pair: int
    resident_mib: float
    cores: float
    threads: int


@dataclass
class Results:
    quick: bool
    setup: dict[str, str]
    complete: bool = False
    runs: list[Run] = field(default_factory=list)
    idle_runs: list[IdleRun] = field(default_factory=list)
    creation_seconds: list[float] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)

    def select_runs(self, workload: str, engine: str) -> list[Run]:
        return [run for run in self.runs if (run.workload, run.engine) == (workload, engine)]
