"""Damage must not spread when a log is uploaded, compacted or deleted locally. Each case has its own topic."""
import itertools
import os
import shutil
import time

import raw
from confluent_kafka import Producer
from damage_matrix_test import (
    SEGMENT_MS,
    VICTIM,
    check_records,
    create_topics,
    make_victim_lead,
    read_status,
    verify,
    write_round,
)
from express import ExpressCluster
from harness import long, run, until
from nodes import BROKER_PORT
from replication_test import WHOLE_SECONDS
from tiered import EARLIEST, EARLIEST_LOCAL, TieredCluster

SEGMENTS, CORRUPT_MESSAGE = 4, 2
NUMBERS = itertools.count()
# The background scrub would find the damage first, which on a full disk takes days.
SETTINGS = {"klamm.scrub.bytes.per.second": 0, "log.cleaner.backoff.ms": 100,
            "log.message.timestamp.after.max.ms": 10**12}


def find_time(number):
    """For compacted topics, whose records must not be in the future."""
    return 10**12 + 2 * number * SEGMENT_MS


def find_segment(directory, position):
    return sorted(directory.glob("*.log"))[position]


def remove_segment(directory, position):
    for path in directory.glob(f"{find_segment(directory, position).stem}.*"):
        path.unlink()


def flip_byte(path, position):
    data = bytearray(path.read_bytes())
    data[position] ^= 0x20
    path.write_bytes(data)


SEGMENT_DAMAGES = {
    "emptied": lambda d: os.truncate(find_segment(d, 1), 0),
    "removed": lambda d: remove_segment(d, 1),
    "first-removed": lambda d: remove_segment(d, 0),
    "flipped": lambda d: flip_byte(find_segment(d, 1), 100),
    "aborts-removed": lambda d: find_segment(d, 1).with_suffix(".txnindex").unlink(),
}
OBJECT_DAMAGES = {
    "removed": lambda path: path.unlink(),
    "emptied": lambda path: os.truncate(path, 0),
    "truncated": lambda path: os.truncate(path, path.stat().st_size - 1),
    "flipped": lambda path: flip_byte(path, path.stat().st_size // 2),
}


def count_segments(cluster, topics):
    return min(len(list((node.dir / f"data/{topic}-0").glob("*.log")))
               for node in cluster.brokers for topic in topics if (node.dir / f"data/{topic}-0").exists())


def write_until(cluster, topics, segments, write):
    """A log rolls some time after it is due. Each call of `write` gets a higher number."""
    def has_rolled():
        write(next(NUMBERS))
        return count_segments(cluster, topics) >= segments
    until(has_rolled, WHOLE_SECONDS, f"every replica has {segments} segments")


def fill(cluster, topics, config=None):
    committed = {}
    create_topics(cluster, topics, config)
    write_until(cluster, topics, SEGMENTS, lambda number: write_round(cluster, topics, number, committed))
    check_records(cluster, committed)
    return committed


def restart_victim(cluster, damages):
    """`damages` maps topics to functions of the replica's directory."""
    victim = cluster.broker(VICTIM)
    assert victim.terminate()
    for topic, damage in damages.items():
        damage(victim.dir / f"data/{topic}-0")
    victim.start()
    until(lambda: read_status(victim), WHOLE_SECONDS, "the victim has opened its logs", 0.05)


def damage_leader(cluster, damages):
    restart_victim(cluster, damages)
    cluster.wait_whole(*damages)
    make_victim_lead(cluster, list(damages))


def find_objects(cluster, topic):
    metadata = (cluster.broker(VICTIM).dir / f"data/{topic}-0/partition.metadata").read_text()
    return [path for path in cluster.objects() if path.parent.parent.name.startswith(metadata.split()[-1])]


def delete_local_records(cluster, topics):
    """A follower may have rolled later than the leader, so its last closed segment is not uploaded in full."""
    def list_bases(node, topic):
        return sorted(int(path.stem) for path in (node.dir / f"data/{topic}-0").glob("*.log"))

    def is_deleted(topic):
        uploaded = list_bases(cluster.leader(topic), topic)[-1]
        running = [node for node in cluster.brokers if node.running()]
        return all(base > uploaded for node in running for base in list_bases(node, topic)[1:])

    for topic in topics:
        cluster.alter(topic, {"remote.storage.enable": "true", "local.retention.bytes": "1"})
    for topic in topics:
        until(lambda t=topic: is_deleted(t), WHOLE_SECONDS, f"the uploaded segments of {topic} are deleted", 0.05)


def read_events(node):
    return (read_status(node) or {"events": []})["events"]


def list_events(cluster, topic):
    return [e for node in cluster.brokers for e in read_events(node) if e["topic"] == topic]


def is_repaired(cluster, topic):
    return any(e["kind"] == "replica_repaired" for e in list_events(cluster, topic))


def a_damaged_leader_uploads_only_repaired_segments():
    with TieredCluster(SETTINGS) as cluster:
        committed = fill(cluster, list(SEGMENT_DAMAGES))
        damage_leader(cluster, SEGMENT_DAMAGES)
        delete_local_records(cluster, SEGMENT_DAMAGES)
        check_records(cluster, committed)
        for topic in SEGMENT_DAMAGES:
            until(lambda t=topic: list_events(cluster, t), WHOLE_SECONDS, f"the repair of {topic} is reported", 0.1)
            assert [e["kind"] for e in list_events(cluster, topic)] == ["replica_repaired"], list_events(cluster, topic)


def a_segment_that_recovery_finds_short_is_repaired():
    """Recovery scans a segment without an index, and must not take its end for granted."""
    def empty_segment(directory):
        find_segment(directory, 1).with_suffix(".index").unlink()
        os.truncate(find_segment(directory, 1), 0)

    with TieredCluster(SETTINGS) as cluster:
        committed = fill(cluster, ["short"])
        damage_leader(cluster, {"short": empty_segment})
        check_records(cluster, committed)


def write_spanning_abort(cluster, topics):
    """The first segment has aborted records, and the second has their marker. Returns the committed values."""
    def write(number):
        for topic in topics:
            producer.produce(topic, b"aborted", timestamp=int(time.time() * 1000) + number * 2 * SEGMENT_MS)
        assert producer.flush(WHOLE_SECONDS) == 0

    create_topics(cluster, topics)
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "long", "log_level": 0})
    producer.init_transactions(WHOLE_SECONDS)
    producer.begin_transaction()
    write(0)
    write_until(cluster, topics, 2, lambda _: write(1))
    producer.abort_transaction(WHOLE_SECONDS)
    committed = {}
    write_until(cluster, topics, 3, lambda number: write_round(cluster, topics, number + 3, committed))
    check_records(cluster, committed)
    return committed


