"""A move from Apache Kafka 2.5, which has no topic IDs and lists no group states, and back."""
import contextlib
import os
import subprocess
import tempfile
from pathlib import Path
from types import SimpleNamespace

import nodes
from by_hand import IDENTICAL, Replicator
from cutover_test import ask_cutover, wait_for_phase
from harness import long, random_subnet, run, until
from site_groups import ENHANCED, WAY_BACK, Member, consume
from site_records import make_records, write
from sites import APACHE_EXTRAS, KafkaRequests, Site
from verification_test import check

RELEASE = "apache-kafka-2.5.1"


class OldestSite(KafkaRequests):
    """One broker and ZooKeeper, which `stack` stops."""
    name, replicas = "oldest", 1

    def __init__(self, stack):
        self.versions = {"Metadata": 9, "CreateTopics": 5, "DeleteTopics": 4, "ListOffsets": 5}
        self.stack, self.address = stack, f"{random_subnet()}.1"
        self.dir = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        subprocess.run([APACHE_EXTRAS, RELEASE], check=True)
        self.start("org.apache.zookeeper.server.ZooKeeperServerMain", {
            "dataDir": self.dir, "clientPort": 2181, "clientPortAddress": self.address, "admin.enableServer": "false"})
        broker = self.start("kafka.Kafka", {
            "broker.id": 1, "zookeeper.connect": f"{self.address}:2181", "zookeeper.connection.timeout.ms": 60000,
            "listeners": f"PLAINTEXT://{self.bootstrap()}", "log.dirs": self.dir / "logs",
            "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "log.cleaner.enable": "false",
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
            "auto.create.topics.enable": "false"})
        self.brokers = [SimpleNamespace(id=1, address=self.address, host="broker", running=lambda: not broker.poll())]
        self.wait_until_ready()
        self.id = self.call("Metadata", {"topics": []})["cluster_id"]

    def start(self, program, properties):
        (self.dir / program).write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
        process = self.stack.enter_context(subprocess.Popen(
            [APACHE_EXTRAS, RELEASE, program, self.dir / program], stderr=subprocess.DEVNULL,
            env={**os.environ, "KLAMM_JAVA_OPTS": nodes.JAVA_OPTS}))
        self.stack.callback(process.kill)
        return process

    def bootstrap(self):
        return f"{self.address}:{nodes.BROKER_PORT}"


@long
def notices_members_and_a_recreated_topic():
    with contextlib.ExitStack() as stack, Site("new") as new:
        old = OldestSite(stack)
        write(old, old.create_topic("t"), make_records(100))
        with Replicator(old, new, IDENTICAL, ENHANCED) as forward:
            with Member(old, "g", "t") as member:
                member.consume(5)
                forward.update(ask_cutover(100))
                wait_for_phase(forward, "WAITING_FOR_CONSUMERS", "group g has members")
            check(forward, "READY", "no topic IDs")
            with Replicator(new, old, IDENTICAL, ENHANCED, WAY_BACK) as back:
                write(new, "t", make_records(10, 100))
                assert consume(new, "g", "t", 100) == list(range(5, 105))
                check(back, "READY", full=True)
                assert consume(old, "g", "t", 1) == [105]
            forward.stop()
            old.delete_topic("t")
            request = {"topics": [{"name": "t", "num_partitions": 1, "replication_factor": 1}]}
            until(lambda: not old.call("CreateTopics", request)["topics"][0]["error_code"], 30, "the topic is new")
            write(old, "t", make_records(500, 1000))
            forward.start()
            check(forward, "FAILED", "offset 0 of t-0 is not the same")


if __name__ == "__main__":
    run([notices_members_and_a_recreated_topic])
