"""Applies, updates, imports and destroys replicator.tf on real brokers. After each apply, the plan must be empty.

    replicator.py KLAMMD PLUGINS"""
import shutil
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "integration"))

from apply import HERE, Terraform
from harness import Dev, until


def describe_replicator(dev: Dev) -> dict:
    (listed,) = dev.client().list_replicators()["Replicators"]
    return dev.client().describe_replicator(ReplicatorArn=listed["ReplicatorArn"])


def check_copying(dev: Dev, replicator: dict) -> None:
    copy = replicator["ReplicationInfoList"][0]["SourceKafkaClusterAlias"] + ".orders"
    dev.klamm("topic", "create", "primary", "orders")
    dev.klamm("topic", "produce", "primary", "orders", "--value", "first-order")
    until(lambda: "first-order" in dev.klamm("topic", "read", "standby", copy, ok=False).stdout, 60,
          f"the record is in {copy}", 0.5)


def check_refused_description(terraform: Terraform) -> None:
    try:
        terraform.apply(3)
    except AssertionError as error:
        assert "can be changed" in " ".join(str(error).split()), error
    else:
        raise AssertionError("a change of the description was accepted")


def main() -> None:
    Dev.build = Path(sys.argv[1]).resolve().parent
    with Dev() as dev, tempfile.TemporaryDirectory(prefix="klamm-tf-") as directory:
        keys = dict(line.split(" = ") for line in (dev.dir / "credentials").read_text().splitlines()[1:])
        terraform = Terraform(SimpleNamespace(endpoint=dev.endpoint, secret=keys["aws_secret_access_key"]), directory)
        terraform.env.update(AWS_ACCESS_KEY_ID=keys["aws_access_key_id"], AWS_REGION="us-east-1")
        shutil.copy(HERE / "replicator.tf", terraform.directory / "main.tf")
        with terraform.attach_provider(sys.argv[2]):
            terraform.apply(0)
            created = describe_replicator(dev)
            check_copying(dev, created)
            terraform.apply(1)
            terraform.apply(2)
            updated = describe_replicator(dev)
            assert updated["ReplicatorArn"] == created["ReplicatorArn"], "an update replaced the replicator"
            assert updated["CurrentVersion"] != created["CurrentVersion"] and "StateInfo" not in updated, updated
            check_refused_description(terraform)
            terraform.forget()
            terraform.apply(2)
            assert describe_replicator(dev)["CurrentVersion"] == updated["CurrentVersion"], "the import changed it"
            terraform.run("destroy", "-no-color", "-input=false", "-auto-approve")
        assert not dev.client().list_replicators()["Replicators"]


if __name__ == "__main__":
    main()
