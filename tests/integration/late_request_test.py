"""A request that its sender has given up does not take effect later."""
import signal
import socket
import struct
import threading
import time
from contextlib import suppress
from pathlib import Path

import messages
import raw
from confluent_kafka import Consumer, TopicPartition
from harness import PATIENCE, check_speed, long, run, until
from nodes import BROKER_PORT, Node
from replication_test import LONG, Cluster, write
from share_test import SMALL as SHARES
from share_test import Member, earliest
from txn_test import producer, read, send

PEER_PORT, RELAY_PORT = 9094, 9095
WRITE_TXN_MARKERS, WRITE_SHARE_GROUP_STATE = 27, 85
LOAD_IN_PROGRESS = 14
COMPACT = {"cleanup.policy": "compact"}
SETTINGS = {**SHARES, **LONG, "min.insync.replicas": 1, "transaction.state.log.min.isr": 1,
            "share.coordinator.state.topic.min.isr": 1, "group.share.record.lock.duration.ms": 60000,
            "auto.leader.rebalance.enable": "false", "inter.broker.listener.name": "PEERS",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PEERS:PLAINTEXT"}
# PATIENCE times this is less than the timeout of the requests, so a wait fails unless they are redirected.
REDIRECT_SECONDS = 5


def receive_frame(source):
    """Returns a frame with its size, or nothing at the end of the connection."""
    try:
        size = source.recv(4, socket.MSG_WAITALL)
        return size and size + source.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL)
    except OSError:
        return b""


class Connection:
    """One relayed connection. While it holds a request, the receiver does not learn that the sender has closed."""

    def __init__(self, relay, sender):
        self.relay, self.sender, self.request = relay, sender, None
        self.receiver = socket.create_connection((relay.host, PEER_PORT))
        self.is_abandoned, self.is_settled = threading.Event(), threading.Event()
        threading.Thread(target=self.forward_requests, daemon=True).start()
        threading.Thread(target=self.forward_responses, daemon=True).start()

    def forward_requests(self):
        with suppress(OSError):
            while frame := receive_frame(self.sender):
                if not self.request and not self.relay.claim(self, frame):
                    self.receiver.sendall(frame)
            self.is_abandoned.set()
            if not self.request:
                self.receiver.shutdown(socket.SHUT_RDWR)

    def forward_responses(self):
        with suppress(OSError):
            while (frame := receive_frame(self.receiver)) and not self.request:
                self.sender.sendall(frame)
        self.is_settled.set()
        with suppress(OSError):
            self.disconnect_sender()

    def disconnect_sender(self):
        self.sender.shutdown(socket.SHUT_RDWR)

    def deliver_late(self):
        with suppress(OSError):
            self.receiver.sendall(self.request)
        until(self.is_settled.is_set, 10, "the receiver answers the late request, or closes its connection", 0.02)


class Relay:
    """Stands before a broker's inter-broker listener, and can hold one request back."""

    def __init__(self, host):
        self.host, self.api, self.holder = host, None, None
        self.listener = socket.create_server((host, RELAY_PORT))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            sender = self.listener.accept()[0]
            try:
                Connection(self, sender)
            except OSError:
                sender.close()

    def claim(self, connection, frame):
        if struct.unpack_from(">h", frame, 4)[0] != self.api:
            return False
        connection.request, self.api, self.holder = frame, None, connection
        return True

    def hold_next(self, api, cause):
        """Calls `cause`, and returns the connection that holds the next request of the API."""
        self.api = api
        cause()
        return until(lambda: self.holder, 30, f"a request of API {api}", 0.02)


class RelayedNode(Node):
    def properties(self):
        found = super().properties()
        host = self.cluster.net.address[self.host]
        if self.role == "broker":
            port = RELAY_PORT if self.id == 2 else PEER_PORT
            found["advertised.listeners"] = f"{found['listeners']},PEERS://{host}:{port}"
            found["listeners"] += f",PEERS://{host}:{PEER_PORT}"
        return found


