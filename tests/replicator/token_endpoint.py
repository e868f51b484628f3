"""An OAuth token endpoint for the client credentials grant, on the loopback address."""
import base64
import http.server
import json
import ssl
import threading
import time
import urllib.parse

from identity_provider import Key, encode, key_set, write_certificate

CLIENT = {"client_id": "mirror:1", "client_secret": "hidden +&=%ä"}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if header := self.headers["Authorization"]:
            pair = base64.b64decode(header.removeprefix("Basic ")).decode().split(":")
            form |= dict(zip(CLIENT, map(urllib.parse.unquote_plus, pair), strict=True), basic=True)
        status, document = self.server.answer_request(form)
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Location", "/elsewhere")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class TokenEndpoint(http.server.ThreadingHTTPServer):
    """Requests wait while `responds` is clear. `response`, as (status, document), replaces the token."""

    def __init__(self, directory):
        super().__init__(("127.0.0.1", 0), Handler)
        self.key, self.jwks = Key(directory / "signing-key"), directory / "jwks.json"
        self.jwks.write_text(key_set(self.key.jwk("first")))
        self.ca = write_certificate(directory / "endpoint", "IP:127.0.0.1")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(directory / "endpoint")
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.url = f"https://127.0.0.1:{self.server_port}/token"
        self.lifetime, self.response, self.requests, self.responds = 3600, None, [], threading.Event()
        self.responds.set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        """Some tests make the TLS handshake fail."""

    def stop(self):
        self.responds.set()
        self.shutdown()
        self.server_close()

    def answer_request(self, form):
        self.requests.append(form)
        self.responds.wait()
        if self.response:
            return self.response
        if not CLIENT.items() <= form.items():
            return 401, {"error": "invalid_client", "error_description": str(form)}
        now = int(time.time())
        claims = {"sub": "mirror", "aud": form.get("audience", "kafka"), "iat": now, "exp": now + self.lifetime + 1}
        text = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "ES256", "kid": "first"}, claims))
        return 200, {"access_token": f"{text}.{encode(self.key.sign('ES256', text.encode()))}",
                     "token_type": "Bearer", "expires_in": self.lifetime}
