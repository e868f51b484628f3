"""Applies authority.tf: authorities and certificates, which openssl verifies. A plan after it has nothing to change.

    authority.py KLAMMD PLUGINS"""
import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from apply import HERE, Terraform  # puts klammd.py on the path
from klammd import Klammd


def openssl(directory: Path, *words: str) -> None:
    done = subprocess.run(["openssl", *words], check=False, cwd=directory, capture_output=True, text=True)
    assert done.returncode == 0, f"openssl {' '.join(words)}: {done.stdout}{done.stderr}"


def verify(directory: Path, outputs: dict) -> None:
    """By the root with the chain that Terraform tells, and by the issuer alone, as a broker trusts it."""
    for name in ("client", "chain", "team", "root"):
        (directory / f"{name}.pem").write_text(outputs[name]["value"] + "\n")
    openssl(directory, "verify", "-x509_strict", "-purpose", "sslclient", "-CAfile", "root.pem", "-untrusted", "chain.pem", "client.pem")
    openssl(directory, "verify", "-purpose", "sslclient", "-partial_chain", "-CAfile", "team.pem", "client.pem")


def main() -> None:
    klammd = Klammd(sys.argv[1])
    try:
        with tempfile.TemporaryDirectory(prefix="klamm-tf-") as name:
            directory, terraform = Path(name), Terraform(klammd, name)
            shutil.copy(HERE / "authority.tf", directory / "main.tf")
            openssl(directory, "req", "-new", "-nodes", "-newkey", "rsa:2048", "-subj", "/O=klamm/CN=alice", "-keyout", "alice.key",
                    "-out", "alice.csr")
            with terraform.attach_provider(sys.argv[2]):
                terraform.apply(0)
                verify(directory, json.loads(terraform.run("output", "-json")))
                terraform.apply(1)
                terraform.run("destroy", "-no-color", "-input=false", "-auto-approve")
    finally:
        klammd.stop()


if __name__ == "__main__":
    main()
