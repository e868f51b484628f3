"""`klamm node drain`: brokers and controllers move with their data, whatever is killed on the way."""
import json
import re

import records
from harness import cluster_request, kill9, long, pids_of, run, state_of, until
from isr_watch import IsrWatch
from managed import Managed

PARTITIONS, RECORDS = 3, 600
TOPICS = {"single": 1, "triple": 3}


class Drained(Managed):
    """The cluster `orders` with records, and a spare node in zone a that has room for one broker."""

    version = "4.3.0"

    def create(self, name):
        client = self.client()
        arn = client.create_cluster(**{**cluster_request(name), "KafkaVersion": self.version})["ClusterArn"]
        until(lambda: state_of(client, arn) == "ACTIVE", 40, f"{name} is active")
        self.arn = arn
        return self.bootstrap_now()

    def bootstrap_now(self):
        return self.client().get_bootstrap_brokers(ClusterArn=self.arn)["BootstrapBrokerString"]

    def fill(self):
        for topic, replicas in TOPICS.items():
            records.create_topic(self.bootstrap, topic, PARTITIONS, replicas=replicas)
            self.wait_in_sync(topic, PARTITIONS)
            assert len(records.produce(self.bootstrap, topic, PARTITIONS, range(RECORDS))) == RECORDS

    def add_spare(self, cpus=2):
        self.start_agent("a", "spare", ("--cpus", str(cpus), "--memory-gib", str(4 * cpus), "--storage-gib", "100"))
        until(lambda: self.node("spare").get("state") == "CONNECTED", 30, "the spare node is connected")

    def node(self, name):
        return next((n for n in json.loads(self.klamm("node", "list", "-o", "json").stdout) if n["name"] == name), {})

    def drain(self, node="agent-a"):
        status = self.klamm("node", "drain", node, "--status", "--no-wait", "-o", "json", ok=False)
        return json.loads(status.stdout)["drain"]

    def wait_for_end(self, node="agent-a"):
        def ended():
            drain = self.drain(node)
            return drain if "endTime" in drain else None
        return until(ended, 120, "the drain ends", 0.1)

    def phases(self):
        return re.findall(r"drain_phase .* phase=(\w+)", self.log("klammd"))

    def volumes(self, node):
        return sorted(path.name for path in self.dir.glob(f"agents/{node}/processes/*/*"))

    def placed(self, node):
        return sorted(p["id"] for p in self.node(node)["processes"])

    def start_slow_drain(self, mib=40):
        """Returns while the replicas of broker 1 are being copied to the temporary broker."""
        records.create_topic(self.bootstrap, "large", 1, replicas=3)
        records.fill(self.bootstrap, "large", 1, mib, seed=1)
        self.add_spare()
        self.klamm("node", "drain", "agent-a", "--rate-mib", "1", "--no-wait")
        until(lambda: "such as" in self.drain()["reason"], 60, "replicas are being copied", 0.1)

    def check_sound(self, topics=TOPICS):
        until(lambda: state_of(self.client(), self.arn) == "ACTIVE", 60, "the cluster is active")
        assert self.bootstrap_now() == self.bootstrap
        assert len(self.client().list_nodes(ClusterArn=self.arn)["NodeInfoList"]) == 6
        for topic in topics:
            self.wait_in_sync(topic, PARTITIONS)
            assert all(set(p.replicas) <= {1, 2, 3} for p in records.partitions_of(self.bootstrap, topic).values())
            records.check_equal(self.bootstrap, topic, PARTITIONS, RECORDS)


