"""One or three combined broker and controller nodes, of klamm or of Apache Kafka, with identical properties."""
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from clusters import until
from confluent_kafka import KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec
from engines import THREAD_SETTINGS, Launch
from one_node import APACHE, BUILD, CLUSTER_ID, random_network
from processes import ProcessGroup
from secure import certificate
from workloads import Kind, Workload

APACHE_JAVA_OPTIONS = "-Xms1g -Xmx1g -XX:+UseG1GC -XX:MaxGCPauseMillis=20"
PLAINTEXT_PORT, CONTROLLER_PORT, TLS_PORT = 9092, 9093, 9094
REQUEST_SECONDS = 60
RETENTION = {
    "log.segment.bytes": 32 << 20,
    "log.retention.bytes": 64 << 20,
    "log.retention.check.interval.ms": 1000,
    "log.segment.delete.delay.ms": 1000,
    "log.initial.task.delay.ms": 1000,
}
# Memory that a virtual machine has not used recently can cost several times more to write, so a run is not
# representative until retention frees as many pages as are written. These settings reach that state within seconds.
SHORT_RETENTION = {
    **RETENTION,
    "log.retention.bytes": 1,
    "log.retention.check.interval.ms": 100,
    "log.segment.delete.delay.ms": 100,
}


class Servers:
    """Call start_nodes() first, and stop_nodes() at the end even if the start failed."""

    def __init__(self, launch: Launch, parent: Path, baseline: Path | None = None) -> None:
        network, engine, nodes = random_network(), launch.engine, launch.nodes
        self.launch, self.engine = launch, engine
        self.program = baseline if engine == "baseline" else BUILD / "klamm-broker"
        self.retention = SHORT_RETENTION if launch.short_retention else RETENTION
        self.exporter_port: int | None = None  # of klamm's metrics
        self.environment = {"KLAMM_JAVA_OPTS": APACHE_JAVA_OPTIONS}
        if engine in THREAD_SETTINGS:
            self.environment["KLAMM_TEST_THREADS"] = THREAD_SETTINGS[engine]
        self.hosts = [f"{network}.{n}.10" for n in range(1, nodes + 1)]
        self.directory = Path(tempfile.mkdtemp(prefix=f"{engine}-", dir=parent))
        self.processes = ProcessGroup(self.directory)
        self.admin: AdminClient | None = None
        self.loaded_seconds = 0.0

    def format_bootstrap(self, tls: bool = False) -> str:
        return ",".join(f"{host}:{TLS_PORT if tls else PLAINTEXT_PORT}" for host in self.hosts)

    def write_properties(self, node: int, host: str) -> Path:
        properties = {
            "process.roles": "broker,controller",
            "node.id": node,
            "controller.quorum.voters": ",".join(f"{n}@{h}:{CONTROLLER_PORT}" for n, h in enumerate(self.hosts, 1)),
            "controller.listener.names": "CONTROLLER",
            "listeners": f"PLAINTEXT://{host}:{PLAINTEXT_PORT},CONTROLLER://{host}:{CONTROLLER_PORT},"
                         f"SSL://{host}:{TLS_PORT}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.directory / "broker.pem",
            "log.dirs": self.directory / f"data-{node}",
            "auto.create.topics.enable": "false",
            "offsets.topic.replication.factor": len(self.hosts),
            "offsets.topic.num.partitions": 3,
            "group.initial.rebalance.delay.ms": 0,
            **self.retention,
        }
        if self.launch.internal_tls:
            properties |= {"inter.broker.listener.name": "SSL", "ssl.truststore.type": "PEM",
                           "ssl.truststore.location": self.directory / "crt"}
        if self.exporter_port:
            monitoring = self.directory / f"node-{node}.monitoring"
            monitoring.write_text(f"jmx.exporter={host}:{self.exporter_port}\nlevel=PER_BROKER\n")
            properties["klamm.monitoring.file"] = monitoring
        path = self.directory / f"node-{node}.properties"
        path.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
        return path

    def start_nodes(self) -> None:
        certificate(self.directory, self.hosts)
        is_apache = self.engine == "apache"
        storage_tool = [APACHE, "kafka.tools.StorageTool"] if is_apache else [self.program]
        server = [APACHE, "kafka.Kafka"] if is_apache else [self.program]
        if self.launch.cpus:
            server = ["taskset", "--cpu-list", ",".join(map(str, self.launch.cpus)), *server]
        configs = [self.write_properties(node, host) for node, host in enumerate(self.hosts, 1)]
        for config in configs:
            subprocess.run([*storage_tool, "format", "--cluster-id", CLUSTER_ID, "--config", config], check=True,
                           stdout=subprocess.DEVNULL, env={**os.environ, **self.environment}, timeout=300)
        for config in configs:
            self.processes.start_process(config.stem, [*server, config], self.environment)
        until(self.connect_admin, 60, f"all nodes of {self.engine} are registered", 0.2)

    def connect_admin(self) -> bool:
        """Uses a new client for each attempt, because librdkafka caches metadata that lacks a broker."""
        self.processes.check_running()
        self.admin = AdminClient({"bootstrap.servers": self.format_bootstrap(), "log_level": 0})
        try:
            return len(self.admin.list_topics(timeout=1).brokers) == len(self.hosts)
        except KafkaException:
            return False

    def stop_nodes(self) -> None:
        self.admin = None
        self.processes.kill_all()
        shutil.rmtree(self.directory, ignore_errors=True)

    def create_topic(self, workload: Workload) -> None:
        """Returns when the leader of every partition answers."""
        def has_leaders() -> bool:
            try:
                return self.connect_admin() and self.count_records(workload) == 0
            except KafkaException:
                return False

        assert self.admin is not None
        config = {"compression.type": workload.topic_compression} if workload.topic_compression else {}
        if workload.kind is Kind.PREBUILT:
            config["min.insync.replicas"] = str(len(self.hosts))  # a lost follower must fail the run, not speed it up
        topic = NewTopic(workload.name, workload.partitions, len(self.hosts), config=config)
        self.admin.create_topics([topic])[workload.name].result(REQUEST_SECONDS)
        until(has_leaders, 30, f"the leaders of {workload.name}", 0.1)

    def find_leaders(self, workload: Workload) -> dict[str, list[int]]:
        """The partitions of the workload's topic, by the address of their leader."""
        assert self.admin is not None
        addresses = self.format_bootstrap(workload.tls).split(",")
        leaders: dict[str, list[int]] = {}
        topic = self.admin.list_topics(workload.name, REQUEST_SECONDS).topics[workload.name]
        for index, partition in sorted(topic.partitions.items()):
            leaders.setdefault(addresses[partition.leader - 1], []).append(index)
        return leaders

    def delete_topic(self, workload: Workload) -> None:
        assert self.admin is not None
        self.admin.delete_topics([workload.name])[workload.name].result(REQUEST_SECONDS)

    def count_records(self, workload: Workload) -> int:
        """The sum of the end offsets of the workload's topic."""
        assert self.admin is not None
        request = {TopicPartition(workload.name, p): OffsetSpec.latest() for p in range(workload.partitions)}
        futures = self.admin.list_offsets(request, request_timeout=REQUEST_SECONDS)
        return sum(future.result(2 * REQUEST_SECONDS).offset for future in futures.values())
