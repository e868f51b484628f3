"""The cutover check of klamm-replicator."""
import contextlib
import itertools

from by_hand import IDENTICAL, Replicator
from harness import long, run, until
from site_groups import ENHANCED, Member, commit, consume, read_offset, wait_for_offset, write_transactions
from site_records import Record, Writer, make_records, read, write
from sites import Site

OWN_CONFIGURATIONS = {"topicReplication": {"copyTopicConfigurations": False}}


def ask_cutover(number=1, quiet_ms=300, **options):
    return {"cutover": {"id": number, "quietMs": quiet_ms, **dict.fromkeys(("topics", "groups", "full", "accept")),
                        **options}}


@contextlib.contextmanager
def run_sites(source="klamm", target="klamm", **options):
    with Site("east", engine=source) as east, Site("west", engine=target, **options) as west:
        east.create_topic("t")
        yield east, west


def wait_for_phase(replicator, phase, *words):
    """Returns the cutover once it has the phase, and each word is in its message or findings."""
    def find_cutover(status):
        cutover = status.get("cutover")
        if not cutover or (cutover["id"], cutover["phase"]) != (replicator.spec["cutover"]["id"], phase):
            return None
        return all(word in " ".join([cutover["message"], *cutover["findings"]]) for word in words) and cutover
    return replicator.wait_for(find_cutover, f"the phase {phase} with {words}")


def is_ready_once_both_sides_agree():
    with run_sites() as (source, target):
        write_transactions(source, "t")
        source.create_topic("empty", 2)
        originals = read(source, "t")
        commit(source, "g", "t", originals[2].offset)
        with Replicator(source, target, IDENTICAL, ask_cutover()) as replicator:
            cutover = wait_for_phase(replicator, "READY")
            assert (cutover["partitions"], cutover["groups"], cutover["findings"]) == (3, 1, []), cutover
            assert cutover["recordsCompared"] == len(originals) + 1, cutover
            assert read_offset(target, "g", "t") == read(target, "t")[2].offset


def check_phases(**engines):
    with run_sites(**engines) as (source, target), Replicator(source, target, IDENTICAL, ask_cutover()) as replicator:
        write(source, "t", make_records(20))
        with Member(source, "readers", "t") as member, Writer(source, True) as writer:
            assert member.consume(5) == list(range(5))
            writer.write("t", make_records(5, 20))
            wait_for_phase(replicator, "WAITING_FOR_PRODUCERS", "t-0", "open transaction")
            writer.commit()
            wait_for_phase(replicator, "WAITING_FOR_CONSUMERS", "readers")
            assert member.consume(17) == list(range(5, 22))
        wait_for_phase(replicator, "READY")
        assert consume(target, "readers", "t", 2) == [22, 23]

        replicator.update(ask_cutover(2, 3000))
        wait_for_phase(replicator, "READY", "keep their offsets there, such as readers")
        write(source, "t", make_records(1, 25))
        wait_for_phase(replicator, "WAITING_FOR_PRODUCERS", "3 s", "topic t")
        wait_for_phase(replicator, "READY")
        commit(source, "assigned", "t", 3)
        wait_for_phase(replicator, "WAITING_FOR_CONSUMERS", "assigned")
        wait_for_phase(replicator, "READY")
        source.brokers[0].kill()
        wait_for_phase(replicator, "WAITING_FOR_PRODUCERS", "cannot be checked")
        replicator.update({"cutover": None})
        replicator.wait_for(lambda status: "cutover" not in status, "the check ends")


@long
def waits_for_each_obstacle_and_withdraws_ready():
    check_phases()


@long
def names_the_partition_that_lags():
    with run_sites() as (source, target):
        target.create_topic("t", config={"max.message.bytes": 2000})
        write(source, "t", make_records(3) + make_records(1, 3, size=5000) + make_records(2, 4))
        with Replicator(source, target, IDENTICAL, OWN_CONFIGURATIONS, ask_cutover()) as replicator:
            wait_for_phase(replicator, "WAITING_FOR_LAG", "the lag is 3", "t-0")
            replicator.resolve(replicator.wait_for_problem("ReplicationError.RecordTooLarge"))
            assert wait_for_phase(replicator, "READY", "skipped")["recordsCompared"] == 5


@long
def fails_until_a_topic_and_a_group_are_put_right():
    fixed = {"topicReplication": {"detectAndCopyNewTopics": False}}
    with run_sites() as (source, target):
        write(source, "t", make_records(20))
        with Replicator(source, target, IDENTICAL, fixed) as replicator:
            replicator.wait_for_copy("t")
            source.create_topic("forgotten")
            commit(target, "stale", "t", 15)
            commit(source, "stale", "t", 5)
            commit(source, "early", "t", 5)
            wait_for_offset(replicator, "early", "t", 5)
            with Member(target, "early", "t"):
                commit(source, "early", "t", 9)
                replicator.update(ask_cutover())
                cutover = wait_for_phase(replicator, "FAILED", "Topic forgotten", "Group stale would skip",
                                         "Group early would repeat")
                assert len(cutover["findings"]) == 3, cutover
            commit(target, "stale", "t", 5)
            source.delete_topic("forgotten")
            wait_for_phase(replicator, "READY")
            assert read_offset(target, "early", "t") == 9


