"""Applies, updates, imports and destroys storage.tf on real brokers. After each apply, the plan must be empty.

    storage.py KLAMMD PLUGINS"""
import shutil
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "integration"))

from apply import HERE, Terraform
from harness import Dev


def main() -> None:
    Dev.build = Path(sys.argv[1]).resolve().parent
    with Dev() as dev, tempfile.TemporaryDirectory(prefix="klamm-tf-") as directory:
        keys = dict(line.split(" = ") for line in (dev.dir / "credentials").read_text().splitlines()[1:])
        terraform = Terraform(SimpleNamespace(endpoint=dev.endpoint, secret=keys["aws_secret_access_key"]), directory)
        terraform.env.update(AWS_ACCESS_KEY_ID=keys["aws_access_key_id"], AWS_REGION="us-east-1")
        shutil.copy(HERE / "storage.tf", terraform.directory / "main.tf")
        with terraform.attach_provider(sys.argv[2]):
            terraform.apply(0)
            terraform.apply(1)
            terraform.forget()
            terraform.apply(1)
            terraform.run("destroy", "-no-color", "-input=false", "-auto-approve")


if __name__ == "__main__":
    main()
