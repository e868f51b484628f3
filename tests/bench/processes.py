"""Child processes that are stopped together and whose output explains a failure."""
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path


class ProcessGroup:
    def __init__(self, log_directory: Path) -> None:
        self.log_directory = log_directory
        self.members: list[tuple[subprocess.Popen[str], Path]] = []

    def start_process(self, name: str, command: Sequence[object], environment: dict[str, str] | None = None,
                      piped: bool = False) -> subprocess.Popen[str]:
        """Output goes to NAME.log. With `piped`, standard input and standard output are pipes instead."""
        log_path = self.log_directory / f"{name}.log"
        with log_path.open("w") as log:
            process = subprocess.Popen([str(word) for word in command], env={**os.environ, **(environment or {})},
                                       stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
                                       stdout=subprocess.PIPE if piped else log, stderr=log, text=True)
        self.members.append((process, log_path))
        return process

    def list_pids(self) -> list[int]:
        return [process.pid for process, _ in self.members]

    def check_running(self) -> None:
        for process, log_path in self.members:
            if process.poll() is not None:
                output = log_path.read_text(errors="replace")[-2000:]
                raise RuntimeError(f"{log_path.stem} exited with status {process.returncode}\n{output}")

    def kill_all(self) -> None:
        for process, _ in self.members:
            process.kill()
        for process, _ in self.members:
            process.wait()
        self.members.clear()
