"""Single requests to a klamm broker and to an Apache one: what clients may send, and seldom do, is answered alike."""
import json
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from pair import Pair
from recorded_suite import ENGINES, run_suite  # noqa: E402 (pair.py finds its imports)

Message = dict[str, Any]

ONE = {f"{topic}.{key}": 1 for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
       for key in ("replication.factor", "num.partitions")} | {"transaction.state.log.min.isr": 1,
                                                                "share.coordinator.state.topic.min.isr": 1,
                                                                "default.replication.factor": 1,
                                                                "auto.create.topics.enable": "true"}
NOBODY, SOMEBODY = "A" * 22, "AAAAAAAAAAAAAAAAAAAAEQ"  # no id, and one that nothing has
B = "--bootstrap-server $B"
COORDINATOR_NOT_READY = (14, 15, 16)
ASSIGNMENT_INTERVAL_SECONDS = 1  # the default of group.consumer.assignment.interval.ms

# Ids that a cluster draws, and ports.
VARIES = [(r"^ \(org\.apache.*\)\n?", ""),
          (r'"(\w*[iI]d)" : "(?!A{20})[\w-]{22}"', r'"\1" : ID'), (r'"port" : \d+', '"port" : PORT'),
          (r"Configs: (\S+)", lambda m: f"Configs: {sorted(m[1].split(','))}")]

pair: Pair


def ask(api: str, body: Message, version: int | None = None, where: str = "$B") -> Message:
    """The answer of both."""
    words = (where, api, "-" if version is None else version, json.dumps(body))
    answer = pair.same("request", "", *words, also=VARIES)
    return json.loads(answer.split("\n", 1)[1].replace(": ID", ': "ID"').replace(": PORT", ": 0"))


def wait_for(what: str, api: str, body: Message, condition: Callable[[Message], bool]) -> None:
    """Polls each cluster with a read-only request until its answer satisfies `condition`."""
    def holds(engine: str) -> bool:
        status, text = pair.tools.run("request", pair.clusters[engine].bootstrap(), api, "-", json.dumps(body))
        assert status == 0, text
        return condition(json.loads(text))
    pair.wait(what, holds)


def metadata(*topics: tuple[str | None, str], create: bool = False, version: int | None = None, **more: bool) -> Message:
    return ask("Metadata", {"topics": [{"name": name, "topicId": id} for name, id in topics],
                            "allowAutoTopicCreation": create, "includeTopicAuthorizedOperations": True, **more}, version)


def internal_topics_that_a_client_looks_for_are_made_as_coordinators_make_them() -> None:
    names = ("__consumer_offsets", "__transaction_state", "__share_group_state")
    for name in names:
        metadata((name, NOBODY), create=True)
    wait_for("the internal topics exist", "Metadata",
             {"topics": None, "allowAutoTopicCreation": False, "includeTopicAuthorizedOperations": False},
             lambda answer: set(names) <= {topic["name"] for topic in answer["topics"]})
    wait_for("the group coordinator has loaded", "DescribeGroups",
             {"groups": ["g"], "includeAuthorizedOperations": False},
             lambda answer: answer["groups"][0]["errorCode"] not in COORDINATOR_NOT_READY)
    for name in names:
        told = pair.same("topics", f"{B} --describe --topic {name}", also=VARIES)
        assert "cleanup.policy=compact" in told or "retention.ms=-1" in told, told
    same = partial(pair.same, "topics", f"{B} --create --topic __cluster_metadata")
    assert "is prohibited" in same()


def topics_are_told_by_name_or_by_id() -> None:
    pair.same("topics", f"{B} --create --topic t --partitions 2")
    metadata(("t", NOBODY), ("t", NOBODY), ("nope", NOBODY), ("", NOBODY), ("b/d", NOBODY))
    assert metadata(("t", SOMEBODY), ("t", NOBODY))["topics"][0]["errorCode"] == 100  # one id, and no name counts
    metadata(("t", NOBODY), version=9, includeClusterAuthorizedOperations=True)
    ask("DescribeTopicPartitions", {"topics": [{"name": "t"}, {"name": "nope"}], "responsePartitionLimit": 1, "cursor": None})
    ask("DescribeTopicPartitions", {"topics": [{"name": "t"}], "responsePartitionLimit": 9,
                                    "cursor": {"topicName": "t", "partitionIndex": 9}})
    for engine, cluster in pair.clusters.items():
        listed = pair.tools.run("topics", "--bootstrap-server", cluster.bootstrap(), "--describe", "--topic", "t")[1]
        id = listed.split("TopicId: ")[1].split()[0]
        for name in ("", None):
            body = {"topics": [{"name": name, "topicId": id}], "allowAutoTopicCreation": False,
                    "includeTopicAuthorizedOperations": False}
            status, answer = pair.tools.run("request", cluster.bootstrap(), "Metadata", "-", json.dumps(body))
            topic = json.loads(answer)["topics"][0]
            assert (status, topic["name"], topic["errorCode"]) == (0, "t", 0), (engine, answer)
        status, answer = pair.tools.run("topics", "--bootstrap-server", cluster.bootstrap(), "--describe", "--topic-id", id)
        assert status == 0 and "PartitionCount: 2" in answer, (engine, answer)


