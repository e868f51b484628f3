"""Follows the quoted #include lines of C files. Conditionals are ignored, so the result errs toward more files."""
import os
import re
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.MULTILINE)


def find_affected_files(root: Path, sources: Iterable[str], changed: set[str]) -> set[str]:
    """Returns the changed files, and the sources and headers that include one of them, directly or indirectly."""
    includers = defaultdict(list)
    unread = list(sources)
    seen = set(unread)
    while unread:
        path = unread.pop()
        for name in INCLUDE.findall((root / path).read_text(errors="replace")):
            for header in (name, os.path.normpath(Path(path).parent / name)):
                includers[header].append(path)
                if header not in seen and (root / header).is_file():
                    seen.add(header)
                    unread.append(header)
    affected, unvisited = set(changed), list(changed)
    while unvisited:
        found = set(includers[unvisited.pop()]) - affected
        affected |= found
        unvisited += found
    return affected
