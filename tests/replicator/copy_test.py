"""What klamm-replicator copies: the committed records of the selected topics, unchanged and exactly once."""
import contextlib
import random
import signal
import time

from batches import make_batch, split_batches
from by_hand import IDENTICAL, Replicator, make_alias
from harness import SEED, long, run, until
from site_records import (
    ORIGIN_HEADER,
    Record,
    Stream,
    Writer,
    check_same,
    make_records,
    read,
    wait_for_records,
    write,
)
from sites import Site

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")  # in the order of their numbers
FOREVER = {"retention.ms": -1}
QUICK_CLEANER = {"log.cleaner.backoff.ms": 50}
CONTROL_FLAG = 0x20


def select_topics(included, excluded=()):
    return {"topicReplication": {"topicsToReplicate": list(included), "topicsToExclude": list(excluded)}}


def list_user_topics(site):
    return {topic for topic in site.list_topics() if not topic.startswith("__")}


def read_codecs(site, topic):
    request = {"max_bytes": 1 << 24,
               "topics": [{"topic": topic, "partitions": [{"partition": 0, "partition_max_bytes": 1 << 24}]}]}
    data = site.call("Fetch", request, site.find_leader(topic, 0))["responses"][0]["partitions"][0]["records"]
    return {CODECS[batch[22] & 7] for batch in split_batches(data) if not batch[22] & CONTROL_FLAG}


def make_unusual_records():
    now = int(time.time() * 1000)
    generator = random.Random(SEED)
    shapes = [
        Record(None, None), Record(b"", b""), Record(None, b"value"), Record(b"key", None),
        Record(b"\0\xff", bytes(range(256))), Record(b"k" * 20_000, generator.randbytes(300_000)),
        Record(b"headers", b"", (("same", b"1"), ("other", None), ("same", b"2"), ("same", b"1"), ("empty", b""))),
        Record(b"unicode", b"", (("ключ", b"\xff\0"),)),
        Record(b"many", b"", tuple((f"h{i}", b"v") for i in range(300)))]
    timestamps = (now, 1, now + 600_000, now - 400 * 86_400_000)
    return [shape._replace(timestamp=timestamp, partition=partition)
            for partition in (0, 2) for timestamp in timestamps for shape in shapes]


def write_transactions(site, topic, partitions, first=0):
    """Two producers interleave commits and aborts with plain records. Returns what is committed."""
    committed = []
    with Writer(site, True, "lz4") as one, Writer(site, True) as other, Writer(site) as plain:
        for turn in range(8):
            parts = [(writer, writer.write(topic, make_records(7, first + turn * 100 + i * 10, partitions)))
                     for i, writer in enumerate((one, other, plain, one))]
            aborting = [writer for bit, writer in enumerate((one, other)) if turn >> bit & 1]
            for writer in (one, other):
                (writer.abort if writer in aborting else writer.commit)()
            committed += [record for writer, records in parts if writer not in aborting for record in records]
    return committed


def preserves_every_part_of_a_record():
    with Site("east") as source, Site("west") as target:
        written = write(source, source.create_topic("t", 3, FOREVER), make_unusual_records())
        request = {"acks": -1, "timeout_ms": 30000, "topic_data": [
            {"name": "t", "partition_data": [{"index": 2, "records": make_batch([b"no timestamp"], -1)}]}]}
        source.call("Produce", request)
        written.append(Record(None, b"no timestamp", (), -1, 2))
        with Replicator(source, target) as replicator:
            copied = replicator.wait_for_records("t", written)
            assert [record.headers for record in copied] == [record.headers for record in written]
            assert target.count_partitions(replicator.name_at_target("t")) == 3


def preserves_the_append_time_of_the_source():
    stamping = {"log.message.timestamp.type": "LogAppendTime"}
    with Site("east") as source, Site("west", properties=stamping) as target:
        source.create_topic("t", 1, {"message.timestamp.type": "LogAppendTime"})
        written = [record for codec in CODECS for record in write(source, "t", make_records(20), codec)]
        assert read(source, "t")[0].timestamp > written[0].timestamp
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")


