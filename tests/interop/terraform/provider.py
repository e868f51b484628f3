"""Runs one hashicorp/aws process for many Terraform commands.

Otherwise each command hashes the provider's 1.3 GB program and starts it several times."""
import json
import select
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

START_SECONDS = 300


def read_address(process: subprocess.Popen) -> dict:
    """Reads the line TF_REATTACH_PROVIDERS='{"<provider>": <address>}' that the provider prints when it is ready."""
    deadline = time.monotonic() + START_SECONDS
    while select.select([process.stdout], [], [], max(0, deadline - time.monotonic()))[0]:
        line = process.stdout.readline().decode()
        assert line, f"the provider exited with status {process.wait()}"
        if "TF_REATTACH_PROVIDERS='" in line:
            (address,) = json.loads(line.split("'")[1]).values()
            return address
    raise AssertionError(f"the provider did not start within {START_SECONDS} s")


@contextmanager
def serve_provider(plugins: Path, env: dict[str, str]) -> Iterator[str]:
    """Yields the value for TF_REATTACH_PROVIDERS. The provider takes its endpoint and credentials from env."""
    programs = list(plugins.glob("**/terraform-provider-aws*_v*"))
    assert len(programs) == 1, f"expected one hashicorp/aws provider in {plugins}, found {len(programs)}"
    quiet = {"TF_LOG_SDK": "error", "TF_LOG_PROVIDER_AWS": "error"}
    with tempfile.TemporaryDirectory(prefix="klamm-aws-") as directory, open(f"{directory}/log", "wb") as log:
        # Unbuffered, so that select sees every line. The provider creates its socket in TMPDIR.
        process = subprocess.Popen([programs[0], "-debug"], env=env | quiet | {"TMPDIR": directory}, bufsize=0,
                                   stdout=subprocess.PIPE, stderr=log)
        try:
            # Without a host name, Terraform and OpenTofu each assume their own registry.
            yield json.dumps({"hashicorp/aws": read_address(process)})
        finally:
            if process.poll() is not None:
                print("The provider's last output:", Path(log.name).read_text(errors="replace")[-4000:], sep="\n")
            process.kill()
            process.communicate()
