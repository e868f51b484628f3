"""Runs a real one-node Kubernetes cluster, once per sandbox. run.sh provides the programs and the sandbox.

    with start_cluster() as cluster:
        cluster.load_image("build/images/klamm.tar")
        helm("install", ...)

The components write their logs to /var/log/kubernetes."""
import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import components
from waiting import until

LOGS = Path("/var/log/kubernetes")
VOLUME_COUNT = 100  # a volume is never reused
CLIENT_VARIABLES = {"KUBECONFIG": str(components.KUBECONFIG)} | {
    name: f"{components.HOME}/{name.lower()}"
    for name in ("KUBECACHEDIR", "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME")}


class CommandError(AssertionError):
    pass


def run_command(*args: object, check: bool = True, input: str | None = None) -> str:
    command = [str(arg) for arg in args]
    done = subprocess.run(command, input=input or "", check=False, capture_output=True, text=True, errors="replace")
    if check and done.returncode:
        raise CommandError(f"`{' '.join(command)}` exited with {done.returncode}:\n{done.stderr}{done.stdout[-2000:]}")
    return done.stdout


def kubectl(*args: object, check: bool = True, input: str | None = None) -> str:
    return run_command("kubectl", *args, check=check, input=input)


def helm(*args: object, check: bool = True, input: str | None = None) -> str:
    return run_command("helm", *args, check=check, input=input)


class Cluster:
    node_name = components.NODE_NAME
    node_address = components.NODE_ADDRESS  # pods can reach servers that listen here
    outside = ["nsenter", "--net=/run/netns/outside"]  # a command prefix; the command reaches only node_address

    def load_image(self, tar: str | Path) -> None:
        """Imports a file from `podman save`."""
        run_command("ctr", "--namespace", "k8s.io", "images", "import", tar)

    def describe_failure(self, namespace: str) -> str:
        """Returns the pods, the recent events, and the end of each container's current and previous log."""
        def query(*args: str) -> str:
            return kubectl("--namespace", namespace, "--request-timeout=30s", *args, check=False)

        events = query("get", "events", "--sort-by=.lastTimestamp").splitlines(keepends=True)
        parts = {"pods": query("get", "pods,pvc", "-o", "wide"), "events": "".join(events[-40:])}
        for pod in json.loads(query("get", "pods", "-o", "json") or "{}").get("items", []):
            for status in pod["status"].get("initContainerStatuses", []) + pod["status"].get("containerStatuses", []):
                for previous in (["--previous"], []) if status["restartCount"] else ([],):
                    command = ["logs", pod["metadata"]["name"], "-c", status["name"], *previous]
                    parts[" ".join(command)] = query(*command, "--tail=40")
        return "\n".join(f"--- {title}\n{text}" for title, text in parts.items())


def create_volumes() -> None:
    """Creates the default StorageClass. Its volumes are `local`, because the kubelet ignores fsGroup for `hostPath`."""
    items = [{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
              "metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
              "volumeBindingMode": "WaitForFirstConsumer"}]
    on_node = {"key": "kubernetes.io/hostname", "operator": "In", "values": [components.NODE_NAME]}
    for number in range(VOLUME_COUNT):
        path = Path(f"/var/lib/volumes/volume-{number}")
        path.mkdir(0o755, parents=True)
        items.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": path.name}, "spec": {
            "storageClassName": "standard", "capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"],
            "local": {"path": str(path)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [on_node]}]}}}})
    kubectl("create", "--validate=false", "-f", "-",
            input=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


@contextmanager
def start_cluster() -> Iterator[Cluster]:
    """Stops the components on exit. Pods, mounts and interfaces end with the sandbox."""
    processes: dict[Path, subprocess.Popen[bytes]] = {}

    def start_components(*commands: list[str]) -> None:
        for command in commands:
            log = LOGS / f"{Path(command[0]).name}.log"
            with log.open("wb") as output:
                processes[log] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                                  env={"PATH": os.environ["PATH"]})

    def read_logs(*logs: Path) -> str:
        return "".join(f"\n--- {log.name}\n{log.read_text(errors='replace')[-2000:]}" for log in logs)

    def wait_for_output(*command: str) -> None:
        def poll_command() -> str:
            ended = [log for log, process in processes.items() if process.poll() is not None]
            assert not ended, f"a component has exited:{read_logs(*ended)}"
            return run_command(*command, check=False)

        until(poll_command, 60, lambda: " ".join(command) + read_logs(*processes), every=0.5)

    run_command(Path(__file__).with_name("prepare_node.sh"), components.HOME, components.NODE_NAME,
                components.NODE_ADDRESS, components.POD_PREFIX, components.SERVICE_PREFIX)
    components.write_kubeconfig()
    os.environ.update(CLIENT_VARIABLES)
    LOGS.mkdir()
    cluster = Cluster()
    try:
        start_components(components.configure_etcd(), components.configure_containerd(),
                         components.configure_apiserver())
        wait_for_output("ctr", "plugins", "list")
        cluster.load_image(components.HOME / "pause.tar")
        wait_for_output("kubectl", "get", "--raw=/readyz")
        start_components(components.configure_kubelet(), components.configure_controller_manager(),
                         components.configure_scheduler(), components.configure_proxy(), components.configure_dns())
        create_volumes()
        wait_for_output("kubectl", "get", "serviceaccount/default")
        wait_for_output("kubectl", "get", "configmap/kube-root-ca.crt")
        # A new node has a taint until it is ready.
        wait_for_output("kubectl", "get", "nodes", "--template={{range .items}}{{if not .spec.taints}}ok{{end}}{{end}}")
        # This needs both the DNS server and kube-proxy.
        wait_for_output("kubectl", "get", "--raw=/readyz", "--request-timeout=2s",
                        "--server=https://kubernetes.default.svc.cluster.local")
        yield cluster
    finally:
        for process in reversed(processes.values()):
            process.kill()
            process.wait()
