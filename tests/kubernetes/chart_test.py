"""The Helm chart on a real Kubernetes cluster, under load."""
import json
import os
import signal
import subprocess
from pathlib import Path

from cluster import run_command, start_cluster
from etcd_servers import EtcdFiles
from harness import run, until
from load import Load, find_processes
from release import CONTROL, GUARD, NODES, Release, get_refusal
from servers import Proxy, run_minio

IMAGE = "build/images/klamm.tar"


def load_newer_image(directory):
    (directory / "Containerfile").write_text("FROM localhost/klamm\nCOPY Containerfile /newer\n")
    run_command("podman", "load", "-i", IMAGE)
    run_command("podman", "build", "--pull=never", "-t", "klamm:newer", directory)
    run_command("podman", "save", "-o", directory / "newer.tar", "klamm:newer")
    cluster.load_image(directory / "newer.tar")


def list_nodes(r):
    return {node["name"]: node for node in json.loads(r.klamm("node", "list", "-o", "json"))}


def deleted_pods_and_a_reinstallation_lose_nothing():
    with Release(cluster, "deletions") as r:
        r.apply({"nodes.resources.limits": {"cpu": 1, "memory": "3Gi"},
                 "controlPlane.settings.placement.cpu_overcommit": 2})
        for node in list_nodes(r).values():
            assert (node["capacity"]["vcpus"], node["capacity"]["memoryGiB"]) == (2, 3), node
            assert node["limits"].startswith("none"), node
        assert r.klamm("firewall", "status", "orders").count("OFF") >= 3
        doctor = r.klamm("doctor")
        for text in ("volumes are not encrypted", "groups do not filter", "instance type are not enforced"):
            assert text in doctor, doctor
        settings, key = r.read_client_settings(), r.read_secret("klamm-admin")
        assert all(f"{pod}.deletions.svc.cluster.local:" in settings["bootstrap.servers"] for pod in NODES), settings

        with Load(settings, "deleted") as deleted:
            for pod in [*NODES, CONTROL, GUARD, "--all"]:
                r.wait_until_ready()
                r.kubectl("delete", "pod", pod, "--timeout=8m")
            r.wait_until_ready()
        with Load(settings, "killed", is_safe=False) as killed:
            killed.wait_for_progress()
            for pid in find_processes("/processes/") + find_processes("klammd\0--config"):
                os.kill(pid, signal.SIGKILL)
            r.kubectl("delete", "pod", "--all", "--now")
            r.wait_until_ready()
            r.lose_volume(NODES[1])
            r.wait_until_ready()

        r.lose_volume(*NODES[:2])
        for pod in NODES[:2]:
            r.wait_for_log(pod, "is not running", "-c", "join")
        r.kubectl("exec", NODES[0], "-c", "join", "--", "touch", "/tmp/accept-data-loss")
        r.wait_until_ready()

        r.helm("uninstall", "klamm")
        until(lambda: not find_processes("/processes/") and not r.get("pods")["items"], 150, "the pods are gone", 2)
        r.apply()
        assert r.read_secret("klamm-admin") == key and list(list_nodes(r)) == NODES
        deleted.verify()
        killed.verify()
        until(lambda: "ACTIVE" in r.klamm("cluster", "list"), 60, "the cluster is active", 2)
        r.klamm("cluster", "verify", "orders")
    return f"deleted: {deleted}; killed: {killed}"