def converts_every_codec_to_every_codec():
    with Site("east") as source, Site("west") as target, contextlib.ExitStack() as stack:
        written = {source.create_topic(f"to-{codec}"): [] for codec in CODECS}
        for number, codec in enumerate(CODECS):
            with Writer(source, codec=codec) as writer:
                for topic, records in written.items():
                    records += writer.write(topic, make_records(200, number * 200, size=600))
        assert read_codecs(source, "to-none") == set(CODECS)
        replicators = {codec: stack.enter_context(Replicator(source, target, select_topics([f"to-{codec}"]),
                                                             {"targetCompressionType": codec.upper()}))
                       for codec in CODECS}
        for codec, replicator in replicators.items():
            replicator.wait_for_records(f"to-{codec}", written[f"to-{codec}"])
            assert read_codecs(target, replicator.name_at_target(f"to-{codec}")) == {codec}


def keeps_the_codec_of_the_source():
    with Site("east") as source, Site("west") as target:
        for codec in CODECS:
            write(source, source.create_topic(codec), make_records(1))
            write(source, codec, make_records(200, 1, size=600), codec)
        with Replicator(source, target, IDENTICAL, {"keepSourceCompression": True}) as replicator:
            for codec in CODECS:
                replicator.wait_for_copy(codec)
                assert read_codecs(target, codec) == {"none", codec}


@long
def reports_the_records_behind_a_stuck_transaction():
    with Site("east") as source, Site("west") as target, Writer(source, True) as stuck, \
            Replicator(source, target) as replicator:
        stuck.write(source.create_topic("t"), make_records(1))
        write(source, "t", make_records(50, 1))
        replicator.wait_for(lambda status: status["totals"]["messageLag"] == 51, "the lag")
        assert not replicator.read_status()["problems"]
        replicator.wait_for_problem("ReplicationError.SourceTransactionOpen", 90, topic="t")
        stuck.abort()
        replicator.wait_for_no_problem()
        replicator.wait_for_copy("t")


def never_writes_aborted_records():
    with Site("east") as source, Site("west") as target:
        committed = write_transactions(source, source.create_topic("t", 2), 2)
        with Replicator(source, target) as replicator:
            replicator.wait_for_records("t", committed)
            committed += write_transactions(source, "t", 2, 1000)
            replicator.wait_for_records("t", committed)
            check_same(committed, read(target, replicator.name_at_target("t"), isolation="read_uncommitted"))


def skips_an_aborted_transaction_that_spans_many_fetches():
    with Site("east") as source, Site("west") as target, Writer(source, True) as writer:
        source.create_topic("t")
        committed = []
        for turn in range(4):
            writer.write("t", make_records(100, size=60_000))
            committed += write(source, "t", make_records(3, turn * 3))
        writer.abort()
        committed += writer.write("t", make_records(3, 100))
        writer.commit()
        with Replicator(source, target) as replicator:
            replicator.wait_for_records("t", committed)


def waits_for_an_open_transaction():
    with Site("east") as source, Site("west") as target, Writer(source, True) as writer:
        source.create_topic("t", 2)
        visible = write(source, "t", make_records(5))
        held = writer.write("t", make_records(5, 10)) + write(source, "t", make_records(5, 20))
        visible += write(source, "t", make_records(5, 30, partition=1))
        with Replicator(source, target) as replicator:
            replicator.wait_for_records("t", visible)
            replicator.wait_for(lambda status: status["totals"]["messageLag"] == 10, "the held records count as lag")
            check_same(visible, read(target, replicator.name_at_target("t"), isolation="read_uncommitted"))
            writer.commit()
            replicator.wait_for_records("t", visible + held)


