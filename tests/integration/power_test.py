"""A machine loses its power while the processes of the others die: what groups, transactions and share groups had
been told is still so. Their state lies in topics that each broker holds a replica of."""
import os
import random
import time
from collections.abc import Callable
from pathlib import Path

import compaction_test
import records
import replication_test
import share_test
from confluent_kafka import Consumer, KafkaException, TopicPartition
from harness import SEED, long, run, until
from power_cuts import PoweredNode
from replication_test import WHOLE_SECONDS, Cluster, bounce, write
from txn_test import SMALL, producer, read, send

STATE = ("__consumer_offsets", "__transaction_state", "__share_group_state")
RECORDS = 30
CUTS = int(os.environ.get("KLAMM_KILLS", "6"))


def flushed(data: Path) -> dict[str, int]:
    """{partition's directory: up to where it is on the device}, as the broker says."""
    point = data / "recovery-point-offset-checkpoint"
    lines = point.read_text().splitlines()[2:] if point.exists() else []
    return {f"{topic}-{partition}": int(offset) for topic, partition, offset in map(str.split, lines)}


def cut_power(node) -> int:
    """No segment that was not flushed has its bytes any more. How many had any."""
    node.kill()
    data, lost = node.dir / "data", 0
    points = flushed(data)
    for log in data.glob("*/*.log"):
        if int(log.stem) >= points.get(log.parent.name, 0) and not log.parent.name.startswith("__cluster_metadata"):
            lost += log.stat().st_size > 0
            log.write_bytes(b"")
    (data / ".boot_id").write_text("00000000-another-day's-boot-id-000000\n")
    return lost


def committed(group: Consumer, partitions: int) -> list[int]:
    def told():
        try:
            return [p.offset for p in group.committed([TopicPartition("t", p) for p in range(partitions)], 20)]
        except KafkaException as e:  # the coordinator has just moved
            assert e.args[0].name() in ("NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS", "_TRANSPORT"), e
            return None
    return until(told, WHOLE_SECONDS, "committed offsets", 0.2)


def accept_all(cluster: Cluster, group: str) -> share_test.Member:
    member = share_test.Member(cluster, group, "s")
    until(lambda: member.once() or len(member.accepted) >= RECORDS, WHOLE_SECONDS, "all are accepted", 0)
    member.consumer.close()
    return member


def outlives(come_back: Callable[[list], None]) -> str:
    with Cluster({**share_test.SMALL, **SMALL}) as c:
        c.topic("t", 3)
        c.topic("s")
        share_test.earliest(c, "shares")
        assert not write(c, "s", RECORDS)
        group = Consumer({"bootstrap.servers": c.bootstrap(), "group.id": "g", "enable.auto.commit": False, "log_level": 0})
        until(lambda: group.commit(offsets=[TopicPartition("t", 0, 10)], asynchronous=False), WHOLE_SECONDS, "a commit")
        whole, left = producer(c, "whole"), producer(c, "left open")
        whole.begin_transaction()
        whole.send_offsets_to_transaction([TopicPartition("t", 1, 5)], group.consumer_group_metadata(), 60)
        send(whole, "t", [b"committed"])
        whole.commit_transaction(60)
        left.begin_transaction()
        left.send_offsets_to_transaction([TopicPartition("t", 2, 99)], group.consumer_group_metadata(), 60)
        send(left, "t", [b"left open"])
        accept_all(c, "shares")
        for topic in STATE:
            c.wait_whole(topic)
        lost = cut_power(c.broker(3))
        come_back([c.broker(n) for n in (1, 2, 3)])
        for topic in ("t", "s", *STATE):
            c.wait_whole(topic)
        producer(c, "left open")  # aborts what the one before it had begun
        assert committed(group, 3) == [10, 5, -1001]
        assert read(c, "t") == [b"committed"]
        again = share_test.Member(c, "shares", "s")
        assert not write(c, "s", 1)
        until(lambda: again.once() or again.accepted, WHOLE_SECONDS, "the new record comes", 0)
        assert again.accepted == [(0, RECORDS)], again.accepted
        again.consumer.close()
        group.close()
        return f"{lost} segments lost"


