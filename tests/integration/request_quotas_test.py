"""request_percentage (KIP-124) and controller_mutation_rate (KIP-599), as a client sees them on the wire.

KLAMM_ENGINE=apache runs the tests against Apache Kafka."""
import contextlib
import os
import struct
import time

from harness import run, until
from messages import NO_UUID, Codec, Connection
from nodes import BROKER_PORT
from quotas_test import alter_quota
from replication_test import LONG, WHOLE_SECONDS, Cluster

ENGINE = os.environ.get("KLAMM_ENGINE", "klamm")
THROTTLED, UNKNOWN_TOPIC = 89, 3
CAP_MS = 1000  # quota.window.size.seconds
TIMER_SLACK = 0.05  # a reactor's timers count from the start of its turn
METADATA = {"topics": [], "allow_auto_topic_creation": False}


class Client(Connection):
    """`name` is the client id, of four characters."""

    def __init__(self, cluster, name):
        super().__init__(cluster.net.address[cluster.brokers[0].host], BROKER_PORT)
        self.name = name

    def exchange(self, frame):
        return super().exchange(frame[:14] + struct.pack("4s", self.name.encode()) + frame[18:])

    def create(self, topic, partitions, version=7, **options):
        """The error and the throttle time."""
        topics = [{"name": topic, "num_partitions": partitions, "replication_factor": 1}]
        response = self.call("CreateTopics", {"topics": topics, "timeout_ms": 30000, **options}, version)
        return response["topics"][0]["error_code"], response["throttle_time_ms"]


def start_cluster(extra=None):
    return Cluster({**LONG, "min.insync.replicas": 1, "default.replication.factor": 1, **(extra or {})},
                   controllers=(ENGINE,), brokers=(ENGINE,))


def call(cluster, name, api, message, version=None):
    """On a new connection, which is not muted yet."""
    with Client(cluster, name) as client:
        return client.call(api, message, version)


def create(cluster, name, *arguments, **options):
    with Client(cluster, name) as client:
        return client.create(*arguments, **options)


def time_two_requests(cluster, name, first):
    """The result of `first`, and the seconds until a second request on the same connection has been answered."""
    with Client(cluster, name) as client:
        began = time.monotonic()
        result = first(client)
        client.call("Metadata", METADATA)
        return result, time.monotonic() - began


def request_time_is_throttled_in_every_response():
    with start_cluster() as c:
        c.topic("q", replicas=[[1]])
        alter_quota(c, {"client-id": "slow"}, "request_percentage", 1e-6)
        until(lambda: call(c, "slow", "Metadata", METADATA)["throttle_time_ms"], WHOLE_SECONDS, "the quota applies")
        topic = {"name": "q", "topic": "q"}
        fetch = {"replica_id": -1, "max_bytes": 1000,
                 "topics": [{**topic, "partitions": [{"current_leader_epoch": -1}]}]}
        for api, version, message in (
                ("Metadata", None, METADATA), ("Metadata", 3, METADATA), ("ListGroups", None, {}),
                ("Fetch", 11, fetch), ("Fetch", 12, {**fetch, "max_wait_ms": 10, "min_bytes": 1}),
                ("Produce", 9, {"acks": 1, "timeout_ms": 1000,
                                "topic_data": [{**topic, "partition_data": [{"records": b""}]}]}),
                ("ListPartitionReassignments", None, {"timeout_ms": 30000, "topics": None}),
                ("IncrementalAlterConfigs", None, {"resources": [{"resource_type": 2, "resource_name": "q"}]}),
                ("RenewDelegationToken", None, {"hmac": b"x"})):
            assert call(c, "slow", api, message, version)["throttle_time_ms"] == CAP_MS, api
            assert call(c, "fast", api, message, version)["throttle_time_ms"] == 0, api
        assert call(c, "slow", "Fetch", {**fetch, "replica_id": 2}, 11)["throttle_time_ms"] == 0
        # This version has no throttle_time_ms, and is delayed all the same.
        _, seconds = time_two_requests(c, "slow", lambda client: client.call("Metadata", METADATA, 1))
        assert seconds > CAP_MS / 1000 - TIMER_SLACK, seconds
        alter_quota(c, {"client-id": "slow"}, "request_percentage", None)
        until(lambda: call(c, "slow", "Metadata", METADATA)["throttle_time_ms"] == 0, WHOLE_SECONDS, "no quota")


