"""`klamm doctor`: each fault is made for real, and is named with what mends it."""
import json
import os
import re
import resource
import shutil
import signal
import socket
import subprocess
import time
from pathlib import Path

from harness import Parts, broker_pids, check_speed, copy_live_directory, kill_and_wait, run, until

SECONDS_MAX = 10  # whatever hangs
HERE = Path(__file__).parent


class Patient(Parts):
    """A klamm whose `klamm doctor` is asked. `before` has words that stand before an agent's command, by its name."""

    def __init__(self, **options: str) -> None:
        super().__init__(**options)
        self.before: dict[str, list[str | Path]] = {}
        self.environment: dict[str, dict[str, str]] = {}

    def spawn(self, name: str, *argv: str | Path) -> None:
        more = [f"{key}={value}" for key, value in self.environment.get(name, {}).items()]
        super().spawn(name, *(["env", *more] if more else []), *self.before.get(name, []), *argv)

    def preload(self, source: str) -> Path:
        library = self.dir / f"{source}.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, HERE / source], check=True)
        return library

    def doctor(self, *words: str | Path, **environment: str) -> list[str]:
        """"SEVERITY CHECK SUBJECT: PROBLEM. REMEDY" of each finding; the exit code goes with them."""
        began = time.monotonic()
        done = subprocess.run([self.build / "klamm", "doctor", *words, "-o", "json"], env={**self.env(), **environment},
                              capture_output=True, text=True, timeout=60, check=False)
        check_speed(time.monotonic() - began < SECONDS_MAX, f"{time.monotonic() - began:.1f} s")
        found = json.loads(done.stdout)["findings"]
        assert done.returncode == bool(found) and not done.stderr, done
        return ["{severity} {check} {subject}: {problem}. {remedy}".format(**f) for f in found]

    def host(self, name: str, **environment: str) -> list[str]:
        return self.doctor("--host", "--config", self.dir / "klammd.yaml", "--data-dir", self.dir / f"agents/{name}",
                           **environment)

    def agents(self, zones: str = "abc") -> "Patient":
        for zone in zones:
            self.start_agent(zone)
        until(lambda: self.klamm("node", "list").stdout.count("CONNECTED") == 3, 15, "the agents are connected")
        return self

    def cluster(self) -> "Patient":
        self.start_klammd()
        self.agents()
        self.klamm("cluster", "create", "orders", "--subnets", "subnet-a,subnet-b,subnet-c")
        return self

    def write(self, name: str, text: str) -> Path:
        (self.dir / name).write_text(text)
        return self.dir / name


def expect(found: list[str], *words: str, times: int = 1) -> None:
    """The one finding that has all the words."""
    having = [line for line in found if all(word in line for word in words)]
    assert len(having) == times, f"{words} in\n" + "\n".join(found)


def a_klamm_that_is_well_takes_one_line_and_a_dead_part_is_named() -> None:
    with Patient() as p:
        p.cluster()
        done = p.klamm("doctor")
        notice, backup, unencrypted, versions, summary = done.stdout.splitlines()
        version = p.klamm("--version").stdout.split()[1]
        assert versions.startswith(f"version  {version}: 1 klammd, 3 agents, "), done
        assert "3 brokers" in versions and "3 controllers" in versions, done
        assert notice.startswith("notice   cluster orders: the cluster accepts unauthenticated"), done
        assert backup.startswith("notice   klammd: no backup is on record"), done
        assert unencrypted.startswith("notice   cluster orders: 6 of 6 volumes are not encrypted"), done
        assert summary == "no problems found: checked klammd, 3 nodes, 1 cluster", done
        p.kill("agent-a")
        os.kill(broker_pids(p.dir / "agents/agent-a")[0], signal.SIGKILL)
        found = p.doctor()
        expect(found, "error agent node agent-a: the node's agent has been disconnected for", "2 brokers and controllers", "systemctl start")
        expect(found, "error reach node agent-b, node agent-c:", "is not listening at", "`klamm doctor --host` on node agent-a")
        here = p.host("agent-a")
        expect(here, "error agent node agent-a: the node's agent is not running")
        expect(here, "error process ", "on node agent-a: the process is not running", "/log.txt")
        for pid in broker_pids(p.dir / "agents/agent-a"):
            os.kill(pid, signal.SIGSTOP)
        expect(p.host("agent-a"), "error process ", "the process is running but not responding")
        os.kill(p.children["klammd"].pid, signal.SIGSTOP)
        expect(p.doctor(), "error klammd klammd: ", "did not respond", "systemctl start klammd")
        expect(p.host("agent-b"), "error klammd klammd: klammd is running but not responding", "systemctl restart klammd")
        p.kill("klammd")
        expect(p.doctor(), "error klammd klammd: ", "cannot be reached", "systemctl start klammd")
        here = p.host("agent-b")
        expect(here, "error klammd klammd: klammd is not running")
        expect(here, "error klammd node agent-b: the node's agent cannot reach klammd", "Connection refused")


