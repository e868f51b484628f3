"""Copying over a link with latency or little bandwidth."""
import contextlib
import random
import socket
import threading
import time

from by_hand import IDENTICAL, Replicator
from harness import SEED, long, run
from site_records import Record, Stream, write
from sites import Site
from verification_test import check

BROKER_PORT, LINK_PORT, STEP_BYTES = 9094, 9095, 1 << 16


def forward_bytes(reader, writer, pause):
    with contextlib.suppress(OSError):
        while data := reader.recv(STEP_BYTES):
            time.sleep(pause(len(data)))
            writer.sendall(data)
        writer.shutdown(socket.SHUT_WR)


def serve_link(listener, upload_pause, download_pause):
    with contextlib.suppress(OSError):
        while True:
            client = listener.accept()[0]
            broker = socket.create_connection((listener.getsockname()[0], BROKER_PORT))
            for ends in ((client, broker, upload_pause), (broker, client, download_pause)):
                threading.Thread(target=forward_bytes, args=ends, daemon=True).start()


@contextlib.contextmanager
def run_distant_site(name, *pauses):
    """Yields the site, and the side of a spec that reaches it over the link. Each pause maps bytes to seconds."""
    properties = {"advertised.listeners": f"PLAINTEXT://{{address}}:9092,FAR://{{address}}:{LINK_PORT}"}
    with Site(name, properties=properties, listeners={"FAR": (BROKER_PORT, "PLAINTEXT")}) as site, \
            socket.create_server((site.brokers[0].address, LINK_PORT)) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * STEP_BYTES)
        threading.Thread(target=serve_link, args=(listener, *pauses), daemon=True).start()
        yield site, {"bootstrap": f"{site.brokers[0].address}:{LINK_PORT}"}


@long
def a_large_record_does_not_starve_behind_a_busy_topic():
    with run_distant_site("east", lambda _: 0.3, lambda _: 0) as (source, far), Site("west") as target:
        source.create_topic("scans")
        with Stream(source, source.create_topic("clicks"), 1) as clicks, \
                Replicator(source, target, IDENTICAL, {"source": far}) as replicator:
            clicks.wait_for_progress(replicator)
            write(source, "scans", [Record(value=random.Random(SEED).randbytes(600_000))])
            replicator.wait_for_copy("scans")


@long
def a_record_may_take_longer_than_the_request_timeout():
    def pause(count):
        return count / 1_200_000
    with run_distant_site("east", pause, pause) as (source, east), \
            run_distant_site("west", pause, pause) as (target, west):
        source.create_topic("t", config={"max.message.bytes": 30_000_000})
        write(source, "t", [Record(value=random.Random(SEED).randbytes(25_000_000))])
        with Replicator(source, target, IDENTICAL, {"source": east, "target": west}) as replicator:
            replicator.wait_for(lambda status: status["totals"]["records"], "the copy", 90)
            assert check(replicator, "READY")["recordsCompared"] == 1


if __name__ == "__main__":
    run([a_large_record_does_not_starve_behind_a_busy_topic, a_record_may_take_longer_than_the_request_timeout],
        together=2)
