"""Each failure has a named problem and a way out, and leaves the other partitions copying."""
import contextlib
import random
import shutil
import signal

from by_hand import Replicator, find_problems, make_alias
from confluent_kafka.admin import ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion
from harness import PATIENCE, SEED, long, run, until
from nodes import new_cluster_id
from site_records import Record, Stream, Writer, check_same, make_records, read, write
from sites import Site

DELETED = "ReplicationError.SourceRecordsDeleted"
TRUNCATED = "ReplicationError.SourceTruncated"
TOO_LARGE = "ReplicationError.RecordTooLarge"
REJECTED = "ReplicationError.RecordRejected"
OWN_CONFIGURATIONS = {"topicReplication": {"copyTopicConfigurations": False}}
QUICK_FAILOVER = {"broker.session.timeout.ms": 3000}
MIB = 1 << 20
MEMORY_LIMIT = 128 * MIB


@contextlib.contextmanager
def run_sites(source=None, target=None):
    """The source has the topic `other`, which no test damages."""
    with Site("east", **(source or {})) as east, Site("west", **(target or {})) as west:
        east.create_topic("other")
        yield east, west


def check_others_continue(replicator, healthy_partition=None):
    if healthy_partition is not None:
        write(replicator.source, "t", make_records(3, 9000, partition=healthy_partition))
        replicator.wait_for_copy("t", [healthy_partition])
    write(replicator.source, "other", make_records(3))
    replicator.wait_for_copy("other")


def check_stopped(replicator, expected, partition=0):
    check_same(expected, read(replicator.target, replicator.name_at_target("t"), [partition]))


def restart(replicator):
    replicator.kill()
    replicator.start()


def create_target_topic(source, target, **options):
    return target.create_topic(f"{make_alias(source)}.t", **options)


def records_deleted_before_they_were_copied():
    with run_sites() as (source, target), Replicator(source, target) as replicator:
        expected = write(source, source.create_topic("t", 2), make_records(10))
        replicator.wait_for_copy("t")
        replicator.stop()
        expected += write(source, "t", make_records(20, 10))[13:]
        source.delete_records("t", 0, 23)
        replicator.start()
        problem = replicator.wait_for_problem(DELETED, topic="t", partition=0)
        assert "13" in problem["message"], problem
        replicator.wait_for_records("t", expected)
        check_others_continue(replicator, 1)

        restart(replicator)
        assert replicator.wait_for_problem(DELETED, topic="t", partition=0)["token"] == problem["token"]
        replicator.resolve(problem)
        replicator.wait_for_no_problem()

        replicator.stop()  # the old resolution must not accept another loss
        expected += write(source, "t", make_records(10, 30))[5:]
        source.delete_records("t", 0, 35)
        replicator.start()
        assert replicator.wait_for_problem(DELETED, topic="t", partition=0)["token"] != problem["token"]
        replicator.wait_for_records("t", expected, [0])


def deleting_copied_records_is_no_problem():
    with run_sites() as (source, target), Writer(source, True) as writer:
        expected = writer.write(source.create_topic("t"), make_records(10))
        writer.commit()
        with Replicator(source, target) as replicator:
            replicator.wait_for_records("t", expected)
            replicator.stop()
            source.delete_records("t", 0, source.read_end_offsets("t")[0])
            expected += write(source, "t", make_records(5, 10))
            replicator.start()
            replicator.wait_for_records("t", expected)
            assert not replicator.wait_for_next_status()["problems"]


def check_recreated_source(is_running, **sites):
    with run_sites(**sites) as (source, target):
        old = write(source, source.create_topic("t"), make_records(10))
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")
            if not is_running:
                replicator.stop()
            source.delete_topic("t")
            new = write(source, source.create_topic("t"), make_records(30, 100))  # the old position is in range
            if not is_running:
                replicator.start()
            problem = replicator.wait_for_problem("ReplicationError.SourceTopicRecreated", topic="t")
            check_others_continue(replicator)
            check_stopped(replicator, old)
            replicator.resolve(problem)
            replicator.wait_for_records("t", old + new)
            replicator.wait_for_no_problem()

            restart(replicator)
            replicator.wait_for_records("t", old + new + write(source, "t", make_records(5, 200)))


