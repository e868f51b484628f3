"""Delegation tokens (KIP-48): who gets one, who sees it, and who one is that logs in by it. By hand: librdkafka has none of it."""
import base64
import hashlib
import hmac
import socket
import struct
import time
from dataclasses import dataclass, field

from harness import run, until
from raw import Reader, text
from replication_test import WHOLE_SECONDS
from sasl_test import SASL_PORT, SaslCluster, say

CREATE, RENEW, EXPIRE, DESCRIBE = 38, 39, 40, 41
DISABLED, NOT_FOUND, MISMATCH, NOT_ALLOWED, NOT_AUTHORIZED = 61, 62, 63, 64, 65
SECRET = {"delegation.token.secret.key": "a secret that all nodes have"}
JUDGED = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}


@dataclass
class Token:
    error: int
    owner: str = ""
    issued: int = 0
    expires: int = 0
    ends: int = 0
    id: str = ""
    hmac: bytes = b""
    renewers: list[str] = field(default_factory=list)


def read_token(r: Reader, error: int) -> Token:
    owner = f"{r.text()}:{r.text()}"
    return Token(error, owner, r.take("q"), r.take("q"), r.take("q"), r.text(), r.bytes(r.take("i")))


class Session:
    """A connection of somebody who has logged in."""

    def __init__(self, c: SaslCluster, user: str = "", password: str = "") -> None:
        self.socket = socket.create_connection((c.net.address[c.brokers[0].host], SASL_PORT), 20)
        self.lifetime = 0
        if user:
            self.ask(17, 1, text("PLAIN"))
            assert self.authenticate(f"\0{user}\0{password}".encode()) is not None

    def ask(self, api: int, version: int, body: bytes) -> Reader:
        answer = Reader(say(self.socket, api, version, body))
        if answer.data:
            answer.take("i")
        return answer

    def authenticate(self, message: bytes) -> bytes | None:
        """The server's word; None: it refuses."""
        r = self.ask(36, 1, struct.pack(">i", len(message)) + message)
        if r.take("h"):
            return None
        r.text()
        answer = r.bytes(r.take("i"))
        self.lifetime = r.take("q")
        return answer

    def create(self, life: int = -1, renewer: str = "") -> Token:
        renewers = struct.pack(">i", 1) + text("User") + text(renewer) if renewer else struct.pack(">i", 0)
        r = self.ask(CREATE, 1, renewers + struct.pack(">q", life))
        return read_token(r, r.take("h"))

    def create_for(self, owner: str) -> int:
        name = owner.encode()
        body = b"\0\5User" + bytes([len(name) + 1]) + name + b"\1" + struct.pack(">q", -1) + b"\0"
        r = self.ask(CREATE, 3, body)
        return r.take("b") or r.take("h")  # the header's tags

    def change(self, api: int, token: Token, ms: int) -> tuple[int, int]:
        """Renews or expires: the error, and the new end."""
        r = self.ask(api, 1, struct.pack(">i", len(token.hmac)) + token.hmac + struct.pack(">q", ms))
        return r.take("h"), r.take("q")

    def describe(self, owners: list[str] | None = None) -> tuple[int, list[Token]]:
        body = struct.pack(">i", -1 if owners is None else len(owners)) + b"".join(text("User") + text(o) for o in owners or [])
        r = self.ask(DESCRIBE, 1, body)
        error, found = r.take("h"), []
        for _ in range(r.take("i")):
            found.append(read_token(r, 0))
            found[-1].renewers = [f"{r.text()}:{r.text()}" for _ in range(r.take("i"))]
        return error, found

    def serves(self) -> bool:
        try:
            return bool(self.ask(3, 1, struct.pack(">i", 0)).data)
        except OSError:
            return False


def by_token(c: SaslCluster, token: Token, mechanism: str = "SCRAM-SHA-256") -> Session | None:
    """Logs in as RFC 5802 says, with the extension of KIP-48; None: refused."""
    name, s = HASHES[mechanism], Session(c)
    s.ask(17, 1, text(mechanism))
    bare = f"n={token.id},r=abcdef,tokenauth=true"
    first = s.authenticate(f"n,,{bare}".encode())
    if first is None:
        return None
    nonce, salt, iterations = (part[2:] for part in first.decode().split(","))
    salted = hashlib.pbkdf2_hmac(name, base64.b64encode(token.hmac), base64.b64decode(salt), int(iterations))
    key = hmac.digest(salted, b"Client Key", name)
    final = f"c=biws,r={nonce}"
    signature = hmac.digest(hashlib.new(name, key).digest(), f"{bare},{first.decode()},{final}".encode(), name)
    proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
    return None if s.authenticate(f"{final},p={base64.b64encode(proof).decode()}".encode()) is None else s


