"""A site is a Kafka cluster without klammd, on loopback addresses of its own.

    with Site("east") as source, Site("west", brokers=3, engine="apache") as target:
        source.create_topic("orders", partitions=3, config={"cleanup.policy": "compact"})
        source.brokers[0].kill(); source.brokers[0].start(); source.wait_until_ready()
"""
import os
import shutil
import struct
import tempfile
from pathlib import Path

import nodes
from confluent_kafka.admin import AdminClient
from harness import PATIENCE, random_subnet, until
from messages import Connection
from metadata_log import wait_until_applied

APACHE_EXTRAS = Path(__file__).resolve().parent / "apache/run.sh"
ENGINES = ("klamm", "apache", "apache3")  # Apache Kafka 4.3.0 and 3.9.1
EARLIEST, LATEST = -2, -1
TOPIC_RESOURCE = 2
# Versions that all engines support.
VERSIONS = {"Metadata": 12, "CreateTopics": 7, "DeleteTopics": 5, "CreatePartitions": 3, "ListOffsets": 7,
            "IncrementalAlterConfigs": 1, "DeleteRecords": 2, "Fetch": 12, "Produce": 9}


class SiteNode(nodes.Node):
    @property
    def address(self):
        return self.cluster.address[self.host]

    def properties(self):
        found = super().properties()
        if self.role == "broker":
            if not self.cluster.controllers:
                found["process.roles"] = "broker,controller"
                found["listeners"] += f",CONTROLLER://{self.address}:{nodes.CONTROLLER_PORT}"
            for name, (port, _) in self.cluster.listeners.items():
                found["listeners"] += f",{name}://{self.address}:{port}"
        for name, (_, protocol) in self.cluster.listeners.items():
            found["listener.security.protocol.map"] += f",{name}:{protocol}"
        return {name: str(value).replace("{address}", self.address) for name, value in found.items()}

    def _argv(self, *words):
        argv = super()._argv(*words)
        return [APACHE_EXTRAS, "apache-kafka-3.9.1", *argv[1:]] if self.engine == "apache3" else argv

    def _environment(self):
        return {**os.environ, "KLAMM_JAVA_OPTS": self.cluster.java_options}


class KafkaRequests:
    """Administers a cluster. It needs `name`, `replicas`, `bootstrap()`, and `brokers` with `id`, `address`, `host`
    and `running()`."""
    versions = VERSIONS

    def running_brokers(self):
        return [broker for broker in self.brokers if broker.running()]

    def wait_until_ready(self):
        """Waits until the brokers that are running now all know each other."""
        brokers = self.running_brokers()

        def is_ready(broker):
            assert broker.running(), f"{self.name}: {broker.host} has exited"
            try:
                known = self.call("Metadata", {"topics": []}, broker)["brokers"]
            except (OSError, AssertionError, struct.error):
                return False
            return {b["node_id"] for b in known} >= {b.id for b in brokers}
        until(lambda: all(map(is_ready, brokers)), 60, f"the brokers of {self.name} are ready", 0.05)

    def client_config(self, **config):
        return {"bootstrap.servers": self.bootstrap(), "log_level": 0, **config}

    def make_admin(self):
        return AdminClient(self.client_config())

    def call(self, api, message, broker=None, version=None):
        """Sends one request (tests/integration/messages.py) to `broker`, or to the first that is running."""
        with Connection((broker or self.running_brokers()[0]).address, nodes.BROKER_PORT, 30 * PATIENCE) as connection:
            return connection.call(api, message, self.versions.get(api) if version is None else version)

    def list_topics(self, broker=None):
        """Returns {name: [metadata of each partition, in order]}."""
        topics = self.call("Metadata", {"topics": None}, broker)["topics"]
        return {t["name"]: sorted(t["partitions"], key=lambda p: p["partition_index"]) for t in topics}

    def count_partitions(self, topic):
        return len(self.list_topics().get(topic, ()))

    def find_leader(self, topic, partition):
        """Returns None if the partition has no leader that is running."""
        response = self.call("Metadata", {"topics": [{"name": topic}], "allow_auto_topic_creation": False})
        leader = {p["partition_index"]: p["leader_id"] for p in response["topics"][0]["partitions"]}.get(partition)
        return next((broker for broker in self.running_brokers() if broker.id == leader), None)

    def wait_for_topic(self, topic, partitions=1):
        """Waits until every running broker knows at least so many partitions, and their leaders answer."""
        def is_served():
            return all(len(self.list_topics(b).get(topic, ())) >= partitions for b in self.running_brokers()) and \
                all(self.query_offset(topic, p) is not None for p in range(partitions))
        until(is_served, 30, f"{self.name} serves {partitions} partitions of {topic}")

    def create_topic(self, topic, partitions=1, config=None, assignment=None):
        """`assignment` lists the broker ids of each partition, and replaces `partitions`. Returns the name."""
        request = {"name": topic, "num_partitions": partitions, "replication_factor": self.replicas,
                   "configs": [{"name": name, "value": str(value)} for name, value in (config or {}).items()]}
        if assignment:
            partitions = len(assignment)
            request.update(num_partitions=-1, replication_factor=-1,
                           assignments=[{"partition_index": p, "broker_ids": ids} for p, ids in enumerate(assignment)])
        check_results(self.call("CreateTopics", {"topics": [request]})["topics"])
        self.wait_for_topic(topic, partitions)
        return topic

    def add_partitions(self, topic, total):
        request = {"topics": [{"name": topic, "count": total, "assignments": None}], "timeout_ms": 60000}
        check_results(self.call("CreatePartitions", request)["results"])
        self.wait_for_topic(topic, total)

    def delete_topic(self, topic):
        """Does not wait for the other brokers, because a replicator may create the topic again at once."""
        check_results(self.call("DeleteTopics", {"topic_names": [topic], "timeout_ms": 60000})["responses"])

    def configure_topic(self, topic, config):
        configs = [{"name": name, "value": str(value)} for name, value in config.items()]
        request = {"resources": [{"resource_type": TOPIC_RESOURCE, "resource_name": topic, "configs": configs}]}
        check_results(self.call("IncrementalAlterConfigs", request)["responses"])
        wait_until_applied(self)

    def delete_records(self, topic, partition, before):
        request = {"topics": [{"name": topic, "partitions": [{"partition_index": partition, "offset": before}]}],
                   "timeout_ms": 60000}
        response = self.call("DeleteRecords", request, self.find_leader(topic, partition))
        check_results(response["topics"][0]["partitions"])

    def query_offset(self, topic, partition=0, timestamp=LATEST, committed=False):
        """Returns None while no leader answers. With `committed`, LATEST is the last stable offset."""
        leader = self.find_leader(topic, partition)
        if not leader:
            return None
        request = {"replica_id": -1, "isolation_level": int(committed),
                   "topics": [{"name": topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}]}
        result = self.call("ListOffsets", request, leader)["topics"][0]["partitions"][0]
        return None if result["error_code"] else result["offset"]

    def read_end_offsets(self, topic):
        """Returns the high watermark of each partition."""
        def query_all():
            offsets = [self.query_offset(topic, p) for p in range(self.count_partitions(topic))]
            return None not in offsets and offsets
        return until(query_all, 30, f"the end offsets of {topic} at {self.name}")

    def wait_until_stable(self, topics):
        """Waits until the topics have no open transaction, so that a reader sees everything that was committed."""
        def is_stable():
            return all(self.query_offset(topic, p, committed=True) == end
                       for topic in topics for p, end in enumerate(self.read_end_offsets(topic)))
        until(is_stable, 60, f"no transaction is open at {self.name}", 0.05)


