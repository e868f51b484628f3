"""A broker with large topics, groups and transactions, and an ordinary request of each API that refers to them.

Most partitions are assigned to a second broker, which is stopped with SIGSTOP but keeps its session. They are in the
metadata and cost no files."""

import itertools
import signal
import struct

from confluent_kafka import Producer
from harness import until
from largest_requests import TOPICS, WIDE, name_of
from messages import NO_UUID, Connection
from nodes import BROKER_PORT, Node
from replication_test import WHOLE_SECONDS, Cluster

MEMORY_CAP = 2 << 30
LOCAL, GROUPS = 200, 1000  # partitions of the topic "local", and groups that are named by name_of
STEP = 5000  # partitions or topics in one request
HOUR_MS = 3600000
PROPERTIES = {
    "broker.session.timeout.ms": HOUR_MS,
    "min.insync.replicas": 1,
    "group.initial.rebalance.delay.ms": 0,
    "message.max.bytes": 4 << 20,  # a commit for all partitions of "wide" is one batch
    "auto.create.topics.enable": "true",  # the controller refuses each topic, because three replicas do not fit
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 2,
    "transaction.max.timeout.ms": HOUR_MS,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 2,
    "group.max.session.timeout.ms": HOUR_MS,
    "group.streams.initial.rebalance.delay.ms": 0,
    "delegation.token.secret.key": "secret",
    **{
        f"group.{kind}.{bound}session.timeout.ms": HOUR_MS
        for kind in ("consumer", "share", "streams")
        for bound in ("", "max.")
    },
}
COSTLY_REGEX = "(.?){1000}" * 32 + "!"
ACL = {
    "resource_type": 2,
    "resource_name": "acl",
    "resource_pattern_type": 3,
    "principal": "User:other",
    "host": "*",
    "operation": 3,
    "permission_type": 3,
}
ACL_FILTER = {
    "resource_type_filter": 2,
    "resource_name_filter": "none",
    "pattern_type_filter": 1,
    "principal_filter": None,
    "host_filter": None,
    "operation": 1,
    "permission_type": 1,
}


class CappedNode(Node):
    def _argv(self, *words):
        return ["prlimit", f"--data={MEMORY_CAP}", *super()._argv(*words)]


def find_errors(value):
    """The error codes in a response, at any depth."""
    if isinstance(value, list):
        return {code for entry in value for code in find_errors(entry)}
    if not isinstance(value, dict):
        return set()
    return {code for k, v in value.items() for code in ({v} - {0} if k.endswith("error_code") else find_errors(v))}


