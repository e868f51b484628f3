"""Follows docs/guides/replicator-move.md with running clients: from Apache Kafka to a managed cluster, and back."""
import json
import os
import random
import re
import subprocess
import tempfile
import threading
from contextlib import ExitStack
from pathlib import Path

import nodes
from confluent_kafka import Consumer
from confluent_kafka import admin as kafka_admin
from guides import Guide
from harness import PATIENCE, SEED, long, run, until
from managed import Managed
from site_groups import commit
from site_records import Record, Writer, make_records, write
from sites import Site
from tls_test import Certificates

TOPIC, PARTITIONS, PASSWORD = "payments", 4, "correct horse"
COMMON = {"isolation.level": "read_committed", "enable.auto.commit": "false"}


class Address:
    """The part of a site that a Writer needs."""

    def __init__(self, bootstrap):
        self.bootstrap = bootstrap

    def client_config(self, **config):
        return {"bootstrap.servers": self.bootstrap, "log_level": 0, **config}


class Worker:
    """Runs `work` in a thread until `stop`, which raises whatever it has raised."""

    def start(self, *arguments):
        self.stopping, self.failure = threading.Event(), None

        def run_work():
            try:
                self.work(*arguments)
            except Exception as error:
                self.failure = error
        self.thread = threading.Thread(target=run_work, daemon=True)
        self.thread.start()

    def stop(self):
        self.stopping.set()
        self.thread.join(60 * PATIENCE)
        assert not self.thread.is_alive(), "a client did not stop"
        if self.failure:
            raise self.failure


class Producer(Worker):
    """Aborts about a third of its transactions."""

    def __init__(self, name):
        self.name, self.random = name, random.Random(f"{SEED}{name}")
        self.committed, self.aborted, self.count = [], 0, 0

    def work(self, bootstrap):
        with Writer(Address(bootstrap), transactional=True, config={"linger.ms": 5}) as writer:
            while not self.stopping.wait(0.02):
                numbers = range(self.count, self.count + self.random.randint(1, 40))
                self.count = numbers.stop
                records = [(self.random.randrange(PARTITIONS), f"{self.name}-{n}") for n in numbers]
                writer.write(TOPIC, [Record(value=value.encode(), partition=p) for p, value in records])
                if self.random.random() < 0.3:
                    writer.abort()
                    self.aborted += len(records)
                else:
                    writer.commit()
                    self.committed += records


class LibrdkafkaGroup(Worker):
    def __init__(self, name, protocol, pause_ms):
        self.name, self.protocol, self.pause_ms, self.records = name, protocol, pause_ms, []

    def make_config(self, bootstrap):
        # Without a committed offset, a group that has moved would start over, and the test would see repetitions.
        return {**COMMON, "bootstrap.servers": bootstrap, "group.id": self.name, "group.protocol": self.protocol,
                "auto.offset.reset": "earliest"}

    def work(self, bootstrap):
        consumer = Consumer({**self.make_config(bootstrap), "log_level": 0})
        consumer.subscribe([TOPIC])
        while not self.stopping.wait(self.pause_ms / 1000):
            messages = consumer.consume(7 if self.pause_ms else 500, 0.1)
            assert not any(m.error() for m in messages), [m.error() for m in messages]
            self.records += [(m.partition(), m.value().decode()) for m in messages]
            if messages:
                consumer.commit(asynchronous=False)
        consumer.close()


def compile_reader(directory):
    """Returns the class path."""
    jars = subprocess.check_output([nodes.APACHE], text=True).strip()
    subprocess.run([nodes.APACHE, "com.sun.tools.javac.Main", "-proc:none", "-d", directory,
                    Path(__file__).with_name("GroupReader.java")], check=True,
                   env={**os.environ, "KLAMM_JAVA_OPTS": nodes.JAVA_OPTS})
    return f"{jars}/*:{directory}"


class JavaGroup(LibrdkafkaGroup):
    def __init__(self, class_path, *arguments):
        super().__init__(*arguments)
        self.class_path = class_path

    def work(self, bootstrap):
        config = {**self.make_config(bootstrap), "max.poll.records": 7 if self.pause_ms else 500}
        argv = [nodes.APACHE, "-cp", self.class_path, "GroupReader", TOPIC, str(self.pause_ms),
                *(f"{name}={value}" for name, value in config.items())]
        with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env={**os.environ, "KLAMM_JAVA_OPTS": nodes.JAVA_OPTS}) as process:
            def ask_to_stop(stopping=self.stopping):
                stopping.wait()
                if process.poll() is None:
                    print(file=process.stdin, flush=True)
            threading.Thread(target=ask_to_stop, daemon=True).start()
            other_output = ""
            for line in process.stdout:
                if match := re.fullmatch(r"record (\d+) (\S+)\n", line):
                    self.records.append((int(match[1]), match[2]))
                else:
                    other_output += line
        assert process.returncode == 0, other_output[-3000:]


