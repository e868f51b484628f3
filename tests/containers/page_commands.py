"""Runs the block with the marker `suite=containers` of the page that is its argument on Docker Engine."""
import os
import subprocess
import sys

from engine import ROOT, run_command
from harness import run
from waiting import until

sys.path.append(str(ROOT / "tests/docs"))
from pages import read_blocks  # noqa: E402


def docker(*words):
    return run_command("docker", *words).stdout.strip()


def start_docker():
    """Runs the engine that run.sh has unpacked, until the sandbox ends."""
    home = (ROOT / "build/tools/docker-debian/usr").resolve()
    os.environ.pop("DOCKER_CONTEXT", None)
    os.environ.update(PATH=f"{home}/bin:{home}/sbin:{os.environ['PATH']}", DOCKER_HOST="unix:///run/docker.sock",
                      DOCKER_CONFIG="/run/docker-client")
    with open("/var/log/dockerd.log", "w") as log:
        subprocess.Popen(["dockerd"], stdout=log, stderr=log)
    until(lambda: run_command("docker", "version", check=False).returncode == 0, 30,
          lambda: run_command("tail", log.name).stdout)


def wait_until_healthy(container):
    until(lambda: docker("inspect", "-f", "{{.State.Health.Status}}", container) == "healthy", 60,
          lambda: docker("inspect", "-f", "{{json .State}}", container) + docker("logs", container))


def the_containers_of_the_readme_serve_clients():
    [block] = [block for block in read_blocks(page) if block.value("suite") == "containers"]
    build, *commands = block.text.splitlines()
    assert build == "make images"  # images.sh has run it
    start_docker()
    for image in "klamm", "klamm-broker":
        docker("load", "-i", ROOT / f"build/images/{image}.tar")
        docker("tag", f"localhost/{image}", image)
    for command in commands:
        wait_until_healthy(run_command("sh", "-c", command).stdout.strip())
    for port, brokers in ((9092, 1), (20048, 3)):
        listing = run_command("kcat", "-L", "-b", f"127.0.0.1:{port}").stdout
        assert listing.count(" at localhost:") == brokers, listing
    address = docker("inspect", "-f", "{{.NetworkSettings.IPAddress}}", "klamm")
    listing = docker("run", "--rm", "-v", "/usr:/usr:ro", "klamm", "kcat", "-L", "-b", f"{address}:20048")
    assert listing.count(f" at {address}:") == 3, listing
    return "Docker Engine " + docker("version", "-f", "{{.Server.Version}}")


if __name__ == "__main__":
    page = sys.argv.pop()
    run([the_containers_of_the_readme_serve_clients])