def topics_are_deleted_by_name_or_by_id() -> None:
    for topics in ([(None, NOBODY)], [("", NOBODY)], [(None, SOMEBODY)], [("t", SOMEBODY)]):
        ask("DeleteTopics", {"topics": [{"name": name, "topicId": id} for name, id in topics], "timeoutMs": 1000})


def operations_are_told_where_nobody_forbids_any() -> None:
    ask("DescribeCluster", {"includeClusterAuthorizedOperations": True, "endpointType": 1, "includeFencedBrokers": False})
    for where, kind in (("$B", 2), ("$B", 7), ("$C", 1), ("$C", 2), ("$C", 7)):
        ask("DescribeCluster", {"includeClusterAuthorizedOperations": True, "endpointType": kind, "includeFencedBrokers": False},
            where=where)
    pair.same("consumer-groups", f"{B} --group g --topic t:0 --reset-offsets --to-earliest --execute")
    for api, field in (("DescribeGroups", "groups"), ("ConsumerGroupDescribe", "groupIds"), ("ShareGroupDescribe", "groupIds"),
                       ("StreamsGroupDescribe", "groupIds")):
        for group in ("g", "nope"):
            ask(api, {field: [group], "includeAuthorizedOperations": True})


def nobody_has_to_say_who_he_is() -> None:
    for where in ("$B", "$C"):
        ask("SaslHandshake", {"mechanism": "PLAIN"}, where=where)
        ask("SaslAuthenticate", {"authBytes": ""}, where=where)
    ask("CreateDelegationToken", {"ownerPrincipalType": None, "ownerPrincipalName": "", "renewers": [], "maxLifetimeMs": 1000})
    ask("RenewDelegationToken", {"hmac": "", "renewPeriodMs": 5})
    ask("ExpireDelegationToken", {"hmac": "", "expiryTimePeriodMs": 5})
    ask("DescribeDelegationToken", {"owners": None})


def null_and_empty_values_of_configs_differ() -> None:
    for value in ("", None):
        config = {"name": "cleanup.policy", "value": value}
        ask("AlterConfigs", {"resources": [{"resourceType": 2, "resourceName": "t", "configs": [config]}], "validateOnly": False})
        for operation in range(4):
            ask("IncrementalAlterConfigs", {"resources": [{"resourceType": 2, "resourceName": "t", "configs": [
                {**config, "configOperation": operation}]}], "validateOnly": True})
    topic = {"numPartitions": 1, "replicationFactor": 1, "assignments": []}
    ask("CreateTopics", {"topics": [{"name": "n", "configs": [{"name": "cleanup.policy", "value": None}], **topic}],
                         "timeoutMs": 3000, "validateOnly": True})


def records_of_a_topic_that_keeps_all_can_be_deleted() -> None:
    pair.same("configs", f"{B} --alter --topic t --add-config cleanup.policy=[]")
    body = {"topics": [{"name": "t", "partitions": [{"partitionIndex": 0, "offset": 0}]}], "timeoutMs": 3000}
    assert ask("DeleteRecords", body)["topics"][0]["partitions"][0]["errorCode"] == 0
    pair.same("configs", f"{B} --alter --topic t --add-config cleanup.policy=compact")
    assert ask("DeleteRecords", body)["topics"][0]["partitions"][0]["errorCode"] == 44
    pair.same("configs", f"{B} --alter --topic t --delete-config cleanup.policy")


def quotas_are_found_by_exact_default_or_any_name() -> None:
    for match in range(3):
        for name in ("", None):
            ask("DescribeClientQuotas", {"components": [{"entityType": "user", "matchType": match, "match": name}],
                                         "strict": False})


def commits_without_a_text_are_commits() -> None:
    for text in (None, ""):
        partition = {"partitionIndex": 0, "committedOffset": 0, "committedLeaderEpoch": 0, "committedMetadata": text}
        for instance in (None, ""):
            ask("OffsetCommit", {"groupId": "g", "generationIdOrMemberEpoch": -1, "memberId": "", "groupInstanceId": instance,
                                 "topics": [{"name": "t", "partitions": [partition]}]}, 9)
        ask("OffsetFetch", {"groups": [{"groupId": "g", "memberId": text, "memberEpoch": -1, "topics": None}],
                            "requireStable": False}, 9)


