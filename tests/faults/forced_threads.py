"""Verifies from the brokers' logs that KLAMM_TEST_THREADS took effect."""
import os
import re
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

from nodes import Cluster

VARIABLE = "KLAMM_TEST_THREADS"
STARTED = re.compile(r" test_threads\b.*\bmode=(\w+)")
STOPPED = re.compile(r" threads_stopped\b.*")
COUNTS = re.compile(r"\b(streams_lent|jobs)=(\d+)")


def count_events(logs: Iterable[Path]) -> Counter[str]:
    """Returns the number of starts in each mode, and the sums of `streams_lent` and `jobs` over all clean stops."""
    counts: Counter[str] = Counter()
    for log in logs:
        text = log.read_text(errors="replace")
        counts.update(STARTED.findall(text))
        for line in STOPPED.findall(text):
            for name, value in COUNTS.findall(line):
                counts[name] += int(value)
    return counts


def report_thread_use(counts: Counter[str], mode: str) -> bool:
    """Prints the counts. Returns whether brokers started in `mode` and gave both streams and jobs to their threads."""
    used = all(counts[name] > 0 for name in (mode, "streams_lent", "jobs"))
    print(f"{'ok  ' if used else 'FAIL'}  brokers_used_their_threads: {counts[mode]} starts with {VARIABLE}={mode}, "
          f"streams_lent={counts['streams_lent']} jobs={counts['jobs']}", flush=True)
    return used


def check_cluster(cluster: Cluster) -> list[bool]:
    """If threads are forced on, stops the brokers cleanly so that they log their counts. Returns the results."""
    mode = os.environ.get(VARIABLE)
    if mode not in ("random", "always"):
        return []
    brokers = cluster.of("broker", "klamm")
    wrong = [f"{node.host} did not stop after SIGTERM" for node in brokers if not node.terminate()]
    wrong += [f"{node.host} did not log test_threads mode={mode}" for node in brokers
              if not count_events([node.dir / "log.txt"])[mode]]
    for line in wrong:
        print("FAIL ", line)
    return [not wrong, report_thread_use(count_events(node.dir / "log.txt" for node in brokers), mode)]
