"""The life cycle of the keys that verify OAUTHBEARER tokens. A test with an `engine` also runs against Apache Kafka,
in tests/interop/sasl/jwks_interop.py."""
import ssl
import tempfile
from pathlib import Path

from harness import run, until
from identity_provider import Endpoint, Key, key_set, write_certificate
from standalone import Session, Standalone

JAVA = "org.apache.kafka.common.security.oauthbearer.OAuthBearer"
FAST = {"refresh.ms": 200, "retry.backoff.ms": 100, "retry.backoff.max.ms": 200}


def broker(listeners: dict[str, tuple[str, str]], engine: str = "klamm",
           timing: dict[str, int] | None = None) -> Standalone:
    """`listeners` maps a name to the JWKS URL and the JAAS options."""
    properties: dict[str, object] = {f"sasl.oauthbearer.jwks.endpoint.{k}": v for k, v in (timing or {}).items()}
    for name, (url, options) in listeners.items():
        own = f"listener.name.{name.lower()}."
        properties |= {
            f"{own}sasl.oauthbearer.jwks.endpoint.url": url,
            f"{own}oauthbearer.sasl.server.callback.handler.class": f"{JAVA}ValidatorCallbackHandler",
            f"{own}oauthbearer.sasl.jaas.config":
                f"{JAVA}LoginModule required unsecuredLoginStringClaim_sub=unused {options};"}
    return Standalone(list(listeners), {"sasl.enabled.mechanisms": "OAUTHBEARER", **properties}, engine)


def login(node: Standalone, listener: str, message: str) -> Session:
    return node.login(listener, "OAUTHBEARER", message)


