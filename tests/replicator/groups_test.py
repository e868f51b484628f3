"""How klamm-replicator translates the offsets of consumer groups."""
import contextlib
import signal

from by_hand import IDENTICAL, Replicator, find_problems
from harness import long, run, until
from site_groups import (
    ENHANCED,
    GROUP_PROBLEM,
    Member,
    call_coordinator,
    commit,
    consume,
    read_commit,
    read_offset,
    translate,
    wait_for_offset,
    wait_for_round,
    write_transactions,
)
from site_records import Record, Writer, make_records, read, write
from sites import Site, check_results

LATEST = {"topicReplication": {"startingPosition": {"type": "LATEST"}}}
TWO_HOURS_MS = 7_200_000
CHUNKS, NOTES = 1, 2  # partitions of the state topic


@contextlib.contextmanager
def run_sites(source="klamm", target="klamm"):
    with Site("east", engine=source) as east, Site("west", engine=target) as west:
        east.create_topic("t")
        yield east, west


def configure_groups(**members):
    return {"consumerGroupReplication": members}


def name_state_topic(replicator):
    return f"__klamm_replicator_{replicator.spec['id']}"


def delete_group(site, group):
    call_coordinator(site, group, "DeleteGroups", {"groups_names": [group]}, 2,
                     lambda response: [response["results"][0]["error_code"]])


def check_every_offset(replicator, prefix="at", step=1):
    """Commits each offset of the source in a group of its own."""
    source, target = replicator.source, replicator.target
    offsets = range(0, source.query_offset("t") + 1, step)
    for offset in offsets:
        commit(source, f"{prefix}-{offset}", "t", offset, metadata=f"note {offset} é", epoch=0)
    copies, originals = replicator.wait_for_copy("t"), read(source, "t")
    for offset in offsets:
        wait_for_offset(replicator, f"{prefix}-{offset}", "t", translate(originals, copies, offset))
        found = read_commit(target, f"{prefix}-{offset}", replicator.name_at_target("t"))
        assert (found["metadata"], found["committed_leader_epoch"]) == (f"note {offset} é", -1), found
    return len(offsets)


def check_transactions(**engines):
    with run_sites(**engines) as (source, target), Replicator(source, target) as replicator:
        write_transactions(source, "t")
        count = check_every_offset(replicator)
        status = replicator.wait_for(lambda status: status["groups"]["count"] == count and status, "the count")
        assert not status["problems"] and status["groups"]["syncFailures"] == 0, status


def translates_every_offset_among_transactions():
    check_transactions()