def compact_with_gaps(site, topic):
    """Leaves a compacted topic whose batches have lost their first, their last or all of their records."""
    site.create_topic(topic, 1, {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 1})
    generator, written = random.Random(SEED), 0
    with Writer(site, True, "zstd") as writer:
        for turn in range(12):
            records = [Record(b"key-%d" % generator.randrange(60), None if i == 5 else b"%d-%d" % (turn, i))
                       for i in range(20)]
            written += len(writer.write(topic, records))
            (writer.abort if turn % 4 == 1 else writer.commit)()

    def is_compacted():
        write(site, topic, [Record(b"roll", b"")])
        keys = [record.key for record in read(site, topic) if record.key != b"roll"]
        return len(keys) == len(set(keys))
    until(is_compacted, 30, f"{topic} is compacted", 0.1)
    site.configure_topic(topic, {"cleanup.policy": "delete"})
    return [record for record in read(site, topic) if record.key != b"roll"]


def check_compacted_copy(replicator, topic, survivors):
    """A cleaning that has already begun can still remove the records that only served to roll segments."""
    last = write(replicator.source, topic, make_records(1, 1000))

    def read_complete_copy():
        found = read(replicator.target, replicator.name_at_target(topic))
        return found and found[-1].key == last[0].key and [record for record in found if record.key != b"roll"]
    check_same(survivors + last, until(read_complete_copy, 30, f"the last record of {topic} is copied", 0.1))
    assert not replicator.wait_for_next_status()["problems"]


def copies_a_compacted_topic_across_its_gaps():
    with Site("east", properties=QUICK_CLEANER) as source, Site("west") as target:
        survivors = compact_with_gaps(source, "t")
        with Replicator(source, target) as replicator:
            check_compacted_copy(replicator, "t", survivors)


def follows_the_filter_and_its_updates():
    with Site("east") as source, Site("west") as target:
        for topic in ("orders", "orders-eu", "orders-test", "reorders", "__private", "mm2-offsets.a.internal"):
            write(source, source.create_topic(topic), make_records(3))
        with Replicator(source, target, select_topics(["orders.*", "__.*", "mm2.*"], [".*-test"])) as replicator:
            replicator.wait_for_copy("orders")
            before = replicator.wait_for_copy("orders-eu")
            assert list_user_topics(target) == {replicator.name_at_target(t) for t in ("orders", "orders-eu")}

            replicator.update(select_topics(["orders", "reorders"]))
            replicator.wait_for_copy("reorders")
            for topic in ("orders-eu", "orders"):
                write(source, topic, make_records(3, 3))
            replicator.wait_for_copy("orders")
            assert {topic["name"] for topic in replicator.wait_for_next_status()["topics"]} == {"orders", "reorders"}
            check_same(before, read(target, replicator.name_at_target("orders-eu")))

            replicator.update(select_topics(["orders.*"]))
            replicator.wait_for_copy("orders-eu")
            replicator.wait_for_copy("orders-test")


def latest_skips_only_what_precedes_the_selection():
    latest = {"topicReplication": {"startingPosition": {"type": "LATEST"}}}
    with Site("east") as source, Site("west") as target:
        for topic in ("old", "idle", "added"):
            write(source, source.create_topic(topic), make_records(5))
        with Replicator(source, target, latest, select_topics(["old", "idle", "new"])) as replicator:
            replicator.wait_until_running()
            old = write(source, "old", make_records(5, 10))
            replicator.wait_for_records("old", old)

            replicator.kill()
            source.add_partitions("old", 2)
            old += write(source, "old", make_records(6, 20, partitions=2))
            idle = write(source, "idle", make_records(5, 30))
            write(source, source.create_topic("new"), make_records(5))
            replicator.start()
            replicator.wait_for_records("old", old)
            replicator.wait_for_records("idle", idle)
            replicator.wait_for_copy("new")

            replicator.update(select_topics([".*"]))
            replicator.wait_for(lambda status: any(t["name"] == "added" and t["messageLag"] == 0
                                                   for t in status["topics"]), "the added topic has a position")
            replicator.wait_for_records("added", write(source, "added", make_records(5, 40)))