def a_drain_resumes_after_klammd_is_killed_in_each_phase():
    with Drained() as k:
        k.fill()
        refused = k.klamm("node", "drain", "agent-a", "--dry-run", ok=False)
        assert refused.returncode, refused
        assert "no node in zone us-east-1a has room for broker 1" in refused.stdout + refused.stderr
        k.add_spare()
        plan = k.klamm("node", "drain", "agent-a", "--dry-run").stdout
        assert "spare" in plan and "10001" in plan and not k.phases(), plan
        with IsrWatch(k.bootstrap) as watch:
            before = watch.assignment
            k.klamm("node", "drain", "agent-a", "--no-wait")
            kills = 0
            while "idle" not in (phases := k.phases()):
                kills = len(phases)
                k.restart("klammd")
                assert k.bootstrap_now() == k.bootstrap
                until(lambda seen=kills: len(k.phases()) > seen, 60, "the next phase", 0.02)
            drain = k.wait_for_end()
            watch.sample()
        assert (drain["state"], [move["to"] for move in drain["moves"]]) == ("done", ["spare", "spare"]), drain
        assert not watch.lower and watch.assignment == before and 11001 in watch.brokers, vars(watch)
        assert not k.volumes("agent-a") and k.volumes("spare") == ["broker-1", "controller-10001"]
        k.klamm("node", "remove", "agent-a")
        k.check_sound()
        operation = k.client().list_cluster_operations(ClusterArn=k.arn)["ClusterOperationInfoList"][0]
        assert (operation["OperationType"], operation["OperationState"]) == ("DRAIN_NODE", "UPDATE_COMPLETE"), operation
        assert [step["StepName"] for step in operation["OperationSteps"]][1:-1] == [
            "EVACUATE_BROKER_1", "RELOCATE_BROKER_1", "RESTORE_BROKER_1", "MOVE_CONTROLLER_10001"]
    return f"klammd was killed up to phase {kills}"


@long
def a_drain_resumes_after_all_agents_are_killed_in_each_phase():
    with Drained() as k:
        k.fill()
        k.add_spare()
        k.klamm("node", "drain", "agent-a", "--no-wait")
        while "transfer" not in k.phases():
            seen = len(k.phases())
            for agent in ("agent-a", "agent-b", "agent-c"):
                k.restart(agent)
            k.kill("spare")
            k.add_spare()
            until(lambda seen=seen: len(k.phases()) > seen or "transfer" in k.phases(), 60, "the next phase", 0.02)
        assert k.wait_for_end()["state"] == "done"
        k.check_sound()
        # The broker's cordon is lifted, and IDs continue after the permanent brokers.
        records.create_topic(k.bootstrap, "later", 1, replicas=3)
        k.klamm("node", "uncordon", "agent-a")
        version = k.client().describe_cluster(ClusterArn=k.arn)["ClusterInfo"]["CurrentVersion"]
        k.client().update_broker_count(ClusterArn=k.arn, CurrentVersion=version, TargetNumberOfBrokerNodes=6)
        until(lambda: k.placed("agent-a") == [4], 30, "broker 4 is placed")


@long
def a_cancelled_drain_leaves_the_broker_where_it_was():
    with Drained() as k:
        k.fill()
        k.start_slow_drain()
        assert k.klamm("cluster", "restart", "orders", "--no-wait", ok=False).returncode
        k.klamm("node", "drain", "agent-a", "--cancel", "--no-wait")
        assert k.wait_for_end()["state"] == "cancelled"
        assert k.placed("agent-a") == [1, 10001] and not k.volumes("spare")
        k.check_sound()
        records.create_topic(k.bootstrap, "later", 1, replicas=3)


def lose_node(k, name):
    k.kill(name)
    kill9(pids_of(k.dir / "agents" / name, "/klamm-broker"))
    until(lambda: not k.klamm("node", "remove", name, "--data-is-lost", ok=False).returncode, 60,
          f"{name} is removed", 0.5)
    drain = k.wait_for_end()
    assert drain["state"] == "failed" and f"node {name} was removed" in drain["reason"], drain
    k.check_sound(["triple"])


@long
def the_loss_of_the_target_ends_in_a_sound_cluster():
    with Drained() as k:
        k.fill()
        k.start_slow_drain()
        lose_node(k, "spare")
        assert k.placed("agent-a") == [1, 10001]


@long
def the_loss_of_the_source_ends_in_a_sound_cluster():
    with Drained() as k:
        k.fill()
        k.start_slow_drain()
        lose_node(k, "agent-a")
        assert k.placed("spare") == [1, 10001]


