"""Kafka clients cannot change what klammd reports about a cluster's security, and open access is visible."""
import json

from confluent_kafka import KafkaException
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from harness import Parts, run, until
from secured_test import active, request, tls, ways

SCRAM = {"Sasl": {"Scram": {"Enabled": True}}}


def scram_client(parts, arn, name, password, **more):
    return AdminClient(tls(parts, ways(parts, arn)["SaslScram"], **{
        "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": name,
        "sasl.password": password, **more}))


def logs_in(parts, arn, name, password):
    """Waits for a broker's verdict, so that a timeout does not count as a refusal."""
    errors = []
    client = scram_client(parts, arn, name, password, error_cb=errors.append)

    def verdict():
        client.poll(0)
        if any(error.name() == "_AUTHENTICATION" for error in errors):
            return "refused"
        try:
            return client.list_topics(timeout=0.2) and "admitted"
        except KafkaException:
            return None
    return until(verdict, 30, f"a broker admits or refuses {name}") == "admitted"


def add_user(parts, cluster, name, password):
    (parts.dir / "password").write_text(password)
    parts.klamm("user", "add", cluster, name, "--password-file", parts.dir / "password")


def error_of(futures):
    error = next(iter(futures.values())).exception(30)
    return error.args[0].str() if error else None


def alter(admin, broker, name, value):
    operation = AlterConfigOpType.DELETE if value is None else AlterConfigOpType.SET
    entry = ConfigEntry(name, value, incremental_operation=operation)
    return error_of(admin.incremental_alter_configs([ConfigResource("broker", broker, incremental_configs=[entry])]))


def upsertion(name, password):
    info = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096)
    return UserScramCredentialUpsertion(name, info, password.encode())


def create_user(admin, name, password):
    return error_of(admin.alter_user_scram_credentials([upsertion(name, password)]))


def users(parts):
    return {user["username"]: user for user in json.loads(parts.klamm("user", "list", "orders", "-o", "json").stdout)}


def check_settings(admin):
    for name, value in {
        "listener.name.client_secure.ssl.client.auth": "none",
        "listener.name.client_sasl_scram.ssl.keystore.location": "/nonexistent/other.pem",
        "listener.name.replication_secure.ssl.truststore.location": "/nonexistent/other.pem",
        "listener.name.client_sasl_scram.sasl.enabled.mechanisms": "PLAIN",
        "ssl.client.auth": "none",
        "listeners": "PLAINTEXT://:9092",
        "klamm.scram.file": "/nonexistent/users.json",
    }.items():
        error = alter(admin, "1", name, value)
        assert error and f"Cannot update {name} dynamically: klammd manages" in error, (name, error)
    assert alter(admin, "1", "listener.name.client_secure.ssl.client.auth", None) is None
    assert alter(admin, "1", "listener.name.client_sasl_scram.max.connections", "500") is None
    assert alter(admin, "1", "log.retention.ms", "86400000") is None


def check_users(parts, arn, admin):
    assert "reserved" in create_user(admin, "__klamm", "second")
    assert "1024 bytes" in create_user(admin, "x" * 1025, "second")
    for name in ("\u00e9" * 512, "..", "a/b?c=%2F +", "tab\there", "-x"):  # any name that is accepted can be removed
        assert create_user(admin, name, "second") is None
        parts.klamm("user", "remove", "orders", "--", name)
    many = [f"u{n:03}" for n in range(120)]  # more than one page
    upsertions = [upsertion(name, "second") for name in ["bob", "carol", *many]]
    for created in admin.alter_user_scram_credentials(upsertions).values():
        created.result(30)
    add_user(parts, "orders", "u0995", "builder")
    until(lambda: len(users(parts)) == 123, 10, "all users are listed")
    listed = users(parts)
    assert list(listed) == sorted(["bob", "carol", "u0995", *many]), list(listed)
    assert (listed["bob"]["source"], listed["bob"]["hasKafkaCredential"]) == ("klamm", True), listed["bob"]
    assert listed["carol"]["source"] == "kafka", listed["carol"]
    until(lambda: logs_in(parts, arn, "carol", "second"), 10, "a user of the Kafka protocol is admitted")
    parts.klamm("user", "remove", "orders", "carol", "--dry-run")
    assert "carol" in users(parts)
    for name in ("carol", "bob"):
        assert parts.klamm("user", "remove", "orders", name).stderr == ""
        assert not logs_in(parts, arn, name, "second"), name
    assert "has no user 'carol'" in parts.klamm("user", "remove", "orders", "carol", ok=False).stderr


def check_users_without_agents(parts):
    for zone in "abc":
        parts.kill(f"agent-{zone}")
    until(lambda: "CONNECTED" not in parts.klamm("node", "list").stdout.replace("DISCONNECTED", ""), 15,
          "klammd notices that the agents are gone")
    done = parts.klamm("user", "list", "orders")
    assert "u0995" in done.stdout and "could not be checked" in done.stderr, done
    assert parts.klamm("user", "remove", "orders", "u001", ok=False).returncode


def clients_cannot_change_security_settings_or_hide_users():
    with Parts() as parts:
        parts.start()
        arn, _ = active(parts, **request("orders", **SCRAM, Unauthenticated={"Enabled": True}))
        add_user(parts, "orders", "bob", "builder")
        admin = scram_client(parts, arn, "bob", "builder")
        check_settings(admin)
        check_users(parts, arn, admin)
        check_users_without_agents(parts)


def the_cli_says_when_a_cluster_is_open():
    with Parts() as parts:
        parts.start()
        created = parts.klamm("cluster", "create", "orders")
        assert "cluster orders accepts unauthenticated connections from any client" in created.stderr, created
        assert "OPEN: accepts unauthenticated connections" in parts.klamm("cluster", "describe", "orders").stdout
        notice, _, unencrypted, _, summary = parts.klamm("doctor").stdout.splitlines()
        assert unencrypted.startswith("notice   cluster orders: 6 of 6 volumes are not encrypted"), unencrypted
        assert notice.startswith("notice   cluster orders: the cluster accepts unauthenticated connections"), notice
        assert summary.startswith("no problems found"), summary
        parts.klamm(*notice.split("`")[1].split()[1:])  # the command that the notice suggests
        assert "requires authentication and TLS" in parts.klamm("cluster", "describe", "orders").stdout
        notices = json.loads(parts.klamm("doctor", "-o", "json").stdout)["notices"]
        assert [n["check"] for n in notices] == ["backup", "encryption"]


if __name__ == "__main__":
    run([clients_cannot_change_security_settings_or_hide_users, the_cli_says_when_a_cluster_is_open])
