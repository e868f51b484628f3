"""Reads the permissions of controlplane/rest/services, whose macro calls are also valid Python."""
import re
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# These have resource types of their own, which alarms_test.py and cloudwatch_logs_test.py test.
TESTED_ELSEWHERE = {"cloudwatch", "logs"}


def read_source(path):
    return re.sub(r"/\*.*?\*/", "", path.read_text(), flags=re.DOTALL)


KEYS_SOURCE = read_source(ROOT / "controlplane/permissions/table.c")
SOURCES = {re.search(r'\.signing_name = "([\w-]+)"', path.read_text())[1]: read_source(path)
           for path in sorted((ROOT / "controlplane/rest/services").glob("*.c")) if path.stem not in TESTED_ELSEWHERE}


@dataclass
class Row:
    """A source is a pair such as ("MEMBER", "UserName")."""
    service: str
    operation: str
    action: str = ""
    resource: str = "NONE"
    identifier: tuple | None = None
    when: tuple | None = None
    tag_format: str | None = None
    tags: tuple | None = None
    keys: dict = field(default_factory=dict)
    strict: bool = False
    unrestricted: bool = False


class Macros(dict):
    """A name that is not a macro, such as a resource type, stands for itself."""

    def __missing__(self, name):
        return name


class Key(str):
    """KEY is both a macro and a resource type."""
    __slots__ = ()

    def __call__(self, name, source):
        return name, source


class Keys(Key):
    """KEYS is both a macro and a tag format."""
    __slots__ = ()

    def __call__(self, *keys):
        return {"keys": dict(keys)}


def make_source(origin):
    return lambda name: (origin, name)


MACROS = Macros(
    ROW=lambda operation, *parts: {"operation": operation, **{k: v for part in parts for k, v in part.items()}},
    ACTION=lambda name: {"action": name},
    ON=lambda resource, source: {"resource": str(resource), "identifier": source},
    FIND=lambda finder, source: {"resource": finder, "identifier": source},
    IF=lambda source: {"when": source},
    TAGS=lambda tag_format, source: {"tag_format": str(tag_format), "tags": source},
    RESOURCE=lambda name, keys: (str(name), keys["keys"]),
    SERVICE=lambda prefix, keys: (prefix, keys["keys"]),
    KEY=Key("KEY"), KEYS=Keys("KEYS"), STRICT={"strict": True}, UNRESTRICTED={"unrestricted": True}, NOTHING=None,
    STORED_TAGS=("STORED_TAGS", None),
    **{origin: make_source(origin) for origin in ("MEMBER", "PATH", "QUERY", "CONSTANT", "DERIVED", "STORED")})


def read_array(source, name):
    body = re.search(rf" {name}\[\w*\] = \{{(.*?)\n\}};", source, re.DOTALL)[1].replace("{ .operation = NULL },", "")
    return eval(f"[{body}]", {"__builtins__": {}}, MACROS)


def read_rows():
    rows = [Row(service, **fields) for service, source in SOURCES.items()
            for fields in read_array(source, "permissions")]
    for row in rows:
        own = row.operation.startswith("Klamm")
        row.action = row.action or ("klamm:" + row.operation[5:] if own else f"{row.service}:{row.operation}")
    assert len(rows) == sum(source.count('ROW("') for source in SOURCES.values()), "some rows were not read"
    return rows


ROWS = read_rows()
RESOURCE_KEYS = dict(read_array(KEYS_SOURCE, "resources"))
SERVICE_KEYS = dict(read_array(KEYS_SOURCE, "service_keys"))
ROUTES = {name: (method, pattern) for name, method, pattern
          in re.findall(r'\("(\w+)",\s+\w+,\s+"([A-Z]+)",\s+"(/[^"]*)"',
                        read_source(ROOT / "controlplane/rest/routes.c"))}