class Clients:
    """Two groups keep up with the producers. Two fall behind, so they move in the middle of the log."""

    def __init__(self, class_path):
        self.producers = [Producer("a"), Producer("b")]
        self.groups = [JavaGroup(class_path, "java-fast", "consumer", 0),
                       JavaGroup(class_path, "java-slow", "classic", 300),
                       LibrdkafkaGroup("librdkafka-fast", "classic", 0),
                       LibrdkafkaGroup("librdkafka-slow", "consumer", 300)]
        self.running = []

    def start(self, bootstrap):
        self.running = self.producers + self.groups
        for client in self.running:
            client.start(bootstrap)

    def stop(self, clients=None):
        with ExitStack() as stack:
            for client in reversed(list(clients or self.running)):
                self.running.remove(client)
                stack.callback(client.stop)

    def list_committed(self):
        return [record for producer in self.producers for record in producer.committed]

    def wait_for(self, condition, what):
        def evaluate():
            assert all(client.thread.is_alive() for client in self.running), "a client has failed"
            return condition()
        until(evaluate, 60, what, 0.1)

    def wait_for_progress(self):
        wanted = len(self.list_committed()) + 2000
        before = [len(group.records) for group in self.groups]
        self.wait_for(lambda: len(self.list_committed()) >= wanted and
                      all(len(group.records) >= n + 50 for group, n in zip(self.groups, before, strict=True)),
                      "every client makes progress")

    def stop_for_cutover(self):
        self.stop()
        total = len(self.list_committed())
        assert all(len(group.records) < total for group in self.groups if group.pause_ms), "no group lags"

    def drain(self, bootstrap):
        self.stop()
        total = len(self.list_committed())
        self.running = list(self.groups)
        for group in self.groups:
            group.pause_ms = 0
            group.start(bootstrap)
        self.wait_for(lambda: all(len(group.records) >= total for group in self.groups), "every group reads everything")
        self.stop()

    def check_records(self):
        """Each group has read each committed record once, in the order of its producer and partition."""
        def order(records):
            return sorted(records, key=lambda record: (record[0], record[1].split("-")[0]))
        expected = order(self.list_committed())
        for group in self.groups:
            missed, extra = set(expected) - set(group.records), set(group.records) - set(expected)
            assert order(group.records) == expected, \
                f"{group.name}: {len(missed)} missed, {len(extra)} aborted or unknown, " \
                f"{len(group.records) - len(set(group.records))} repeated"


def make_old_cluster(certificates):
    """Apache Kafka with a SCRAM listener for the replicator. The clients use its plaintext listener."""
    site = Site("old", engine="apache", listeners={"SECURE": (9096, "SASL_SSL")}, properties={
        "listener.name.secure.sasl.enabled.mechanisms": "SCRAM-SHA-512",
        "listener.name.secure.scram-sha-512.sasl.jaas.config":
            "org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS", "ssl.keystore.type": "PEM"})
    site.extra["ssl.keystore.location"] = certificates.make("broker", "/CN=broker", f"IP:{site.brokers[0].address}")
    return site


def add_user(site):
    admin = site.make_admin()
    mechanism = kafka_admin.ScramCredentialInfo(kafka_admin.ScramMechanism.SCRAM_SHA_512, 4096)
    user = kafka_admin.UserScramCredentialUpsertion("replicator", mechanism, PASSWORD.encode())
    admin.alter_user_scram_credentials([user])["replicator"].result(10 * PATIENCE)


def grant_acls(site, guide, column):
    """Gives the user exactly the ACLs in one column of the guide's table."""
    kinds, patterns = kafka_admin.ResourceType, kafka_admin.ResourcePatternType
    resources = {"Topic": (kinds.TOPIC, "*", patterns.LITERAL), "Group": (kinds.GROUP, "*", patterns.LITERAL),
                 "Cluster": (kinds.BROKER, "kafka-cluster", patterns.LITERAL),
                 "Transactional ID": (kinds.TRANSACTIONAL_ID, "klamm-replicator-", patterns.PREFIXED)}
    acls = []
    for title, resource in resources.items():
        cells = re.search(rf"^\| {title} .*", guide.text, re.M)[0].split("|")
        acls += [kafka_admin.AclBinding(*resource, "User:replicator", "*", name.replace("Configs", "_Configs"), "allow")
                 for name in re.findall(r"`(\w+)`", cells[column])]
    admin = site.make_admin()
    for result in admin.create_acls(acls).values():
        result.result(10 * PATIENCE)


def read_status(installation, name):
    return json.loads(installation.klamm("replicator", "status", name, "-o", "json").stdout)


