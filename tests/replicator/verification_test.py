"""What the cutover check finds in the target's logs and offsets, and cutovers of selected clients."""
import contextlib

from by_hand import IDENTICAL, Replicator
from cutover_test import OWN_CONFIGURATIONS, ask_cutover, run_sites, wait_for_phase
from harness import long, run, until
from site_groups import (
    ENHANCED,
    WAY_BACK,
    Member,
    commit,
    consume,
    delete_group,
    read_offset,
    wait_for_offset,
    wait_for_round,
)
from site_records import Record, Stream, Writer, make_records, read, write
from sites import Site
from topic_admin import read_overrides


def check(replicator, phase, *words, **options):
    """Runs a new check, and requires its first verdict to be `phase`."""
    number = replicator.spec["revision"]
    replicator.update(ask_cutover(number, **options))

    def find_verdict(status):
        cutover = status.get("cutover", {})
        return cutover.get("id") == number and cutover["phase"] in ("READY", "FAILED") and cutover
    cutover = replicator.wait_for(find_verdict, "a verdict")
    text = " ".join([cutover["message"], *cutover["findings"], *cutover["warnings"]])
    assert cutover["phase"] == phase and all(word in text for word in words), cutover
    replicator.update({"cutover": None})
    return cutover


@contextlib.contextmanager
def run_move(**engines):
    with run_sites(**engines) as (old, new), Replicator(old, new, IDENTICAL, ENHANCED) as forward, \
            Replicator(new, old, IDENTICAL, ENHANCED, WAY_BACK) as back:
        yield old, new, forward, back


def finds_one_foreign_record_far_from_the_samples():
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL) as replicator:
        write(source, "t", make_records(500))
        replicator.wait_for_copy("t")
        offset = write(target, "t", [Record(value=b"early")])[0].offset
        write(source, "t", make_records(500, 500))
        commit(source, "g", "t", 900)
        check(replicator, "FAILED", f"offset {offset} of t-0 at the target was not written", "Group g would never")
        assert check(replicator, "READY", "Accepted", accept=["foreign-records"], full=True)["recordsCompared"] == 1000


@long
def finds_a_second_attempt_and_surplus_partitions():
    with run_sites() as (source, target):
        write(source, "t", make_records(300))
        with Replicator(source, target, IDENTICAL) as first:
            first.wait_for_copy("t")
        target.add_partitions("t", 2)
        with Replicator(source, target, IDENTICAL) as second:
            assert len(check(second, "FAILED", "there twice", "1 partitions at the source and 2")["findings"]) == 2
            target.delete_topic("t")
            second.resolve(second.wait_for_problem("ReplicationError.TargetTopicRecreated"))
            check(second, "READY")


@long
def only_a_full_check_compares_the_middle_of_a_log():
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL) as replicator:
        for first, kind in ((0, "LogAppendTime"), (300, "CreateTime"), (600, "CreateTime")):
            write(source, "t", make_records(300, first))
            until(lambda first=first: len(read(target, "t")) == first + 300, 30, "the copies", 0.1)
            target.configure_topic("t", {"message.timestamp.type": kind})
        check(replicator, "FAILED", "offset 300 of t-0", full=True)
        replicator.wait_for_no_problem()
        assert check(replicator, "READY")["recordsCompared"] == 200


@long
def tolerates_the_loss_of_records_that_have_expired_at_the_source_too():
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL) as replicator:
        write(source, "t", [Record(value=b"old", timestamp=1000)] * 10 + make_records(300))
        replicator.wait_for_copy("t")
        target.delete_records("t", 0, 10)
        check(replicator, "READY")
        commit(source, "slow", "t", 5)
        check(replicator, "FAILED", "Group slow has not read")
        target.delete_records("t", 0, 11)
        check(replicator, "FAILED", "offset 10 of t-0", "already deleted")


@long
def checks_offsets_whoever_committed_them():
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL) as replicator:
        write(source, "t", make_records(20))
        for group in ("deleted", "ahead", "behind", "joined"):
            commit(source, group, "t", 9)
            wait_for_offset(replicator, group, "t", 9)
        delete_group(source, "deleted")
        commit(target, "ahead", "t", 10)
        commit(target, "behind", "t", 8)
        with Member(target, "joined", "t"):
            check(replicator, "FAILED", "Group deleted has offset 9", "Group ahead would skip",
                  "Group behind would repeat", "Group joined already has consumers")
        for group in ("deleted", "ahead", "behind"):
            delete_group(target, group)
        check(replicator, "READY")
        # That check was only a rehearsal for a group that continues at the source.
        commit(source, "ahead", "t", 11)
        wait_for_offset(replicator, "ahead", "t", 11)
        commit(target, "ahead", "t", 12)
        check(replicator, "FAILED", "Group ahead would skip")


