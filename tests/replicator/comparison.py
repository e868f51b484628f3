"""Runs the campaign's checker, tools/compare.c."""
import subprocess

from harness import BUILD

TOOLS = BUILD / "tests/replicator/tools"


class Defect(AssertionError):
    pass


def compare(rule, partitions, original, copy, wait_seconds=0):
    """`original` and `copy` are pairs of a site and a topic. Returns their numbers of records, or raises Defect."""
    places = [word for site, topic in (original, copy) for word in (site.bootstrap(), topic)]
    done = subprocess.run([TOOLS / "compare", rule, str(partitions), str(int(wait_seconds * 1000)), *places],
                          capture_output=True, text=True, check=False)
    if done.returncode == 1:
        raise Defect(f"{done.stdout}{rule}: {original[1]} at {original[0].name}, {copy[1]} at {copy[0].name}")
    assert done.returncode == 0, f"compare exited with status {done.returncode}: {done.stderr}"
    return tuple(int(word) for word in done.stdout.split()[1:])
