"""Reads the rows of controlplane/permissions/table.c, whose macro calls are also valid Python."""
import re
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
TEXT = re.sub(r"/\*.*?\*/", "", (ROOT / "controlplane/permissions/table.c").read_text(), flags=re.DOTALL)
SERVICES = {array: name for name, array in re.findall(r'\[CALL_\w+\] = \{ "([\w-]+)", (\w+) \}', TEXT)}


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
    IF=lambda source: {"when": source},
    TAGS=lambda tag_format, source: {"tag_format": str(tag_format), "tags": source},
    RESOURCE=lambda name, keys: (str(name), keys["keys"]),
    SERVICE=lambda prefix, keys: (prefix, keys["keys"]),
    KEY=Key("KEY"), KEYS=Keys("KEYS"), STRICT={"strict": True}, UNRESTRICTED={"unrestricted": True}, NOTHING=None,
    STORED_TAGS=("STORED_TAGS", None),
    **{origin: make_source(origin) for origin in ("MEMBER", "PATH", "QUERY", "CONSTANT", "DERIVED", "STORED")})


def read_array(name):
    body = re.search(rf" {name}\[\w*\] = \{{(.*?)\n\}};", TEXT, re.DOTALL)[1].replace("{ .operation = NULL },", "")
    return eval(f"[{body}]", {"__builtins__": {}}, MACROS)


def read_rows():
    rows = [Row(service, **fields) for array, service in SERVICES.items() for fields in read_array(array)]
    for row in rows:
        own = row.operation.startswith("Klamm")
        row.action = row.action or ("klamm:" + row.operation[5:] if own else f"{row.service}:{row.operation}")
    assert len(rows) == len(re.findall(r'^ +ROW\("', TEXT, re.MULTILINE)), "some rows were not read"
    return rows


ROWS = read_rows()
RESOURCE_KEYS = dict(read_array("resources"))
SERVICE_KEYS = dict(read_array("service_keys"))
ROUTES = {name: (method, pattern) for name, method, pattern
          in re.findall(r'\{ "(\w+)", "([A-Z]+)", "(/[^"]*)"', (ROOT / "controlplane/rest/routes.c").read_text())}