class Site(nodes.Cluster, KafkaRequests):
    """Several klamm brokers have one separate controller, so that any number of them can stop. Other brokers are
    also controllers.

    `listeners` adds to PLAINTEXT, as in {"SECURE": (9096, "SASL_SSL")}. In `properties`, "{address}" stands for the
    address of each node."""
    node_class = SiteNode
    java_options = nodes.JAVA_OPTS

    def __init__(self, name="site", brokers=1, engine="klamm", properties=None, listeners=None):
        assert engine in ENGINES, engine
        self.name, self.engine, self.listeners = name, engine, listeners or {}
        self.replicas = min(brokers, 3)
        in_sync = 2 if brokers >= 3 else 1
        defaults = {
            "default.replication.factor": self.replicas, "min.insync.replicas": in_sync, "num.partitions": 1,
            "offsets.topic.replication.factor": self.replicas, "offsets.topic.num.partitions": 3,
            "transaction.state.log.replication.factor": self.replicas, "transaction.state.log.min.isr": in_sync,
            "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0,
            "broker.session.timeout.ms": 9000, "replica.lag.time.max.ms": 10000}
        controllers = ["klamm"] if engine == "klamm" and brokers > 1 else []
        super().__init__(self, tempfile.mkdtemp(prefix=f"klamm-{name}-"), controllers, [engine] * brokers,
                         {**defaults, **(properties or {})})
        subnet = random_subnet()
        self.address = {node.host: f"{subnet}.{node.id}" for node in self.nodes()}

    def command(self, _host, argv):
        return argv

    def voters(self):
        return ",".join(f"{n.id}@{n.address}:{nodes.CONTROLLER_PORT}" for n in self.controllers or self.brokers)

    def bootstrap(self, listener=None):
        port = self.listeners[listener][0] if listener else nodes.BROKER_PORT
        return ",".join(f"{broker.address}:{port}" for broker in self.brokers)

    def __enter__(self):
        try:
            self.start()
            self.wait_until_ready()
        except BaseException:
            self.__exit__(AssertionError)
            raise
        return self

    def __exit__(self, kind, *_):
        if kind and kind is not SystemExit:
            print(f"--- site {self.name}\n{self.log_ends(8)}")
        self.stop()
        if not os.environ.get("KLAMM_KEEP"):
            shutil.rmtree(self.dir)


def check_results(results):
    assert not any(result["error_code"] for result in results), results