@long
def reports_a_missed_tombstone_and_finds_its_key():
    compacted = {"cleanup.policy": "compact", "delete.retention.ms": 200, "segment.ms": 100,
                 "min.cleanable.dirty.ratio": 0}
    with Site("east", properties={"log.cleaner.backoff.ms": 50}) as source, Site("west") as target:
        write(source, source.create_topic("t", config=compacted), [Record(b"erased", b"1")])
        with Replicator(source, target, IDENTICAL) as replicator:
            replicator.wait_for_copy("t")
            replicator.stop()
            write(source, "t", [Record(b"erased", None)])
            until(lambda: write(source, "t", [Record(b"other", b"1")]) and read(source, "t")[0].key == b"other", 30,
                  "the tombstone is removed", 0.1)
            replicator.start()
            check(replicator, "FAILED", "TombstonesMissed")
            replicator.stop()
            replicator.start()
            replicator.resolve(replicator.wait_for_problem("ReplicationError.TombstonesMissed"))
            replicator.wait_for_no_problem()
            check(replicator, "FAILED", "offset 0 of t-0 at the target has a key that the source has", full=True)


@long
def clients_move_one_at_a_time_and_back():
    with run_move() as (old, new, forward, back), Stream(old, old.create_topic("busy"), 1), \
            Member(old, "others", "busy") as other:
        other.consume(1)
        with Stream(old, "t", 1) as stream:
            assert consume(old, "first", "t", 5) == consume(old, "second", "t", 5) == list(range(5))
            check(forward, "FAILED", "'first,second' matches", groups=["first,second"])
            assert check(forward, "READY", groups=["first"])["topics"] == []
            assert consume(new, "first", "t", 5) == list(range(5, 10))
        count = len(stream.written)
        assert check(forward, "READY", "Group second stays", topics=["t"], groups=[])["topics"] == ["t"]
        with Stream(new, "t", 1, count):
            assert consume(old, "second", "t", count) == list(range(5, count + 5))
            check(forward, "READY", groups=["second"], full=True)
            assert consume(new, "second", "t", 1) == [count + 5]
        check(back, "READY", topics=["t"], full=True)
        assert (consume(old, "first", "t", 1), consume(old, "second", "t", 1)) == ([10], [count + 6])


@long
def a_trial_does_not_move_a_group_at_the_old_cluster():
    with run_move() as (old, new, forward, back):
        write(old, "t", make_records(20))
        commit(old, "g", "t", 5)
        wait_for_offset(forward, "g", "t", 5)
        consume(new, "g", "t", 10)
        wait_for_round(back)
        check(forward, "FAILED", "Group g would skip")
        check(back, "FAILED", "those of a trial")
        assert read_offset(old, "g", "t") == 5
        back.update(ask_cutover(groups=["g"]))
        wait_for_phase(back, "READY")
        assert read_offset(old, "g", "t") == 15


@long
def returns_to_a_topic_with_log_append_time():
    with run_move() as (old, new, forward, back):
        old.configure_topic("t", {"message.timestamp.type": "LogAppendTime"})
        write(old, "t", make_records(10))
        check(forward, "READY")
        write(new, "t", make_records(10, 10))
        write(new, new.create_topic("klamm-dev"), make_records(1))
        assert check(back, "READY", "new timestamps", full=True)["recordsCompared"] == 20


@long
def a_way_back_withholds_the_records_of_a_trial():
    with run_move() as (old, new, forward, back):
        write(old, "t", make_records(10))
        forward.wait_for_copy("t")
        write(new, "t", make_records(1, 10))
        problem = back.wait_for_problem("TopicSyncError.ChangeWithheld", topic="t", partition=0)
        back.update(ask_cutover())
        back.wait_for(lambda status: status.get("cutover", {}).get("stuck"), "the check is stuck")
        check(forward, "FAILED", "was not written by this replicator")
        assert len(read(old, "t")) == 10
        back.resolve(problem)
        back.wait_for_copy("t")
        check(forward, "FAILED", "the way back has copied it")


