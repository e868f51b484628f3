"""Applies failover.tf through a standby, while the leading klammd is killed twice.

    failover.py KLAMMD PLUGINS"""
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

from apply import HERE, Terraform

sys.path[:0] = [str(HERE.parents[1] / "etcd"), str(HERE.parents[1] / "integration")]
from harness import until
from replicated import Replicated

USERS = 150


def main() -> None:
    Replicated.build = Path(sys.argv[1]).parent
    with Replicated().start_all() as parts, ThreadPoolExecutor() as pool:
        iam = parts.sdk("third", "iam", attempts=10)

        def list_users() -> list[str]:
            return [user["UserName"] for user in iam.list_users(MaxItems=1000)["Users"]]
        directory = parts.at("third").dir / "terraform"
        directory.mkdir()
        terraform = Terraform(SimpleNamespace(endpoint=parts.endpoint, secret=(parts.dir / "secret").read_text()),
                              str(directory))
        terraform.env.update(AWS_ACCESS_KEY_ID="AKIATEST", AWS_REGION="us-east-1")
        shutil.copy(HERE / "failover.tf", directory / "main.tf")
        with terraform.attach_provider(sys.argv[2]):
            applying = pool.submit(terraform.apply, 0)
            for users in (10, 60):
                until(lambda users=users: applying.done() or len(list_users()) >= users, 120, f"{users} users exist")
                assert not applying.done(), f"the apply ended before the failover: {applying.exception()}"
                leader = parts.await_leader()
                parts.kill(leader)
                parts.start_member(leader)
                parts.await_leader()
            applying.result()
        keys = [len(iam.list_access_keys(UserName=name)["AccessKeyMetadata"]) for name in list_users()]
        assert keys == [1] * USERS, keys
        print(f"{sum(parts.log(name).count('call_replayed') for name in parts.ports)} retries got their first result")


if __name__ == "__main__":
    main()
