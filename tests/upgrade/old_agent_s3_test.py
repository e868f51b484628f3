"""An agent that would drop the store's server-side encryption gets no broker. KLAMM_RELEASED is the directory of the
programs of the last release without that setting."""
import os
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / name) for name in ("integration", "objects")]
from harness import BUILD, ZONES, run, until
from managed_objects import Stored
from memory_store import MemoryStore
from object_stores import set_object_store, write_credentials


def test_a_cluster_waits_for_agents_that_know_its_settings():
    with MemoryStore() as store, Stored() as k:
        set_object_store(k.config, endpoint=f"http://127.0.0.1:{store.port}", bucket="b",
                         credentials_file=write_credentials(k.dir / "s3"), server_side_encryption="AES256")
        k.start_klammd()
        for zone in ZONES:  # the released klammd cannot read this configuration
            (k.dir / f"agents/agent-{zone}.token").write_text(k.token())
        k.build = Path(os.environ["KLAMM_RELEASED"])
        k.start_nodes()
        arn = k.create_express("orders")
        until(lambda: k.log("klammd").count("too old for object_store") >= len(ZONES), 5, "klammd names the old agents")
        until(lambda: len(k.pids(arn, "controller")) == len(ZONES), 5, "the controllers run")
        assert not k.pids(arn, "broker")
        for zone in ZONES:
            k.kill(f"agent-{zone}")
        k.build = BUILD
        k.start_nodes()
        k.wait_state(arn)


if __name__ == "__main__":
    run([test_a_cluster_waits_for_agents_that_know_its_settings])
