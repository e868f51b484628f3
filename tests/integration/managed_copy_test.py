"""Restores that leave their source running: rehearsals, selected topics, and a topic in its own cluster."""
import base64
import json
import time
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import ClientError
from confluent_kafka.admin import AdminClient
from harness import PATIENCE, long, run, until
from managed_objects import Stored, count_records, create_topic, produce
from managed_restore_test import check_refusal, wait_for_new_point
from object_stores import Proxy, find_folder, run_minio, use_directory, use_server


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
        refused = k.klamm("cluster", "delete", "orders", "--dry-run", ok=False)
        assert "copy is being restored" in refused.stderr, refused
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
        checked = k.klamm("cluster", "restorable", "--check", "-o", "json", ok=False)
        [point] = json.loads(checked.stdout)
        assert checked.returncode == 1 and "cannot be read" in point["reason"], checked
        [gap] = point["unreadable"]
        [intact] = {"events", "scratch"} - {gap["topicName"]}
        before = {p: p.read_bytes() for p in (root / find_folder(source)).rglob("*") if p.is_file()}

        check_refusal(k, "no topic 'unknown'", "orders", "copy", "--topics", f"{intact},unknown")
        check_refusal(k, f"of {gap['topicName']}-0 cannot be read", "orders", "copy", "--rehearse")
        arn = k.run_json("cluster", "restore", "orders", "selected", "--topics", intact)["clusterArn"]
        assert list_topics(k.servers(arn)) == {intact} and count_records(k.servers(arn), intact) == 100

        done = k.run_json("cluster", "restore", "orders", "partial", "--rehearse", "--partial")
        assert done["unreadable"] == [gap] and gap["topicName"] in done["warnings"][0], done
        assert "stays missing" in done["warnings"][1], done
        assert count_records(k.servers(done["clusterArn"]), intact) == 100
        assert before == {p: p.read_bytes() for p in (root / find_folder(source)).rglob("*") if p.is_file()}


@long
def test_a_deleted_topic_is_restored_into_its_cluster():
    with Stored() as k:
        root = use_directory(k.config)
        source = start_source(k)
        create_topic(k.servers(source), "brief", retention_ms="1")
        create_topic(k.servers(source), "state", cleanup_policy="compact,delete")
        produce(k.servers(source), "state", 100, b"key")
        until(lambda: len({p.parent for p in root.rglob("[0-9]*.segment")}) == 3, 30, "uploads", 0.2)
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
                            (["state", "old", "--config", "cleanup.policy=delete"], "with compaction"),
                            (["brief", "old"], "would expire at once")]:
            done = k.klamm("topic", "restore", "orders", *words, ok=False)
            assert done.returncode and text in done.stderr, done
        plan = k.run_json("topic", "restore", "orders", "state", "old", "--dry-run")
        assert not plan["result"]["warnings"], plan
        for at, code, text in [("2001-01-01 09:30:00 -0500", 5, "oldest"), ("2999-01-01", 2, "in the future"),
                               ("yesterday", 2, "ISO 8601")]:
            for words in [["topic", "restore", "orders", "events"], ["cluster", "restore", "orders"]]:
                done = k.klamm(*words, "old", "--at", at, ok=False)
                assert done.returncode == code and text in done.stderr, done
        assert k.klamm("cluster", "restorable", "unknown", ok=False).returncode == 5
        assert "objects in the object store are also deleted" in k.klamm("cluster", "delete", "orders",
                                                                         "--dry-run").stdout

        k.klamm("topic", "delete", "orders", "events")
        wait_for_new_point(k, "orders")
        wait_for_new_point(k, "orders")
        check_refusal(k, "newest point with the selected topics", "orders", "copy", "--topics", "events")
        done = k.run_json("topic", "restore", "orders", "events", "events")
        assert not done["warnings"] and count_records(k.servers(source), "events") == 100, done
        assert "retention.ms=-1" in k.klamm("topic", "describe", "orders", "events").stdout
        assert "TOPIC_RESTORE_STARTED" in k.klamm("events", "orders").stdout
        wait_for_new_point(k, "orders")
        wait_for_new_point(k, "orders")
        [warning] = k.run_json("topic", "restore", "orders", "events", "old", "--dry-run")["result"]["warnings"]
        assert f"--at {done['restorePointTime']}" in warning, warning

        for segment in root.rglob("[0-9]*.segment"):
            segment.unlink()
        words = ["topic", "restore", "orders", "events", "rest", "--point", done["restorePointId"]]
        refused = k.klamm(*words, ok=False)
        assert "--partial" in refused.stderr, refused
        done = k.run_json(*words, "--partial")
        assert done["unreadable"][0]["firstOffset"] == 0 and "of events-0 cannot be read" in done["warnings"][0], done


