"""Kafka messages as dictionaries, encoded and decoded with the field tables in api/kafka/msg.

    with Connection(address, port) as c:
        c.call("Metadata", {"topics": [{"name": "t"}]})["topics"][0]["error_code"]

Field names are those of the C structs. A field that is left out has its default, and an array may be given as
`Encoded` elements. Tagged fields are encoded when they are given, and skipped when decoding."""

import re
import socket
import struct
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import raw

TABLES = Path(__file__).resolve().parents[2] / "api/kafka/msg"
NUMBERS = {
    "bool": "?",
    "int8": "b",
    "int16": "h",
    "uint16": "H",
    "int32": "i",
    "uint32": "I",
    "int64": "q",
    "float64": "d",
}
CONSTANTS = {"KF_MAX": 32767, "INT32_MAX": 2**31 - 1, "INT32_MIN": -(2**31), "INT64_MAX": 2**63 - 1}
NO_UUID = bytes(16)


@dataclass(frozen=True)
class Field:
    name: str
    kind: str  # a key of NUMBERS, uuid, string, bytes, records, one or maybe; for an array, that of its elements
    is_array: bool
    of: str | None  # the struct, for one and maybe
    versions: range
    default: int | None  # None: null
    tag: int | None


@dataclass(frozen=True)
class Api:
    name: str
    key: int
    stem: str  # its structs are STEM_request and STEM_response
    versions: range
    flexible_since: int


@dataclass
class Encoded:
    """The elements of an array, already encoded."""

    count: int
    data: bytes


def parse_number(text):
    return CONSTANTS[text] if text in CONSTANTS else int(text, 0)


def parse_field(macro, arguments):
    kind, name, *rest = (word.strip() for word in arguments.split(","))
    of = rest.pop(0) if macro == "S" else None
    is_array = kind == "array" or (kind.endswith("s") and kind not in ("bytes", "records"))
    default, tag = re.search(r"KF_DEF\((.*?)\)", arguments), re.search(r"KF_TAG\((\d+)\)", arguments)
    return Field(
        name,
        "one" if kind == "array" else kind[:-1] if is_array else kind,
        is_array,
        of,
        range(parse_number(rest[0]), parse_number(rest[1]) + 1),
        None if "KF_DEF_NULL" in arguments else parse_number(default[1]) if default else 0,
        int(tag[1]) if tag else None,
    )


def read_tables():
    apis, structs = {}, {}
    served = {
        name: range(int(first), int(last) + 1)
        for name, first, last in re.findall(r'"(\w+)", (\d+), (\d+), KF_ON', (TABLES.parent / "api_keys.h").read_text())
    }
    for source in sorted(TABLES.glob("*.c")):
        message = re.search(r'KF_MESSAGE\((\w+)_request,[^"]*"(\w+)Request",([^)]*)\)', source.read_text())
        if not message:
            continue
        key, _, _, flexible = (parse_number(word.strip()) for word in message[3].split(","))
        apis[message[2]] = Api(message[2], key, message[1], served[message[2]], flexible)
        header = source.with_suffix(".h").read_text().replace("\\\n", " ")
        for name, rows in re.findall(r"#define KF_(\w+)\(F, S\)(.*)", header):
            structs[name.lower()] = [
                parse_field(*row) for row in re.findall(r"\b([FS])\(((?:[^()]|\([^()]*\))*)\)", rows)
            ]
    return apis, structs


APIS, STRUCTS = read_tables()


@cache
def fields_of(name, version):
    return [f for f in STRUCTS[name] if version in f.versions]


def varint(n):
    out = b""
    while n > 0x7F:
        out, n = out + bytes([n & 0x7F | 0x80]), n >> 7
    return out + bytes([n])


