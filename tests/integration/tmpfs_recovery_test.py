"""Recovery on tmpfs, which does not remember that a name is absent, as any file system can forget under pressure."""
import re
import subprocess
import tempfile
from pathlib import Path

import records
from batches import make_batch
from harness import run, until
from messages import Connection
from nodes import BROKER_PORT
from standalone import Standalone

PRELOAD_MISSES_MAX = 10000  # broker/log/files/preload.h


def produce_batch(server, batch):
    data = [{"name": "t", "partition_data": [{"index": 0, "records": batch}]}]
    with Connection(server.host, BROKER_PORT) as connection:
        response = connection.call("Produce", {"acks": -1, "timeout_ms": 100_000, "topic_data": data}, 9)
    return response["responses"][0]["partition_responses"][0]["error_code"] == 0


def count_preload_waits(pid):
    """Each read on behalf of the event loop costs its thread at least one context switch."""
    texts = [path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/status") if path.parent.name != str(pid)]
    return sum(int(re.search(r"\nvoluntary_ctxt_switches:\s+(\d+)", text)[1]) for text in texts)


def the_producer_state_of_several_segments_is_rebuilt_in_few_steps():
    with Standalone([], {"log.segment.bytes": 1 << 20}) as server:
        records.create_topic(f"{server.host}:{BROKER_PORT}", "t", 1)
        large = make_batch([bytes(400_000)])
        for _ in range(10):
            until(lambda: produce_batch(server, large), 20, "a batch is accepted")
        server.process.kill()
        server.process.wait()
        for path in server.dir.glob("data/t-0/*.snapshot"):
            path.unlink()
        with open(server.dir / "log.txt", "ab") as log:
            server.process = subprocess.Popen(server.command(server.file), stdout=log, stderr=log)
        until(server.is_ready, 30, "the broker accepts connections")
        until(lambda: produce_batch(server, make_batch([b"plain"])), 20, "the partition has a leader")
        assert produce_batch(server, make_batch([b"idempotent"], producer=(5, 0)))
        waits = count_preload_waits(server.process.pid)
        assert waits < PRELOAD_MISSES_MAX / 10, waits


if __name__ == "__main__":
    tempfile.tempdir = "/dev/shm"
    run([the_producer_state_of_several_segments_is_rebuilt_in_few_steps])
