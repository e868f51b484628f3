"""Restore points of standalone Express brokers, and `klamm-broker format --restore`."""
import os
import random
import shutil
import signal
import time

from confluent_kafka import KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    ConfigResource,
    ResourcePatternType,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from express import PARTITIONS, ExpressCluster, Transactor, check_transactions
from harness import PATIENCE, SEED, long, run, until
from replication_test import write
from tiered import EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, MIB

COMPACTED = {"cleanup.policy": "compact"}
NO_HISTORY = {"klamm.express.history.retention.ms": 0}
SMALL_BATCHES = {"batch.size": 20_000}


def numbers(messages):
    return [int(m.value()[:20]) for m in messages]


def run_and_restore(c, histories, rng, commits, disturb=lambda: None):
    workers = [Transactor(c, name, rng.getrandbits(32), history) for name, history in histories.items()]
    known = sum(map(len, histories.values()))
    for w in workers:
        w.start()
    until(lambda: all(w.count_commits() for w in workers), 60, "each producer has committed")
    disturb()
    c.wait_point()
    until(lambda: sum(map(len, histories.values())) >= known + commits, 60, f"{commits} commits")
    c.wait_point()
    c.destroy()
    for w in workers:
        w.is_stopping = True
    cut_time = int(c.stored("points")[-1].name.split("_")[1]) / 1000
    c.restore("events", "state")
    for w in workers:  # the survivors get a chance to commit a transaction whose first records are lost
        w.join(0.5)
    assert check_transactions(c, histories, cut_time) > known


def create_topics(c):
    c.topic("events", PARTITIONS, {"segment.bytes": str(MIB), "local.retention.bytes": "1"})
    c.topic("state", PARTITIONS, COMPACTED)
    return {f"p{i}": {} for i in range(4)}


def transactions_are_whole_after_all_nodes_are_lost():
    with ExpressCluster({"klamm.express.upload.bytes": 5000}) as c:
        run_and_restore(c, create_topics(c), random.Random(SEED), 60)


@long
def a_restored_cluster_can_be_restored_again_and_again():
    rng = random.Random(SEED)
    with ExpressCluster({"klamm.express.upload.bytes": 20_000}, log_dirs=("a", "b")) as c:
        def restart_a_broker():
            victim = rng.choice(c.brokers)
            assert victim.terminate()
            c.wait_point()
            victim.start()
        histories = create_topics(c)
        for _ in range(int(os.environ.get("KLAMM_RESTORES", "5"))):
            run_and_restore(c, histories, rng, 200, restart_a_broker)


def a_transaction_that_was_open_is_aborted_although_its_commit_was_uploaded():
    with ExpressCluster({"klamm.express.upload.bytes": 1, "klamm.express.upload.ms": 100}) as c:
        c.topic("t", config={"segment.bytes": str(MIB), "local.retention.bytes": "1"})
        producer = Producer({"bootstrap.servers": c.bootstrap(), "transactional.id": "x", "log_level": 0})
        producer.init_transactions(20 * PATIENCE)
        assert not write(c, "t", 10, 100)
        producer.begin_transaction()
        producer.produce("t", b"open")
        assert producer.flush(20 * PATIENCE) == 0
        c.wait_point()
        saved = c.dir / "saved"
        for b in c.brokers:  # keeps the point and its packs from changing during the copy
            b.signal(signal.SIGSTOP)
        for folder in ("points", "packs"):
            shutil.copytree(c.stored(folder)[0].parent, saved / folder)
        for b in c.brokers:
            b.signal(signal.SIGCONT)
        producer.commit_transaction(20 * PATIENCE)
        until(lambda: any(int(p.name[:20]) == 12 and p.parent.name == "0" for p in c.objects()), 30, "the upload")
        producer.begin_transaction()
        c.destroy()
        for folder in ("points", "packs"):
            shutil.rmtree(c.stored(folder)[0].parent)
            shutil.copytree(saved / folder, next(c.store.glob("v1/*")) / folder)
        c.restore("t")
        assert numbers(c.read_topic("t")) == list(range(10))

        try:
            producer.produce("t", b"survivor")
            producer.commit_transaction(20 * PATIENCE)
            raise AssertionError("the old producer was not fenced")
        except KafkaException as e:
            assert e.args[0].fatal() or e.args[0].txn_requires_abort(), e
        assert not write(c, "t", 3000, 1000, **SMALL_BATCHES)
        until(lambda: c.offset("t", EARLIEST_LOCAL) > 12, 30, "the transaction is only remote")
        assert numbers(c.read_topic("t")) == list(range(10)) + list(range(3000))


