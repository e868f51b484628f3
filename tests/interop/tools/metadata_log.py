"""Observes how far the nodes of a cluster have applied the metadata log. Works for klamm and for Apache Kafka."""
import struct
from typing import NamedTuple

import raw
from harness import until
from nodes import BROKER_PORT, CONTROLLER_PORT

API_VERSIONS, DESCRIBE_QUORUM = 18, 55
FINALIZED_FEATURES_EPOCH_TAG = 1
DEADLINE_SECONDS = 40


class Quorum(NamedTuple):
    leader: int
    high_watermark: int
    voters: dict[int, int]  # log end offset by node id
    observers: dict[int, int]


def _ask(node, api, version, body):
    port = CONTROLLER_PORT if node.role == "controller" else BROKER_PORT
    try:
        return raw.ask(node.cluster.net.address[node.host], port, api, version, body, raw.FLEXIBLE)
    except (OSError, struct.error):  # the node is starting or has just stopped
        return None


def _replicas(answer):
    ends = {}
    for _ in range(answer.varint() - 1):
        node_id, end, _tags = (answer.take(kind) for kind in "iqb")
        ends[node_id] = end
    return ends


def _quorum_led_by(controller):
    answer = _ask(controller, DESCRIBE_QUORUM, 0, b"\2\x13__cluster_metadata\2" + bytes(4) + b"\0\0\0")
    if not answer:
        return None
    answer.take("b")  # header tags
    if answer.take("h") or answer.varint() != 2:
        return None
    answer.short_text()
    answer.varint()
    _partition, error, leader, _epoch, high_watermark = (answer.take(kind) for kind in "ihiiq")
    if error or leader != controller.id or high_watermark <= 0:
        return None
    return Quorum(leader, high_watermark, _replicas(answer), _replicas(answer))


def describe_quorum(cluster):
    """The quorum as the active controller describes it, or None if there is no active controller."""
    return next(filter(None, (_quorum_led_by(c) for c in cluster.controllers if c.running())), None)


def wait_for_quorum(cluster):
    return until(lambda: describe_quorum(cluster), DEADLINE_SECONDS, "a controller is active")


def applied_offset(node):
    """The last applied offset, which ApiVersions reports as the finalized features epoch; -1 if unknown.

    Apache Kafka's controllers report the offset of the last feature change instead."""
    answer = _ask(node, API_VERSIONS, 3, b"\x05test\x021\0")
    if not answer or answer.take("h"):
        return -1
    for _ in range(answer.varint() - 1):
        answer.bytes(3 * 2 + 1)
    answer.take("i")  # throttle time
    for _ in range(answer.varint()):
        tag, value = answer.varint(), answer.bytes(answer.varint())
        if tag == FINALIZED_FEATURES_EPOCH_TAG:
            return struct.unpack(">q", value)[0]
    return -1


def _has_applied(node, offset):
    # An Apache Kafka broker reports an offset before it has acted on it (configs, partitions, coordinators), and a
    # controller does not report it at all. Both have finished with an offset when they are at the next one, which
    # the active controller writes within metadata.max.idle.interval.ms.
    if node.engine == "klamm":
        return applied_offset(node) >= offset
    if node.role == "broker":
        return applied_offset(node) > offset
    quorum = describe_quorum(node.cluster)
    return quorum and {**quorum.observers, **quorum.voters}.get(node.id, -1) > offset + 1


def wait_until_applied(cluster, known=0):
    """Waits until every running node has applied the metadata log up to the active controller's high watermark.

    Returns a value for `known`, with which the next call returns at once if nothing was committed in between."""
    high_watermark = wait_for_quorum(cluster).high_watermark
    if high_watermark <= known:
        return known
    for node in cluster.nodes():
        until(lambda node=node: not node.running() or _has_applied(node, high_watermark - 1), DEADLINE_SECONDS,
              f"{node.host} ({node.engine}) has applied the metadata log up to offset {high_watermark - 1}", 0.005)
    return high_watermark + any(node.engine == "apache" for node in cluster.nodes())