def what_a_broker_lacks_is_named() -> None:
    """Its port, its newest program, files to open."""
    with Patient() as p:
        p.broker_program = shutil.copy(p.build / "klamm-broker", p.dir / "klamm-broker")
        p.cluster()
        os.replace(shutil.copy(p.broker_program, p.dir / "newer"), p.broker_program)
        resource.prlimit(p.children["agent-b"].pid, resource.RLIMIT_NOFILE, (4096, 4096))
        found = p.doctor()
        for node in (1, 2, 3):
            expect(found, f"warning version broker {node} of orders", "been replaced", f"`klamm cluster reboot orders {node}`")
        expect(found, "warning version ", "controller 10001 ", "controller 10003 ", "`klamm cluster restart orders`")
        expect(found, "warning limits node agent-b: the node's brokers are limited to 4096 open files each", "LimitNOFILE")
        p.kill("agent-a")
        kill_and_wait(broker_pids(p.dir / "agents/agent-a"), 5)
        with socket.socket() as other:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            other.bind((f"{p.network}.1.11", 9094))
            other.listen()
            p.start_agent("a")
            until(lambda: "process_exited" in p.log("agent-a"), 15, "the broker has ended")
            here = f"(pid {os.getpid()}) is using its port {p.network}.1.11:9094"
            until(lambda: any(here in line for line in p.doctor()), 15, "who has the port is named")
        until(lambda: not any(line.split()[1] in ("port", "process") for line in p.doctor()), 30, "the broker is back")
        p.klamm("topic", "create", "orders", "one", "--partitions", "3", "--replicas", "1")
        p.klamm("topic", "create", "orders", "all", "--partitions", "3", "--replicas", "3")
        expect(p.doctor(), " partitions cluster ", times=0)
        os.chmod(p.broker_program, 0)
        os.kill(broker_pids(p.dir / "agents/agent-c")[0], signal.SIGKILL)
        os.kill(broker_pids(p.dir / "agents/agent-c")[0], signal.SIGKILL)
        found = until(lambda: [line for line in p.doctor() if " partitions cluster " in line][1:] and p.doctor(), 15,
                      "partitions are named")
        expect(found, "error partitions cluster orders: 1 of the cluster's partitions cannot be read or written, such as one-")
        expect(found, "warning partitions cluster orders: ", "have a replica that is not in sync, such as all-0")
        until(lambda: any("is not available: exited with code 127: cannot start" in line and "Permission denied" in line
                          for line in p.doctor()), 15, "why the broker does not start is named")


