"""Measures klammd with thousands of clusters and simulated agents, alone and with two standbys on three etcd members.

    make MODE=rel programs build/rel/tests/bench/fleet_load
    KLAMM_BUILD=$PWD/build/rel PYTHONPATH=tests/integration build/venv/bin/python tests/etcd/fleet_bench.py --help

klammd has the settings that `klammd init` writes. Every cluster has three brokers and three controllers, TLS, IAM and
encrypted volumes. The agents (tests/bench/fleet_load_agents.c) use real TLS connections and send reports like those of
klamm-agent, every default metric once a minute, and ten log lines per process every ten minutes. They share the
machine with klammd and etcd.

The CPU time of an update is the median over windows of 200 ms, less that of idle windows. It covers all threads and the
agents' part. A failover is a SIGKILL of the leader; a single klammd is started again at once."""
import argparse
import shutil
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from harness import BUILD, until
from replicated import FIRST, Replicated

LOAD = BUILD / "tests/bench/fleet_load"
ACCOUNT = "123456789012"
INIT_SETTINGS = ("encryption_at_rest: on\nstrict_permissions: true\nenforce_security_groups: true\n"
                 "brokers:\n  network: host\n")
REST_S, COSTS, UPDATES = 60, 60, 300


class Fleet(Replicated):
    def __init__(self, clusters: int, agents: int, build: Path = BUILD) -> None:
        super().__init__(etcd_members=3)
        self.clusters, self.agents, self.build = clusters, agents, build
        secret = (self.dir / "secret").read_text()
        for path in self.dir / "secret", self.dir / "credentials":  # a new one would be a revocation in every cluster
            path.write_text(path.read_text().replace(secret, "0" * len(secret)))
        with self.configs[FIRST].open("a") as config:
            config.write(INIT_SETTINGS)

    def start_klammd(self, wait: bool = True) -> None:
        super().start_klammd(wait=False)
        until(self.answers, 300, "klammd listens")

    def start_load(self) -> None:
        ports = [str(port + 2) for port in self.ports.values()]
        self.spawn("load", LOAD, "agents", self.dir / "klammd", str(self.agents), *ports)

    def count(self) -> dict[str, int]:
        assert self.children["load"].poll() is None, self.log("load")[-500:]
        with (self.dir / "logs/load.log").open("rb") as log:
            log.seek(max(0, log.seek(0, 2) - 500))
            lines = log.read().decode().split("\n")[:-1] or ["back=0 settled=0"]
        return {name: int(value) for name, value in (word.split("=") for word in lines[-1].split())}

    def await_agents_back(self, seconds: int) -> bool:
        end = time.monotonic() + seconds
        while self.count()["back"] < self.agents and time.monotonic() < end:
            time.sleep(0.05)
        return self.count()["back"] == self.agents

    def await_rest(self) -> None:
        """Waits for the end of the paced polls that follow a start. A release without heartbeats polls for ever."""
        end, polls = time.monotonic() + 15 + self.agents / 20, 0
        time.sleep(6)
        while time.monotonic() < end:
            time.sleep(5)
            before, polls = polls, self.count()["polls"]
            if not self.count()["settled"] or polls - before <= 5 + self.agents / 50:
                break

    def read_cpu_s(self) -> float:
        fields = Path(f"/proc/{self.children[FIRST].pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / 100

    def read_memory_mib(self) -> int:
        return int(Path(f"/proc/{self.children[FIRST].pid}/status").read_text().split("VmRSS:")[1].split()[0]) // 1024

    def count_lost(self) -> int:
        return sum(self.log(name).count("type=NODE_LOST") for name in self.ports)

    def call(self, what: str, n: int) -> list[float]:
        done = subprocess.run([LOAD, "calls", self.endpoint, "AKIATEST", (self.dir / "secret").read_text(), "us-east-1",
                               what, str(n), ACCOUNT, str(self.clusters), str(self.children[FIRST].pid)],
                              capture_output=True, text=True, check=False)
        if done.returncode:
            print(f"    {what}: failed after {len(done.stdout.split())} calls: {done.stderr.strip()}")
        return sorted(map(float, done.stdout.split())) or [float("nan")]

    def allow(self, source: dict[str, object]) -> None:
        self.sdk(FIRST, "ec2").authorize_security_group_ingress(
            GroupId="sg-test", IpPermissions=[{"IpProtocol": "tcp", "FromPort": 9092, "ToPort": 9098, **source}])


def prepare_data(cache: Path, clusters: int, agents: int) -> Path:
    """Returns a data directory in which klammd has made all certificates and keys, and has met every agent."""
    data = cache / f"{clusters}-{agents}"
    if not data.exists():
        with Fleet(clusters, agents) as f:
            (f.dir / "klammd").mkdir(mode=0o700)
            subprocess.run([LOAD, "store", f.dir / "klammd", str(agents), str(clusters), ACCOUNT], check=True)
            f.start_klammd()
            until(lambda: f.klamm("node", "events", "n0", ok=False).returncode == 0, 900, "klammd responds")
            f.allow({"IpRanges": [{"CidrIp": "172.16.0.0/12"}]})
            f.start_load()
            assert f.await_agents_back(30 + agents // 10)
            until(lambda: f.count()["settled"] == agents, 30 + agents // 10, "rest", 1)
            time.sleep(6)  # until the health events of the start have been cleared
            f.children[FIRST].terminate()
            f.children[FIRST].wait()
            shutil.copytree(f.dir / "klammd", data, ignore=shutil.ignore_patterns("*.sock", "metrics.db*", "logs.db*"))
    return data


def measure_rest(f: Fleet, label: str) -> None:
    cpu_s, before, lost = f.read_cpu_s(), f.count(), f.count_lost()
    time.sleep(REST_S)
    rates = {name: (value - before[name]) / REST_S for name, value in f.count().items()}
    print(f"    {label}: {100 * (f.read_cpu_s() - cpu_s) / REST_S:.1f} % of a core, {f.read_memory_mib()} MiB; "
          f"per second {rates['heartbeats']:.0f} heartbeats, {rates['polls']:.0f} polls, "
          f"{rates['handshakes']:.0f} handshakes, {rates['bytes'] / 1e6:.2f} MB, {rates['failures']:.1f} failures; "
          f"{f.count_lost() - lost} NODE_LOST events")


def measure_updates(f: Fleet) -> None:
    print(f"    CPU of one update: {statistics.median(costs := f.call('cost', COSTS)):.1f} ms "
          f"(quartiles {costs[len(costs) // 4]:.1f} and {costs[len(costs) * 3 // 4]:.1f})")
    for what, label in (("paced", "50 ms apart"), ("update", "in a row")) if f.clusters >= UPDATES else ():
        time.sleep(1)
        ms = f.call(what, UPDATES)
        print(f"    {len(ms)} updates {label}: p50 {statistics.median(ms):.1f} ms, "
              f"p99 {ms[len(ms) * 99 // 100]:.1f} ms")


def measure_failover(f: Fleet) -> None:
    lost, began = f.count_lost(), time.monotonic()
    f.kill(FIRST)
    if len(f.ports) == 1:
        f.start_klammd(wait=False)
    until(lambda: f.count()["back"] < f.agents, 30, "the agents notice", 0.02)
    f.await_agents_back(60)
    print(f"    failover: {f.count()['back']} agents are back after {time.monotonic() - began:.1f} s", end="")
    time.sleep(5)
    print(f"; {f.count_lost() - lost} NODE_LOST events")


def measure_self_reference(f: Fleet) -> None:
    cpu_s, began = f.read_cpu_s(), time.monotonic()
    f.allow({"UserIdGroupPairs": [{"GroupId": "sg-test"}]})
    f.await_rest()
    print(f"    a rule for the group itself: {f.read_cpu_s() - cpu_s:.1f} s of CPU in {time.monotonic() - began:.0f} s")
    measure_rest(f, "at rest with that rule")


def measure(data: Path, f: Fleet, on_etcd: bool, parts: list[str]) -> None:
    shutil.copytree(data, f.dir / "klammd")
    if on_etcd:
        f.start_all(agents=False)
    f.start_load()
    if not on_etcd:
        until(lambda: "failures" in f.count(), 300, "the agents have their certificates")
        f.start_klammd()
    began = time.monotonic()
    f.await_agents_back(60 + (f.agents // 400) ** 2)
    print(f"    start: {f.count()['back']} agents are connected after {time.monotonic() - began:.0f} s; "
          f"{f.count_lost()} NODE_LOST events")
    f.await_rest()
    for name, step in PARTS.items():
        if name in parts and (f.clusters >= UPDATES or name == "updates"):
            step(f)
    missed = [line for name in f.ports for line in f.log(name).splitlines() if "reconcile_missed" in line]
    print(f"    reconcile_missed: {len(missed)}", *missed[:5], sep="\n      ", flush=True)


PARTS = {"rest": lambda f: measure_rest(f, "at rest"), "updates": measure_updates,
         "self-reference": measure_self_reference, "failover": measure_failover}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sizes", nargs="+", default=["10/30", "1000/3000"], metavar="CLUSTERS/AGENTS")
    parser.add_argument("--modes", nargs="+", choices=["single", "etcd"], default=["single", "etcd"])
    parser.add_argument("--parts", nargs="+", choices=list(PARTS), default=["rest", "updates", "failover"])
    parser.add_argument("--builds", nargs="+", type=Path, default=[BUILD], help="directories of programs to compare")
    parser.add_argument("--cache", type=Path, help="keeps the prepared data directories")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        for size in options.sizes:
            clusters, agents = map(int, size.split("/"))
            data = prepare_data(options.cache or Path(scratch), clusters, agents)
            for mode in options.modes:
                for build in options.builds:
                    print(f"{clusters} clusters, {agents} agents, {mode}, {build}", flush=True)
                    with Fleet(clusters, agents, build) as f:
                        measure(data, f, mode == "etcd", options.parts)


if __name__ == "__main__":
    main()
