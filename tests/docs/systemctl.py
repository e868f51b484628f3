#!/usr/bin/python3
"""Replaces systemctl on the test machines of the install guide, which do not run systemd.

It starts and stops klamm's installed units with their command, user, conditions and readiness notification.
Every other request succeeds without effect.
"""
import os
import re
import select
import shlex
import signal
import socket
import subprocess
import sys
from pathlib import Path

TIMEOUT_S = 300
# The smallest machine that the guide allows. Directories keep the test off the real machine's loop devices.
VARIABLES = {"KLAMM_AGENT": "--cpus 2 --memory-gib 4 --storage-gib 20 --volume-driver directory"}


def stop_unit(name: str) -> None:
    pid_file = Path(f"/run/{name}.pid")
    if pid_file.exists():
        process = os.pidfd_open(int(pid_file.read_text()))
        signal.pidfd_send_signal(process, signal.SIGTERM)
        assert select.select([process], [], [], TIMEOUT_S)[0], f"{name} did not stop"
        pid_file.unlink()


def run_oneshot(settings: list[tuple[str, str]]) -> None:
    environment = dict(value.split("=", 1) for key, value in settings if key == "Environment")
    for command in (value for key, value in settings if key == "ExecStart"):
        expanded = re.sub(r"\$\{(\w+)\}", lambda match: environment[match[1]], command)
        subprocess.run(shlex.split(expanded.replace("$$", "$").replace("%%", "%")), env=os.environ | environment,
                       check=True)


def start_unit(name: str) -> None:
    text = Path(f"/lib/systemd/system/{name}.service").read_text().replace("\\\n", " ")
    settings = re.findall(r"^(\w+)=(.*)$", text, re.M)
    if ("Type", "oneshot") in settings:
        run_oneshot(settings)
        return
    conditions = [Path(value.lstrip("|")) for key, value in settings if key == "ConditionPathExists"]
    if Path(f"/run/{name}.pid").exists() or not any(path.exists() for path in conditions):
        return
    unit = dict(settings)
    user = unit["User"]
    if "LogsDirectory" in unit:
        subprocess.run(["install", "-d", "-o", user, f"/var/log/{unit['LogsDirectory']}"], check=True)
    command = shlex.split(re.sub(r"\$(\w+)", lambda match: VARIABLES[match[1]], unit["ExecStart"]))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify, open(f"/var/log/{name}.log", "ab") as log:
        notify.bind(f"\0{name}")
        environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "NOTIFY_SOCKET": f"@{name}"}
        process = subprocess.Popen(command, user=user, group=user, extra_groups=[], cwd="/", env=environment,
                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        Path(f"/run/{name}.pid").write_text(str(process.pid))
        if unit["Type"] == "notify":
            exited = os.pidfd_open(process.pid)
            if notify not in select.select([notify, exited], [], [], TIMEOUT_S)[0]:
                sys.exit(f"{name} did not start:\n{Path(log.name).read_text()}")


def main() -> None:
    verb, *units = [word for word in sys.argv[1:] if not word.startswith("-")]
    for name in (unit.removesuffix(".service") for unit in units if unit.startswith("klamm") and ".timer" not in unit):
        if verb in ("stop", "restart"):
            stop_unit(name)
        if verb in ("start", "restart"):
            start_unit(name)


if __name__ == "__main__":
    main()