def clocks_and_certificates_are_named() -> None:
    with Patient() as p:
        clock = {"LD_PRELOAD": str(p.preload("wall_clock.c"))}
        p.environment["agent-b"] = {**clock, "KLAMM_WALL_CLOCK": str(p.write("b", "0"))}
        p.start_klammd()
        p.agents()
        assert p.doctor() == [], "clocks that agree"
        program = (p.build / "klamm-agent").read_bytes()
        version = p.klamm("--version").stdout.split()[1]
        other = p.write("klamm-agent", "")
        other.write_bytes(program.replace(f"{version}\0".encode(), f"{version[:-1]}x\0".encode()))
        other.chmod(0o755)
        p.kill("agent-c")
        expect(p.doctor(), "warning agent node agent-c: the node's agent has been disconnected for", "; no brokers or controllers are assigned to this node")
        p.before["agent-c"] = ["sh", "-c", 'program=$1; shift 2; exec "$program" "$@"', "agent", other]
        p.agents("c")
        expect(p.doctor(), f"warning version node agent-c: the node's agent is version {version[:-1]}x, but klammd is version {version}", "Upgrade")
        p.write("b", "-150")
        expect(p.doctor(), "error clock node agent-b: the node's clock is 2 minutes behind klammd's clock", "timedatectl set-ntp true")
        p.write("b", "0")
        later = {**clock, "KLAMM_WALL_CLOCK": str(p.write("later", str(340 * 86400 + 3600)))}
        here = p.host("agent-a", **later)
        expect(here, "warning certificate node agent-a: the agent's certificate expires in 24 days and has not been renewed")
        expect(here, "error clock node agent-a: the node's clock is 340 days ahead of klammd's clock")
        p.write("later", str(400 * 86400 + 3600))
        expect(p.host("agent-a", **later), "error certificate node agent-a: the agent's certificate expired 35 days ago")
        endpoint = f"https://127.0.0.1:{p.port + 1}"
        expect(p.doctor("--endpoint", endpoint), "error certificate klammd: the server's TLS certificate could not be verified")
        expect(p.doctor("--endpoint", endpoint, "--ca-file", p.dir / "klammd/pki/ca.crt"), " certificate ", times=0)
        with Patient() as other:
            other.start_klammd()
            shutil.copy(other.dir / "klammd/pki/ca.crt", p.dir / "agents/agent-c/identity/ca.crt")
        expect(p.host("agent-c"), "error certificate node agent-c: klammd's TLS certificate could not be verified")


def disks_that_hang_or_crawl_are_named() -> None:
    with Patient() as p:
        slow = {"LD_PRELOAD": str(p.preload("slow_disk.c")), "KLAMM_SLOW_DISK": str(p.dir / "slow")}
        p.environment["agent-a"] = slow
        p.start_klammd()
        p.agents()
        p.write("slow", "1100")
        expect(p.doctor(), "warning disk node agent-a: writes to the disk that holds", "take more than a second")
        p.write("slow", "hang")
        expect(p.doctor(), "error disk node agent-a: a test write to the agent's data directory did not finish", "within 5 seconds", "dmesg")
        expect(p.host("agent-b", **slow), "unknown host klammd on this machine: the program's self-check returned no result within")


def disks_that_take_nothing_are_named() -> None:
    with Patient() as p:
        p.start_klammd()
        p.agents()
        full = p.dir / "full"
        full.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", full], check=True)
        copy_live_directory(p.dir / "agents/agent-c", full / "agent-c")
        (full / "more").write_bytes(bytes((1 << 20) - 32768 - sum(f.stat().st_size for f in (full / "agent-c").rglob("*"))))
        expect(p.doctor("--host", "--data-dir", full / "agent-c"), "error disk node agent-c: ", "full", "cannot store records")
        subprocess.run(["mount", "-o", "remount,ro", full], check=True)
        expect(p.doctor("--host", "--data-dir", full / "agent-c"), "error disk node agent-c: ", "Read-only file system",
               "remount")


def a_node_that_cannot_have_brokers_addresses_is_named() -> None:
    with Patient() as p:
        config = p.dir / "klammd.yaml"
        own = config.read_text()
        config.write_text(own.replace(p.network, "10.213"))
        p.before["agent-b"] = ["setpriv", "--bounding-set=-net_admin"]
        p.start_klammd()
        p.agents()
        found = p.doctor()
        expect(found, "error subnet node agent-a: the node has no address in the subnet of its zone (10.213.1.0/24)", "vpc.subnets")
        expect(found, "error capabilities node agent-b: ", "CAP_NET_ADMIN")


