"""The replicator logs in with SASL/PLAIN and OAUTHBEARER, with and without TLS."""
import json
import re

from by_hand import Replicator
from harness import long, run, until
from managed_site import Installation
from security_test import SCRAM_MODULE, SecureSite, check_copying, make_scram
from site_records import make_records, wait_for_copy, write
from token_endpoint import CLIENT, TokenEndpoint

JAVA = "org.apache.kafka.common.security"
PLAIN = {"mechanism": "PLAIN", "username": "$ConnectionString", "password": "Endpoint=sb://a/;SharedAccessKey=hidden="}
EXTENSIONS = {"extension.logicalCluster": "lkc-1", "extension.identityPoolId": "pool-1"}
REFUSED = "AuthenticationError.Source"


class LoginSite(SecureSite):
    """The listeners SECURE and CLEAR accept PLAIN, SCRAM, and the tokens of `endpoint`."""

    def __init__(self, name, engine="klamm"):
        super().__init__(name, engine, {"connections.max.reauth.ms": 3600000})
        self.endpoint = TokenEndpoint(self.dir)
        self.java_options += f" -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.endpoint.jwks.as_uri()}"
        self.listeners |= {"SECURE": (9196, "SASL_SSL"), "CLEAR": (9197, "SASL_PLAINTEXT")}
        settings = {
            "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER,SCRAM-SHA-512",
            "scram-sha-512.sasl.jaas.config": SCRAM_MODULE,
            "plain.sasl.jaas.config":
                f'{JAVA}.plain.PlainLoginModule required user_{PLAIN["username"]}="{PLAIN["password"]}";',
            "sasl.oauthbearer.jwks.endpoint.url": self.endpoint.jwks.as_uri(),
            "sasl.oauthbearer.expected.audience": "kafka",
            "oauthbearer.sasl.server.callback.handler.class": f"{JAVA}.oauthbearer.OAuthBearerValidatorCallbackHandler",
            "oauthbearer.sasl.jaas.config":
                f"{JAVA}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=unused;"}
        self.extra |= {f"listener.name.{listener}.{key}": value
                       for listener in ("secure", "clear") for key, value in settings.items()}

    def __exit__(self, *error):
        self.endpoint.stop()
        super().__exit__(*error)

    def make_oauth(self, client=None, **changes):
        return {"mechanism": "OAUTHBEARER", "tokenEndpointUrl": self.endpoint.url,
                "caPem": self.endpoint.ca.read_text(), "client": CLIENT | EXTENSIONS | (client or {}), **changes}

    def make_clear_side(self, sasl):
        return {"bootstrap": self.bootstrap("CLEAR"), "sasl": sasl}


def check_no_secret(replicator):
    """Every token starts with eyJhbGci."""
    assert not re.search("hidden|eyJhbGci", replicator.read_log() + json.dumps(replicator.read_status()))


def check_refusal(source, target, sasl, reason):
    with Replicator(source, target, {"source": source.make_side("SECURE", sasl)}) as replicator:
        assert reason in replicator.wait_for_problem(REFUSED)["message"]
        check_no_secret(replicator)


def all_connections_share_one_token():
    with LoginSite("east") as source, LoginSite("west") as target:
        write(source, source.create_topic("orders"), make_records(10))
        sides = {"source": source.make_side("SECURE", source.make_oauth(scope="read write")),
                 "target": target.make_clear_side(PLAIN)}
        with Replicator(source, target, sides) as replicator:
            replicator.wait_for_copy("orders")
        assert source.endpoint.requests == [
            {"grant_type": "client_credentials", "scope": "read write", "basic": True, **CLIENT}]


@long
def failures_of_the_token_endpoint_are_named():
    with LoginSite("east") as source, LoginSite("west") as target:
        for sasl, reason in ((source.make_oauth({"client_secret": "hidden"}), "401, invalid_client"),
                             (source.make_oauth(caPem=None), "trusted CA"),
                             (source.make_oauth(caPem=target.endpoint.ca.read_text()), "trusted CA"),
                             (source.make_oauth({"custom_param.audience": "other"}), "rejected the OAuth token")):
            check_refusal(source, target, sasl, reason)
        for response, reason in (((307, {}), "redirects"), ((500, {"error": "hidden"}), "HTTP status 500"),
                                 ((200, "<html>"), "access_token"), ((200, {"access_token": "a\1b"}), "access_token"),
                                 ((200, "x" * 300000), "larger than")):
            source.endpoint.response = response
            check_refusal(source, target, source.make_oauth(), reason)
        source.endpoint.responds.clear()
        check_refusal(source, target, source.make_oauth(), "has not responded")
        source.endpoint.stop()
        check_refusal(source, target, source.make_oauth(), "connect")


