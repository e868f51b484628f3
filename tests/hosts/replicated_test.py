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

from control_plane import MEMBERS, ControlPlane
from installation import Installation
from lab import ROOT, Lab, until

sys.path.insert(0, str(ROOT / "tests/integration"))
from harness import SEED, run  # noqa: E402

FAULTS = int(os.environ.get("KLAMM_FAULTS", "108"))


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


def a_klammd_that_was_cut_off_does_not_answer_from_its_old_copy():
    with Lab(*MEMBERS, "a-1", "b-1", "c-1", "client") as lab, Installation(lab) as klamm:
        control = ControlPlane(klamm)
        klamm.client.write("/root/server.properties", "num.partitions=2\n")
        for n in range(3):
            leader, _ = control.await_health()
            other = next(name for name in MEMBERS if name != leader)
            logged = len(lab[leader].log("klammd"))
            lab.cut(leader)
            until(lambda name=leader, logged=logged: " read_only " in lab[name].log("klammd")[logged:], 30,
                  "the former leader has opened its copy")
            done = control.call(other, "config", "create", f"during-{n}", "--file", "/root/server.properties")
            assert not done.returncode, done.stderr
            lab.heal()
            # It restarts when it finds etcd. Its first response must be current.
            listed = until(lambda name=leader: "cannot be reached" not in
                           (call := control.call(name, "config", "list")).stderr and call, 30, "it responds")
            assert f"during-{n}" in listed.stdout, listed


if __name__ == "__main__":
    run([a_klammd_that_was_cut_off_does_not_answer_from_its_old_copy,
         no_call_is_lost_or_applied_twice_and_every_operation_finishes])
