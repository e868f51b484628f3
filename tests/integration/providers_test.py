"""Config providers on a running broker. A test with an `engine` also runs against Apache Kafka, in
tests/interop/sasl/jwks_interop.py."""
import tempfile
from pathlib import Path

import raw
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from harness import PATIENCE, run
from nodes import BROKER_PORT, CONTROLLER_PORT
from standalone import Standalone

INVALID_REQUEST = 42
JAAS = "listener.name.a.plain.sasl.jaas.config"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
PROVIDERS = {"config.providers": "env,file,dir", "sasl.enabled.mechanisms": "PLAIN",
             "config.providers.env.param.allowlist.pattern": "KLAMM_.*",
             **{f"config.providers.{name}.class": f"org.apache.kafka.common.config.provider.{kind}ConfigProvider"
                for name, kind in (("env", "EnvVar"), ("file", "File"), ("dir", "Directory"))}}
ENVIRONMENT = {"KLAMM_SECRET": "hunter2", "KLAMM_QUOTED": 'a" hunter2=b c', "KLAMM_HOURS": "5", "OTHER": "hunter2"}


def is_password(node: Standalone, user: str, password: str) -> bool:
    return node.login("A", "PLAIN", f"\0{user}\0{password}").accepted


def each_provider_supplies_a_password(engine: str = "klamm") -> None:
    with tempfile.TemporaryDirectory(prefix="klamm-it-") as directory:
        (Path(directory) / "secrets").write_text("bob = builder\n")
        (Path(directory) / "carol").write_text("singer")
        users = {"alice": ("${env:KLAMM_SECRET}", "hunter2"), "bob": (f"${{file:{directory}/secrets:bob}}", "builder"),
                 "carol": (f"${{dir:{directory}:carol}}", "singer")}
        options = " ".join(f'user_{user}="{placeholder}"' for user, (placeholder, _) in users.items())
        properties = {**PROVIDERS, JAAS: f"{PLAIN} {options};", "config.providers.file.param.allowed.paths": directory}
        with Standalone(["A"], properties, engine, ENVIRONMENT) as node:
            for user, (placeholder, password) in users.items():
                assert is_password(node, user, password) and not is_password(node, user, placeholder), user


def clients_can_neither_read_nor_resolve_secrets() -> None:
    properties = {**PROVIDERS, JAAS: f'{PLAIN} user_alice="${{env:KLAMM_SECRET}}";',
                  "log.retention.hours": "${env:KLAMM_HOURS}", "plugin.password": "${env:KLAMM_SECRET}",
                  "sasl.oauthbearer.token.endpoint.url": "https://issuer.example/${env:KLAMM_SECRET}",
                  "listener.name.a.sasl.oauthbearer.token.endpoint.url": "https://issuer.example/"}
    with Standalone(["A"], properties, environment=ENVIRONMENT) as node:
        admin = AdminClient({"bootstrap.servers": f"{node.host}:{BROKER_PORT}", "log_level": 0})
        for name, value in (("max.connections.per.ip.overrides", "${env:KLAMM_SECRET}"),
                            ("log.retention.ms", "${env:KLAMM_SECRET}"), ("plugin.other", "${env:KLAMM_SECRET}"),
                            ("config.providers", "env"), (JAAS, f"{PLAIN} user_eve=apple;")):
            entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
            future, = admin.incremental_alter_configs(
                [ConfigResource("broker", "1", incremental_configs=[entry])]).values()
            error = future.exception(20 * PATIENCE)
            assert isinstance(error, KafkaException) and name in str(error) and "hunter2" not in str(error), error
        future, = admin.describe_configs([ConfigResource("broker", "1")]).values()
        described = future.result(20 * PATIENCE)
        assert described["log.retention.hours"].value == "5"
        assert described["sasl.oauthbearer.token.endpoint.url"].is_sensitive
        values = [e.value for entry in described.values() for e in (entry, *entry.synonyms.values())]
        assert "hunter2" not in str(values) + node.log()
        assert "property=config.providers" not in node.log()


def a_controller_refuses_security_properties_that_brokers_would_ignore() -> None:
    def compact(text: str) -> bytes:
        return bytes([len(text) + 1]) + text.encode()

    with Standalone([], {}) as node:
        for name, value, error in (("allow.everyone.if.no.acl.found", "false", INVALID_REQUEST),
                                   ("plugin.password", "${env:HOME}", INVALID_REQUEST), ("plugin.password", "a", 0)):
            # IncrementalAlterConfigs, version 1: sets one property for all brokers.
            body = b"\2\4" + compact("") + b"\2" + compact(name) + b"\0" + compact(value) + b"\0\0\0\0"
            answer = raw.ask(node.host, CONTROLLER_PORT, 44, 1, body, raw.FLEXIBLE)
            answer.bytes(1 + 4 + 1)  # tags, throttle time, number of responses
            assert answer.take("h") == error and (not error or name in answer.short_text()), answer.data


def every_command_refuses_what_it_needs_and_cannot_resolve() -> None:
    for name, value, formats in ((JAAS, f'{PLAIN} user_alice="${{env:KLAMM_UNSET}}";', True),
                                 (JAAS, f'{PLAIN} user_alice="${{env:OTHER}}";', True),
                                 (JAAS, "${env:KLAMM_UNSET}", True),
                                 (JAAS, f'{PLAIN} user_alice="${{vault:hunter2}}";', False),
                                 (JAAS, f'{PLAIN} user_alice="${{env:KLAMM_QUOTED}}";', False),
                                 ("num.partitions", "${env:KLAMM_SECRET}", False),
                                 ("log.dirs", "${env:KLAMM_UNSET}", False),
                                 ("config.providers.env.class", "com.example.Vault", False)):
        node = Standalone(["A"], {**PROVIDERS, JAAS: f"{PLAIN} user_a=b;", name: value}, environment=ENVIRONMENT)
        with node.temporary:
            results = [node.format(), node.execute("check-config", node.file), node.execute(node.file)]
            if formats:
                assert results.pop(0).returncode == 0, value
            for done in results:
                output = done.stdout + done.stderr
                assert done.returncode == 1 and name in output and "hunter2" not in output, (value, output)


if __name__ == "__main__":
    run([each_provider_supplies_a_password, clients_can_neither_read_nor_resolve_secrets,
         a_controller_refuses_security_properties_that_brokers_would_ignore,
         every_command_refuses_what_it_needs_and_cannot_resolve], together=3)
