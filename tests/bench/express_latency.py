"""Produce and commit latency of Express brokers against the same brokers without an object store.

Both clusters run throughout, and the load alternates between them. Each window is longer than the interval of restore
points, so it includes at least one, and the uploads that the load causes."""
import statistics
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from remote_cluster import RemoteCluster, describe_store, object_servers

# isort: split
import scrub
from confluent_kafka import Producer

WINDOW_SECONDS, TRANSACTIONS_PER_SECOND = 12, 200
PROPERTIES = {"log.retention.check.interval.ms": 300_000}


class Load:
    def __init__(self, cluster):
        for topic in ("written", "transactions"):
            cluster.topic(topic)
        config = {"bootstrap.servers": cluster.bootstrap(), "linger.ms": 0, "socket.nagle.disable": True,
                  "log_level": 0}
        self.producer, self.transactional = Producer(config), Producer({**config, "transactional.id": "measured"})
        self.transactional.init_transactions(60)
        self.run_window(scrub.WINDOW_SECONDS)

    def run_transactions(self, stopping):
        """Returns the duration of each commit in milliseconds."""
        latencies, began = [], time.monotonic()
        while not stopping.wait(began + len(latencies) / TRANSACTIONS_PER_SECOND - time.monotonic()):
            self.transactional.begin_transaction()
            self.transactional.produce("transactions", scrub.RECORD)
            assert self.transactional.flush(60) == 0
            committing = time.monotonic()
            self.transactional.commit_transaction(60)
            latencies.append(1000 * (time.monotonic() - committing))
        return latencies

    def run_window(self, seconds):
        stopping = threading.Event()
        with ThreadPoolExecutor(1) as pool:
            commits = pool.submit(self.run_transactions, stopping)
            try:
                produces = [ms for _ in range(seconds // scrub.WINDOW_SECONDS)
                            for ms in scrub.measure_window(self.producer)]
            finally:
                stopping.set()
        return {"produce": produces, "commit": commits.result()}


def print_latencies(name, windows):
    pooled = [ms for window in windows for ms in window]
    quantiles, p99 = statistics.quantiles(pooled, n=1000), [statistics.quantiles(w, n=100)[98] for w in windows]
    print(f"  {name:18}{len(pooled):8}{quantiles[499]:8.2f}{quantiles[989]:8.2f}{quantiles[998]:8.2f}{max(pooled):8.2f}"
          f"   {min(p99):.2f}-{max(p99):.2f}")


def measure_express_latency(args):
    with object_servers.run_minio() as server, RemoteCluster(PROPERTIES, False) as standard, \
            RemoteCluster({**describe_store(server), **PROPERTIES}, True) as express:
        loads = {"standard": Load(standard), "Express": Load(express)}
        windows = {name: [] for name in loads}
        for number in range(args.pairs):
            for name in list(loads)[::-1 if number % 2 else 1]:
                windows[name].append(loads[name].run_window(WINDOW_SECONDS))
        keys = server.list_objects()
        assert any("/points/" in key for key in keys) and any(key.endswith(".segment") for key in keys), keys
    print(f"Latency in ms at {scrub.RECORDS_PER_SECOND} records/s and up to {TRANSACTIONS_PER_SECOND} transactions/s, "
          f"in {args.pairs} windows of {WINDOW_SECONDS} s\n"
          f"  {'':18}{'count':>8}{'p50':>8}{'p99':>8}{'p99.9':>8}{'max':>8}   range of the windows' p99")
    for operation in ("produce", "commit"):
        for name, results in windows.items():
            print_latencies(f"{operation}, {name}", [result[operation] for result in results])