def a_lost_transaction_index_is_noticed_from_an_earlier_segment():
    with TieredCluster(SETTINGS) as cluster:
        committed = write_spanning_abort(cluster, ["local", "tiered"])
        damage_leader(cluster, dict.fromkeys(committed, SEGMENT_DAMAGES["aborts-removed"]))
        delete_local_records(cluster, ["tiered"])
        check_records(cluster, committed)


def an_abort_is_recovered_without_producer_snapshots():
    """Only the first segment has aborted records. The marker is at least two segments later."""
    def write(number):
        for topic, values in committed.items():
            values.append(b"%d" % number)
            plain.produce(topic, values[-1], timestamp=int(time.time() * 1000) + number * 2 * SEGMENT_MS)
        assert plain.flush(WHOLE_SECONDS) == 0

    def remove_with_marker(directory, suffix, kept):
        """Unless the last snapshot is kept, the broker reads its producers from the damaged log."""
        [index] = directory.glob("*.txnindex")
        for snapshot in sorted(directory.glob("*.snapshot"), reverse=True)[kept:]:
            snapshot.unlink()
        index.with_suffix(suffix).unlink()

    with TieredCluster(SETTINGS) as cluster:
        committed = {"index": [], "segment": [], "producers": []}
        create_topics(cluster, committed)
        plain = Producer({"bootstrap.servers": cluster.bootstrap(), "log_level": 0})
        producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "long", "log_level": 0})
        producer.init_transactions(WHOLE_SECONDS)
        producer.begin_transaction()
        for topic in committed:
            producer.produce(topic, b"aborted")
        assert producer.flush(WHOLE_SECONDS) == 0
        write_until(cluster, committed, 3, write)
        producer.abort_transaction(WHOLE_SECONDS)
        check_records(cluster, committed)
        write_until(cluster, committed, count_segments(cluster, committed) + 3, write)
        damage_leader(cluster, {"index": lambda d: remove_with_marker(d, ".txnindex", 1),
                                "segment": lambda d: remove_with_marker(d, ".log", 1),
                                "producers": lambda d: remove_with_marker(d, ".log", 0)})
        check_records(cluster, committed)


