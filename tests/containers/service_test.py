"""The image `klamm`, used from the host and from another container."""
import contextlib
import json
import os
import re
import ssl
import sys
import tempfile
import time
import urllib.request
from datetime import datetime
from pathlib import Path

from engine import (
    ROOT,
    compose,
    inspect,
    is_healthy,
    load_image,
    podman,
    read_logs,
    run_command,
    run_container,
    wait_until_healthy,
)
from harness import cluster_request, run
from waiting import until

sys.path += [str(ROOT / "tests/docs"), str(ROOT / "tests/console")]
from browser import Browser
from pages import read_blocks

KEY, SECRET = "klamm", "klamm-dev-secret"
FILES = Path(tempfile.mkdtemp(dir="/run"))
CA = FILES / "ca.pem"
TLS = ["-X", "security.protocol=ssl", "-X", f"ssl.ca.location={CA}",
       "-X", "ssl.endpoint.identification.algorithm=https"]
AWS = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_DEFAULT_REGION": "us-east-1",
       "AWS_ENDPOINT_URL": "http://localhost:9198", "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "*"}


class Client:
    """The AWS CLI and kcat, on the host or after the command `prefix`."""

    def __init__(self, host="localhost", prefix=()):
        self.host, self.prefix = host, prefix

    def aws(self, *words):
        return json.loads(run_command(*self.prefix, sys.executable, "-m", "awscli", "--endpoint-url",
                                      f"http://{self.host}:9198", "kafka", *words).stdout)

    def kcat(self, *words, stdin=""):
        return run_command(*self.prefix, "timeout", "90", "kcat", *words, stdin=stdin).stdout

    def create_cluster(self, name):
        request = cluster_request(name) | {"EncryptionInfo": {"EncryptionInTransit": {"ClientBroker": "TLS_PLAINTEXT"}}}
        return self.aws("create-cluster", "--cli-input-json", json.dumps(request))["ClusterArn"]

    def check_brokers(self, options, host, written):
        """Adds records to `written`, and reads all of them in a new group, which involves its coordinator."""
        brokers = json.loads(self.kcat(*options, "-L", "-J"))["brokers"]
        assert {broker["name"].split(":")[0] for broker in brokers} == {host}, brokers
        new = [str(len(written) + i) for i in range(30)]
        self.kcat(*options, "-P", "-t", "t", "-K:", "-X", "acks=all", "-X", "enable.idempotence=true",
                  stdin="".join(f"{value}:{value}\n" for value in new))
        written += new
        read = self.kcat(*options, "-X", "auto.offset.reset=earliest", "-e", "-q", "-G", f"g{len(written)}", "t")
        assert sorted(read.split(), key=int) == written, read

    def check_cluster(self, arn, host, written):
        strings = self.aws("get-bootstrap-brokers", "--cluster-arn", arn)
        assert set(re.findall(r"([^,]+):", ",".join(strings.values()))) == {host}, strings
        self.check_brokers(["-b", strings["BootstrapBrokerString"]], host, written)
        self.check_brokers(["-b", strings["BootstrapBrokerStringTls"], *TLS], host, written)


@contextlib.contextmanager
def run_neighbor(host, network="podman"):
    """Yields a Client in another container, which borrows this machine's programs."""
    mounts = [f"--volume={path}:{path}:ro" for path in {"/usr", sys.prefix, sys.base_prefix, FILES}]
    with run_container("--network", network, "--user", "0", "--no-healthcheck", *mounts,
                       *(f"--env={name}" for name in AWS), load_image("klamm"), "sleep", "infinity") as container:
        yield Client(host, ("podman", "exec", "-i", container))


@contextlib.contextmanager
def run_service(volume, *options, ports="20000-20191"):
    with run_container("--cap-drop", "all", "-v", f"{volume}:/var/lib/klamm", "-p", "127.0.0.1:9198-9199:9198-9199",
                       "-p", f"127.0.0.1:{ports}:{ports}", "-e", f"KLAMM_DEV_ACCESS_KEY_ID={KEY}",
                       "-e", f"KLAMM_DEV_SECRET_ACCESS_KEY={SECRET}", *options, load_image("klamm")) as container:
        wait_until_healthy(container)
        yield container


def klamm(container, *words):
    return podman("exec", container, "klamm", *words).stdout


