"""Faults of processes, hosts and clocks. The agents and the hosts' supervisors restart what a fault has killed."""
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial

import service
from campaign import Campaign
from deployment import PRELOADS, PROCESSES, Process, wait_for
from lab import Host
from plan import NoEffect, Row, Step


@contextmanager
def pause_agent(host: Host) -> Iterator[None]:
    """Keeps the host's processes from being restarted. The host sees only its own processes."""
    host.run("pkill", "-STOP", "-x", "klamm-agent", ok=False)
    try:
        yield
    finally:
        host.run("pkill", "-CONT", "-x", "klamm-agent", ok=False)


@contextmanager
def keep_stopped(process: Process, signal: str) -> Iterator[None]:
    with pause_agent(process.host):
        pid = process.send_signal(signal)
        wait_for(lambda: process.find_pid() != pid, f"{process} ends after SIG{signal}", every=0.02)
        yield


@contextmanager
def keep_paused(process: Process) -> Iterator[None]:
    process.send_signal("STOP")
    try:
        yield
    finally:
        with suppress(NoEffect):  # its agent or another fault has killed it
            process.send_signal("CONT")


@contextmanager
def stop_process(run: Campaign, step: Step, kind: str, signal: str) -> Iterator[str]:
    process = run.klamm.find_process(kind, step.zones[0])
    with keep_stopped(process, signal):
        yield f"SIG{signal} to {process}"


@contextmanager
def kill_several(run: Campaign, step: Step) -> Iterator[str]:
    """A majority of either kind can be among them."""
    running = [process for process in run.klamm.list_processes() if process.find_pid()]
    victims = step.rng.sample(running, step.rng.randint(min(2, len(running)), len(running)))
    with ExitStack() as stack:
        for process in victims:
            with suppress(NoEffect):
                stack.enter_context(keep_stopped(process, "KILL"))
        yield f"SIGKILL to {', '.join(map(str, victims))}"


@contextmanager
def pause_process(run: Campaign, step: Step) -> Iterator[str]:
    process = run.klamm.find_process(step.rng.choice(("broker", "broker", "controller")), step.zones[0])
    with keep_paused(process):
        yield f"SIGSTOP to {process}"


@contextmanager
def pause_brokers(run: Campaign, _: Step) -> Iterator[str]:
    """Nothing is readable for longer than health may take to notice."""
    with ExitStack() as stack:
        for broker in run.klamm.list_processes("broker"):
            stack.enter_context(keep_paused(broker))
        yield "SIGSTOP to all brokers"


@contextmanager
def kill_agent(run: Campaign, step: Step) -> Iterator[str]:
    host = run.klamm.find_process("broker", step.zones[0]).host
    with run.klamm.api_lock:
        host.run("pkill", "-KILL", "-x", "klamm-agent")
        yield f"SIGKILL to the agent of {host.name}"


@contextmanager
def kill_klammd(run: Campaign, _: Step) -> Iterator[str]:
    with run.klamm.api_lock:
        name = run.control_plane.await_health()[0] if "standbys" in run.plan else "klammd"
        run.lab[name].run("pkill", "-KILL", "-x", "klammd")
        yield f"SIGKILL to klammd on the host {name}"
        run.klamm.wait_for_api()
        if "standbys" in run.plan:
            run.control_plane.await_health()


@contextmanager
def kill_replicator(run: Campaign, _: Step) -> Iterator[str]:
    for host in run.klamm.list_nodes():
        for folder in host.path(PROCESSES).glob("*/replicator"):
            if (process := Process(host, folder)).find_pid():
                process.send_signal("KILL")
                yield f"SIGKILL to the {process}"
                return
    raise NoEffect("no replicator was running")


@contextmanager
def reboot_host(run: Campaign, step: Step) -> Iterator[str]:
    """The peers get no word of it. The disk keeps what was written; tests/faults/power_cuts.py loses that too."""
    host = run.klamm.find_process("broker", step.zones[0]).host
    host.off()
    yield f"{host.name} is off"
    host.on()
    service.start(host, "klamm-agent")


@contextmanager
def shift_clock(run: Campaign, step: Step) -> Iterator[str]:
    """Brokers refuse records that are more than an hour ahead of their clock."""
    host, seconds = run.klamm.find_process("broker", step.zones[0]).host, step.rng.choice((-3000, -60, 60, 30 * 86400))
    host.write(f"{PRELOADS}/clock", str(seconds))
    yield f"the clock of {host.name} is off by {seconds} s"
    host.write(f"{PRELOADS}/clock", "")


PROCESS_FAULTS = [
    Row("kill-broker", 0.25, partial(stop_process, kind="broker", signal="KILL"), seconds=(0, 4), repeats=2),
    Row("stop-broker", 0.15, partial(stop_process, kind="broker", signal="TERM"), seconds=(0, 2), repeats=2),
    Row("kill-controller", 0.12, partial(stop_process, kind="controller", signal="KILL"), seconds=(0, 4), repeats=2),
    Row("kill-several", 0.12, kill_several, seconds=(0, 3)),
    Row("pause", 0.2, pause_process, seconds=(0.5, 8), repeats=2),
    Row("outage", 0.04, pause_brokers, seconds=(24, 26), alone=True),
    Row("kill-agent", 0.08, kill_agent, seconds=(1, 2)),
    Row("kill-klammd", 0.1, kill_klammd, seconds=(0.5, 1)),
    Row("kill-replicator", 0.6, kill_replicator, needs=("replicator",), repeats=2),
    Row("reboot", 0.08, reboot_host, seconds=(1, 5), alone=True),
    # A broker that starts with a wrong clock cannot know, and may delete records.
    Row("wrong-clock", 0.08, shift_clock, seconds=(3, 6), alone=True),
]