def costly_requests_use_up_a_quota_that_cheap_ones_do_not():
    """The quota allows one second of request time at once."""
    with start_cluster({"quota.window.num": 11, "quota.window.size.seconds": 100}) as c:
        c.topic("q", replicas=[[1]])
        alter_quota(c, {"client-id": None}, "request_percentage", 0.1)
        codec = Codec("Metadata", 4)
        frame = codec.encode_request({"topics": [{"name": f"t{i}"} for i in range(50000)]})
        with Client(c, "slow") as client:
            until(lambda: struct.unpack_from(">i", client.exchange(frame), 4)[0] > 0, 120, "a throttle time", 0)
        assert call(c, "fast", "Metadata", METADATA)["throttle_time_ms"] == 0


def mutations_are_refused_or_delayed():
    """One partition in 100 s, with a burst of 5."""
    windows = {"controller.quota.window.num": 5, "controller.quota.window.size.seconds": 100,
               "auto.create.topics.enable": "true"}
    with start_cluster(windows) as c:
        c.topic("q", replicas=[[1]])
        alter_quota(c, {"client-id": None}, "controller_mutation_rate", 0.01)
        assert create(c, "test", "first", 5) == (0, 0)
        assert create(c, "test", "second", 3) == (0, 0)
        error, ms = create(c, "test", "third", 1)
        assert error == THROTTLED and 200000 < ms <= 300000, (error, ms)
        assert create(c, "else", "other", 1) == (0, 0)

        grow = {"timeout_ms": 30000, "topics": [{"name": "q", "count": 2, "assignments": None}]}
        delete = {"timeout_ms": 30000, "topics": [{"name": "first", "topic_id": NO_UUID}], "topic_names": ["first"]}
        for api, version, message, results, expected in (
                ("CreatePartitions", 3, grow, "results", THROTTLED),
                ("DeleteTopics", 5, delete, "responses", THROTTLED),
                ("CreatePartitions", 2, grow, "results", 0), ("DeleteTopics", 4, delete, "responses", 0)):
            response = call(c, "test", api, message, version)
            assert response[results][0]["error_code"] == expected and response["throttle_time_ms"] > 200000, response
        error, ms = create(c, "test", "third", 1, version=5)
        assert error == 0 and 900000 < ms <= 1000000, (error, ms)

        def is_created(name, topic):
            request = {"topics": [{"name": topic}], "allow_auto_topic_creation": True}
            return call(c, name, "Metadata", request, 9)["topics"][0]["error_code"] != UNKNOWN_TOPIC
        assert not is_created("test", "refused")
        until(lambda: is_created("else", "automatic"), WHOLE_SECONDS, "another client's topic is created")
        assert not is_created("test", "refused")

        alter_quota(c, {"client-id": "mute"}, "controller_mutation_rate", 0.002)  # a burst of 1
        with Client(c, "mute") as client:
            assert client.create("muting", 2, version=5)[0] == 0
            client.socket.settimeout(0.5)
            with contextlib.suppress(TimeoutError):
                client.call("Metadata", METADATA)
                raise AssertionError("the connection is not muted")
        # Apache Kafka 4.3 charges and refuses these too, contrary to KIP-599.
        assert create(c, "test", "validated", 1, validate_only=True)[0] == (THROTTLED if ENGINE == "apache" else 0)


if __name__ == "__main__":
    run([request_time_is_throttled_in_every_response, costly_requests_use_up_a_quota_that_cheap_ones_do_not,
         mutations_are_refused_or_delayed])