@long
def translates_every_offset_of_a_compacted_topic():
    def is_compacted():
        write(source, "t", [Record(b"roll-%d" % source.query_offset("t"), b"")])
        keys = [record.key for record in read(source, "t")]
        return len(keys) == len(set(keys))
    with Site("east", properties={"log.cleaner.backoff.ms": 50}) as source, Site("west") as target:
        source.create_topic("t", config={"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 1})
        write(source, "t", [Record(b"%d" % (i * i % 41), b"%d" % i) for i in range(60)])
        until(is_compacted, 30, "the topic is compacted", 0.1)
        with Replicator(source, target) as replicator:
            check_every_offset(replicator)


def check_moving_group(protocol, **engines):
    with run_sites(**engines) as (source, target), Replicator(source, target, IDENTICAL) as replicator:
        write(source, "t", make_records(30))
        assert consume(source, "g", "t", 10, protocol) == list(range(10))
        wait_for_offset(replicator, "g", "t", replicator.wait_for_copy("t")[10].offset)
        assert consume(target, "g", "t", 10, protocol) == list(range(10, 20))


def a_classic_group_continues_at_the_target():
    check_moving_group("classic")


def a_consumer_protocol_group_continues_at_the_target():
    check_moving_group("consumer")


@long
def follows_rewinds_but_keeps_what_consumers_commit_at_the_target():
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL) as replicator:
        write(source, "t", make_records(30))
        copies = replicator.wait_for_copy("t")
        for offset in (20, 5):
            commit(source, "g", "t", offset)
            wait_for_offset(replicator, "g", "t", copies[offset].offset)
        with Member(target, "g", "t") as member:
            commit(source, "g", "t", 8)
            wait_for_round(replicator)
            assert read_offset(target, "g", "t") == copies[5].offset
            assert member.consume(10) == list(range(5, 15))
        replicator.kill()
        commit(source, "g", "t", 2)
        replicator.start()
        wait_for_round(replicator)
        assert read_offset(target, "g", "t") == copies[14].offset + 1
        commit(target, "g", "t", 0)
        wait_for_round(replicator)
        assert read_offset(target, "g", "t") == 0 and not replicator.read_status()["problems"]
        commit(source, "g", "t", 25)
        assert "both sides" in replicator.wait_for_problem(GROUP_PROBLEM, group="g")["message"]
        assert read_offset(target, "g", "t") == 0
        delete_group(target, "g")
        wait_for_offset(replicator, "g", "t", copies[25].offset)
        replicator.wait_for_no_problem()


@long
def does_not_rewrite_an_unchanged_offset_but_restores_a_deleted_one():
    with run_sites() as (source, target), Replicator(source, target) as replicator:
        write(source, "t", make_records(10))
        commit(source, "g", "t", 4)
        wait_for_offset(replicator, "g", "t", 4)
        wait_for_round(replicator)
        before = [target.read_end_offsets(topic) for topic in ("__consumer_offsets", name_state_topic(replicator))]
        wait_for_round(replicator)
        assert target.read_end_offsets("__consumer_offsets") == before[0]
        assert target.query_offset(name_state_topic(replicator), NOTES) == before[1][NOTES]
        delete_group(target, "g")
        wait_for_offset(replicator, "g", "t", 4)


@long
def corrects_a_group_that_was_ahead_of_the_position():
    with run_sites() as (source, target), Replicator(source, target) as replicator, Writer(source, True) as writer:
        write(source, "t", make_records(5))
        writer.write("t", make_records(5, 5))
        commit(source, "g", "t", 8)
        wait_for_offset(replicator, "g", "t", replicator.wait_for_copy("t")[-1].offset + 1)
        writer.commit()
        until(lambda: len(read(source, "t")) == 10, 30, "the transaction is committed")
        wait_for_offset(replicator, "g", "t", replicator.wait_for_copy("t")[8].offset)


@long
def latest_translates_only_groups_that_miss_nothing():
    with run_sites() as (source, target):
        write_transactions(source, "t")
        last = read(source, "t")[-1].offset
        commit(source, "behind", "t", last)
        commit(source, "current", "t", last + 1)
        with Replicator(source, target, LATEST) as replicator:
            problem = replicator.wait_for_problem(GROUP_PROBLEM, group="behind", topic="t", partition=0)
            assert f"offset {last}" in problem["message"], problem
            copies = replicator.wait_for_records("t", write(source, "t", make_records(5, 100)))
            wait_for_offset(replicator, "current", "t", copies[0].offset)
            assert read_offset(target, "behind", replicator.name_at_target("t")) == -1
            source.delete_records("t", 0, source.query_offset("t") - 3)
            wait_for_offset(replicator, "behind", "t", copies[2].offset)
            replicator.wait_for_no_problem()


@long
def applies_the_filter_and_both_switches():
    def list_synchronized():
        wait_for_round(replicator)
        return {group for group in ("a1", "a2", "a-test", "b") if read_offset(target, group, "t") >= 0}
    fixed = configure_groups(consumerGroupsToReplicate=["a.*"], consumerGroupsToExclude=[".*-test"],
                             detectAndCopyNewConsumerGroups=False)
    with run_sites() as (source, target):
        write(source, "t", make_records(10))
        for group in ("a1", "a-test", "b"):
            commit(source, group, "t", 3)
        with Replicator(source, target, IDENTICAL, fixed) as replicator:
            wait_for_offset(replicator, "a1", "t", 3)
            replicator.kill()
            commit(source, "a2", "t", 3)
            replicator.start()
            assert list_synchronized() == {"a1"}
            replicator.update(configure_groups(consumerGroupsToReplicate=["a.*", "c"]))
            assert list_synchronized() == {"a1", "a2"}

            replicator.update(configure_groups(synchroniseConsumerGroupOffsets=False))
            replicator.wait_for(lambda status: status["groups"]["count"] == 0, "no groups")
            commit(source, "a1", "t", 6)
            for _ in range(4):
                replicator.wait_for_next_status()
            assert read_offset(target, "a1", "t") == 3
            replicator.update(configure_groups(synchroniseConsumerGroupOffsets=True))
            wait_for_offset(replicator, "a1", "t", 6)


def list_chunks(replicator):
    latest = {record.key: record.value for record in read(replicator.target, name_state_topic(replicator), [CHUNKS])}
    return [key for key, value in latest.items() if value is not None]


def write_many_runs(site, count):
    """Each record is followed by a marker, and so becomes a run."""
    with Writer(site, True, config={"linger.ms": 0}) as writer:
        for record in make_records(count):
            writer.write("t", [record])
            writer.commit()
    until(lambda: site.query_offset("t") == 2 * count, 30, "the last marker is written")


@long
def rebuilds_its_cache_and_deletes_obsolete_chunks():
    with run_sites() as (source, target), Replicator(source, target) as replicator:
        write_many_runs(source, 330)
        check_every_offset(replicator, "first", 37)
        assert len(list_chunks(replicator)) == 4
        cache = replicator.dir / "data" / f"{name_state_topic(replicator)}.db"
        for prefix, damage in (("kept", lambda: None), ("missing", cache.unlink),
                               ("damaged", lambda: cache.write_bytes(b"x" * 9000))):
            replicator.stop()
            damage()
            replicator.start()
            check_every_offset(replicator, prefix, 41)

        expected = translate(read(source, "t"), replicator.wait_for_copy("t"), 400)
        source.delete_records("t", 0, 400)
        replicator.wait_for(lambda _: len(list_chunks(replicator)) == 2, "two chunks are deleted")
        replicator.kill()
        cache.unlink()
        commit(source, "late", "t", 3)
        replicator.start()
        wait_for_offset(replicator, "late", "t", expected)


@long
def a_recreated_topic_is_translated_only_after_it_is_resolved():
    with run_sites() as (source, target), Replicator(source, target) as replicator:
        write_many_runs(source, 100)
        commit(source, "g", "t", 20)
        old = replicator.wait_for_copy("t")
        wait_for_offset(replicator, "g", "t", old[10].offset)
        assert list_chunks(replicator)
        replicator.process.send_signal(signal.SIGSTOP)
        source.delete_topic("t")
        until(lambda: "t" not in source.list_topics(), 30, "the topic is deleted")
        new = write(source, source.create_topic("t"), make_records(10, 500))
        commit(source, "g", "t", 4)
        replicator.process.send_signal(signal.SIGCONT)
        problem = replicator.wait_for_problem("ReplicationError.SourceTopicRecreated")
        for _ in range(4):
            replicator.wait_for_next_status()
        assert read_offset(target, "g", replicator.name_at_target("t")) == old[10].offset
        replicator.resolve(problem)
        wait_for_offset(replicator, "g", "t", replicator.wait_for_records("t", old + new)[104].offset)
        replicator.wait_for(lambda _: not list_chunks(replicator), "the old chunks are deleted")


@long
def an_offset_beyond_a_truncation_continues_at_the_divergence():
    with Site("east", brokers=3, properties={"broker.session.timeout.ms": 3000, "min.insync.replicas": 1}) as source, \
            Site("west") as target, Replicator(source, target) as replicator:
        source.create_topic("t", config={"unclean.leader.election.enable": "true"}, assignment=[[2, 3]])
        _, leader, follower = source.brokers
        old = write(source, "t", make_records(10))
        commit(source, "g", "t", 5, epoch=0)
        follower.terminate()
        old += write(source, "t", make_records(10, 10))
        commit(source, "g", "t", 18, epoch=source.list_topics()["t"][0]["leader_epoch"])
        replicator.wait_for_copy("t")
        replicator.stop()
        leader.terminate()
        follower.start()
        source.wait_until_ready()
        source.wait_for_topic("t")
        new = write(source, "t", make_records(30, 100))
        replicator.start()
        replicator.resolve(replicator.wait_for_problem("ReplicationError.SourceTruncated"))
        wait_for_offset(replicator, "g", "t", replicator.wait_for_records("t", old + new)[20].offset)


@long
def a_fenced_process_commits_nothing():
    with run_sites() as (source, target), Replicator(source, target) as old:
        write(source, "t", make_records(10))
        commit(source, "g", "t", 3)
        wait_for_offset(old, "g", "t", 3)
        wait_for_round(old)
        old.process.send_signal(signal.SIGSTOP)
        with Replicator(source, target, {"id": old.spec["id"], "generation": 2}) as new:
            new.wait_until_running()
        commit(source, "g", "t", 6)
        old.process.send_signal(signal.SIGCONT)
        for _ in range(5):
            old.wait_for_next_status()
        assert read_offset(target, "g", old.name_at_target("t")) == 3


@long
def names_share_groups_and_synchronizes_the_others():
    with run_sites() as (source, target), Replicator(source, target) as replicator:
        write(source, "t", make_records(10))
        call_coordinator(source, "queue", "ShareGroupHeartbeat", {"member_id": "m", "subscribed_topic_names": ["t"]}, 1,
                         lambda response: [response["error_code"]])
        commit(source, "g", "t", 3)
        assert "share group" in replicator.wait_for_problem(GROUP_PROBLEM, group="queue")["message"]
        wait_for_offset(replicator, "g", "t", 3)
        assert replicator.read_status()["groups"]["syncFailures"] > 0
        replicator.update(configure_groups(consumerGroupsToExclude=["queue"]))
        replicator.wait_for_no_problem()


def join_and_leave_streams_group(site):
    join = {"rebalance_timeout_ms": 60_000, "active_tasks": [], "standby_tasks": [], "warmup_tasks": [],
            "process_id": "p", "client_tags": [],
            "topology": {"subtopologies": [{"subtopology_id": "0", "source_topics": ["t"]}]}}
    for message in (join, {"member_epoch": -1}):
        call_coordinator(site, "app", "StreamsGroupHeartbeat", {"member_id": "m", **message}, 0,
                         lambda response: [response["error_code"]])


@long
def synchronizes_a_streams_group():
    with run_sites() as (source, target), Replicator(source, target, IDENTICAL) as replicator:
        write(source, "t", make_records(10))
        join_and_leave_streams_group(source)
        commit(source, "app", "t", 3)
        wait_for_offset(replicator, "app", "t", 3)
        join_and_leave_streams_group(target)
        assert read_offset(target, "app", "t") == 3
        commit(source, "app", "t", 6)
        wait_for_offset(replicator, "app", "t", 6)


@contextlib.contextmanager
def run_both_ways(*changes, **engines):
    with run_sites(**engines) as (east, west), Replicator(east, west, IDENTICAL, *changes) as forward, \
            Replicator(west, east, IDENTICAL, *changes) as back:
        west.wait_for_topic("t")
        yield forward, back


def wait_for_next_record(replicator, number):
    """Waits until group g would continue with that record at the replicator's target."""
    def has_arrived(_):
        offset = read_offset(replicator.target, "g", "t")
        following = [record.key for record in read(replicator.target, "t") if record.offset >= offset]
        return offset >= 0 and following[:1] == [b"key-%d" % number]
    replicator.wait_for(has_arrived, f"the group is at record {number}")


def check_failback(**engines):
    with run_both_ways(ENHANCED, **engines) as (forward, back):
        east, west = forward.source, forward.target
        write(east, "t", make_records(20))
        assert consume(east, "g", "t", 5) == list(range(5))
        wait_for_next_record(forward, 5)
        assert consume(west, "g", "t", 5) == list(range(5, 10))
        wait_for_next_record(back, 10)
        write(west, "t", make_records(20, 20))
        assert consume(west, "g", "t", 15) == list(range(10, 25))
        wait_for_next_record(back, 25)
        assert consume(east, "g", "t", 10) == list(range(25, 35))
        wait_for_next_record(forward, 35)

        commit(east, "g", "t", 2)
        wait_for_next_record(forward, 2)
        wait_for_round(forward, back)
        before = [site.read_end_offsets("__consumer_offsets") for site in (east, west)]
        wait_for_round(forward, back)
        assert [site.read_end_offsets("__consumer_offsets") for site in (east, west)] == before
        assert read_offset(east, "g", "t") == 2
        assert not forward.read_status()["problems"] and not back.read_status()["problems"]


@long
def enhanced_lets_a_group_move_back_and_forth():
    check_failback()


def check_active_active(*changes):
    """Returns the groups that have an offset at the target, after checking that none would skip a record."""
    with run_both_ways(*changes) as (forward, back):
        east, west = forward.source, forward.target
        for turn in range(3):
            with Writer(east, config={"linger.ms": 0}) as here, Writer(west, config={"linger.ms": 0}) as there:
                here.write("t", make_records(3, 10 * turn))
                there.write("t", make_records(3, 10 * turn + 5))
        until(lambda: len(read(east, "t")) == len(read(west, "t")) == 18, 30, "both sides have all records")
        write(east, "t", make_records(1, 100))
        until(lambda: len(read(west, "t")) == 19, 30, "the last record is copied")
        originals, copies = read(east, "t"), read(west, "t")
        for record in originals:
            commit(east, f"at-{record.offset}", "t", record.offset)
        wait_for_offset(forward, f"at-{originals[-1].offset}", "t", copies[-1].offset)
        wait_for_round(forward, back)
        translated = set()
        for record in originals:
            offset = read_offset(west, f"at-{record.offset}", "t")
            unread = {r.key for r in originals if r.offset >= record.offset}
            assert offset < 0 or unread <= {r.key for r in copies if r.offset >= offset}, (record, offset)
            assert read_offset(east, f"at-{record.offset}", "t") == record.offset
            if offset >= 0:
                translated.add(record.key)
        return translated, {record.key for record in originals}


@long
def enhanced_skips_nothing_with_producers_on_both_sides():
    translated, everything = check_active_active(ENHANCED)
    assert translated == everything


@long
def legacy_skips_nothing_and_translates_nothing_back():
    translated, _ = check_active_active()
    assert b"key-100" in translated and all(int(key.removeprefix(b"key-")) % 10 < 5 for key in translated), translated


@long
def fails_back_after_the_opposite_replicator_was_deleted():
    with run_sites() as (east, west):
        write(east, "t", make_records(20))
        with Replicator(east, west, IDENTICAL, ENHANCED) as forward:
            commit(east, "g", "t", 5)
            wait_for_next_record(forward, 5)
            forward.wait_for_copy("t")
        assert consume(west, "g", "t", 5) == list(range(5, 10))
        with Replicator(west, east, IDENTICAL, ENHANCED, LATEST) as back:
            wait_for_next_record(back, 10)
            write(west, "t", make_records(20, 20))
            assert consume(west, "g", "t", 15) == list(range(10, 25))
            wait_for_next_record(back, 25)

            write(east, "t", make_records(1, 999))
            write(west, "t", make_records(10, 40))
            assert consume(west, "g", "t", 20) == list(range(25, 45))
            problem = back.wait_for_problem(GROUP_PROBLEM, group="g", topic="t")
            assert name_state_topic(forward) in problem["message"], problem
            wait_for_next_record(back, 999)
            west.delete_topic(name_state_topic(forward))
            wait_for_next_record(back, 45)
            back.wait_for(lambda status: not find_problems(status, GROUP_PROBLEM), "the problem ends")


@long
def ignores_an_opposite_position_that_has_been_behind_for_an_hour():
    """The record that would hold the group is too far away for the first scan, which makes 64 fetches. Each copy before
    it takes one, because two do not fit in a batch."""
    with run_sites() as (east, west):
        write(east, "t", make_records(1))
        with Replicator(east, west, IDENTICAL, ENHANCED) as forward:
            forward.wait_for_copy("t")
        state = read(west, name_state_topic(forward), [0])
        write(west, name_state_topic(forward), [record._replace(timestamp=record.timestamp - TWO_HOURS_MS)
                                                for record in state])
        write(west, "t", [record._replace(timestamp=record.timestamp - TWO_HOURS_MS)
                          for record in make_records(120, 1, size=600_000)])
        with Replicator(west, east, IDENTICAL, ENHANCED) as back:
            until(lambda: east.query_offset("t", committed=True) > 121, 30, "the records are copied")
            write(east, "t", make_records(1, 999))
            commit(west, "g", "t", write(west, "t", make_records(1, 500))[0].offset)
            wait_for_next_record(back, 500)


@long
def synchronizes_many_groups_while_brokers_fail():
    def commit_all(shift):
        for number in range(120):
            commit(source, f"g{number}", "many", number % 7 + shift, number % 6)

    def check_all(shift):
        for number in range(120):
            copies = [record for record in copied if record.partition == number % 6]
            wait_for_offset(replicator, f"g{number}", "many", copies[number % 7 + shift].offset, number % 6)
    quick = {"broker.session.timeout.ms": 3000}
    with Site("east", 3, properties=quick) as source, Site("west", 3, properties=quick) as target, \
            Replicator(source, target) as replicator:
        write(source, source.create_topic("many", 6), make_records(120, partitions=6))
        copied = replicator.wait_for_copy("many")
        commit_all(0)
        check_all(0)
        source.brokers[0].kill()
        target.brokers[1].kill()
        commit_all(9)
        check_all(9)


@long
def names_a_group_that_is_not_authorized():
    properties = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                  "allow.everyone.if.no.acl.found": "true"}
    describe_only = {"resource_type": 3, "resource_name": "secret", "resource_pattern_type": 3, "principal": "User:*",
                     "host": "*", "operation": 8, "permission_type": 3}
    with Site("east") as source, Site("west", properties=properties) as target:
        check_results(target.call("CreateAcls", {"creations": [describe_only]}, version=3)["results"])
        write(source, source.create_topic("t"), make_records(10))
        for group in ("secret", "visible"):
            commit(source, group, "t", 3)
        with Replicator(source, target) as replicator:
            problem = replicator.wait_for_problem(GROUP_PROBLEM, group="secret")
            assert "at the target: GROUP_AUTHORIZATION_FAILED" in problem["message"], problem
            wait_for_offset(replicator, "visible", "t", 3)
            check_results(target.call("CreateAcls", {"creations": [{**describe_only, "operation": 3}]},
                                      version=3)["results"])
            wait_for_offset(replicator, "secret", "t", 3)
            replicator.wait_for_no_problem()


