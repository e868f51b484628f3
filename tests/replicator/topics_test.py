"""The replicator creates topics and partitions, and copies topic configurations and ACLs."""
import time

from by_hand import IDENTICAL, Replicator, find_problems
from harness import long, run, until
from site_records import make_records, write
from sites import Site
from topic_admin import AUTHORIZER, Acl, create_acls, delete_acl, read_acls, read_overrides, remove_override

UNLIMITED = str(2**63 - 1)
# The replicator and the tests are both this user, unless a test says otherwise.
ANONYMOUS_IS_SUPER = {**AUTHORIZER, "super.users": "User:ANONYMOUS"}
CONFIGURATION = "TopicSyncError.Configuration"
WITHHELD = "TopicSyncError.ChangeWithheld"


def get_state_topic(replicator):
    return f"__klamm_replicator_{replicator.spec['id']}"


def wait_for_overrides(site, topic, expected, seconds=45):
    """None in `expected` stands for a setting without an override."""
    def matches():
        overrides = read_overrides(site, topic)
        return {name: overrides.get(name) for name in expected} == expected
    until(matches, seconds, f"{topic} at {site.name} has {expected}", 0.2)


def wait_for_withheld(replicator, text):
    return replicator.wait_for(lambda status: [p for p in find_problems(status, WITHHELD) if text in p["message"]],
                               text, 45)[0]


def check_creation(source_engine, target_engine):
    defaults = {"log.cleanup.policy": "compact", "log.retention.hours": 720, "message.max.bytes": 3_000_000}
    hostile = {"log.message.timestamp.type": "LogAppendTime", "log.message.timestamp.before.max.ms": 1000}
    with Site("east", engine=source_engine, properties={**ANONYMOUS_IS_SUPER, **defaults}) as source, \
            Site("west", engine=target_engine, properties={**ANONYMOUS_IS_SUPER, **hostile}) as target:
        source.create_topic("orders", 2, {"segment.ms": 86_400_000, "min.insync.replicas": 1,
                                          "unclean.leader.election.enable": "true",
                                          "leader.replication.throttled.replicas": "*"})
        create_acls(source, Acl("orders", "reader", "Allow", "Read"), Acl("orders", "owner", "Allow", "All"),
                    Acl("orders", "writer", "Allow", "Write"), Acl("orders", "banned", "Deny", "Write"),
                    Acl("orders", "prefixed", "Allow", "Read", "Prefixed"), Acl("absent", "reader", "Allow", "Read"))
        write(source, "orders", make_records(20, partitions=2))
        with Replicator(source, target) as replicator:
            copy = replicator.name_at_target("orders")
            replicator.wait_for_copy("orders")
            expected = {"cleanup.policy": "compact", "retention.ms": "2592000000", "max.message.bytes": "3000000",
                        "segment.ms": "86400000", "message.timestamp.type": "CreateTime",
                        "message.timestamp.before.max.ms": UNLIMITED, "message.timestamp.after.max.ms": UNLIMITED}
            if target_engine == "apache3":
                expected["message.timestamp.difference.max.ms"] = UNLIMITED
            assert read_overrides(target, copy) == expected, read_overrides(target, copy)
            acls = {Acl(copy, "reader", "Allow", "Read"), Acl(copy, "owner", "Allow", "Read"),
                    Acl(copy, "banned", "Deny", "Write")}
            assert read_acls(target) == acls, read_acls(target)
            assert target.count_partitions(get_state_topic(replicator)) == 3
            assert read_overrides(target, get_state_topic(replicator))["cleanup.policy"] == "compact"
            assert not replicator.wait_for_next_status()["problems"]


def a_new_topic_gets_the_configuration_and_acls_of_the_source():
    check_creation("klamm", "klamm")


@long
def topics_are_created_from_apache_kafka():
    check_creation("apache", "klamm")


@long
def topics_are_created_in_apache_kafka():
    check_creation("klamm", "apache")


@long
def topics_are_created_in_apache_kafka_3():
    check_creation("klamm", "apache3")


