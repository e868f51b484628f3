"""The tables of Prometheus metrics, read from the C files that call metrics_family or metrics_single.

No running program can list them, because a family appears only with its feature: tiered storage, a replicator, etcd.
After macro expansion, each string literal that is the name of a family is therefore paired with the next type and
help text. A family that cannot be paired, or a file that belongs to no table, is an error."""
import functools
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from common import ROOT, format_table

# The first matching prefix of a path selects its table.
TABLES = {"broker/controller/": "controller", "broker/net/": "requests", "broker/lag/": "lag", "broker/": "broker",
          "controlplane/collect/replicator": "replicator", "controlplane/fleet/tasks/task_page.c": "replicator",
          "controlplane/": "klammd", "agent/": "agent",
          "common/metrics/metrics_node.c": "node", "common/metrics/metrics_process.c": "process"}
# The MBean of the `name` labels in a function or array that does not name a family before them. None: not labels.
MBEANS: dict[str, dict[str, str | None]] = {
    "broker/controller/monitor.c": {"put_partitions": "kafka_controller_KafkaController_Value",
                                    "put_brokers": "kafka_controller_KafkaController_Value"},
    "broker/lag/table_metrics.c": {"put_totals": "kafka_consumer_group_ConsumerLagMetrics_Value",
                                   "put_partitions": "kafka_consumer_group_ConsumerLagMetrics_Value"},
    "broker/net/request_metrics.c": {"find_type": None, "put_meters": "kafka_network_RequestMetrics_MeanRate",
                                     "put_measures": "kafka_network_RequestMetrics_Mean"},
    "broker/runtime/monitor_page.c": {"topic_metrics": "kafka_server_BrokerTopicMetrics_MeanRate",
                                     "remote_metrics": "kafka_server_BrokerTopicMetrics_MeanRate",
                                     "replica_metrics": "kafka_server_ReplicaManager_MeanRate",
                                     "put_replicas": "kafka_server_ReplicaManager_Value",
                                     "put_log": "kafka_log_Log_Value",
                                     "put_in_sync": "kafka_cluster_Partition_Value"},
    "broker/tiering/tiering_metrics.c": {"put_gauges": "kafka_server_BrokerTopicMetrics_Value"},
}
LITERAL = r'"((?:[^"\\\n]|\\.)*)"'
FAMILY = re.compile(r"(?:klamm|node|process)_\w+")
NAME_LABEL = re.compile(r"[A-Z][a-z][A-Za-z]*")
METER = re.compile(r"_(?:Count|[A-Za-z]*Rate)$")
HISTOGRAM = re.compile(r"_(?:Mean|Max|\d+thPercentile)$")


@dataclass
class Family:
    name: str
    type: str = ""
    help: str = ""


@functools.cache
def find_sources() -> dict[str, list[Path]]:
    sources: dict[str, list[Path]] = {}
    for area in ("agent", "api", "broker", "common", "controlplane", "replicator"):
        for path in sorted((ROOT / area).rglob("*.c")):
            if path.name.endswith("_test.c") or path == ROOT / "common/metrics/metrics.c":
                continue
            if re.search(r"\bmetrics_(family|single)\(", path.read_text()):
                tables = [table for prefix, table in TABLES.items() if str(path).startswith(f"{ROOT}/{prefix}")]
                if not tables:
                    raise ValueError(f"{path} exports metrics, but belongs to no table")
                sources.setdefault(tables[0], []).append(path)
    return sources


@functools.cache
def expand_macros(path: Path) -> str:
    text = re.sub(r"^#include.*", "", path.read_text(), flags=re.M)
    return subprocess.run(["cc", "-E", "-P", "-imacros", ROOT / "common/metrics/meter.h", "-"], input=text, check=True,
                          stdout=subprocess.PIPE, text=True).stdout


def list_literals(code: str) -> list[str]:
    """Adjacent literals are joined, as the compiler does."""
    runs = re.finditer(rf"'(?:[^'\\]|\\.)'|(?P<run>(?:{LITERAL}\s*)+)", code)
    return ["".join(re.findall(LITERAL, run["run"])) for run in runs if run["run"]]


def read_families(path: Path, table: str) -> Iterator[Family]:
    code = expand_macros(path)
    if path.name == "task_page.c":  # its families are named after the kind of task
        code = code.replace("%s", table)
    # A table without a column for the type leaves it to the call that takes the name from the table.
    shared_types = set(re.findall(r'metrics_(?:family|single)\(m, [^",]+, "(counter|gauge)"', code))
    waiting: list[Family] = []
    for literal in list_literals(code):
        if FAMILY.fullmatch(literal):
            waiting.append(Family(literal + "*" if literal.endswith("_") else literal))
        elif waiting and literal in ("counter", "gauge"):
            waiting[-1].type = literal
        elif waiting and re.match(r"[A-Z0-9]\S* ", literal):
            family = waiting.pop(0)
            if not family.type and len(shared_types) != 1:
                raise ValueError(f"{path}: the type of {family.name} is unknown")
            yield Family(family.name, family.type or min(shared_types), literal.rstrip(".") + ".")
    if waiting:
        raise ValueError(f"{path}: {waiting[0].name} has no help text")
    for name in re.findall(r'metrics_(?:family|single)\(m,\s*"(\w+)"', code):
        if not FAMILY.fullmatch(name) and not name.startswith("kafka_"):
            raise ValueError(f"{path}: {name} has an unknown prefix")


def read_mbeans(path: Path) -> Iterator[tuple[str, str | None]]:
    """Yields each `kafka_` family with None, and with each value of its `name` label."""
    for definition in re.split(r"^};?$", expand_macros(path), flags=re.M):
        family = None
        for literal in list_literals(definition):
            if literal.startswith("kafka_"):
                family = literal
                yield family, None
            elif NAME_LABEL.fullmatch(literal) and family:
                yield family, literal
            elif NAME_LABEL.fullmatch(literal):
                known = MBEANS.get(str(path.relative_to(ROOT)), {})
                owner = re.findall(r"^static [^(=;{]*?(\w+)(?:\(|\[\] =)", definition, re.M)
                if not owner or owner[-1] not in known:
                    raise ValueError(f"{path}: add the MBean of {literal} to MBEANS")
                if mbean := known[owner[-1]]:
                    yield mbean, literal


def families(table: str) -> str:
    found = [family for path in find_sources()[table] for family in read_families(path, table)]
    return format_table(("Metric", "Type", "Meaning"),
                        ((f"`{f.name}`", f.type, f.help) for f in sorted(found, key=lambda f: f.name)))


def mbeans(table: str) -> str:
    """The families of one meter or histogram share a row."""
    rows: dict[tuple[str, str], dict[str, None]] = {}
    for path in find_sources()[table]:
        for family, label in read_mbeans(path):
            kind = "meter" if METER.search(family) else "histogram" if HISTOGRAM.search(family) else "untyped"
            labels = rows.setdefault((HISTOGRAM.sub("_*", METER.sub("_*", family)), kind), {})
            if label:
                labels[f"`{label}`"] = None
    return format_table(("Metric", "Type", "Values of the label `name`"),
                        ((f"`{name}`", kind, ", ".join(labels)) for (name, kind), labels in sorted(rows.items())))
