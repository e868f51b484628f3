"""Destroys an Express cluster after a fault campaign, restores it from its store, and compares the two."""
import re
import shutil
import subprocess
import time

from confluent_kafka import KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient
from faults import TOPIC, WHOLE_SECONDS
from nodes import BUILD, new_cluster_id, wait_until
from tiered_clients import create_consumer, read_log

POINT = re.compile(r"v1/([^/]+)/points/\d+_(\d+)")
GROUP = "accounted-group"


def read_contents(cluster, partitions):
    """The log start and committed records of each partition, and the offsets of the checker's group."""
    contents = {f"{topic}-{index}": read_log(cluster.bootstrap(), topic, index)
                for topic, count in partitions.items() for index in range(count)}
    consumer = create_consumer(cluster.bootstrap(), GROUP)
    committed = consumer.committed([TopicPartition(TOPIC, index) for index in range(partitions[TOPIC])], 30)
    consumer.close()
    assert all(p.offset > 0 for p in committed), committed
    return {**contents, GROUP: (0, {p.partition: p.offset for p in committed})}


def wait_for_point(server):
    """Returns the store ID when a restore point has been taken after the call."""
    now_ms, points = time.time() * 1000, []

    def has_point():
        points[:] = [m[1] for key in server.list_objects() if (m := POINT.match(key)) and int(m[2]) > now_ms]
        return points
    wait_until(has_point, WHOLE_SECONDS, "a new restore point", 0.5)
    return points[0]


def is_whole(cluster, topics):
    try:
        found = AdminClient({"bootstrap.servers": cluster.bootstrap(), "log_level": 0}).list_topics(timeout=3).topics
    except KafkaException:
        return False
    return set(topics) <= set(found) and all(len(p.isrs) == 3 for t in found.values() for p in t.partitions.values())


def check_restore(cluster, server, partitions):
    """`partitions` has the partition count of each topic. Returns the problems and a summary."""
    before = read_contents(cluster, partitions)
    store_id = wait_for_point(server)
    cluster.stop()
    cluster_id, brokers = new_cluster_id(), ",".join(f"{b.id}:{b.properties()['broker.rack']}" for b in cluster.brokers)
    for node in cluster.nodes():
        shutil.rmtree(node.dir / cluster.log_dirs[0])
        subprocess.run([BUILD / "klamm-broker", "format", "--cluster-id", cluster_id, "--config",
                        node.dir / "server.properties", "--restore", store_id, "--restore-brokers", brokers],
                       check=True, stdout=subprocess.DEVNULL)
    cluster.ensure_running()
    wait_until(lambda: is_whole(cluster, partitions), WHOLE_SECONDS, "the restored cluster is whole", 0.2)
    after = read_contents(cluster, partitions)
    problems = [f"{name} had {len(records)} entries from offset {start}, and has {len(after[name][1])} from "
                f"{after[name][0]} that differ" for name, (start, records) in before.items()
                if after[name] != (start, records)]
    return problems, f"{sum(len(records) for _, records in after.values())} records and offsets are the same"
