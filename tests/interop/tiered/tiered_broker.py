"""One broker of klamm or Apache Kafka with tiered storage, and requests whose responses can be compared."""
import os
import re
import struct
import subprocess
import time
import zlib
from functools import cache, cached_property
from pathlib import Path
from typing import NamedTuple

from batches import make_batch, split_batches
from exposition import scrape
from harness import PATIENCE, until
from messages import Connection
from nodes import BROKER_PORT
from standalone import Standalone

LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING = range(-1, -7, -1)
TOPIC_RESOURCE, SET, DELETE = 2, 0, 1
EXPORTER_PORT, REQUEST_TIMED_OUT = 11001, 7
# Five batches fill a segment, so both brokers roll at the same offsets.
SEGMENT_BYTES, BATCH_RECORDS, VALUE = 1 << 20, 2, bytes(100_000)
SEGMENT_RECORDS = 5 * BATCH_RECORDS
BASE_TIME = int(time.time() * 1000) - 3600_000
TIERED = {"remote.storage.enable": "true", "segment.bytes": SEGMENT_BYTES, "local.retention.bytes": 1,
          "retention.ms": -1}
COMMON = {"remote.log.storage.system.enable": "true", "remote.log.manager.task.interval.ms": 200,
          "log.retention.check.interval.ms": 200, "log.initial.task.delay.ms": 100, "log.segment.delete.delay.ms": 0,
          "transaction.state.log.num.partitions": 1, "transaction.state.log.replication.factor": 1,
          "transaction.state.log.min.isr": 1, "auto.create.topics.enable": "false"}
APACHE_PLUGIN = {
    "remote.log.storage.manager.class.name": "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
    "remote.log.metadata.manager.listener.name": "PLAINTEXT",
    "rlmm.config.remote.log.metadata.topic.replication.factor": 1,
    "rlmm.config.remote.log.metadata.topic.min.isr": 1,
    "rlmm.config.remote.log.metadata.topic.num.partitions": 1}
TIERED_METRIC = r".*(Remote(?!TimeMs)|remote-|RetentionSize).*"


class Batch(NamedTuple):
    base: int
    end: int
    epoch: int
    producer: int
    is_marker: bool
    checksum: int  # of the records; 0 for a marker, which holds the broker's own time and epoch


def parse_batch(data):
    base, _, epoch, _, _, attributes, last, _, _, producer = struct.unpack_from(">qiibIhiqqq", data)
    is_marker = bool(attributes & 0x20)
    return Batch(base, base + last + 1, epoch, producer, is_marker, 0 if is_marker else zlib.crc32(data[51:]))


@cache
def build_batch(timestamp, producer=None):
    values = [b"%d" % timestamp + VALUE] * BATCH_RECORDS
    return make_batch(values, timestamp, producer, transactional=producer is not None)


class TieredBroker(Standalone):
    def __init__(self, engine, has_store=True):
        super().__init__([], COMMON if has_store else {}, engine)
        self.store = self.dir / "store"
        self.store.mkdir()
        monitoring = self.dir / "monitoring"
        monitoring.write_text(f"jmx.exporter={self.host}:{EXPORTER_PORT}\nlevel=PER_TOPIC_PER_PARTITION\n")
        if engine == "klamm":
            own = {"klamm.remote.endpoint": f"file://{self.store}", "klamm.monitoring.file": monitoring}
        else:
            own = {**APACHE_PLUGIN, "rsm.config.dir": self.store,
                   "remote.log.storage.manager.class.path": os.environ["KLAMM_STORAGE_JAR"]}
        if has_store:
            with self.file.open("a") as file:
                file.writelines(f"{name}={value}\n" for name, value in own.items())

    def restart(self):
        self.process.terminate()
        self.process.wait(60 * PATIENCE)
        with open(self.dir / "log.txt", "ab") as log:
            self.process = subprocess.Popen(self.command(self.file), env=self.environment, stdout=log, stderr=log)
        until(self.is_ready, 60, "the broker accepts connections", 0.05)

    def call(self, api, request, version=None):
        with Connection(self.host, BROKER_PORT) as connection:
            return connection.call(api, request, version)

    def wait_for(self, condition, what):
        return until(condition, 20, f"{self.engine}: {what}", 0.05)

    def request_topic(self, name, config, validate_only=True):
        """Returns the error code and message."""
        topic = {"name": name, "num_partitions": 1, "replication_factor": 1,
                 "configs": [{"name": k, "value": str(v)} for k, v in config.items()]}
        result = self.call("CreateTopics", {"topics": [topic], "validate_only": validate_only})["topics"][0]
        return result["error_code"], result["error_message"] or ""

    def create_topic(self, name, config):
        self.wait_for(lambda: not self.request_topic(name, {})[0], "topics can be created")
        assert (result := self.request_topic(name, config, False)) == (0, ""), result
        self.wait_for_leader(name)
        return Topic(self, name)

    def wait_for_leader(self, name):
        self.wait_for(lambda: not Topic(self, name).list_offset(LATEST)["error_code"], f"{name} has a leader")

    def read_metrics(self):
        """The metrics of tiered storage as {(family, name label, topic label): value}, as the JMX exporter names
        them."""
        if self.engine == "klamm":
            samples = scrape(f"{self.host}:{EXPORTER_PORT}").samples.items()
            found = {(family, *map(dict(labels).get, ("name", "topic"))): v for (family, labels), v in samples}
            return {key: v for key, v in found.items()
                    if key[0].startswith("kafka_") and re.fullmatch(TIERED_METRIC, f"{key[0]} {key[1]}")}
        lines = subprocess.run(["java", "-XX:TieredStopAtLevel=1", Path(__file__).with_name("ListBeans.java"),
                                str(self.process.pid), TIERED_METRIC], check=True, stdout=subprocess.PIPE, text=True)
        found = {}
        for bean, attribute, value in (line.split("\t") for line in lines.stdout.splitlines()):
            domain, properties = bean.split(":", 1)
            labels = dict(pair.split("=", 1) for pair in properties.split(","))
            family = re.sub(r"\W", "_", f"{domain}_{labels['type']}_{attribute}")
            found[family, labels.get("name"), labels.get("topic")] = float(value)
        return found