class RelayedCluster(Cluster):
    """Broker 1 reaches broker 2 through `relay`."""
    node_class = RelayedNode

    def __init__(self):
        super().__init__(SETTINGS, brokers=("klamm",) * 2)
        self.relay = Relay(self.net.address[self.broker(2).host])

    def place(self, topics):
        for name, broker in topics.items():
            self.topic(name, config=COMPACT if name.startswith("__") else {}, replicas=[[broker]])

    def move(self, topic, broker):
        assert raw.reassign(self.net.address[self.broker(1).host], BROKER_PORT, topic, 0, [broker]) == 0
        until(lambda: self.leader(topic).id == broker, 30, f"broker {broker} leads {topic}")


class Job:
    """A producer of transaction version 1, whose coordinator is broker 1. Broker 2 leads its partitions."""

    def __init__(self, cluster):
        cluster.place({"__transaction_state": 1, "__consumer_offsets": 2, "t": 2})
        self.cluster, self.producer = cluster, producer(cluster, "job", **{"transaction.timeout.ms": 300000})
        self.group = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "g", "log_level": 0})

    def begin(self, value, offset):
        self.producer.begin_transaction()
        send(self.producer, "t", [value])
        self.producer.send_offsets_to_transaction([TopicPartition("t", 0, offset)],
                                                  self.group.consumer_group_metadata(), 100)

    def abort_and_hold_marker(self):
        self.begin(b"aborted", 1)
        return self.cluster.relay.hold_next(WRITE_TXN_MARKERS, lambda: self.producer.abort_transaction(100))

    def commit_and_check(self):
        send(self.producer, "t", [b"second"])
        self.producer.commit_transaction(100)
        values = until(lambda: read(self.cluster, "t"), 30, "the committed records")
        assert values == [b"first", b"second"], values
        assert self.group.committed([TopicPartition("t", 0)], 30 * PATIENCE)[0].offset == 2
        self.group.close()


def a_late_abort_marker_does_not_tear_the_next_transaction():
    with RelayedCluster() as c:
        job = Job(c)
        held = job.abort_and_hold_marker()
        held.disconnect_sender()
        job.begin(b"first", 2)
        held.deliver_late()
        job.commit_and_check()


def connect_to_coordinator(cluster):
    def connect():
        with suppress(ConnectionRefusedError):
            return messages.Connection(cluster.net.address[cluster.broker(1).host], BROKER_PORT)
    connection = until(connect, 30, "broker 1 listens", 0.02)
    connection.call("ApiVersions", {}, 0)
    return connection


def make_end_request(cluster, commits):
    def describe():
        [state] = connection.call("DescribeTransactions", {"transactional_ids": ["job"]})["transaction_states"]
        return not state["error_code"] and state
    with connect_to_coordinator(cluster) as connection:
        state = until(describe, 30, "the coordinator has loaded")
    return {"committed": commits, **{key: state[key] for key in ("transactional_id", "producer_id", "producer_epoch")}}


def an_abort_on_a_replaced_connection_does_not_end_the_next_transaction():
    """The kernel retransmits the request before the close, so the connection still appears to be open."""
    with RelayedCluster() as c, connect_to_coordinator(c) as replaced:
        job = Job(c)
        job.begin(b"first", 2)
        assert replaced.call("EndTxn", make_end_request(c, False), 1)["error_code"] == LOAD_IN_PROGRESS
        job.commit_and_check()


def an_abort_from_before_the_coordinators_return_does_not_end_the_next_transaction():
    """The producer's own connection is as old, so its commit succeeds only because it repeats the request."""
    with RelayedCluster() as c:
        job = Job(c)
        job.begin(b"first", 2)
        with connect_to_coordinator(c) as abandoned:
            for broker in (2, 1):
                c.move("__transaction_state", broker)
            assert abandoned.call("EndTxn", make_end_request(c, False), 1)["error_code"] == LOAD_IN_PROGRESS
        job.commit_and_check()


def a_client_with_several_connections_repeats_only_one_commit():
    with RelayedCluster() as c, connect_to_coordinator(c) as older:
        job = Job(c)
        request = make_end_request(c, True)
        addition = {"group_id": "g", **{key: value for key, value in request.items() if key != "committed"}}
        with connect_to_coordinator(c) as newer:
            for connection, errors in ((newer, [0]), (older, [LOAD_IN_PROGRESS, 0]), (older, [0]), (newer, [0])):
                until(lambda: not newer.call("AddOffsetsToTxn", addition, 1)["error_code"], 30, "a transaction begins")
                assert [connection.call("EndTxn", request, 1)["error_code"] for _ in errors] == errors
        job.group.close()