@long
def running_groups_move_in_and_back_without_missing_or_repeating_a_record():
    with ExitStack() as stack:
        certificates = Certificates(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        old = stack.enter_context(make_old_cluster(certificates))
        add_user(old)
        old.create_topic(TOPIC, PARTITIONS)
        new = stack.enter_context(Managed())
        (new.dir / "password.txt").write_text(f"{PASSWORD}\n")
        (new.dir / "old-ca.pem").write_text(Path(certificates.authority).read_text())
        guide = stack.enter_context(Guide("docs/guides/replicator-move.md", new, {
            "old-1.example.com:9096,old-2.example.com:9096": old.bootstrap("SECURE"),
            "MkU3OEVBNTcwNTJENDM2Qg": old.id}))
        clients = Clients(compile_reader(certificates.dir))
        stack.callback(clients.stop)

        clients.start(old.bootstrap())
        clients.wait_for_progress()
        grant_acls(old, guide, column=2)
        for heading in ("Prepare the old cluster", "Store the credentials", "Start copying"):
            guide.follow(heading)
        until(lambda: read_status(new, "move-in").get("groups", {}).get("count") == len(clients.groups), 30,
              "the permissions of a source are enough to synchronize all groups", 0.2)
        assert not read_status(new, "move-in")["problems"]
        grant_acls(old, guide, column=3)
        guide.follow("Keep a way back")
        clients.wait_for_progress()
        early = new.klamm("replicator", "cutover", "move-in", "--timeout", "5", "-o", "json", ok=False)
        assert early.returncode == 4 and not json.loads(early.stdout)["ready"], early

        clients.stop_for_cutover()
        commit(old, "billing", TOPIC, 0)
        guide.follow("Move one application at a time")
        clients.start(re.search(r"^plaintext +(\S+)$", guide.follow("Switch the clients"), re.M)[1])
        clients.wait_for_progress()

        clients.stop_for_cutover()
        assert f"bootstrap.servers to {old.bootstrap('SECURE')}" in guide.follow("Go back")
        clients.start(old.bootstrap())
        clients.wait_for_progress()
        clients.drain(old.bootstrap())
        clients.check_records()
        guide.follow("Finish")
        again = new.klamm("replicator", "create", "again", "--way-back", "on", "--source", "orders", "--target-brokers",
                          old.bootstrap(), "--target-id", old.id, "--start", "earliest", "--topic-names", "identical",
                          ok=False)
        assert again.returncode == 1 and "a second time" in again.stderr, again
        aborted = sum(producer.aborted for producer in clients.producers)
        return f"{len(clients.list_committed())} committed and {aborted} aborted records, 4 groups"


def read_group_offset(installation):
    done = installation.klamm("group", "describe", "orders", "billing", ok=False)
    found = re.search(rf"^{TOPIC} +0 +(\d+)", done.stdout, re.M)
    return int(found[1]) if found else -1


def consume(address, count):
    """Reads as the group `billing` up to the record with the number `count` - 1, and returns the numbers."""
    group = LibrdkafkaGroup("billing", "classic", 0)
    group.start(address.bootstrap)
    try:
        until(lambda: f"value-{count - 1}" in (value for _, value in group.records), 60, f"record {count - 1}")
    finally:
        group.stop()
    return [int(value.split("-")[1]) for _, value in group.records]


@long
def a_lost_site_returns_with_records_that_were_not_copied():
    """The sections "Fail over" and "Fail back" of docs/guides/replicator.md, without a cutover before the failover."""
    with Site("primary") as primary, Managed() as k:
        east, west = Address(primary.bootstrap()), Address(k.bootstrap)
        primary.create_topic(TOPIC)
        for name, own, other in (("outbound", "target", "source"), ("return", "source", "target")):
            k.klamm("replicator", "create", name, f"--{own}", "orders", f"--{other}-brokers", east.bootstrap,
                    f"--{other}-id", primary.id, "--start", "earliest", "--topic-names", "identical",
                    "--offset-sync", "enhanced")
        write(east, TOPIC, make_records(10))
        assert consume(east, 10) == list(range(10))
        until(lambda: read_group_offset(k) >= 10, 10, "the group's offset is at the target", 0.2)

        k.klamm("replicator", "update", "outbound", "--exclude-topics", TOPIC)
        write(east, TOPIC, make_records(5, first=10))
        primary.brokers[0].kill()
        k.klamm("replicator", "update", "outbound", "--exclude-topics", "")
        write(west, TOPIC, make_records(5, first=15))
        assert consume(west, 20) == list(range(15, 20))

        primary.brokers[0].start()
        primary.wait_until_ready()
        assert consume(west, 15) == list(range(10, 15))
        write(west, TOPIC, make_records(5, first=20))
        k.klamm("replicator", "cutover", "return", "--quiet-period", "2", "--timeout", str(int(60 * PATIENCE)))
        assert consume(east, 25) == list(range(20, 25))


if __name__ == "__main__":
    run([running_groups_move_in_and_back_without_missing_or_repeating_a_record,
         a_lost_site_returns_with_records_that_were_not_copied])