def metadata_and_offsets_are_restored_from_encrypted_objects():
    c = ExpressCluster({"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                        "super.users": "User:ANONYMOUS", **NO_HISTORY})
    key = c.dir / "key"
    key.write_text("ab" * 32)
    c.extra["klamm.remote.key.file"] = key
    acl = AclBinding(ResourceType.TOPIC, "secret-topic", ResourcePatternType.LITERAL, "User:alice", "*",
                     AclOperation.READ, AclPermissionType.ALLOW)
    with c:
        c.topic("secret-topic", config={"retention.ms": "123456789"})
        c.topic("empty", 3)
        admin = c.admin()
        admin.create_acls([acl])[acl].result()
        credential = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096)
        admin.alter_user_scram_credentials([UserScramCredentialUpsertion("alice", credential, b"pw")])["alice"].result()
        assert not write(c, "secret-topic", 300, 1000, **SMALL_BATCHES)
        until(lambda: c.offset("secret-topic", LATEST_TIERED) > 0, 30, "an upload from the active segment")
        assert not write(c, "secret-topic", 5, 1000)
        c.delete_records("secret-topic", 7)
        group = c.consumer("g")
        group.commit(offsets=[TopicPartition("secret-topic", 0, 303)], asynchronous=False)
        group.close()
        c.wait_point()
        c.wait_point()
        c.destroy()
        assert not any(b"secret-topic" in p.read_bytes() for p in c.store.rglob("*") if p.is_file())

        key.write_text("cd" * 32)
        assert "or the key is wrong" in c.format_restored(c.brokers[0]).stderr
        key.write_text("ab" * 32)
        c.restore("secret-topic", "empty")
        assert c.offset("secret-topic", EARLIEST) == 7
        assert numbers(c.read_topic("secret-topic")) == list(range(7, 300)) + list(range(5))
        assert c.read_topic("empty", 3) == []
        admin, resource = c.admin(), ConfigResource("topic", "secret-topic")
        assert admin.describe_configs([resource])[resource].result()["retention.ms"].value == "123456789"
        everything = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY,
                                      AclPermissionType.ANY)
        assert admin.describe_acls(everything).result() == [acl]
        assert list(admin.describe_user_scram_credentials().result()) == ["alice"]
        group = c.consumer("g")
        assert group.committed([TopicPartition("secret-topic", 0)], 20 * PATIENCE)[0].offset == 303
        group.close()

        admin.delete_topics(["secret-topic"])["secret-topic"].result()
        until(lambda: len(list(c.store.glob("v1/*/topics/*/0/*.segment"))) == 0, 30, "the objects are deleted")


def a_damaged_restore_point_is_refused_and_the_restore_can_be_repeated():
    with ExpressCluster({"klamm.express.upload.bytes": 10 * MIB, **NO_HISTORY}) as c:
        c.topic("t", 3)
        assert not write(c, "t", 100, 1000)
        c.wait_point()
        c.wait_point()
        c.destroy()
        store_id, broker = next(c.store.glob("v1/*")).name, c.brokers[0]
        assert "only the newest" in c.format_restored(broker, f"{store_id}/{c.stored('points')[-2].name}").stderr
        assert "no restore point" in c.format_restored(broker, "A" * 21 + "Q").stderr
        assert "STORE_ID" in c.format_restored(broker, "nonsense").stderr
        pack = max(c.stored("packs"), key=lambda p: p.stat().st_size)
        whole = pack.read_bytes()
        for damaged, reason in ((whole[:-100], "truncated"), (whole[:500] + b"!" + whole[501:], "corrupt"), (None, "")):
            pack.unlink()
            if damaged:
                pack.write_bytes(damaged)
            results = [c.format_restored(b) for b in c.brokers]
            failed = [b for b, r in zip(c.brokers, results, strict=True) if r.returncode]
            assert failed and all(pack.name in r.stderr and reason in r.stderr for r in results if r.returncode)
            assert not any((b.dir / "data/meta.properties").exists() for b in failed)
            for b in set(c.brokers) - set(failed):
                shutil.rmtree(b.dir)
        pack.write_bytes(whole)
        c.restore("t")
        assert sorted(numbers(c.read_topic("t", 3))) == list(range(100))


def a_node_that_is_formatted_late_joins_the_restored_cluster():
    with ExpressCluster() as c:
        c.topic("t")
        assert not write(c, "t", 100, 1000)
        c.wait_point()
        c.destroy()
        point = f"{next(c.store.glob('v1/*')).name}/{c.stored('points')[-1].name}"
        results = {node: c.format_restored(node, point) for node in c.nodes()}
        late = next(b for b in c.brokers if "Restored 0 partitions" in results[b].stdout)
        shutil.rmtree(late.dir)
        for node in set(c.nodes()) - {late}:
            node.start()
        c.wait_point()
        done = c.format_restored(late, point)
        assert done.returncode == 0 and "will join it empty" in done.stdout, done
        late.start()
        c.wait_whole("t")
        assert numbers(c.read_topic("t")) == list(range(100))


