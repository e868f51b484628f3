#!/usr/bin/env python3
"""Fails when the #include lines form a cycle between folders.

A folder and its subfolders may include each other. Seen from outside, a subfolder counts as part of its parent, so
a/x > b > a is a cycle."""
import posixpath
import sys
from collections import defaultdict
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise

from folders import AREAS, ROOT, list_files
from includes import INCLUDE


def find_siblings(source: str, header: str) -> tuple[str, str] | None:
    """Returns the two folders at which the paths diverge, or None if one file's folder contains the other file."""
    ours, theirs = (posixpath.dirname(path).split("/") for path in (source, header))
    for depth, (our, their) in enumerate(zip(ours, theirs, strict=False), start=1):
        if our != their:
            return "/".join(ours[:depth]), "/".join(theirs[:depth])
    return None


def main() -> int:
    includers: dict[str, dict[str, str]] = defaultdict(dict)
    for source in list_files(*(f"{area}/*.[ch]" for area in AREAS)):
        for header in INCLUDE.findall((ROOT / source).read_text()):
            if siblings := find_siblings(source, header):
                includers[siblings[1]][siblings[0]] = f"{source} includes {header}"
    try:
        TopologicalSorter(includers).prepare()
    except CycleError as error:
        cycle = error.args[1]
        print(f"an include cycle crosses folders: {' > '.join(cycle)}")
        for upper, lower in pairwise(cycle):
            print(f"  {includers[lower][upper]}")
        return 1
    print("lint include cycles: ok")
    return 0


if __name__ == "__main__":
    sys.exit(main())
