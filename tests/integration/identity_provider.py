"""An OAuth identity provider for tests: signing keys, tokens and an endpoint for the JSON Web Key Set (JWKS)."""
import base64
import http.server
import json
import ssl
import subprocess
import threading
import time
from pathlib import Path

COORDINATE_BYTES = {"P-256": 32, "P-384": 48, "P-521": 66, "Ed25519": 32, "Ed448": 57}


def openssl(*words: object, stdin: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *map(str, words)], input=stdin, capture_output=True, check=True).stdout


def encode(value: bytes) -> str:
    return base64.urlsafe_b64encode(value).rstrip(b"=").decode()


def key_set(*keys: dict[str, object]) -> str:
    return json.dumps({"keys": keys})


class Key:
    """`kind` is a curve, or RSA- followed by the number of bits."""

    def __init__(self, path: Path, kind: str = "P-256") -> None:
        self.path, self.size = path, COORDINATE_BYTES.get(kind, 0)
        if kind.startswith("RSA"):
            openssl("genrsa", "-out", path, kind[4:])
            modulus = openssl("rsa", "-in", path, "-noout", "-modulus").decode().split("=")[1]
            self.public = {"kty": "RSA", "e": "AQAB", "n": encode(bytes.fromhex(modulus))}
            return
        algorithm = [kind] if kind.startswith("Ed") else ["EC", "-pkeyopt", f"ec_paramgen_curve:{kind}"]
        openssl("genpkey", "-algorithm", *algorithm, "-out", path)
        der = openssl("pkey", "-in", path, "-pubout", "-outform", "DER")
        first, last = encode(der[-2 * self.size:-self.size]), encode(der[-self.size:])
        self.public = {"kty": "OKP", "crv": kind, "x": last} if kind.startswith("Ed") else \
            {"kty": "EC", "crv": kind, "x": first, "y": last}

    def jwk(self, kid: str | None, **members: object) -> dict[str, object]:
        return {**self.public, **({"kid": kid} if kid else {}), **members}

    def certificate(self) -> str:
        """A self-signed certificate, as an item of x5c."""
        return base64.b64encode(openssl("req", "-x509", "-key", self.path, "-subj", "/CN=issuer", "-outform",
                                        "DER")).decode()

    def sign(self, alg: str, text: bytes) -> bytes:
        if alg.startswith("Ed"):
            self.path.with_suffix(".in").write_bytes(text)
            return openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.path, "-in", self.path.with_suffix(".in"))
        padding = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"] if alg[0] == "P" else []
        signature = openssl("dgst", f"-sha{alg[2:]}", "-sign", self.path, *padding, stdin=text)
        if alg[0] != "E":
            return signature
        numbers = openssl("asn1parse", "-inform", "DER", stdin=signature).decode().splitlines()[1:]
        return b"".join(int(line.rsplit(":", 1)[1], 16).to_bytes(self.size, "big") for line in numbers)

    def message(self, kid: str | None, alg: str = "ES256", **header: object) -> str:
        """The first OAUTHBEARER message of a client, with a token that this key has signed."""
        now = int(time.time())
        parts = ({"alg": alg, **({"kid": kid} if kid else {}), **header},
                 {"sub": "olga", "iat": now, "exp": now + 3600})
        text = ".".join(encode(json.dumps(part).encode()) for part in parts)
        return f"n,,\1auth=Bearer {text}.{encode(self.sign(alg, text.encode()))}\1\1"


def write_certificate(path: Path, name: str) -> Path:
    """Writes a self-signed certificate for a subject alternative name to PATH.crt, and with its key to PATH."""
    certificate = path.with_suffix(".crt")
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", path,
            "-out", certificate, "-subj", f"/CN={path.name}", "-addext", f"subjectAltName={name}")
    path.write_text(path.read_text() + certificate.read_text())
    return certificate


class Endpoint:
    """Serves `pages`, which maps a path to a body, to an HTTP status, or to (status, location)."""

    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        self.pages: dict[str, str | int | tuple[int, str]] = {}
        self.requests: list[str] = []
        endpoint = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                page = endpoint.pages.get(self.path, 404)
                endpoint.requests.append(self.path)
                body = page.encode() if isinstance(page, str) else b""
                self.send_response(200 if isinstance(page, str) else page if isinstance(page, int) else page[0])
                if isinstance(page, tuple):
                    self.send_header("Location", page[1])
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_: object) -> None:
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.handle_error = lambda *_: None  # some tests make the TLS handshake fail
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def publish(self, path: str, page: str | int | tuple[int, str]) -> str:
        self.pages[path] = page
        return self.url + path