def source_topic_recreated_while_copying():
    check_recreated_source(True)


def source_topic_recreated_between_runs():
    check_recreated_source(False)


def source_topic_deleted():
    with run_sites() as (source, target):
        written = write(source, source.create_topic("t"), make_records(10))
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")
            source.delete_topic("t")
            replicator.wait_for_problem("ReplicationError.SourceTopicDeleted", topic="t")
            check_others_continue(replicator)
            check_stopped(replicator, written)
            assert "t" not in source.list_topics()


def check_truncation_is_resolved(replicator, old, new):
    problem = replicator.wait_for_problem(TRUNCATED, topic="t", partition=0)
    check_others_continue(replicator, 1)
    check_stopped(replicator, old)
    replicator.resolve(problem)
    replicator.wait_for_records("t", old + new, [0])
    replicator.wait_for_no_problem(TRUNCATED)


def source_truncated_by_an_unclean_election():
    """The new log grows past the replicator's position, so only the leader epochs show the divergence."""
    with run_sites({"brokers": 3, "properties": QUICK_FAILOVER}) as (source, target):
        source.create_topic("t", config={"unclean.leader.election.enable": "true", "min.insync.replicas": 1},
                            assignment=[[2, 3], [1, 2]])
        _, leader, follower = source.brokers
        old = write(source, "t", make_records(10))
        follower.terminate()
        old += write(source, "t", make_records(10, 10))
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")
            replicator.stop()
            leader.terminate()
            follower.start()
            source.wait_until_ready()
            source.wait_for_topic("t", 2)
            new = write(source, "t", make_records(30, 100))
            assert new[0].offset == 10
            leader.start()
            source.wait_until_ready()
            replicator.start()
            check_truncation_is_resolved(replicator, old, new)


def check_restored_source(**sites):
    """The log is shorter than the running replicator's position."""
    with run_sites(**sites) as (source, target):
        broker = source.brokers[0]

        def restart_broker(change):
            broker.terminate()
            change()
            broker.start()
            source.wait_until_ready()
            source.wait_for_topic("t", 2)

        def restore():
            shutil.rmtree(broker.dir / "data")
            (broker.dir / "backup").rename(broker.dir / "data")
        old = write(source, source.create_topic("t", 2), make_records(10))
        restart_broker(lambda: shutil.copytree(broker.dir / "data", broker.dir / "backup"))
        old += write(source, "t", make_records(20, 10))
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")
            restart_broker(restore)
            replicator.wait_for_problem(TRUNCATED, topic="t", partition=0)
            check_truncation_is_resolved(replicator, old, write(source, "t", make_records(5, 100)))


def source_truncated_by_a_restore():
    check_restored_source()


def check_recreated_target(**sites):
    with run_sites(**sites) as (source, target):
        write(source, source.create_topic("t"), make_records(10))
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")
            replicator.process.send_signal(signal.SIGSTOP)
            target.delete_topic(replicator.name_at_target("t"))
            create_target_topic(source, target)
            write(source, "t", make_records(10, 10))
            replicator.process.send_signal(signal.SIGCONT)
            problem = replicator.wait_for_problem("ReplicationError.TargetTopicRecreated", topic="t")
            check_others_continue(replicator)
            check_stopped(replicator, [])
            replicator.resolve(problem)
            replicator.wait_for_copy("t")
            replicator.wait_for_no_problem()


def target_topic_recreated():
    check_recreated_target()


def check_skipping(code, config, spoil, **sites):
    """Records 5 and 12 are unacceptable. All records share one source batch."""
    with run_sites(**sites) as (source, target):
        source.create_topic("t", 2)
        create_target_topic(source, target, partitions=2, config=config)
        written = write(source, "t", [spoil(r) if i in (5, 12) else r for i, r in enumerate(make_records(20))], "lz4")
        with Replicator(source, target, OWN_CONFIGURATIONS) as replicator:
            first = replicator.wait_for_problem(code, topic="t", partition=0)
            replicator.wait_for_records("t", written[:5], [0])
            check_others_continue(replicator, 1)
            check_stopped(replicator, written[:5])
            totals = replicator.wait_for_next_status()["totals"]
            assert totals["failures"] > 0 and totals["messageLag"] >= 15, totals

            replicator.resolve(first)
            second = replicator.wait_for(lambda status: [p for p in find_problems(status, code, topic="t")
                                                         if p["token"] != first["token"]], "the second record")[0]
            replicator.wait_for_records("t", written[:5] + written[6:12], [0])
            replicator.resolve(second)
            replicator.wait_for_records("t", written[:5] + written[6:12] + written[13:], [0])
            replicator.wait_for_no_problem()


