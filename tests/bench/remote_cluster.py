"""Three brokers on an S3 server, and clients that cost little CPU, for the benchmarks of tiered storage."""
import importlib.util
import os
import random
import socket
import struct
import time
from pathlib import Path

# This import comes first, because it extends the import path with the test helpers.
from clusters import DEFAULTS, ROOT, Cluster, Node, until

# isort: split
from batches import make_batch
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource
from messages import Codec, Connection
from nodes import BROKER_PORT, BUILD

# This folder has its own module named servers.
specification = importlib.util.spec_from_file_location("object_servers", ROOT / "tests/objects/servers.py")
object_servers = importlib.util.module_from_spec(specification)
specification.loader.exec_module(object_servers)

MIB = 1 << 20
LATEST, EARLIEST_LOCAL, LATEST_TIERED = -1, -4, -5
RECORD_BYTES, BATCH_RECORDS = 1024, 126
LOCAL_RETENTION = {"log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 100,
                   "log.segment.delete.delay.ms": 0}


def describe_store(server, endpoint=None):
    return {"remote.log.storage.system.enable": "true", "klamm.remote.endpoint": endpoint or server.endpoint,
            "klamm.remote.bucket": server.bucket, "klamm.remote.credentials.file": server.credentials_file}


def produce_batch(connection, topic, partitions, batch):
    """Sends the batch to each partition. Returns the error codes."""
    data = [{"index": index, "records": batch} for index in partitions]
    request = {"acks": -1, "timeout_ms": 60000, "topic_data": [{"name": topic, "partition_data": data}]}
    return [r["error_code"] for r in connection.call("Produce", request, 9)["responses"][0]["partition_responses"]]


def list_offsets(connection, topic, partitions, timestamp):
    wanted = [{"partition_index": index, "timestamp": timestamp} for index in range(partitions)]
    request = {"replica_id": -1, "timeout_ms": 60000, "topics": [{"name": topic, "partitions": wanted}]}
    results = connection.call("ListOffsets", request)["topics"][0]["partitions"]
    return [result["offset"] for result in sorted(results, key=lambda result: result["partition_index"])]


class DelayedNode(Node):
    def _environment(self):
        return {**super()._environment(), "LD_PRELOAD": str(BUILD / "delay_requests.so"),
                "KLAMM_DELAY_FILE": str(self.cluster.dir / "delay")}


class RemoteCluster(Cluster):
    """Broker 1 leads all partitions."""
    node_class = DelayedNode

    def __init__(self, properties, is_express):
        super().__init__({**DEFAULTS, **LOCAL_RETENTION, "klamm.express": str(is_express).lower(), **properties})
        self.host, self.is_express = self.net.address[self.brokers[0].host], is_express

    def set_delay(self, ms):
        (self.dir / "delay").touch()
        os.truncate(self.dir / "delay", ms)

    def connect(self):
        return Connection(self.host, BROKER_PORT)

    def create_tiered_topic(self, name, partitions, config):
        """Returns the topic's ID."""
        enable = {} if self.is_express else {"remote.storage.enable": "true"}
        self.topic(name, partitions, {**enable, **config}, [[1, 2, 3]] * partitions)
        self.wait_whole(name)
        return Path(self.brokers[0].dir, f"data/{name}-0/partition.metadata").read_text().split()[-1]

    def write_records(self, topic, partitions, mib, mib_per_second, object_bytes=None):
        """Writes batches of 128 KiB at a fixed rate. Returns their bytes.

        With `object_bytes`, it pauses while a partition has that much to upload, which fixes the size of objects."""
        generator = random.Random(0)
        batch = make_batch([generator.randbytes(RECORD_BYTES) for _ in range(BATCH_RECORDS)])
        count, began = mib * MIB // len(batch), time.monotonic()
        with self.connect() as connection:
            for i in range(count):
                time.sleep(max(0, began + i * len(batch) / MIB / mib_per_second - time.monotonic()))
                assert produce_batch(connection, topic, [i % partitions], batch) == [0]
                if object_bytes:
                    least = (i // partitions + 1 - object_bytes // len(batch)) * BATCH_RECORDS
                    until(lambda p=i % partitions, least=least:
                          list_offsets(connection, topic, partitions, LATEST_TIERED)[p] + 1 >= least, 30, "an upload",
                          0.005)
        return count * len(batch)

    def evict_records(self, topic, partitions):
        """Waits until no broker has the topic's records on disk. Returns the end offsets."""
        entry = ConfigEntry("local.retention.ms", "1", incremental_operation=AlterConfigOpType.SET)
        admin, resource = self.admin(), ConfigResource("topic", topic, incremental_configs=[entry])
        admin.incremental_alter_configs([resource])[resource].result()
        with self.connect() as connection:
            ends = list_offsets(connection, topic, partitions, LATEST)

        def is_remote():
            return all(int(path.stem) == end for index, end in enumerate(ends)
                       for path in self.dir.glob(f"broker-*/data/{topic}-{index}/*.log"))
        until(is_remote, 120, f"all records of {topic} are only remote", 0.2)
        return ends


def consume_records(host, topic, ends, mib_per_second=None):
    """Reads from offset 0 to `ends` as a consumer with default limits does, with one fetch in flight, but looks only
    at the batch headers. Returns the bytes of the batches."""
    codec, offsets, total, began = Codec("Fetch", 4), dict.fromkeys(range(len(ends)), 0), 0, time.monotonic()
    buffer = memoryview(bytearray((len(ends) + 1) * MIB))
    with socket.create_connection((host, BROKER_PORT)) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while offsets:
            wanted = [{"partition": p, "fetch_offset": o, "partition_max_bytes": MIB} for p, o in offsets.items()]
            connection.sendall(codec.encode_request({"max_wait_ms": 500, "min_bytes": 1, "max_bytes": 50 * MIB,
                                                     "topics": [{"topic": topic, "partitions": wanted}]}))
            size = int.from_bytes(connection.recv(4, socket.MSG_WAITALL), "big")
            assert size and connection.recv_into(buffer, size, socket.MSG_WAITALL) == size, "the connection is closed"
            total += advance_offsets(buffer[18 + len(topic):size], offsets)
            offsets = {p: offset for p, offset in offsets.items() if offset < ends[p]}
            assert time.monotonic() - began < 300, f"the consumer is still at {offsets}"
            if mib_per_second:
                time.sleep(max(0, began + total / MIB / mib_per_second - time.monotonic()))
    return total


def advance_offsets(partitions, offsets):
    """`partitions` holds the partitions of a Fetch response of version 4. Returns the bytes of their whole batches."""
    at = total = 0
    while at < len(partitions):
        index, error, _, _, aborted, size = struct.unpack_from(">ihqqii", partitions, at)
        assert not error and aborted <= 0, f"partition {index} at offset {offsets[index]}: error {error}"
        at, end = at + 30, at + 30 + max(size, 0)
        while at + 27 <= end:
            base, length, _, _, _, _, last = struct.unpack_from(">qiibIhi", partitions, at)
            if at + 12 + length > end:
                break
            assert base == offsets[index], f"partition {index}: offset {base} instead of {offsets[index]}"
            offsets[index], at, total = base + last + 1, at + 12 + length, total + 12 + length
        at = end
    return total
