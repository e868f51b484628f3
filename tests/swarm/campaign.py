"""Runs the plan of one seed: starts the installation and the clients, performs the steps, and reads everything back.

The calling process moves to the network of the lab's client host, so each seed needs a process of its own."""
import ctypes
import json
import re
import subprocess
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, ElectionType, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from control_plane import MEMBERS, ControlPlane
from deployment import CLUSTER, Deployment, Setup, wait_for
from features import COPY_CLUSTER, TIERED, WRITERS, count_partitions, make_setup
from history import History
from lab import ROOT, Host, Lab
from memory_store import MemoryStore
from plan import NoEffect, Plan, Row, Step
from servers import Proxy
from violations import RECOVERY_SECONDS, find_stalls
from workload import IDLE_TOPIC, MAIN_TOPIC, READER, RETRIES, identify

CLONE_NEWNET = 0x40000000
WARM_UP_SECONDS = 5
JAVA_ROLES = ("steady", "short-lived", "transactions", "classic-group", "consumer-group")
# The agent logs a signal as 128 plus its number. Faults send only SIGKILL and SIGTERM.
CRASH = re.compile(r"(?:invariant broken|Sanitizer|_exited .* code=(?:132|134|135|136|139|159)\b).*")


class Stalled(Exception):
    """The cluster has not recovered, or a client has failed. The checker reports the details."""


@dataclass(frozen=True)
class Tools:
    programs: Path
    released: Path | None
    libraries: dict[str, Path]
    java: str
    class_path: str


def enter_network(host: Host) -> None:
    """Moves this thread, and the threads and processes that it starts from now on."""
    with open(f"/proc/{host.pid}/ns/net") as namespace:
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "setns")


def list_hosts(plan: Plan) -> list[str]:
    nodes = {f"{zone}-1" for zone in "abc"}
    for step in (step for steps in plan.rounds for step in steps):
        nodes |= {"drain": {f"{step.zones[0]}-2"}, "restore": {f"{zone}-3" for zone in "abc"}}.get(step.row.name, set())
    return [*(MEMBERS if "standbys" in plan else ["klammd"]), "client", *sorted(nodes)]


