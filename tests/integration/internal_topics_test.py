"""The topics that coordinators keep their state in, whoever made them: a client that only looked for one, a user by
hand, or a broker of an older release that made them like any other."""
import time

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import ConfigResource, NewTopic

from harness import PATIENCE, run, until
from replication_test import WHOLE_SECONDS, Cluster

GROUPS = "__consumer_offsets"
RETENTION_SECONDS = 3
EXPECTED = {GROUPS: {"cleanup.policy": "compact"}, "__transaction_state": {"cleanup.policy": "compact"},
            "__share_group_state": {"cleanup.policy": "delete", "retention.ms": "-1"}}
PROPERTIES = {
    "auto.create.topics.enable": "true", "default.replication.factor": 1, "min.insync.replicas": 1, "num.partitions": 1,
    "offsets.topic.num.partitions": 7, "offsets.topic.replication.factor": 1, "transaction.state.log.num.partitions": 7,
    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 7, "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1, "log.retention.ms": 1000 * RETENTION_SECONDS,
    "log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 1000,
}


def one_broker() -> Cluster:
    return Cluster(PROPERTIES, ("klamm",), ("klamm",))


def ready(cluster: Cluster) -> None:
    until(lambda: cluster.brokers_up() == 1, WHOLE_SECONDS, "the broker is up", 0.05)


def policy(cluster: Cluster, topic: str) -> dict[str, str]:
    """What of EXPECTED the topic has."""
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic)
    admin = cluster.admin()  # an operation ends with the client that nobody holds
    found = admin.describe_configs([resource])[resource].result(10 * PATIENCE)
    return {key: found[key].value for key in EXPECTED[topic]}


def committed(cluster: Cluster) -> int:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "g"})
    try:
        return consumer.committed([TopicPartition("t", 0)], 20)[0].offset
    finally:
        consumer.close()


def commit(cluster: Cluster, offset: int) -> None:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "g"})
    consumer.commit(offsets=[TopicPartition("t", 0, offset)], asynchronous=False)
    consumer.close()


def restart(cluster: Cluster) -> None:
    cluster.brokers[0].terminate()
    cluster.brokers[0].start()
    ready(cluster)


def who_only_looks_for_one_gets_it_as_coordinators_want_it() -> None:
    with one_broker() as cluster:
        ready(cluster)
        for topic, expected in EXPECTED.items():
            def partitions(name: str = topic) -> int:
                return len(cluster.admin().list_topics(name, timeout=10 * PATIENCE).topics[name].partitions)
            assert until(partitions, 10, f"{topic} is there", 0.1) == 7
            assert policy(cluster, topic) == expected


def one_made_like_any_other_keeps_what_was_committed() -> None:
    with one_broker() as cluster:
        ready(cluster)
        admin = cluster.admin()
        for made in admin.create_topics([NewTopic("t", 1, 1), NewTopic(GROUPS, 1, 1)]).values():
            made.result(10 * PATIENCE)
        commit(cluster, 5)
        restart(cluster)
        until(lambda: policy(cluster, GROUPS) == EXPECTED[GROUPS], 10, "the topic is compacted", 0.1)
        time.sleep(RETENTION_SECONDS + 2)  # what retention would have taken is gone by now
        restart(cluster)
        assert committed(cluster) == 5


if __name__ == "__main__":
    run([who_only_looks_for_one_gets_it_as_coordinators_want_it, one_made_like_any_other_keeps_what_was_committed])
