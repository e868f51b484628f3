"""A replicator keeps its process while klammd and the agents are upgraded in either order. KLAMM_RELEASED is the
directory of the programs of a release that has replicators."""
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import BUILD, ZONES, run, until
from replicator_fleet_test import Installation

RELEASED = Path(os.environ["KLAMM_RELEASED"])


def upgrade_klammd(k):
    k.kill("klammd")
    k.start_klammd()


def upgrade_agents(k):
    for zone in ZONES:
        k.kill(f"agent-{zone}")
        k.start_agent(zone)
    until(lambda: "replicator_adopted" in k.log("agent-b"), 20, "the new agent adopts the process")


def add_topic(k, topics):
    """An update finishes only if the spec reaches the process, and its status reaches klammd."""
    k.client().update_replication_info(
        ReplicatorArn=k.arn, CurrentVersion=k.describe()["CurrentVersion"], SourceKafkaClusterArn=k.source,
        TargetKafkaClusterArn=k.target, TopicReplication={
            "TopicsToReplicate": topics, "TopicsToExclude": [], "DetectAndCopyNewTopics": True,
            "CopyAccessControlListsForTopics": True, "CopyTopicConfigurations": True})
    k.wait_for("RUNNING")


def check_upgrade(*steps):
    with Installation() as k:
        k.build, k.broker_program = RELEASED, RELEASED / "klamm-broker"
        k.start().create_clusters()
        k.start_copying()
        generation, processes = k.wait_for_node("agent-b")["generation"], k.list_processes()
        k.build, k.broker_program = BUILD, BUILD / "klamm-broker"
        for step in steps:
            step(k)
            add_topic(k, ["orders", step.__name__])
            k.copy_more()
            assert k.wait_for_node("agent-b")["generation"] == generation
            assert k.list_processes() == processes and len(processes) == 1
        k.delete_replicator()
        assert not k.list_processes() and not k.list_folders()


def test_klammd_is_upgraded_first():
    check_upgrade(upgrade_klammd, upgrade_agents)


def test_the_agents_are_upgraded_first():
    check_upgrade(upgrade_agents, upgrade_klammd)


if __name__ == "__main__":
    run([test_klammd_is_upgraded_first, test_the_agents_are_upgraded_first])
