"""The clients of a workload. A driver starts an uninterrupted load and reads how much work it has done."""
import os
import re
import select
import subprocess
from dataclasses import dataclass
from pathlib import Path

from clusters import LOAD
from one_node import APACHE, BUILD
from processes import ProcessGroup
from request_shape import RequestShape, count_batch_records
from servers import Servers
from workloads import PREBUILT_BATCHES_PER_REQUEST, PREBUILT_CONNECTIONS, PREBUILT_IN_FLIGHT, Kind, Workload

CLIENT_JAVA_OPTIONS = "-Xmx512m -XX:+UseG1GC -XX:MaxGCPauseMillis=20"
JAVA_RUN_SECONDS = 3600  # longer than any run; the harness stops the clients
ANSWER_SECONDS = 60
# A line of ConsumerPerformance: time, thread, MB, MB/s, records, ...
CONSUMER_LINE = re.compile(r"^\d{4}-[^,]+, \d+, \S+, \S+, (\d+), ", re.MULTILINE)


@dataclass(frozen=True)
class Progress:
    produced: float
    consumed: float | None
    latencies_ms: list[float]


class Driver:
    """Call start_load() first, and processes.kill_all() at the end even if the start failed."""

    def __init__(self, workload: Workload, directory: Path, server_pids: list[int]) -> None:
        self.workload = workload
        self.directory = directory  # contains the payload file
        self.server_pids = server_pids
        self.processes = ProcessGroup(directory)

    def start_load(self) -> None:
        raise NotImplementedError

    def read_progress(self) -> Progress:
        """Sums the counters of clients that follow load_progress.h."""
        produced, consumed, latencies_ms = 0, 0, []
        for process, _ in self.processes.members:
            assert process.stdin
            os.write(process.stdin.fileno(), b"\n")
            acknowledged, received, failed, *latencies_ns = self.read_numbers(process)
            if failed:
                raise RuntimeError(f"{failed} records were not delivered")
            produced += acknowledged
            consumed += received
            latencies_ms += [ns / 1e6 for ns in latencies_ns]
        return Progress(produced, None if self.workload.rate is None else consumed, latencies_ms)

    def read_numbers(self, process: subprocess.Popen[str]) -> list[int]:
        assert process.stdout
        if not select.select([process.stdout], [], [], ANSWER_SECONDS)[0]:
            raise TimeoutError(f"the client did not answer within {ANSWER_SECONDS} s")
        line = process.stdout.readline()
        if not line:
            process.wait(ANSWER_SECONDS)
            self.processes.check_running()
        return [int(word) for word in line.split()]


class LibrdkafkaDriver(Driver):
    def __init__(self, workload: Workload, directory: Path, server_pids: list[int], bootstrap: str) -> None:
        super().__init__(workload, directory, server_pids)
        self.bootstrap = bootstrap

    def start_load(self) -> None:
        workload = self.workload
        config = self.directory / "librdkafka.properties"
        # A compressing broker would need minutes to drain the default queue of 1 GiB.
        config.write_text("queue.buffering.max.kbytes=16384\n" if workload.topic_compression else "")
        acks = "1" if workload.nodes == 1 and workload.kind is Kind.FULL_SPEED else "all"
        command = [LOAD, "stream", self.bootstrap, workload.name, self.directory / "payload", workload.record_bytes,
                   workload.rate or 0]
        environment = {"ACKS": acks, "CLIENT": str(config), "BATCH": "262144", "MESSAGES": "1000000"}
        for n in range(workload.producers):
            self.processes.start_process(f"client-{n}", command, environment, piped=True)


