"""The settings of Kubernetes' components. Each configure_* function writes its files and returns the command line."""
import json
from pathlib import Path

from etcd_servers import find_program

HOME = Path("/run/kubernetes")  # on tmpfs
KUBECONFIG = HOME / "kubeconfig"
CA, CERTIFICATE, KEY = f"{HOME}/ca.crt", f"{HOME}/node.crt", f"{HOME}/node.key"
NODE_NAME = "node"
NODE_ADDRESS = "10.200.0.1"
POD_PREFIX = "10.244"
SERVICE_PREFIX = "10.96"
ETCD_URL = "http://127.0.0.1:12379"  # leaves the usual ports to the tests
CONTROLLER_OPTIONS = [f"--kubeconfig={KUBECONFIG}", "--leader-elect=false", "--secure-port=0"]


def write_file(name: str, content: str | dict[str, object]) -> str:
    path = HOME / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    return str(path)


def write_kubeconfig() -> None:
    server = {"server": f"https://{NODE_ADDRESS}:6443", "certificate-authority": CA}
    write_file(KUBECONFIG.name, {
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": server}],
        "users": [{"name": "admin", "user": {"client-certificate": CERTIFICATE, "client-key": KEY}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]})
    KUBECONFIG.chmod(0o600)


def configure_etcd() -> list[str]:
    return [str(find_program()), f"--data-dir={HOME}/etcd", f"--listen-client-urls={ETCD_URL}",
            f"--advertise-client-urls={ETCD_URL}", "--listen-peer-urls=http://127.0.0.1:12380"]


def configure_containerd() -> list[str]:
    # host-local assigns addresses in turn, so a recreated pod gets a new one.
    write_file("cni/pods.conflist", {"cniVersion": "1.0.0", "name": "pods", "plugins": [
        {"type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "hairpinMode": True,
         "ipam": {"type": "host-local", "subnet": f"{POD_PREFIX}.0.0/16"}},
        {"type": "portmap", "capabilities": {"portMappings": True}}]})
    return ["containerd", "--config", write_file("containerd.toml", f"""
        version = 2
        # These would write to /opt and load a kernel module.
        disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "localhost/pause:1"
        restrict_oom_score_adj = true
        disable_apparmor = true
        disable_hugetlb_controller = true
        cni = {{ bin_dir = "/usr/lib/cni", conf_dir = "{HOME}/cni" }}
        """)]


def configure_apiserver() -> list[str]:
    """Pod Security admission is on by default, and follows the labels of each namespace."""
    return ["kube-apiserver", f"--etcd-servers={ETCD_URL}", f"--advertise-address={NODE_ADDRESS}",
            f"--service-cluster-ip-range={SERVICE_PREFIX}.0.0/16", "--authorization-mode=RBAC", "--allow-privileged",
            f"--client-ca-file={CA}", f"--tls-cert-file={CERTIFICATE}", f"--tls-private-key-file={KEY}",
            f"--kubelet-client-certificate={CERTIFICATE}", f"--kubelet-client-key={KEY}",
            f"--service-account-key-file={CERTIFICATE}", f"--service-account-signing-key-file={KEY}",
            "--service-account-issuer=https://kubernetes.default.svc.cluster.local"]


def configure_controller_manager() -> list[str]:
    return ["kube-controller-manager", *CONTROLLER_OPTIONS, f"--root-ca-file={CA}", "--kube-api-qps=200",
            f"--service-account-private-key-file={KEY}", f"--flex-volume-plugin-dir={HOME}/plugins"]


def configure_scheduler() -> list[str]:
    return ["kube-scheduler", *CONTROLLER_OPTIONS]


def configure_kubelet() -> list[str]:
    settings = write_file("kubelet.json", {
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "authentication": {"x509": {"clientCAFile": CA}}, "tlsCertFile": CERTIFICATE, "tlsPrivateKeyFile": KEY,
        "clusterDNS": [NODE_ADDRESS], "clusterDomain": "cluster.local", "resolvConf": "",
        "cgroupDriver": "cgroupfs", "failCgroupV1": False, "failSwapOn": False,
        "oomScoreAdj": int(Path("/proc/self/oom_score_adj").read_text()),
        "volumePluginDir": f"{HOME}/plugins", "makeIPTablesUtilChains": False,
        # A nearly full disk must not evict pods, or delete images, which cannot be pulled again.
        "evictionHard": {"nodefs.available": "0%"}, "imageGCHighThresholdPercent": 100})
    return ["kubelet", f"--config={settings}", f"--kubeconfig={KUBECONFIG}", f"--node-ip={NODE_ADDRESS}"]


def configure_proxy() -> list[str]:
    """The zeros leave the kernel's settings unchanged."""
    return ["kube-proxy", f"--kubeconfig={KUBECONFIG}", "--proxy-mode=nftables", f"--cluster-cidr={POD_PREFIX}.0.0/16",
            "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0",
            "--conntrack-tcp-timeout-close-wait=0", "--oom-score-adj=0"]


def configure_dns() -> list[str]:
    return ["coredns", "-conf", write_file("Corefile", f"""
        cluster.local in-addr.arpa {{
            bind {NODE_ADDRESS}
            errors
            kubernetes cluster.local in-addr.arpa {{
                kubeconfig {KUBECONFIG} test
                pods insecure
                ttl 30
            }}
            cache 30
            loadbalance
        }}
        . {{
            bind {NODE_ADDRESS}
            template ANY ANY {{
                rcode NXDOMAIN
            }}
        }}
        """)]