def earliest_starts_at_the_log_start():
    with Site("east") as source, Site("west") as target:
        written = write(source, source.create_topic("t"), make_records(20))
        source.delete_records("t", 0, 7)  # within a batch
        with Replicator(source, target) as replicator:
            replicator.wait_for_records("t", written[7:])
            assert not replicator.wait_for_next_status()["problems"]


def detects_new_topics_and_partitions():
    with Site("east") as source, Site("west") as target:
        write(source, source.create_topic("t"), make_records(5))
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")
            source.add_partitions("t", 3)
            write(source, "t", make_records(9, 5, partitions=3))
            write(source, source.create_topic("new", 2), make_records(6, partitions=2))
            replicator.wait_for_copy("t")
            replicator.wait_for_copy("new")


def leaves_new_topics_while_detection_is_off():
    with Site("east") as source, Site("west") as target:
        write(source, source.create_topic("t"), make_records(5))
        with Replicator(source, target, {"topicReplication": {"detectAndCopyNewTopics": False}}) as replicator:
            replicator.wait_for_copy("t")
            replicator.stop()  # the next process is certain to see the changes
            write(source, source.create_topic("new"), make_records(5))
            source.add_partitions("t", 2)
            write(source, "t", make_records(6, 5, partitions=2))
            replicator.start()
            replicator.wait_for_copy("t", [0])
            replicator.wait_for_problem("ReplicationError.NotReplicated", topic="t")
            assert list_user_topics(target) == {replicator.name_at_target("t")}

            replicator.update({"topicReplication": {"detectAndCopyNewTopics": True}})
            replicator.wait_for_copy("t")
            replicator.wait_for_copy("new")
            replicator.wait_for_no_problem()


def identical_names_add_the_origin_header():
    with Site("east") as source, Site("west") as target:
        written = write(source, source.create_topic("t", 3, FOREVER), make_unusual_records())
        with Replicator(source, target, IDENTICAL):
            origin = (ORIGIN_HEADER, f"{source.id}:t".encode())
            copied = wait_for_records(target, "t", written)
            assert [record.headers for record in copied] == [(*record.headers, origin) for record in written]


@contextlib.contextmanager
def run_ring(size, *changes):
    """Each site has the topic t, and a replicator to the next site."""
    with contextlib.ExitStack() as stack:
        sites = [stack.enter_context(Site(f"site{i}")) for i in range(size)]
        for site in sites:
            site.create_topic("t", 2)
        yield sites, [stack.enter_context(Replicator(site, sites[(i + 1) % size], *changes))
                      for i, site in enumerate(sites)]


def check_identical_ring(size):
    with run_ring(size, IDENTICAL) as (sites, replicators):
        written = [write(site, "t", make_records(20, i * 100, partitions=2)) for i, site in enumerate(sites)]
        for replicator in replicators:
            replicator.wait_for(lambda status: status["totals"]["loopRecords"] >= 20, "all records have come back")
            replicator.wait_for(lambda status: status["totals"]["messageLag"] == 0, "no lag")
        for site in sites:
            until(lambda site=site: len(read(site, "t")) >= 20 * size, 30, f"all records at {site.name}", 0.1)
        ends = [site.read_end_offsets("t") for site in sites]
        for replicator in replicators:
            assert replicator.wait_for_next_status()["totals"]["loopRecords"] == 20
        assert [site.read_end_offsets("t") for site in sites] == ends
        for site in sites:
            found = read(site, "t")
            assert len(found) == 20 * size
            for records in written:
                check_same(records, [record for record in found if record.key in {r.key for r in records}])


