"""The Kafka modules of Testcontainers start the image and pass records.

Each program prints the seconds from the module's start to the first acknowledged record, the values that it has read,
and the output of the command in its last argument, which it runs in the container."""
from pathlib import Path

from broker_clients import RECORDS
from engine import ROOT, inspect, load_image, podman, run_command, start_api
from harness import run

HERE, TOOLS = Path(__file__).parent, ROOT / "build/testcontainers"
IMAGE = load_image("klamm-broker")
# The images of Ryuk and of the startup checks cannot be pulled.
SETTINGS = {"TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_CHECKS_DISABLE": "true",
            "TESTCONTAINERS_HOST_OVERRIDE": "localhost", "TESTCONTAINERS_CONNECTION_MODE": "docker_host"}
PRINT_PEAK_KIB = "awk '/^Name/ { name = $2 } /^VmHWM/ && name == \"klamm-broker\" { print $2 }' /proc/[0-9]*/status"


def pass_records(*command):
    seconds, *values, kib = run_command(*command, PRINT_PEAK_KIB, env=SETTINGS).stdout.split()
    assert values == RECORDS, values
    return (f"first record after {float(seconds):.2f} s, peak resident memory {int(kib) / 1024:.1f} MiB, "
            f"image {inspect(IMAGE)['Size'] / 1e6:.0f} MB")


def java_passes_records():
    return pass_records("java", "-Dapi.version=1.41", "-cp", TOOLS / "jars/*",
                        HERE / "testcontainers-java/PassRecords.java")


def python_passes_records_in_its_default_mode():
    return pass_records(TOOLS / "venv/bin/python", HERE / "testcontainers_python.py", "default")


def python_passes_records_in_kraft_mode():
    podman("tag", IMAGE, "klamm-broker:8.0.0")
    return pass_records(TOOLS / "venv/bin/python", HERE / "testcontainers_python.py", "kraft")


if __name__ == "__main__":
    start_api()
    run([java_passes_records, python_passes_records_in_its_default_mode, python_passes_records_in_kraft_mode])
