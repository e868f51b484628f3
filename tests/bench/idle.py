"""Resident memory and CPU of nodes that have no topics and no clients."""
import time
from collections.abc import Sequence

import machine
from results import IdleRun
from servers import Servers
from workloads import IDLE_SECONDS, IDLE_SETTLE_SECONDS


def measure_idle(all_servers: Sequence[Servers], pair: int, quick: bool) -> list[IdleRun]:
    """Starts and stops the servers. They share one interval, because the cost of a wake-up varies with the host."""
    try:
        for servers in all_servers:
            servers.retention = {}  # the suite's frequent retention checks would add wake-ups
            servers.start_nodes()
            servers.admin = None  # closes its connections
        time.sleep(1 if quick else IDLE_SETTLE_SECONDS)
        all_pids = [servers.processes.list_pids() for servers in all_servers]
        start, before = time.monotonic(), [machine.read_cpu_seconds(pids) for pids in all_pids]
        time.sleep(2 if quick else IDLE_SECONDS)
        for servers in all_servers:
            servers.processes.check_running()
        seconds = time.monotonic() - start
        return [IdleRun(servers.engine, pair, machine.read_resident_mib(pids),
                        (machine.read_cpu_seconds(pids) - cpu) / seconds, len(machine.read_thread_seconds(pids)))
                for servers, pids, cpu in zip(all_servers, all_pids, before, strict=True)]
    finally:
        for servers in all_servers:
            servers.stop_nodes()
