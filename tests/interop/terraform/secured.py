"""Applies secured.tf on real brokers. A plan after it has nothing to change, and each client that it makes gets in.

    secured.py KLAMMD PLUGINS"""
import json
import shutil
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

from apply import HERE, Terraform
from authority import openssl

sys.path.insert(0, str(HERE.parents[1] / "integration"))
from confluent_kafka import Producer
from harness import PATIENCE, Parts
from secured_test import scram, signed, tls


def writes(client: dict) -> bool:
    """Whether a record for `orders` is taken from a client with these properties."""
    answers: list[bool] = []
    producer = Producer({**client, "message.timeout.ms": int(3000 * PATIENCE)})
    producer.produce("orders", b"x", on_delivery=lambda error, _: answers.append(error is None))
    producer.flush(5 * PATIENCE)
    return answers == [True]


def by_role(parts: Parts, bootstrap: str, arn: str) -> dict:
    return signed(parts, bootstrap, parts.client("sts").assume_role(RoleArn=arn, RoleSessionName="test")["Credentials"])


def by_certificate(parts: Parts, bootstrap: str, directory: Path, certificate: str) -> dict:
    (directory / "carol.pem").write_text(certificate)
    return tls(parts, bootstrap, **{"ssl.key.location": str(directory / "carol.key"),
                                    "ssl.certificate.location": str(directory / "carol.pem")})


def check(parts: Parts, terraform: Terraform, step: int) -> None:
    terraform.apply(step)
    told = {name: output["value"] for name, output in json.loads(terraform.run("output", "-json")).items()}
    assert writes(scram(parts, told["scram"], "alice", f"alice-{step}"))
    assert writes(scram(parts, told["scram"], "bob", f"bob-{step}")) == (step > 0)
    if step == 0:
        assert not told["iam"] and not told["tls"], told
        return
    assert not writes(scram(parts, told["scram"], "alice", "alice-0"))
    assert writes(by_role(parts, told["iam"], told["role"]))
    assert writes(by_certificate(parts, told["tls"], terraform.directory, told["carol"]))
    assert not writes(tls(parts, told["tls"]))


def main() -> None:
    Parts.build = Path(sys.argv[1]).resolve().parent
    with Parts() as parts, tempfile.TemporaryDirectory(prefix="klamm-tf-") as name:
        parts.start()
        klammd = SimpleNamespace(endpoint=parts.endpoint, secret=(parts.dir / "secret").read_text())
        terraform = Terraform(klammd, name)
        terraform.env["AWS_ACCESS_KEY_ID"] = "AKIATEST"
        shutil.copy(HERE / "secured.tf", terraform.directory / "main.tf")
        openssl(terraform.directory, "req", "-new", "-nodes", "-newkey", "rsa:2048", "-subj", "/CN=carol", "-keyout", "carol.key",
                "-out", "carol.csr")
        with terraform.attach_provider(sys.argv[2]):
            check(parts, terraform, 0)
            check(parts, terraform, 1)
            terraform.run("destroy", "-no-color", "-input=false", "-auto-approve")
        left = parts.client().list_clusters()["ClusterInfoList"]
        assert left == [], left


if __name__ == "__main__":
    main()