def cluster(**more: object) -> SaslCluster:
    return SaslCluster({**SECRET, **more})


def up(c: SaslCluster) -> None:
    until(lambda: c.brokers_up() == 1, WHOLE_SECONDS, "the broker")


def a_token_logs_in_as_its_owner() -> None:
    with cluster() as c:
        up(c)
        otto, paula = Session(c, "otto", "geheim"), Session(c, "paula", 'open "sesame"')
        token = otto.create(renewer="paula")
        assert (token.error, token.owner, token.ends - token.issued) == (0, "User:otto", 7 * 86400000), token
        assert token.hmac == hmac.digest(SECRET["delegation.token.secret.key"].encode(), token.id.encode(), "sha512")
        until(lambda: otto.describe()[1], 10, "the token at the broker")
        for mechanism in HASHES:
            s = by_token(c, token, mechanism)
            assert s and s.serves() and 0 < s.lifetime <= 86400000, mechanism
            assert s.create().error == NOT_ALLOWED and s.describe() == (NOT_ALLOWED, [])
            assert s.change(RENEW, token, -1) == s.change(EXPIRE, token, -1) == (NOT_ALLOWED, -1)
        assert by_token(c, Token(0, id=token.id, hmac=token.hmac[::-1])) is None
        error, end = paula.change(RENEW, token, 3600000)
        assert not error and end < token.expires
        until(lambda: otto.describe()[1][0].expires == end, 10, "the new end at the broker")
        assert paula.change(EXPIRE, otto.create(), -1)[0] == MISMATCH
        assert paula.change(EXPIRE, token, -1)[0] == 0
        assert otto.change(RENEW, token, -1) == (NOT_FOUND, 0)
        until(lambda: by_token(c, token) is None, 10, "no login by a token that is gone")


def a_session_ends_with_its_token() -> None:
    with cluster(**{"delegation.token.expiry.check.interval.ms": 500}) as c:
        up(c)
        otto = Session(c, "otto", "geheim")
        token = otto.create(15000)  # long enough to log in with it on a busy machine
        until(lambda: otto.describe()[1], 3, "the token at the broker")
        s = by_token(c, token)
        assert s and s.serves() and 0 < s.lifetime <= 15000
        time.sleep(s.lifetime / 1000 + 0.2)
        assert not s.serves()
        until(lambda: otto.describe() == (0, []), 10, "the token is removed")


def who_may_see_a_token_sees_it() -> None:
    with cluster(**JUDGED) as c:
        up(c)
        otto, paula = Session(c, "otto", "geheim"), Session(c, "paula", 'open "sesame"')
        token, shared = otto.create(), otto.create(renewer="paula")
        assert token.error == shared.error == 0, (token, shared)
        until(lambda: len(otto.describe()[1]) == 2, 10, "both tokens at the broker")
        assert [t.id for t in paula.describe()[1]] == [shared.id]
        assert paula.describe(["otto"])[1][0].renewers == ["User:paula"]
        for owners in (["nobody"], []):
            assert paula.describe(owners) == (0, []), (owners, paula.describe(owners))
        assert paula.create_for("otto") == NOT_AUTHORIZED and paula.create_for("paula") == 0
        assert paula.change(EXPIRE, token, -1)[0] == MISMATCH


def without_a_secret_key_there_are_none() -> None:
    with SaslCluster() as c:
        up(c)
        otto = Session(c, "otto", "geheim")
        assert otto.create() == Token(DISABLED, "User:otto") and otto.describe() == (DISABLED, [])
        assert otto.change(RENEW, Token(0), -1) == otto.change(EXPIRE, Token(0), -1) == (DISABLED, 0)
        assert by_token(c, Token(0, id="x")) is None


if __name__ == "__main__":
    run([a_token_logs_in_as_its_owner, a_session_ends_with_its_token, who_may_see_a_token_sees_it,
         without_a_secret_key_there_are_none], together=2)
