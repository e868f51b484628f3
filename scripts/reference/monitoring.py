"""The tables of CloudWatch metrics and event types, from controlplane_monitoring.c."""
import json
import re
from typing import Any

from common import ROOT, format_names, format_table, run_program

LEVELS = ("DEFAULT", "PER_BROKER", "PER_TOPIC_PER_BROKER", "PER_TOPIC_PER_PARTITION")
RECORDED_EVENT = re.compile(r'\b(?:\w+_(?:put|with)|admin|add|record)_event\([^;"]*"([A-Z_]+)"')


def read_tables() -> Any:
    return json.loads(run_program("scripts/reference/controlplane_monitoring"))


def format_dimensions(entry: dict[str, Any]) -> str:
    names = format_names(entry["dimensions"], " + ") or "none"
    return f"{names} (from `{LEVELS[entry['level']]}`)" if entry["level"] else names


def cloudwatch_metrics(table: str) -> str:
    """`table` is a namespace of cluster metrics, or "replicator"."""
    tables = read_tables()
    by_name: dict[str, list[dict[str, Any]]] = {}
    for entry in tables["cluster"] + tables["replicator"]:
        if entry["table"] == table:
            by_name.setdefault(entry["name"], []).append(entry)
    rows = []
    for name, entries in sorted(by_name.items()):
        if not entries[0]["description"]:
            raise ValueError(f"the CloudWatch metric {name} has no description")
        dimensions = dict.fromkeys(map(format_dimensions, entries))
        rows.append((f"`{name}`", entries[0]["unit"], "; ".join(dimensions), entries[0]["description"]))
    if not rows:
        raise ValueError(f"there are no metrics in {table}")
    return format_table(("Metric", "Unit", "Other dimensions", "Meaning"), rows)


def event_types() -> str:
    types = dict(read_tables()["events"])
    # klammd asserts this too, but only on the paths that a test takes.
    recorded = {name for path in ROOT.glob("controlplane/**/*.c") for name in RECORDED_EVENT.findall(path.read_text())}
    if missing := sorted(name for name in recorded | types.keys() if not types.get(name)):
        raise ValueError(f"controlplane/store/event_types.c does not describe {missing}")
    return format_table(("Type", "Meaning"), ((f"`{name}`", description) for name, description in types.items()))
