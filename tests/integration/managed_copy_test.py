"""Restores that leave their source running: rehearsals, selected topics, and a topic in its own cluster."""
import base64

from botocore.exceptions import ClientError
from confluent_kafka.admin import AdminClient
from harness import PATIENCE, long, run, until
from managed_objects import Stored, count_records, create_topic, produce
from managed_restore_test import check_refusal, wait_for_new_point
from object_stores import find_folder, run_minio, use_directory, use_server


def start_source(k):
    k.start_klammd()
    k.start_nodes()
    source = k.create_express("orders")
    k.wait_state(source)
    create_topic(k.servers(source), "events", retention_ms="-1")
    create_topic(k.servers(source), "scratch")
    produce(k.servers(source), "events", 100)
    produce(k.servers(source), "scratch", 100)
    return source


def list_topics(servers):
    topics = AdminClient({"bootstrap.servers": servers, "log_level": 0}).list_topics(timeout=20 * PATIENCE).topics
    return {name for name in topics if not name.startswith("__")}


def delete_cluster(k, arn):
    k.kafka.delete_cluster(ClusterArn=arn)
    k.wait_state(arn, "GONE")


@long
def test_a_rehearsal_survives_a_restart_and_leaves_its_source_running():
    with run_minio() as server, Stored() as k:
        use_server(k.config, server)
        k.config.write_text(k.config.read_text() + "encryption_at_rest: on\n")
        source = start_source(k)
        wait_for_new_point(k, "orders")
        [point] = k.run_json("cluster", "restorable")
        assert (point["restorable"], point["verdict"]) == (False, "UNCHECKED"), point
        assert k.run_json("cluster", "restorable", "orders", "--check")[0]["verdict"] == "COMPLETE"
        check_refusal(k, "--rehearse", "orders", "copy")
        plan = k.run_json("cluster", "restore", "orders", "copy", "--rehearse", "--dry-run")
        assert plan["risk"] == "low" and plan["bytesMoved"] > 200 * 99000, plan

        arn = k.run_json("cluster", "restore", "orders", "copy", "--rehearse", "--no-wait")["clusterArn"]
        k.kill("klammd")
        k.start_klammd()
        k.wait_state(arn)
        assert count_records(k.servers(arn), "events") == 100
        produce(k.servers(arn), "events", 5)
        wait_for_new_point(k, "copy")

        delete_cluster(k, arn)
        until(lambda: not server.list_objects(find_folder(arn)), 30, "the copy's objects are deleted", 0.2)
        wait_for_new_point(k, "orders")
        assert k.describe(source)["State"] == "ACTIVE" and count_records(k.servers(source), "events") == 100


@long
def test_selected_topics_are_restored_although_another_is_damaged():
    with Stored() as k:
        root = use_directory(k.config)
        source = start_source(k)
        topics = root / find_folder(source) / "v1"
        until(lambda: len({p.parent for p in topics.rglob("[0-9]*.segment")}) == 2, 30, "uploads", 0.2)
        wait_for_new_point(k, "orders")
        k.kill_nodes()
        k.start_nodes("new")
        max(topics.rglob("[0-9]*.segment")).unlink()
        [gap] = k.run_json("cluster", "restorable", "--check")[0]["unreadable"]
        [intact] = {"events", "scratch"} - {gap["topicName"]}
        before = {p: p.read_bytes() for p in (root / find_folder(source)).rglob("*") if p.is_file()}

        check_refusal(k, "no topic 'unknown'", "orders", "copy", "--topics", f"{intact},unknown")
        check_refusal(k, f"of {gap['topicName']}-0 cannot be read", "orders", "copy", "--rehearse")
        arn = k.run_json("cluster", "restore", "orders", "selected", "--topics", intact)["clusterArn"]
        assert list_topics(k.servers(arn)) == {intact} and count_records(k.servers(arn), intact) == 100

        done = k.run_json("cluster", "restore", "orders", "partial", "--rehearse", "--partial")
        assert done["unreadable"] == [gap] and gap["topicName"] in done["warnings"][0], done
        assert count_records(k.servers(done["clusterArn"]), intact) == 100
        assert before == {p: p.read_bytes() for p in (root / find_folder(source)).rglob("*") if p.is_file()}


@long
def test_a_deleted_topic_is_restored_into_its_cluster():
    with Stored() as k:
        root = use_directory(k.config)
        source = start_source(k)
        until(lambda: len(list(root.rglob("[0-9]*.segment"))) >= 2, 30, "uploads", 0.2)
        wait_for_new_point(k, "orders")
        configs = base64.b64encode(b"klamm.restore.from=a/b/1").decode()
        try:
            k.kafka.create_topic(ClusterArn=source, TopicName="stolen", PartitionCount=1, ReplicationFactor=3,
                                 Configs=configs)
            raise AssertionError("CreateTopic accepted klamm.restore.from")
        except ClientError as e:
            assert "klamm topic restore" in str(e), e
        plan = k.run_json("topic", "restore", "orders", "scratch", "old", "--config", "retention.ms=1", "--dry-run")
        assert plan["risk"] == "high" and "expire at once" in plan["result"]["warnings"][0], plan
        assert "old" not in list_topics(k.servers(source))
        for words, text in [(["events", "scratch"], "already exists"), (["unknown", "old"], "has a topic 'unknown'"),
                            (["events", "old", "--config", "cleanup.policy=compact"], "without compaction"),
                            (["events", "old", "--at", "2001-01-01"], "no restore point from that time")]:
            done = k.klamm("topic", "restore", "orders", *words, ok=False)
            assert done.returncode and text in done.stderr, done

        k.klamm("topic", "delete", "orders", "events")
        wait_for_new_point(k, "orders")
        wait_for_new_point(k, "orders")
        done = k.run_json("topic", "restore", "orders", "events", "events")
        assert not done["warnings"] and count_records(k.servers(source), "events") == 100, done
        assert "retention.ms=-1" in k.klamm("topic", "describe", "orders", "events").stdout
        assert "TOPIC_RESTORE_STARTED" in k.klamm("events", "orders").stdout

        for segment in root.rglob("[0-9]*.segment"):
            segment.unlink()
        words = ["topic", "restore", "orders", "events", "rest", "--point", done["restorePointId"]]
        refused = k.klamm(*words, ok=False)
        assert "--partial" in refused.stderr, refused
        done = k.run_json(*words, "--partial")
        assert done["unreadable"][0]["firstOffset"] == 0 and "of events-0 cannot be read" in done["warnings"][0], done


if __name__ == "__main__":
    run([test for name, test in list(globals().items()) if name.startswith("test_")])