def enlarge(record):
    return record._replace(value=random.Random(SEED).randbytes(50_000))


def record_too_large_is_skipped_only_on_request(**sites):
    check_skipping(TOO_LARGE, {"max.message.bytes": 20_000}, enlarge, **sites)


def record_without_a_key_is_rejected_by_a_compacted_target(**sites):
    check_skipping(REJECTED, {"cleanup.policy": "compact"}, lambda record: record._replace(key=None), **sites)


def record_with_an_old_timestamp_is_rejected(**sites):
    check_skipping(REJECTED, {"message.timestamp.before.max.ms": 86_400_000},
                   lambda record: record._replace(timestamp=record.timestamp - 2 * 86_400_000), **sites)


def record_too_large_is_copied_once_the_limit_is_raised():
    with run_sites() as (source, target):
        topic = create_target_topic(source, target, config={"max.message.bytes": 20_000})
        fitting = write(source, source.create_topic("t"), make_records(100, size=3000))  # their batch does not fit
        write(source, "t", [enlarge(record) for record in make_records(2, 100)])
        with Replicator(source, target, OWN_CONFIGURATIONS) as replicator:
            replicator.wait_for_problem(TOO_LARGE, topic="t", partition=0)
            replicator.wait_for_records("t", fitting)
            target.configure_topic(topic, {"max.message.bytes": 100_000})
            replicator.wait_for_copy("t")
            replicator.wait_for_no_problem()


def check_unreachable(side, number):
    with run_sites() as (source, target):
        write(source, source.create_topic("t"), make_records(10))
        broker = {"source": source, "target": target}[side].brokers[0]
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")
            replicator.wait_until_running()
            broker.signal(number)
            if side == "target":
                write(source, "t", make_records(10, 10))
            replicator.wait_for_problem(f"ConnectivityError.{side.title()}Unreachable", 60)
            status = replicator.read_status()
            assert status["state"] == "RUNNING" and not status[side]["reachable"], status
            assert status["totals"]["messageLag"] in ((None,) if side == "source" else (None, 10)), status
            if number == signal.SIGKILL:
                broker.kill()
                broker.start()
            broker.signal(signal.SIGCONT)
            source.wait_until_ready()
            source.wait_for_topic("t")
            target.wait_until_ready()
            write(source, "t", make_records(10, 20))
            replicator.wait_for_copy("t")
            replicator.wait_for_no_problem()


def source_unreachable():
    check_unreachable("source", signal.SIGKILL)


def target_unreachable():
    check_unreachable("target", signal.SIGKILL)


@long
def source_silent():
    check_unreachable("source", signal.SIGSTOP)


@long
def target_silent():
    check_unreachable("target", signal.SIGSTOP)


def check_failed_start(replicator, code, correction):
    replicator.wait_for_problem(code)
    assert replicator.wait_for_next_status()["state"] == "STARTING"
    assert replicator.name_at_target("other") not in replicator.target.list_topics()
    replicator.update(correction)
    check_others_continue(replicator)
    replicator.wait_for_no_problem()


def check_wrong_cluster_id(side):
    with run_sites() as (source, target), \
            Replicator(source, target, {side: {"clusterId": new_cluster_id()}}) as replicator:
        code = f"ConnectivityError.{side.title()}ApacheClusterIdInvalid"
        actual = {"source": source, "target": target}[side].id
        assert actual in replicator.wait_for_problem(code)["message"]
        assert not target.list_topics()
        check_failed_start(replicator, code, {side: {"clusterId": actual}})


def wrong_source_cluster_id():
    check_wrong_cluster_id("source")


def wrong_target_cluster_id():
    check_wrong_cluster_id("target")