@long
def an_old_cluster_that_returns_leaves_the_points_of_its_successor_alone():
    with ExpressCluster() as c:
        c.topic("t")
        assert not write(c, "t", 100, 1000)
        c.wait_point()
        c.stop()
        for node in c.nodes():
            shutil.copytree(node.dir, c.dir / "old" / node.host)
        c.destroy()
        c.restore("t")
        assert not write(c, "t", 5, 1000)
        c.wait_point()
        c.destroy()
        stored = c.stored("points") + c.stored("packs")
        for node in c.nodes():
            (c.dir / "old" / node.host).rename(node.dir)
        c.ensure_running()
        until(lambda: any("another cluster has been restored" in (b.dir / "log.txt").read_text() for b in c.brokers),
              30, "the old cluster has noticed")
        assert c.stored("points") + c.stored("packs") == stored
        c.destroy()
        c.restore("t")
        assert numbers(c.read_topic("t")) == list(range(100)) + list(range(5))


def the_copy_of_a_compacted_topic_shrinks_and_old_points_are_deleted():
    config = {**COMPACTED, "segment.bytes": str(MIB), "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "0"}
    with ExpressCluster({"log.cleaner.backoff.ms": 50, "klamm.express.upload.bytes": 200_000,
                         "klamm.express.history.retention.ms": 0}) as c:
        c.topic("t", config=config)
        producer = Producer({"bootstrap.servers": c.bootstrap(), "log_level": 0, **SMALL_BATCHES})
        rng, expected = random.Random(SEED), {}
        for i in range(12_000):
            key = b"%d" % rng.randrange(50 if i > 100 else 100)
            expected[key] = None if rng.random() < 0.1 else b"%020d" % i + bytes(1000)
            producer.produce("t", expected[key], key)
        assert producer.flush(30 * PATIENCE) == 0

        def count_bytes(paths):
            try:
                return sum(p.stat().st_size for p in paths)
            except FileNotFoundError:
                return 100 * MIB
        for b in c.brokers:
            until(lambda b=b: count_bytes(b.dir.glob("data/t-0/*.log")) < 2 * MIB, 30, f"compaction on broker {b.id}")
        until(lambda: count_bytes(c.objects()) < 5 * MIB, 30, "the copy has shrunk")
        c.wait_point()
        until(lambda: int(c.stored("points")[0].name[:20]) > 6, 30, "old points are deleted")
        assert len(c.stored("points")) < 12
        c.destroy()
        c.restore("t")
        found = {m.key(): m.value() for m in c.read_topic("t")}
        assert {k: v for k, v in found.items() if v} == {k: v for k, v in expected.items() if v}


@long
def producers_continue_while_the_store_is_down_and_restore_points_resume():
    with ExpressCluster() as c:
        c.topic("t", config={"segment.bytes": str(MIB), "local.retention.bytes": "1"})
        c.wait_point()
        hidden = c.store.with_name(c.store.name + "-hidden")
        c.store.rename(hidden)
        try:
            assert not write(c, "t", 3000, 1000, **SMALL_BATCHES)
            until(lambda: "restore_point_failed" in (c.brokers[0].dir / "log.txt").read_text(), 30, "the warning")
            time.sleep(0.5)
            assert c.offset("t", EARLIEST_LOCAL) == 0
        finally:
            hidden.rename(c.store)
        c.wait_point()
        c.destroy()
        c.restore("t")
        assert numbers(c.read_topic("t")) == list(range(3000))


def a_new_replica_copies_only_what_is_not_uploaded():
    with ExpressCluster() as c:
        c.topic("t")
        assert not write(c, "t", 3000, 1000, **SMALL_BATCHES)
        until(lambda: c.offset("t", LATEST_TIERED) > 2900, 30, "the active segment is uploaded")
        follower = next(b for b in c.brokers if b is not c.leader("t"))
        assert follower.terminate()
        shutil.rmtree(follower.dir)
        follower.format()
        follower.start()
        until(lambda: "replica_bootstrapped" in (follower.dir / "log.txt").read_text(), 30, "the bootstrap")
        c.wait_whole("t")
        assert sum(p.stat().st_size for p in follower.dir.glob("data/t-0/*.log")) < 150_000
        assert c.read_batches(follower, "t", 0, 3000) == c.read_batches(c.leader("t"), "t", 0, 3000)


if __name__ == "__main__":
    run([transactions_are_whole_after_all_nodes_are_lost,
         a_restored_cluster_can_be_restored_again_and_again,
         a_transaction_that_was_open_is_aborted_although_its_commit_was_uploaded,
         metadata_and_offsets_are_restored_from_encrypted_objects,
         a_damaged_restore_point_is_refused_and_the_restore_can_be_repeated,
         a_node_that_is_formatted_late_joins_the_restored_cluster,
         an_old_cluster_that_returns_leaves_the_points_of_its_successor_alone,
         the_copy_of_a_compacted_topic_shrinks_and_old_points_are_deleted,
         producers_continue_while_the_store_is_down_and_restore_points_resume,
         a_new_replica_copies_only_what_is_not_uploaded], together=2)