def a_compacted_log_that_lost_a_segment_is_not_taken_for_compacted():
    """What is missing in the middle is fetched again, before the replica counts as one that has everything."""
    with Cluster() as c:
        c.topic("c", config={"cleanup.policy": "compact", "segment.ms": "100"}, replicas=[[1, 2, 3]])
        c.wait_whole("c")
        for key, value in ((b"a", b"old"), (b"b", b"1"), (b"a", b"new"), (b"c", b"1"), (b"d", b"1")):
            compaction_test.write(c, [(key, value)])
            time.sleep(0.15)
        node = c.broker(3)
        node.kill()
        assert flushed(node.dir / "data").get("c-0", 0) <= 2, "it was flushed"
        # Where a machine was slow two records share a segment.
        sealed = sorted((node.dir / "data/c-0").glob("*.log"))[:-1]
        os.truncate([path for path in sealed if int(path.stem) <= 2][-1], 0)
        until(lambda: 3 not in c.in_sync("c"), WHOLE_SECONDS, "its end is noticed", 0.1)
        node.start()
        c.wait_whole("c")
        for other in (c.broker(1), c.broker(2)):
            other.kill()
        until(lambda: c.leader("c") is node, WHOLE_SECONDS, "it leads", 0.1)
        found = replication_test.read(c, "c", least=5)
        found.pop(0, None)  # the leader may have cleaned since: its key has a newer value
        assert found == {1: b"1", 2: b"new", 3: b"1", 4: b"1"}, found


def the_others_first(nodes: list) -> None:
    bounce(nodes[:2])
    time.sleep(1)
    nodes[2].start()


def it_first(nodes: list) -> None:
    for node in nodes[:2]:
        node.kill()
    nodes[2].start()
    time.sleep(2)
    for node in nodes[:2]:
        node.start()


def what_coordinators_had_promised_outlives_a_power_cut():
    return outlives(the_others_first)


def also_when_its_machine_is_back_before_the_others():
    return outlives(it_first)


class PoweredCluster(Cluster):
    node_class = PoweredNode
    lies = ""


class Written:
    """What was acknowledged, and must be read."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.group = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "g", "enable.auto.commit": False,
                               "log_level": 0})
        self.values: list[bytes] = []
        self.offsets = [-1001] * 3
        self.records = self.deleted = 0

    def write(self, rng: random.Random) -> None:
        """One transaction is aborted, one committed with a group's offset; then records are deleted."""
        a, b = producer(self.cluster, "a"), producer(self.cluster, "b")
        a.begin_transaction()
        b.begin_transaction()
        self.values.append(b"%d" % len(self.values) + b"v" * rng.randrange(400000))
        send(a, "t", [b"aborted"])
        send(b, "t", self.values[-1:])
        partition, offset = rng.randrange(3), rng.randrange(1000)
        self.offsets[partition] = offset
        b.send_offsets_to_transaction([TopicPartition("t", partition, offset)], self.group.consumer_group_metadata(), 60)
        a.abort_transaction(60)
        b.commit_transaction(60)
        assert not write(self.cluster, "d", 20)
        self.records += 20
        self.deleted = rng.randrange(self.deleted, self.records)
        records.delete_before(self.cluster.admin(), TopicPartition("d", 0, self.deleted))

    def check(self) -> None:
        assert read(self.cluster, "t") == self.values
        assert committed(self.group, 3) == self.offsets
        low = until(lambda: records.watermarks(self.cluster.bootstrap(), "d", 0, 3), WHOLE_SECONDS, "offsets", 0.1)[0]
        assert low == self.deleted, f"the log begins at {low}, not at {self.deleted}"


@long
def machines_that_lose_their_power_beside_processes_that_die_lose_and_revive_nothing():
    """One machine a round, on a disk that keeps some of what was not flushed; each other process may die, too."""
    rng = random.Random(SEED)
    with PoweredCluster(SMALL) as c:
        for topic, partitions in (("t", 3), ("d", 1)):
            c.topic(topic, partitions, {"segment.bytes": "1048576"})
        written = Written(c)
        for _ in range(CUTS):
            written.write(rng)
            time.sleep(rng.choice((0, 0.3, 1, 2)))
            victim = rng.choice(c.brokers)
            dead = [b for b in c.brokers if b is victim or rng.random() < 0.4]
            for node in dead:
                node.kill()
            for node in dead:
                node.disk.cut(rng) if node is victim else node.disk.settle()
            for node in rng.sample(dead, len(dead)):
                node.start()
            for topic in ("t", "d", *STATE[:2]):
                c.wait_whole(topic)
            written.check()
        written.group.close()
        return f"{CUTS} cuts, KLAMM_SEED={SEED}"


if __name__ == "__main__":
    run([what_coordinators_had_promised_outlives_a_power_cut, also_when_its_machine_is_back_before_the_others,
         a_compacted_log_that_lost_a_segment_is_not_taken_for_compacted,
         machines_that_lose_their_power_beside_processes_that_die_lose_and_revive_nothing], together=3)
