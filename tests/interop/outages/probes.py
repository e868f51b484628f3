"""One function for each kind of request. It raises AssertionError or OSError unless the broker serves it."""
import functools
import struct
import time
import uuid

from batches import make_batch
from messages import Codec, Connection

TOPIC, LENIENT_TOPIC = "t", "min-isr-1"
# Partitions of TOPIC
FOR_READS, FOR_ACKS_0, FOR_WRITES, FOR_TRANSACTIONS = range(4)
LATEST, EARLIEST, CONSUMER, DEBUGGER = -1, -2, -1, -2
GROUP = "offsets"


def require_success(answer: dict) -> dict:
    assert not answer["error_code"], answer["error_code"]
    return answer


def make_produce(topic: str, index: int, acks: int, batch: bytes) -> dict:
    return {"transactional_id": None, "acks": acks, "timeout_ms": 2000,
            "topic_data": [{"name": topic, "partition_data": [{"index": index, "records": batch}]}]}


def send_produce(c: Connection, request: dict) -> None:
    require_success(c.call("Produce", request, 9)["responses"][0]["partition_responses"][0])


def produce(c: Connection, acks: int, topic: str = TOPIC, index: int = FOR_WRITES) -> None:
    send_produce(c, make_produce(topic, index, acks, make_batch([b"value"])))


def list_offset(c: Connection, timestamp: int, index: int = FOR_READS, replica: int = CONSUMER) -> int:
    partition = {"partition_index": index, "current_leader_epoch": -1, "timestamp": timestamp}
    answer = c.call("ListOffsets", {"replica_id": replica, "topics": [{"name": TOPIC, "partitions": [partition]}]}, 5)
    return require_success(answer["topics"][0]["partitions"][0])["offset"]


def produce_without_acks(c: Connection) -> None:
    before = list_offset(c, LATEST, FOR_ACKS_0, DEBUGGER)
    c.socket.sendall(Codec("Produce", 9).encode_request(make_produce(TOPIC, FOR_ACKS_0, 0, make_batch([b"value"]))))
    time.sleep(0.2)
    assert list_offset(c, LATEST, FOR_ACKS_0, DEBUGGER) > before, "not appended"


def fetch(c: Connection) -> None:
    partition = {"partition": FOR_READS, "fetch_offset": 0, "partition_max_bytes": 1 << 20}
    answer = c.call("Fetch", {"topics": [{"topic": TOPIC, "partitions": [partition]}]}, 12)
    assert require_success(answer["responses"][0]["partitions"][0])["records"], "no records"


def commit_offset(c: Connection, group: str = "commits") -> None:
    topic = {"name": TOPIC, "partitions": [{"partition_index": 0, "committed_offset": 1}]}
    answer = c.call("OffsetCommit", {"group_id": group, "generation_id_or_member_epoch": -1, "topics": [topic]}, 6)
    require_success(answer["topics"][0]["partitions"][0])


def fetch_offset(c: Connection) -> None:
    asked = {"group_id": GROUP, "require_stable": True, "topics": [{"name": TOPIC, "partition_indexes": [0]}]}
    partition = require_success(c.call("OffsetFetch", asked, 7))["topics"][0]["partitions"][0]
    assert require_success(partition)["committed_offset"] == 1, partition


def join_classic_group(c: Connection) -> None:
    group = str(uuid.uuid4())
    joined = require_success(c.call("JoinGroup", {
        "group_id": group, "session_timeout_ms": 10000, "rebalance_timeout_ms": 10000, "protocol_type": "consumer",
        "protocols": [{"name": "range", "metadata": struct.pack(">hii", 0, 0, -1)}]}, 3))
    member = {"member_id": joined["member_id"]}
    require_success(c.call("SyncGroup", {"group_id": group, "generation_id": joined["generation_id"], **member,
                                         "assignments": [{**member, "assignment": b""}]}, 2))


def join_consumer_group(c: Connection) -> None:
    absent = dict.fromkeys(("instance_id", "rack_id", "subscribed_topic_regex", "server_assignor"))
    require_success(c.call("ConsumerGroupHeartbeat", {
        "group_id": str(uuid.uuid4()), "member_id": "member", "rebalance_timeout_ms": 10000,
        "subscribed_topic_names": [TOPIC], "topic_partitions": [], **absent}, 1))


def commit_transaction(c: Connection) -> None:
    name = str(uuid.uuid4())
    started = require_success(c.call("InitProducerId", {"transactional_id": name, "transaction_timeout_ms": 10000}, 2))
    producer = {"transactional_id": name, "producer_id": started["producer_id"], "producer_epoch": 0}
    addition = {**producer, "topics": [{"name": TOPIC, "partitions": [FOR_TRANSACTIONS]}]}
    added = c.call("AddPartitionsToTxn", {f"v3_and_below_{key}": value for key, value in addition.items()}, 3)
    error = added["results_by_topic_v3_and_below"][0]["results_by_partition"][0]["partition_error_code"]
    assert not error, error
    batch = make_batch([b"value"], producer=(started["producer_id"], 0), transactional=True)
    send_produce(c, {**make_produce(TOPIC, FOR_TRANSACTIONS, -1, batch), "transactional_id": name})
    require_success(c.call("EndTxn", {**producer, "committed": True}, 3))


PROBES = {
    "acks=0": produce_without_acks,
    "acks=1": functools.partial(produce, acks=1),
    "acks=all": functools.partial(produce, acks=-1),
    "all,minISR1": functools.partial(produce, acks=-1, topic=LENIENT_TOPIC, index=0),
    "fetch": fetch,
    "earliest": functools.partial(list_offset, timestamp=EARLIEST),
    "latest": functools.partial(list_offset, timestamp=LATEST),
    "commit": commit_offset,
    "committed": fetch_offset,
    "classic": join_classic_group,
    "consumer": join_consumer_group,
    "txn": commit_transaction,
}
