"""Clients that go on while hosts fail: every acknowledged record is accounted for, every silence is timed."""
import json
import re
import subprocess
import sys
import time
from typing import Any, Self

from installation import Cluster
from lab import BUILD, ROOT, until

PARTITIONS = 6
RATE = 200  # records a second, of each producer
QUIET_MS = 200
SILENCE_S_MAX = 20  # on a busy machine; what was seen is told


def ask(client: subprocess.Popen[str], command: str = "") -> str:
    assert client.stdin and client.stdout
    if command:
        client.stdin.write(f"{command}\n")
        client.stdin.flush()
    line = client.stdout.readline()
    assert line, f"a client ended with {client.wait()}"
    return line


class Traffic:
    """`with Traffic(cluster) as traffic`: at the end nothing that was acknowledged may be missing.

    Two producers and two consumers account for records (tests/faults/checker.py); a third producer times how long each
    partition was silent (tests/bench/load_gaps.c). The latter has no name: Debian 12's librdkafka knows no SCRAM that
    Kafka 4 takes.
    """

    def __init__(self, cluster: Cluster) -> None:
        name = f"t{time.monotonic_ns()}"
        self.checker = cluster.client("scram", sys.executable, ROOT / "tests/faults/checker.py", cluster.bootstrap["scram"], name,
                                      str(PARTITIONS), str(RATE), "5", log="checker")
        ask(self.checker)
        cluster.klamm.klamm("topic", "create", cluster.name, f"{name}-timed", "--partitions", str(PARTITIONS),
                            "--replicas", "3")
        self.timer = cluster.client("tls", BUILD / "tests/bench/load", "gaps", cluster.bootstrap["tls"], f"{name}-timed",
                                    str(PARTITIONS), str(RATE), "1000", log="timer")
        self.result: dict[str, Any] = {}

    def timed(self, command: str) -> dict[str, float]:
        return {name: float(value) for name, value in re.findall(r"([\w.]+)=([-\d.]+)", ask(self.timer, command))}

    def await_flow(self) -> None:
        until(lambda: self.timed("seen").get("acked", 0) > RATE / 2, 30, "records are acknowledged")
        # A client whose request to join is under way when the coordinator's machine dies waits for five minutes.
        until(lambda: self.totals()["group"], 30, "the group reads")

    def __enter__(self) -> Self:
        self.await_flow()
        self.mark()
        return self

    def mark(self) -> None:
        ask(self.timer, "mark")

    def silence(self) -> float:
        """Seconds that a partition was silent at most since the mark, once all are heard again."""
        def over() -> float | None:
            seen = self.timed("seen")
            return seen["worst_ms"] / 1000 if seen["now_ms"] < QUIET_MS else None
        longest = until(over, 30, "all partitions are acknowledged again")
        assert longest < SILENCE_S_MAX, f"a partition was silent for {longest:.1f} s"
        return longest

    def totals(self) -> Any:
        return json.loads(ask(self.checker, "totals"))

    def set_bootstrap(self, brokers: str) -> None:
        """For the clients that check the cluster; those that are running are not affected."""
        ask(self.checker, f"bootstrap {brokers}")

    def healthy(self) -> bool:
        return bool(json.loads(ask(self.checker, "health"))["healthy"])

    def finish(self) -> None:
        timed = self.timed("end")
        assert not timed["failed"], timed
        self.result = json.loads(ask(self.checker, "finish"))
        wrong = {name: self.result[name] for name in ("wrong", "lost", "doubled", "reordered") if self.result[name]}
        assert not wrong, wrong

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        try:
            if not kind:
                self.finish()
        finally:
            self.close()

    def close(self) -> None:
        for client in (self.checker, self.timer):
            assert client.stdin
            client.stdin.close()
            client.kill()
            client.wait()

    def told(self) -> str:
        return f"{self.result['acked']} records acknowledged, {self.result['lost']} lost"