@long
def clusters_are_drained_in_turn_and_the_keys_of_the_node_are_revoked():
    """The serverless cluster has two zones, so two of its controllers are on the node."""
    with Drained() as k:
        k.fill()
        arn = k.client().create_cluster_v2(ClusterName="less", Serverless={
            "VpcConfigs": [{"SubnetIds": ["subnet-a", "subnet-b"]}],
            "ClientAuthentication": {"Sasl": {"Iam": {"Enabled": True}}}})["ClusterArn"]

        def state():
            return k.client().describe_cluster_v2(ClusterArn=arn)["ClusterInfo"]["State"]
        until(lambda: state() == "ACTIVE", 60, "the serverless cluster is active")
        k.klamm("topic", "create", "less", "kept", "--partitions", "4", "--replicas", "1")
        k.add_spare(cpus=4)
        k.klamm("cluster", "restart", "orders", "--no-wait")
        k.klamm("node", "drain", "agent-a")
        assert k.placed("spare") == [1, 1, 10001, 10001, 10003] and not k.volumes("agent-a")
        assert state() == "ACTIVE" and "_DIED" not in k.klamm("events", "less", "-o", "json").stdout
        revoked = re.findall(r"node_key_revoked cluster=less process=(\S+) node=(\S+)", k.log("klammd"))
        assert sorted(revoked) == [("broker-1", "agent-a"), ("broker-11001", "spare"), ("controller-10001", "agent-a"),
                                   ("controller-10003", "agent-a")], revoked
        operation = k.client().list_cluster_operations_v2(ClusterArn=arn)["ClusterOperationInfoList"][0]
        assert (operation["OperationType"], operation["ClusterType"]) == ("DRAIN_NODE", "SERVERLESS"), operation
        k.check_sound()


class WithoutCordons(Drained):
    version = "4.0.0"


@long
def topics_that_are_created_during_a_drain_survive_without_cordons():
    with WithoutCordons() as k:
        k.fill()
        k.add_spare()
        k.klamm("node", "drain", "agent-a", "--no-wait")
        created = []
        while "transfer" not in k.phases():
            seen = len(k.phases())
            created.append(records.create_topic(k.bootstrap, f"new-{seen}", 8, replicas=2))
            until(lambda seen=seen: len(k.phases()) > seen or "transfer" in k.phases(), 60, "the next phase", 0.02)
            if len(created) == 12:
                break
        assert k.wait_for_end()["state"] == "done"
        k.check_sound()
        for topic in created:
            k.wait_in_sync(topic, 8)
            assert all(len(p.replicas) == 2 and set(p.replicas) <= {1, 2, 3}
                       for p in records.partitions_of(k.bootstrap, topic).values())
        phases = k.phases()
    return f"{len(created)} topics; the brokers were emptied {phases.count('evacuate') + phases.count('restore')} times"


@long
def a_topic_that_needs_the_temporary_broker_loses_one_replica():
    with WithoutCordons() as k:
        k.fill()
        k.start_slow_drain(mib=8)
        records.create_topic(k.bootstrap, "wide", 1, replicas=4)
        assert k.wait_for_end()["state"] == "done"
        k.check_sound()
        assert sorted(records.partitions_of(k.bootstrap, "wide")[0].replicas) == [1, 2, 3]


if __name__ == "__main__":
    run([a_drain_resumes_after_klammd_is_killed_in_each_phase,
         a_drain_resumes_after_all_agents_are_killed_in_each_phase,
         a_cancelled_drain_leaves_the_broker_where_it_was,
         the_loss_of_the_target_ends_in_a_sound_cluster,
         the_loss_of_the_source_ends_in_a_sound_cluster,
         clusters_are_drained_in_turn_and_the_keys_of_the_node_are_revoked,
         topics_that_are_created_during_a_drain_survive_without_cordons,
         a_topic_that_needs_the_temporary_broker_loses_one_replica])
