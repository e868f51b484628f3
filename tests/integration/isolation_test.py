"""Brokers and controllers run as their cluster's user, without privileges, and reach only their own files."""
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import records
from harness import BUILD, PROCESSES, ZONES, Dev, Parts, broker_pids, kill_and_wait, long, process_dirs, run, until
from managed import Managed
from secured_test import active, request
from volumes_test import on_loop_devices

NOBODY = 65534
PROBE = "files/probe.so"  # relative to a process's working directory; the loader skips it while it is missing


class Configurable(Parts):
    """Its agents start with `environment`."""

    environment: dict[str, str] = {}

    def spawn(self, name, *argv):
        variables = [f"{key}={value}" for key, value in self.environment.items() if name != "klammd"]
        super().spawn(name, "env", *variables, *argv)


def pid_of(folder):
    return int((folder / "pid").read_text().split()[0])


def status_of(folder):
    lines = Path(f"/proc/{pid_of(folder)}/status").read_text().splitlines()
    return {name: value.split() for name, _, value in (line.partition(":") for line in lines)}


def assert_unprivileged(folder):
    """Returns the process's user ID."""
    status = status_of(folder)
    assert len({*status["Uid"], *status["Gid"]}) == 1 and status["Uid"][0] != "0", status
    assert status["Groups"] == [] and status["NoNewPrivs"] == ["1"], status
    assert not any(int(status[name][0], 16) for name in ("CapInh", "CapPrm", "CapEff", "CapAmb")), status
    return int(status["Uid"][0])


def probe(folder, attempts):
    """Restarts the process with isolation_probe.c, and returns the result of each (operation, argument)."""
    source = Path(__file__).parent / "isolation_probe.c"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", folder / PROBE, source], check=True)
    (folder / "files/probe.txt").write_text("".join(f"{operation} {argument}\n" for operation, argument in attempts))
    kill_and_wait([pid_of(folder)], 10)
    until(lambda: "probes finished" in (folder / "log.txt").read_text(), 20, "the probe has run")
    results = re.findall(r"^probe \S+ \S+ (\S+)$", (folder / "log.txt").read_text(), re.MULTILINE)
    return dict(zip(attempts, results[:len(attempts)], strict=True))


def assert_confined(klamm, folder, neighbor):
    """The process in `folder` can use its own files, and nothing else of the installation."""
    own = [("read", "server.properties"), ("read", "volume.limit"), ("read", "data/meta.properties"),
           ("write", "data/scratch"), ("remove", "data/scratch"), ("write", "applied"), ("read", "/proc/vmstat")]
    foreign = [path for path in klamm.dir.rglob("*")
               if path.is_file() and folder not in path.parents and path.name != "klamm-broker"]
    assert klamm.dir / "klammd/pki/ca.key" in foreign and neighbor / "data/meta.properties" in foreign
    denied = [("read", name) for path in foreign for name in (path, os.path.relpath(path, folder))]
    denied += [("read", f"/proc/{pid_of(neighbor)}/{name}") for name in ("cwd/server.properties", "environ", "mem")]
    denied += [(operation, name) for operation in ("write", "remove") for name in
               ("pid", "lock", "log.txt", "wanted.json", "volume.json", "volume.limit", "server.properties", PROBE)]
    denied += [("write", "wanted.json.tmp"), ("write", "files/new"), ("remove", "applied"), ("symlink", "data/link"),
               ("read", "/etc/passwd"), ("read", "/bin/sh")]
    filtered = [("fork", "-"), ("keyring", "-3")]
    results = probe(folder, own + denied + filtered)
    assert [results[attempt] for attempt in filtered] == ["EPERM"] * len(filtered)
    assert all(results[attempt] == "OK" for attempt in own), {attempt: results[attempt] for attempt in own}
    # A temporary file can vanish between the listing and the attempt.
    allowed = {attempt: results[attempt] for attempt in denied if results[attempt] != "EACCES"
               and (results[attempt] != "ENOENT" or (folder / attempt[1]).exists())}
    assert not allowed, allowed
    return len(denied)


def permitted(folder, uid, test, names):
    """Returns the names that pass a shell test for the user, in the process's working directory."""
    done = subprocess.run(["sh", "-c", f'for f; do if [ {test} "$f" ]; then echo "$f"; fi; done', "sh", *names],
                          cwd=folder, user=uid, group=uid, extra_groups=[], capture_output=True, text=True, check=True)
    return sorted(done.stdout.split())


def nodes_of(klamm):
    return json.loads(klamm.klamm("node", "list", "-o", "json").stdout)


