#!/usr/bin/env python3
"""Checks that a seed fixes its plan, and that plans obey the constraints of their rows."""
import sys
from pathlib import Path

from plan import Row, make_plan

sys.path.append(str(Path(__file__).resolve().parents[1] / "integration"))
from harness import run

SEEDS = range(200)
TABLES = {
    "features": [Row("tiering", 0.3, print), Row("express", 0.3, print, excludes=("tiering",))],
    "operations": [Row("upgrade", 0.5, print, phase="first"), Row("tier", 0.5, print, excludes=("tiering", "express")),
                   Row("scale", 0.5, print), Row("restore", 0.5, print, needs=("express",), phase="last")],
    "faults": [Row("kill", 0.3, print, seconds=(1, 5), repeats=2), Row("cut", 0.3, print),
               Row("damage", 0.3, print, alone=True), Row("store", 0.3, print, needs=("tiering", "express", "tier"))],
}


def list_rounds(plan):
    return [[step.row.name for step in steps] for steps in plan.rounds]


def test_a_seed_fixes_its_plan():
    plans = [make_plan(seed, TABLES).describe() for seed in SEEDS]
    assert plans == [make_plan(seed, TABLES).describe() for seed in SEEDS]
    assert len({tuple(plan) for plan in plans}) > len(SEEDS) / 2


def test_excluding_an_item_keeps_the_other_steps():
    for seed in SEEDS:
        full, reduced = ([str(step) for steps in make_plan(seed, TABLES, excluded=excluded).rounds for step in steps
                          if step.row.name != "scale" or excluded] for excluded in ((), ("scale",)))
        assert full == reduced, (seed, full, reduced)


def test_plans_obey_their_rows():
    overlaps = 0
    for seed in SEEDS:
        plan = make_plan(seed, TABLES)
        rounds = list_rounds(plan)
        assert sum(name in plan for name in ("tiering", "express", "tier")) <= 1
        assert "restore" not in plan or ("express" in plan and rounds[-1] == ["restore"])
        assert "upgrade" not in plan or rounds[0] == ["upgrade"]
        assert "damage" not in plan or ["damage"] in rounds
        assert len(plan.chosen["faults"]) >= 2 and not any({"tier", "scale"} <= set(names) for names in rounds)
        places = {name: number for number, names in enumerate(rounds) for name in names}
        assert "store" not in plan or "tiering" in plan or "express" in plan or places["tier"] < places["store"]
        overlaps += any(len(names) > 1 for names in rounds)
    assert overlaps


def test_a_forced_item_brings_what_it_needs():
    for seed in SEEDS:
        plan = make_plan(seed, TABLES, ["restore"], ["kill"])
        assert "restore" in plan and "express" in plan and "tiering" not in plan and "kill" not in plan


def test_contradictions_are_refused():
    for forced, excluded in ((["typo"], []), (["kill"], ["kill"]), (["restore"], ["express"]),
                             (["restore", "tiering"], [])):
        try:
            make_plan(0, TABLES, forced, excluded)
        except ValueError:
            continue
        raise AssertionError(f"{forced} without {excluded} was accepted")


if __name__ == "__main__":
    run([test for name, test in list(globals().items()) if name.startswith("test_")])