def check_wrong_password(side):
    secured = {"listeners": {"SCRAM": (9096, "SASL_PLAINTEXT")},
               "properties": {"sasl.enabled.mechanisms": "SCRAM-SHA-512"}}
    with run_sites(**{side: secured}) as (source, target):
        site = {"source": source, "target": target}[side]
        admin = site.make_admin()
        user = UserScramCredentialUpsertion("copier", ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096),
                                            b"right-password")
        admin.alter_user_scram_credentials([user])["copier"].result(30 * PATIENCE)
        login = {"bootstrap": site.bootstrap("SCRAM"),
                 "sasl": {"mechanism": "SCRAM-SHA-512", "username": "copier", "password": "wrong-password"}}
        with Replicator(source, target, {side: login}) as replicator:
            code = f"AuthenticationError.{side.title()}"
            replicator.wait_for_problem(code)
            status = replicator.read_status()
            assert status[side]["authErrors"] > 0, status
            check_failed_start(replicator, code, {side: {"sasl": {"password": "right-password"}}})
            assert "-password" not in f"{status} {replicator.read_log()}"
        with Replicator(source, target, {side: {"bootstrap": login["bootstrap"]}}) as replicator:
            problem = replicator.wait_for_problem(f"ConnectivityError.{side.title()}Unreachable")
            assert "may require SASL" in problem["message"], problem


def wrong_source_password():
    check_wrong_password("source")


def wrong_target_password():
    check_wrong_password("target")


def check_offline_partition(side):
    """Partition 0 has its only replica on broker 3, which is killed while records flow."""
    assignment = {"config": {"min.insync.replicas": 1}, "assignment": [[3], [1]]}
    with run_sites(**{side: {"brokers": 3, "properties": QUICK_FAILOVER}}) as (source, target):
        site = {"source": source, "target": target}[side]
        source.create_topic("t", **(assignment if side == "source" else {"partitions": 2}))
        create_target_topic(source, target, **(assignment if side == "target" else {"partitions": 2}))
        with Replicator(source, target, OWN_CONFIGURATIONS) as replicator:
            with Stream(source, "t", 2) as stream:
                stream.wait_for_progress(replicator)
                if side == "source":
                    stream.finish()
                site.brokers[2].kill()
                replicator.wait_for_problem(f"ReplicationError.{side.title()}PartitionUnavailable", topic="t",
                                            partition=0)
            check_others_continue(replicator, 1)
            restart(replicator)
            check_others_continue(replicator, 1)
            site.brokers[2].start()
            site.wait_until_ready()
            source.wait_for_topic("t", 2)
            write(source, "t", make_records(5, 8000))
            replicator.wait_for_copy("t")
            replicator.wait_for_no_problem()


@long
def target_partition_offline():
    check_offline_partition("target")


@long
def source_partition_offline():
    check_offline_partition("source")


def check_memory_with_a_stalled_target(partitions, fill):
    """`fill(source)` writes the backlog, and returns the number of records."""
    with run_sites() as (source, target):
        source.create_topic("t", partitions)
        with Replicator(source, target) as replicator:
            check_others_continue(replicator)
            target.brokers[0].signal(signal.SIGSTOP)
            count = fill(source)
            for _ in range(3):
                replicator.wait_for_next_status()
            target.brokers[0].signal(signal.SIGCONT)
            replicator.wait_for(lambda status: status["totals"]["records"] >= count + 3, "the backlog is copied", 120)
            assert replicator.read_status()["totals"]["records"] == count + 3
            peak = replicator.read_peak_memory()
    assert peak < MEMORY_LIMIT, f"{peak // MIB} MiB"
    return f"peak {peak // MIB} MiB"


@long
def memory_is_bounded_with_a_large_backlog():
    def fill(source):
        value = random.Random(SEED).randbytes(100_000)
        with Writer(source) as writer:
            return sum(len(writer.write("t", [Record(None, value, partition=i % 200) for i in range(1000)]))
                       for _ in range(6))
    return check_memory_with_a_stalled_target(200, fill)


@long
def memory_is_bounded_with_highly_compressible_batches():
    """Each batch takes a few KiB at the source, and 15 MB at the target."""
    def fill(source):
        with Writer(source, codec="zstd", config={"batch.size": 64 * MIB, "linger.ms": 5000}) as writer:
            return sum(len(writer.write("t", [Record(None, bytes(100_000), partition=p)] * 150)) for p in range(40))
    return check_memory_with_a_stalled_target(40, fill)