@long
def unsuitable_topics_are_reported_until_they_are_corrected():
    with Site("east") as source, Site("west") as target:
        too_long = source.create_topic("x" * 249)
        source.create_topic("orders", 3)
        replicator = Replicator(source, target)
        copy, state = replicator.name_at_target("orders"), get_state_topic(replicator)
        target.create_topic(copy, 1, {"message.timestamp.type": "LogAppendTime"})
        target.create_topic(state, 1)
        with replicator:
            unusable = "ReplicationError.StateTopicUnusable"
            assert "needs 3 partitions" in replicator.wait_for_problem(unusable)["message"]
            target.add_partitions(state, 3)
            replicator.wait_for(lambda status: any("cleanup.policy" in problem["message"]
                                                   for problem in find_problems(status, unusable)), "the policy")
            target.configure_topic(state, {"cleanup.policy": "compact"})
            assert "LogAppendTime" in replicator.wait_for_problem(CONFIGURATION, topic="orders")["message"]
            assert not find_problems(replicator.read_status(), unusable)
            replicator.wait_for_problem(None, topic=too_long)
            target.wait_for_topic(copy, 3)
            target.configure_topic(copy, {"message.timestamp.type": "CreateTime"})
            replicator.wait_for_no_problem(topic="orders")


@long
def partitions_are_added_and_a_deleted_target_topic_is_created_again():
    with Site("east") as source, Site("west") as target, Replicator(source, target) as replicator:
        copy = replicator.name_at_target(source.create_topic("orders", 1, {"retention.ms": 123_456_789}))
        target.wait_for_topic(copy)
        source.add_partitions("orders", 4)
        write(source, "orders", make_records(40, partitions=4))
        replicator.wait_for_copy("orders")
        target.delete_topic(copy)
        target.wait_for_topic(copy, 4)
        assert read_overrides(target, copy)["retention.ms"] == "123456789"


@long
def topics_get_three_replicas_even_while_a_broker_is_down():
    with Site("east") as source, Site("west", brokers=3) as target:
        source.create_topic("orders")
        target.brokers[2].terminate()
        until(lambda: len(target.call("Metadata", {"topics": []})["brokers"]) == 2, 30, "the broker is fenced")
        with Replicator(source, target) as replicator:
            for topic in (get_state_topic(replicator), replicator.name_at_target("orders")):
                target.wait_for_topic(topic)
                assert len(target.list_topics()[topic][0]["replica_nodes"]) == 3
            assert read_overrides(target, get_state_topic(replicator))["min.insync.replicas"] == "2"


@long
def hundreds_of_topics_are_created():
    with Site("east") as source, Site("west") as target:
        topics = [{"name": f"t{n}", "num_partitions": 1, "replication_factor": 1} for n in range(250)]
        source.call("CreateTopics", {"topics": topics})
        with Replicator(source, target) as replicator:
            copies = {replicator.name_at_target(topic["name"]) for topic in topics}
            until(lambda: copies <= target.list_topics().keys(), 60, "all topics exist at the target", 0.2)


def check_changes(source_engine, target_engine):
    with Site("east", engine=source_engine, properties=ANONYMOUS_IS_SUPER) as source, \
            Site("west", engine=target_engine, properties=ANONYMOUS_IS_SUPER) as target:
        source.create_topic("orders", 1, {"retention.ms": 100_000_000, "max.message.bytes": 500_000})
        old, new = Acl("orders", "old", "Allow", "Read"), Acl("orders", "new", "Allow", "Describe")
        create_acls(source, old)
        write(source, "orders", make_records(1))
        with Replicator(source, target) as replicator:
            copy = replicator.name_at_target("orders")
            replicator.wait_for_copy("orders")
            target.configure_topic(copy, {"max.message.bytes": 9_000_000})
            source.configure_topic("orders", {"compression.type": "lz4"})
            remove_override(source, "orders", "retention.ms")
            delete_acl(source, old)
            create_acls(source, new)
            wait_for_overrides(target, copy,
                               {"compression.type": "lz4", "retention.ms": None, "max.message.bytes": "9000000"})
            until(lambda: read_acls(target) == {old._replace(name=copy), new._replace(name=copy)}, 45, "the ACLs")


@long
def later_changes_are_copied():
    check_changes("klamm", "klamm")


@long
def later_changes_are_copied_to_apache_kafka():
    check_changes("klamm", "apache")


def check_refused_setting(source_engine, target_engine):
    """The target refuses a maximum compaction lag that is below its default minimum."""
    refused = "max.compaction.lag.ms"
    with Site("east", engine=source_engine) as source, \
            Site("west", engine=target_engine, properties={"log.cleaner.min.compaction.lag.ms": 60_000}) as target:
        source.create_topic("orders", 1, {refused: 1000, "retention.ms": 100_000_000})
        write(source, "orders", make_records(5))
        with Replicator(source, target) as replicator:
            copy = replicator.name_at_target("orders")
            replicator.wait_for_copy("orders")
            assert read_overrides(target, copy)["retention.ms"] == "100000000"
            assert f"{refused}:" in replicator.wait_for_problem(CONFIGURATION, topic="orders")["message"]
            source.configure_topic("orders", {"retention.ms": 200_000_000})
            wait_for_overrides(target, copy, {"retention.ms": "200000000", refused: None})
            remove_override(source, "orders", refused)
            replicator.wait_for_no_problem(seconds=45)


