"""Checks the chart without a cluster."""
import json
import re
import subprocess
import tempfile
from pathlib import Path

from harness import BUILD, run

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/helm/klamm"
BALANCED = ["nodes.service.type=LoadBalancer", "nodes.service.host=k-{pod}.example.org", "nodes.perZone=9"]
EVERYTHING = [*BALANCED, "controlPlane.replicas=3", "controlPlane.etcd.endpoints={https://etcd:2379}",
              "controlPlane.etcd.tlsSecret=etcd", "objectStore.endpoint=https://s3", "objectStore.bucket=b",
              "objectStore.credentialsSecret=s3", "prometheus.enabled=true", "prometheus.scrapeConfigs=true",
              "admin.existingSecret=mine", "firstCluster.name=orders", "image.pullSecrets={a,b}"]


def run_helm(*words, values=()):
    return subprocess.run(["helm", *words, CHART, *(f"--set={value}" for value in values)], capture_output=True,
                          text=True, check=False)


def render(template, values=()):
    done = run_helm("template", "klamm", "--show-only", f"templates/{template}", values=values)
    assert done.returncode == 0, done.stderr
    return done.stdout


def helm_lint_passes():
    for values in ([], EVERYTHING):
        done = run_helm("lint", "--strict", values=values)
        assert done.returncode == 0, done


def the_chart_has_the_version_of_the_programs():
    version = re.search(r"\((.*)\)", (ROOT / "debian/changelog").read_text())[1]
    assert f'\nversion: {version}\nappVersion: "{version}"\n' in (CHART / "Chart.yaml").read_text()
    assert f'image: "klamm:{version}"' in render("nodes.yaml")


def mistakes_are_refused_by_name():
    for value, message in [("nodes.replicas=2", "replicas"), ("controlPlane.replicas=3", "etcd.endpoints"),
                           ("nodes.service.type=LoadBalancer", "{pod}"), ("objectStore.bucket=b", "endpoint"),
                           ("nodes.service.type=NodePort,nodes.perZone=7", "enough for 20 nodes"),
                           ("zones[0].name=a,zones[1].name=a,zones[2].name=c", "repeated"),
                           ("zones[0].name=a,zones[1].name=b", "zones"), ("nodes.resources.limits=null", "limits"),
                           ("controlPlane.settings.enforce_security_groups=true", "enforce_security_groups"),
                           ("controlPlane.settings.agents.lost_after=1m", "agents.lost_after")]:
        done = run_helm("template", "klamm", values=[value])
        assert done.returncode and message in done.stderr, (value, done.stderr)


def klammd_accepts_the_settings():
    settings = json.loads(re.search(r"name: SETTINGS, value: (.*)}", render("jobs.yaml"))[1])
    with tempfile.TemporaryDirectory() as name:
        config = Path(name, "klammd.yaml")
        config.write_text(settings.replace("@", "").replace("/tmp/", "").replace("/data/", ""))
        config.with_name("admin-secret").write_text("s" * 40)
        found = json.loads(subprocess.check_output([BUILD / "klammd", "doctor", "--config", config]))
    assert [finding["check"] for finding in found["findings"]] == ["klammd"], found  # it is not running


def each_agent_uses_the_ports_of_its_service():
    formula = re.search(r"^first=.*", (CHART / "scripts/node.sh").read_text(), re.M)[0]
    zones = {re.search(r"name: (\S+)", text)[1]: dict(re.findall(r'name: (\w+), value: "(\d+)"', text))
             for text in render("nodes.yaml", BALANCED).split("kind: StatefulSet")[1:]}
    services = render("node-services.yaml", BALANCED).split("kind: Service")[1:]
    assert len(services) == 27
    for text in services:
        pod, ports = re.search(r"name: (\S+)", text)[1], re.findall(r" port: (\d+)", text)
        first = subprocess.check_output(["bash", "-c", f"{formula}; echo $first"],
                                        env=zones[pod.rpartition("-")[0]] | {"POD_NAME": pod})
        assert int(first) == int(ports[0]) and int(ports[-1]) < 32768, pod


if __name__ == "__main__":
    run([helm_lint_passes, the_chart_has_the_version_of_the_programs, mistakes_are_refused_by_name,
         klammd_accepts_the_settings, each_agent_uses_the_ports_of_its_service])
