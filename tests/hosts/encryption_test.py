"""Encryption at rest in an installation that `klammd init` has set up: raw images, a power cut, growth and a drain.

The tests share one installation and its cluster, in this order; each may be named alone.
"""
import json
import os
import sys
import uuid
from functools import partial
from pathlib import Path
from typing import Any

import service
from hosts_test import node_of, of
from installation import Cluster, Installation
from lab import ROOT, Host, Lab, until
from traffic import Traffic

sys.path.insert(0, str(ROOT / "tests/integration"))
from encrypted_volumes_test import forge_boot_id, read_extents, shut_down
from harness import run

NODES, SPARE = ("a-1", "b-1", "c-1"), "a-2"
GIB = 1 << 30
PRODUCE = """import sys, confluent_kafka
errors = []
settings = dict(line.strip().split("=", 1) for line in open("/root/tls"))
producer = confluent_kafka.Producer({**settings, "bootstrap.servers": sys.argv[1], "acks": "all"})
producer.produce(sys.argv[2], sys.argv[3], on_delivery=lambda error, _: errors.append(error))
producer.flush(60)
assert errors == [None], errors
"""


def list_folders(host: Host) -> list[Path]:
    return sorted(host.path("/var/lib/klamm-agent/processes").glob("*/*"))


def get_status(cluster: Cluster) -> Any:
    return json.loads(cluster.klamm.klamm("cluster", "encrypt", cluster.name, "--status", "-o", "json"))


def is_unlocked(cluster: Cluster) -> bool:
    status = get_status(cluster)
    return status["state"] == "ENCRYPTED" and "problem" not in status and not any(
        volume["locked"] for volume in status["volumes"])


def write_marker(cluster: Cluster) -> bytes:
    """Returns text that is both a record's value and part of its topic's name, which controllers store too."""
    marker = uuid.uuid4().hex
    cluster.klamm.klamm("topic", "create", cluster.name, f"m-{marker}", "--partitions", "1", "--replicas", "3")
    cluster.klamm.client.run(sys.executable, "-c", PRODUCE, cluster.bootstrap["tls"], f"m-{marker}", marker)
    return marker.encode()


def has_marker(folder: Path, marker: bytes) -> bool:
    return any(marker in segment.read_bytes() for segment in folder.glob("data/*/*.log"))


def check_only_readable_when_mounted(host: Host, marker: bytes) -> None:
    folders = list_folders(host)
    assert len(folders) == 2, folders
    for folder in folders:
        until(partial(has_marker, folder, marker), 30, f"{folder.name} has the marker")
        host.run("sync", "--file-system", "/" + "/".join(folder.parts[4:]) + "/data")
        found = [marker in piece for piece in read_extents(folder / "encrypted.img")]
        assert found and not any(found) and not (folder / "volume.img").exists(), folder


def cut_power(host: Host) -> None:
    """The machine's kernel outlives the host, so it is made to discard what it has not written yet."""
    for path in host.path("/var/lib/klamm-agent/processes").glob("*/*/data/.boot_id"):
        forge_boot_id(path)
    service.stop(host, "klamm-agent")
    host.lab.cut(host.name)
    for folder in list_folders(host):
        shut_down(folder / "data")
    host.off()
    host.lab.heal()


def count_locked_findings(host: Host) -> int:
    findings = json.loads(host.run("klamm-agent", "doctor", "--data-dir", "/var/lib/klamm-agent").stdout)["findings"]
    return sum(finding["severity"] == "error" and "is locked" in finding["problem"] for finding in findings)


def reboot_without_klammd(cluster: Cluster, host: Host, traffic: Traffic) -> None:
    klamm = cluster.klamm
    until(traffic.healthy, 60, "all replicas are in sync", 0.5)
    service.stop(klamm.control, "klammd")
    cut_power(host)
    start = len(host.log("klamm-agent"))
    host.on()
    service.start(host, "klamm-agent")
    until(lambda: host.log("klamm-agent")[start:].count("volume_needs_key") == 2, 60, "both volumes are locked")
    acked = traffic.timed("seen")["acked"]
    until(lambda: traffic.timed("seen")["acked"] > acked + 200, 60, "the other nodes acknowledge records", 0.2)
    assert not host.runs("klamm-broker") and not any(list(f.glob("data/*")) for f in list_folders(host))
    assert "process_launched" not in host.log("klamm-agent")[start:]
    assert count_locked_findings(host) == 2

    service.start(klamm.control, "klammd")
    until(lambda: host.log("klamm-agent")[start:].count("process_ready") >= 2, 60, "both processes run")
    until(lambda: is_unlocked(cluster), 60, "klammd reports unlocked volumes", 0.2)
    until(traffic.healthy, 60, "all replicas are in sync", 0.5)
    assert count_locked_findings(host) == 0


