"""Real clients lose, repeat and reorder nothing when a partition without their state refuses their first batch.

A relay in front of broker 1 makes the broker refuse chosen batches. Broker 3 is a stopped replica, so raising
min.insync.replicas refuses a batch. Broker 2 is a follower, and in some scenarios the previous leader."""
import itertools
import json
import os
import select
import socket
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration"))
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition  # noqa: E402
from harness import BUILD, PATIENCE, ROOT, run, until  # noqa: E402
from messages import Connection  # noqa: E402
from nodes import BROKER_PORT, JAVA_OPTS, Node  # noqa: E402
from replication_test import LONG, WHOLE_SECONDS, Cluster  # noqa: E402

GO_PRODUCER = BUILD / "interop-producers/go-producer"
RELAY_PORT, RECORDS = 9192, 6
TOPIC_RESOURCE, BROKER_RESOURCE = 2, 4
PROPERTIES = {**LONG, "min.insync.replicas": 1, "auto.leader.rebalance.enable": "false",
              "producer.id.expiration.check.interval.ms": 50,
              "transaction.state.log.num.partitions": 1, "offsets.topic.replication.factor": 1}
# What happens to successive transmissions of the first batch.
FAULTS = {"none": [], "new leader": [], "refused": ["refuse"], "refused twice": ["refuse", "refuse"],
          "refused and disconnected": ["disconnect", "refuse"], "refused by the previous leader": ["divert", "refuse"]}
AFTER_ELECTION = ("new leader", "refused by the previous leader")


class RelayedNode(Node):
    def properties(self):
        found = super().properties()
        if self.id == 1:
            found["advertised.listeners"] = f"PLAINTEXT://{self.cluster.net.address[self.host]}:{RELAY_PORT}"
        return found


class RelayedCluster(Cluster):
    node_class = RelayedNode

    def __init__(self):
        super().__init__(PROPERTIES)
        self.address = self.net.address["broker-1"]
        self.relayed = f"{self.address}:{RELAY_PORT}"
        self.current, self.first_value, self.faults = None, None, []
        self.listener = socket.create_server((self.address, RELAY_PORT))
        threading.Thread(target=self.accept_clients, daemon=True).start()

    def accept_clients(self):
        while True:
            threading.Thread(target=self.relay_requests, args=self.listener.accept()[:1], daemon=True).start()

    def relay_requests(self, near):
        """One request at a time, while the client pipelines the next ones."""
        with suppress(OSError), near, near.makefile("rb") as requests, Connection(self.address, BROKER_PORT) as far:
            while size := requests.read(4):
                frame = size + requests.read(int.from_bytes(size, "big"))
                is_first = self.faults and frame[4:6] == b"\0\0" and self.first_value in frame
                fault = self.faults.pop(0) if is_first else None
                response = self.refuse_request(fault, far, frame) if fault else far.exchange(frame)
                if response is None:
                    return
                near.sendall(len(response).to_bytes(4, "big") + response)
                if fault == "disconnect":
                    return

    def refuse_request(self, fault, far, frame):
        time.sleep(0.1)  # for the client to send its next batches
        if fault == "divert":
            with Connection(self.net.address["broker-2"], BROKER_PORT) as other:
                return other.exchange(frame)
        self.set_property(TOPIC_RESOURCE, self.current, "min.insync.replicas", 3)
        response = far.exchange(frame)
        self.set_property(TOPIC_RESOURCE, self.current, "min.insync.replicas", 1)
        return response

    def call(self, api, message, version=None):
        with Connection(self.address, BROKER_PORT) as connection:
            return connection.call(api, message, version)

    def set_property(self, kind, name, key, value):
        def is_applied():
            asked = {"resources": [{**resource, "configuration_keys": [key]}]}
            return [c["value"] for c in self.call("DescribeConfigs", asked)["results"][0]["configs"]] == [str(value)]

        resource = {"resource_type": kind, "resource_name": name}
        change = {"resources": [{**resource, "configs": [{"name": key, "value": str(value)}]}]}
        assert not self.call("IncrementalAlterConfigs", change)["responses"][0]["error_code"]
        until(is_applied, WHOLE_SECONDS, f"{key}={value}", 0.005)

    def describe_producers(self, topic):
        asked = {"topics": [{"name": topic, "partition_indexes": [0]}]}
        return self.call("DescribeProducers", asked)["topics"][0]["partitions"][0]

    def create_topic(self, topic, has_election):
        wanted = {"name": topic, "num_partitions": -1, "replication_factor": -1,
                  "assignments": [{"partition_index": 0, "broker_ids": [2, 1, 3] if has_election else [1, 2, 3]}]}
        assert not self.call("CreateTopics", {"topics": [wanted], "timeout_ms": 30000})["topics"][0]["error_code"]
        if has_election:
            self.elect_broker_1(topic)
        until(lambda: not self.describe_producers(topic)["error_code"], WHOLE_SECONDS, f"{topic} has a leader")

    def elect_broker_1(self, topic):
        order = {"name": topic, "partitions": [{"partition_index": 0, "replicas": [1, 2, 3]}]}
        self.call("AlterPartitionReassignments", {"timeout_ms": 30000, "topics": [order]})
        elected = self.call("ElectLeaders", {"topic_partitions": [{"topic": topic, "partitions": [0]}]})
        assert not elected["replica_election_results"][0]["partition_result"][0]["error_code"], elected

    def recreate_topic(self, topic, has_election):
        deleted = self.call("DeleteTopics", {"topic_names": [topic], "timeout_ms": 30000}, 5)
        assert not deleted["responses"][0]["error_code"]
        until(lambda: self.describe_producers(topic)["error_code"], WHOLE_SECONDS, f"{topic} is deleted")
        self.create_topic(topic, has_election)

    def wait_for_markers(self, transactional_id):
        """A commit returns before they are written, and a late one would give the partition state again."""
        def is_complete():
            answer = self.call("DescribeTransactions", {"transactional_ids": [transactional_id]})
            return answer["transaction_states"][0]["transaction_state"] == "CompleteCommit"
        until(is_complete, WHOLE_SECONDS, "the transaction is complete")

    def expire_producers(self, topic):
        self.set_property(BROKER_RESOURCE, "", "producer.id.expiration.ms", 1)
        until(lambda: not self.describe_producers(topic)["active_producers"], WHOLE_SECONDS, "the producer expires")
        self.set_property(BROKER_RESOURCE, "", "producer.id.expiration.ms", 86400000)

    def read_values(self, topic):
        consumer = Consumer({"bootstrap.servers": self.relayed, "group.id": "unused", "enable.auto.commit": False,
                             "enable.partition.eof": True, "isolation.level": "read_uncommitted",
                             "fetch.wait.max.ms": 10, "log_level": 0})
        consumer.assign([TopicPartition(topic, 0, 0)])
        values = []
        while not (message := until(lambda: [m] if (m := consumer.poll(0.1)) is not None else None)[0]).error():
            values.append(int(message.value()))
        assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
        consumer.close()
        return values