def start_https(certificate: Path, client_ca: Path | None = None,
                version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> Endpoint:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    context.maximum_version = version
    if client_ca:
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(client_ca)
    return Endpoint(context)


def trust(path: Path) -> str:
    return f'ssl.truststore.type=PEM ssl.truststore.location="{path}"'


def algorithms_and_key_members_decide_which_tokens_are_valid(engine: str = "klamm") -> None:
    with tempfile.TemporaryDirectory(prefix="klamm-it-") as name:
        directory = Path(name)
        kinds = {"RSA-2048": "RS256 RS384 RS512 PS256 PS384 PS512", "P-256": "ES256", "P-384": "ES384",
                 "P-521": "ES512", "Ed25519": "EdDSA", "Ed448": "EdDSA"}
        keys = {kind: Key(directory / kind, kind) for kind in kinds}
        key, other = keys["P-256"], Key(directory / "other")
        published = [k.jwk(kind) for kind, k in keys.items()]
        cases = {f"{kind} {alg}": (keys[kind].message(kind, alg), True)
                 for kind, algs in kinds.items() for alg in algs.split()}
        for kid, members, valid in (
                ("sig", {"use": "sig"}, True), ("enc", {"use": "enc"}, False),
                ("verify", {"key_ops": ["sign", "verify"]}, True), ("encrypt", {"key_ops": ["encrypt"]}, False),
                ("no operations", {"key_ops": []}, False), ("alg", {"alg": "ES256"}, True),
                ("other alg", {"alg": "ES384"}, engine == "apache"), ("x5c", {"x5c": [key.certificate()]}, True),
                ("other x5c", {"x5c": [other.certificate()]}, False), ("bad x5c", {"x5c": ["AAAA"]}, False)):
            published.append(key.jwk(kid, **members))
            cases[kid] = key.message(kid), valid
        published.append({"kty": "EC", "crv": "P-256", "kid": "only x5c", "x5c": [key.certificate()]})
        cases |= {"only x5c": (key.message("only x5c"), False), "no kid": (key.message(None), True),
                  "unknown kid": (key.message("unknown"), False),
                  "wrong curve": (keys["P-384"].message("P-384", "ES256"), False),
                  "wrong Edwards key": (keys["Ed448"].message("Ed25519", "EdDSA"), False),
                  "key in the token": (other.message("P-256", jwk=other.jwk("P-256")), False)}
        (directory / "keys").write_text(key_set(*published))
        with broker({"A": (f"file://{directory}/keys", "")}, engine) as node:
            wrong = [case for case, (message, valid) in cases.items() if login(node, "A", message).accepted != valid]
            assert not wrong, wrong


def changed_keys_take_effect(engine: str = "klamm") -> None:
    with tempfile.TemporaryDirectory(prefix="klamm-it-") as name:
        directory = Path(name)
        old, new, file = Key(directory / "old"), Key(directory / "new"), directory / "keys"
        ca = write_certificate(directory / "server", "IP:127.0.0.1")
        endpoint = start_https(directory / "server")
        messages = {"old": old.message("1"), "new": new.message("2"), "new as old": new.message("1")}

        def publish(*keys: dict[str, object]) -> None:
            file.write_text(key_set(*keys))
            endpoint.publish("/keys", key_set(*keys))

        def accepted(listener: str) -> set[str]:
            return {case for case, message in messages.items() if login(node, listener, message).accepted}

        publish(old.jwk("1"))
        listeners = {"FILE": (f"file://{file}", ""), "URL": (endpoint.url + "/keys", trust(ca))}
        with broker(listeners, engine, FAST) as node:
            sessions = {("URL", "old"): login(node, "URL", messages["old"])}
            assert sessions["URL", "old"].accepted, "the first login after startup is refused"
            for keys, valid in (([old.jwk("1"), new.jwk("2")], {"old", "new"}), ([new.jwk("2")], {"new"}),
                                ([old.jwk("1")], {"old"}), ([new.jwk("1")], {"new as old"}), ([], set()),
                                ([old.jwk("1")], {"old"})):
                publish(*keys)
                for listener in listeners:
                    until(lambda at=listener, valid=valid: accepted(at) == valid, 10, f"{listener}: {valid}", 0.1)
                for (listener, case), session in sessions.items():
                    if case in valid or engine == "apache":  # Apache Kafka never closes them
                        assert session.is_served(), (listener, case)
                    else:
                        until(lambda s=session: not s.is_served(), 10, f"{listener} closes the session of {case}")
                sessions = {(at, case): login(node, at, messages[case]) for at in listeners for case in valid}

            for failure in (503, "{"):
                endpoint.publish("/keys", failure)
                attempts = len(endpoint.requests) + 2
                until(lambda n=attempts: len(endpoint.requests) >= n, 10, "the broker tries again")
                assert accepted("URL") == {"old"} and sessions["URL", "old"].is_served()
            file.unlink()
            until(lambda: not accepted("FILE"), 10, "a missing file has no keys", 0.1)
            publish(new.jwk("2"))
            until(lambda: accepted("FILE") == accepted("URL") == {"new"}, 10, "both recover", 0.1)


def an_unknown_key_causes_one_early_request(engine: str = "klamm") -> None:
    with tempfile.TemporaryDirectory(prefix="klamm-it-") as name:
        old, new, endpoint = Key(Path(name) / "old"), Key(Path(name) / "new"), Endpoint()
        with broker({"A": (endpoint.publish("/keys", key_set(old.jwk("1"))), "")}, engine) as node:
            endpoint.publish("/keys", key_set(new.jwk("2")))
            message, unknown = new.message("2"), new.message("3")
            until(lambda: login(node, "A", message).accepted, 10, "the new key is accepted", 0.1)
            before = len(endpoint.requests)
            assert not any(login(node, "A", unknown).accepted for _ in range(50))
            assert len(endpoint.requests) - before <= 2, endpoint.requests
            assert not login(node, "A", old.message("1")).accepted


def an_endpoint_that_is_down_at_startup_admits_nobody_until_it_is_up() -> None:
    with tempfile.TemporaryDirectory(prefix="klamm-it-") as name:
        key, endpoint = Key(Path(name) / "key"), Endpoint()
        url = endpoint.publish("/keys?secret=hunter2", 503)
        with broker({"A": (url, "")}, timing={"retry.backoff.max.ms": 200}) as node:
            until(lambda: len(endpoint.requests) >= 4, 10, "the broker retries without a client asking")
            message = key.message("1")
            assert not login(node, "A", message).accepted
            endpoint.publish("/keys?secret=hunter2", key_set(key.jwk("1")))
            until(lambda: login(node, "A", message).accepted, 10, "the key is accepted", 0.1)
            assert "HTTP status 503" in node.log() and "hunter2" not in node.log()


def jaas_options_and_redirects_decide_which_endpoints_are_trusted() -> None:
    with tempfile.TemporaryDirectory(prefix="klamm-it-") as name:
        directory = Path(name)
        key = Key(directory / "key")
        ca, client_ca, misnamed_ca = (write_certificate(directory / n, san) for n, san in (
            ("server", "IP:127.0.0.1"), ("client", "DNS:broker"), ("misnamed", "DNS:issuer.example")))
        plain, secure = Endpoint(), start_https(directory / "server")
        http, https, mutual, misnamed, tls12 = (e.publish("/keys", key_set(key.jwk("1"))) for e in (
            plain, secure, start_https(directory / "server", client_ca), start_https(directory / "misnamed"),
            start_https(directory / "server", version=ssl.TLSVersion.TLSv1_2)))
        inline = f'ssl.truststore.type=PEM ssl.truststore.certificates="{" ".join(ca.read_text().split())}"'
        keystore = f'ssl.keystore.type=PEM ssl.keystore.location="{directory}/client"'
        downgrade = secure.publish("/down", (302, plain.publish("/never", key_set(key.jwk("1")))))
        cases = {  # URL, options, and the logged reason of a failure
            "PRIVATE": (https, trust(ca), None), "INLINE": (https, inline, None),
            "SYSTEM": (https, "", "certificate"), "OTHER": (https, trust(client_ca), "certificate"),
            "MISNAMED": (misnamed, f'{trust(misnamed_ca)} ssl.endpoint.identification.algorithm=""', "certificate"),
            "MUTUAL": (mutual, f"{trust(ca)} {keystore}", None), "ANONYMOUS": (mutual, trust(ca), ""),
            "TLS12": (tls12, f"{trust(ca)} ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", None),
            "SUITE": (tls12, f"{trust(ca)} ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "SSL"),
            "TLS13": (tls12, f"{trust(ca)} ssl.enabled.protocols=TLSv1.3", "SSL"),
            "MOVED": (secure.publish("/moved", (301, "/keys")), trust(ca), None),
            "ELSEWHERE": (Endpoint().publish("/moved", (307, http)), "", None),
            "DOWNGRADE": (downgrade, trust(ca), "from HTTPS"),
            "TO_FILE": (plain.publish("/file", (302, f"file://{directory}/keys")), "", "rotocol"),
            "LOOP": (plain.publish("/loop", (302, "/loop")), "", "more than 10 times"),
        }
        (directory / "keys").write_text(key_set(key.jwk("1")))
        with broker({listener: case[:2] for listener, case in cases.items()}) as node:
            message = key.message("1")
            for listener, (_, _, reason) in cases.items():
                event = f"jwks_{'loaded' if reason is None else 'not_fetched'} listener={listener} "
                line = until(lambda e=event: next((x for x in node.log().splitlines() if e in x), None), 10, event)
                assert (reason or "") in line, line
                until(lambda at=listener, r=reason: login(node, at, message).accepted == (r is None), 10, listener)
            assert "/never" not in plain.requests


def unreadable_keys_or_stores_prevent_startup() -> None:
    for url, options, text in (("file:///nonexistent", "", "sasl.oauthbearer.jwks.endpoint.url"),
                               ("https://127.0.0.1:1/", trust(Path("/nonexistent")), "truststore /nonexistent")):
        node = broker({"A": (url, options)})
        with node.temporary:
            assert node.format().returncode == 0
            done = node.execute(node.file)
            assert done.returncode == 1 and text in done.stderr, done.stderr


if __name__ == "__main__":
    run([algorithms_and_key_members_decide_which_tokens_are_valid, changed_keys_take_effect,
         an_unknown_key_causes_one_early_request, an_endpoint_that_is_down_at_startup_admits_nobody_until_it_is_up,
         jaas_options_and_redirects_decide_which_endpoints_are_trusted, unreadable_keys_or_stores_prevent_startup],
        together=3)