def a_damaged_replica_is_repaired_before_it_is_compacted():
    def write(number):
        for topic, values in committed.items():
            values.append(b"%d" % number * 100)
            producer.produce(topic, values[-1], b"%d" % number, timestamp=find_time(number))
        assert producer.flush(WHOLE_SECONDS) == 0

    with TieredCluster(SETTINGS) as cluster:
        committed = {topic: [] for topic in ("emptied", "removed", "first-removed", "flipped")}
        create_topics(cluster, committed, {"cleanup.policy": "compact", "min.compaction.lag.ms": str(10**15)})
        producer = Producer({"bootstrap.servers": cluster.bootstrap(), "log_level": 0})
        write_until(cluster, committed, SEGMENTS, write)
        check_records(cluster, committed)
        restart_victim(cluster, {topic: SEGMENT_DAMAGES[topic] for topic in committed})
        cluster.wait_whole(*committed)
        for topic in committed:
            cluster.alter(topic, {"min.compaction.lag.ms": "0"})
        until(lambda: all(is_repaired(cluster, t) for t in committed), WHOLE_SECONDS,
              "the cleaner finds the damage", 0.1)
        cluster.wait_whole(*committed)
        make_victim_lead(cluster, list(committed))
        check_records(cluster, committed)


def a_file_left_by_the_cleaner_does_not_hide_a_lost_first_segment():
    """The cleaner renames the segments that it replaces to .deleted, as retention does."""
    def write(number):
        committed["state"].append(b"%d" % number * 100)
        producer.produce("state", committed["state"][-1], b"%d" % number, timestamp=find_time(number))
        assert producer.flush(WHOLE_SECONDS) == 0

    with TieredCluster(SETTINGS) as cluster:
        committed = {"state": []}
        create_topics(cluster, committed, {"cleanup.policy": "compact,delete", "retention.ms": "-1",
                                           "min.compaction.lag.ms": str(10**15)})
        producer = Producer({"bootstrap.servers": cluster.bootstrap(), "log_level": 0})
        write_until(cluster, committed, SEGMENTS, write)
        victim = cluster.broker(VICTIM)
        victim.kill()
        first = find_segment(victim.dir / "data/state-0", 0)
        remove_segment(first.parent, 0)
        first.with_suffix(".log.deleted").touch()
        victim.start()
        until(lambda: is_repaired(cluster, "state"), WHOLE_SECONDS, "the repair is reported", 0.1)
        cluster.wait_whole("state")
        make_victim_lead(cluster, ["state"])
        check_records(cluster, committed)


def a_lost_first_segment_that_peers_have_compacted_keeps_the_log_start():
    def write(number):
        producer.produce("state", b"%d" % number, b"key", timestamp=find_time(number))
        assert producer.flush(WHOLE_SECONDS) == 0

    def is_compacted(node):
        write(next(NUMBERS))
        return int.from_bytes(cluster.fetch(node, "state", 0)["records"][:8], "big") >= lost_end

    with TieredCluster(SETTINGS) as cluster:
        create_topics(cluster, ["state"], {"cleanup.policy": "compact", "min.compaction.lag.ms": str(10**15),
                                           "min.cleanable.dirty.ratio": "0"})
        producer = Producer({"bootstrap.servers": cluster.bootstrap(), "log_level": 0})
        write_until(cluster, ["state"], SEGMENTS, write)
        victim = cluster.broker(VICTIM)
        assert victim.terminate()
        remove_segment(victim.dir / "data/state-0", 0)
        lost_end = int(find_segment(victim.dir / "data/state-0", 0).stem)
        cluster.alter("state", {"min.compaction.lag.ms": "0"})
        for node in cluster.brokers[1:]:
            until(lambda n=node: is_compacted(n), WHOLE_SECONDS, "the peers have compacted the lost records", 0.1)
        victim.start()
        cluster.wait_whole("state")
        assert not verify(victim)["events"]
        make_victim_lead(cluster, ["state"])
        assert cluster.offset("state", EARLIEST) == 0
        assert cluster.read_batches(victim, "state", 0, cluster.offset("state", -1))


