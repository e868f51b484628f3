"""`klamm replicator cutover --block-writes`, `unblock` and `finish`."""
import contextlib

from confluent_kafka import KafkaError, Producer
from harness import PATIENCE, Parts, kill_and_wait, long, run, until
from managed_site import read_pid
from replicator_cli_test import Background, expect, query
from site_records import Writer, make_records, read, wait_for_copy, write
from sites import Site
from topic_admin import AUTHORIZER, Acl, create_acls, read_overrides

ORIGINAL = {"max.message.bytes": "500000", "message.timestamp.type": "LogAppendTime",
            "unclean.leader.election.enable": "true"}
BLOCK = "cutover in --quiet-period 1 --block-writes"


def create_replicator(k, name, source, target):
    expect(k, 0, f"create {name} --source-brokers {source.bootstrap()} --source-id={source.id} --start earliest "
           f"--target-brokers {target.bootstrap()} --target-id={target.id} --topic-names identical --copy-acls off")


@contextlib.contextmanager
def start_move(engine="klamm"):
    with Parts() as k, Site("old", engine=engine, properties=AUTHORIZER) as old, Site("new") as new:
        k.start()
        for topic, config in (("orders", ORIGINAL), ("other", {})):
            write(old, old.create_topic(topic, 1, config), make_records(3))
        create_replicator(k, "in", old, new)
        until(lambda: [t["records"] for t in query(k, "status", "in")["topics"]] == [3, 3], 30, "the copies", 0.2)
        yield k, old, new


def check_rejection(site, topic):
    """An empty record makes the smallest possible batch."""
    errors = []
    for codec in ("none", "gzip", "zstd"):
        producer = Producer(site.client_config(**{"compression.type": codec}))
        producer.produce(topic, on_delivery=lambda error, _: errors.append(error and error.code()))
        producer.flush(30 * PATIENCE)
    assert errors == [KafkaError.MSG_SIZE_TOO_LARGE] * 3, errors


def check_finish(k, new):
    for option, kind in (("--dry-run", "CreateTime"), ("", "LogAppendTime")):
        output = expect(k, 0, f"finish in --topics orders {option}")
        assert "set message.timestamp.type=LogAppendTime" in output and "not copied: unclean.leader" in output, output
        assert "other" not in output and read_overrides(new, "orders")["message.timestamp.type"] == kind
    assert "nothing to change" in expect(k, 0, "finish in --topics orders")


def check_move(engine):
    with start_move(engine) as (k, old, new):
        create_replicator(k, "back", new, old)
        assert "orders would reject" in expect(k, 0, f"{BLOCK} --topics orders --dry-run")
        with Writer(old, transactional=True) as writer:
            writer.write("orders", make_records(1, first=3))
            with Background(k, f"{BLOCK} --topics orders") as command:
                command.wait_for("open transaction")
                check_rejection(old, "orders")
                assert "not copied yet" in expect(k, 1, "finish in")
                writer.commit()
                assert "unblock in" in command.finish(0)
        wait_for_copy(old, "orders", new, "orders")
        write(old, "other", make_records(1))
        check_finish(k, new)

        k.kill("klammd")
        kill_and_wait([read_pid(path) for path in k.dir.glob("agents/*/processes/*/replicator")], 30)
        k.start_klammd()
        until(lambda: [t["records"] for t in query(k, "status", "in").get("topics", ())] == [0, 0], 30,
              "the new process reports its topics", 0.2)
        expect(k, 4, f"{BLOCK} --topics orders --timeout 0")  # a failed repetition keeps the block
        assert "orders: BLOCKED" in expect(k, 0, "status in") and "unblock in" in expect(k, 1, "delete in")
        until(lambda: "TargetBlocked" in expect(k, 0, "status back"), 30, "the way back waits", 0.2)
        write(new, "orders", make_records(1, first=4))
        assert "500000" in expect(k, 0, "unblock in --dry-run")
        check_rejection(old, "orders")
        expect(k, 0, "unblock in")
        assert read_overrides(old, "orders") == ORIGINAL
        until(lambda: len(read(old, "orders")) == 5, 30, "the way back continues", 0.2)
        assert "compression.type" not in read_overrides(new, "orders")
        expect(k, 0, "delete in")


@long
def a_block_holds_until_it_is_lifted():
    check_move("klamm")


@long
def apache_kafka_is_blocked():
    check_move("apache")


@long
def apache_kafka_3_is_blocked():
    check_move("apache3")


@long
def a_check_that_does_not_pass_lifts_its_blocks():
    with start_move() as (k, old, _):
        with Background(k, "cutover in --block-writes --quiet-period 600") as command:
            command.wait_for("quiet for")
            check_rejection(old, "other")
            command.process.terminate()
            command.finish(1)
        assert read_overrides(old, "orders") == ORIGINAL and not read_overrides(old, "other")
        create_acls(old, Acl("other", "ANONYMOUS", "Allow", "All"), Acl("other", "ANONYMOUS", "Deny", "AlterConfigs"))
        assert "kafka-cluster:AlterTopicDynamicConfiguration" in expect(k, 1, BLOCK)
        assert read_overrides(old, "orders") == ORIGINAL and "blocks" not in query(k, "status", "in")


@long
def blocks_are_watched_lifted_and_forgotten_without_the_target():
    with start_move() as (k, old, new):
        expect(k, 0, BLOCK)
        new.brokers[0].kill()
        old.configure_topic("other", {"max.message.bytes": 9000})
        until(lambda: "no longer holds" in expect(k, 0, "status in"), 30, "the broken block is shown", 0.2)
        expect(k, 0, "unblock in --topics other")
        assert read_overrides(old, "other") == {"max.message.bytes": "9000"}
        assert "max.message.bytes: 500000" in expect(k, 0, "unblock in --forget")
        expect(k, 0, "delete in")
        check_rejection(old, "orders")


if __name__ == "__main__":
    run([a_block_holds_until_it_is_lifted, apache_kafka_is_blocked, apache_kafka_3_is_blocked,
         a_check_that_does_not_pass_lifts_its_blocks, blocks_are_watched_lifted_and_forgotten_without_the_target])