def check_renewal(source, target):
    """The brokers end each session when its token expires."""
    topic = source.create_topic("renewed")
    source.endpoint.lifetime = target.endpoint.lifetime = 4
    sides = {"source": source.make_side("SECURE", source.make_oauth()),
             "target": target.make_clear_side(target.make_oauth(tokenEndpointAuthenticationMethod="POST"))}
    with Replicator(source, target, sides, {"topicReplication": {"topicsToReplicate": [topic]}}) as replicator:
        wanted = len(source.endpoint.requests) + 4

        def write_until_renewed():
            write(source, topic, make_records(10))
            return len(source.endpoint.requests) >= wanted
        until(write_until_renewed, 60, "three tokens have been replaced", 0.1)
        replicator.wait_for_copy(topic)
        assert not any(replicator.read_status()[side]["authErrors"] for side in sides)
        source.endpoint.responds.clear()
        assert "token endpoint" in replicator.wait_for_problem(REFUSED, 60)["message"]
        write(source, topic, make_records(10))
        source.endpoint.responds.set()
        replicator.wait_for_copy(topic)
        replicator.wait_for_no_problem(seconds=60)
        check_no_secret(replicator)


@long
def a_valid_token_outlasts_a_failing_endpoint():
    with LoginSite("west") as target:
        source = LoginSite("east")
        source.extra["connections.max.reauth.ms"] = 1500
        source.endpoint.lifetime = 30
        with source, Replicator(source, target, {"source": source.make_clear_side(source.make_oauth())}) as replicator:
            check_copying(replicator)
            source.endpoint.response = 503, {}
            until(lambda: len(source.endpoint.requests) >= 3, 60, "two refreshes have failed")
            source.endpoint.response = None
            assert not replicator.read_status()["source"]["authErrors"]


@long
def apache_kafka_accepts_each_login_and_renewed_tokens():
    with LoginSite("east", "apache") as apache, LoginSite("west") as klamm:
        apache.set_password("hidden")
        check_refusal(apache, klamm, {**PLAIN, "password": "hidden"}, "Invalid username or password")
        check_refusal(apache, klamm, apache.make_oauth({"custom_param.audience": "other"}), "invalid_token")
        for revision, side in enumerate((apache.make_side("SECURE", PLAIN), apache.make_clear_side(apache.make_oauth()),
                                         apache.make_clear_side(make_scram("hidden")))):
            only = {"revision": revision, "topicReplication": {"topicsToReplicate": [f"revision-{revision}"]}}
            with Replicator(klamm, apache, {"target": side}, only) as replicator:
                check_copying(replicator)
        check_renewal(apache, klamm)


@long
def a_managed_replicator_uses_the_logins_from_the_command_line():
    with Installation() as k, LoginSite("east") as source, LoginSite("west") as target:
        def run_command(line):
            return k.klamm("replicator", *line.split()).stdout

        (k.dir / "client.txt").write_text(CLIENT["client_secret"])
        (k.dir / "user.txt").write_text(PLAIN["password"])
        write(source, source.create_topic("orders"), make_records(10))
        run_command(f"secret client --client-id {CLIENT['client_id']} --password-file {k.dir}/client.txt "
                    "--extension logicalCluster=lkc-1 --parameter audience=kafka")
        run_command(f"secret user --username {PLAIN['username']} --password-file {k.dir}/user.txt")
        run_command(f"secret endpoint-ca --ca {source.endpoint.ca}")
        run_command(f"secret broker-ca --ca {source.certificates.authority}")
        run_command(f"create move --source-brokers {source.bootstrap('SECURE')} --source-id={source.id} "
                    f"--source-oauth client --source-token-url {source.endpoint.url} --source-token-ca endpoint-ca "
                    "--source-token-auth post --source-scope read --source-ca broker-ca "
                    f"--target-brokers {target.bootstrap('CLEAR')} --target-id={target.id} --target-plain user "
                    "--target-plaintext --start earliest --topic-names identical")
        wait_for_copy(source, "orders", target, "orders")
        assert source.endpoint.requests[-1] == {"grant_type": "client_credentials", "scope": "read",
                                                "audience": "kafka", **CLIENT}
        description = run_command("describe move")
        assert source.endpoint.url in description and re.search("PLAIN, .*, in plain text", description), description
        assert "hidden" not in description + run_command("logs move")


if __name__ == "__main__":
    run([all_connections_share_one_token, failures_of_the_token_endpoint_are_named,
         a_valid_token_outlasts_a_failing_endpoint, apache_kafka_accepts_each_login_and_renewed_tokens,
         a_managed_replicator_uses_the_logins_from_the_command_line])