@long
def a_verification_reaches_a_peer_that_has_restarted_during_the_scrub():
    """The scrub keeps its connections until a pass has ended."""
    def write(number):
        producer.produce("pair", b"value", timestamp=int(time.time() * 1000) + number * 2 * SEGMENT_MS)
        assert producer.flush(WHOLE_SECONDS) == 0

    def count_in_sync():
        return len(raw.partitions(cluster.net.address[victim.host], BROKER_PORT)["pair", 0].isr)

    with TieredCluster(SETTINGS) as cluster:
        victim, peer = cluster.broker(VICTIM), cluster.broker(2)
        cluster.topic("pair", replicas=[[VICTIM, 2]], config={"segment.ms": str(SEGMENT_MS)})
        producer = Producer({"bootstrap.servers": cluster.bootstrap(), "log_level": 0})
        write_until(cluster, ["pair"], 20, write)
        first_bytes = find_segment(victim.dir / "data/pair-0", 0).stat().st_size
        cluster.alter(str(VICTIM), {"klamm.scrub.bytes.per.second": "100000"}, "broker")
        until(lambda: (status := read_status(victim)) and status["scrub"]["bytesDone"] > first_bytes, WHOLE_SECONDS,
              "the first segment is compared", 0.05)
        cluster.alter(str(VICTIM), {"klamm.scrub.bytes.per.second": "1"}, "broker")
        assert peer.terminate()
        until(lambda: count_in_sync() == 1, WHOLE_SECONDS, "the peer has left the ISR", 0.1)
        peer.start()
        until(lambda: count_in_sync() == 2, WHOLE_SECONDS, "the peer is in sync", 0.1)
        assert verify(victim)["scrub"]["bytesUncompared"] == 0


def a_sole_replica_reports_its_lost_segments():
    with TieredCluster(SETTINGS) as cluster:
        topics = ["first-removed", "removed"]
        for topic in topics:
            cluster.topic(topic, replicas=[[VICTIM]], config={"segment.ms": str(SEGMENT_MS)})
        write_until(cluster, topics, SEGMENTS, lambda number: write_round(cluster, topics, number, {}))
        victim = cluster.broker(VICTIM)
        kept = int(find_segment(victim.dir / "data/first-removed-0", 1).stem)
        lost = int(find_segment(victim.dir / "data/removed-0", 1).stem)
        restart_victim(cluster, {topic: SEGMENT_DAMAGES[topic] for topic in topics})
        until(lambda: cluster.fetch(victim, "removed", lost)["error_code"] == CORRUPT_MESSAGE, WHOLE_SECONDS,
              "the read fails", 0.1)
        until(lambda: all(list_events(cluster, t) for t in topics), WHOLE_SECONDS, "events", 0.1)
        assert "the log now starts after them" in list_events(cluster, "first-removed")[0]["message"]
        assert cluster.offset("first-removed", EARLIEST) == kept


def a_bad_object_is_replaced_before_local_records_are_deleted():
    with TieredCluster(SETTINGS) as cluster:
        committed = fill(cluster, list(OBJECT_DAMAGES), {"remote.storage.enable": "true"})
        damaged = []
        for topic, damage in OBJECT_DAMAGES.items():
            until(lambda t=topic: len(find_objects(cluster, t)) >= 2, WHOLE_SECONDS, "the uploads", 0.05)
            damaged.append(find_objects(cluster, topic)[1])
            damage(damaged[-1])
        delete_local_records(cluster, OBJECT_DAMAGES)
        check_records(cluster, committed)
        assert not [path for path in damaged if path.exists()]
        for topic in OBJECT_DAMAGES:
            until(lambda t=topic: is_repaired(cluster, t), WHOLE_SECONDS,
                  f"the replacement in {topic} is reported", 0.1)


