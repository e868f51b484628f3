"""Health, doctor, CloudWatch metrics and log delivery for real clusters on a directory store."""
import gzip
import json
import re
import time

from harness import ROOT, cluster_request, long, run, until
from managed_objects import Stored, create_topic, produce
from object_stores import find_folder, use_directory


def read_health(parts):
    return parts.run_json("health", "orders")[0]


def wait_for_uploads(parts, holds, what, seconds=40):
    def find():
        health = read_health(parts)
        return health if holds(health["tieredStorage"]) else None
    return until(find, seconds, what, 0.3)


def list_findings(parts, check="object-store"):
    return [f for f in json.loads(parts.klamm("doctor", "-o", "json", ok=False).stdout)["findings"]
            if f["check"] == check]


def start_express(parts, **members):
    parts.start_klammd()
    parts.start_nodes()
    arn = parts.create_express("orders", **members)
    parts.wait_state(arn)
    create_topic(parts.servers(arn), "t")
    produce(parts.servers(arn), "t", 20)
    return arn


def an_express_cluster_is_healthy_and_delivers_its_logs():
    with Stored() as parts:
        root = use_directory(parts.config)
        arn = start_express(parts, LoggingInfo={"BrokerLogs": {"S3": {"Enabled": True, "Bucket": "logs"}}})
        health = wait_for_uploads(parts, lambda u: u["uploads"] == "OK" and u["restorePointAgeSeconds"] is not None,
                                  "health knows a restore point")
        assert health["tieredStorage"]["secondsToFull"] is None and "restore point is" in health["sentences"][0], health
        assert not list_findings(parts) and not list(root.rglob("klamm-probe-*"))

        root.rename(parts.dir / "moved")  # the brokers hold their folder open, and continue
        findings = list_findings(parts)
        subjects = " ".join(f["subject"] for f in findings)
        assert all(name in subjects for name in ("klammd", "agent-a", "agent-b", "agent-c")), findings
        assert all("does not exist" in f["problem"] and "directory" in f["remedy"] for f in findings), findings
        (parts.dir / "moved").rename(root)

        parts.kafka.delete_cluster(ClusterArn=arn)
        parts.wait_state(arn, "GONE")
        for broker in (1, 2, 3):
            files = until(lambda broker=broker: list(root.glob(f"logs/AWSLogs/**/Broker-{broker}_*.log.gz")), 20,
                          f"the log of broker {broker} is delivered")
            assert b" INFO " in gzip.decompress(files[0].read_bytes())


@long
def every_metric_of_tiered_storage_has_data():
    catalog = (ROOT / "api/agent/metric_catalog.c").read_text()
    expected = set(re.findall(r'"(Remote\w+|RestorePointAge|StorageUsed)"', catalog))
    with Stored() as parts:
        use_directory(parts.config)
        arn = start_express(parts, EnhancedMonitoring="PER_TOPIC_PER_BROKER")
        cloudwatch = parts.client("cloudwatch")

        def list_names(**more):
            pages = cloudwatch.get_paginator("list_metrics").paginate(**more)
            return {metric["MetricName"] for page in pages for metric in page["Metrics"]}

        def is_storage_used():
            points = cloudwatch.get_metric_statistics(
                Namespace="AWS/Kafka", MetricName="StorageUsed", StartTime=time.time() - 600, EndTime=time.time() + 60,
                Dimensions=[{"Name": "Cluster Name", "Value": "orders"}], Period=60, Statistics=["Sum"])["Datapoints"]
            return any(1.9e6 < point["Sum"] < 2.5e6 for point in points)
        until(is_storage_used, 130, "StorageUsed counts each record once", 1)
        until(lambda: expected <= list_names(), 70, f"all of {expected} have data", 1)
        assert read_health(parts)["tieredStorage"]["uploadLagBytes"] < 1e5
        produce(parts.servers(arn), "t", 100)  # enough for a segment object
        until(lambda: {"RemoteCopyBytesPerSec", "RemoteLogSizeBytes"} <= list_names(Dimensions=[{"Name": "Topic"}]),
              70, "the metrics by topic have data", 1)


@long
def standard_brokers_report_their_uploads_and_a_failure():
    with Stored() as parts:
        root = use_directory(parts.config)
        parts.start_klammd()
        parts.start_nodes()
        arn = parts.kafka.create_cluster(**cluster_request("orders"), StorageMode="TIERED")["ClusterArn"]
        parts.wait_state(arn)
        uploads = wait_for_uploads(parts, lambda u: u["uploads"] == "OK", "uploads work")["tieredStorage"]
        assert uploads == {"uploads": "OK", "uploadLagBytes": 0, "secondsToFull": None}, uploads
        (root / find_folder(arn) / "v1").touch()  # a file where the brokers need a folder
        create_topic(parts.servers(arn), "t", remote_storage_enable="true", segment_bytes=str(1 << 20))

        def has_forecast(uploads):
            produce(parts.servers(arn), "t", 5)
            return uploads["secondsToFull"]
        uploads = wait_for_uploads(parts, has_forecast, "there is a forecast", 90)["tieredStorage"]
        assert uploads["uploads"] == "FAILING" and uploads["reason"] and uploads["uploadLagBytes"] > 1e6, uploads


if __name__ == "__main__":
    run([an_express_cluster_is_healthy_and_delivers_its_logs, every_metric_of_tiered_storage_has_data,
         standard_brokers_report_their_uploads_and_a_failure], together=3)