@long
def a_huge_compressed_record_stops_only_its_partition():
    with run_sites() as (source, target):
        before = write(source, source.create_topic("t", 2), make_records(5))
        write(source, "t", [Record(b"huge", bytes(40 * MIB))], "zstd")
        after = write(source, "t", make_records(5, 5))
        with Replicator(source, target) as replicator:
            problem = replicator.wait_for_problem(None, topic="t", partition=0)
            assert problem["code"] in (TOO_LARGE, "ReplicationError.SourceBatchUnreadable"), problem
            check_others_continue(replicator, 1)
            replicator.resolve(problem)
            replicator.wait_for_records("t", before + after, [0])
            assert replicator.read_peak_memory() < 2 * MEMORY_LIMIT


@long
def a_quota_slows_copying_without_aborts():
    """The backlog needs longer than a request may take."""
    with run_sites() as (source, target):
        quota = {"entity": [{"entity_type": "client-id", "entity_name": "klamm-replicator"}],
                 "ops": [{"key": "producer_byte_rate", "value": 300_000.0, "remove": False}]}
        response = target.call("AlterClientQuotas", {"entries": [quota], "validate_only": False}, version=1)
        assert response["entries"][0]["error_code"] == 0, response
        written = write(source, source.create_topic("t", 8), make_records(1600, partitions=8, size=10_000))
        with Replicator(source, target) as replicator:
            status = replicator.wait_for(lambda s: s["totals"]["records"] == len(written) and s, "all is copied", 120)
            assert status["target"]["throttleMs"] > 0 and status["totals"]["failures"] == 0, status
            check_same(written, read(target, replicator.name_at_target("t"), isolation="read_uncommitted"))


def a_deleted_state_topic_does_not_cause_duplicates():
    with run_sites() as (source, target):
        write(source, source.create_topic("t"), make_records(10))
        with Replicator(source, target) as replicator:
            replicator.wait_for_copy("t")
            target.delete_topic(f"__klamm_replicator_{replicator.spec['id']}")
            written = read(source, "t") + write(source, "t", make_records(10, 10))

            def is_reported_or_copied():
                return find_problems(replicator.read_status(), "ReplicationError.StateTopicUnusable") or \
                    len(read(target, replicator.name_at_target("t"))) >= len(written)
            until(is_reported_or_copied, 30, "the loss of the state topic is reported or repaired", 0.1)
            found = read(target, replicator.name_at_target("t"))
            check_same(written[:len(found)], found)


def check_with_apache(engine):
    apache = {"engine": engine}
    check_recreated_source(True, source=apache)
    check_restored_source(source=apache)
    check_recreated_target(target=apache)
    record_too_large_is_skipped_only_on_request(target=apache)
    record_without_a_key_is_rejected_by_a_compacted_target(target=apache)
    record_with_an_old_timestamp_is_rejected(target=apache)


@long
def failures_at_apache_kafka_4():
    check_with_apache("apache")


@long
def failures_at_apache_kafka_3():
    check_with_apache("apache3")


if __name__ == "__main__":
    run([
        target_partition_offline,
        source_partition_offline,
        source_unreachable,
        target_unreachable,
        source_truncated_by_an_unclean_election,
        source_truncated_by_a_restore,
        records_deleted_before_they_were_copied,
        record_too_large_is_skipped_only_on_request,
        record_too_large_is_copied_once_the_limit_is_raised,
        record_without_a_key_is_rejected_by_a_compacted_target,
        record_with_an_old_timestamp_is_rejected,
        source_topic_recreated_while_copying,
        source_topic_recreated_between_runs,
        source_topic_deleted,
        target_topic_recreated,
        deleting_copied_records_is_no_problem,
        a_deleted_state_topic_does_not_cause_duplicates,
        wrong_source_cluster_id,
        wrong_target_cluster_id,
        wrong_source_password,
        wrong_target_password,
        a_quota_slows_copying_without_aborts,
        source_silent,
        target_silent,
        memory_is_bounded_with_a_large_backlog,
        memory_is_bounded_with_highly_compressible_batches,
        a_huge_compressed_record_stops_only_its_partition,
        failures_at_apache_kafka_4,
        failures_at_apache_kafka_3,
    ], together=8)