def evictions_and_upgrades_fail_no_delivery():
    with Release(cluster, "upgrades") as r:
        r.apply()
        load_newer_image(r.dir)
        with Load(r.read_client_settings(), "evicted") as evicted:
            for i, pod in enumerate(NODES):
                r.wait_until_ready()
                r.wait_for_budget(1)
                r.evict(pod)
                assert "disruption budget" in get_refusal(r.evict, NODES[i - 1])
            r.evict(CONTROL)
            pods = r.wait_until_ready()

        with Load(r.read_client_settings(), "upgraded") as upgraded:
            assert "cannot change" in get_refusal(r.apply, {"region": "eu-west-1"})
            assert "unknown setting" in get_refusal(r.apply, {"controlPlane.settings.read_record": True})
            assert "Expand the claims" in get_refusal(r.apply, {"nodes.storage.size": "30Gi"})
            get_refusal(r.apply, {"image.tag": "missing", "image.pullPolicy": "Never"}, "10s")
            assert r.wait_until_ready() == pods

            r.klamm("topic", "create", "orders", "scratch", "--partitions", "3", "--replicas", "1")
            r.wait_for_log(GUARD, "scratch-")
            r.wait_for_budget(0)
            assert "disruption budget" in get_refusal(r.evict, NODES[0])
            get_refusal(r.apply, {"image.tag": "newer"}, "45s")
            r.wait_for_log("job/klamm-rollout", "scratch-")
            assert {(pod, pods[pod]) for pod in NODES} <= r.list_ready().items()

            r.apply({"image.tag": "newer", "acceptUnavailable": ["orders/scratch", "gone"]})
            for pod in r.wait_until_ready():
                r.kubectl("exec", pod, "--", "test", "-e", "/newer")

        r.kubectl("scale", "statefulset/klamm-us-east-1a", "--replicas=2")
        r.wait_for_log("klamm-us-east-1a-1", "nodes.perZone", "-c", "join")
        os.kill(max(find_processes("klamm-agent\0--data-dir")), signal.SIGSTOP)
        until(lambda: set(NODES) - set(r.list_ready()), 60, "the frozen agent is not ready", 2)
    return f"evicted: {evicted}; upgraded: {upgraded}"


def outside_clients_follow_a_drain_and_a_restore():
    with Release(cluster, "outside") as r:
        def run_kcat(*args, **options):
            settings = [f"-X{key}={value}" for key, value in r.read_client_settings().items()]
            return run_command(*cluster.outside, "timeout", 60, "kcat", *settings, "-t", "greetings", *args, **options)

        get_refusal(r.apply, {"firstCluster.instanceType": "kafka.m5.4xlarge"}, "10s")
        r.wait_for_log("job/klamm-rollout", "vCPU")
        r.kubectl("delete", "job/klamm-rollout", "--cascade=foreground")
        r.klamm("cluster", "delete", "orders")
        r.apply()
        get_refusal(r.apply, {"nodes.service.host": "typo.outside.svc.cluster.local"}, "30s")
        r.wait_for_log("job/klamm-rollout", "to resolve")
        r.apply({"nodes.service.type": "NodePort", "nodes.perZone": 2})
        until(lambda: ".svc." not in r.read_client_settings()["bootstrap.servers"], 60, "new names", 2)
        r.klamm("topic", "create", "orders", "greetings", "--partitions", "3")
        for partition in range(3):
            run_kcat("-P", "-p", partition, input="hello\n")
        first, second = NODES[0], "klamm-us-east-1a-1"
        with Load(r.read_client_settings(), "drained") as drained:
            r.klamm("node", "drain", first)
        until(lambda: second in r.get("configmap", "klamm-client")["data"]["pods-in-use"], 60, "the new pod", 2)
        assert "still has brokers" in get_refusal(r.apply, {"nodes.perZone": 1})
        r.klamm("node", "remove", first)
        r.lose_volume(first)
        r.wait_until_ready()
        assert list_nodes(r)[f"{first}.2"]["state"] == "CONNECTED"

        passphrase = {"input": "a long passphrase"}
        r.kubectl("exec", "-i", CONTROL, "--", "klammd", "backup", "/data/backup", "--config", "/tmp/klammd.yaml",
                  "--passphrase-file", "/dev/stdin", **passphrase)
        r.kubectl("cp", f"{CONTROL}:/data/backup", r.dir / "backup")
        r.klamm("ca", "rotate")
        r.klamm("ca", "retire")
        r.lose_volume(CONTROL)
        r.wait_for_log(CONTROL, "restore a backup")
        r.kubectl("cp", r.dir / "backup", f"{CONTROL}:/data/backup")
        r.kubectl("exec", "-i", CONTROL, "--", "/chart/restore.sh", "/data/backup", "--passphrase-file", "/dev/stdin",
                  **passphrase)
        r.kubectl("delete", "pod", "-l", "app.kubernetes.io/component=node", "--now")
        r.wait_until_ready()
        assert run_kcat("-C", "-e", "-q") == "hello\n" * 3
    return str(drained)


def use_etcd(r):
    """Returns the values for three klammds."""
    r.kubectl("create", "secret", "generic", "etcd", f"--from-file={etcd.client}/ca.crt",
              f"--from-file=tls.crt={etcd.client}/client.crt", f"--from-file=tls.key={etcd.client}/client.key")
    return {"controlPlane.replicas": 3, "controlPlane.etcd": {
        "endpoints": list(etcd.urls.values()), "tlsSecret": "etcd", "prefix": f"/{r.namespace}"}}


