"""The tables of docs/reference/instance-types.md and docs/reference/kafka-versions.md."""
import json
import textwrap
from collections import defaultdict
from typing import Any

from common import format_names, format_table, run_program

PARTITION_COLUMNS = ["Recommended partitions", "Maximum partitions"]


def read_table(name: str) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = json.loads(run_program("scripts/reference/controlplane_clusters"))[name]
    return rows


def format_type(row: dict[str, Any], *figures: float) -> list[str]:
    numbers = [row["vcpus"], row["memory_gib"], row["partitions_recommended"], row["partitions_max"], *figures]
    return [f"`{row['name']}`", *(f"{number:,g}" if number else "none" for number in numbers)]


def standard_types() -> str:
    return format_table(
        ["Type", "vCPUs", "Memory (GiB)", *PARTITION_COLUMNS, "Network (Gbit/s)", "Provisioned throughput (MiB/s)"],
        (format_type(row, row["network_mbps"] / 1000, row["throughput_mib_max"])
         for row in read_table("types") if not row["express"]))


def express_types() -> str:
    return format_table(
        ["Type", "vCPUs", "Memory (GiB)", *PARTITION_COLUMNS, "Cache (GiB)", "Ingress (MB/s)", "Egress (MB/s)"],
        (format_type(row, row["cache_gib"], row["ingress_kb_per_s"] / 1000, row["egress_kb_per_s"] / 1000)
         for row in read_table("types") if row["express"]))


def versions() -> str:
    groups: dict[tuple[str, str], list[str]] = defaultdict(list)
    for row in read_table("versions"):
        groups[row["kind"], row["release"]].append(row["name"])
    return format_table(["Names", "Group", "Feature level"],
                        ([format_names(names), *group] for group, names in groups.items()))


def allowed_properties() -> str:
    rows = read_table("allowed")
    items = {"Read-only on Express brokers": [row["name"] for row in rows if row["fixed_on_express"]],
             "Others": [row["name"] for row in rows if not row["fixed_on_express"]]}
    return "\n".join(textwrap.fill(f"- **{title}:** {format_names(names)}", 120, subsequent_indent="  ")
                     for title, names in items.items())


def removed_properties() -> str:
    groups: dict[str, list[str]] = defaultdict(list)
    for row in read_table("removed"):
        effect = (f"None: {row['reason']}." if row["reason"] else
                  f"Sets {format_names(row['successors'], ' and ')}, unless they are set explicitly.")
        groups[effect].append(f"{row['name']}*" if row["name"].endswith(".") else row["name"])
    return format_table(["Property", "Effect"], ([format_names(names), effect] for effect, names in groups.items()))
