"""Compose files that are written for apache/kafka work when only the image is changed."""
import contextlib
import threading
from pathlib import Path

from broker_clients import RECORDS, build_kcat_command, consume, produce
from engine import ROOT, compose, inspect, is_healthy, load_image, podman, read_logs, run_command, wait_until_healthy
from harness import run
from waiting import until

WORK = Path("/var/lib/compose")  # private to the sandbox
SECRETS = WORK / "secrets"
PASSWORD = "pa$$ w&rd#1"


def change_image(name):
    text = (Path(__file__).parent / f"compose/{name}.yaml").read_text()
    (WORK / f"{name}.yaml").write_text(text.replace("apache/kafka:4.3.0", "klamm-broker"))
    return WORK / f"{name}.yaml"


def start_services(file, *options):
    """Meanwhile runs the health checks, which Podman schedules only under systemd."""
    def run_health_checks():
        while not is_up.wait(1):
            for container in podman("ps", "-q").stdout.split():
                is_healthy(container)
    is_up = threading.Event()
    checker = threading.Thread(target=run_health_checks)
    checker.start()
    try:
        compose(file, "up", "--detach", *options)
    finally:
        is_up.set()
        checker.join()
    for container in podman("ps", "-aq", "--filter", "name=kafka").stdout.split():
        wait_until_healthy(container)


@contextlib.contextmanager
def run_project(file):
    try:
        start_services(file)
        yield file
    except Exception:
        for container in podman("ps", "-aq").stdout.split():
            print(read_logs(container)[-3000:])
        raise
    finally:
        compose(file, "down", "--volumes", "--timeout", "1")


def run_topics(container, *words, server="localhost:9092"):
    return podman("exec", container, "/opt/kafka/bin/kafka-topics.sh", "--bootstrap-server", server, *words)


def is_refused(*properties):
    return run_command(*build_kcat_command("localhost:9092", properties), "-L", "-m", 2, check=False).returncode != 0


def defaults_serve_the_host():
    with run_project(change_image("defaults")):
        produce(RECORDS)
        assert consume() == RECORDS


def two_listeners_serve_the_host_and_an_init_container():
    with run_project(change_image("two-listeners")) as file:
        assert podman("wait", "two-listeners-init-1").stdout == "0\n"
        assert "Created topic orders." in read_logs("two-listeners-init-1")
        produce(RECORDS)
        compose(file, "down")
        start_services(file)
        assert podman("wait", "two-listeners-init-1").stdout == "0\n"
        assert consume() == RECORDS


def three_nodes_survive_the_loss_of_one_and_the_replacement_of_all():
    def run_inside(*words):
        return run_topics("three-nodes-kafka-1-1", *words, server="kafka-1:19092").stdout
    with run_project(change_image("three-nodes")) as file:
        run_inside("--create", "--topic", "orders", "--partitions", 3, "--replication-factor", 3)
        produce(RECORDS[:50])
        compose(file, "stop", "--timeout", 60, "kafka-3")  # the default of Podman's API is 0
        assert inspect("three-nodes-kafka-3-1")["State"]["ExitCode"] == 0
        until(lambda: run_inside("--describe", "--under-replicated-partitions").count("orders") == 3, 30,
              "the stopped broker has left the ISRs")
        produce(RECORDS[50:])
        for node in "kafka-2", "kafka-1":  # the last one has no quorum
            compose(file, "stop", "--timeout", 60, node)
            assert inspect(f"three-nodes-{node}-1")["State"]["ExitCode"] == 0
        compose(file, "down")
        start_services(file)
        assert consume() == RECORDS


def sasl_uses_the_jaas_file():
    module = f'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="{PASSWORD}"'
    (SECRETS / "jaas.conf").write_text(
        f'KafkaServer {{ {module} user_admin="{PASSWORD}"; }};\nKafkaClient {{ {module}; }};\n')
    sasl = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN"]
    (SECRETS / "sasl.properties").write_text("\n".join(sasl))
    login = [*sasl, "sasl.username=admin", f"sasl.password={PASSWORD}"]
    with run_project(change_image("sasl")):
        run_topics("sasl-kafka-1", "--command-config", "/etc/kafka/secrets/sasl.properties",
                   "--create", "--topic=orders")
        produce(RECORDS, *login)
        assert consume(*login) == RECORDS
        log = read_logs("sasl-kafka-1")
        assert PASSWORD not in log and " WARN " not in log, log
        assert is_refused(*login, "sasl.password=wrong")


def create_key_stores():
    key, certificate = SECRETS / "key.pem", SECRETS / "certificate.pem"
    run_command("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-days", 365,
                "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", certificate)
    run_command("openssl", "pkcs12", "-export", "-inkey", key, "-in", certificate, "-passout", f"pass:{PASSWORD}",
                "-out", SECRETS / "key.p12")
    run_command("keytool", "-importkeystore", "-srckeystore", SECRETS / "key.p12", "-srcstorepass", PASSWORD,
                "-destkeystore", SECRETS / "keystore.jks", "-deststoretype", "JKS", "-deststorepass", PASSWORD)
    run_command("keytool", "-importcert", "-noprompt", "-file", certificate, "-keystore", SECRETS / "truststore.jks",
                "-storepass", PASSWORD)
    (SECRETS / "password").write_text(f"\ufeff{PASSWORD}\r\n")
    return key, certificate


def tls_uses_the_secrets_and_requires_a_certificate():
    key, certificate = create_key_stores()
    (SECRETS / "tls.properties").write_text("security.protocol=SSL\n" + "".join(
        f"ssl.{store}.location=/etc/kafka/secrets/{store}.jks\nssl.{store}.password={PASSWORD}\n"
        for store in ("keystore", "truststore")))
    tls = ["security.protocol=SSL", f"ssl.ca.location={certificate}"]
    mutual = [*tls, f"ssl.key.location={key}", f"ssl.certificate.location={certificate}"]
    with run_project(change_image("tls")):
        run_topics("tls-kafka-1", "--command-config", "/etc/kafka/secrets/tls.properties", "--create", "--topic=orders")
        produce(RECORDS, *mutual)
        assert consume(*mutual) == RECORDS
        log = read_logs("tls-kafka-1")
        assert PASSWORD not in log and " WARN " not in log, log
        assert is_refused(*tls)


def the_shipped_file_keeps_its_data():
    with run_project(ROOT / "deploy/compose/broker.yaml") as file:
        produce(RECORDS)
        compose(file, "down")
        start_services(file, "--wait")
        assert consume() == RECORDS
        assert "orders" in run_topics("broker-kafka-1", "--list", server="kafka:19092").stdout


if __name__ == "__main__":
    load_image("klamm-broker")
    SECRETS.mkdir(parents=True)
    run([defaults_serve_the_host, two_listeners_serve_the_host_and_an_init_container,
         three_nodes_survive_the_loss_of_one_and_the_replacement_of_all, sasl_uses_the_jaas_file,
         tls_uses_the_secrets_and_requires_a_certificate, the_shipped_file_keeps_its_data])
