"""Three klammds on their own hosts, set up as docs/guides/high-availability.md describes, under faults.

KLAMM_FAULTS sets the number of faults (default 108), and KLAMM_SEED their order."""
import itertools
import json
import os
import random
import statistics
import subprocess
import sys
import time
from collections import defaultdict

import service
from installation import Installation
from lab import ROOT, Lab, until

sys.path[:0] = [str(ROOT / "tests/etcd"), str(ROOT / "tests/integration")]
from etcd_servers import find_program  # noqa: E402
from harness import SEED, run  # noqa: E402

MEMBERS = ("klammd", "second", "third")
FAULTS = int(os.environ.get("KLAMM_FAULTS", "108"))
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
        until(lambda: not self.call(witness, "node", "token").returncode, 30, "a change is accepted")
        took = time.monotonic() - began
        if kind == "cut":
            self.lab.heal()
        elif kind == "pause":
            host.run("pkill", "-CONT", "-x", "|".join(programs))
        elif "etcd" in programs:  # klammd has a supervisor
            self.start(name, "etcd")
        return took


def no_call_is_lost_or_applied_twice_and_every_operation_finishes():
    faults = [*itertools.product(("kill", "pause"), ("leader", "etcd's leader", "leader and its etcd")),
              ("cut", "leader and its etcd"), ("cut", "etcd's leader"), ("kill", "an etcd member")]
    rng, seconds = random.Random(SEED), defaultdict(list)
    with Lab(*MEMBERS, "a-1", "b-1", "c-1", "client") as lab, Installation(lab) as klamm:
        control = ControlPlane(klamm)
        control.await_health()
        workload = klamm.client.start(sys.executable, ROOT / "tests/hosts/control_workload.py",
                                      *(lab[name].address for name in MEMBERS), env=klamm.environment, log="workload",
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        order = itertools.chain.from_iterable(rng.sample(faults, len(faults)) for _ in itertools.count())
        for kind, target in itertools.islice(order, FAULTS):
            leader, etcd_leader = control.await_health()
            name = {"etcd's leader": etcd_leader, "an etcd member": rng.choice(MEMBERS)}.get(target, leader)
            programs = {"leader": ["klammd"], "leader and its etcd": ["klammd", "etcd"]}.get(target, ["etcd"])
            both = " (etcd's leader too)" if target == "leader and its etcd" and leader == etcd_leader else ""
            time.sleep(rng.random())
            seconds[f"{kind} {target}{both}"].append(control.inject(kind, name, programs))
        control.await_health()
        result = json.loads(workload.communicate(timeout=1800)[0])
        assert not result["problems"], result
        assert result["counts"]["cluster lives"] and result["counts"]["retries"], result
        for fault, times in sorted(seconds.items()):
            print(f"{fault}: {len(times)} times, median {statistics.median(times):.1f} s, most {max(times):.1f} s")
        return f"{FAULTS} faults, {result['counts']}"


if __name__ == "__main__":
    run([no_call_is_lost_or_applied_twice_and_every_operation_finishes])