@long
def a_refused_setting_is_named_and_does_not_stop_the_others():
    check_refused_setting("apache3", "klamm")


@long
def a_setting_that_apache_kafka_refuses_is_named():
    check_refused_setting("klamm", "apache")


@long
def copied_acls_that_exclude_the_replicator_are_explained():
    with Site("east", properties=ANONYMOUS_IS_SUPER) as source, Site("west", properties=AUTHORIZER) as target:
        write(source, source.create_topic("orders"), make_records(5))
        create_acls(source, Acl("orders", "reader", "Allow", "Read"))
        with Replicator(source, target) as replicator:
            replicator.wait_for(lambda status: any("an ACL of its own" in problem["message"] for problem in
                                                   find_problems(status, "AuthorizationError.Target")), "the hint")
            create_acls(target, Acl(replicator.name_at_target("orders"), "ANONYMOUS", "Allow", "All"))
            replicator.wait_for_copy("orders")
            replicator.wait_for_no_problem()


@long
def the_options_turn_copying_off_and_on():
    off = {"topicReplication": {"copyTopicConfigurations": False, "copyAccessControlListsForTopics": False}}
    with Site("east", properties=ANONYMOUS_IS_SUPER) as source, Site("west") as target:
        source.create_topic("orders", 1, {"retention.ms": 100_000_000})
        create_acls(source, Acl("orders", "reader", "Allow", "Read"))
        write(source, "orders", make_records(1))
        with Replicator(source, target, off) as replicator:
            copy = replicator.name_at_target("orders")
            replicator.wait_for_copy("orders")
            assert "retention.ms" not in read_overrides(target, copy)
            assert not replicator.wait_for_next_status()["problems"]
            replicator.update({"topicReplication": dict.fromkeys(off["topicReplication"], True)})
            wait_for_overrides(target, copy, {"retention.ms": "100000000"}, 10)
            problem = replicator.wait_for_problem("TopicSyncError.AccessControlLists")
            assert "does not support ACLs" in problem["message"]
            replicator.update(off)
            replicator.wait_for_no_problem()


@long
def denied_operations_are_named():
    def deny(site, topic, operation):
        acls = Acl(topic, "ANONYMOUS", "Allow", "All"), Acl(topic, "ANONYMOUS", "Deny", operation)
        create_acls(site, *acls)
        return acls[1]

    def wait_for_denial(side, operation, topic):
        wanted = f"operation {operation} on topic {topic}."
        replicator.wait_for(lambda status: any(wanted in problem["message"] for problem in
                                               find_problems(status, f"AuthorizationError.{side}")), wanted)

    with Site("east", properties=AUTHORIZER) as source, Site("west", properties=AUTHORIZER) as target:
        replicator = Replicator(source, target, {"topicReplication": {"copyAccessControlListsForTopics": False}})
        for topic in ("a", "b", "c", "d", "free"):
            source.create_topic(topic, 2, {"retention.ms": 100_000_000})
            write(source, topic, make_records(4, partitions=2))
        b, c, d = map(replicator.name_at_target, "bcd")
        target.create_topic(c, 1)
        target.create_topic(d, 2)
        create_acls(target, Acl("kafka-cluster", "ANONYMOUS", "Allow", "All", resource="Cluster"),
                    Acl("kafka-cluster", "ANONYMOUS", "Deny", "Create", resource="Cluster"))
        denials = [(source, deny(source, "a", "DescribeConfigs")), (target, deny(target, b, "Create")),
                   (target, deny(target, c, "Alter")), (target, deny(target, d, "AlterConfigs"))]
        with replicator:
            for site, acl in denials:
                wait_for_denial("Source" if site is source else "Target", acl.operation, acl.name)
            replicator.wait_for_copy("free")
            for site, acl in denials:
                delete_acl(site, acl)
            for topic in "abcd":
                replicator.wait_for_copy(topic)
            replicator.wait_for_no_problem(seconds=45)


