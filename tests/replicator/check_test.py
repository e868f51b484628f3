"""The findings of a process that checks a replicator (api/replicator/check.h), without klammd."""
import json
import os
from contextlib import contextmanager

from by_hand import IDENTICAL, Replicator
from confluent_kafka import Producer
from harness import long, run, until
from security_test import SecureSite, make_scram
from site_groups import commit
from site_records import make_records, write
from sites import Site
from topic_admin import AUTHORIZER, Acl, create_acls, read_acls

WAY_BACK = {"wayBack": True,
            "topicReplication": {"copyTopicConfigurations": False, "copyAccessControlListsForTopics": False}}


class Check(Replicator):
    def write_spec(self):
        (self.dir / "spec.json").write_text(json.dumps({"check": self.spec, "timeoutMs": 25000}))

    def stop(self):
        self.check_alive()


def expect(source, target, expected, *changes):
    """`expected` has a part of the text of each finding, by "SEVERITY CHECK SUBJECT"."""
    with Check(source, target, IDENTICAL, {"keepSourceCompression": True}, *changes) as process:
        path, found = process.dir / "data/status.json", {}
        until(lambda: process.check_alive() or (path.exists() and "FINISHED" in path.read_text()), 30, "the findings")
        for f in json.loads(path.read_text())["findings"]:
            key = "{severity} {check} {subject}".format(**f) if f["check"] != "incomplete" else "incomplete"
            assert f["remedy"], f
            # Small records always grow by their header.
            if key in expected or not key.startswith("warning size"):
                found[key] = found.get(key, "") + f["problem"] + f["remedy"]
    assert found.keys() == expected.keys() and all(text in found[key] for key, text in expected.items()), \
        json.dumps(found, indent=1)


def select(*topics):
    return {"topicReplication": {"topicsToReplicate": list(topics)}}


@contextmanager
def unchanged(*sites):
    def describe():
        return [({topic: site.read_end_offsets(topic) for topic in site.list_topics()}, read_acls(site))
                for site in sites]
    before = describe()
    yield
    assert describe() == before


def check_topics(source, target):
    source.create_topic("used", 2)
    source.create_topic("stamped", config={"message.timestamp.type": "LogAppendTime", "segment.ms": 999999})
    write(target, target.create_topic("used", 3, {"retention.ms": 10 ** 8}), make_records(1))
    expect(source, target, {"error target-records topic used": "", "error target-partitions topic used": "3 partitions",
                            "error target-setting topic used": "retention.ms is 604800000 at the source",
                            "warning setting topic stamped": "LogAppendTime"})
    expect(source, target, {"error target-partitions topic used": "", "warning target-setting topic used": "",
                            "warning target-missing topic stamped": ""}, WAY_BACK)
    expect(source, target, {"warning filter --topics 'used,stamped'": "RE2", "warning filter topics": ""},
           select("used,stamped"))
    expect(source, target, {"error cluster-id source": source.id, "error connection target": "", "incomplete": ""},
           {"source": {"clusterId": "other"}, "target": {"bootstrap": f"{target.brokers[0].address}:1"}})


def check_sizes(source, target):
    source.create_topic("packed", config={"retention.bytes": 100000})
    source.create_topic("large", config={"max.message.bytes": 2080})
    for topic, codec, values in (("packed", "zstd", ["a" * 500] * 1000), ("large", "none", [os.urandom(2000)])):
        producer = Producer(source.client_config(**{"compression.type": codec, "linger.ms": 100}))
        for value in values:
            producer.produce(topic, value)
        assert not producer.flush(30)
    expect(source, target, {"error record-size topic large": ""}, select("packed", "large"))
    expect(source, target, {"error size topic packed": "--compression source"}, select("packed"),
           {"keepSourceCompression": False})


def check_access(source, target):
    for topic in ("acl-hidden", "acl-unread", "acl-guarded", "acl-unwritten", "app-store-changelog"):
        source.create_topic(topic)
    commit(source, "app", "acl-guarded", 0)
    create_acls(source, Acl("acl-hidden", "bob", "Allow", "Read"), Acl("acl-unread", "*", "Allow", "Describe"),
                Acl("acl-guarded", "*", "Allow", "All"))
    create_acls(target, Acl("acl-unwritten", "*", "Allow", "Read"), Acl("acl-unread", "*", "Allow", "All"),
                Acl("app", "bob", "Allow", "Read", resource="Group"),
                Acl("klamm-", "bob", "Allow", "Write", "Prefixed", "TransactionalId"))
    with unchanged(source, target):
        expect(source, target, {
            "error hidden topic acl-hidden": "", "error permission topic acl-unread": "source denies READ",
            "unknown setting topic acl-unread": "", "error permission topic acl-unwritten": "target denies WRITE",
            "error acl-lockout topic acl-guarded": "", "warning acl ALLOW User:* ALL on TOPIC acl-guarded": "",
            "error permission group app": "target denies READ", "warning streams group app": "Also select",
            "error permission transactional ID klamm-replicator-*": ""}, select("acl-.*"))


def check_attempts(source, target):
    orders = select(source.create_topic("orders"))
    write(source, "orders", make_records(5))
    with unchanged(source, target):
        expect(source, target, {}, orders)
    with Replicator(source, target, IDENTICAL, orders) as first:
        until(lambda: target.query_offset("orders", committed=True), 60, "the copies")
    expect(source, target, {}, orders, {"id": first.spec["id"], "expectsState": True})
    expect(target, source, {}, orders)
    expect(source, target, {"error duplicate topic orders": first.spec["id"]}, orders, WAY_BACK)
    target.delete_topic("orders")
    until(lambda: "orders" not in target.list_topics(), 30, "the deletion")
    expect(source, target, {"warning duplicate topic orders": ""}, orders)


def check_everything(source_engine, target_engine):
    with Site("east", engine=source_engine, properties=AUTHORIZER) as source, \
            Site("west", engine=target_engine, properties=AUTHORIZER) as target:
        with unchanged(source, target):
            expect(source, target, {"warning filter topics": "No topic"})
        for check in (check_topics, check_sizes, check_attempts, check_access):
            check(source, target)


def mistakes_are_found_and_nothing_is_changed():
    check_everything("klamm", "klamm")


@long
def apache_kafka_gives_the_same_findings():
    check_everything("apache3", "apache")


@long
def a_failed_login_is_named():
    with SecureSite("east") as source, Site("west") as target:
        expect(source, target, {"error login source": "SASL_AUTHENTICATION_FAILED", "incomplete": ""},
               {"source": source.make_side("SCRAM", make_scram("wrong"))})


if __name__ == "__main__":
    run([mistakes_are_found_and_nothing_is_changed, apache_kafka_gives_the_same_findings, a_failed_login_is_named])