def a_bad_object_is_replaced_before_a_reassignment_deletes_the_records():
    topics, committed = list(OBJECT_DAMAGES), {}
    with TieredCluster({**SETTINGS, "follower.fetch.last.tiered.offset.enable": "true"}) as cluster:
        for topic in topics:
            cluster.topic(topic, replicas=[[VICTIM]],
                          config={"segment.ms": str(SEGMENT_MS), "remote.storage.enable": "true"})
        write_until(cluster, topics, SEGMENTS, lambda number: write_round(cluster, topics, number, committed))
        for topic, damage in OBJECT_DAMAGES.items():
            until(lambda t=topic: len(find_objects(cluster, t)) >= 3, WHOLE_SECONDS, "the uploads", 0.05)
            damage(find_objects(cluster, topic)[1])
            assert raw.reassign(cluster.net.address[cluster.broker(VICTIM).host], BROKER_PORT, topic, 0, [3]) == 0
        for topic in topics:
            until(lambda t=topic: cluster.leader(t).id == 3, WHOLE_SECONDS, f"{topic} has moved", 0.1)
            assert cluster.offset(topic, EARLIEST_LOCAL) > 0
        check_records(cluster, committed)


def an_express_leader_uploads_a_missing_object_before_a_follower_skips_it():
    with ExpressCluster({**SETTINGS, "klamm.express.upload.ms": 100}) as cluster:
        cluster.topic("cache", replicas=[[1, 2, 3]])
        committed, follower = {}, cluster.broker(3)

        def has_objects():
            write_round(cluster, ["cache"], next(NUMBERS), committed)
            return len(find_objects(cluster, "cache")) >= 3
        until(has_objects, WHOLE_SECONDS, "the uploads", 0.1)
        assert follower.terminate()
        until(lambda: len(cluster.admin().list_topics("cache").topics["cache"].partitions[0].isrs) == 2,
              WHOLE_SECONDS, "the follower has left the ISR", 0.1)
        find_objects(cluster, "cache")[1].unlink()
        shutil.rmtree(follower.dir / "data/cache-0")
        follower.start()
        until(lambda: is_repaired(cluster, "cache"), WHOLE_SECONDS, "the upload is reported", 0.1)
        cluster.wait_whole("cache")
        check_records(cluster, committed)


@long
def a_follower_replaces_an_object_that_only_it_can():
    """It is down while the others delete their records, and has to restart its log when it returns."""
    with TieredCluster(SETTINGS) as cluster:
        committed = fill(cluster, ["removed", "flipped"], {"remote.storage.enable": "true"})
        follower = cluster.broker(3)
        assert follower.terminate()
        ends = {topic: cluster.offset(topic, -1) for topic in committed}
        delete_local_records(cluster, committed)

        def is_behind():
            write_round(cluster, list(committed), next(NUMBERS), committed)
            return all(cluster.offset(topic, EARLIEST_LOCAL) > end for topic, end in ends.items())
        until(is_behind, WHOLE_SECONDS, "the leader has deleted all that the follower has")
        damaged = {topic: int(find_objects(cluster, topic)[1].name.split("_")[1]) for topic in committed}
        for topic in committed:
            OBJECT_DAMAGES[topic](find_objects(cluster, topic)[1])
        follower.start()
        cluster.wait_whole(*committed)
        delete_local_records(cluster, committed)
        assert (follower.dir / "log.txt").read_text().count("replica_bootstrapped") == len(committed)
        for topic in committed:  # a broker that has found a gap lists the objects again within seconds
            until(lambda t=topic: not cluster.fetch(cluster.leader(t), t, damaged[t])["error_code"], WHOLE_SECONDS,
                  f"the leader of {topic} finds the replacement", 0.1)
        check_records(cluster, committed)


def replicas_keep_records_that_they_cannot_decrypt():
    def count_kept(node):
        return sum("keeps its local records" in e["message"] for e in read_events(node))

    cluster = TieredCluster(SETTINGS)
    for node in cluster.brokers:
        key = cluster.store / f".{node.id}.key"
        key.write_text(("22" if node.id == VICTIM else "11") * 32)
        key.chmod(0o600)
        node.properties = lambda common=node.properties, key=key: {**common(), "klamm.remote.key.file": key}
    with cluster:
        committed = fill(cluster, ["keys"], {"remote.storage.enable": "true"})
        cluster.alter("keys", {"local.retention.bytes": "1"})
        until(lambda: all(map(count_kept, cluster.brokers[1:])), WHOLE_SECONDS, "the followers report the key", 0.1)
        until(lambda: len(list((cluster.broker(VICTIM).dir / "data/keys-0").glob("*.log"))) == 1, WHOLE_SECONDS,
              "the leader deletes its records", 0.1)
        until(lambda: all(read_status(node)["problemCounts"]["differs"] for node in cluster.brokers[1:]), WHOLE_SECONDS,
              "a verification would fail", 0.1)
        objects = cluster.objects()
        assert cluster.broker(VICTIM).terminate()
        check_records(cluster, committed)
        assert set(objects) <= set(cluster.objects())
        assert [count_kept(node) for node in cluster.brokers[1:]] == [1, 1]


