"""Starts real S3 servers for tests, on free ports of 127.0.0.1, and a proxy that injects network faults.

    with run_minio() as server, Proxy(server.port) as proxy:
        ...  # use proxy.endpoint, server.bucket and server.credentials_file

The first use of each server installs it from conda-forge into build/tools, which needs micromamba."""
import hashlib
import hmac
import http.client
import os
import re
import socket
import ssl
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal, Self
from urllib.parse import quote
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ROOT / "build/tools"
MINIO = "minio-server=2025.01.20.14.49.07"
SEAWEEDFS = "seaweedfs=4.18"
HOST = "127.0.0.1"
ACCESS_KEY = "klammtest"
SECRET_KEY = "klammtestsecret"
START_SECONDS = 180


class ServerError(Exception):
    pass


@dataclass(frozen=True)
class Server:
    port: int
    credentials_file: Path
    bucket: str = "klamm-test"
    region: str = "us-east-1"
    ca_file: Path | None = None  # set if the server uses TLS
    pid: int = 0

    @property
    def endpoint(self) -> str:
        return f"{'https' if self.ca_file else 'http'}://{HOST}:{self.port}"

    def send_request(self, method: str, key: str = "", query: dict[str, str] | None = None,
                     body: bytes = b"") -> tuple[int, bytes]:
        """Sends a signed request for an object, or for the bucket. Returns the status and the body."""
        path = quote(f"/{self.bucket}/{key}" if key else f"/{self.bucket}")
        encoded = "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted((query or {}).items()))
        if self.ca_file:
            context = ssl.create_default_context(cafile=self.ca_file)
            connection: http.client.HTTPConnection = http.client.HTTPSConnection(HOST, self.port, timeout=60,
                                                                                 context=context)
        else:
            connection = http.client.HTTPConnection(HOST, self.port, timeout=60)
        try:
            connection.request(method, f"{path}?{encoded}" if encoded else path, body,
                               sign_request(self, method, path, encoded, body))
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def list_objects(self, prefix: str = "") -> dict[str, int]:
        """Returns the size of every object whose key begins with the prefix, at any depth."""
        sizes: dict[str, int] = {}
        query = {"list-type": "2", "prefix": prefix}
        while True:
            status, body = self.send_request("GET", query=query)
            if status != 200:
                raise ServerError(f"listing failed with HTTP {status}: {body!r}")
            page = ElementTree.fromstring(body)
            for item in page.iterfind("{*}Contents"):
                sizes[item.findtext("{*}Key", "")] = int(item.findtext("{*}Size", ""))
            if page.findtext("{*}IsTruncated") != "true":
                return sizes
            query["continuation-token"] = page.findtext("{*}NextContinuationToken", "")


def sign_request(server: Server, method: str, path: str, query: str, body: bytes) -> dict[str, str]:
    """Returns the headers of AWS Signature Version 4."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    digest = hashlib.sha256(body).hexdigest()
    headers = {"host": f"{HOST}:{server.port}", "x-amz-content-sha256": digest, "x-amz-date": now}
    names = ";".join(headers)
    canonical = "\n".join([method, path, query, *(f"{name}:{value}" for name, value in headers.items()), "", names,
                           digest])
    scope = f"{now[:8]}/{server.region}/s3/aws4_request"
    text = "\n".join(["AWS4-HMAC-SHA256", now, scope, hashlib.sha256(canonical.encode()).hexdigest()])
    signature = f"AWS4{SECRET_KEY}".encode()
    for part in [*scope.split("/"), text]:
        signature = hmac.digest(signature, part.encode(), "sha256")
    headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope}, SignedHeaders={names}, "
                                f"Signature={signature.hex()}")
    return headers


def install_program(package: str, program: str) -> Path:
    done = subprocess.run([ROOT / "tests/lib/conda_tools.sh", package], check=False, capture_output=True, text=True)
    if done.returncode != 0:
        raise ServerError(f"cannot install {package}:\n{done.stderr}")
    return Path(done.stdout.strip()) / program


def find_free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server((HOST, 0))).getsockname()[1] for _ in range(count)]


def write_credentials(path: Path, access_key: str = ACCESS_KEY, secret_key: str = SECRET_KEY) -> Path:
    temporary = path.with_suffix(".new")
    temporary.write_text(f"[default]\naws_access_key_id = {access_key}\naws_secret_access_key = {secret_key}\n")
    return temporary.replace(path)


def create_environment(home: Path) -> dict[str, str]:
    """Returns an environment without the user's credentials, proxies and settings."""
    return {"PATH": os.environ["PATH"], "HOME": str(home), "TMPDIR": str(home), "AWS_EC2_METADATA_DISABLED": "true"}


