"""Agents of the last release without restore options, whose programs are in KLAMM_RELEASED, still restore a cluster.
They get no process that needs such an option."""
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import ZONES, run, until
from managed_objects import Stored, count_records, create_topic, produce
from managed_restore_test import wait_for_new_point, wait_until_restorable
from object_stores import use_directory


def test_older_agents_restore_only_the_whole_newest_point():
    with Stored() as k:
        use_directory(k.config)
        k.start_klammd()
        current, released = k.build, Path(os.environ["KLAMM_RELEASED"])

        def start_released_nodes(prefix):
            for zone in ZONES:
                (k.dir / f"agents/{prefix}-{zone}.token").write_text(k.token())
            k.build, k.broker_program = released, released / "klamm-broker"
            k.start_nodes(prefix)
            k.build = current
        start_released_nodes("old")
        source = k.create_express("orders")
        k.wait_state(source)
        create_topic(k.servers(source), "t")
        produce(k.servers(source), "t", 100)
        wait_for_new_point(k)
        k.kill_nodes()
        start_released_nodes("new")

        selected = k.run_json("cluster", "restore", "orders", "selected", "--topics", "t", "--no-wait")["clusterArn"]
        until(lambda: k.log("klammd").count("too old for the options") >= 2 * len(ZONES), 10, "klammd names the agents")
        assert not k.process_dirs(selected)
        k.kafka.delete_cluster(ClusterArn=selected)
        k.wait_state(selected, "GONE")
        until(lambda: len(k.run_json("cluster", "restorable")) == 1, 10, "the copy is deleted", 0.2)

        wait_until_restorable(k)
        arn = k.run_json("cluster", "restore", "orders", "again")["clusterArn"]
        assert count_records(k.servers(arn), "t") == 100
        assert k.describe(source)["StateInfo"]["Code"] == "Superseded"


if __name__ == "__main__":
    run([test_older_agents_restore_only_the_whole_newest_point])