class LargeCluster(Cluster):
    node_class = CappedNode

    def __init__(self, extra=None):
        super().__init__({**PROPERTIES, **(extra or {})}, brokers=("klamm",) * 2)
        self.address = self.net.address["broker-1"]
        self.numbers, self.connection = itertools.count(), None
        self.ids, self.topic_ids, self.defaults, self.batch = {}, [], {}, b""

    def call(self, api, message, version=None):
        """All calls share one connection, because a share session ends with its connection."""
        self.connection = self.connection or Connection(self.address, BROKER_PORT)
        return self.connection.call(api, message, version)

    def stop(self):
        if self.connection:
            self.connection.close()
        super().stop()

    def require(self, api, message, version=None):
        response = self.call(api, message, version)
        assert not find_errors(response), f"{api}: errors {find_errors(response)}: {str(response)[:400]}"
        return response

    def wait_for(self, api, message):
        def succeeds():
            try:
                response = self.call(api, message)
            except ConnectionRefusedError:
                return None
            return not find_errors(response) and response

        return until(succeeds, WHOLE_SECONDS, f"{api} succeeds")

    def start(self):
        for node in self.nodes():
            node.format()
        for node in self.controllers[0], self.broker(1):
            node.start()
        for key_type, key in enumerate(("g", "t", "g:AAAAAAAAAAAAAAAAAAAAAg:0")):
            self.wait_for("FindCoordinator", {"key_type": key_type, "coordinator_keys": [key]})
        self.broker(2).start()
        until(lambda: len(self.call("Metadata", {})["brokers"]) == 2, WHOLE_SECONDS, "both brokers are up")
        self.broker(2).signal(signal.SIGSTOP)
        self.create_topics()
        self.create_groups()

    def create(self, names, partitions, broker):
        assignments = [{"partition_index": i, "broker_ids": [broker]} for i in range(partitions)]
        topics = [
            {"name": name, "num_partitions": -1, "replication_factor": -1, "assignments": assignments} for name in names
        ]
        return [
            t["topic_id"] for t in self.require("CreateTopics", {"topics": topics, "timeout_ms": HOUR_MS}, 7)["topics"]
        ]

    def create_topics(self):
        (self.ids["wide"],) = self.create(["wide"], STEP, 2)
        for count in range(2 * STEP, WIDE + 1, STEP):
            self.require(
                "CreatePartitions",
                {
                    "timeout_ms": HOUR_MS,
                    "topics": [{"name": "wide", "count": count, "assignments": [{"broker_ids": [2]}] * STEP}],
                },
            )
        for first in range(0, TOPICS, STEP):
            self.topic_ids += self.create(map(name_of, range(first, first + STEP)), 1, 2)
        (self.ids["local"],) = self.create(["local"], LOCAL, 1)
        self.wait_for(
            "ListOffsets",
            {
                "replica_id": -1,
                "topics": [
                    {"name": "local", "partitions": [{"partition_index": i, "timestamp": -1} for i in range(LOCAL)]}
                ],
            },
        )
        producer = Producer({"bootstrap.servers": f"{self.address}:{BROKER_PORT}", "log_level": 0, "linger.ms": 0})
        for _ in range(3):
            producer.produce("local", b"value", partition=0)
            assert producer.flush(WHOLE_SECONDS) == 0
        data = next(self.broker(1).dir.glob("data/local-0/*.log")).read_bytes()
        self.batch = data[: 12 + int.from_bytes(data[8:12], "big")]
        self.defaults = {
            "topic_id": self.ids["local"],
            "name": "local",
            "topic": "local",
            "topic_name": "local",
            "group_instance_id": None,
            "principal_type": "User",
            "replication_factor": 0,
        }

    def commit(self, group, partitions, metadata=""):
        return {
            "group_id": group,
            "generation_id_or_member_epoch": -1,
            "topics": [
                {
                    "name": "wide",
                    "topic_id": self.ids["wide"],
                    "partitions": [
                        {"partition_index": i, "committed_offset": 1, "committed_metadata": metadata}
                        for i in partitions
                    ],
                }
            ],
        }

    def create_groups(self):
        self.wait_for("OffsetCommit", self.commit("offsets", [0]))
        self.wait_for("ListGroups", {})
        self.require("OffsetCommit", self.commit("offsets", range(WIDE)))
        self.require("OffsetCommit", self.commit("metadata", [0], "x" * 4000))
        for i in range(GROUPS):
            self.require("OffsetCommit", self.commit(name_of(i), [0]))
        self.require("SyncGroup", self.join_classic("classic", bytes(400000)))
        self.require("ConsumerGroupHeartbeat", self.join("consumer", subscribed_topic_names=["wide"]))
        self.require("ShareGroupHeartbeat", self.join("share", subscribed_topic_names=["local"]))
        self.require("StreamsGroupHeartbeat", self.join_streams("streams", "wide"))
        self.require(
            "AddPartitionsToTxn",
            {
                "transactions": [
                    {**self.begin("transaction"), "topics": [{"name": "wide", "partitions": list(range(WIDE))}]}
                ]
            },
        )

    def new_name(self):
        return f"new{next(self.numbers)}"

    def join(self, group=None, **fields):
        """The first heartbeat of a member."""
        return {
            "group_id": group or self.new_name(),
            "member_id": "member",
            "rebalance_timeout_ms": HOUR_MS,
            "topic_partitions": [],
            **fields,
        }

    def join_streams(self, group=None, topic="local"):
        return self.join(
            group,
            active_tasks=[],
            standby_tasks=[],
            warmup_tasks=[],
            process_id="process",
            client_tags=[],
            topology={"subtopologies": [{"subtopology_id": "0", "source_topics": [topic]}]},
        )

    def rejoin(self, api, first):
        """The second heartbeat of a member, which may report what it owns."""
        return {**first, "member_epoch": self.require(api, first)["member_epoch"], "topology": None}

    def join_request(self, group=None, metadata=b""):
        subscription = struct.pack(">hih", 0, 1, 5) + b"local" + struct.pack(">i", len(metadata)) + metadata
        return {
            "group_id": group or self.new_name(),
            "session_timeout_ms": HOUR_MS,
            "rebalance_timeout_ms": HOUR_MS,
            "group_instance_id": "instance",
            "protocol_type": "consumer",
            "protocols": [{"name": "range", "metadata": subscription}],
        }

    def join_classic(self, group=None, metadata=b""):
        """Joins a new group. The result serves as the member's SyncGroup, Heartbeat and LeaveGroup request."""
        request = self.join_request(group, metadata)
        joined = self.require("JoinGroup", request)
        member = {"member_id": joined["member_id"]}
        return {
            "group_id": request["group_id"],
            "generation_id": joined["generation_id"],
            **member,
            "members": [member],
            "protocol_type": "consumer",
            "protocol_name": "range",
            "assignments": [{**member, "assignment": metadata}],
        }

    def begin(self, name=None):
        request = {"transactional_id": name or self.new_name(), "transaction_timeout_ms": HOUR_MS}
        return {**request, **self.wait_for("InitProducerId", request)}

    def open_share_session(self):
        member = {
            "group_id": "share",
            "member_id": self.new_name().ljust(21, "A") + "A",
            "max_bytes": 1 << 20,
            "max_records": 500,
            "batch_size": 500,
        }
        self.call("ShareFetch", {**member, "topics": [{"topic_id": self.ids["local"], "partitions": [{}]}]})
        return {
            **member,
            "share_session_epoch": 1,
            "topics": [{"partitions": [{"acknowledgement_batches": [{"acknowledge_types": [2]}]}]}],
        }

    def initialize_share_state(self):
        request = {"group_id": self.new_name(), "topics": [{"topic_id": self.ids["wide"], "partitions": [{}]}]}
        self.wait_for("InitializeShareGroupState", request)
        return request