def wait_until_writable(server: Server, process: subprocess.Popen[bytes], log: Path) -> None:
    """Creates the bucket. A server accepts connections some time before it can store an object."""
    deadline = time.monotonic() + START_SECONDS
    while process.poll() is None and time.monotonic() < deadline:
        with suppress(OSError, http.client.HTTPException):
            if (server.send_request("PUT")[0] in (200, 409) and server.send_request("PUT", "ready", body=b"x")[0] == 200
                    and server.send_request("DELETE", "ready")[0] == 204):
                return
        time.sleep(0.1)
    raise ServerError(f"the server did not start:\n{log.read_text(errors='replace')[-4000:]}")


@contextmanager
def run_process(server: Server, home: Path, command: list[str], variables: dict[str, str]) -> Iterator[Server]:
    log = home / "server.log"
    (home / "data").mkdir()
    # setpriv ends the server if the test is killed.
    with log.open("wb") as output, subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], cwd=home,
                                                    env=create_environment(home) | variables,
                                                    stdin=subprocess.DEVNULL, stdout=output, stderr=output) as process:
        try:
            wait_until_writable(server, process, log)
            yield replace(server, pid=process.pid)
        finally:
            # The data is discarded, and SeaweedFS takes half a minute to obey SIGTERM.
            process.kill()


def create_certificate(directory: Path) -> Path:
    directory.mkdir()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=klamm test", "-addext", f"subjectAltName=IP:{HOST}", "-days", "2",
                    "-keyout", directory / "private.key", "-out", directory / "public.crt"],
                   check=True, capture_output=True)
    return directory / "public.crt"


@contextmanager
def run_minio(tls: bool = False) -> Iterator[Server]:
    """Runs MinIO with one empty bucket."""
    program = install_program(MINIO, "minio")
    with tempfile.TemporaryDirectory(prefix="klamm-minio-") as directory:
        home = Path(directory)
        server = Server(find_free_ports(1)[0], write_credentials(home / "credentials"),
                        ca_file=create_certificate(home / "certs") if tls else None)
        command = [str(program), "server", "--address", f"{HOST}:{server.port}", "--certs-dir", f"{home}/certs",
                   f"{home}/data"]
        variables = {"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_UPDATE": "off",
                     "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_SITE_REGION": server.region,
                     "MINIO_KMS_SECRET_KEY": f"test-key:{'A' * 43}="}
        with run_process(server, home, command, variables) as running:
            yield running