def a_marker_is_in_no_raw_image(cluster: Cluster) -> str:
    described = json.loads(cluster.klamm.klamm("cluster", "describe", cluster.name, "-o", "json"))
    assert described["klammEncryptionAtRest"] == {"state": "ENCRYPTED", "summary": "all 6 volumes are encrypted"}
    marker = write_marker(cluster)
    for name in NODES:
        check_only_readable_when_mounted(cluster.klamm.lab[name], marker)
    return f"{2 * len(NODES)} images"


def after_a_power_cut_a_node_waits_for_klammd_and_loses_nothing(cluster: Cluster) -> str:
    marker, host = write_marker(cluster), cluster.klamm.lab["b-1"]
    with Traffic(cluster) as traffic:
        reboot_without_klammd(cluster, host, traffic)
    check_only_readable_when_mounted(host, marker)
    return traffic.told()


def volumes_grow_under_load(cluster: Cluster) -> str:
    klamm = cluster.klamm
    brokers = [f for name in NODES for f in list_folders(klamm.lab[name]) if f.name.startswith("broker")]
    pids = [(folder / "pid").read_text() for folder in brokers]
    with Traffic(cluster) as traffic:
        version = klamm.aws("kafka", "describe-cluster", "--cluster-arn", cluster.arn)["ClusterInfo"]["CurrentVersion"]
        klamm.aws("kafka", "update-broker-storage", "--cluster-arn", cluster.arn, "--current-version", version,
                  "--target-broker-ebs-volume-info", '[{"KafkaBrokerNodeId": "All", "VolumeSizeGB": 20}]')
        klamm.klamm("wait", cluster.name)
    assert len(brokers) == 3 and [(folder / "pid").read_text() for folder in brokers] == pids
    for folder in brokers:
        space = os.statvfs(folder / "data")
        assert space.f_blocks * space.f_frsize > 19 * GIB and int((folder / "volume.limit").read_text()) == 20 * GIB
    return traffic.told()


def moved_volumes_are_encrypted_and_unlock_after_a_reboot(cluster: Cluster) -> str:
    klamm, marker = cluster.klamm, write_marker(cluster)
    klamm.join(klamm.lab[SPARE])
    until(lambda: klamm.klamm("node", "list").count(" CONNECTED") == len(NODES) + 1, 60, f"{SPARE} is connected")

    def find_result() -> Any:
        klamm.learn_names()  # in place of a DNS server, so that clients find the temporary broker
        drain = json.loads(klamm.client.run("klamm", "node", "drain", "a-1", "--status", "--no-wait", "-o", "json",
                                            env=klamm.environment, ok=False).stdout)["drain"]
        return drain if drain["state"] != "running" else None

    with Traffic(cluster) as traffic:
        klamm.klamm("node", "drain", "a-1", "--no-wait")
        drain = until(find_result, 300, "the drain ends", 0.2)
        assert drain["state"] == "done" and node_of(cluster, 1) == SPARE, drain
        # The old volumes of the broker and the controller, and that of the temporary broker.
        until(lambda: klamm.control.log("klammd").count("data_key_destroyed") == 3, 60, "the old keys are destroyed")
        klamm.klamm("node", "remove", "a-1")
        klamm.lab["a-1"].off()
        reboot_without_klammd(cluster, klamm.lab[SPARE], traffic)
    check_only_readable_when_mounted(klamm.lab[SPARE], marker)
    return traffic.told()


def main() -> None:
    tests = [a_marker_is_in_no_raw_image, after_a_power_cut_a_node_waits_for_klammd_and_loses_nothing,
             volumes_grow_under_load, moved_volumes_are_encrypted_and_unlock_after_a_reboot]
    with Lab("klammd", "client", *NODES, SPARE) as lab, Installation(lab, later=(SPARE,)) as klamm:
        cluster = Cluster(klamm, "orders")
        run([of(cluster, test) for test in tests])


if __name__ == "__main__":
    assert os.getuid() == 0, "a lab needs root"
    main()