class Topic:
    """A topic with one partition."""

    def __init__(self, broker, name):
        self.broker, self.name = broker, name

    def request_change(self, changes, validate_only=False):
        """A value of None deletes the property. Returns the error code and message."""
        configs = [{"name": k, "config_operation": DELETE if v is None else SET, "value": None if v is None else str(v)}
                   for k, v in changes.items()]
        request = {"resources": [{"resource_type": TOPIC_RESOURCE, "resource_name": self.name, "configs": configs}],
                   "validate_only": validate_only}
        result = self.broker.call("IncrementalAlterConfigs", request)["responses"][0]
        return result["error_code"], result["error_message"] or ""

    def change_config(self, changes):
        assert (result := self.request_change(changes)) == (0, ""), result
        wanted = {(k, str(v)) for k, v in changes.items()}
        self.broker.wait_for(lambda: wanted <= {(k, v[0]) for k, v in self.describe_config().items()},
                             "the change is applied")

    def describe_config(self):
        """{name: (value, source)}"""
        resource = {"resource_type": TOPIC_RESOURCE, "resource_name": self.name, "configuration_keys": None}
        result = self.broker.call("DescribeConfigs", {"resources": [resource]})["results"][0]
        return {entry["name"]: (entry["value"], entry["config_source"]) for entry in result["configs"]}

    def produce_batch(self, batch, transaction=None):
        request = {"transactional_id": transaction, "acks": -1, "timeout_ms": 30000,
                   "topic_data": [{"name": self.name, "partition_data": [{"index": 0, "records": batch}]}]}
        result = self.broker.call("Produce", request, 9)["responses"][0]["partition_responses"][0]
        assert not result["error_code"], result
        return result

    def append_batches(self, count):
        """The timestamp of the batch at offset N is BASE_TIME + 10 N."""
        end = self.find_offset(LATEST)
        for i in range(count):
            self.produce_batch(build_batch(BASE_TIME + 10 * (end + i * BATCH_RECORDS)))

    def list_offset(self, timestamp, isolation=0, version=None):
        partitions = [{"partition_index": 0, "timestamp": timestamp}]
        request = {"replica_id": -1, "isolation_level": isolation, "timeout_ms": 60000,
                   "topics": [{"name": self.name, "partitions": partitions}]}

        def list_once():
            """Apache Kafka sometimes reports a timeout at once, although its remote search has completed."""
            result = self.broker.call("ListOffsets", request, version)["topics"][0]["partitions"][0]
            return None if (self.broker.engine, result["error_code"]) == ("apache", REQUEST_TIMED_OUT) else result
        return self.broker.wait_for(list_once, f"ListOffsets {timestamp} of {self.name}")

    def find_offset(self, timestamp):
        return self.list_offset(timestamp)["offset"]

    def wait_for_offset(self, timestamp, least):
        self.broker.wait_for(lambda: self.find_offset(timestamp) >= least,
                             f"ListOffsets {timestamp} of {self.name} reaches {least}")

    def find_epoch_end(self, epoch):
        topics = [{"topic": self.name, "partitions": [{"partition": 0, "leader_epoch": epoch}]}]
        return self.broker.call("OffsetForLeaderEpoch", {"replica_id": -1, "topics": topics})["topics"][0]["partitions"]

    def fetch(self, offset, isolation=0, max_bytes=8 << 20):
        """Repeats a fetch that the store has not answered in time, as a consumer does."""
        partitions = [{"partition": 0, "fetch_offset": offset, "partition_max_bytes": max_bytes}]
        request = {"max_wait_ms": 100, "min_bytes": 1, "isolation_level": isolation,
                   "topics": [{"topic": self.name, "partitions": partitions}]}

        def fetch_once():
            result = self.broker.call("Fetch", request, 12)["responses"][0]["partitions"][0]
            end = result["last_stable_offset" if isolation else "high_watermark"]
            return result if result["error_code"] or result["records"] or offset >= end else None
        result = self.broker.wait_for(fetch_once, f"a fetch at offset {offset} of {self.name}")
        whole = [b for b in split_batches(result.pop("records") or b"")
                 if len(b) == 12 + int.from_bytes(b[8:12], "big")]
        return {**result, "batches": [parse_batch(b) for b in whole]}

    def consume(self, offset, isolation=0, max_bytes=8 << 20):
        """The batches that a consumer would return, without their producer IDs."""
        visible = []
        while (result := self.fetch(offset, isolation, max_bytes))["batches"]:
            pending, aborting = result["aborted_transactions"], set()
            for batch in result["batches"]:
                aborting |= {t["producer_id"] for t in pending if t["first_offset"] < batch.end}
                pending = [t for t in pending if t["first_offset"] >= batch.end]
                if batch.is_marker:
                    aborting.discard(batch.producer)
                elif batch.producer not in aborting:
                    visible.append((batch.base, batch.epoch, batch.checksum))
                offset = batch.end
        assert not result["error_code"], (self.broker.engine, offset, result)
        return visible

    def delete_records(self, offset):
        topics = [{"name": self.name, "partitions": [{"partition_index": 0, "offset": offset}]}]
        return self.broker.call("DeleteRecords", {"topics": topics, "timeout_ms": 30000})["topics"][0]["partitions"][0]

    def list_uploads(self):
        """The base offsets of the topic's objects."""
        if self.broker.engine == "apache":
            pattern, folders = r"(\d+)-.*\.log", f"kafka-tiered-storage/{self.name}-0-*"
        else:
            pattern, folders = r"\d+_(\d+)_.*\.segment", f"v1/*/topics/{self.topic_id}.*/0"
        names = [name for folder, _, files in os.walk(self.broker.store) if Path(folder).match(folders)
                 for name in files]
        return sorted(int(match[1]) for name in names if (match := re.fullmatch(pattern, name)))

    def wait_for_uploads(self, bases):
        self.broker.wait_for(lambda: self.list_uploads() == bases, f"the objects of {self.name} begin at {bases}")

    @cached_property
    def topic_id(self):
        return (self.broker.dir / f"data/{self.name}-0/partition.metadata").read_text().split()[-1]


