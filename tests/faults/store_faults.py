"""Faults of tiered storage, in the form of kinds.py: a failing store, and brokers that fail during its requests."""
import queue
import re
import shutil
import signal
import threading
import time
from collections import Counter
from contextlib import contextmanager

from kinds import CUT_SECONDS, PROCESS_SECONDS, Kinds
from nodes import wait_until
from servers import write_credentials

OUTAGE_SECONDS = (1, 3, 6)
WAIT_SECONDS = 90
REQUESTS = {"upload": re.compile(r"PUT \S+\.segment "), "read": re.compile(r"GET \S+\.segment "),
            "marker": re.compile(r"PUT \S+\.start "), "deletion": re.compile(r"POST \S+\?delete|DELETE ")}


class Store:
    """An S3 server behind a proxy. Counts the requests, and can intercept one."""

    def __init__(self, server, proxy):
        self.server, self.proxy = server, proxy
        self.counts, self.trap, self.lock = Counter(), None, threading.Lock()
        proxy.observer = self.observe_request

    def observe_request(self, client, line):
        kind = next((kind for kind, pattern in REQUESTS.items() if pattern.match(line)), "other")
        with self.lock:
            self.counts[kind] += 1
            if not self.trap or self.trap[0] != kind:
                return
            (_, caught, released), self.trap = self.trap, None
        caught.put(client)
        released.wait()

    @contextmanager
    def hold_request(self, kind, cause=lambda: None):
        """Yields the sender of the next request of this kind. The request reaches the server after the block."""
        caught, released = queue.Queue(), threading.Event()
        self.trap = (kind, caught, released)
        try:
            cause()
            wait_until(caught.qsize, WAIT_SECONDS, f"a broker sends the next {kind}", 0.005)
            yield caught.get()
        finally:
            released.set()


def count_events(nodes, event):
    return sum((node.dir / "log.txt").read_text(errors="replace").count(f" {event} ") for node in nodes)


class StoreKinds(Kinds):
    def __init__(self, cluster, rng, watch, store, is_whole):
        super().__init__(cluster, rng, watch)
        self.store, self.is_whole = store, is_whole

    def find_broker(self, address):
        return next(b for b in self.cluster.brokers if self.cluster.net.address[b.host] == address)

    def close_store(self):
        self.store.proxy.refuse()
        yield "the store closes all connections", self.rng.choice(OUTAGE_SECONDS)
        self.store.proxy.forward()

    def hang_store(self):
        """Requests that have timed out still take effect afterwards."""
        self.store.proxy.hang()
        yield "the store hangs", self.rng.choice(OUTAGE_SECONDS)
        self.store.proxy.forward()

    def slow_store(self):
        self.store.proxy.delay = self.rng.choice((0.1, 0.5, 1.5))
        yield f"the store delays requests by {self.store.proxy.delay} s", self.rng.choice(OUTAGE_SECONDS)
        self.store.proxy.delay = 0

    def refuse_credentials(self):
        write_credentials(self.store.server.credentials_file, secret_key="not-the-secret")
        yield "the store refuses the credentials", self.rng.choice(OUTAGE_SECONDS)
        write_credentials(self.store.server.credentials_file)

    def kill_without_store(self):
        """New leaders cannot list their objects, and the broker starts again without the store."""
        node = self.rng.choice(self.cluster.brokers)
        self.store.proxy.refuse()
        node.kill()
        node.start()
        yield f"kill -9 {node.host} while the store is down", self.rng.choice(OUTAGE_SECONDS)
        self.store.proxy.forward()

    def kill_during(self, kind):
        """The request either races with the kill, or arrives when the broker has long been dead."""
        seconds, race_seconds = self.rng.choice(PROCESS_SECONDS), self.rng.choice((None, None, 0, 0.005))
        with self.store.hold_request(kind) as address:
            node = self.find_broker(address)
            if race_seconds is None:
                node.kill()
                yield f"kill -9 {node.host} before its {kind} arrives", seconds
        if race_seconds is not None:
            time.sleep(race_seconds)
            node.kill()
            yield f"kill -9 {node.host} during its {kind}", seconds
        node.start()

    def kill_during_upload(self):
        yield from self.kill_during("upload")

    def kill_during_marker(self):
        yield from self.kill_during("marker")

    def kill_during_deletion(self):
        yield from self.kill_during("deletion")

    def pause_during_request(self):
        """The request arrives after the pause, possibly when another broker leads."""
        kind, seconds = self.rng.choice(("upload", "marker", "deletion")), self.rng.choice((2, 5))
        with self.store.hold_request(kind) as address:
            node = self.find_broker(address)
            node.signal(signal.SIGSTOP)
            yield f"SIGSTOP {node.host} during its {kind}", seconds
        node.signal(signal.SIGCONT)

    def isolate_with_store(self):
        """A deposed leader still reaches the store."""
        node = self.rng.choice(self.cluster.brokers)
        self.cluster.net.isolate(node.host, but=("store",))
        yield f"isolate {node.host} from all but the store", self.rng.choice(CUT_SECONDS[2:])
        self.cluster.net.heal()

    def lose_replicas(self):
        """No other fault overlaps with this one, because that could destroy the last copy of a record."""
        node = self.rng.choice(self.cluster.brokers)
        wait_until(self.is_whole, WAIT_SECONDS, "the cluster is whole before replicas are lost", 0.2)
        node.kill()
        runs = count_events([node], "broker_running")
        for topic in ("accounted", "expiring", "transactions"):
            for directory in (node.dir / self.cluster.log_dirs[0]).glob(f"{topic}-*"):
                shutil.rmtree(directory)
        node.start()
        yield f"kill -9 {node.host} and delete its tiered replicas", 0
        wait_until(lambda: count_events([node], "broker_running") > runs and self.is_whole(), WAIT_SECONDS,
                   "the replicas are rebuilt", 0.2)

    STORE = (close_store, hang_store, slow_store, refuse_credentials, kill_without_store, kill_during_upload,
             kill_during_marker, kill_during_deletion, pause_during_request, isolate_with_store, lose_replicas)

    @classmethod
    def group_of(cls, kind):
        return "store" if kind in cls.STORE else super().group_of(kind)