def ordinary_requests(c):
    """{API: [(version or None, function that returns a request)]}. The function runs before each case."""
    wide = {"name": "wide", "topic": "wide", "topic_name": "wide", "topic_id": c.ids["wide"]}
    one = {"topics": [{"partitions": [{}], "partition_indexes": [0]}]}
    numbered = {"topics": [{"partitions": [0]}]}
    config = {
        "resources": [
            {"resource_type": 2, "resource_name": "local", "configs": [{"name": "retention.ms", "value": "-1"}]}
        ]
    }
    group_config = {
        "resources": [
            {
                "resource_type": 32,
                "resource_name": "group",
                "configs": [{"name": "share.auto.offset.reset", "value": "earliest"}],
            }
        ]
    }
    fetch = {"max_bytes": 50 << 20, "topics": [{"partitions": [{"partition_max_bytes": 1 << 20}]}]}
    requests = {
        "Produce": [{"acks": 1, "timeout_ms": 30000, "topic_data": [{"partition_data": [{"records": c.batch}]}]}],
        "Fetch": [fetch, (11, {**fetch, "session_epoch": 0})],
        "ListOffsets": [
            {"replica_id": -1, "timeout_ms": 30000, "topics": [{"partitions": [{"timestamp": timestamp}]}]}
            for timestamp in (-1, 1)
        ],
        "Metadata": [
            {"topics": [{"name": "wide", "topic_id": NO_UUID}], "include_topic_authorized_operations": True},
            {"topics": [{"name": None, "topic_id": c.ids["wide"]}]},
        ],
        "OffsetCommit": [lambda: c.commit(c.new_name(), [0]), (8, lambda: c.commit(c.new_name(), [0]))],
        "OffsetFetch": [
            {"groups": [{"group_id": "offsets", "member_id": None, "topics": None}]},
            (
                9,
                {
                    "groups": [
                        {"group_id": "offsets", "member_id": None, "topics": [{**wide, "partition_indexes": [0]}]}
                    ]
                },
            ),
            (7, {"group_id": "metadata", "topics": [{**wide, "partition_indexes": [0]}]}),
        ],
        "FindCoordinator": [{}],
        "JoinGroup": [c.join_request],
        "Heartbeat": [c.join_classic],
        "LeaveGroup": [c.join_classic],
        "SyncGroup": [c.join_classic],
        "DescribeGroups": [{"groups": ["classic"], "include_authorized_operations": True}],
        "ListGroups": [{}],
        "SaslHandshake": [{}],
        "SaslAuthenticate": [{}],
        "ApiVersions": [{"client_software_name": "test", "client_software_version": "1"}],
        "CreateTopics": [
            {"validate_only": True, "topics": [{"name": "new", "num_partitions": 1, "replication_factor": 1}]}
        ],
        "DeleteRecords": [one],
        "InitProducerId": [{"transactional_id": "other", "transaction_timeout_ms": 60000}],
        "OffsetForLeaderEpoch": [one],
        "AddPartitionsToTxn": [
            lambda: {"transactions": [{**c.begin(), "topics": [{**wide, "partitions": [0]}]}]},
            (
                3,
                lambda: {
                    **{f"v3_and_below_{k}": v for k, v in c.begin().items()},
                    "v3_and_below_topics": [{**wide, "partitions": [0]}],
                },
            ),
        ],
        "AddOffsetsToTxn": [lambda: {**c.begin(), "group_id": "group"}],
        "EndTxn": [c.begin],
        "WriteTxnMarkers": [{"markers": [{"producer_id": 1 << 40, "topics": [{"partition_indexes": [1]}]}]}],
        "TxnOffsetCommit": [lambda: {**c.begin(), **c.commit(c.new_name(), [0])}],
        "DescribeAcls": [ACL_FILTER],
        "CreateAcls": [{"creations": [ACL]}],
        "DeleteAcls": [{"filters": [ACL_FILTER]}],
        "DescribeConfigs": [
            {
                "resources": [{"resource_type": kind, "resource_name": name, "configuration_keys": None}],
                "include_synonyms": True,
                "include_documentation": True,
            }
            for kind, name in ((2, "local"), (4, "1"))
        ],
        "AlterConfigs": [config],
        "IncrementalAlterConfigs": [config, group_config],
        "AlterReplicaLogDirs": [{"dirs": [{"path": str(c.broker(1).dir / "data"), **numbered}]}],
        "DescribeLogDirs": [numbered],
        "CreatePartitions": [{"validate_only": True, "topics": [{**wide, "count": WIDE + 1, "assignments": None}]}],
        "CreateDelegationToken": [{}],
        "RenewDelegationToken": [{}],
        "ExpireDelegationToken": [{}],
        "DescribeDelegationToken": [{}],
        "ElectLeaders": [{"topic_partitions": [{**wide, "partitions": [0]}]}],
        "AlterPartitionReassignments": [{"topics": [{**wide, "partitions": [{"replicas": [2]}]}]}],
        "ListPartitionReassignments": [{"topics": [{**wide, "partition_indexes": [0]}]}],
        "OffsetDelete": [
            {"group_id": group, "topics": [{"name": "local", "partitions": [{}]}]} for group in ("offsets", "classic")
        ],
        "DescribeClientQuotas": [{"components": [{"entity_type": "user"}]}],
        "AlterClientQuotas": [
            {"entries": [{"entity": [{"entity_type": "user"}], "ops": [{"key": "producer_byte_rate", "value": 1e9}]}]}
        ],
        "DescribeUserScramCredentials": [{}],
        "AlterUserScramCredentials": [
            {"upsertions": [{"mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": bytes(32)}]}
        ],
        "DescribeQuorum": [{"topics": [{"topic_name": "__cluster_metadata", "partitions": [{}]}]}],
        "UpdateFeatures": [{"validate_only": True}],
        "DescribeCluster": [{}],
        "DescribeProducers": [one],
        "UnregisterBroker": [{"broker_id": 99}],
        "DescribeTransactions": [{"transactional_ids": ["transaction"]}],
        "ListTransactions": [
            {"transactional_id_pattern": "((a{255}){255}){255}"},
            {"transactional_id_pattern": COSTLY_REGEX},
        ],
        "ConsumerGroupHeartbeat": [
            lambda: c.join(subscribed_topic_names=["wide"]),
            lambda: c.rejoin("ConsumerGroupHeartbeat", c.join(subscribed_topic_names=["local"])),
        ],
        "ConsumerGroupDescribe": [{"group_ids": ["consumer"], "include_authorized_operations": True}],
        "GetTelemetrySubscriptions": [{}],
        "PushTelemetry": [lambda: c.require("GetTelemetrySubscriptions", {})],
        "ListConfigResources": [{"resource_types": [4]}],
        "DescribeTopicPartitions": [{"topics": [wide]}],
        "ShareGroupHeartbeat": [lambda: c.join(subscribed_topic_names=["local"])],
        "ShareGroupDescribe": [{"group_ids": ["share"]}],
        "ShareFetch": [c.open_share_session],
        "ShareAcknowledge": [c.open_share_session],
        "AddRaftVoter": [{"cluster_id": c.id}],
        "RemoveRaftVoter": [{"cluster_id": c.id}],
        "InitializeShareGroupState": [c.initialize_share_state],
        "ReadShareGroupState": [c.initialize_share_state],
        "WriteShareGroupState": [c.initialize_share_state],
        "DeleteShareGroupState": [c.initialize_share_state],
        "ReadShareGroupStateSummary": [c.initialize_share_state],
        "StreamsGroupHeartbeat": [c.join_streams, lambda: c.rejoin("StreamsGroupHeartbeat", c.join_streams())],
        "StreamsGroupDescribe": [{"group_ids": ["streams"]}],
        "DescribeShareGroupOffsets": [
            {"groups": [{"group_id": "share", "topics": None}]},
            {"groups": [{"group_id": "share", **numbered}]},
        ],
        "AlterShareGroupOffsets": [lambda: {"group_id": c.new_name(), "topics": [{**wide, "partitions": [{}]}]}],
        "DeleteShareGroupOffsets": [lambda: create_share_offsets(c)],
        # These two remove what the others refer to.
        "DeleteGroups": [{"groups_names": ["classic"]}],
        "DeleteTopics": [{"timeout_ms": 30000, "topics": [{"name": "none", "topic_id": NO_UUID}]}],
    }
    return {api: [normalize(variant) for variant in variants] for api, variants in requests.items()}


def create_share_offsets(c):
    request = {
        "group_id": c.new_name(),
        "topics": [{"topic_name": "local", "partitions": [{"partition_index": i} for i in range(LOCAL)]}],
    }
    c.require("AlterShareGroupOffsets", request)
    return request


def normalize(variant):
    version, request = variant if isinstance(variant, tuple) else (None, variant)
    return version, request if callable(request) else lambda: request
