"""Measures the time to a new cluster's first record, with three klammds on three etcd members.

    make MODE=rel programs
    KLAMM_BUILD=$PWD/build/rel PYTHONPATH=tests/integration build/venv/bin/python tests/etcd/bench.py"""
import statistics
import subprocess
import time

from harness import cluster_request, state_of, until
from replicated import Replicated

CREATIONS = 7


def measure_first_record() -> None:
    with Replicated(etcd_members=3).start_all() as parts:
        parts.await_agents()
        kafka, seconds = parts.sdk("second"), []
        for n in range(CREATIONS):
            began = time.monotonic()
            arn = kafka.create_cluster(**cluster_request(f"c{n}"))["ClusterArn"]
            until(lambda arn=arn: state_of(kafka, arn) == "ACTIVE", 30, "ACTIVE", 0.02)
            brokers = kafka.get_bootstrap_brokers(ClusterArn=arn)["BootstrapBrokerString"]
            kafka.create_topic(ClusterArn=arn, TopicName="first", PartitionCount=1, ReplicationFactor=3)
            subprocess.run(["kcat", "-P", "-b", brokers, "-t", "first"], input=b"record", check=True)
            seconds.append(time.monotonic() - began)
            kafka.delete_cluster(ClusterArn=arn)
            until(lambda: not kafka.list_clusters()["ClusterInfoList"], 30, "the cluster is deleted", 0.02)
        print(f"first record: median {statistics.median(seconds):.2f} s, most {max(seconds):.2f} s")


if __name__ == "__main__":
    measure_first_record()
