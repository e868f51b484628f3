"""Patches each node of a cluster in turn, with a reboot during its maintenance, while clients produce and consume."""
import json
import os
import sys

import service
from installation import Cluster, Installation
from lab import ROOT, Lab, until
from traffic import Traffic

sys.path.insert(0, str(ROOT / "tests/integration"))
from harness import run

NODES = ("a-1", "b-1", "c-1")


def describe(klamm: Installation, name: str) -> dict:
    return next(n for n in json.loads(klamm.klamm("node", "list", "-o", "json")) if n["name"] == name)


def try_start(klamm: Installation, name: str) -> str:
    """Why the dry run of a start is refused; empty if it is not."""
    return klamm.client.run("klamm", "node", "maintenance", "start", name, "--dry-run", env=klamm.environment,
                            ok=False).stderr


def reboot_in_maintenance(klamm: Installation, name: str) -> None:
    host = klamm.lab[name]
    until(lambda: not try_start(klamm, name), 60, f"{name} may be stopped", 0.5)
    klamm.klamm("node", "maintenance", "start", name)
    assert not host.runs("klamm-broker")
    host.off()
    other = next(n for n in NODES if n != name)
    assert f"{name} is in maintenance" in try_start(klamm, other)
    until(lambda: describe(klamm, name)["state"] == "AWAY", 60, f"klammd misses {name}", 0.5)
    host.on()
    service.start(host, "klamm-agent")

    def is_back() -> bool:
        node = describe(klamm, name)
        return node["state"] == "CONNECTED" and all(p["state"] == "stopped" for p in node["processes"])
    until(is_back, 60, f"the agent of {name} reports its processes as stopped", 0.5)
    assert describe(klamm, name)["adminState"] == "IN_MAINTENANCE" and not host.runs("klamm-broker")
    klamm.klamm("node", "maintenance", "end", name)
    assert describe(klamm, name)["adminState"] == "IN_SERVICE"


def every_node_reboots_in_maintenance_without_a_client_error() -> str:
    with Lab("klammd", *NODES, "client") as lab, Installation(lab) as klamm:
        with Traffic(Cluster(klamm, "orders")) as traffic:
            traffic.mark()
            for name in NODES:
                reboot_in_maintenance(klamm, name)
            silent = traffic.silence()
    return f"a partition was silent for at most {silent:.2f} s; {traffic.told()}"


if __name__ == "__main__":
    assert os.getuid() == 0, "a lab needs root"
    run([every_node_reboots_in_maintenance_without_a_client_error])