@long
def reaches_a_verdict_while_an_unknown_group_commits_at_the_target():
    def commit_and_check(status):
        commit(target, "g", "t", next(offsets) % 10 + 10)
        return status["cutover"]["phase"] == "FAILED"
    offsets = itertools.count()
    with run_sites() as (source, target):
        write(source, "t", make_records(20))
        commit(source, "g", "t", 5)
        commit(target, "g", target.create_topic("t"), 10)
        with Replicator(source, target, IDENTICAL, ask_cutover()) as replicator:
            replicator.wait_for(lambda status: "cutover" in status and commit_and_check(status), "a verdict")
            wait_for_phase(replicator, "FAILED", "Group g would skip")


@long
def fails_if_the_target_differs_or_has_lost_records():
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL, OWN_CONFIGURATIONS) as replicator:
        write(source, "t", make_records(10))
        write(source, source.create_topic("short"), make_records(10))
        replicator.wait_for_copy("t")
        replicator.wait_for_copy("short")
        target.configure_topic("t", {"message.timestamp.type": "LogAppendTime"})
        target.delete_records("short", 0, 5)
        replicator.update(ask_cutover())
        wait_for_phase(replicator, "FAILED", "short-0", "already deleted")
        write(source, "t", make_records(1, 10))
        wait_for_phase(replicator, "FAILED", "offset 10 of t-0", "differs in its timestamp")


@long
def fails_until_a_loss_is_resolved():
    with run_sites() as (source, target), Replicator(source, target, ask_cutover()) as replicator:
        write(source, "t", make_records(10))
        replicator.wait_for_copy("t")
        replicator.stop()
        write(source, "t", make_records(10, 10))
        source.delete_records("t", 0, 15)
        replicator.start()
        wait_for_phase(replicator, "FAILED", "SourceRecordsDeleted", "resolve")
        replicator.resolve(replicator.wait_for_problem("ReplicationError.SourceRecordsDeleted"))
        wait_for_phase(replicator, "READY")


@long
def tolerates_compaction_at_the_target():
    with run_sites(properties={"log.cleaner.backoff.ms": 50}) as (source, target):
        target.create_topic("t", config={"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 1})
        write(source, "t", [Record(b"%d" % (i % 5), b"%d" % i) for i in range(30)])
        commit(source, "g", "t", 7)
        with Replicator(source, target, IDENTICAL, OWN_CONFIGURATIONS) as replicator:
            until(lambda: len(read(target, "t")) >= 5, 30, "the records are copied")
            write(source, "t", [Record(b"last", b"")])
            until(lambda: len(read(target, "t")) == 6, 30, "the target is compacted", 0.1)
            replicator.update(ask_cutover())
            wait_for_phase(replicator, "FAILED", "compacted only at the target", "offset 0 of t-0")
            source.configure_topic("t", {"cleanup.policy": "compact"})
            assert wait_for_phase(replicator, "READY")["recordsCompared"] == 6
            replicator.update(ask_cutover(2, full=True))
            assert wait_for_phase(replicator, "READY")["recordsCompared"] == 6


@long
def checks_a_failback():
    with run_sites() as (east, west), Replicator(east, west, IDENTICAL, ENHANCED) as forward:
        write(east, "t", make_records(20))
        for group in ("stayed", "moved", "drained"):
            commit(east, group, "t", 5)
        forward.wait_for_copy("t")
        wait_for_offset(forward, "moved", "t", 5)
        wait_for_offset(forward, "drained", "t", 5)
        write(west, "t", make_records(10, 20))
        assert consume(west, "moved", "t", 5) == list(range(5, 10))
        assert consume(west, "drained", "t", 25) == list(range(5, 30))
        with Replicator(west, east, IDENTICAL, ask_cutover()) as back:
            assert len(wait_for_phase(back, "FAILED", "Group moved", "ENHANCED")["findings"]) == 1
            back.update(ENHANCED)
            wait_for_phase(back, "READY")
            write(east, "t", make_records(1, 30))
            assert consume(east, "stayed", "t", 1) == [5]
            assert consume(east, "moved", "t", 1) == [10]
            assert consume(east, "drained", "t", 1) == [30]


@long
def works_with_apache_kafka():
    check_phases(source="apache")
    check_phases(source="apache3")
    check_phases(target="apache")


if __name__ == "__main__":
    run([
        is_ready_once_both_sides_agree,
        waits_for_each_obstacle_and_withdraws_ready,
        names_the_partition_that_lags,
        fails_until_a_topic_and_a_group_are_put_right,
        reaches_a_verdict_while_an_unknown_group_commits_at_the_target,
        fails_if_the_target_differs_or_has_lost_records,
        fails_until_a_loss_is_resolved,
        tolerates_compaction_at_the_target,
        checks_a_failback,
        works_with_apache_kafka,
    ], together=4)