@long
def test_a_topic_restore_checks_afresh_and_reports_what_the_brokers_find():
    with run_minio() as server, Proxy(server.port) as proxy, Stored() as k:
        use_server(k.config, server, proxy.endpoint)
        k.start_klammd()
        k.start_nodes()
        source = k.create_express("orders")
        k.wait_state(source)
        create_topic(k.servers(source), "events")
        produce(k.servers(source), "events", 100)
        wait_for_new_point(k, "orders")
        k.klamm("topic", "delete", "orders", "events")  # which keeps a point, so that its verdict could be reused
        wait_for_new_point(k, "orders")
        proxy.observer = lambda _, line: ".pack" in line and line.startswith("GET") and time.sleep(2)
        k.klamm("topic", "restore", "orders", "events", "events", "--dry-run")
        proxy.observer = lambda *_: None

        create_topic(k.servers(source), "events")
        earlier = set(server.list_objects("clusters/"))
        def list_segments():
            return sorted(key for key in set(server.list_objects("clusters/")) - earlier
                          if key.endswith(".segment") and key.rsplit("/", 1)[1][0].isdigit())
        for n in range(1, 4):
            produce(k.servers(source), "events", 100)
            until(lambda n=n: len(list_segments()) >= n, 30, "an upload", 0.2)
        wait_for_new_point(k, "orders")
        damaged = list_segments()[1]
        done = k.klamm("topic", "restore", "orders", "events", "whole")
        assert "1 of 1 partitions" in done.stderr and count_records(k.servers(source), "whole") == 300, done

        k.klamm("topic", "delete", "orders", "events")
        wait_for_new_point(k, "orders")
        intact = server.send_request("GET", damaged)[1]
        assert server.send_request("PUT", damaged, body=intact[:50000] + bytes(4) + intact[50004:])[0] == 200
        done = k.klamm("topic", "restore", "orders", "events", "rest", ok=False)
        assert done.returncode == 1 and "cannot finish" in done.stderr and "--partial" in done.stderr, done
        assert "minimum ISR" not in k.klamm("health", "orders", ok=False).stdout
        assert "put it back" in k.klamm("doctor", ok=False).stdout
        wait_for_new_point(k, "orders")
        check_refusal(k, "rest was being restored", "orders", "copy", "--rehearse")
        k.klamm("topic", "delete", "orders", "rest")

        proxy.observer = lambda _, line: damaged in line and time.sleep(20)
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(k.klamm, "topic", "restore", "orders", "events", "cancelled", ok=False)
            until(lambda: "cancelled-0" in k.klamm("health", "orders", ok=False).stdout, 30, "the restore runs", 0.5)
            k.klamm("topic", "delete", "orders", "cancelled")
            create_topic(k.servers(source), "cancelled")
            assert "was deleted while" in waiting.result().stderr, waiting.result()
        proxy.observer = lambda *_: None
        done = k.run_json("topic", "restore", "orders", "events", "rest", "--partial")
        assert "cannot be read" in done["warnings"][-1], done
        assert 0 < count_records(k.servers(source), "rest") < 300
        described = k.klamm("topic", "describe", "orders", "rest").stdout
        assert "accept.loss=true" not in described and "klamm.restore.from" not in described, described

        words = ["cluster", "restore", "orders", "copy", "--topics", "events", "--at", done["restorePointTime"]]
        failed = k.klamm(*words, ok=False)
        assert "wrong checksum" in failed.stderr and "create it again" not in failed.stderr, failed
        check_refusal(k, "multiple of", *words[2:], "--brokers", "4")
        assert "copy" in k.klamm("cluster", "list").stdout


if __name__ == "__main__":
    run([test for name, test in list(globals().items()) if name.startswith("test_")])
