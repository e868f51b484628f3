"""Runs the same scenarios on klamm and on Apache Kafka, and fails on any difference that is not accepted."""
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial, update_wrapper
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests/integration"))
from harness import run
from tiered_broker import TieredBroker
from tiered_differences import DIFFERENCES
from tiered_scenarios import SCENARIOS, missing_store

ENGINES = ("apache", "klamm")


def find_differences(theirs, ours):
    """Yields (label, Apache Kafka's observation, klamm's). Each element of a set is compared on its own."""
    assert [label for label, _ in theirs] == [label for label, _ in ours], "the scenario took different paths"
    for (label, apache), (_, klamm) in zip(theirs, ours, strict=True):
        if isinstance(apache, set):
            yield from ((f"{label}: {item}", item in apache, item in klamm) for item in sorted(apache ^ klamm, key=str))
        elif apache != klamm:
            yield label, apache, klamm


def compare_brokers(scenario, brokers):
    with ThreadPoolExecutor() as pool:
        theirs, ours = pool.map(lambda broker: list(scenario(broker)), brokers)
    accepted = [d for d in DIFFERENCES if scenario.__name__ in d.scenarios]
    seen, problems = [], []
    for label, apache, klamm in find_differences(theirs, ours):
        match = next((d for d in accepted if re.fullmatch(d.label, label) and d.holds(apache, klamm)), None)
        if match:
            seen.append(match)
        else:
            problems.append(f"{label}\n  apache {apache}\n  klamm  {klamm}")
    problems += [f"no longer differs: {d.label}" for d in accepted if d not in seen]
    assert not problems, "\n".join(problems)
    return f"{len(ours)} observations, {len(seen)} accepted differences"


def brokers_without_a_store_agree():
    with ExitStack() as stack:
        return compare_brokers(missing_store, [stack.enter_context(TieredBroker(e, has_store=False)) for e in ENGINES])


def the_guide_lists_each_accepted_difference():
    section = (ROOT / "docs/guides/tiered-storage.md").read_text().split("## Differences from Apache Kafka")[1]
    missing = {d.guide for d in DIFFERENCES if d.guide not in " ".join(section.split())}
    assert not missing, missing


def main():
    with ExitStack() as stack:
        brokers = [stack.enter_context(TieredBroker(engine)) for engine in ENGINES]
        tests = [update_wrapper(partial(compare_brokers, scenario, brokers), scenario) for scenario in SCENARIOS]
        try:
            run([*tests, brokers_without_a_store_agree, the_guide_lists_each_accepted_difference])
        except SystemExit as end:  # as an exception, it would make the brokers print their logs
            return end.code


if __name__ == "__main__":
    sys.exit(main())
