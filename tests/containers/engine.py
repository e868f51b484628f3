"""Podman and Docker Compose for the container tests. They work only inside sandbox.sh."""
import contextlib
import functools
import json
import os
import socket
import subprocess
from pathlib import Path

from waiting import until

ROOT = Path(__file__).resolve().parents[2]
SOCKET = "/run/podman-api.sock"
assert "KLAMM_SANDBOX" in os.environ, "run this with tests/containers/run.sh"


def run_command(*words, check=True, stdin="", env=None):
    """Returns the CompletedProcess. `env` adds variables. With `check`, the command must succeed."""
    done = subprocess.run([str(word) for word in words], input=stdin, env=os.environ | (env or {}), text=True,
                          capture_output=True, timeout=600, check=False)
    assert not check or done.returncode == 0, f"{words} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done


def podman(*words, **options):
    return run_command("podman", *words, **options)


@functools.cache
def load_image(name):
    """Loads an image of images.sh, and returns its full name. Docker's API finds it by its short name too."""
    podman("load", "-q", "-i", ROOT / f"build/images/{name}.tar")
    return f"localhost/{name}:latest"


def inspect(name):
    return json.loads(podman("inspect", name).stdout)[0]


def read_logs(container):
    done = podman("logs", container, check=False)
    return done.stdout + done.stderr


def is_healthy(container):
    """Runs the health check once. Podman schedules it only under systemd."""
    return podman("healthcheck", "run", container, check=False).returncode == 0


def wait_until_healthy(container, seconds=30):
    def check_health():
        assert inspect(container)["State"]["Running"], f"{container} has exited:\n{read_logs(container)}"
        return is_healthy(container)
    until(check_health, seconds, f"{container} is healthy")


@contextlib.contextmanager
def run_container(*words):
    """Yields the ID from `podman run -d WORDS`, and removes the container afterwards. A failure prints its log."""
    container = podman("run", "-d", "--pull", "never", *words).stdout.strip()
    try:
        yield container
    except Exception:
        print(read_logs(container)[-4000:])
        raise
    finally:
        podman("rm", "--force", "--time", "0", container)


@functools.cache
def start_api():
    """Serves Docker's API until the sandbox ends, and sets DOCKER_HOST."""
    def is_listening():
        with socket.socket(socket.AF_UNIX) as client:
            return client.connect_ex(SOCKET) == 0
    with open("/var/log/podman-api.log", "w") as log:
        subprocess.Popen(["podman", "system", "service", "-t", "0", f"unix://{SOCKET}"], stdout=log, stderr=log)
    until(is_listening, 30, "Podman's API listens")
    os.environ["DOCKER_HOST"] = f"unix://{SOCKET}"


def compose(file, *words, **options):
    """Runs docker-compose. The project is named after the file."""
    start_api()
    return run_command("docker-compose", "-f", file, "-p", Path(file).stem, *words, **options)
