"""Keeps a cluster running for manual work; see `run.sh --serve`."""
import os
import shlex
import signal
from pathlib import Path

from cluster import CLIENT_VARIABLES, start_cluster

ROOT = Path(__file__).resolve().parents[2]
ENTER = ROOT / "build/kubernetes/enter"


def write_enter_script() -> None:
    names = ["PATH", "PYTHONPATH", "PYTHONDONTWRITEBYTECODE", *CLIENT_VARIABLES]
    command = [f"{ROOT}/tests/containers/sandbox.sh", "--join", os.environ["KLAMM_SANDBOX"], "env",
               *(f"{name}={os.environ[name]}" for name in names)]
    ENTER.parent.mkdir(exist_ok=True)
    temporary = ENTER.with_suffix(".part")
    temporary.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    temporary.chmod(0o755)
    temporary.replace(ENTER)


if __name__ == "__main__":
    with start_cluster() as cluster:
        cluster.load_image(ROOT / "build/images/klamm.tar")
        write_enter_script()
        print(f"The cluster is ready. Try: {ENTER} kubectl get nodes", flush=True)
        signal.pause()