def process_states(klamm):
    return [process.get("isolation", {}).get("state") for node in nodes_of(klamm) for process in node["processes"]]


def notices_of(klamm):
    notices = json.loads(klamm.klamm("doctor", "-o", "json", ok=False).stdout)["notices"]
    return ["{subject}: {problem} {remedy}".format(**notice) for notice in notices if notice["check"] == "isolation"]


def a_broker_can_read_no_file_of_another_cluster():
    with Configurable() as parts:
        parts.environment = {"LD_PRELOAD": PROBE, "AWS_SECRET_ACCESS_KEY": "the-agents-secret"}
        parts.start()
        parts.client().create_cluster(**request("vault", Sasl={"Iam": {"Enabled": True}}))
        arn, _ = active(parts, **request("open"))
        until(lambda: process_states(parts) == ["full"] * 2 * PROCESSES, 30, "every process is isolated", 0.1)
        users = {(folder.parent.name, assert_unprivileged(folder)) for folder in process_dirs(parts.dir)}
        assert len(users) == len(dict(users)) == len({uid for _, uid in users}) == 2, users
        assert [node["isolation"]["state"] for node in nodes_of(parts)] == ["full"] * len(ZONES)
        assert notices_of(parts) == []

        brokers = list(parts.dir.glob("agents/agent-a/processes/*/broker-*"))
        folder, neighbor = sorted(brokers, key=lambda path: not arn.endswith(path.parent.name))
        assert int(status_of(folder)["CapBnd"][0], 16) == 0
        assert b"the-agents-secret" not in Path(f"/proc/{pid_of(folder)}/environ").read_bytes()
        assert (neighbor / "files/iam.journal").is_file() and not (folder / "files/iam.journal").exists()

        # File permissions alone suffice, as on a kernel without Landlock.
        uid = assert_unprivileged(folder)
        foreign = [path for path in parts.dir.rglob("*") if path.is_file() and folder not in path.parents]
        names = ["server.properties", "wanted.json", *foreign, *(os.path.relpath(path, folder) for path in foreign)]
        assert permitted(folder, uid, "-r", names) == ["server.properties"]
        names = [path.relative_to(folder) for path in (folder, *folder.iterdir(), *folder.glob("files/*"))]
        assert permitted(folder, uid, "-w", names) == ["applied", "data"]
        return f"{assert_confined(parts, folder, neighbor)} attempts denied"


class Unprivileged(Dev):
    """`klamm dev` as the user nobody. The programs are copied, because the build may be in a private directory."""

    def command(self):
        self.build = self.dir / "bin"
        self.build.mkdir()
        for program in ("klamm", "klammd", "klamm-agent", "klamm-broker", "klamm-replicator"):
            shutil.copy(BUILD / program, self.build)
        os.chown(self.dir, NOBODY, NOBODY)
        return ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "env", f"LD_PRELOAD={PROBE}",
                f"HOME={self.dir}", *super().command()]


def without_root_landlock_alone_confines_a_broker():
    with Unprivileged() as dev:
        assert {assert_unprivileged(folder) for folder in process_dirs(dev.dir)} == {NOBODY}
        assert set(process_states(dev)) == {"partial"}
        assert {node["isolation"]["reason"] for node in nodes_of(dev)} == {"the agent does not run as root"}
        notice, = notices_of(dev)
        assert "runs as the agent's user" in notice and "the agent does not run as root" in notice, notice
        folder, neighbor = (next(dev.dir.glob(f"agents/*/processes/*/broker-{broker}")) for broker in (1, 2))
        (folder / "files").mkdir(exist_ok=True)
        assert_confined(dev, folder, neighbor)


class Upgraded(Configurable, Managed):
    environment = {"KLAMM_ISOLATION": "off"}
    volume_driver = "loop"

    def switch(self, mode):
        self.environment = {"KLAMM_ISOLATION": mode}
        for zone in ZONES:
            self.restart(f"agent-{zone}")
        state = "none" if mode == "off" else "full"
        until(lambda: all(node["isolation"]["state"] == state for node in nodes_of(self)), 30, "agents report", 0.1)

    def restart_cluster(self):
        """Returns how many volumes changed owner."""
        def count():
            return sum(self.log(f"agent-{zone}").count("volume_owner_changed") for zone in ZONES)
        before = count()
        self.klamm("cluster", "restart", "orders")
        return count() - before

    def assert_owned(self):
        for folder in process_dirs(self.dir):
            # find tolerates files that the broker replaces meanwhile.
            others = subprocess.run(["find", folder / "data", "-ignore_readdir_race", "!", "-type", "l", "!", "-uid",
                                     str(assert_unprivileged(folder))], capture_output=True, text=True, check=True)
            assert others.stdout == "", others