def brokers_names_must_lead_to_them() -> None:
    with Patient() as p:
        p.write("klammd.yaml", (p.dir / "klammd.yaml").read_text() + "brokers: {domain: kafka.test}\n")
        hosts, switch = p.write("hosts", "127.0.0.1 localhost\n"), p.write("nsswitch", "hosts: files\n")
        for zone in "abc":  # in their own view of /etc
            mounts = f'mount --bind {hosts} /etc/hosts && mount --bind {switch} /etc/nsswitch.conf && exec "$@"'
            p.before[f"agent-{zone}"] = ["unshare", "-m", "sh", "-c", mounts, "agent"]
        p.cluster()
        names = p.dir / "klammd/names/hosts"
        expect(p.doctor(), "error names node agent-a, node agent-b, node agent-c: 3 of 3 broker host names do not resolve, "
               "such as b-1.orders.", str(names))
        told = until(lambda: names.exists() and names.read_text(), 10, "klammd has written the names")
        hosts.write_text(told)
        assert p.doctor() == []
        hosts.write_text(told.replace(f"{p.network}.2.", "127.0.0."))
        expect(p.doctor(), "error names node agent-a", "1 of 3 broker host names resolve to the wrong address; for example, b-2.orders.",
               "to 127.0.0.11")


def a_klammd_that_cannot_start_is_named() -> None:
    with Patient() as p:
        (p.dir / "bin").mkdir()  # a machine with systemd, as far as is looked at
        journal = "#!/bin/sh\n[ \"$6\" = _SYSTEMD_UNIT=klammd.service ] && echo 'klammd: the disk is full'\n"
        p.write("bin/journalctl", journal).chmod(0o755)
        run_of = 'mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system && PATH=$1:$PATH && shift && exec "$@"'
        said = subprocess.run(["unshare", "-m", "sh", "-c", run_of, "klamm", p.dir / "bin", p.build / "klamm", "doctor", "--host",
                               "--config", p.dir / "klammd.yaml"], capture_output=True, text=True, check=False).stdout
        assert "klammd is not running" in said and "; its last log line was: klammd: the disk is full. Start it" in said, said
        config = p.dir / "klammd.yaml"
        own = config.read_text()
        config.write_text(own + "brockers: {}\n")
        expect(p.host("none"), "unknown host ", "agents/none: this path does not exist or does not belong to a node", "`--data-dir`")
        expect(p.host("none"), "error config klammd: klammd's configuration is invalid", "brockers")
        config.write_text(own)
        with socket.create_server(("127.0.0.1", p.port + 2)):
            here = p.host("none")
            expect(here, "error klammd klammd: klammd is not running")
            expect(here, "error port klammd: klammd cannot start", f"(pid {os.getpid()}) is already using", "`agents.listen`")
        without = {key: "" for key in p.env() if key.startswith(("KLAMM_", "AWS_"))}
        expect(p.doctor(**without), "error klammd this machine: cannot contact klammd: no endpoint", "admin.env")
        p.start_klammd()
        expect(p.doctor(), "warning zone zone us-east-1a: the zone has no node", "klamm node token")
        (p.dir / "secret.other").write_text("no such secret, but long enough")
        wrong = p.write("wrong", "[default]\naws_access_key_id = AKIATEST\naws_secret_access_key = x\n")
        expect(p.doctor("--credentials", wrong), "error credentials klammd: the server rejected the request")


if __name__ == "__main__":
    run([disks_that_hang_or_crawl_are_named, a_klamm_that_is_well_takes_one_line_and_a_dead_part_is_named,
         what_a_broker_lacks_is_named, clocks_and_certificates_are_named, brokers_names_must_lead_to_them,
         a_node_that_cannot_have_brokers_addresses_is_named, disks_that_take_nothing_are_named,
         a_klammd_that_cannot_start_is_named], together=4)
