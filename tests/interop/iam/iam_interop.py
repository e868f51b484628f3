"""Apache Kafka's console tools with Amazon MSK's login module, and AWS's signer for JavaScript, against a broker of klamm."""
import json
import os
import subprocess
import sys
import time
from pathlib import Path

from confluent_kafka.admin import AdminClient

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests/integration"))
from harness import BUILD, run, until
from iam_book import REGION, IamCluster, allow, arn

TOOLS = "org.apache.kafka.tools"
CONNECT = allow("Connect", arn("cluster", ""))
CLIENT = """security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location={authority}
socket.connection.setup.timeout.ms=60000
socket.connection.setup.timeout.max.ms=60000
"""
MSK_IAM = """sasl.mechanism=AWS_MSK_IAM
sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;
sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler
"""
OAUTHBEARER = """sasl.mechanism=OAUTHBEARER
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler
sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler
"""


class Java:
    """A user with credentials in his environment: no other place is asked for any."""

    def __init__(self, cluster: IamCluster, key: str = "AKIAALICE", secret: str = "wonderland", token: str = "",
                 mechanism: str = MSK_IAM) -> None:
        self.properties = cluster.dir / "client.properties"
        self.properties.write_text(CLIENT.format(authority=cluster.certificates.authority) + mechanism)
        self.servers = str(cluster.client()["bootstrap.servers"])
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("AWS_")} | {
            "AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret, "AWS_REGION": REGION, "AWS_EC2_METADATA_DISABLED": "true"}
        if token:
            self.env["AWS_SESSION_TOKEN"] = token

    def run(self, tool: str, *words: str, text: str = "") -> subprocess.CompletedProcess[str]:
        options = f"-Dlog4j2.configurationFile={ROOT}/tests/interop/apache/log4j2.properties"
        return subprocess.run(["java", "-Xmx256m", options, "-cp", os.environ["KLAMM_JARS"], f"{TOOLS}.{tool}",
                               "--bootstrap-server", self.servers, "--command-config", str(self.properties), *words],
                              env=self.env, input=text, capture_output=True, text=True, timeout=120, check=False)

    def writes(self, topic: str, value: str) -> str:
        """What the tool complains of."""
        done = self.run("ConsoleProducer", "--topic", topic, "--command-property", "max.block.ms=60000", text=value + "\n")
        return done.stderr + done.stdout

    def reads(self, topic: str, group: str) -> subprocess.CompletedProcess[str]:
        return self.run("consumer.ConsoleConsumer", "--topic", topic, "--group", group, "--from-beginning", "--max-messages", "1",
                        "--timeout-ms", "60000")


def apaches_tools_do_what_the_policy_allows() -> None:
    with IamCluster(CONNECT, allow("*Topic* WriteData ReadData", arn("topic", "orders")), allow("*Group", arn("group", "g")),
                    allow("WriteDataIdempotently", arn("cluster", ""))) as c:
        for name in ("orders", "bills"):
            c.topic(name, replicas=[[1]])
        alice = Java(c)
        assert "rror" not in (said := alice.writes("orders", "first")), said
        read = alice.reads("orders", "g")
        assert read.stdout.split() == ["first"], read
        assert "GroupAuthorizationException" in (read := alice.reads("orders", "h")).stderr + read.stdout, read
        assert "TopicAuthorizationException" in (said := alice.writes("bills", "x")), said
        listed = alice.run("TopicCommand", "--list")
        assert listed.stdout.split() == ["orders"], listed
        assert "Access denied" in (said := Java(c, secret="looking-glass").writes("orders", "x")), said


def token(*more: str) -> str:
    return subprocess.run([BUILD / "tests/interop/iam/seal_tool", "ASIAOPS", "temporary", *more], check=True,
                          capture_output=True, text=True).stdout.strip()


def the_java_library_logs_in_by_oauthbearer() -> None:
    with IamCluster(CONNECT, allow("DescribeTopic", arn("topic", "orders"))) as c:
        for name in ("orders", "bills"):
            c.topic(name, replicas=[[1]])
        for credentials in (("AKIAALICE", "wonderland", ""), ("ASIAOPS", "temporary", token("3600"))):
            listed = Java(c, *credentials, mechanism=OAUTHBEARER).run("TopicCommand", "--list")
            assert listed.stdout.split() == ["orders"], listed
        other = Java(c, secret="looking-glass", mechanism=OAUTHBEARER).run("TopicCommand", "--list")
        assert "Access denied" in other.stderr + other.stdout, other


def temporary_credentials_have_their_role_less_their_policy() -> None:
    only = json.dumps({"Version": "2012-10-17", "Statement": [CONNECT, allow("*", arn("topic", "orders"))]})
    with IamCluster(CONNECT, allow("*", arn("topic", "*"))) as c:
        until(lambda: c.brokers_up() == 1, 20, "the broker is up", 0.1)
        for name in ("orders", "bills"):
            c.topic(name, replicas=[[1]])
        whole = Java(c, "ASIAOPS", "temporary", token("3600")).run("TopicCommand", "--list")
        assert whole.stdout.split() == ["bills", "orders"], whole
        less = Java(c, "ASIAOPS", "temporary", token("3600", only)).run("TopicCommand", "--list")
        assert less.stdout.split() == ["orders"], less
        other = Java(c, "ASIAOPS", "guessed", token("3600")).run("TopicCommand", "--list")
        assert "Access denied" in other.stderr + other.stdout, other


def javascripts_tokens_are_taken() -> None:
    def sign(_: str) -> tuple[str, float]:
        made = subprocess.run(["node", Path(__file__).with_name("token.js"), os.environ["KLAMM_NODE"], "AKIAALICE", "wonderland"],
                              check=True, capture_output=True, text=True, env=os.environ | {"AWS_EC2_METADATA_DISABLED": "true"})
        return made.stdout.strip(), time.time() + 900
    with IamCluster(CONNECT, allow("DescribeTopic", arn("topic", "orders"))) as c:
        for name in ("orders", "bills"):
            c.topic(name, replicas=[[1]])
        client = {**c.client(), "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "oauth_cb": sign}
        assert set(AdminClient(client).list_topics(timeout=30).topics) == {"orders"}


if __name__ == "__main__":
    run([javascripts_tokens_are_taken, apaches_tools_do_what_the_policy_allows, the_java_library_logs_in_by_oauthbearer,
         temporary_credentials_have_their_role_less_their_policy])
