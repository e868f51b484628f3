"""A cluster of the release before managed tiered storage can become tiered, but never runs on that release's agent or
klammd afterwards. KLAMM_RELEASED is the directory of that release's programs."""
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import BUILD, ZONES, cluster_request, kill_and_wait, processes_of, run, until
from managed_objects import Stored, count_records, create_topic, produce
from object_stores import set_object_store, use_directory

RELEASED = Path(os.environ["KLAMM_RELEASED"])


def test_only_current_programs_run_a_tiered_cluster():
    with Stored() as k:
        k.build = RELEASED
        k.start_klammd()
        k.start_nodes()
        arn = k.kafka.create_cluster(**cluster_request("orders"))["ClusterArn"]
        k.wait_state(arn)
        create_topic(k.servers(arn), "t")
        produce(k.servers(arn), "t", 10)

        k.kill("klammd")
        k.build = BUILD
        root = use_directory(k.config)
        k.start_klammd()
        k.klamm("cluster", "tier", "orders", "--no-wait")
        until(lambda: "agent is too old" in k.describe(arn).get("StateInfo", {}).get("Message", ""), 30,
              "the cluster names the old agent", 0.2)
        for zone in ZONES:
            k.kill(f"agent-{zone}")
        k.start_nodes()
        k.wait_state(arn)
        assert k.describe(arn)["StorageMode"] == "TIERED" and list(root.glob("clusters/*/cluster.json"))
        assert count_records(k.servers(arn), "t") == 10

        [broker] = [folder for folder in k.process_dirs(arn, "broker") if "agent-a" in folder.parts]
        k.kill("agent-a")
        kill_and_wait(processes_of(broker), 10)
        withheld = k.log("klammd").count("process_withheld")
        k.build = RELEASED
        k.start_agent("a")
        until(lambda: "wanted_unreadable" in k.log("agent-a") and k.log("klammd").count("process_withheld") > withheld,
              30, "the old agent gets the broker neither from its disk nor from klammd")
        assert not processes_of(broker)

        k.kill("klammd")
        set_object_store(k.config)
        done = subprocess.run([RELEASED / "klammd", "--config", k.config], capture_output=True, text=True, timeout=120,
                              check=False)
        assert done.returncode == 1 and "use a newer klammd" in done.stderr, done


if __name__ == "__main__":
    run([test_only_current_programs_run_a_tiered_cluster])
