"""The image klamm-broker follows the conventions of apache/kafka."""
import re
import tempfile
from pathlib import Path

from broker_clients import RECORDS, consume, produce
from engine import inspect, is_healthy, load_image, podman, read_logs, run_command, run_container, wait_until_healthy
from harness import run
from waiting import until

IMAGE = load_image("klamm-broker")
STARTED, RUNNING = "Kafka Server started", "Transitioning from RECOVERY to RUNNING"
NODE = {"NODE_ID": 1, "PROCESS_ROLES": "broker,controller", "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "CONTROLLER_QUORUM_VOTERS": "1@localhost:9093"}


def format_variables(variables):
    return [f"--env=KAFKA_{name}={value}" for name, value in variables.items()]


def create_directory(mode):
    path = Path(tempfile.mkdtemp(prefix="with space ", dir="/var/lib"))
    path.chmod(mode)
    return path


def wait_for_log(container, text):
    until(lambda: text in podman("logs", container).stdout, 10, f"the standard output has {text}")


def run_to_failure(*words):
    done = podman("run", "--rm", "--timeout", 60, *words, check=False)
    assert done.returncode == 1 and STARTED not in done.stdout, done
    return done.stdout + done.stderr


def any_user_stops_cleanly_and_keeps_the_data():
    options = ["--user", "54321:54321", "--cap-drop", "all", "--read-only", "--tmpfs", "/opt/kafka/config:mode=1777",
               "-p", "9092:9092", "-v", "data:/var/lib/kafka/data"]
    with run_container(*options, "-e", "CLUSTER_ID=first", IMAGE) as container:
        wait_for_log(container, STARTED)
        assert is_healthy(container)
        produce(RECORDS)
        podman("stop", "--time", 60, container)
        assert inspect(container)["State"]["ExitCode"] == 0 and "broker_stopping" in read_logs(container)
    assert "first" in run_to_failure(*options, "-e", "CLUSTER_ID=second", IMAGE)
    with run_container(*options, IMAGE) as container:
        wait_until_healthy(container)
        assert consume() == RECORDS


def the_log_directory_follows_the_mounts():
    for target, below in (("/tmp/kraft-combined-logs", "."), ("/tmp", "kraft-combined-logs")):
        directory = create_directory(0o777)
        with run_container("-v", f"{directory}:{target}", IMAGE) as container:
            wait_until_healthy(container)
            assert (directory / below / "meta.properties").exists()
            assert "not in /var/lib/kafka/data" in read_logs(container)
    with run_container("-v", f"{create_directory(0o755)}:/var/lib/kafka/data", IMAGE) as container:
        wait_until_healthy(container)
        assert "is lost when the container is removed" in read_logs(container)


def a_volume_that_may_hold_data_is_never_skipped():
    used = create_directory(0o755)
    (used / "orders-0").mkdir()
    hidden = f"--volume={create_directory(0o700)}:/var/lib/kafka/data"
    for mounts in ([hidden], [hidden, f"--volume={create_directory(0o777)}:/tmp"],
                   [f"--volume={used}:/var/lib/kafka/data"],
                   [f"--volume={create_directory(0o755)}:/tmp/kraft-combined-logs"]):
        assert "chown -R 1000" in run_to_failure(*mounts, IMAGE)


def a_small_volume_reports_the_reserve():
    with run_container("--tmpfs", "/var/lib/kafka/data:size=64m,mode=1777", "-p", "9092:9092", IMAGE) as container:
        def is_write_refused():
            run_command("kcat", "-b", "127.0.0.1:9092", "-Xbroker.address.family=v4", "-Xmessage.timeout.ms=3000",
                        "-P", "-t", "orders", stdin="record", check=False)
            return "min_free_bytes=67108864" in read_logs(container)
        wait_until_healthy(container)
        until(is_write_refused, 10, "the broker logs its reserve")
        assert 'dir="/var/lib/kafka/data" free_bytes=6' in read_logs(container) and is_healthy(container)


def a_wrong_controller_address_is_reported():
    variables = NODE | {"CONTROLLER_QUORUM_VOTERS": "1@localhost:9099", "INITIAL_BROKER_REGISTRATION_TIMEOUT_MS": 10000,
                        "LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093"}
    log = run_to_failure(*format_variables(variables), IMAGE)
    for event in "controller_unavailable", "broker_gave_up":
        assert re.search(f"{event} .*localhost:9099.*refused", log), log
    variables |= {"CONTROLLER_QUORUM_VOTERS": "1@missing.invalid:9093", "INITIAL_BROKER_REGISTRATION_TIMEOUT_MS": 4000}
    log = run_to_failure("--network=host", *format_variables(variables), IMAGE)
    assert re.search("broker_gave_up .*missing.invalid:9093.*resol", log), log


def warnings_match_the_input():
    file = create_directory(0o755) / "server.properties"
    file.write_text("process.roles=broker")
    file.chmod(0o644)

    def configure(*options):
        return podman("run", "--rm", *options, IMAGE, "/etc/kafka/docker/configure").stderr
    assert "is not read" not in configure("-v", f"{file}:/etc/kafka/docker/server.properties")
    assert "is not read" in configure("-v", f"{file}:/opt/kafka/config/server.properties")
    assert "contains quotes" in configure("-e", 'KAFKA_OPTS="-Da=b"')


def variables_that_are_not_properties_keep_the_defaults():
    variables = {"PORT": "tcp://192.0.2.1:9092", "PORT_9092_TCP": "tcp://192.0.2.1:9092", "PORT_9092_TCP_PORT": 9092,
                 "SERVICE_HOST": "192.0.2.1", "SERVICE_PORT": 9092, "SERVICE_PORT_CLIENTS": 9092,
                 "UI_PORT": "tcp://192.0.2.2:80", "UI_SERVICE_HOST": "192.0.2.2", "HEAP_OPTS": "-Xmx1g",
                 "LOG4J_ROOT_LOGLEVEL": "warn"}
    with run_container(*format_variables(variables), IMAGE) as container:
        wait_for_log(container, RUNNING)
        log = read_logs(container)
        assert "KAFKA_HEAP_OPTS has no effect" in log and "broker_running" not in log and " WARN " not in log
        script = "whoami && nc -z localhost 9092 && netstat -ltn | grep -q 9092 && ! ps -o stat | grep Z"
        assert podman("exec", container, "sh", "-c", script).stdout == "appuser\n"
        podman("exec", container, "sh", "-ec", "pgrep -f kafka; pkill -0 klamm; ip address; nslookup --help; vi --help")


def variables_override_the_mounted_file():
    directory = create_directory(0o755)
    lines = ["\ufefflog.dirs = /tmp/my logs", *(f"{k.lower().replace('_', '.')}={v}" for k, v in NODE.items()),
             "listeners=PLAINTEXT://:9092,CONTROLLER://:9093", "num.partitions=2"]
    (directory / "server.properties").write_text("\r\n".join(lines))
    variables = format_variables({"NUM_PARTITIONS": 5, "A_B__C___D": "line\nsecret\\"})
    with run_container("-v", f"{directory}:/mnt/shared/config:ro", *variables, IMAGE) as container:
        wait_until_healthy(container)
        podman("restart", container)
        topics = ["exec", container, "kafka-topics.sh", "--bootstrap-server", ":9092", "--topic", "t"]
        podman(*topics, "--create")
        assert "PartitionCount: 5" in podman(*topics, "--describe").stdout
        podman("exec", container, "test", "-d", "/tmp/my logs/__cluster_metadata-0")
        assert "property=a.b_c-d " in read_logs(container) and "secret" not in read_logs(container)


def a_broker_is_ready_only_once_it_serves():
    """Its only listener requires a client certificate, and does not trust the broker's own."""
    pem = run_command("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=a", "-keyout", "-")
    key, mark, certificate = pem.stdout.partition("-----BEGIN CERTIFICATE")
    broker_variables = NODE | {
        "NODE_ID": 2, "PROCESS_ROLES": "broker", "ADVERTISED_LISTENERS": "SSL://localhost:9192",
        "INTER_BROKER_LISTENER_NAME": "SSL", "LISTENER_SECURITY_PROTOCOL_MAP": "SSL:SSL,CONTROLLER:PLAINTEXT",
        "SSL_KEYSTORE_TYPE": "PEM", "SSL_KEYSTORE_KEY": key, "SSL_KEYSTORE_CERTIFICATE_CHAIN": mark + certificate,
        "SSL_CLIENT_AUTH": "required"}
    controller_variables = NODE | {"PROCESS_ROLES": "controller", "LISTENERS": "CONTROLLER://:9093"}
    controller_words = ["--network=host", *format_variables(controller_variables), IMAGE]
    with run_container("--network=host", *format_variables(broker_variables), IMAGE) as broker:
        wait_for_log(broker, "listening")
        assert not is_healthy(broker) and "node_ready" not in read_logs(broker)
        with run_container(*controller_words) as controller:
            wait_for_log(controller, STARTED)
            wait_for_log(broker, RUNNING)
            assert is_healthy(controller) and is_healthy(broker)
            assert "9093" in run_to_failure(*controller_words)  # the port is taken
            podman("kill", "--signal", "STOP", broker)
            assert not is_healthy(broker)
            podman("stop", "--time", 60, controller)
            assert inspect(controller)["State"]["ExitCode"] == 0
        podman("kill", "--signal", "CONT", broker)
        podman("stop", "--time", 60, broker)  # without a quorum
        assert inspect(broker)["State"]["ExitCode"] == 0 and "controlled_shutdown_timed_out" in read_logs(broker)


def a_custom_command_formats_and_starts_the_node():
    script = ("cd /opt/kafka && bin/kafka-storage.sh format -t $(bin/kafka-storage.sh random-uuid) "
              "-c config/server.properties && bin/kafka-server-start.sh config/server.properties "
              "--override listeners=PLAINTEXT://:7000,CONTROLLER://:9093")
    with run_container(IMAGE, "sh", "-c", script) as container:
        wait_until_healthy(container)


def failures_name_their_cause():
    assert "KLAMM_STOP_WAIT_SECONDS" in run_to_failure("-e", "KLAMM_STOP_WAIT_SECONDS=soon", IMAGE)
    assert "has no Java" in run_to_failure(IMAGE, "/opt/kafka/bin/kafka-console-consumer.sh")
    assert "KAFKA_PROCESS_ROLES" in run_to_failure("-e", "KAFKA_NUM_PARTITIONS=3", IMAGE)
    assert "ZooKeeper is not supported" in run_to_failure("-e", "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181", IMAGE,
                                                          "/etc/confluent/docker/run")
    variables = NODE | {"ADVERTISED_LISTENERS": "SSL://localhost:9092", "SSL_KEYSTORE_FILENAME": "missing.jks"}
    assert "KAFKA_SSL_KEYSTORE_FILENAME" in run_to_failure(*format_variables(variables), IMAGE)


if __name__ == "__main__":
    run([any_user_stops_cleanly_and_keeps_the_data, the_log_directory_follows_the_mounts,
         variables_that_are_not_properties_keep_the_defaults, variables_override_the_mounted_file,
         a_broker_is_ready_only_once_it_serves, a_custom_command_formats_and_starts_the_node,
         failures_name_their_cause, a_volume_that_may_hold_data_is_never_skipped, a_small_volume_reports_the_reserve,
         a_wrong_controller_address_is_reported, warnings_match_the_input])
