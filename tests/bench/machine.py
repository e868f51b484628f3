"""Readings of the machine and its processes, from /proc and the kernel's CPU clocks."""
import os
import platform
import re
import subprocess
import time
from collections.abc import Collection, Iterable
from pathlib import Path

import method

TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
KERNEL_THREAD_FLAG = 0x00200000
kernel_threads: set[str] = set()  # remembered to keep each sample short


def read_cpu_seconds(pids: Iterable[int]) -> float:
    """CPU time of whole processes with nanosecond resolution. The clock ID is that of clock_getcpuclockid(3)."""
    return sum(time.clock_gettime((~pid << 3) | 2) for pid in pids)


def read_thread_seconds(pids: Iterable[int]) -> dict[method.Thread, float]:
    seconds = {}
    for pid in pids:
        for task in Path(f"/proc/{pid}/task").iterdir():
            try:
                thread = method.Thread(pid, int(task.name), (task / "comm").read_text().strip())
                seconds[thread] = int((task / "schedstat").read_text().split()[0]) / 1e9
            except OSError:  # the thread has exited
                continue
    return seconds


def read_page_faults(pids: Iterable[int]) -> int:
    """Minor and major faults of whole processes."""
    rows = [Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split() for pid in pids]
    return sum(int(fields[7]) + int(fields[9]) for fields in rows)


def read_other_cpu_seconds(own_pids: Collection[int]) -> float:
    """CPU time of all other user processes, including their children that have exited."""
    ticks = 0
    for name in os.listdir("/proc"):
        if not name.isdigit() or name in kernel_threads or int(name) in own_pids:
            continue
        try:
            fields = Path(f"/proc/{name}/stat").read_bytes().rpartition(b")")[2].split()
        except OSError:  # the process has exited
            continue
        if int(fields[6]) & KERNEL_THREAD_FLAG:
            kernel_threads.add(name)
        else:
            ticks += sum(map(int, fields[11:15]))
    return ticks / TICKS_PER_SECOND


def read_mean_seconds(*columns: int) -> float:
    """The sum of these columns of /proc/stat, as a mean over the usable cores."""
    cores = {f"cpu{n}" for n in os.sched_getaffinity(0)}
    rows = (line.split() for line in Path("/proc/stat").read_text().splitlines() if line.startswith("cpu"))
    return sum(int(row[c]) for row in rows if row[0] in cores for c in columns) / TICKS_PER_SECOND / len(cores)


def read_idle_seconds() -> float:
    """A tickless kernel measures idle time but only samples busy time."""
    return read_mean_seconds(4, 5)


def read_steal_seconds() -> float:
    """Time in which a virtual core was ready to run and the hypervisor ran something else."""
    return read_mean_seconds(8)


def measure_utilisation(seconds: float) -> float:
    idle, start = read_idle_seconds(), time.monotonic()
    time.sleep(seconds)
    return method.compute_utilisation(read_idle_seconds() - idle, time.monotonic() - start)


def read_field(path: str, name: str) -> str | None:
    match = re.search(rf"^{name}\s*:\s*(.+)$", Path(path).read_text(), re.MULTILINE)
    return match[1] if match else None


def read_kib(path: str, name: str) -> int:
    return int((read_field(path, name) or "0").split()[0])


def read_resident_mib(pids: Iterable[int]) -> float:
    return sum(read_kib(f"/proc/{pid}/status", "VmRSS") for pid in pids) / 1024


def read_first_line(*command: str | Path) -> str:
    """The first line of a command's output, or "unknown"."""
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return "unknown"
    return done.stdout.partition("\n")[0].strip()


def describe_hardware() -> str:
    model = read_field("/proc/cpuinfo", "model name") or platform.machine()
    virtual = ", virtual machine" if "hypervisor" in (read_field("/proc/cpuinfo", "flags") or "") else ""
    memory_gib = read_kib("/proc/meminfo", "MemTotal") / 2**20
    return f"{len(os.sched_getaffinity(0))} cores of {model}, {memory_gib:.0f} GiB{virtual}"


def describe_file_system(directory: str | Path) -> str:
    return read_first_line("findmnt", "--noheadings", "--output", "FSTYPE", "--target", directory)
