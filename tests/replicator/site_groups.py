"""Reads and changes the offsets of consumer groups at a site (sites.py), and runs their members."""
import time

from confluent_kafka import Consumer, TopicPartition
from harness import until
from site_records import Writer, make_records

GROUP_PROBLEM = "GroupSyncError.Offsets"
ENHANCED = {"consumerGroupReplication": {"consumerGroupOffsetSyncMode": "ENHANCED"}}
COORDINATOR_NOT_READY = (14, 15, 16)
GROUP_ID_NOT_FOUND = 69
WAY_BACK = {"wayBack": True,
            "topicReplication": {"copyTopicConfigurations": False, "copyAccessControlListsForTopics": False}}


def call_coordinator(site, group, api, message, version, list_errors):
    """Waits until the group has a coordinator, and requires the request to succeed there."""
    def attempt():
        found = site.call("FindCoordinator", {"key": group}, version=3)
        broker = next((b for b in site.running_brokers() if b.id == found["node_id"]), None)
        if found["error_code"] or not broker:
            return None
        response = site.call(api, {"group_id": group, **message}, broker, version)
        errors = set(list_errors(response)) - {0}
        assert errors <= set(COORDINATOR_NOT_READY), f"{api} of {group} at {site.name}: {errors}"
        return not errors and response
    return until(attempt, 60, f"the coordinator of {group} at {site.name}")


def commit(site, group, topic, offset, partition=0, metadata="", epoch=-1):
    """Commits as a non-member."""
    entry = {"partition_index": partition, "committed_offset": offset, "committed_metadata": metadata,
             "committed_leader_epoch": epoch}
    call_coordinator(site, group, "OffsetCommit", {"topics": [{"name": topic, "partitions": [entry]}]}, 8,
                     lambda response: [response["topics"][0]["partitions"][0]["error_code"]])


def read_commit(site, group, topic, partition=0):
    request = {"topics": [{"name": topic, "partition_indexes": [partition]}]}
    response = call_coordinator(site, group, "OffsetFetch", request, 7, lambda response: [response["error_code"]])
    return response["topics"][0]["partitions"][0]


def read_offset(site, group, topic, partition=0):
    """Returns -1 if there is none."""
    return read_commit(site, group, topic, partition)["committed_offset"]


def delete_group(site, group):
    """The site must have one broker. A missing group is no error."""
    read_offset(site, group, "any")
    result = site.call("DeleteGroups", {"groups_names": [group]}, version=2)["results"][0]
    assert result["error_code"] in (0, GROUP_ID_NOT_FOUND), result


def wait_for_offset(replicator, group, topic, expected, partition=0):
    seen = []

    def has_arrived(_):
        seen[:] = [read_offset(replicator.target, group, replicator.name_at_target(topic), partition)]
        return seen == [expected]
    try:
        replicator.wait_for(has_arrived, f"offset {expected} of {group}")
    except AssertionError as error:
        raise AssertionError(f"{error}; found {seen}") from None


def wait_for_round(*replicators):
    """Waits until each has completed a round that began after this call."""
    for _ in range(2):
        now = time.time() * 1000
        for replicator in replicators:
            replicator.wait_for(lambda status, now=now: (status["groups"]["syncedAtMs"] or 0) > now, "a round")


def translate(originals, copies, offset):
    """The reference translation, given the committed records of one partition on both sides."""
    by_key = {(record.key, record.value): record.offset for record in copies}
    following = [record for record in originals if record.offset >= offset]
    if following:
        return by_key[following[0].key, following[0].value]
    return by_key[originals[-1].key, originals[-1].value] + 1


def write_transactions(site, topic, first=0):
    """Writes two interleaved producers' transactions, of which some are aborted."""
    with Writer(site, True, config={"linger.ms": 1}) as one, Writer(site, True, config={"linger.ms": 1}) as other:
        for turn in range(3):
            one.write(topic, make_records(2, first + 10 * turn))
            other.write(topic, make_records(2, first + 10 * turn + 2))
            (one.abort if turn == 1 else one.commit)()
            (other.commit if turn == 1 else other.abort)()
    until(lambda: site.query_offset(topic, committed=True) == site.query_offset(topic) and
          site.query_offset(topic) >= 18, 30, "the last marker is written")


class Member:
    """A consumer that has joined a group, and commits only what `consume` has returned."""

    def __init__(self, site, group, topic, protocol="classic"):
        self.consumer = Consumer(site.client_config(**{
            "group.id": group, "group.protocol": protocol, "enable.auto.commit": False, "fetch.wait.max.ms": 10,
            "auto.offset.reset": "earliest"}))
        self.topic, self.received = topic, []
        self.consumer.subscribe([topic])

    def __enter__(self):
        until(lambda: self.poll() or self.consumer.assignment(), 60, "the member has its partitions", 0)
        return self

    def __exit__(self, *_):
        self.consumer.close()

    def poll(self):
        message = self.consumer.poll(0.02)
        if message is not None:
            assert not message.error(), message.error()
            self.received.append(message)

    def consume(self, count):
        """Returns the numbers of the next records of make_records."""
        until(lambda: self.poll() or len(self.received) >= count, 30, f"{count} records", 0)
        taken, self.received = self.received[:count], self.received[count:]
        last = taken[-1]
        self.consumer.commit(offsets=[TopicPartition(self.topic, last.partition(), last.offset() + 1)],
                             asynchronous=False)
        return [int(message.key().removeprefix(b"key-")) for message in taken]


def consume(site, group, topic, count, protocol="classic"):
    with Member(site, group, topic, protocol) as member:
        return member.consume(count)
