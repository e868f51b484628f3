#!/usr/bin/env python3
"""Fails when the tables of properties say of a key that klamm obeys it (USED) and no code reads it, or the reverse."""
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# These judge and describe values; nothing there does what a value says.
JUDGES = ("api/config/", "broker/config/config_dynamic.c", "broker/config/config_places.c", "broker/config/config_describe.c",
          "broker/controller/core/config_checks.c")

CHECKED = {"early.start.listeners"}  # read, to refuse what Kafka refuses


def literals():
    """Names in quotes in the broker's code."""
    found = set()
    for path in subprocess.run(["git", "ls-files", "broker/*.c"], cwd=ROOT, text=True, capture_output=True, check=True).stdout.split():
        if not path.endswith("_test.c") and not path.startswith(JUDGES):
            found |= set(re.findall(r'"((?:[a-z0-9]+\.)+[a-z0-9]+|listeners)"', (ROOT / path).read_text()))
    return found - CHECKED


def table(name):
    """{key: (whether it is marked, its synonyms)}"""
    text = (ROOT / f"api/config/config_{name}_keys.c").read_text()
    rows = re.findall(r'^    K\("([^"]+)"(.*?)(?=^    K\(|^\};)', text, re.S | re.M)
    assert rows, name
    return {key: (bool(re.search(r"\bUSED\b", rest)), re.findall(r'"([^"]*)"', rest)) for key, rest in rows}


def main():
    read, bad = literals(), []
    tables = {name: table(name) for name in ("topic", "group", "broker")}
    for name, rows in tables.items():
        for key, (marked, texts) in rows.items():
            if marked != (key in read):
                bad.append(f"{name} {key}: " + ("USED, and no code reads it" if marked else "read by code, and not USED"))
            if name != "broker" and key in read:  # the broker's own value counts where a topic has none
                read |= {synonym.split("*")[0] for text in texts[-1:] for synonym in text.split(",")}
    print("\n".join(bad) or "lint properties: ok")
    return bool(bad)


if __name__ == "__main__":
    sys.exit(main())
