"""Agents with --safe-stop and --ports, as the Helm chart runs them."""
import shutil
import signal
import subprocess
import time

import records
from harness import BUILD, ZONES, long, run, until
from maintenance_test import Nodes
from operations_test import Load

AGENTS = [f"agent-{zone}" for zone in ZONES]
FIRST_PORTS = {"a": 15000, "b": 15100, "c": 15200, "d": 15300}


class Pods(Nodes):
    seconds = 600

    def prepare(self):
        with (self.dir / "klammd.yaml").open("a") as config:
            config.write("brokers:\n  network: host\n")

    def start_agent(self, zone, letter=None):
        letter = letter or zone
        first = FIRST_PORTS[letter]
        super().start_agent(zone, f"agent-{letter}", options=(
            "--cpus", "8", "--memory-gib", "32", "--storage-gib", "1000", "--address", f"{self.network}.200.1",
            "--ports", f"{first}-{first + 47}", "--stop-brokers-on-exit", "--safe-stop", str(self.seconds)))

    def list_exited(self):
        return [name for name in AGENTS if self.children[name].poll() is not None]

    def await_log(self, name, text):
        until(lambda: text in self.log(name), 90, f"{name} logs {text}")

    def list_ranges(self):
        bootstrap = self.klamm("bootstrap", "orders", "--kind", "plaintext").stdout
        return sorted(int(broker.split(":")[1]) // 100 * 100 for broker in bootstrap.split(","))


def agents_that_are_stopped_together_take_turns():
    with Pods() as k, Load(k.bootstrap) as load:
        assert k.list_ranges() == [15000, 15100, 15200]
        until(lambda: load.count, 30, "records flow")
        waiting = set(AGENTS)
        for name in AGENTS:
            k.children[name].terminate()
        while waiting:
            [name] = until(k.list_exited, 60, "an agent exits")
            waiting.remove(name)
            assert k.state(name) == "IN_MAINTENANCE" and not k.pids_on(name)
            if len(waiting) == 2:
                k.restart("klammd")
            for other in waiting:
                k.children[other].terminate()
                k.await_log(other, f"Node {name} is in maintenance")
                assert len(k.pids_on(other)) == 2
            k.start_agent(name[-1])
        until(lambda: k.cluster_state() == "ACTIVE", 60, "the last maintenance ends")
        assert not any("safe_stop_abandoned" in k.log(name) for name in AGENTS)


def a_topic_delays_the_stop_until_it_is_accepted():
    with Pods() as k:
        records.create_topic(k.bootstrap, "single", 3)
        k.wait_in_sync("single", 3)
        k.children["agent-a"].terminate()
        k.await_log("agent-a", "1 partition (single-")
        assert k.state("agent-a") == "IN_SERVICE" and len(k.pids_on("agent-a")) == 2
        config = k.dir / "klammd.yaml"
        config.write_text(config.read_text().replace("agents:\n", "agents:\n  accept_unavailable: [orders/single]\n"))
        k.restart("klammd")
        assert k.children["agent-a"].wait(60) == 0 and k.state("agent-a") == "IN_MAINTENANCE"

        k.maintenance("start", "agent-a")  # an operator's maintenance outlasts the agent's restart
        k.seconds = 1
        k.start_agent("a")
        until(lambda: k.node("agent-a")["version"] != "unknown", 30, "the agent reports")
        k.children["agent-b"].terminate()
        k.await_log("agent-b", "Node agent-a is in maintenance")
        k.children["agent-b"].send_signal(signal.SIGINT)
        assert k.children["agent-b"].wait(60) == 0 and not k.pids_on("agent-b")
        assert k.state("agent-a") == "IN_MAINTENANCE"

        k.maintenance("end", "agent-a", "--no-wait")
        until(lambda: len(k.pids_on("agent-a")) == 2, 30, "its processes start")
        k.children["agent-a"].terminate()
        assert k.children["agent-a"].wait(60) == 0 and "has not agreed" in k.log("agent-a")


def a_controller_with_a_new_disk_counts_towards_the_quorum():
    with Pods() as k:
        # Only a leader that stays remembers the former disk.
        name = next(log.parents[3].name for log in k.dir.glob("agents/*/processes/*/controller-*/log.txt")
                    if "state=leader" not in log.read_text().rpartition("quorum_role")[2])
        k.children[name].terminate()
        assert k.children[name].wait(60) == 0
        shutil.rmtree(k.dir / "agents" / name)
        (k.dir / f"agents/{name}.token").unlink()
        time.sleep(3)  # its last fetch must be too old to count
        k.start_agent(name[-1])
        until(lambda: k.state(name) == "IN_SERVICE", 30, "the controller has caught up")


@long
def an_agent_gives_up_without_klammd():
    with Pods() as k:
        k.kill("klammd")
        k.children["agent-a"].terminate()
        assert k.children["agent-a"].wait(120) == 0 and not k.pids_on("agent-a")
        assert "unreachable for a minute" in k.log("agent-a")


@long
def processes_stay_within_the_ports_of_their_node():
    with Pods() as k:
        assert "--ports" in k.refusal("cluster", "create", "second")
        k.start_agent("a", "d")
        until(lambda: k.klamm("node", "drain", "agent-a", "--dry-run", ok=False).returncode == 0, 30, "a target")
        k.klamm("node", "drain", "agent-a")
        assert k.list_ranges() == [15100, 15200, 15300]


def invalid_ports_are_refused():
    for value in ("2000-2014", "80-200", "2000-70000", "2000"):
        done = subprocess.run([BUILD / "klamm-agent", "--ports", value], capture_output=True, text=True, check=False)
        assert done.returncode == 2 and done.stderr.startswith("klamm-agent: --ports"), done


if __name__ == "__main__":
    run([
        agents_that_are_stopped_together_take_turns,
        a_topic_delays_the_stop_until_it_is_accepted,
        a_controller_with_a_new_disk_counts_towards_the_quorum,
        an_agent_gives_up_without_klammd,
        processes_stay_within_the_ports_of_their_node,
        invalid_ports_are_refused,
    ], together=2)
