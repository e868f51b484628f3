"""Calls replicated klammds as an application behind a load balancer would, until its standard input ends.

    control_workload.py HOST...

It prints one line of JSON: what it has done, and every way in which the result differs from the calls that it made."""
import itertools
import json
import random
import sys
import threading
import time
from collections import Counter
from typing import Any
from urllib.parse import urlsplit

import boto3
from botocore.config import Config

OPERATION_S = 600
REVISIONS = 50  # the most that a configuration can have
stop = threading.Event()
counts: Counter[str] = Counter()
problems: list[str] = []


def connect() -> Any:
    """Each attempt of a call goes to a random klammd, with the SDK's own invocation ID."""
    def choose_host(request: Any, **_: Any) -> None:
        request.url = urlsplit(request.url)._replace(netloc=f"{random.choice(sys.argv[1:])}:8443").geturl()

    def retry(response: Any, attempts: int, **_: Any) -> float | None:
        if (response and response[0].status_code < 500) or attempts > 300:
            return None
        counts["retries"] += 1
        return 0.2
    client = boto3.session.Session().client("kafka", config=Config(
        retries={"mode": "standard", "total_max_attempts": 1}, connect_timeout=1, read_timeout=10))
    client.meta.events.register("before-sign", choose_host)
    client.meta.events.register_first("needs-retry.kafka", retry)
    return client


def await_active(kafka: Any, arn: str) -> str:
    """Returns the cluster's version."""
    deadline = time.monotonic() + OPERATION_S
    while (cluster := kafka.describe_cluster(ClusterArn=arn)["ClusterInfo"])["State"] != "ACTIVE":
        assert cluster["State"] != "FAILED" and time.monotonic() < deadline, cluster
        time.sleep(0.3)
    return str(cluster["CurrentVersion"])


def run_cluster_lives() -> None:
    kafka = connect()
    configuration = kafka.create_configuration(Name="rolled", ServerProperties=b"num.partitions=2")["Arn"]
    for n in itertools.count():
        arn = kafka.create_cluster(
            ClusterName=f"c{n}", KafkaVersion="4.3.0", NumberOfBrokerNodes=3,
            BrokerNodeGroupInfo={"InstanceType": "kafka.t3.small", "ClientSubnets": [f"subnet-{z}" for z in "abc"],
                                 "StorageInfo": {"EbsStorageInfo": {"VolumeSize": 1}}})["ClusterArn"]
        asked = [kafka.update_cluster_configuration(ClusterArn=arn, CurrentVersion=await_active(kafka, arn),
                                                    ConfigurationInfo={"Arn": configuration, "Revision": 1})]
        asked.append(kafka.update_broker_count(ClusterArn=arn, CurrentVersion=await_active(kafka, arn),
                                               TargetNumberOfBrokerNodes=6))
        await_active(kafka, arn)
        operations = kafka.list_cluster_operations(ClusterArn=arn)["ClusterOperationInfoList"]
        updates = {o["OperationArn"]: o["OperationState"] for o in operations if o["OperationType"] != "CREATE_CLUSTER"}
        assert updates == {a["ClusterOperationArn"]: "UPDATE_COMPLETE" for a in asked}, operations
        assert len(kafka.list_nodes(ClusterArn=arn)["NodeInfoList"]) >= 6
        kafka.delete_cluster(ClusterArn=arn)
        deadline = time.monotonic() + OPERATION_S
        while kafka.list_clusters()["ClusterInfoList"]:
            assert time.monotonic() < deadline, f"c{n} is not deleted"
            time.sleep(0.3)
        counts["cluster lives"] += 1
        if stop.is_set():
            return


def add_revisions() -> None:
    """Every call adds a revision, so a lost or repeated one shows."""
    kafka = connect()
    while not stop.is_set():
        arn = kafka.create_configuration(Name="counted", ServerProperties=b"", Description="1")["Arn"]
        for n in range(2, REVISIONS + 1):
            time.sleep(0.05)
            got = kafka.update_configuration(Arn=arn, ServerProperties=b"", Description=str(n))["LatestRevision"]
            assert got["Revision"] == n, f"call {n} created revision {got['Revision']}"
        listed = kafka.list_configuration_revisions(Arn=arn, MaxResults=100)["Revisions"]
        stored = sorted((r["Revision"], int(r["Description"])) for r in listed)
        assert stored == [(n, n) for n in range(1, REVISIONS + 1)], f"the stored revisions are {stored}"
        kafka.delete_configuration(Arn=arn)
        counts["acknowledged revisions"] += REVISIONS


def main() -> None:
    threading.excepthook = lambda failure: problems.append(f"{failure.exc_type.__name__}: {failure.exc_value}")
    threads = [threading.Thread(target=work) for work in (run_cluster_lives, add_revisions)]
    for thread in threads:
        thread.start()
    sys.stdin.read()
    stop.set()
    for thread in threads:
        thread.join()
    print(json.dumps({"counts": counts, "problems": problems}), flush=True)


if __name__ == "__main__":
    main()
