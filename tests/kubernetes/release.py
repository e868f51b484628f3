"""A release of the chart in a namespace of its own, which enforces the `restricted` Pod Security level."""
import base64
import json
import tempfile
from pathlib import Path

from cluster import CommandError, helm, kubectl
from waiting import until

CHART = Path(__file__).resolve().parents[2] / "deploy/helm/klamm"
NODES = [f"klamm-us-east-1{zone}-0" for zone in "abc"]
CONTROL, GUARD = "klamm-control-0", "klamm-guard-0"


def get_refusal(command, *args, **options):
    try:
        output = command(*args, **options)
    except CommandError as error:
        return str(error)
    raise AssertionError(f"{args} was not refused: {output}")


class Release:
    def __init__(self, cluster, namespace):
        self.cluster, self.namespace = cluster, namespace
        self.dir = Path(tempfile.mkdtemp(dir="/var/lib"))
        self.values = {"image.repository": "localhost/klamm", "image.tag": "latest", "firstCluster.name": "orders",
                       "controlPlane.settings.placement.storage_overcommit": 100}

    def __enter__(self):
        kubectl("create", "namespace", self.namespace)
        kubectl("label", "namespace", self.namespace, "pod-security.kubernetes.io/enforce=restricted")
        return self

    def __exit__(self, kind, *_):
        if kind:
            print(self.cluster.describe_failure(self.namespace))
        # The kubelet does not shorten a grace period that has begun.
        self.kubectl("delete", "statefulsets,jobs", "--all", "--cascade=orphan")
        self.kubectl("delete", "pods", "--all", "--now")
        self.helm("uninstall", "klamm", "--ignore-not-found")

    def kubectl(self, *args, **options):
        return kubectl("--namespace", self.namespace, *args, **options)

    def helm(self, *args):
        return helm("--namespace", self.namespace, *args)

    def klamm(self, *args, check=True):
        return self.kubectl("exec", CONTROL, "--", "klamm", *args, check=check)

    def apply(self, changes=None, timeout="8m"):
        """Installs or upgrades. The changes stay in effect for later calls if this one succeeds."""
        values = self.values | (changes or {})
        self.helm("upgrade", "--install", "klamm", CHART, "--timeout", timeout,
                  *(f"--set-json={key}={json.dumps(value)}" for key, value in values.items()))
        self.values = values

    def get(self, *args):
        return json.loads(self.kubectl("get", *args, "-o", "json"))

    def read_secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.get("secret", name)["data"].items()}

    def read_client_settings(self, cluster="orders"):
        """Returns librdkafka's settings, from the ConfigMap alone."""
        key = f"{cluster}.bootstrapBrokerStringTls"
        data = until(lambda: key in (found := self.get("configmap", "klamm-client")["data"]) and found, 60, key, 1)
        (self.dir / "ca.crt").write_text(data["ca.crt"])
        return {"bootstrap.servers": data[key], "security.protocol": "ssl", "ssl.ca.location": f"{self.dir}/ca.crt",
                "ssl.endpoint.identification.algorithm": "https", "log_level": 0}

    def list_ready(self):
        """Returns the UID of each ready pod of a StatefulSet."""
        return {pod["metadata"]["name"]: pod["metadata"]["uid"]
                for pod in self.get("pods", "-l", "statefulset.kubernetes.io/pod-name")["items"]
                if "deletionTimestamp" not in pod["metadata"]
                and any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))}

    def wait_until_ready(self):
        count = sum(item["spec"]["replicas"] for item in self.get("statefulsets")["items"])
        return until(lambda: len(ready := self.list_ready()) == count and ready, 240, "all pods are ready", 2)

    def wait_for_log(self, source, text, *options):
        until(lambda: text in self.kubectl("logs", source, *options, check=False), 120, f"{source} logs {text}", 2)

    def wait_for_budget(self, allowed):
        until(lambda: self.get("pdb", "klamm-nodes")["status"]["disruptionsAllowed"] == allowed, 120, "the budget", 1)

    def evict(self, pod):
        self.kubectl("create", "--raw", f"/api/v1/namespaces/{self.namespace}/pods/{pod}/eviction", "-f", "-",
                     input=json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}))

    def lose_volume(self, *pods):
        self.kubectl("delete", "pvc", *(f"data-{pod}" for pod in pods), "--wait=false")
        self.kubectl("delete", "pod", *pods, "--now")