class Transaction:
    """One transaction of a new producer."""

    def __init__(self, topic, name):
        self.topic, self.name, self.sequence, broker = topic, name, 0, topic.broker
        broker.wait_for(lambda: not broker.call("FindCoordinator", {"key": name, "key_type": 1}, 3)["error_code"],
                        "the transaction coordinator is known")

        def initialize():
            result = broker.call("InitProducerId", {"transactional_id": name, "transaction_timeout_ms": 600_000}, 4)
            return not result["error_code"] and result
        self.producer = broker.wait_for(initialize, "the coordinator has loaded")["producer_id"]
        request = {"v3_and_below_transactional_id": name, "v3_and_below_producer_id": self.producer,
                   "v3_and_below_topics": [{"name": topic.name, "partitions": [0]}]}
        result = broker.call("AddPartitionsToTxn", request, 3)["results_by_topic_v3_and_below"][0]
        assert not result["results_by_partition"][0]["partition_error_code"], result

    def append_batches(self, count):
        for _ in range(count):
            self.topic.produce_batch(build_batch(BASE_TIME, (self.producer, self.sequence)), self.name)
            self.sequence += BATCH_RECORDS

    def end(self, commits):
        end = self.topic.find_offset(LATEST)
        request = {"transactional_id": self.name, "producer_id": self.producer, "committed": commits}
        assert not self.topic.broker.call("EndTxn", request, 3)["error_code"]
        self.topic.wait_for_offset(LATEST, end + 1)