def elections_say_why_there_was_none() -> None:
    for kind in (0, 1):
        ask("ElectLeaders", {"electionType": kind, "timeoutMs": 3000, "topicPartitions": [
            {"topic": "t", "partitions": [0, 7]}, {"topic": "nope", "partitions": [0]}]})
        ask("ElectLeaders", {"electionType": kind, "timeoutMs": 3000, "topicPartitions": None})


def what_names_nothing_is_refused_alike() -> None:
    ask("DescribeQuorum", {"topics": [{"topicName": "nope", "partitions": [{"partitionIndex": 0}]}]})
    for cluster in (None, "", "other"):
        ask("RemoveRaftVoter", {"clusterId": cluster, "voterId": 7, "voterDirectoryId": SOMEBODY})
    for protocol, name in (("a", None), (None, "b"), ("a", "b")):
        ask("SyncGroup", {"groupId": "nope", "generationId": 1, "memberId": "x", "groupInstanceId": None,
                            "protocolType": protocol, "protocolName": name, "assignments": []})
    for number, replicas in ((1, [1]), (-1, []), (-1, [1, 1])):
        ask("CreateTopics", {"timeoutMs": 1000, "validateOnly": True, "topics": [
            {"name": "n", "numPartitions": number, "replicationFactor": -1, "configs": [],
             "assignments": [{"partitionIndex": 0, "brokerIds": replicas}]}]})
    ask("ListPartitionReassignments", {"timeoutMs": 1000, "topics": [{"name": "nope", "partitionIndexes": [0]}]})
    for replicas in ([], [9]):
        ask("AlterPartitionReassignments", {"timeoutMs": 1000, "allowReplicationFactorChange": True, "topics": [
            {"name": "t", "partitions": [{"partitionIndex": 0, "replicas": replicas}]}]})


def expressions_find_internal_topics_too() -> None:
    body = {"groupId": "regex", "memberId": SOMEBODY, "instanceId": None, "rackId": None, "rebalanceTimeoutMs": 10000,
            "serverAssignor": None, "topicPartitions": []}
    joined = ask("ConsumerGroupHeartbeat",
                 {**body, "memberEpoch": 0, "subscribedTopicNames": [], "subscribedTopicRegex": "__c.*|t"})
    wait_for("the regular expression is resolved", "ConsumerGroupDescribe",
             {"groupIds": ["regex"], "includeAuthorizedOperations": False},
             lambda answer: answer["groups"][0]["groupEpoch"] > joined["memberEpoch"])
    time.sleep(ASSIGNMENT_INTERVAL_SECONDS)  # an earlier heartbeat computes no new assignment
    ask("ConsumerGroupHeartbeat", {**body, "memberEpoch": 1, "subscribedTopicNames": None, "subscribedTopicRegex": None})
    told = ask("ConsumerGroupDescribe", {"groupIds": ["regex"], "includeAuthorizedOperations": False})
    found = told["groups"][0]["members"][0]["targetAssignment"]["topicPartitions"]
    assert {x["topicName"] for x in found} == {"__consumer_offsets", "t"}, told


def who_takes_no_bytes_gets_no_shared_records() -> None:
    pair.same("configs", f"{B} --alter --group share --add-config share.auto.offset.reset=earliest")
    pair.same("console-producer", f"{B} --topic t", reads="a\nb\n")
    body = {"groupId": "share", "memberId": SOMEBODY, "rackId": None}
    for cluster in pair.clusters.values():
        pair.tools.run("request", cluster.bootstrap(), "ShareGroupHeartbeat", "-",
                       json.dumps({**body, "memberEpoch": 0, "subscribedTopicNames": ["t"]}))
    began = time.monotonic()
    for size in (0, -1):
        ask("ShareFetch", {"groupId": "share", "memberId": SOMEBODY, "shareSessionEpoch": 0, "maxWaitMs": 15000, "minBytes": 1,
                             "maxBytes": size, "maxRecords": 10, "batchSize": 10, "shareAcquireMode": 0, "isRenewAck": False,
                             "topics": [], "forgottenTopicsData": []})
    assert time.monotonic() - began < 15


if __name__ == "__main__":
    pair = Pair(1, 1, ONE, engines=ENGINES)
    run_suite("requests", pair, [
        internal_topics_that_a_client_looks_for_are_made_as_coordinators_make_them, topics_are_told_by_name_or_by_id,
        topics_are_deleted_by_name_or_by_id, operations_are_told_where_nobody_forbids_any, nobody_has_to_say_who_he_is,
        null_and_empty_values_of_configs_differ, records_of_a_topic_that_keeps_all_can_be_deleted,
        quotas_are_found_by_exact_default_or_any_name, commits_without_a_text_are_commits,
        elections_say_why_there_was_none, what_names_nothing_is_refused_alike, expressions_find_internal_topics_too,
        who_takes_no_bytes_gets_no_shared_records])
