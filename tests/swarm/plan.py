"""Turns a seed into a subset of the tables' rows and a schedule.

Each row draws from a generator of its own, so adding, forcing or excluding one row leaves the others as they are."""
import random
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Any, Literal

ZONES = "abc"
OVERLAP_CHANCE = 0.35
FAULTS_MIN = 2
Phase = Literal["first", "any", "last"]


class NoEffect(Exception):
    """A chosen row could not act, or left no trace. The message says why."""


@dataclass(frozen=True)
class Row:
    """A feature, client, operation or fault.

    The `action` of a feature or client runs at the end and returns evidence that the row had an effect. That of an
    operation takes the run and the step, and returns a description. That of a fault is a context manager which takes
    the same arguments and yields the description. Any of them can raise NoEffect."""
    name: str
    chance: float
    action: Callable[..., Any]
    needs: tuple[str, ...] = ()  # at least one of these earlier rows; the step follows any that is a step too
    excludes: tuple[str, ...] = ()  # earlier rows
    seconds: tuple[float, float] = (0, 0)  # the range of a fault's duration
    repeats: int = 1  # at most
    alone: bool = False  # the step overlaps with no other
    phase: Phase = "any"  # "last" is after the clients have stopped and the topics were scanned


@dataclass(frozen=True)
class Step:
    row: Row
    zones: str  # a permutation; the step acts on the first zone, or the first two
    seconds: float
    delay: float  # from the start of its round
    rng: random.Random  # for further choices

    def __str__(self) -> str:
        return f"{self.row.name}({self.zones}" + (f", {self.seconds} s)" if self.seconds else ")")


@dataclass(frozen=True)
class Plan:
    seed: int
    chosen: dict[str, list[Row]]  # by table
    rounds: list[list[Step]]  # the steps of a round overlap; the cluster must recover after each round
    # Only this zone's first broker loses data, so every record keeps two good copies.
    damaged_zone: str

    def __contains__(self, name: str) -> bool:
        return any(row.name == name for rows in self.chosen.values() for row in rows)

    def describe(self) -> list[str]:
        return [*(f"{table}: {' '.join(row.name for row in rows) or 'none'}" for table, rows in self.chosen.items()),
                "schedule: " + "; ".join(" + ".join(map(str, steps)) for steps in self.rounds)]


def choose_rows(seed: int, tables: dict[str, list[Row]], forced: Collection[str],
                excluded: Collection[str]) -> set[str]:
    rows = {row.name: row for table in tables.values() for row in table}
    if unknown := {*forced, *excluded} - rows.keys():
        raise ValueError(f"no such item: {', '.join(sorted(unknown))}")
    required = set(forced)

    def conflicts(name: str, others: set[str]) -> bool:
        return any(other in rows[name].excludes or name in rows[other].excludes for other in others)

    def draw(name: str) -> float:
        return random.Random(f"{seed} {name}").random() / rows[name].chance

    for name, row in reversed(rows.items()):
        if name in required and row.needs and not required.intersection(row.needs):
            possible = [need for need in row.needs if need not in excluded and not conflicts(need, required)]
            if not possible:
                raise ValueError(f"{name} needs {' or '.join(row.needs)}")
            required.add(min(possible, key=draw))
    if wrong := [name for name in sorted(required) if name in excluded or conflicts(name, required)]:
        raise ValueError(f"these items exclude each other, or are excluded: {', '.join(wrong)}")
    chosen = set(required)

    def is_possible(row: Row) -> bool:
        return (row.name not in excluded and not conflicts(row.name, chosen)
                and (not row.needs or bool(chosen.intersection(row.needs))))

    for row in rows.values():
        if draw(row.name) < 1 and is_possible(row):
            chosen.add(row.name)
    chosen.update(sorted((row.name for row in tables["faults"] if is_possible(row)), key=draw)[:FAULTS_MIN])
    return chosen


def schedule_rounds(seed: int, operations: list[Row], faults: list[Row]) -> list[list[Step]]:
    places: dict[str, float] = {}
    steps = []
    for row in (*operations, *faults):
        for number in range(random.Random(f"{seed} {row.name} repeats").randint(1, row.repeats)):
            rng = random.Random(f"{seed} {row.name} {number}")
            place = rng.uniform(max((places.get(need, 0) for need in row.needs), default=0), 1)
            places[row.name] = place
            step = Step(row, "".join(rng.sample(ZONES, len(ZONES))), round(rng.uniform(*row.seconds), 1),
                        rng.uniform(0, 2), rng)
            steps.append((("first", "any", "last").index(row.phase), place, rng.random() < OVERLAP_CHANCE, step))
    rounds: list[list[Step]] = []
    for *_, overlaps, step in sorted(steps, key=lambda entry: entry[:2]):
        rows = [step.row, *(other.row for other in rounds[-1])] if rounds else []
        if (overlaps and len(rows) == 2 and rows[0] != rows[1] and rows[1].name not in step.row.needs
                and not any(row.alone or row.phase != "any" for row in rows) and any(row in faults for row in rows)):
            rounds[-1].append(step)
        else:
            rounds.append([step])
    return rounds


def make_plan(seed: int, tables: dict[str, list[Row]], forced: Collection[str] = (),
              excluded: Collection[str] = ()) -> Plan:
    """Raises ValueError if the forced and excluded items contradict each other."""
    names = choose_rows(seed, tables, forced, excluded)
    chosen = {table: [row for row in rows if row.name in names] for table, rows in tables.items()}
    return Plan(seed, chosen, schedule_rounds(seed, chosen["operations"], chosen["faults"]),
                random.Random(f"{seed} damaged zone").choice(ZONES))