@contextmanager
def run_seaweedfs() -> Iterator[Server]:
    """Runs SeaweedFS with one empty bucket."""
    program = install_program(SEAWEEDFS, "weed")
    names = [f"{service}.port{kind}" for service in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
    with tempfile.TemporaryDirectory(prefix="klamm-seaweedfs-") as directory:
        home = Path(directory)
        ports = dict(zip(names, find_free_ports(len(names)), strict=True))
        server = Server(ports["s3.port"], write_credentials(home / "credentials"))
        command = [str(program), "server", f"-dir={home}/data", f"-ip={HOST}", f"-ip.bind={HOST}",
                   "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=256", "-volume.max=100",
                   "-s3", "-s3.port.iceberg=0", f"-s3.localSocket={home}/s3.sock",
                   f"-filer.localSocket={home}/filer.sock", *(f"-{name}={port}" for name, port in ports.items())]
        try:
            with run_process(server, home, command,
                             {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}) as running:
                yield running
        finally:
            # SeaweedFS always creates these sockets in /tmp.
            for port in ports.values():
                for path in Path("/tmp").glob(f"seaweedfs-*-{port}.sock"):
                    path.unlink(missing_ok=True)


ProxyMode = Literal["forward", "refuse", "hang"]


class Proxy:
    """Forwards plain HTTP from a free port of `host` to a server on 127.0.0.1. Any thread can change its behavior.

    `delay` is the number of seconds by which each request is held back, and `requests` counts the requests.
    `observer` receives each request's client address and first line, and holds the request back until it returns."""

    REQUEST_LINE = re.compile(rb"(GET|HEAD|PUT|POST|DELETE) /\S* HTTP/1\.1\r\n")

    def __init__(self, target_port: int, delay: float = 0.0, host: str = HOST) -> None:
        self.delay = delay
        self.observer: Callable[[str, str], None] = lambda client, line: None
        self.requests = 0
        self._target_port = target_port
        self._mode: ProxyMode = "forward"
        self._changed = threading.Condition()
        self._sockets: set[socket.socket] = set()
        self._listener = socket.create_server((host, 0))
        self.port: int = self._listener.getsockname()[1]
        self.endpoint = f"http://{host}:{self.port}"
        self._acceptor = threading.Thread(target=self._accept_clients, daemon=True)
        self._acceptor.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.refuse()
        shut_down(self._listener)
        self._acceptor.join()
        self._listener.close()

    def forward(self) -> None:
        """Resumes normal operation. Requests that `hang` has held back now reach the server, however late."""
        self._set_mode("forward")

    def refuse(self) -> None:
        """Closes the open connections, and closes each new one at once. The port stays reserved."""
        self._set_mode("refuse")

    def hang(self) -> None:
        """Accepts connections, but forwards nothing in either direction."""
        self._set_mode("hang")

    def _set_mode(self, mode: ProxyMode) -> None:
        with self._changed:
            self._mode = mode
            if mode == "refuse":
                for connection in self._sockets:
                    shut_down(connection)
            self._changed.notify_all()

    def _accept_clients(self) -> None:
        with suppress(OSError):
            while True:
                threading.Thread(target=self._serve_client, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve_client(self, client: socket.socket) -> None:
        with suppress(OSError), client, socket.create_connection((HOST, self._target_port)) as upstream:
            with self._changed:
                if self._mode == "refuse":
                    return
                self._sockets |= {client, upstream}
            responses = threading.Thread(target=self._copy_stream, args=(upstream, client, False), daemon=True)
            responses.start()
            self._copy_stream(client, upstream, True)
            responses.join()
            with self._changed:
                self._sockets -= {client, upstream}

    def _copy_stream(self, source: socket.socket, destination: socket.socket, has_requests: bool) -> None:
        with suppress(OSError):
            destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 18):
                # Clients do not pipeline, so a request begins at the start of a read.
                request = self.REQUEST_LINE.match(data) if has_requests else None
                if request:
                    self.observer(source.getpeername()[0], request[0].decode())
                with self._changed:
                    if request:
                        self.requests += 1
                        self._changed.wait_for(lambda: self._mode == "refuse", self.delay)
                    self._changed.wait_for(lambda: self._mode != "hang")
                destination.sendall(data)
        shut_down(destination, socket.SHUT_WR if has_requests else socket.SHUT_RDWR)


def shut_down(connection: socket.socket, how: int = socket.SHUT_RDWR) -> None:
    with suppress(OSError):
        connection.shutdown(how)