def a_producers_abandoned_requests_do_not_end_its_next_transaction():
    with RelayedCluster() as c:
        job, coordinator = Job(c), c.broker(1)
        job.begin(b"first", 2)
        late = {"EndTxn": make_end_request(c, False),
                "InitProducerId": {"transactional_id": "job", "transaction_timeout_ms": 60000}}
        for api, request in late.items():
            with connect_to_coordinator(c) as connection:
                coordinator.signal(signal.SIGSTOP)  # so that the request and the close arrive together
                until(lambda: Path(f"/proc/{coordinator.process.pid}/stat").read_text().split()[2] == "T", 10,
                      "the broker is stopped", 0.02)
                connection.socket.sendall(messages.Codec(api, 1).encode_request(request))
                connection.socket.shutdown(socket.SHUT_WR)
                coordinator.signal(signal.SIGCONT)
                with suppress(ConnectionError):
                    connection.file.read()
        job.commit_and_check()


def a_marker_follows_a_new_leader_before_its_timeout():
    with RelayedCluster() as c:
        job = Job(c)
        held = job.abort_and_hold_marker()
        c.move("t", 1)
        began = time.monotonic()
        until(held.is_abandoned.is_set, REDIRECT_SECONDS, "the coordinator abandons the former leader's connection",
              0.02)
        check_speed(time.monotonic() - began < 1, "the marker was redirected after more than a second")
        job.begin(b"first", 2)
        held.deliver_late()
        job.commit_and_check()


@long
def the_coordinator_waits_30_seconds_for_a_marker():
    with RelayedCluster() as c:
        job = Job(c)
        began = time.monotonic()
        held = job.abort_and_hold_marker()
        until(held.is_abandoned.is_set, 40, "the request times out", 0.02)
        assert time.monotonic() - began >= 29.9
        job.begin(b"first", 2)
        held.deliver_late()
        job.commit_and_check()


def hold_share_write(cluster):
    """Broker 1 leads the share partition, and broker 2 stores its state. Returns a member and the connection."""
    cluster.place({"__share_group_state": 2, "__consumer_offsets": 1, "t": 1})
    earliest(cluster, "g")
    member = Member(cluster, "g", "t")
    assert not write(cluster, "t", 1)
    return member, cluster.relay.hold_next(WRITE_SHARE_GROUP_STATE, member.start)


def wait_for_acceptance(member, offset):
    def is_accepted():
        assert member.error is None, member.error
        return (0, offset) in member.accepted
    until(is_accepted, 30, f"offset {offset} is accepted")


def stop_member(member):
    member.over = True
    member.join(20 * PATIENCE)


def a_late_share_state_write_does_not_undo_acknowledgements():
    with RelayedCluster() as c:
        member, held = hold_share_write(c)
        held.disconnect_sender()
        for offset in (1, 2, 3):
            assert not write(c, "t", 1)
            wait_for_acceptance(member, offset)
        stop_member(member)
        held.deliver_late()
        c.move("t", 2)  # the new leader reads the stored state
        successor = Member(c, "g", "t")
        successor.start()
        assert not write(c, "t", 1)
        wait_for_acceptance(successor, 4)
        stop_member(successor)
        assert successor.seen == [(0, 4)], successor.seen


def a_share_state_write_follows_a_new_coordinator_before_its_timeout():
    with RelayedCluster() as c:
        member, held = hold_share_write(c)
        c.move("__share_group_state", 1)
        until(held.is_abandoned.is_set, REDIRECT_SECONDS, "the leader abandons the former coordinator's connection")
        assert not write(c, "t", 1)
        wait_for_acceptance(member, 1)
        stop_member(member)


if __name__ == "__main__":
    run([a_late_abort_marker_does_not_tear_the_next_transaction, a_marker_follows_a_new_leader_before_its_timeout,
         a_producers_abandoned_requests_do_not_end_its_next_transaction,
         an_abort_on_a_replaced_connection_does_not_end_the_next_transaction,
         an_abort_from_before_the_coordinators_return_does_not_end_the_next_transaction,
         a_client_with_several_connections_repeats_only_one_commit,
         the_coordinator_waits_30_seconds_for_a_marker, a_late_share_state_write_does_not_undo_acknowledgements,
         a_share_state_write_follows_a_new_coordinator_before_its_timeout], together=2)
