"""Single Kafka connections that log in by hand. Unlike a client library, they never reconnect or retry."""
import base64
import hashlib
import hmac
import json
import socket
import ssl
import struct
import urllib.parse
from pathlib import Path

from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from harness import PATIENCE
from raw import Reader, text

Address = tuple[str, int]
FETCH, METADATA, SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 1, 3, 17, 18, 36
CLOSED = (ConnectionError, ssl.SSLError)
REFUSED = (*CLOSED, PermissionError)


def tls_context(trusted: Path | str, keystore: Path | str | None = None) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=trusted)
    if keystore:
        context.load_cert_chain(keystore)
    return context


def scram_keys(password: bytes, salt: bytes, iterations: int = 4096) -> tuple[bytes, bytes]:
    """The client key and the server key of SCRAM-SHA-512."""
    salted = hashlib.pbkdf2_hmac("sha512", password, salt, iterations)
    return hmac.digest(salted, b"Client Key", "sha512"), hmac.digest(salted, b"Server Key", "sha512")


class Connection:
    """Its methods raise one of REFUSED when the broker refuses a login or closes the connection."""

    def __init__(self, address: Address, context: ssl.SSLContext | None = None,
                 session: ssl.SSLSession | None = None) -> None:
        self.address = address
        self.socket = socket.create_connection(address, 20 * PATIENCE)
        if context:
            self.socket = context.wrap_socket(self.socket, server_hostname=address[0], session=session)

    def send(self, api: int, version: int, body: bytes) -> None:
        frame = struct.pack(">hhih", api, version, 7, -1) + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            more = self.socket.recv(size - len(data))
            if not more:
                raise ConnectionError("the broker closed the connection")
            data += more
        return data

    def ask(self, api: int, version: int, body: bytes) -> Reader:
        self.send(api, version, body)
        return Reader(self.read(struct.unpack(">i", self.read(4))[0])[4:])

    def ping(self) -> "Connection":
        """Sends a request that brokers and controllers answer. After a login, it needs a valid session."""
        assert self.ask(API_VERSIONS, 0, b"").take("h") == 0
        return self

    def is_served(self) -> bool:
        try:
            self.ping()
        except CLOSED:
            return False
        return True

    def wait_closed(self) -> None:
        """Sends nothing, and expects the broker to close the connection without a response."""
        try:
            unexpected = self.read(1)
        except CLOSED:
            return
        raise AssertionError(f"the broker sent {unexpected!r} and did not close the connection")

    def leader_of(self, topic: str) -> Address | None:
        """The address of the leader of partition 0, on this connection's listener."""
        r = self.ask(METADATA, 0, struct.pack(">i", 1) + text(topic))
        brokers = {r.take("i"): (r.text(), r.take("i")) for _ in range(r.take("i"))}
        _, error, _, partitions = r.take("i"), r.take("h"), r.text(), r.take("i")
        if error or not partitions:
            return None
        r.bytes(2 + 4)
        return brokers.get(r.take("i"))

    def begin_long_poll(self, topic: str) -> "Connection":
        """Sends a Fetch that waits an hour for more data than partition 0 has."""
        limits = struct.pack(">iiiib", -1, 3600000, 1 << 20, 1 << 20, 0)
        self.send(FETCH, 4, limits + struct.pack(">i", 1) + text(topic) + struct.pack(">iiqi", 1, 0, 0, 1 << 20))
        return self

    def authenticate(self, message: bytes) -> bytes:
        r = self.ask(SASL_AUTHENTICATE, 1, struct.pack(">i", len(message)) + message)
        error, reason = r.take("h"), r.text()
        if error:
            raise PermissionError(reason)
        return bytes(r.bytes(r.take("i")))

    def begin_scram(self, name: str, password: bytes, extensions: str = "") -> bytes:
        """Returns the client's final message, for `authenticate`."""
        assert self.ask(SASL_HANDSHAKE, 1, text("SCRAM-SHA-512")).take("h") == 0
        bare = f"n={name},r=abcdef{extensions}"
        first = self.authenticate(f"n,,{bare}".encode()).decode()
        nonce, salt, iterations = (part[2:] for part in first.split(","))
        key, _ = scram_keys(password, base64.b64decode(salt), int(iterations))
        final = f"c=biws,r={nonce}"
        signature = hmac.digest(hashlib.sha512(key).digest(), f"{bare},{first},{final}".encode(), "sha512")
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        return f"{final},p={base64.b64encode(proof).decode()}".encode()

    def login_scram(self, name: str, password: bytes, extensions: str = "") -> "Connection":
        self.authenticate(self.begin_scram(name, password, extensions))
        return self

    def login_iam(self, key: dict[str, str]) -> "Connection":
        host = self.address[0]
        request = AWSRequest("GET", f"https://{host}/", params={"Action": "kafka-cluster:Connect"})
        credentials = Credentials(key["AccessKeyId"], key["SecretAccessKey"], key.get("SessionToken"))
        SigV4QueryAuth(credentials, "kafka-cluster", "us-east-1", 900).add_auth(request)
        query = urllib.parse.parse_qsl(urllib.parse.urlsplit(request.url).query)
        assert self.ask(SASL_HANDSHAKE, 1, text("AWS_MSK_IAM")).take("h") == 0
        members = {name.lower(): value for name, value in query}
        self.authenticate(json.dumps({"version": "2020_10_22", "host": host, **members}).encode())
        return self
