"""IAM on a broker's listener: the tokens of AWS's own signer for Python, by librdkafka."""
import time
from datetime import timedelta
from unittest import mock

import botocore.auth
import records
from aws_msk_iam_sasl_signer import MSKAuthTokenProvider
from botocore.credentials import CredentialProvider, Credentials
from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from harness import PATIENCE, check_speed, run, until
from iam_book import REGION, IamCluster, allow, arn
from nodes import Node

CONNECT = allow("Connect", arn("cluster", ""))
WRITE = "DescribeTopic WriteData"
AUTHENTICATION, DENIED = KafkaError._AUTHENTICATION, "TOPIC_AUTHORIZATION_FAILED"


class Given(CredentialProvider):
    """Credentials that a test names: nothing is looked for anywhere."""
    METHOD = CANONICAL_NAME = "given"

    def __init__(self, secret: str) -> None:
        super().__init__()
        self.secret = secret

    def load(self) -> Credentials:
        return Credentials("AKIAALICE", self.secret)


def client(cluster: IamCluster, secret: str = "wonderland", age_s: int = 0, **more: object) -> dict[str, object]:
    def token(_: str) -> tuple[str, float]:
        now = botocore.auth.get_current_datetime
        with mock.patch("botocore.auth.get_current_datetime", lambda *a, **k: now(*a, **k) - timedelta(seconds=age_s)):
            text, _until_ms = MSKAuthTokenProvider.generate_auth_token_from_credentials_provider(REGION, Given(secret))
        return text, time.time() + 900
    return {**cluster.client(), "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "oauth_cb": token, **more}


class Writer:
    """One connection that stays."""

    def __init__(self, cluster: IamCluster) -> None:
        self.producer = Producer(client(cluster, **{"message.timeout.ms": 10000, "topic.metadata.refresh.interval.ms": 100}))

    def error(self, topic: str) -> str | None:
        """Of a record that is sent now."""
        return records.error_of(self.producer, topic)


def topics(admin: AdminClient) -> set[str]:
    return set(admin.list_topics(timeout=10 * PATIENCE).topics)


def a_policy_for_one_topic_allows_that_topic_alone() -> None:
    with IamCluster(CONNECT, allow(WRITE, arn("topic", "orders"))) as c:
        for name in ("orders", "bills"):
            c.topic(name, replicas=[[1]])
        writer = Writer(c)
        assert writer.error("orders") is None
        assert writer.error("bills") == DENIED
        assert topics(AdminClient(client(c))) == {"orders"}
        log = (c.brokers[0].dir / "log.txt").read_text()
        assert 'not_authorized principal="IAM:arn:aws:iam::111122223333:user/alice"' in log, log[-2000:]


def a_changed_policy_acts_within_a_second() -> str:
    with IamCluster(CONNECT, allow(WRITE, arn("topic", "*"))) as c:
        c.topic("orders", replicas=[[1]])
        writer, admin = Writer(c), AdminClient(client(c))
        assert writer.error("orders") is None and topics(admin) == {"orders"}
        changed = c.allow(CONNECT, allow("DescribeTopic", arn("topic", "*")))
        until(lambda: writer.error("orders") == DENIED, 5, "the refusal", 0)
        taken = time.monotonic() - changed
        changed = c.allow(CONNECT)
        until(lambda: topics(admin) == set(), 5, "no topic is seen", 0.01)
        hidden = time.monotonic() - changed
        changed = c.allow(CONNECT, allow(WRITE, arn("topic", "*")))
        until(lambda: topics(admin) == {"orders"}, 5, "it is seen again", 0.01)
        given = time.monotonic() - changed
        check_speed(max(taken, hidden, given) < 1, (taken, hidden, given))
        return f"taken after {taken:.2f} s and {hidden:.2f} s, given after {given:.2f} s"


def refused(config: dict[str, object]) -> str:
    errors: list[KafkaError] = []
    producer = Producer({**config, "error_cb": errors.append})
    until(lambda: producer.poll(0.05) is None or errors, 20, "a refusal")
    assert errors[0].code() == AUTHENTICATION, errors[0]
    return errors[0].str()


def who_signs_wrongly_or_late_is_denied_access() -> None:
    with IamCluster(CONNECT) as c:
        until(lambda: c.brokers_up() == 1, 20, "the broker is up", 0.1)
        log = c.brokers[0].dir / "log.txt"
        for config, reason in ((client(c, secret="looking-glass"), "the signature does not match"),
                               (client(c, age_s=901), "signature expired"),
                               (client(c, age_s=-400), "signature not yet current")):
            said = refused(config)
            assert "]: Access denied" in said, said
            request = said.split("[")[-1].split("]")[0]
            assert any(reason in line and request in line for line in log.read_text().splitlines()), (reason, said)
        c.allow(allow(WRITE, arn("topic", "*")))
        until(lambda: "Access denied" in refused(client(c)) and "no policy allows" in log.read_text(), 5, "no Connect, no login")


def error_of(admin: AdminClient, topic: str, validate_only: bool = False) -> str | None:
    try:
        admin.create_topics([NewTopic(topic, 1, 1)], validate_only=validate_only)[topic].result(10 * PATIENCE)
    except KafkaException as e:
        return e.args[0].name()
    return None


def the_controller_asks_the_same_policies() -> None:
    with IamCluster(CONNECT, allow("CreateTopic DescribeTopic", arn("topic", "a-*"))) as c:
        admin = AdminClient(client(c))
        until(lambda: error_of(admin, "a-1", validate_only=True) is None, 10, "the controller would create the topic")
        assert error_of(admin, "a-1") is None
        assert error_of(admin, "b-1") == DENIED


def a_login_is_renewed_on_its_connection() -> None:
    with IamCluster(CONNECT, allow(WRITE, arn("topic", "*")), **{"listener.name.client.connections.max.reauth.ms": 1500}) as c:
        c.topic("orders", replicas=[[1]])
        errors: list[KafkaError] = []
        producer = Producer(client(c, **{"error_cb": errors.append, "linger.ms": 0}))
        end = time.monotonic() + 5
        delivered: list[KafkaError | None] = []
        while time.monotonic() < end:
            producer.produce("orders", b"x", on_delivery=lambda e, m: delivered.append(e))
            producer.poll(0.01)
        assert producer.flush(20) == 0 and set(delivered) == {None} and not errors, (set(delivered), errors)
        assert "SASL session expired" not in (c.brokers[0].dir / "log.txt").read_text()


class Careless(IamCluster):
    """The controller's file lacks the authorizer: it would let everybody do everything."""

    def stores(self, node: Node) -> dict[str, object]:
        return {**super().stores(node), **({"authorizer.class.name": ""} if node.role == "controller" else {})}


def a_controller_that_asks_nobody_does_nothing_for_iam() -> None:
    with Careless(CONNECT, allow("*", arn("topic", "*"))) as c:
        until(lambda: c.brokers_up() == 1, 20, "the broker is up", 0.1)
        assert error_of(AdminClient(client(c, **{"socket.timeout.ms": 3000})), "a") is not None
        c.topic("b", replicas=[[1]])  # others are served
        assert "a" not in topics(c.admin())


if __name__ == "__main__":
    run([a_policy_for_one_topic_allows_that_topic_alone, a_changed_policy_acts_within_a_second,
         who_signs_wrongly_or_late_is_denied_access, the_controller_asks_the_same_policies,
         a_login_is_renewed_on_its_connection, a_controller_that_asks_nobody_does_nothing_for_iam])
