"""The operations of klammd's APIs, from the descriptors in controlplane/rest/services."""
import json
import re
import textwrap
from typing import Any

from common import format_names, format_table, run_program

# The other services that are listed first, by their signing names.
FIRST_SERVICES = ("iam", "sts", "kms", "secretsmanager", "acm-pca", "ec2")
# The name of a path parameter, by the segment before it.
PARAMETERS = {"clusters": "CLUSTER", "replicators": "REPLICATOR", "operations": "OPERATION", "authorities": "AUTHORITY",
              "nodes": "NODE", "topics": "TOPIC", "groups": "GROUP", "users": "USER", "security-groups": "ID",
              "metrics-tokens": "NAME"}
PREFIX = "/klamm/v1"
CLUSTER_PREFIX = "/clusters/CLUSTER"


def read_table(name: str) -> Any:
    return json.loads(run_program("scripts/reference/controlplane_tables"))[name]


def is_own(operation: Any) -> bool:
    return bool(operation["name"].startswith("Klamm"))


def list_aws_operations(service: Any) -> list[Any]:
    return [operation for operation in service["operations"] if not is_own(operation)]


def format_msk_operations() -> str:
    routes = list_aws_operations(read_table("services")["kafka"])
    rows = [(f"`{r['name']}`", "Not supported" if not r["served"] else "Partial" if r["note"] else "Supported",
             r["note"] or "") for r in sorted(routes, key=lambda r: (r["served"], not r["note"], r["name"]))]
    served = sum(route["served"] for route in routes)
    return (f"klamm serves {served} of the {len(routes)} operations.\n\n"
            + format_table(("Operation", "Status", "Limits"), rows))


def format_own_routes(scope: str) -> str:
    """`scope` is "cluster" for the routes below a cluster's path, and "installation" for the others."""
    is_cluster = {"cluster": True, "installation": False}[scope]
    rows = []
    for route in (route for service in read_table("services").values() for route in service["operations"]):
        if not is_own(route):
            continue
        if not route["note"]:
            raise ValueError(f"{route['name']} has no purpose in its table of operations")
        path = re.sub(r"([\w-]+)/\{\}", lambda m: f"{m[1]}/{PARAMETERS[m[1]]}", route["path"].removeprefix(PREFIX))
        if path.startswith(CLUSTER_PREFIX) == is_cluster:
            rows.append((path.replace(CLUSTER_PREFIX, "..."), route))
    return format_table(("Request", "Purpose", "IAM actions"),
                        [(f"`{route['method']} {path}`", route["note"], format_names(route["actions"]) or "none")
                         for path, route in sorted(rows, key=lambda row: row[0])])


def format_other_services() -> str:
    services, paragraphs = read_table("services"), []
    for name in dict.fromkeys([*FIRST_SERVICES, *services]):
        served = sorted(o["name"] for o in list_aws_operations(services[name]) if o["served"])
        if name != "kafka":
            paragraphs.append(textwrap.fill(f"**{services[name]['title']}:** {format_names(served)}", 120))
    return "\n\n".join(paragraphs)


def format_missing_operations() -> str:
    routes = list_aws_operations(read_table("services")["kafka"])
    missing = sorted(route["name"] for route in routes if not route["served"])
    return textwrap.fill(f"klamm serves {len(routes) - len(missing)} of the {len(routes)} operations of the MSK API. "
                         f"It refuses the others by name: {', '.join(missing)}.", 120)
