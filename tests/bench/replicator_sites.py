"""The two sites and the two programs that replicator_run.py compares, on hosts of tests/hosts/lab.py."""
import contextlib
import ctypes
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from by_hand import Replicator
from lab import Host, Lab
from processes import ProcessGroup
from sites import APACHE_EXTRAS, Site

SOURCE, TARGET, COPIER = "a-1", "b-1", "c-1"
SOCKET_BUFFER_BYTES = 32 << 20  # the limit of the kernel's automatic tuning, on every host
BROKER_PROPERTIES = {"socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1,
                     "log.segment.bytes": 16 << 20, "log.segment.delete.delay.ms": 0,
                     "log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0}
MIRROR_MAKER_JVM = "-Xms256m -Xmx1g -XX:+UseG1GC"
MIRROR_MAKER_TUNING = {
    "source.consumer.isolation.level": "read_committed",
    "source.consumer.max.partition.fetch.bytes": 4 << 20,
    "source.consumer.max.poll.records": 5000,
    "source.consumer.receive.buffer.bytes": -1,
    "target.producer.batch.size": 512 << 10,
    "target.producer.linger.ms": 20,
    "target.producer.max.request.size": 8 << 20,
    "target.producer.send.buffer.bytes": -1,
    # Kafka Connect allows one request in flight unless it is configured otherwise.
    "target.producer.enable.idempotence": "true",
    "target.producer.max.in.flight.requests.per.connection": 5,
}


def run_on(host: Host, argv: list[object]) -> list[str]:
    """The command uses the host's network, and the machine's files and process ids."""
    return ["nsenter", f"--net=/proc/{host.pid}/ns/net", "--", *map(str, argv)]


@contextlib.contextmanager
def run_lab() -> Iterator[Lab]:
    """This thread moves to a host of its own, which has no delay to any other."""
    with Lab(SOURCE, TARGET, COPIER, "control") as lab:
        for name in (SOURCE, TARGET, COPIER):
            for direction in "rw":
                subprocess.run(run_on(lab[name], ["sysctl", "-qw",
                                                  f"net.ipv4.tcp_{direction}mem=4096 131072 {SOCKET_BUFFER_BYTES}"]),
                               check=True)
        with open(f"/proc/{lab['control'].pid}/ns/net") as network:
            if ctypes.CDLL(None, use_errno=True).setns(network.fileno(), 0):
                raise OSError(ctypes.get_errno(), "setns")
        yield lab


class HostedSite(Site):
    def __init__(self, name: str, host: Host, brokers: int) -> None:
        super().__init__(name, brokers, properties=BROKER_PROPERTIES)
        self.lab_host = host
        subnet = host.address.rpartition(".")[0]
        self.address = {node.host: f"{subnet}.{10 + node.id}" for node in self.nodes()}
        for address in self.address.values():
            host.run("ip", "address", "add", f"{address}/16", "dev", "eth0")

    def command(self, _host: str, argv: list[object]) -> list[str]:
        return run_on(self.lab_host, argv)


class HostedReplicator(Replicator):
    label, topic = "klamm-replicator", "klamm"

    def __init__(self, host: Host, source: Site, target: Site, codec: str) -> None:
        super().__init__(source, target, {"source": {"alias": "source"}, "targetCompressionType": codec.upper(),
                                          "topicReplication": {"topicsToReplicate": [self.topic]}})
        self.host = host

    def make_command(self) -> list[str]:
        return run_on(self.host, super().make_command())

    def check_total(self, records: int) -> None:
        status = self.wait_for(lambda status: status["totals"]["records"] >= records and status, "the total")
        assert status["totals"]["records"] == records and not status["problems"], status


class MirrorMaker:
    label, topic = "MirrorMaker 2", "mirror"

    def __init__(self, host: Host, source: Site, target: Site, directory: Path, codec: str, tasks: int,
                 exactly_once: bool) -> None:
        self.host, self.target, self.exactly_once = host, target, exactly_once
        self.processes, self.file = ProcessGroup(directory), directory / "mirror-maker.properties"
        properties = {
            "clusters": "source,target", "source.bootstrap.servers": source.bootstrap(),
            "target.bootstrap.servers": target.bootstrap(), "source->target.enabled": "true",
            "source->target.topics": self.topic, "target->source.emit.heartbeats.enabled": "false",
            "tasks.max": tasks, "target.producer.compression.type": codec, **MIRROR_MAKER_TUNING,
            **{f"{name}.replication.factor": target.replicas
               for name in ("checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage",
                            "status.storage", "config.storage")}}
        if exactly_once:
            properties |= {"target.exactly.once.source.support": "enabled", "listeners": "http://127.0.0.1:8083",
                           "dedicated.mode.enable.internal.rest": "true"}
        self.file.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))

    def __enter__(self) -> "MirrorMaker":
        argv = [APACHE_EXTRAS, "mirror-maker-4.3.0", "org.apache.kafka.connect.mirror.MirrorMaker", self.file]
        self.process = self.processes.start_process("mirror-maker", run_on(self.host, argv),
                                                    {"KLAMM_JAVA_OPTS": MIRROR_MAKER_JVM})
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if kind:
            print((self.processes.log_directory / "mirror-maker.log").read_text(errors="replace")[-3000:])
        self.processes.kill_all()

    def check_alive(self) -> None:
        self.processes.check_running()

    def check_total(self, records: int) -> None:
        """Transaction markers also take offsets, so with exactly-once the last records may still be arriving."""
        previous = None
        while (offsets := sum(self.target.read_end_offsets(f"source.{self.topic}"))) != previous and self.exactly_once:
            previous = offsets
            time.sleep(1)
        assert offsets >= records if self.exactly_once else offsets == records, f"{offsets} of {records} records"
