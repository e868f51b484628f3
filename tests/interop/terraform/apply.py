"""Applies main.tf and iam.tf in steps. After each, a plan has nothing to change.

    apply.py KLAMMD PLUGINS"""
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration/rest"))
from klammd import KEY, REGION, Klammd
from provider import serve_provider
from terraform_test import Topics

TOOL = os.environ.get("KLAMM_TERRAFORM", "terraform")
WITHOUT_IMPORT = ("aws_iam_group_membership", "aws_iam_policy_attachment")  # applied anew, which changes nothing
DIMENSION = "kafka:broker-storage:VolumeSize"


class Terraform:
    """In a directory of its own, with no endpoint but klammd's."""

    def __init__(self, klammd: Klammd, directory: str) -> None:
        self.directory = Path(directory)
        shutil.copy(HERE / "main.tf", directory)
        (self.directory / "rc").touch()
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("AWS_", "TF_"))}
        self.env.update(TF_VAR_endpoint=klammd.endpoint, AWS_ACCESS_KEY_ID=KEY, AWS_SECRET_ACCESS_KEY=klammd.secret,
                        AWS_REGION=REGION, AWS_EC2_METADATA_DISABLED="true", CHECKPOINT_DISABLE="1",
                        TF_CLI_CONFIG_FILE=str(self.directory / "rc"), NO_PROXY="*",
                        AWS_ENDPOINT_URL=klammd.endpoint, AWS_CONFIG_FILE=os.devnull,
                        AWS_SHARED_CREDENTIALS_FILE=os.devnull)

    @contextmanager
    def attach_provider(self, plugins: str) -> Iterator[None]:
        """Starts the provider and initializes the directory. With -plugin-dir, init contacts no registry."""
        mirror = Path(plugins).resolve()
        with serve_provider(mirror, self.env) as address:
            self.env["TF_REATTACH_PROVIDERS"] = address
            self.run("init", "-no-color", f"-plugin-dir={mirror}")
            yield

    def run(self, *words: str) -> str:
        done = subprocess.run([TOOL, *words], check=False, cwd=self.directory, env=self.env, capture_output=True,
                              text=True, timeout=900)
        assert done.returncode == 0, f"{TOOL} {' '.join(words)}: {done.returncode}\n{done.stdout}\n{done.stderr}"
        return done.stdout

    def apply(self, step: int) -> None:
        """A plan that wants a change ends with 2."""
        self.env["TF_VAR_step"] = str(step)
        self.run("apply", "-no-color", "-input=false", "-auto-approve")
        self.run("plan", "-no-color", "-input=false", "-detailed-exitcode")
        print(f"step {step}: applied, nothing to change", flush=True)

    def forget(self) -> None:
        """All resources leave the state, and are to be imported."""
        state = self.directory / "terraform.tfstate"
        managed = [r for r in json.loads(state.read_text())["resources"] if r["mode"] == "managed"]
        blocks = [f'import {{\n  to = {r["type"]}.{r["name"]}{place(i)}\n  id = "{import_id(r["type"], i["attributes"])}"\n}}\n'
                  for r in managed if r["type"] not in WITHOUT_IMPORT for i in r["instances"]]
        (self.directory / "imports.tf").write_text("".join(blocks))
        state.unlink()


def place(instance: dict) -> str:
    """Of one of several that `count` has made."""
    return f'[{instance["index_key"]}]' if "index_key" in instance else ""


def import_id(kind: str, has: dict) -> str:
    if kind == "aws_msk_topic":
        return f'{has["cluster_arn"]},{has["name"]}'
    if kind == "aws_appautoscaling_target":
        return f'kafka/{has["resource_id"]}/{DIMENSION}'
    if kind == "aws_appautoscaling_policy":
        return f'kafka/{has["resource_id"]}/{DIMENSION}/{has["name"]}'
    if kind == "aws_secretsmanager_secret_version":
        return f'{has["secret_id"]}|{has["version_id"]}'
    if kind == "aws_iam_user_group_membership":
        return "/".join([has["user"], *has["groups"]])
    if kind == "aws_iam_role_policies_exclusive":
        return has["role_name"]
    if kind.startswith("aws_iam_") and kind.endswith("_policy_attachment"):
        return f'{has[kind.split("_")[2]]}/{has["policy_arn"]}'
    return has["id"]


def main() -> None:
    klammd = Klammd(sys.argv[1])
    try:
        klammd.add_agents()
        topics = Topics()
        for agent in klammd.agents:
            agent.on_ask = topics
            agent.on_rebalance = lambda wish: {"state": "done", "over": True, "reason": "done", "movesTotal": 0,
                                               "movesDone": 0, "bytesTotal": 0, "bytesDone": 0}
        with tempfile.TemporaryDirectory(prefix="klamm-tf-") as directory:
            terraform = Terraform(klammd, directory)
            shutil.copy(HERE / "iam.tf", directory)
            with terraform.attach_provider(sys.argv[2]):
                terraform.apply(0)
                terraform.apply(1)
                terraform.forget()
                terraform.apply(1)
                terraform.run("destroy", "-no-color", "-input=false", "-auto-approve")
    finally:
        klammd.stop()


if __name__ == "__main__":
    main()