def check_apache(engine):
    check_transactions(source=engine)
    check_moving_group("classic", target=engine)
    check_failback(source=engine)


@long
def works_with_apache_kafka():
    check_apache("apache")
    check_moving_group("consumer", source="apache")
    check_moving_group("consumer", target="apache")
    check_apache("apache3")


if __name__ == "__main__":
    run([
        translates_every_offset_among_transactions,
        a_classic_group_continues_at_the_target,
        a_consumer_protocol_group_continues_at_the_target,
        translates_every_offset_of_a_compacted_topic,
        follows_rewinds_but_keeps_what_consumers_commit_at_the_target,
        does_not_rewrite_an_unchanged_offset_but_restores_a_deleted_one,
        corrects_a_group_that_was_ahead_of_the_position,
        latest_translates_only_groups_that_miss_nothing,
        applies_the_filter_and_both_switches,
        rebuilds_its_cache_and_deletes_obsolete_chunks,
        a_recreated_topic_is_translated_only_after_it_is_resolved,
        an_offset_beyond_a_truncation_continues_at_the_divergence,
        a_fenced_process_commits_nothing,
        names_share_groups_and_synchronizes_the_others,
        synchronizes_a_streams_group,
        enhanced_lets_a_group_move_back_and_forth,
        enhanced_skips_nothing_with_producers_on_both_sides,
        legacy_skips_nothing_and_translates_nothing_back,
        fails_back_after_the_opposite_replicator_was_deleted,
        ignores_an_opposite_position_that_has_been_behind_for_an_hour,
        synchronizes_many_groups_while_brokers_fail,
        names_a_group_that_is_not_authorized,
        works_with_apache_kafka,
    ], together=4)