def check_prefixed_ring(size):
    with run_ring(size) as (sites, replicators):
        expected = [{"t"} for _ in sites]
        for i, site in enumerate(sites):
            written, topic = write(site, "t", make_records(20, i * 100, partitions=2)), "t"
            for step in range(1, size):
                topic = f"{make_alias(sites[(i + step - 1) % size])}.{topic}"
                wait_for_records(sites[(i + step) % size], topic, written)
                expected[(i + step) % size].add(topic)
        for replicator in replicators:  # a new process is certain to see every topic
            replicator.stop()
            replicator.start()
        for replicator in replicators:
            replicator.wait_until_running()
            assert len(replicator.read_status()["topics"]) == size - 1
        assert [list_user_topics(site) for site in sites] == expected


def opposite_replicators_with_identical_names_do_not_loop():
    check_identical_ring(2)


def a_ring_with_identical_names_does_not_loop():
    check_identical_ring(3)


def opposite_replicators_with_prefixes_do_not_loop():
    check_prefixed_ring(2)


@long
def a_ring_with_prefixes_does_not_loop():
    check_prefixed_ring(3)


def restarts_neither_repeat_nor_lose_records():
    with Site("east") as source, Site("west") as target:
        source.create_topic("t", 4)
        with Replicator(source, target) as replicator:
            with Stream(source, "t", 4) as stream:
                for end in (replicator.kill, replicator.stop, replicator.kill, replicator.kill):
                    stream.wait_for_progress(replicator)
                    end()
                    replicator.start()
            replicator.wait_for_records("t", stream.written)


def make_successor(predecessor):
    return Replicator(predecessor.source, predecessor.target, predecessor.spec,
                      {"generation": predecessor.spec["generation"] + 1})


def wait_until_fenced(replicator):
    replicator.wait_for(lambda status: status["state"] == "FENCED", "the state FENCED")


def a_frozen_predecessor_cannot_write():
    with Site("east") as source, Site("west") as target:
        source.create_topic("t", 4)
        with Replicator(source, target) as predecessor, Stream(source, "t", 4) as stream:
            stream.wait_for_progress(predecessor)
            predecessor.process.send_signal(signal.SIGSTOP)
            with make_successor(predecessor) as successor:
                successor.wait_until_running()
                stream.wait_for_progress(successor)
                predecessor.process.send_signal(signal.SIGCONT)
                wait_until_fenced(predecessor)
                stream.wait_for_progress(successor)
                successor.wait_for_records("t", stream.finish())
                assert successor.wait_for_next_status()["state"] == "RUNNING"


def a_restarted_predecessor_stays_fenced_until_its_generation_rises():
    with Site("east") as source, Site("west") as target:
        source.create_topic("t", 4)
        with Replicator(source, target) as predecessor, Stream(source, "t", 4) as stream:
            stream.wait_for_progress(predecessor)
            predecessor.kill()
            with make_successor(predecessor) as successor:
                successor.wait_until_running()
                predecessor.start()
                wait_until_fenced(predecessor)
                stream.wait_for_progress(successor)
                assert predecessor.read_status()["totals"]["records"] == 0

                predecessor.update({"generation": 3})
                wait_until_fenced(successor)
                stream.wait_for_progress(predecessor)
                predecessor.wait_for_records("t", stream.finish())


def reports_what_it_has_copied():
    with Site("east") as source, Site("west") as target:
        write(source, source.create_topic("a", 2), make_records(100, partitions=2, size=1000))
        write(source, source.create_topic("b"), make_records(50, size=1000))
        with Replicator(source, target) as replicator:
            replicator.wait_for(lambda status: status["totals"]["records"] >= 150, "all records are counted")
            replicator.wait_for(lambda status: status["totals"]["messageLag"] == 0, "no lag")
            status = replicator.read_status()
        totals = status["totals"]
        assert (totals["records"], totals["failures"], totals["loopRecords"]) == (150, 0, 0), totals
        assert 150_000 < totals["bytes"] < 170_000 and 150_000 < totals["bytesIn"] < 170_000, totals
        assert totals["latencyMs"] >= 590_000, totals  # make_records dates its records ten minutes back
        assert sorted((t["name"], t["targetName"], t["partitions"], t["records"]) for t in status["topics"]) == \
            [("a", replicator.name_at_target("a"), 2, 100), ("b", replicator.name_at_target("b"), 1, 50)]
        assert (status["source"]["clusterId"], status["target"]["clusterId"]) == (source.id, target.id)


