#!/usr/bin/env python3
"""Fails when a call cycle between files crosses folders, or a folder has too many lines of product code.

Calls are read from the object files in KLAMM_BUILD (default build/debug), so the programs must be built. This finds
what the include rules cannot: a function that is declared in one folder and defined in another."""
import os
import posixpath
import subprocess
import sys
from collections import Counter, defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / os.environ.get("KLAMM_BUILD", "build/debug")
AREAS = ("common", "api", "broker", "controlplane", "agent", "replicator")
FOLDER_LINES_MAX = 7500
# Groups convert between protocols, so this folder and its subfolders are one layer.
ONE_LAYER = "broker/group"


def list_files(*patterns: str) -> list[str]:
    return subprocess.run(["git", "ls-files", *patterns], cwd=ROOT, check=True, stdout=subprocess.PIPE,
                          text=True).stdout.split()


def read_calls() -> dict[str, set[str]]:
    """Maps each source file to the files whose functions or data it uses."""
    sources = {f"{path[:-2]}.o": path for path in list_files(*(f"{area}/*.c" for area in AREAS))
               if not path.endswith("_test.c")}
    done = subprocess.run(["nm", "-APg", *sources], cwd=BUILD, check=False, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"{done.stderr.splitlines()[0]}\nRun `make programs` first.")
    definitions, uses = {}, defaultdict(set)
    for line in done.stdout.splitlines():
        name, symbol, kind = line.split()[:3]
        source = sources[name.removesuffix(":")]
        if kind == "U":
            uses[source].add(symbol)
        else:
            definitions[symbol] = source
    return {source: {definitions[s] for s in uses[source] if s in definitions} for source in sources.values()}


def find_reachable(calls: dict[str, set[str]], start: str) -> set[str]:
    seen, pending = set(), [start]
    while pending:
        new = calls[pending.pop()] - seen
        seen |= new
        pending.extend(new)
    return seen


def find_layer(path: str) -> str:
    return ONE_LAYER if path.startswith(f"{ONE_LAYER}/") else posixpath.dirname(path)


def check_cycles() -> list[str]:
    calls = read_calls()
    reachable = {source: find_reachable(calls, source) for source in calls}
    cycles = {tuple(sorted(other for other in others if source in reachable[other]))
              for source, others in reachable.items()}
    return [f"a call cycle crosses folders: {' '.join(cycle)}" for cycle in sorted(cycles)
            if len(set(map(find_layer, cycle))) > 1]


def check_sizes() -> list[str]:
    lines = Counter()
    for path in list_files(*(f"{area}/*.[ch]" for area in AREAS), ":!*_test.c"):
        lines[posixpath.dirname(path)] += (ROOT / path).read_bytes().count(b"\n")
    return [f"{folder} has {count} lines, more than {FOLDER_LINES_MAX}; split it" for folder, count in lines.items()
            if count > FOLDER_LINES_MAX]


def main() -> int:
    problems = check_cycles() + check_sizes()
    print("\n".join(problems) or "lint folders: ok")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