class Codec:
    """One version of one API; the latest by default."""

    def __init__(self, api, version=None):
        self.api = APIS[api]
        self.version = self.api.versions[-1] if version is None else version
        self.flexible = self.version >= self.api.flexible_since

    def encode_length(self, n, kind):
        return varint(n + 1) if self.flexible else struct.pack(">h" if kind == "string" else ">i", n)

    def encode_value(self, f, value):
        if f.kind in NUMBERS:
            return struct.pack(">" + NUMBERS[f.kind], value)
        if f.kind == "uuid":
            return value or NO_UUID
        if f.kind == "maybe":
            return b"\1" + self.encode_struct(f.of, value) if value else b"\xff"
        if f.kind == "one":
            return self.encode_struct(f.of, value or {})
        if value is None:
            return self.encode_length(-1, f.kind)
        data = value.encode() if isinstance(value, str) else value or b""
        return self.encode_length(len(data), f.kind) + data

    def encode_field(self, f, value):
        if not f.is_array:
            return self.encode_value(f, value)
        if value is None:
            return self.encode_length(-1, "array")
        if isinstance(value, Encoded):
            return self.encode_length(value.count, "array") + value.data
        return self.encode_length(len(value or ()), "array") + b"".join(self.encode_value(f, v) for v in value or ())

    def encode_struct(self, name, message):
        parts, tagged = [], []
        for f in fields_of(name, self.version):
            if f.tag is None:
                parts.append(self.encode_field(f, message.get(f.name, f.default)))
            elif f.name in message:
                data = self.encode_field(f, message[f.name])
                tagged += [varint(f.tag) + varint(len(data)) + data]
        return b"".join([*parts, varint(len(tagged)), *tagged] if self.flexible else parts)

    def encode_request(self, message):
        """The whole frame, with its size."""
        head = struct.pack(">hhih", self.api.key, self.version, 7, 4) + b"test" + (b"\0" if self.flexible else b"")
        body = self.encode_struct(f"{self.api.stem}_request", message)
        return b"".join([struct.pack(">i", len(head) + len(body)), head, body])

    def decode_length(self, reader, kind):
        return reader.varint() - 1 if self.flexible else reader.take("h" if kind == "string" else "i")

    def decode_value(self, f, reader):
        if f.kind in NUMBERS:
            return reader.take(NUMBERS[f.kind])
        if f.kind == "uuid":
            return reader.bytes(16)
        if f.of:
            return None if f.kind == "maybe" and reader.take("b") < 0 else self.decode_struct(f.of, reader)
        size = self.decode_length(reader, f.kind)
        data = None if size < 0 else reader.bytes(size)
        return data.decode(errors="replace") if f.kind == "string" and data is not None else data

    def decode_struct(self, name, reader):
        message = {}
        for f in fields_of(name, self.version):
            if f.tag is None and f.is_array:
                message[f.name] = [self.decode_value(f, reader) for _ in range(self.decode_length(reader, "array"))]
            elif f.tag is None:
                message[f.name] = self.decode_value(f, reader)
        for _ in range(reader.varint() if self.flexible else 0):
            reader.varint()
            reader.bytes(reader.varint())
        return message

    def decode_response(self, data):
        """`data` is the frame without its size."""
        reader = raw.Reader(data)
        reader.bytes(5 if self.flexible and self.api.name != "ApiVersions" else 4)
        return self.decode_struct(f"{self.api.stem}_response", reader)


class Connection:
    def __init__(self, address, port, seconds=120):
        self.socket = socket.create_connection((address, port), seconds)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.file.close()
        self.socket.close()

    def exchange(self, frame):
        """The response frame without its size, or None if the broker closed the connection."""
        try:
            self.socket.sendall(frame)
            size = self.file.read(4)
        except ConnectionError:
            return None
        return self.file.read(int.from_bytes(size, "big")) if size else None

    def call(self, api, message, version=None):
        codec = Codec(api, version)
        data = self.exchange(codec.encode_request(message))
        assert data is not None, f"{api}: the broker closed the connection"
        return codec.decode_response(data)
