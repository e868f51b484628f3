"""One process with both roles and any number of SASL listeners, and SASL logins to it without a client library."""
import os
import socket
import struct
import subprocess
import tempfile
from pathlib import Path

import raw
from harness import BUILD, PATIENCE, random_subnet, until
from nodes import APACHE, BROKER_PORT, CONTROLLER_PORT, JAVA_OPTS, new_cluster_id

FIRST_SASL_PORT = 9100
METADATA, HANDSHAKE, VERSIONS, AUTHENTICATE = 3, 17, 18, 36


class Session:
    """A connection that has attempted to log in."""

    def __init__(self, address: tuple[str, int], mechanism: str, token: str) -> None:
        self.socket = socket.create_connection(address, 20 * PATIENCE)
        self.call(HANDSHAKE, raw.text(mechanism))
        answer = self.call(AUTHENTICATE, struct.pack(">i", len(token.encode())) + token.encode())
        self.accepted = answer[:2] == b"\0\0" and b"invalid_token" not in answer

    def call(self, api: int, body: bytes) -> bytes:
        """Sends version 1 of a request. Returns the response, or nothing if the connection is closed."""
        message = struct.pack(">hhi", api, 1, 7) + raw.text("test") + body
        try:
            self.socket.sendall(struct.pack(">i", len(message)) + message)
            size = self.socket.recv(4, socket.MSG_WAITALL)
            with self.socket.makefile("rb") as stream:
                return stream.read(struct.unpack(">i", size)[0])[4:] if size else b""
        except ConnectionError:
            return b""

    def is_served(self) -> bool:
        return bool(self.call(METADATA, struct.pack(">i", 0)))


class Standalone:
    """`engine` is klamm or apache. Each of `listeners` uses SASL_PLAINTEXT."""

    def __init__(self, listeners: list[str], properties: dict[str, object], engine: str = "klamm",
                 environment: dict[str, str] | None = None) -> None:
        self.temporary = tempfile.TemporaryDirectory(prefix="klamm-it-")
        self.dir, self.engine, self.host = Path(self.temporary.name), engine, random_subnet() + ".1"
        self.ports = {name: FIRST_SASL_PORT + i for i, name in enumerate(listeners)}
        self.file, self.process = self.dir / "server.properties", None
        urls = ",".join(str(v) for k, v in properties.items() if k.endswith(".jwks.endpoint.url"))
        self.environment = {**os.environ, **(environment or {}),
                            "KLAMM_JAVA_OPTS": f"{JAVA_OPTS} -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={urls}"}
        ports = {"PLAINTEXT": BROKER_PORT, "CONTROLLER": CONTROLLER_PORT, **self.ports}
        protocols = {name: "SASL_PLAINTEXT" if name in self.ports else "PLAINTEXT" for name in ports}
        self.file.write_text("".join(f"{k}={v}\n" for k, v in {
            "process.roles": "broker,controller", "node.id": 1, "log.dirs": self.dir / "data",
            "controller.quorum.voters": f"1@{self.host}:{CONTROLLER_PORT}", "controller.listener.names": "CONTROLLER",
            "listeners": ",".join(f"{name}://{self.host}:{port}" for name, port in ports.items()),
            "listener.security.protocol.map": ",".join(f"{name}:{p}" for name, p in protocols.items()),
            "offsets.topic.replication.factor": 1, "connection.failed.authentication.delay.ms": 0,
            **properties}.items()))

    def command(self, *words: object) -> list[str]:
        program = [BUILD / "klamm-broker"] if self.engine == "klamm" else \
            [APACHE, "kafka.tools.StorageTool" if words[0] == "format" else "kafka.Kafka"]
        return [str(word) for word in (*program, *words)]

    def execute(self, *words: object) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.command(*words), env=self.environment, capture_output=True, text=True,
                              timeout=60 * PATIENCE, check=False)

    def format(self) -> subprocess.CompletedProcess[str]:
        return self.execute("format", "--cluster-id", new_cluster_id(), "--config", self.file)

    def log(self) -> str:
        return (self.dir / "log.txt").read_text(errors="replace")

    def is_ready(self) -> bool:
        assert self.process.poll() is None, self.log()[-3000:]
        try:
            for port in (BROKER_PORT, *self.ports.values()):
                raw.ask(self.host, port, VERSIONS, 0, b"")
        except (OSError, struct.error):
            return False
        return True

    def login(self, listener: str, mechanism: str, token: str) -> Session:
        return Session((self.host, self.ports[listener]), mechanism, token)

    def __enter__(self) -> "Standalone":
        done = self.format()
        assert done.returncode == 0, done.stdout + done.stderr
        with open(self.dir / "log.txt", "ab") as log:
            self.process = subprocess.Popen(self.command(self.file), env=self.environment, stdout=log, stderr=log)
        try:
            until(self.is_ready, 60, "the broker accepts connections", 0.05)
        except BaseException:
            self.__exit__(None)
            raise
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        status = self.process.poll()
        self.process.kill()
        self.process.wait()
        if kind:
            print(self.log()[-3000:])
        self.temporary.cleanup()
        assert status is None, f"the broker exited with status {status}"