class Campaign:
    def __init__(self, plan: Plan, tools: Tools, directory: Path) -> None:
        self.plan, self.tools, self.directory = plan, tools, directory
        self.history, self.began = History(directory / "history.jsonl"), time.monotonic()
        self.setup: Setup = make_setup(plan)
        self.effects: dict[str, bool] = {}
        self.workloads: dict[str, subprocess.Popen[str]] = {}
        self.is_tiered = "tiering" in plan or "express" in plan
        self.ending = threading.Event()

    def report(self, text: str) -> None:
        self.history.add("note", text=text, time=time.strftime("%H:%M:%S", time.gmtime()))
        print(f"[{self.plan.seed}] {time.monotonic() - self.began:5.1f} {text}", flush=True)

    def note_effect(self, row: Row, text: str, has_effect: bool = True) -> None:
        self.effects[row.name] = self.effects.get(row.name, False) or has_effect
        self.report(f"{row.name}: {text}" if has_effect else f"{row.name}: NO EFFECT: {text}")

    def install(self, stack: ExitStack) -> None:
        self.lab = stack.enter_context(Lab(*list_hosts(self.plan), seed=self.plan.seed))
        enter_network(self.lab["client"])
        self.store = stack.enter_context(MemoryStore())
        self.proxy = stack.enter_context(Proxy(self.store.port, host=self.lab["client"].address))
        # The clock's library opens a file at each call, so only the seeds that need it load it.
        libraries = [path for name, path in self.tools.libraries.items()
                     if name != "wall_clock" or "wrong-clock" in self.plan]
        build = self.tools.released if "upgrade" in self.plan else self.tools.programs
        self.klamm = Deployment(self.lab, build, self.setup, libraries, self.proxy.endpoint)
        stack.callback(self.ending.set)

    def start_cluster(self) -> None:
        self.klamm.__enter__()
        if "standbys" in self.plan:
            self.control_plane = ControlPlane(self.klamm)
            self.control_plane.await_health()
        self.connect(CLUSTER, self.klamm.create_cluster(CLUSTER))
        self.create_topics()
        if "share-group" in self.plan:
            self.configure("group", "share-group", {"share.auto.offset.reset": "earliest",
                                                    "share.isolation.level": "read_committed"})
        if "replicator" in self.plan:
            self.klamm.create_cluster(COPY_CLUSTER)
            self.klamm.klamm("replicator", "create", "copier", "--source", CLUSTER, "--target", COPY_CLUSTER,
                             "--topics", MAIN_TOPIC, "--start", "earliest", "--topic-names", "identical")
        threading.Thread(target=self.watch_health, daemon=True).start()

    def connect(self, name: str, arn: str) -> None:
        self.klamm.use_cluster(name, arn)
        self.connection = self.klamm.make_connection(name)
        self.reconnect()

    def reconnect(self) -> None:
        self.admin = AdminClient({**RETRIES, **self.connection})
        wait_for(self.is_in_sync, "the brokers accept the campaign's client")

    def create_topics(self) -> None:
        topics = []
        for name, config in self.setup.topics.items():
            is_compacted, retention = "cleanup.policy" in config, config.get("retention.ms", -1)
            tiered = TIERED if self.is_tiered and not is_compacted else {}
            topics.append(NewTopic(name, count_partitions(name), 3, config={**config, **tiered}))
            self.history.add("topic", topic=name, partitions=count_partitions(name), compacted=is_compacted,
                             retention=retention / 1000 if retention > 0 else None, idle=name == IDLE_TOPIC)
        for future in self.admin.create_topics(topics, request_timeout=RECOVERY_SECONDS).values():
            future.result()

    def configure(self, kind: str, name: str, config: dict[str, Any]) -> None:
        entries = [ConfigEntry(key, str(value), incremental_operation=AlterConfigOpType.SET)
                   for key, value in config.items()]

        def is_applied() -> bool:
            resource = ConfigResource(kind, name, incremental_configs=entries)
            try:
                self.admin.incremental_alter_configs([resource], request_timeout=10)[resource].result()
            except KafkaException as e:  # a fault can overlap
                self.history.add("error", client="campaign", error=str(e))
                return False
            return True
        wait_for(is_applied, f"{config} is set for {name}")

    def watch_health(self) -> None:
        while not self.ending.wait(1.5):
            with suppress(AssertionError, OSError):  # the lab is ending
                [health] = self.klamm.query("health", self.klamm.cluster) or [{"severity": None, "causes": []}]
                self.history.add("health", severity=health["severity"], causes=health["causes"])

    def start_workloads(self) -> None:
        bootstrap = {"bootstrap.servers": self.connection["bootstrap.servers"]}
        settings = {"seed": self.plan.seed, "topics": {name: count_partitions(name) for name in self.setup.topics},
                    "connection": {**bootstrap, **self.setup.librdkafka}}
        commands = {"librdkafka": [sys.executable, "-B", ROOT / "tests/swarm/workload.py", json.dumps(settings)]}
        if "java" in self.plan:
            commands["java"] = [self.tools.java, "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp",
                                self.tools.class_path, "Workload", self.plan.seed, count_partitions(MAIN_TOPIC),
                                *(f"{name}={value}" for name, value in {**bootstrap, **self.setup.java}.items())]
        for name, command in commands.items():
            self.workloads[name] = self.lab["client"].start(*command, log=name, stdin=subprocess.PIPE,
                                                            stdout=self.history.descriptor)

    def send_command(self, command: str) -> None:
        for name, process in self.workloads.items():
            if name != "java" or command in (*JAVA_ROLES, "stop"):
                print(command, file=process.stdin, flush=True)

    def end_workloads(self) -> None:
        for process in self.workloads.values():
            process.stdin.close()
            process.wait()

    def start_clients(self, roles: list[str]) -> None:
        expected = len(self.workloads)
        for role in roles:
            self.send_command(role)
        for role in roles:
            def has_started(role: str = role) -> bool:
                started = {e["client"].startswith("java-") for e in self.history.select("started") if e["role"] == role}
                return len(started) == (expected if role in JAVA_ROLES else 1)
            wait_for(has_started, f"the {role} clients start")

    def list_clients(self, roles: tuple[str, ...] | None = None) -> list[str]:
        """The members of a group count as one client."""
        return sorted({e["client"].rpartition(".")[0] if e["role"].endswith("-group") else e["client"]
                       for e in self.history.select("started") if roles is None or e["role"] in roles})

    def is_in_sync(self) -> bool:
        try:
            metadata = self.admin.list_topics(timeout=3)
        except KafkaException:
            return False
        return all(p.leader >= 0 and len(p.isrs) == len(p.replicas) for topic in metadata.topics.values()
                   for p in topic.partitions.values())

    def await_recovery(self, step: str, clients: list[str]) -> None:
        if self.history.select("failure"):
            raise Stalled
        healed, first = {"step": step, "clients": clients}, len(self.history.read())
        healed["t"] = self.history.add("healed", **healed)
        while stalls := find_stalls(self.history.select("topic") + self.history.read(first), healed):
            if time.monotonic() > healed["t"] + RECOVERY_SECONDS:
                raise Stalled
            # Metadata can be stale until writes succeed again.
            if stalls == ["all replicas in sync"] and self.is_in_sync() and all(
                    process.find_pid() for process in self.klamm.list_processes()):
                self.history.add("whole")
            else:
                time.sleep(0.3)

    def elect_preferred_leaders(self) -> None:
        """The controller would do this after five minutes. A partition that keeps its leader does no harm."""
        with suppress(KafkaException, TimeoutError):
            self.admin.elect_leaders(ElectionType.PREFERRED).result(5)  # the binding accepts no timeout of its own

    def perform_step(self, step: Step, delay: float) -> None:
        time.sleep(delay)
        try:
            result = step.row.action(self, step)
            if isinstance(result, AbstractContextManager):
                with result as text:
                    self.report(f"{step.row.name}: {text}" + (f" for {step.seconds} s" if step.seconds else ""))
                    time.sleep(step.seconds)
                self.effects[step.row.name] = True
            else:
                self.note_effect(step.row, result)
        except NoEffect as e:
            self.note_effect(step.row, str(e), has_effect=False)

    def perform_rounds(self, phase: str) -> None:
        for steps in (steps for steps in self.plan.rounds if steps[0].row.phase == phase):
            with ThreadPoolExecutor() as pool:
                list(pool.map(self.perform_step, steps, [0, *(step.delay for step in steps[1:])]))
            if phase != "last":
                self.await_recovery(" + ".join(map(str, steps)), [])
                self.elect_preferred_leaders()
                time.sleep(steps[0].delay)

    def await_uploads(self) -> None:
        """Waits until the records so far have left all disks, so that the scan reads them from the store."""
        reads = [read for read in self.history.select("read") if read["topic"] == MAIN_TOPIC]
        ends = {read["partition"]: read["records"][-1][0] for read in sorted(reads, key=lambda r: r["records"][-1][0])}

        def is_remote() -> bool:
            return not any(int(segment.stem) <= end for broker in self.klamm.list_processes("broker")
                           for index, end in ends.items()
                           for segment in broker.data.glob(f"{MAIN_TOPIC}-{index}/*.log"))
        wait_for(is_remote, f"all replicas of {MAIN_TOPIC} have deleted their segments up to the offsets {ends}")

    def stop_writers(self) -> None:
        self.send_command("stop")
        writers = set(self.list_clients(WRITERS))
        wait_for(lambda: writers <= {event["client"] for event in self.history.select("stopped")}, "the writers stop")

    def read_topics(self, connection: dict[str, str], topics: list[str]) -> list[dict[str, Any]]:
        """Returns the fields of a scan event for each partition."""
        scans = {(topic, index): {"topic": topic, "partition": index, "start": None, "records": [], "complete": False}
                 for topic in topics for index in range(count_partitions(topic))}
        consumer = Consumer({**READER, **connection, "fetch.min.bytes": 1})
        consumer.assign([TopicPartition(*key, OFFSET_BEGINNING) for key in scans])
        answered = dict.fromkeys(scans, time.monotonic())
        deadline = time.monotonic() + RECOVERY_SECONDS
        while not all(scan["complete"] for scan in scans.values()) and time.monotonic() < deadline:
            for message in consumer.consume(1000, 0.1):
                key, error = (message.topic(), message.partition()), message.error()
                if not error or error.name() == "_PARTITION_EOF":
                    answered[key] = time.monotonic()
                if not error:
                    scans[key]["records"].append(identify(message))
                elif error.name() == "_PARTITION_EOF":
                    # The end of the committed records is earlier while a transaction's marker is on its way.
                    end = consumer.get_watermark_offsets(TopicPartition(*key), cached=True)[1]
                    scans[key]["complete"] = message.offset() >= end
                elif error.name() == "_AUTO_OFFSET_RESET":  # retention has overtaken the scan
                    scans[key]["records"] = []
                    consumer.incremental_unassign([TopicPartition(*key)])
                    consumer.incremental_assign([TopicPartition(*key, OFFSET_BEGINNING)])
                else:
                    self.history.add("error", client="scan", error=f"{key}: {error}")
        for (topic, index), scan in scans.items():
            if not scan["complete"] and connection is self.connection:
                self.history.add("unreadable", topic=topic, partition=index, since=answered[topic, index])
        consumer.close()
        return list(scans.values())

    def scan_topics(self, name: str) -> dict[int, list[list[Any]]]:
        """Returns the records of each partition of the main topic."""
        scans = self.read_topics(self.connection, list(self.setup.topics))
        for scan in scans:
            self.history.add("scan", name=name, **scan)
        return {scan["partition"]: scan["records"] for scan in scans if scan["topic"] == MAIN_TOPIC}

    def read_offsets(self, group: str) -> dict[int, int]:
        consumer = Consumer({**READER, **self.connection, "group.id": group})
        partitions = [TopicPartition(MAIN_TOPIC, index) for index in range(count_partitions(MAIN_TOPIC))]
        found = consumer.committed(partitions, RECOVERY_SECONDS)
        consumer.close()
        return {result.partition: result.offset for result in found}

    def await_groups(self, records: dict[int, list[list[Any]]]) -> None:
        """A consumer group has read everything when it reaches the end. A share group can go back."""
        def find_missing() -> set[tuple[str, int, int]]:
            missing = {(group, index, offset) for group in {e["group"] for e in self.history.select("subscribed")}
                       for index, found in records.items()
                       for offset, _ in (found if group == "share-group" else found[-1:])}
            return missing - {(read.get("group"), read["partition"], offset) for kind in ("read", "delivered")
                              for read in self.history.select(kind) for offset, _ in read["records"]}
        with suppress(AssertionError):  # the checker names the missing records
            wait_for(lambda: not find_missing(), "the groups reach the end", every=1)

    def scan_copy(self, records: dict[int, list[list[Any]]]) -> None:
        connection, scans = self.klamm.make_connection(COPY_CLUSTER), []

        def has_caught_up() -> bool:
            scans[:] = self.read_topics(connection, [MAIN_TOPIC])
            return all(len(scan["records"]) >= len(records[scan["partition"]]) for scan in scans)
        with suppress(AssertionError):  # the checker names the difference
            wait_for(has_caught_up, "the replicator catches up", every=2)
        for scan in scans:
            self.history.add("scan", name="copy", copy=True, **scan)

    def verify_replicas(self) -> None:
        """Repairs any damage that no reader has met. Afterwards nothing may be wrong, and health must say so."""
        result = self.klamm.query("cluster", "verify", CLUSTER, "--timeout", str(RECOVERY_SECONDS))
        # Replicas expire and compact their records independently, and those records cannot be compared.
        is_overtaken = (("retention" in self.plan or "compaction" in self.plan) and result["state"] == "unknown"
                        and result["bytesUncompared"] and not result["unknownBrokers"])
        assert result["state"] == "ok" or is_overtaken, f"the verification found problems: {result}"
        now = time.monotonic()
        wait_for(lambda: any(e["severity"] == "OK" and e["t"] > now for e in self.history.select("health")),
                 "health is OK again")

    def collect_effects(self) -> None:
        for row in (*self.plan.chosen["features"], *self.plan.chosen["clients"]):
            try:
                self.note_effect(row, row.action(self))
            except NoEffect as e:
                self.note_effect(row, str(e), has_effect=False)

    def find_crashes(self) -> None:
        logs = [*self.lab.dir.glob("*/*.log"), *self.lab.dir.glob("*/disk/var/lib/klamm-agent/processes/*/*/log.txt")]
        for log in logs:
            for line in CRASH.findall(log.read_text(errors="replace")):
                self.history.add("failure", what=f"{log.relative_to(self.lab.dir)}: {line}")

    def save_evidence(self) -> None:
        self.klamm.save_evidence(self.directory)
        for key, data in self.store.objects.copy().items():
            path = self.directory / "objects" / key
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data)

    def perform_plan(self) -> None:
        self.start_cluster()
        self.start_workloads()
        roles = ["steady", "follower", *(row.name for row in self.plan.chosen["clients"] if row.name != "java")]
        # The released programs can lose the first batch of a new producer when a leader changes.
        late = [role for role in roles if role == "short-lived" and "upgrade" in self.plan]
        self.start_clients([role for role in roles if role not in late])
        is_warm = time.monotonic() + WARM_UP_SECONDS
        self.await_recovery("the start", self.list_clients())
        time.sleep(max(0, is_warm - time.monotonic()))
        self.topic_ids = {path.parent.name.removesuffix("-0"): path.read_text().split()[-1]
                          for path in self.klamm.list_processes("broker")[0].data.glob("*-0/partition.metadata")}
        self.perform_rounds("first")
        self.start_clients(late)
        self.perform_rounds("any")
        self.await_recovery("the last fault", self.list_clients())
        # A transaction marker from a clock that was ahead keeps its segment from rolling, as in Apache Kafka.
        if self.is_tiered and "wrong-clock" not in self.plan:
            self.await_uploads()
        self.stop_writers()
        records = self.scan_topics("final")
        self.await_groups(records)
        if "replicator" in self.plan:
            self.scan_copy(records)
        self.end_workloads()
        self.verify_replicas()
        self.collect_effects()
        self.perform_rounds("last")

    def run(self, stack: ExitStack) -> None:
        """The installation keeps running until `stack` is closed."""
        self.install(stack)
        try:
            self.perform_plan()
        except Stalled:
            self.report("the remaining steps are left out")
        except Exception as e:
            traceback.print_exc()
            self.history.add("failure", what=f"{type(e).__name__}: {e}")
        self.end_workloads()
        self.find_crashes()