def followers_upload_what_the_leader_has_put_into_another_store():
    cluster = TieredCluster(SETTINGS)
    victim, other = cluster.broker(VICTIM), cluster.store / "other"
    other.mkdir()
    victim.properties = lambda common=victim.properties: {**common(), "klamm.remote.endpoint": f"file://{other}"}
    with cluster:
        committed = fill(cluster, ["stores"])
        delete_local_records(cluster, committed)
        assert victim.terminate()
        check_records(cluster, committed)
        assert is_repaired(cluster, "stores")


@long
def a_loss_on_all_replicas_is_reported_and_exposes_no_aborted_record():
    with TieredCluster(SETTINGS) as cluster:
        fill(cluster, ["head"])
        write_spanning_abort(cluster, ["marker"])
        kept = max(int(find_segment(node.dir / "data/head-0", 1).stem) for node in cluster.brokers)
        for node in cluster.brokers:
            assert node.terminate()
        for node in cluster.brokers:
            while int(find_segment(node.dir / "data/head-0", 0).stem) < kept:
                remove_segment(node.dir / "data/head-0", 0)
            remove_segment(node.dir / "data/marker-0", 1)
            node.start()
        cluster.wait_whole("head", "marker")
        until(lambda: cluster.offset("head", EARLIEST) >= kept, WHOLE_SECONDS, "the log starts after the loss", 0.1)

        def is_refused():
            result = cluster.fetch(cluster.leader("marker"), "marker", 0, isolation_level=1)
            assert not result["records"], "records are served although their marker is lost"
            return result["error_code"] == CORRUPT_MESSAGE
        until(is_refused, WHOLE_SECONDS, "the read fails", 0.1)


@long
def a_topic_that_is_no_longer_compacted_is_not_damaged():
    def write(number):
        for i in range(6):
            producer.produce("once", b"v", b"%d" % (number * 10 + i if i % 2 else 0), timestamp=find_time(number))
            assert producer.flush(WHOLE_SECONDS) == 0

    with TieredCluster(SETTINGS) as cluster:
        create_topics(cluster, ["once"], {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"})
        producer = Producer({"bootstrap.servers": cluster.bootstrap(), "log_level": 0})
        write_until(cluster, ["once"], 2, write)
        until(lambda: all("log_cleaned" in (node.dir / "log.txt").read_text() for node in cluster.brokers),
              WHOLE_SECONDS, "every replica is compacted", 0.1)
        cluster.alter("once", {"cleanup.policy": "delete", "retention.ms": "-1"})
        for node in cluster.brokers:
            assert node.terminate()
        for node in cluster.brokers:
            node.start()
        cluster.wait_whole("once")
        end = cluster.offset("once", -1)
        for node in cluster.brokers:
            cluster.read_batches(node, "once", 0, end)
            assert not verify(node)["events"]


if __name__ == "__main__":
    run([a_damaged_leader_uploads_only_repaired_segments, a_lost_transaction_index_is_noticed_from_an_earlier_segment,
         an_abort_is_recovered_without_producer_snapshots,
         a_lost_first_segment_that_peers_have_compacted_keeps_the_log_start,
         a_verification_reaches_a_peer_that_has_restarted_during_the_scrub,
         a_segment_that_recovery_finds_short_is_repaired, a_file_left_by_the_cleaner_does_not_hide_a_lost_first_segment,
         a_damaged_replica_is_repaired_before_it_is_compacted, a_sole_replica_reports_its_lost_segments,
         a_bad_object_is_replaced_before_local_records_are_deleted, a_follower_replaces_an_object_that_only_it_can,
         a_bad_object_is_replaced_before_a_reassignment_deletes_the_records,
         an_express_leader_uploads_a_missing_object_before_a_follower_skips_it,
         replicas_keep_records_that_they_cannot_decrypt, followers_upload_what_the_leader_has_put_into_another_store,
         a_loss_on_all_replicas_is_reported_and_exposes_no_aborted_record,
         a_topic_that_is_no_longer_compacted_is_not_damaged])
