"""Requests for replicators, and a simulated agent that reports the statuses that a test chooses.

No replicator process runs, so nothing connects to the brokers that the requests name."""
import functools
import json
import time

from klammd import Agent
from rest_test import client


def make_policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


@functools.cache
def create_role(name="replication", service="kafka.amazonaws.com"):
    trust = make_policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": service}})
    return client("iam").create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]


def make_external(cluster_id, brokers="broker.invalid:9092", **more):
    return {"ApacheKafkaCluster": {"ApacheKafkaClusterId": cluster_id, "BootstrapBrokerString": brokers}, **more}


def make_managed(arn, **more):
    return {"AmazonMskCluster": {"MskClusterArn": arn}, **more}


def name_side(role, side):
    if "AmazonMskCluster" in side:
        return {role + "KafkaClusterArn": side["AmazonMskCluster"]["MskClusterArn"]}
    return {role + "KafkaClusterId": side["ApacheKafkaCluster"]["ApacheKafkaClusterId"]}


def make_request(name, source=None, target=None, topics=None, groups=None, **more):
    source, target = source or make_external("old"), target or make_external("new")
    flow = {**name_side("Source", source), **name_side("Target", target), "TargetCompressionType": "NONE",
            "TopicReplication": {"TopicsToReplicate": [".*"], **(topics or {})},
            "ConsumerGroupReplication": {"ConsumerGroupsToReplicate": [".*"], **(groups or {})}}
    return {"ReplicatorName": name, "ServiceExecutionRoleArn": create_role(), "KafkaClusters": [source, target],
            "ReplicationInfoList": [flow], **more}


class ReplicatorAgent(Agent):
    """`statuses` has, by a replicator's name, the members that replace those of a healthy status. None stands for a
    process that has not written a status."""

    def __init__(self, statuses, *arguments):
        self.statuses, self.replicators = statuses, []
        super().__init__(*arguments)

    def describe_replicator(self, item):
        spec, now = item["spec"], int(time.time() * 1000)
        numbers = {"generation": spec["generation"], "revision": spec["revision"]}
        members = self.statuses.get(spec["name"], {})
        if members is None:
            return {"id": item["id"], "state": "starting", "restarts": 0, **numbers}
        status = {**numbers, "startedMs": now, "atMs": now, "state": "RUNNING", "problems": [],
                  "problemCount": len(members.get("problems", [])), "topics": [], **members}
        return {"id": item["id"], "state": "running", "restarts": 0, **numbers, "status": status}

    def call(self, path, body):
        if path.endswith("/report"):
            return super().call(path, {**body, "replicators": [self.describe_replicator(r) for r in self.replicators]})
        if not path.endswith("/poll"):
            return super().call(path, body)
        answer = super().call(path, {**body, "replicators": True})
        self.replicators = answer.get("replicators", self.replicators)
        return answer
