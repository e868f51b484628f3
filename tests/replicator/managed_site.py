"""klammd with three agents, a managed cluster, and replicators that were created through MSK's API."""
import json
import urllib.parse
import urllib.request
from pathlib import Path

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from harness import PATIENCE, ZONES, kill_and_wait, processes_of, until
from managed import Managed
from sites import KafkaRequests

TRUST = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "kafka.amazonaws.com"}}]}


def read_pid(directory):
    """Returns None unless the process of this supervised directory is running."""
    try:
        pid = int((directory / "pid").read_text().split()[0])
        return pid if Path(f"/proc/{pid}/cmdline").read_bytes() else None
    except (OSError, IndexError):
        return None


class ManagedBroker:
    def __init__(self, installation, broker_id, address):
        self.id, self.address, self.host = broker_id, address, f"broker-{broker_id}"
        self.dir = installation.folder(broker_id)

    def running(self):
        return read_pid(self.dir) is not None


class ManagedSite(KafkaRequests):
    name, replicas = "klamm", 3

    def __init__(self, installation):
        self.addresses = installation.bootstrap
        self.arn = installation.client().list_clusters()["ClusterInfoList"][0]["ClusterArn"]
        nodes = installation.client().list_nodes(ClusterArn=self.arn)["NodeInfoList"]
        self.brokers = [ManagedBroker(installation, int(info["BrokerId"]), info["ClientVpcIpAddress"])
                        for node in nodes if (info := node.get("BrokerNodeInfo"))]

    def bootstrap(self):
        return self.addresses


def describe_side(role, site):
    """Returns an item of KafkaClusters, and the member of the flow that refers to it."""
    if isinstance(site, ManagedSite):
        return {"AmazonMskCluster": {"MskClusterArn": site.arn},
                "VpcConfig": {"SubnetIds": [f"subnet-{zone}" for zone in ZONES]}}, {f"{role}KafkaClusterArn": site.arn}
    return {"ApacheKafkaCluster": {"ApacheKafkaClusterId": site.id, "BootstrapBrokerString": site.bootstrap()}}, \
        {f"{role}KafkaClusterId": site.id}


class Installation(Managed):
    def __enter__(self):
        super().__enter__()
        self.kafka = self.client()
        self.role = self.client("iam").create_role(RoleName="replication",
                                                   AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]
        self.site = ManagedSite(self)
        return self

    def create_replicator(self, name, source, target, codec, topics):
        """`topics` is the request's TopicReplication. Returns the ARN, once the replicator is RUNNING."""
        first, source_member = describe_side("Source", source)
        second, target_member = describe_side("Target", target)
        flow = {**source_member, **target_member, "TargetCompressionType": codec, "TopicReplication": topics,
                "ConsumerGroupReplication": {"ConsumerGroupsToReplicate": [".*"]}}
        arn = self.kafka.create_replicator(ReplicatorName=name, ServiceExecutionRoleArn=self.role,
                                           KafkaClusters=[first, second], ReplicationInfoList=[flow])["ReplicatorArn"]

        def is_running():
            description = self.kafka.describe_replicator(ReplicatorArn=arn)
            assert description["ReplicatorState"] in ("CREATING", "RUNNING"), description
            return description["ReplicatorState"] == "RUNNING"
        until(is_running, 60, f"the replicator {name} is running", 0.2)
        return arn

    def read_status(self, arn):
        request = AWSRequest("GET", f"{self.endpoint}/klamm/v1/replicators/{urllib.parse.quote(arn, safe='')}/status")
        SigV4Auth(Credentials("AKIATEST", (self.dir / "secret").read_text()), "kafka", "us-east-1").add_auth(request)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(urllib.request.Request(request.url, headers=dict(request.headers)),
                         timeout=30 * PATIENCE) as response:
            return json.load(response)

    def find_replicator(self, name):
        """Returns the agent and the directory of the replicator's newest generation."""
        found = []
        for path in self.dir.glob("agents/*/processes/*/replicator/files/spec.json"):
            try:
                spec = json.loads(path.read_text())
            except FileNotFoundError:  # its agent is removing it
                continue
            if spec["name"] == name:
                found.append((spec["generation"], path.parents[4].name, path.parents[1]))
        return max(found)[1:]

    def kill_node(self, agent):
        self.kill(agent)
        kill_and_wait(processes_of(self.dir / "agents" / agent), 30)