@long
def opposite_replicators_follow_a_change_on_either_side():
    with Site("east", properties={"log.retention.hours": 24}) as east, Site("west") as west:
        east.create_topic("orders", 1, {"segment.ms": 1_000_000})
        write(east, "orders", make_records(1))
        with Replicator(east, west, IDENTICAL) as forward, Replicator(west, east, IDENTICAL) as back:
            forward.wait_for_copy("orders")
            back.wait_for(lambda status: status["topics"], "the topic is selected")
            time.sleep(11)  # both have compared the configurations
            west.configure_topic("orders", {"segment.ms": 2_000_000})
            east.configure_topic("orders", {"compression.type": "zstd"})
            back.resolve(wait_for_withheld(back, "began there. It would change segment.ms from 1000000 to 2000000."))
            expected = {"segment.ms": "2000000", "compression.type": "zstd"}
            wait_for_overrides(east, "orders", {**expected, "retention.ms": None})
            wait_for_overrides(west, "orders", {**expected, "retention.ms": "86400000"})
            time.sleep(40)  # longer than a change takes to return
            for replicator in (forward, back):
                assert replicator.read_log().count("topic_setting_") == 1, replicator.read_log()


def a_short_retention_is_raised_before_the_first_record():
    with Site("east") as source, Site("west") as target:
        write(source, source.create_topic("orders", 2), make_records(2, partitions=2))
        target.create_topic("orders", 1, {"retention.ms": 1000})
        with Replicator(source, target, IDENTICAL) as replicator:
            until(lambda: target.query_offset("orders"), 20, "the first record")
            assert read_overrides(target, "orders") == {"retention.ms": "604800000"}
            replicator.wait_for_copy("orders")


@long
def risky_changes_to_a_topic_with_its_own_records_are_approved_once():
    with Site("east", properties=ANONYMOUS_IS_SUPER) as source, Site("west", properties=ANONYMOUS_IS_SUPER) as target:
        source.create_topic("orders", 2, {"retention.ms": 3_600_000, "compression.type": "lz4"})
        create_acls(source, Acl("orders", "reader", "Allow", "Read"))
        replicator = Replicator(source, target)
        copy = target.create_topic(replicator.name_at_target("orders"))
        records = write(target, copy, make_records(1)) + write(source, "orders", make_records(1, first=1))
        with replicator:
            retention, *others = (wait_for_withheld(replicator, text) for text in
                                  ("retention.ms from 604800000 to 3600000.", "partitions from 1 to 2", "User:reader"))
            replicator.wait_for_records("orders", records)
            assert read_overrides(target, copy) == {"compression.type": "lz4"}
            replicator.resolve(retention)
            wait_for_overrides(target, copy, {"retention.ms": "3600000"}, 10)
            assert target.count_partitions(copy) == 1 and not read_acls(target)
            replicator.resolve(*others)
            replicator.wait_for_no_problem()
            until(lambda: target.count_partitions(copy) == 2 and read_acls(target), 10, "the approved changes")
            remove_override(target, copy, "retention.ms")
            assert wait_for_withheld(replicator, retention["message"])["token"] != retention["token"]
            assert "retention.ms" not in read_overrides(target, copy)


@long
def a_way_back_creates_topics_only_after_approval():
    with Site("east") as source, Site("west") as target:
        write(source, source.create_topic("orders"), make_records(1))
        with Replicator(source, target, IDENTICAL, {"wayBack": True}) as replicator:
            problem = wait_for_withheld(replicator, "create the topic with 1 partition.")
            assert not target.count_partitions("orders")
            replicator.resolve(problem)
            replicator.resolve(replicator.wait_for_problem(problem["code"], partition=0))
            replicator.wait_for_copy("orders")
            replicator.wait_for_no_problem()


if __name__ == "__main__":
    run([a_new_topic_gets_the_configuration_and_acls_of_the_source, topics_are_created_from_apache_kafka,
         topics_are_created_in_apache_kafka, topics_are_created_in_apache_kafka_3,
         unsuitable_topics_are_reported_until_they_are_corrected,
         partitions_are_added_and_a_deleted_target_topic_is_created_again,
         topics_get_three_replicas_even_while_a_broker_is_down, hundreds_of_topics_are_created,
         later_changes_are_copied, later_changes_are_copied_to_apache_kafka,
         a_refused_setting_is_named_and_does_not_stop_the_others, a_setting_that_apache_kafka_refuses_is_named,
         copied_acls_that_exclude_the_replicator_are_explained, the_options_turn_copying_off_and_on,
         denied_operations_are_named, opposite_replicators_follow_a_change_on_either_side,
         a_short_retention_is_raised_before_the_first_record, a_way_back_creates_topics_only_after_approval,
         risky_changes_to_a_topic_with_its_own_records_are_approved_once])