def prepare_clients(container, cluster):
    klamm(container, "wait", cluster, "--timeout", "120")
    klamm(container, "topic", "create", cluster, "t", "--partitions", "3")
    CA.write_text(klamm(container, "ca", "bundle"))


def wait_for_brokers(container, arn):
    until(lambda: json.loads(klamm(container, "health", arn, "-o", "json"))[0]["brokersRunning"] == 3, 30,
          lambda: klamm(container, "health"))


def check_from_both_sides(container, arn, address, written):
    wait_for_brokers(container, arn)
    with run_neighbor(address) as neighbor:
        neighbor.check_cluster(arn, address, written)
    Client().check_cluster(arn, "localhost", written)


def stop_cleanly(container):
    """Returns the seconds that it took, without the engine's cleanup."""
    began = time.time()
    podman("stop", "--time", "120", container)
    took = datetime.fromisoformat(inspect(container)["State"]["FinishedAt"]).timestamp() - began
    assert inspect(container)["State"]["ExitCode"] == 0
    assert "stopped; the data is kept" in read_logs(container) and "killed" not in read_logs(container)
    return took


def the_commands_of_the_guide_work():
    load_image("klamm")
    blocks = [block for block in read_blocks("docs/getting-started/container.md") if block.value("on")]
    script = f'cd {FILES}; PATH={sys.prefix}/bin:$PATH; docker() {{ podman "$@"; }}\n'
    for block in blocks:
        script += f"until {block.value('wait') or 'true'}; do sleep 0.2; done\n{block.text}\n"
    try:
        output = run_command("bash", "-ec", script).stdout
    finally:
        podman("rm", "--force", "--ignore", "klamm")
    expected = [pattern for block in blocks for pattern in block.marker.get("expect", [])]
    assert expected and all(re.search(pattern, output, re.M) for pattern in expected), output


def a_cluster_serves_the_host_and_containers_and_survives_replacement():
    written = []
    with run_service("kept", "--ip", "10.88.1.1") as first:
        assert podman("exec", first, "id", "-u").stdout == "1000\n"
        assert "known credentials" in read_logs(first) and SECRET not in read_logs(first)
        arn = Client().create_cluster("orders")
        prepare_clients(first, "orders")
        check_from_both_sides(first, arn, "10.88.1.1", written)
        stopped = stop_cleanly(first)
    with run_service("kept", "--ip", "10.88.1.2", "--hostname", "second") as second:
        check_from_both_sides(second, arn, "10.88.1.2", written)
        podman("kill", second)
    with run_service("kept", "--ip", "10.88.1.3", "--hostname", "third") as third:
        check_from_both_sides(third, arn, "10.88.1.3", written)
    with run_service("kept", "--ip", "10.88.1.4", "-e", "KLAMM_DEV_ADVERTISE=kafka.test") as renamed:
        assert "bootstrap    kafka.test:20048,kafka.test:20064,kafka.test:20080" in read_logs(renamed)
        until(lambda: "localhost" not in klamm(renamed, "bootstrap", "orders"), 20, lambda: klamm(renamed, "health"))
        wait_for_brokers(renamed, arn)
        with open("/etc/hosts", "a") as hosts:  # of the sandbox; new containers get a copy
            hosts.write("10.88.1.4 kafka.test\n")
        with run_neighbor("kafka.test") as neighbor:
            for client in neighbor, Client():
                client.check_cluster(arn, "kafka.test", written)
    return f"two clusters stopped in {stopped:.1f} s"


def a_browser_signs_in_and_metrics_stay_private():
    with run_service("console") as container, Browser() as browser:
        page = browser.page(klamm(container, "console").strip())
        page.until("!!" + page.find("a", "dev"))
        trust = ssl.create_default_context(cadata=klamm(container, "ca", "bundle"))
        assert urllib.request.urlopen("https://localhost:9199/console/", context=trust).status == 200
        for path in "metrics", "metrics/targets/kafka", "v1/clusters":
            done = run_command("curl", "-s", "-w", "%{http_code}", f"http://localhost:9198/{path}")
            assert done.stdout.endswith("403"), done.stdout