class Librdkafka:
    def __init__(self, bootstrap):
        self.bootstrap = bootstrap

    def open(self, topic, retries, is_transactional):
        self.topic, self.is_transactional = topic, is_transactional
        self.producer = Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True, "retries": retries,
                                  "batch.num.messages": 1, "log_level": 0,
                                  **({"transactional.id": topic} if is_transactional else {})})
        self.producer.list_topics(topic, timeout=30 * PATIENCE)
        if is_transactional:
            self.producer.init_transactions(30 * PATIENCE)

    def send(self, first, end):
        delivered = []
        if self.is_transactional:
            self.producer.begin_transaction()
        for i in range(first, end):
            self.producer.produce(self.topic, b"%d" % i, partition=0,
                                  on_delivery=lambda error, m: error or delivered.append(int(m.value())))
        self.producer.flush(30 * PATIENCE)
        if self.is_transactional:
            self.producer.commit_transaction(30 * PATIENCE)
        return delivered

    def close(self):
        self.producer = None


class Program:
    """A client in another process. It answers each command with a JSON list of the delivered values."""

    def __init__(self, *argv):
        self.process = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        env={**os.environ, "KLAMM_JAVA_OPTS": JAVA_OPTS})

    def run_command(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], 30 * PATIENCE)[0], f"no answer to {words}"
        return json.loads(self.process.stdout.readline())

    def open(self, topic, retries, is_transactional):
        self.run_command("open", topic, retries, int(is_transactional))

    def send(self, first, end):
        return self.run_command("send", first, end)

    def close(self):
        self.process.kill()
        self.process.wait()


def run_scenario(cluster, client, topic, state, fault, retries, is_transactional):
    """Returns a description of what went wrong, or None."""
    earlier, values = [], list(range(700001, 700001 + RECORDS))
    cluster.create_topic(topic, fault in AFTER_ELECTION)
    client.open(topic, retries, is_transactional)
    if state != "new":
        earlier = list(range(RECORDS))
        assert client.send(0, RECORDS) == earlier
        if is_transactional:
            cluster.wait_for_markers(topic)
    if state == "expired":
        cluster.expire_producers(topic)
    if state == "recreated":
        cluster.recreate_topic(topic, fault in AFTER_ELECTION)
        earlier = []
    cluster.current, cluster.first_value, cluster.faults = topic, b"%d" % values[0], list(FAULTS[fault])
    delivered = sorted(client.send(values[0], values[-1] + 1))
    stored = cluster.read_values(topic)
    if delivered != values or stored != earlier + values or cluster.faults:
        return f"delivered {delivered}, stored {stored}, faults left {cluster.faults}"
    return None


def check_client(start_client, states=("new", "expired", "recreated")):
    scenarios = list(itertools.product(states, FAULTS, [100], [False, True]))
    scenarios += [(state, "none", 1, False) for state in states]
    scenarios += [(state, "new leader", 1, False) for state in states if state != "recreated"]
    failures = []
    with RelayedCluster() as c:
        c.topic("__transaction_state", config={"cleanup.policy": "compact"}, replicas=[[1]])
        assert c.broker(3).terminate()
        client = start_client(c.relayed)
        try:
            for number, scenario in enumerate(scenarios):
                began = time.monotonic()
                failure = run_scenario(c, client, f"t{number}", *scenario)
                print(f"      {scenario}: {failure or 'ok'} ({time.monotonic() - began:.1f} s)", flush=True)
                failures += [scenario] if failure else []
        finally:
            client.close()
    assert not failures, failures
    return f"{len(scenarios)} scenarios"


def librdkafka_keeps_its_first_batch():
    return check_client(Librdkafka)


def java_keeps_its_first_batch():
    return check_client(lambda bootstrap: Program(ROOT / "tests/interop/apache.sh", HERE / "Writer.java", bootstrap))


def franz_go_keeps_its_first_batch():
    """It never accepts the new ID of a recreated topic, with any broker."""
    return check_client(lambda bootstrap: Program(GO_PRODUCER, "franz-go", bootstrap), ("new", "expired"))


def sarama_keeps_its_first_batch():
    return check_client(lambda bootstrap: Program(GO_PRODUCER, "sarama", bootstrap))


if __name__ == "__main__":
    run([librdkafka_keeps_its_first_batch, java_keeps_its_first_batch, franz_go_keeps_its_first_batch,
         sarama_keeps_its_first_batch])