def wait_for_standbys(r):
    def list_states():
        status = json.loads(r.klamm("control", "status", "-o", "json", check=False) or "{}")
        return sorted(member["state"] for member in status.get("members", []))

    r.wait_until_ready()
    until(lambda: list_states() == ["LEADER", "STANDBY", "STANDBY"], 90, lambda: str(list_states()), 2)


def standbys_are_added_and_removed():
    with Release(cluster, "converted") as r:
        r.apply()
        pods = r.wait_until_ready()
        values = use_etcd(r)
        wrong = {"controlPlane.etcd.endpoints": [f"https://{cluster.node_address}:2399"]}
        assert "must be healthy" in get_refusal(r.apply, values | wrong)
        r.apply(values)
        wait_for_standbys(r)
        get_refusal(r.apply, {"controlPlane.etcd.prefix": "/other"}, "60s")
        assert r.kubectl("logs", "job/klamm-rollout").count("replacing klamm-control") == 1
        r.apply({"controlPlane.replicas": 1})
        r.wait_until_ready()
        single = {"controlPlane.etcd": {}}
        assert "etcd revert" in get_refusal(r.apply, single)
        r.kubectl("exec", CONTROL, "--", "klammd", "etcd", "revert", "--config", "/tmp/klammd.yaml")
        until(lambda: r.get("configmap", "klamm-client")["data"]["control-mode"] == "SINGLE", 60, "the mode", 2)
        r.apply(single)
        assert "orders" in r.klamm("cluster", "list")
        assert {(pod, pods[pod]) for pod in NODES} <= r.list_ready().items()


def standbys_work_with_an_object_store_prometheus_and_existing_secrets():
    with (Release(cluster, "standbys") as r, run_minio() as store,
          Proxy(store.port, host=cluster.node_address) as proxy):
        r.kubectl("create", "secret", "generic", "store", f"--from-file=credentials={store.credentials_file}")
        r.kubectl("create", "secret", "generic", "mine", "--from-literal=AWS_ACCESS_KEY_ID=AKIAMINE",
                  "--from-literal=AWS_SECRET_ACCESS_KEY=secret/with+$(signs)&more\n")
        r.apply(use_etcd(r) | {
            "admin.existingSecret": "mine", "prometheus.enabled": True,
            "firstCluster.instanceType": "express.m7g.large",
            "objectStore": {"endpoint": proxy.endpoint, "bucket": store.bucket, "credentialsSecret": "store"}})
        wait_for_standbys(r)
        with Load(r.read_client_settings(), "replicated") as load:
            r.lose_volume(CONTROL)
            wait_for_standbys(r)
            r.apply({"controlPlane.settings.read_records": True, "nodes.podAnnotations": {"restart": "1"}})
            wait_for_standbys(r)
        assert b"<Key>" in store.send_request("GET", query={"list-type": "2"})[1]

        curl = ["curl", "-fsS", "--cacert", r.dir / "ca.crt", "--oauth2-bearer",
                r.read_secret("klamm-prometheus")["token"]]
        url = "https://klamm.standbys.svc.cluster.local:8443/metrics"
        assert 'cluster="orders"' in run_command(*curl, url)
        targets = [group["targets"][0] for group in json.loads(run_command(*curl, f"{url}/targets/kafka"))]
        assert len(targets) == 6, targets
        for target in targets:
            assert "kafka_" in run_command("curl", "-fsS", f"http://{target}/metrics")
    return str(load)


if __name__ == "__main__":
    with start_cluster() as cluster:
        cluster.load_image(IMAGE)
        etcd = EtcdFiles(Path("/var/lib/klamm-etcd"), {"etcd": cluster.node_address})
        subprocess.Popen(etcd.command("etcd"), stderr=subprocess.DEVNULL)  # it ends with the sandbox
        run([
            deleted_pods_and_a_reinstallation_lose_nothing,
            evictions_and_upgrades_fail_no_delivery,
            outside_clients_follow_a_drain_and_a_restore,
            standbys_are_added_and_removed,
            standbys_work_with_an_object_store_prometheus_and_existing_secrets,
        ])