def check_both_directions(engine):
    with Site("apache", engine=engine, properties=QUICK_CLEANER) as apache, \
            Site("klamm", properties=QUICK_CLEANER) as klamm:
        for source, target in ((apache, klamm), (klamm, apache)):
            write(source, source.create_topic(f"{source.name}-unusual", 3, FOREVER), make_unusual_records())
            write_transactions(source, source.create_topic(f"{source.name}-transactions", 2), 2)
            survivors = compact_with_gaps(source, f"{source.name}-compacted")
            for codec in CODECS[1:]:  # the broker compresses, so Apache Kafka's own framing is read
                topic = source.create_topic(f"{source.name}-{codec}", 1, {"compression.type": codec})
                write(source, topic, make_records(500, size=600))
            for codec in CODECS:  # each alias gives other target topics
                changes = {"targetCompressionType": codec.upper(), "source": {"alias": codec}}
                with Replicator(source, target, select_topics([f"{source.name}-.*"]), changes) as replicator:
                    for name in ("unusual", "transactions", *CODECS[1:]):
                        replicator.wait_for_copy(f"{source.name}-{name}")
                    if codec == CODECS[-1]:
                        check_compacted_copy(replicator, f"{source.name}-compacted", survivors)


@long
def copies_from_and_to_apache_kafka_4():
    check_both_directions("apache")


@long
def copies_from_and_to_apache_kafka_3():
    check_both_directions("apache3")


@long
def copies_the_largest_batches_that_a_broker_accepts():
    mib = 1 << 20
    config = {"message.max.bytes": 300 * mib, "batch.size": 300 * mib, "linger.ms": 2000}
    for codec, sizes in ("NONE", [mib // 2] * 500), ("ZSTD", [250 * mib]):
        with Site("east") as source, Site("west") as target:
            source.create_topic("t")
            with Writer(source, codec="zstd", config=config) as writer:
                writer.write("t", [Record(b"%d" % i, bytes(size)) for i, size in enumerate(sizes)])
            with Replicator(source, target, {"targetCompressionType": codec}) as replicator:
                assert len(replicator.wait_for_copy("t", seconds=120)) == len(sizes)
                assert replicator.read_peak_memory() < 640 * mib, replicator.read_peak_memory()


if __name__ == "__main__":
    run([
        a_ring_with_identical_names_does_not_loop,
        opposite_replicators_with_identical_names_do_not_loop,
        opposite_replicators_with_prefixes_do_not_loop,
        a_ring_with_prefixes_does_not_loop,
        a_restarted_predecessor_stays_fenced_until_its_generation_rises,
        a_frozen_predecessor_cannot_write,
        follows_the_filter_and_its_updates,
        latest_skips_only_what_precedes_the_selection,
        detects_new_topics_and_partitions,
        leaves_new_topics_while_detection_is_off,
        restarts_neither_repeat_nor_lose_records,
        preserves_every_part_of_a_record,
        preserves_the_append_time_of_the_source,
        converts_every_codec_to_every_codec,
        keeps_the_codec_of_the_source,
        reports_the_records_behind_a_stuck_transaction,
        never_writes_aborted_records,
        skips_an_aborted_transaction_that_spans_many_fetches,
        waits_for_an_open_transaction,
        copies_a_compacted_topic_across_its_gaps,
        earliest_starts_at_the_log_start,
        identical_names_add_the_origin_header,
        reports_what_it_has_copied,
        copies_the_largest_batches_that_a_broker_accepts,
        copies_from_and_to_apache_kafka_4,
        copies_from_and_to_apache_kafka_3,
    ], together=6)