class JavaDriver(Driver):
    """Produced records are read from the end offsets, and consumed records from the consumer's output."""

    def __init__(self, workload: Workload, directory: Path, servers: Servers) -> None:
        super().__init__(workload, directory, servers.processes.list_pids())
        self.servers = servers

    def start_tool(self, name: str, tool: str, properties: list[str], *arguments: object) -> None:
        workload = self.workload
        assert workload.rate
        if workload.tls:
            properties = [*properties, "security.protocol=SSL", "ssl.truststore.type=PEM",
                          f"ssl.truststore.location={self.servers.directory / 'crt'}"]
        config = self.directory / f"{name}.properties"
        config.write_text("\n".join(properties))
        command = [APACHE, f"org.apache.kafka.tools.{tool}", "--command-config", config, "--topic", workload.name,
                   "--bootstrap-server", self.servers.format_bootstrap(workload.tls),
                   "--num-records", workload.rate * JAVA_RUN_SECONDS, *arguments]
        self.processes.start_process(name, command, {"KLAMM_JAVA_OPTS": CLIENT_JAVA_OPTIONS})

    def start_load(self) -> None:
        compression = self.workload.client_compression
        self.start_tool("consumer", "ConsumerPerformance", [], "--group", self.workload.name, "--timeout", 300_000,
                        "--show-detailed-stats", "--reporting-interval", 200)
        self.start_tool("producer", "ProducerPerformance", [f"compression.type={compression}"] if compression else [],
                        "--throughput", self.workload.rate, "--payload-file", self.directory / "payload")

    def read_progress(self) -> Progress:
        produced = self.servers.count_records(self.workload)
        counts = CONSUMER_LINE.findall((self.directory / "consumer.log").read_text(errors="replace"))
        return Progress(produced, int(counts[-1]) if counts else 0, [])


class PrebuiltDriver(Driver):
    """feed.c."""

    def __init__(self, workload: Workload, directory: Path, servers: Servers) -> None:
        super().__init__(workload, directory, servers.processes.list_pids())
        self.servers = servers

    def start_load(self) -> None:
        workload = self.workload
        flags = {"-a": workload.nodes > 1, "-t": workload.tls, "-z": workload.client_compression == "zstd"}
        leaders = [f"{address}={','.join(map(str, partitions))}"
                   for address, partitions in self.servers.find_leaders(workload).items()]
        command = [BUILD / "feed", "-r", workload.record_bytes, "-n", count_batch_records(workload),
                   "-p", PREBUILT_BATCHES_PER_REQUEST, "-c", PREBUILT_CONNECTIONS, "-f", PREBUILT_IN_FLIGHT,
                   *(flag for flag, is_set in flags.items() if is_set),
                   workload.name, self.directory / "payload", *leaders]
        self.processes.start_process("feed", command, piped=True)


def create_driver(workload: Workload, directory: Path, servers: Servers) -> Driver:
    if workload.kind is Kind.JAVA:
        return JavaDriver(workload, directory, servers)
    if workload.kind is Kind.PREBUILT:
        return PrebuiltDriver(workload, directory, servers)
    return LibrdkafkaDriver(workload, directory, servers.processes.list_pids(), servers.format_bootstrap())


class LimitDriver(Driver):
    """limit.c, which contains both the servers and the clients."""

    def __init__(self, workload: Workload, directory: Path, shape: RequestShape,
                 environment: dict[str, str] | None = None) -> None:
        super().__init__(workload, directory, [])
        self.shape, self.environment = shape, environment

    def start_load(self) -> None:
        workload = self.workload
        request_rate = max(1, round(workload.rate / self.shape.records)) if workload.rate else 0
        command = [BUILD / "limit", self.directory, self.shape.size, request_rate, workload.nodes - 1,
                   int(workload.rate is not None), *([self.directory / "broker.pem"] * workload.tls)]
        process = self.processes.start_process("limit", command, self.environment, piped=True)
        self.server_pids = self.read_numbers(process)

    def read_progress(self) -> Progress:
        requests = super().read_progress()
        consumed = None if requests.consumed is None else requests.consumed * self.shape.records
        return Progress(requests.produced * self.shape.records, consumed, requests.latencies_ms)
