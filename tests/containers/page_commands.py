"""Runs the block with the marker `suite=containers` of the page that is its argument, and uses both containers."""
import sys

from engine import ROOT, load_image, run_command, wait_until_healthy
from harness import run

sys.path.append(str(ROOT / "tests/docs"))
from pages import read_blocks  # noqa: E402


def the_containers_of_the_readme_serve_clients():
    [block] = [block for block in read_blocks(page) if block.value("suite") == "containers"]
    build, *commands = block.text.splitlines()
    assert build == "make images"  # images.sh has run it
    load_image("klamm")
    load_image("klamm-broker")
    for command in commands:
        wait_until_healthy(run_command("sh", "-c", command.replace("docker", "podman", 1)).stdout.strip())
    for port, brokers in ((9092, 1), (20048, 3)):
        assert f" {brokers} brokers:" in run_command("kcat", "-L", "-b", f"127.0.0.1:{port}").stdout


if __name__ == "__main__":
    page = sys.argv.pop()
    run([the_containers_of_the_readme_serve_clients])
