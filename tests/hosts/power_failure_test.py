"""Three klammds, their etcd and a cluster with encrypted volumes return from a power failure without a command.

The tests share one installation, in this order."""
import shutil
import sys
import time
from contextlib import closing

import service
from control_plane import MEMBERS, ControlPlane
from encryption_test import NODES, cut_power, is_unlocked, write_marker
from installation import YAML, Cluster, Installation
from lab import ROOT, Lab, until
from traffic import Traffic

sys.path.insert(0, str(ROOT / "tests/integration"))
from harness import run  # noqa: E402

LATE_S = 25
STRICT = "etcd:\n  strict_unlock: true\n"


def switch_off(lab, names):
    for name in names:
        if name in NODES:
            cut_power(lab[name])
        else:
            lab[name].off()


def boot(control, names, late_s=0):
    lab = control.lab
    for name in names:
        lab[name].on()
        if late_s:
            lab[name].run("ip", "address", "flush", "dev", "eth0")
        if name in MEMBERS:
            control.supervise_etcd(name)
        service.start(lab[name], "klammd" if name in MEMBERS else "klamm-agent")
    time.sleep(late_s)
    for name in names if late_s else ():
        lab[name].run("ip", "address", "add", f"{lab[name].address}/16", "dev", "eth0")


def await_service(cluster, marker):
    """Returns the seconds until a client has read the old record, and written a new one with acks=all."""
    began, topic = time.monotonic(), f"m-{marker.decode()}"
    kcat = ("timeout", "10", "kcat", "-F", "/root/tls", "-b", cluster.bootstrap["tls"], "-t", topic)
    client = cluster.klamm.client
    until(lambda: marker.decode() in client.run(*kcat, "-C", "-e", ok=False).stdout, 120, "the record is read", 0.5)
    client.write("/root/record", "new")
    until(lambda: not client.run(*kcat, "-P", "-X", "acks=all", "/root/record", ok=False).returncode, 60, "a write")
    return time.monotonic() - began


def everything_returns_although_the_network_is_late():
    marker = write_marker(cluster)
    until(lambda: is_unlocked(cluster), 60, "the volumes are encrypted")
    for name in NODES:
        lab[name].run("sh", "-c", "sync --file-system /var/lib/klamm-agent/processes/*/*/data")
    switch_off(lab, (*MEMBERS, *NODES))
    boot(control, (*MEMBERS, *NODES), LATE_S)
    seconds = await_service(cluster, marker)
    control.await_health()
    return f"clients are served {seconds:.0f} s after the network"


def every_partition_returns_although_all_replicas_lose_writes():
    """Nothing is flushed before the cut, so records may be lost, but no partition may wait for an operator."""
    with closing(Traffic(cluster)) as before:
        before.await_flow()
        switch_off(lab, (*MEMBERS, *NODES))
        boot(control, (*MEMBERS, *NODES))
        began = time.monotonic()
        until(before.healthy, 120, "all replicas are in sync", 0.5)
        seconds = time.monotonic() - began
    control.await_health()
    with Traffic(cluster) as after:
        pass
    return f"all replicas are in sync after {seconds:.0f} s; then {after.told()}"


def brokers_start_although_etcd_is_destroyed():
    marker = until(lambda: is_unlocked(cluster), 60, "all agents have reported") and write_marker(cluster)
    for name in NODES:
        lab[name].run("sh", "-c", "sync --file-system /var/lib/klamm-agent/processes/*/*/data")
    switch_off(lab, (*MEMBERS, *NODES))
    for name in MEMBERS:
        lab[name].on()
        shutil.rmtree(lab[name].path("/var/lib/etcd/klamm"))
        lab[name].path(YAML).write_text(lab[name].path(YAML).read_text().replace("etcd:\n", STRICT))
        service.start(lab[name], "klammd")
    starts = {name: len(lab[name].log("klamm-agent")) for name in NODES}
    boot(control, NODES)
    until(lambda: all(" read_only " in lab[name].log("klammd").split("klammd_ready")[-1] for name in MEMBERS), 60,
          "the klammds have opened their copies")
    time.sleep(15)
    assert not any("volume_key_used" in lab[name].log("klamm-agent")[starts[name]:] for name in NODES)

    lab["third"].path(YAML).write_text(lab["third"].path(YAML).read_text().replace(STRICT, "etcd:\n"))
    lab["third"].run("pkill", "-x", "klammd")
    seconds = await_service(cluster, marker)

    # The guide's procedure, without a restart of the brokers.
    for name in MEMBERS:
        control.supervise_etcd(name)
    until(lambda: control.call("klammd", "control", "status").stdout.count("BLOCKED") == 3, 60, "all have registered")
    assert any(not lab[name].run("klammd", "etcd", "convert", "--replace", ok=False).returncode for name in MEMBERS)
    control.await_health()
    until(lambda: is_unlocked(cluster), 60, "all agents have reported")
    write_marker(cluster)
    assert all(lab[name].log("klamm-agent")[starts[name]:].count("process_launched") == 2 for name in NODES)
    return f"clients are served {seconds:.0f} s after one klammd starts without strict_unlock"


if __name__ == "__main__":
    with Lab(*MEMBERS, *NODES, "client") as lab, Installation(lab) as klamm:
        control = ControlPlane(klamm)
        control.await_health()
        cluster = Cluster(klamm, "orders")
        run([everything_returns_although_the_network_is_late, every_partition_returns_although_all_replicas_lose_writes,
             brokers_start_although_etcd_is_destroyed])
