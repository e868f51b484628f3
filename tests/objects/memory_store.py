"""An S3 server that keeps one bucket in memory. It has the calls that klamm uses, and does not check signatures.

    with MemoryStore() as store, Proxy(store.port) as proxy:
        store.objects  # the contents of each key; a test can change them"""
import threading
from collections.abc import Callable
from contextlib import suppress
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Self
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.etree import ElementTree
from xml.sax.saxutils import escape

PAGE_ENTRIES = 100
STATUS = {"SignatureDoesNotMatch": 403, "InvalidObjectState": 403, "NoSuchKey": 404, "PreconditionFailed": 412,
          "InvalidRange": 416, "InternalError": 500, "SlowDown": 503}
Response = tuple[int, bytes, dict[str, str]]


def make_error(code: str) -> Response:
    return STATUS[code], f"<Error><Code>{code}</Code><Message>{code}</Message></Error>".encode(), {}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: "MemoryStore"

    def handle(self) -> None:
        with suppress(ConnectionError):
            super().handle()

    def log_message(self, *_: object) -> None:
        pass

    def answer_request(self) -> None:
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        if len(body) < size:
            raise ConnectionResetError
        url = urlsplit(self.path)
        status, data, headers = self.server.execute(self.command, unquote(url.path)[1:].partition("/")[2],
                                                    dict(parse_qsl(url.query)), self.headers, body)
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(data))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_PUT = do_POST = do_DELETE = answer_request


class MemoryStore(ThreadingHTTPServer):
    """Listens on a free port of 127.0.0.1. If `choose_error` returns a key of STATUS, the request fails with it.
    `alter_upload` returns what is stored for a key and its contents; None stores nothing."""
    request_queue_size = 128

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.port = self.server_address[1]
        self.objects: dict[str, bytes] = {}
        self.choose_error: Callable[[], str | None] = lambda: None
        self.alter_upload: Callable[[str, bytes], bytes | None] = lambda key, data: data

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.socket.close()

    def execute(self, method: str, key: str, query: dict[str, str], headers: Message, body: bytes) -> Response:
        if code := self.choose_error():
            return make_error(code)
        if method == "GET":
            return self.read_object(key, headers.get("Range")) if key else self.list_page(query)
        if method == "PUT":
            return self.write_object(key, headers, body)
        if method == "DELETE":
            self.objects.pop(key, None)
            return 204, b"", {}
        for element in ElementTree.fromstring(body).iterfind("{*}Object/{*}Key"):
            self.objects.pop(element.text or "", None)
        return 200, b"<DeleteResult/>", {}

    def write_object(self, key: str, headers: Message, body: bytes) -> Response:
        source = headers.get("X-Amz-Copy-Source")
        data = self.objects.get(source[1:].partition("/")[2]) if source else body
        if data is None:
            return make_error("NoSuchKey")
        if (data := self.alter_upload(key, data)) is not None:
            if "If-None-Match" not in headers:
                self.objects[key] = data
            elif key in self.objects or self.objects.setdefault(key, data) is not data:
                return make_error("PreconditionFailed")
        return 200, b"<CopyObjectResult/>" if source else b"", {"ETag": '"0"'}

    def read_object(self, key: str, span: str | None) -> Response:
        data = self.objects.get(key)
        if data is None:
            return make_error("NoSuchKey")
        if not span:
            return 200, data, {}
        first, last = map(int, span.removeprefix("bytes=").split("-"))
        if first >= len(data):
            return make_error("InvalidRange")
        last = min(last, len(data) - 1)
        return 206, data[first:last + 1], {"Content-Range": f"bytes {first}-{last}/{len(data)}"}

    def list_page(self, query: dict[str, str]) -> Response:
        prefix, entries = query.get("prefix", ""), {}
        for key, data in self.objects.copy().items():
            if key.startswith(prefix) and key > query.get("start-after", ""):
                name, slash, _ = key[len(prefix):].partition("/")
                if slash and "delimiter" in query:
                    entries[f"{prefix}{name}/"] = (f"<CommonPrefixes><Prefix>{escape(prefix + name)}/</Prefix>"
                                                   "</CommonPrefixes>")
                else:
                    entries[key] = f"<Contents><Key>{escape(key)}</Key><Size>{len(data)}</Size></Contents>"
        names = sorted(name for name in entries if name > query.get("continuation-token", ""))
        page, end = names[:PAGE_ENTRIES], "<IsTruncated>false</IsTruncated>"
        if len(names) > len(page):
            end = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{escape(page[-1])}</NextContinuationToken>"
        return 200, f"<ListBucketResult>{''.join(map(entries.__getitem__, page))}{end}</ListBucketResult>".encode(), {}