@long
def existing_volumes_change_owner_at_the_next_restart():
    with Upgraded() as parts:
        parts.klamm("topic", "create", "orders", "kept", "--partitions", "1")
        records.produce(parts.bootstrap, "kept", 1, range(100))
        outside = parts.dir / "secret"
        (parts.folder(1) / "data/link").symlink_to(outside)
        pids = sorted(broker_pids(parts.dir))

        parts.switch("required")
        until(lambda: process_states(parts) == ["none"] * PROCESSES and notices_of(parts), 30, "they are adopted", 0.1)
        assert sorted(broker_pids(parts.dir)) == pids and (parts.folder(1) / "data").stat().st_uid == 0
        notice, = notices_of(parts)
        assert "broker 1 of orders" in notice and "as root" in notice and "klamm cluster restart orders" in notice

        assert parts.restart_cluster() == PROCESSES
        parts.assert_owned()
        assert outside.stat().st_uid == 0 and notices_of(parts) == []
        uid = assert_unprivileged(parts.folder(1))
        parts.switch("on")
        until(lambda: process_states(parts) == ["full"] * PROCESSES, 30, "they are adopted as isolated", 0.1)
        assert parts.restart_cluster() == 0

        # A run as root, as after a rollback, leaves files that belong to root.
        parts.switch("off")
        assert parts.restart_cluster() == 0
        parts.switch("on")
        assert parts.restart_cluster() == PROCESSES
        parts.assert_owned()
        assert assert_unprivileged(parts.folder(1)) == uid
        records.check_equal(parts.bootstrap, "kept", 1, 100)


class Encrypted(Configurable, Managed):
    environment = {"LD_PRELOAD": PROBE}

    def prepare(self):
        self.volume_driver = "loop"
        with open(self.dir / "klammd.yaml", "a") as config:
            config.write("encryption_at_rest: required\n")


@long
@on_loop_devices
def a_broker_on_an_encrypted_volume_is_confined():
    with Encrypted() as parts:
        parts.create("other")
        until(lambda: process_states(parts) == ["full"] * 2 * PROCESSES, 30, "every process is isolated", 0.1)
        parts.klamm("topic", "create", "orders", "kept", "--partitions", "1")
        records.produce(parts.bootstrap, "kept", 1, range(100))
        folder = parts.folder(1)
        neighbor, = (path for path in folder.parents[1].glob("*/broker-*") if path != folder)
        assert (folder / "encrypted.img").is_file() and (folder / "encrypted/data/meta.properties").is_file()
        names = ["data/meta.properties", "encrypted.img", "encrypted", "encrypted/data/meta.properties"]
        assert permitted(folder, assert_unprivileged(folder), "-r", names) == ["data/meta.properties"]
        assert_confined(parts, folder, neighbor)
        parts.wait_in_sync("kept")
        records.check_equal(parts.bootstrap, "kept", 1, 100)


class Probed(Configurable, Managed):
    environment = {"LD_PRELOAD": PROBE}


@long
def a_broker_cannot_hide_from_the_agent_or_prevent_its_start():
    with Probed() as parts:
        folder, agent = parts.folder(1), parts.agent_of(1)
        (folder / "files").mkdir(exist_ok=True)
        assert probe(folder, [("close", "3")]) == {("close", "3"): "OK"}  # the lock
        pid = pid_of(folder)
        # What a deleted cluster leaves if its directories are nested beyond PATH_MAX.
        trash = parts.dir / f"agents/{agent}/trash"
        trash.mkdir(exist_ok=True)
        subprocess.run(["mkdir", "-p", "/".join(["d" * 200] * 30)], cwd=trash, check=True)
        try:
            parts.restart(agent)
            until(lambda: re.search(rf"process_adopted .* pid={pid}\b", parts.log(agent)), 20, "it is adopted")
        finally:
            subprocess.run(["rm", "-rf", trash], check=True)
        assert "trash_not_emptied" in parts.log(agent)
        parts.klamm("cluster", "delete", "orders")
        assert pid not in broker_pids(parts.dir)


if __name__ == "__main__":
    run([a_broker_can_read_no_file_of_another_cluster, without_root_landlock_alone_confines_a_broker,
         existing_volumes_change_owner_at_the_next_restart, a_broker_on_an_encrypted_volume_is_confined,
         a_broker_cannot_hide_from_the_agent_or_prevent_its_start], together=2)