@long
def a_way_back_restores_a_topic_with_its_settings():
    with run_move() as (old, _, forward, back):
        write(old, old.create_topic("table", config={"cleanup.policy": "compact"}), make_records(10))
        back.wait_for(lambda status: status["totals"]["loopRecords"] == 10, "the copies are left out")
        check(forward, "READY")
        old.delete_topic("table")
        for code in ("TopicSyncError.ChangeWithheld", "ReplicationError.TargetTopicRecreated"):
            back.resolve(back.wait_for_problem(code, topic="table"))
        back.wait_for_copy("table")
        assert read_overrides(old, "table")["cleanup.policy"] == "compact"
        old.configure_topic("table", {"cleanup.policy": "delete"})
        check(back, "FAILED", "keeps them for ever")


@long
def names_the_clients_that_it_does_not_cover():
    filters = {"topicReplication": {"topicsToReplicate": ["t"]},
               "consumerGroupReplication": {"consumerGroupsToReplicate": ["g"]}}
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL, filters) as replicator:
        write(source, "t", make_records(10))
        source.create_topic("other")
        for group, topic in (("g", "t"), ("g", source.create_topic("__own")), ("forgotten", "t")):
            commit(source, group, topic, 0)
        check(replicator, "FAILED", "offsets in topic __own", groups=["g"])
        check(replicator, "READY", "Group forgotten reads topic t", "Topic other is not replicated")
        consume(target, "g", "t", 5)
        wait_for_round(replicator)
        target.delete_topic("t")
        replicator.resolve(replicator.wait_for_problem("ReplicationError.TargetTopicRecreated"))
        replicator.wait_for_no_problem()
        check(replicator, "FAILED", "Group g had switched")


@long
def finds_what_only_the_target_has_compacted():
    eager = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 1, "delete.retention.ms": 1}
    with run_sites(properties={"log.cleaner.backoff.ms": 50}) as (source, target):
        source.create_topic("table", config={"cleanup.policy": "compact"})
        for topic in ("t", "table"):
            target.create_topic(topic, config=eager)
            write(source, topic, [*make_records(300), Record(b"key-299", None), *make_records(300, 300)])
        commit(source, "g", "table", 300)
        with Replicator(source, target, IDENTICAL, OWN_CONFIGURATIONS) as replicator:
            for topic in ("t", "table"):
                until(lambda t=topic: write(source, t, [Record(b"%d" % source.query_offset(t), b"")]) and
                      len(keys := [r.key for r in read(target, t)]) > 500 and b"key-299" not in keys, 30, "compaction")
            target.configure_topic("t", {"cleanup.policy": "delete"})
            check(replicator, "FAILED", "offset 299 of t-0", "Group g has not read records of table-0")


@long
def copies_in_open_transactions_are_not_foreign():
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL) as replicator, \
            Stream(source, source.create_topic("busy", 50), 50) as stream:
        commit(source, "g", "busy", 0)
        stream.wait_for_progress(replicator)
        for _ in range(10):
            check(replicator, "READY", groups=["g"], full=True)
        with Writer(target, transactional=True) as early:
            early.write("t", make_records(1))
            replicator.update(ask_cutover(100, topics=["t"]))
            wait_for_phase(replicator, "VERIFYING", "t-0 has an open transaction at offset 0 at the target")


if __name__ == "__main__":
    run([
        finds_one_foreign_record_far_from_the_samples,
        finds_a_second_attempt_and_surplus_partitions,
        only_a_full_check_compares_the_middle_of_a_log,
        tolerates_the_loss_of_records_that_have_expired_at_the_source_too,
        checks_offsets_whoever_committed_them,
        reports_a_missed_tombstone_and_finds_its_key,
        clients_move_one_at_a_time_and_back,
        a_trial_does_not_move_a_group_at_the_old_cluster,
        returns_to_a_topic_with_log_append_time,
        a_way_back_withholds_the_records_of_a_trial,
        a_way_back_restores_a_topic_with_its_settings,
        names_the_clients_that_it_does_not_cover,
        finds_what_only_the_target_has_compacted,
        copies_in_open_transactions_are_not_foreign,
    ], together=4)
