"""The objects of the release before the history of restore points. KLAMM_RELEASED is the directory of its programs."""
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import BUILD, run, until
from managed_objects import Stored, count_records, create_topic, produce
from managed_recovery_test import erase_brokers
from managed_restore_test import destroy_nodes, wait_for_new_point, wait_until_restorable
from object_stores import use_directory

RELEASED = Path(os.environ["KLAMM_RELEASED"])
TOPICS = {"tiered": {}, "compacted": {"cleanup_policy": "compact,delete"}}


def fill_released_cluster(k):
    """Each topic has a segment object, and more records in a pack."""
    k.build, k.broker_program = RELEASED, RELEASED / "klamm-broker"
    root = use_directory(k.config)
    k.start_klammd()
    k.start_nodes()
    arn = k.create_express("orders")
    k.wait_state(arn)
    for topic, config in TOPICS.items():
        create_topic(k.servers(arn), topic, **config)
        produce(k.servers(arn), topic, 100, key=b"k")
    until(lambda: len({p.parent for p in root.rglob("[0-9]*.segment")}) == len(TOPICS), 30, "the uploads")
    for topic in TOPICS:
        produce(k.servers(arn), topic, 5, key=b"k")
    wait_for_new_point(k)
    k.kill("klammd")
    k.build, k.broker_program = BUILD, BUILD / "klamm-broker"
    return arn, root


def check_records(k, arn):
    for topic in TOPICS:
        assert count_records(k.servers(arn), topic) == 105, topic


def test_upgraded_brokers_recover_from_the_released_point_and_keep_no_history():
    with Stored() as k:
        arn, root = fill_released_cluster(k)
        k.kill_nodes()
        erase_brokers(k, arn)
        k.start_klammd()
        k.start_nodes()
        until(lambda: k.klamm("events", "orders").stdout.count("new records begin") == len(TOPICS), 60,
              "the recovery", 1)
        check_records(k, arn)
        wait_for_new_point(k)
        wait_for_new_point(k)
        assert not list(root.rglob("*.keep"))


def test_the_released_point_is_restored():
    with Stored() as k:
        fill_released_cluster(k)
        destroy_nodes(k)
        k.start_klammd()
        k.start_nodes("new")
        wait_until_restorable(k)
        check_records(k, k.run_json("cluster", "restore", "orders", "again")["clusterArn"])


if __name__ == "__main__":
    run([test_upgraded_brokers_recover_from_the_released_point_and_keep_no_history,
         test_the_released_point_is_restored], together=2)