def any_user_can_run_it_and_the_health_check_follows_the_processes():
    began = time.monotonic()
    with run_service("user", "--user", "4321:4321", "--read-only", "-e", "KLAMM_DEV_SECURE=true",
                     "-e", "KLAMM_DEV_REGION=eu-west-1") as container:
        started = time.monotonic() - began
        assert "localhost:" in klamm(container, "bootstrap", "dev", "--kind", "scram")
        assert "all were read back" in klamm(container, "failover", "broker-1")
        # First klammd; then the brokers, with the agents that would replace them.
        for pids in "grep klammd children", "grep -hv klammd children agents/*/processes/*/broker-*/pid":
            kill = f"cd /var/lib/klamm/dev && kill -$0 $({pids} | cut -d' ' -f1)"
            podman("exec", container, "sh", "-c", kill, "STOP")
            until(lambda: not is_healthy(container), 15, f"the health check fails ({pids})")
            podman("exec", container, "sh", "-c", kill, "CONT")
            wait_until_healthy(container)
        return f"healthy after {started:.1f} s, stopped in {stop_cleanly(container):.1f} s"


def a_cluster_without_ports_says_so_and_starts_with_a_larger_range():
    with run_service("ports") as container:
        for name in "second", "third":
            Client().create_cluster(name)
        until(lambda: "too few free ports in brokers.ports" in klamm(container, "health", "third"), 10,
              lambda: klamm(container, "health"))
        assert is_healthy(container)
        stop_cleanly(container)
    with run_service("ports", "-e", "KLAMM_DEV_BROKER_PORTS=20000-20287", ports="20000-20287") as container:
        prepare_clients(container, "third")
        Client().check_brokers(["-b", klamm(container, "bootstrap", "third", "--kind", "plaintext").strip()],
                               "localhost", [])


def the_compose_file_serves_the_host_and_other_services():
    file, container, written = ROOT / "deploy/compose/klamm.yaml", "klamm-klamm-1", []
    load_image("klamm")
    try:
        compose(file, "up", "-d")
        wait_until_healthy(container)
        prepare_clients(container, "dev")
        Client().check_brokers(["-b", "localhost:20048"], "localhost", written)
        compose(file, "down")
        compose(file, "up", "-d")
        wait_until_healthy(container)
        address = inspect(container)["NetworkSettings"]["Networks"]["klamm_default"]["IPAddress"]
        with run_neighbor("klamm", "klamm_default") as neighbor:
            neighbor.check_brokers(["-b", "klamm:20050", *TLS], address, written)
            arn = neighbor.create_cluster("orders")
            prepare_clients(container, "orders")
            neighbor.check_cluster(arn, address, [])
    finally:
        compose(file, "down", "--volumes")


def failures_name_their_cause():
    volume = Path(tempfile.mkdtemp(dir="/var/lib"))
    settings = volume / "dev/dev.json"

    def run_to_failure(*options):
        done = podman("run", "--rm", "--timeout", 60, "-v", f"{volume}:/var/lib/klamm", load_image("klamm"), *options,
                      check=False)
        assert done.returncode != 0, done
        return done.stderr
    assert re.search("permission denied for UID 1000.*chown -R 1000", run_to_failure())
    os.chown(volume, 1000, 1000)
    assert "KLAMM_DEV_ZONES" in run_to_failure("--zones", "a") and not settings.exists()
    settings.touch(0o600)
    assert "dev.json: permission denied for UID 1000" in run_to_failure("klamm", "dev")


def a_second_container_uses_other_ports():
    with run_container("-e", "KLAMM_DEV_PORT=9298", "-e", "KLAMM_DEV_BROKER_PORTS=21000-21191", "-p",
                       "127.0.0.1:9298:9298", "-p", "127.0.0.1:21000-21191:21000-21191", load_image("klamm"),
                       "--secure") as container:
        wait_until_healthy(container)
        assert "localhost:21" in klamm(container, "bootstrap", "dev", "--kind", "scram")
        assert Client().kcat("-L", "-b", "127.0.0.1:21048").count(" at localhost:21") == 3


if __name__ == "__main__":
    for variable in [name for name in os.environ if name.startswith(("AWS_", "KLAMM_DEV_"))]:
        del os.environ[variable]
    os.environ.update(AWS)
    run([the_commands_of_the_guide_work, a_cluster_serves_the_host_and_containers_and_survives_replacement,
         a_browser_signs_in_and_metrics_stay_private, any_user_can_run_it_and_the_health_check_follows_the_processes,
         a_cluster_without_ports_says_so_and_starts_with_a_larger_range,
         the_compose_file_serves_the_host_and_other_services, failures_name_their_cause,
         a_second_container_uses_other_ports])
