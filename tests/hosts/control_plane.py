"""Three klammds, each with an etcd member on its host, set up as docs/guides/high-availability.md describes."""
import json
import sys
import time

import service
from lab import ROOT, until

sys.path.append(str(ROOT / "tests/etcd"))
from etcd_servers import find_program

MEMBERS = ("klammd", "second", "third")
CERTIFICATES = ("--ca-file", "/etc/klamm/etcd/ca.crt", "--cert-file", "/etc/klamm/etcd/client.crt", "--key-file",
                "/etc/klamm/etcd/client.key")


class ControlPlane:
    def __init__(self, klamm):
        self.klamm, self.lab = klamm, klamm.lab
        first = self.lab["klammd"]
        files = first.run("/usr/local/share/klamm/etcd-files", "/root/etcd",
                          *(f"{name}={self.lab[name].address}" for name in MEMBERS)).stdout
        for name in MEMBERS:
            self.lab[name].path("/root/etcd.tar").write_bytes(first.path(f"/root/etcd/{name}.tar").read_bytes())
            self.lab[name].run("tar", "-C", "/", "-xf", "/root/etcd.tar")
            self.start(name, "etcd")
        first.run("klammd", "etcd", "convert", "--endpoints", files.split()[-1], *CERTIFICATES)
        for name in MEMBERS[1:]:
            self.lab[name].run("klammd", "etcd", "join", first.run("klammd", "etcd", "token").stdout, "--listen",
                               self.lab[name].address, "--no-start")
            self.start(name, "klammd")

    def start(self, name, program):
        if program == "klammd":
            service.start(self.lab[name], "klammd")
        else:
            # Without the shell as its parent, pausing etcd would stop nsenter for good.
            self.lab[name].start("sh", "-c", f"set -a; . /etc/default/etcd; {find_program()}; exit", log="etcd")

    def supervise_etcd(self, name):
        """Starts etcd as systemd does with the drop-in of etcd-files."""
        (drop_in,) = self.lab[name].path("/etc/systemd/system/etcd.service.d").glob("*.conf")
        assert "\nRestart=always\n" in drop_in.read_text()
        self.lab[name].start("sh", "-c", f"set -a; . /etc/default/etcd; while :; do {find_program()}; sleep 1; done",
                             log="etcd")

    def call(self, name, *words):
        env = self.klamm.environment | {"KLAMM_ENDPOINT": f"https://{self.lab[name].address}:8443"}
        return self.klamm.client.run("klamm", *words, env=env, ok=False)

    def await_health(self):
        """Returns the hosts of the leading klammd and of etcd's leader."""
        def find_leaders():
            done = self.call("klammd", "control", "status", "-o", "json")
            status = json.loads(done.stdout) if not done.returncode else {"members": []}
            if sorted(m["state"] for m in status["members"]) != ["LEADER", "STANDBY", "STANDBY"]:
                return None
            endpoints = status["etcd"]["endpoints"]
            leaders = [MEMBERS[i] for i, e in enumerate(endpoints) if e.get("leader")]
            return len(leaders) == 1 and all(e["healthy"] for e in endpoints) and (status["leader"], leaders[0])
        return until(find_leaders, 30, "all klammds and etcd members are healthy", 0.3)

    def inject(self, kind, name, programs):
        """Returns the seconds until another klammd accepted a change."""
        host, witness = self.lab[name], next(other for other in MEMBERS if other != name)
        began = time.monotonic()
        if kind == "cut":
            self.lab.cut(name)
        else:
            host.run("pkill", "-KILL" if kind == "kill" else "-STOP", "-x", "|".join(programs))
        until(lambda: not self.call(witness, "node", "token").returncode, 30, "a change is accepted", 0.05)
        took = time.monotonic() - began
        if kind == "cut":
            self.lab.heal()
        elif kind == "pause":
            host.run("pkill", "-CONT", "-x", "|".join(programs))
        elif "etcd" in programs:  # klammd has a supervisor
            self.start(name, "etcd")
        return took
