"""A job that copies exactly once, while it, its brokers and its controllers are killed: in the end the output is the
input, transformed, every record once and in order.

    tests/integration/run.sh copy_job_test.py     the short form, in make test
    KLAMM_COPY_RECORDS=10000000 KLAMM_COPY_KILLS=120 tests/integration/run.sh copy_job_test.py
                                                  the long one, seven minutes; KLAMM_SEED repeats a run"""
import json
import os
import random
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, TopicPartition

from copier import DATA_ERRORS, GROUP, QUIET, transform
from harness import PATIENCE, SEED, long, run, until
from replication_test import Cluster, bounce
from txn_test import SMALL

RECORDS = int(os.environ.get("KLAMM_COPY_RECORDS", "60000"))
KILLS = int(os.environ.get("KLAMM_COPY_KILLS", "6"))
PARTITIONS, COPIERS = 6, 3
EACH = -(-RECORDS // PARTITIONS)
SECONDS_A_KILL = 2.5  # about; the input lasts as long as the kills
SETTINGS = {**SMALL, "group.min.session.timeout.ms": 1000, "group.consumer.min.session.timeout.ms": 1000,
            "group.consumer.session.timeout.ms": 3000, "group.consumer.min.heartbeat.interval.ms": 300,
            "group.consumer.heartbeat.interval.ms": 500}


class Process:
    """One of the job's; the next life has the same name."""

    def __init__(self, directory, name, *argv):
        self.name, self.argv, self.log = name, argv, directory / f"{name}.txt"
        self.start()

    def start(self):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen([sys.executable, Path(__file__).parent / "copier.py", *map(str, self.argv)],
                                            stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def healthy(self):
        assert self.process.poll() in (None, 0), f"{self.name} ended:\n{self.log.read_text()[-3000:]}"
        return True


def commit_first_offsets(cluster):
    """The copiers then need no offset reset, which would hide a lost offset."""
    c = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": GROUP, "enable.auto.commit": False, **QUIET})
    offsets = [TopicPartition("in", i, 0) for i in range(PARTITIONS)]
    c.committed(offsets, 30 * PATIENCE)  # waits for the coordinator
    assert not any(p.error for p in c.commit(offsets=offsets, asynchronous=False))
    c.close()


def copiers(cluster):
    """Static members and others, of either protocol: a rebalance each time one dies, or none."""
    rng = random.Random(SEED)
    protocol = rng.choice((("group.protocol=consumer",), ("group.protocol=classic", "session.timeout.ms=2000")))
    static = rng.random() < 0.5
    return [Process(cluster.dir, f"copier-{i}", "copy", cluster.bootstrap(), f"copier-{i}", cluster.dir / "journal.txt", SEED,
                    "auto.offset.reset=error", *protocol, *([f"group.instance.id=i{i}"] if static else [])) for i in range(COPIERS)]


class Killer:
    """Kills one process, or all of a kind, and starts them again."""

    def __init__(self, cluster, job):
        self.cluster, self.job, self.rng, self.killed = cluster, job, random.Random(SEED), Counter()
        self.kinds = {"broker": cluster.brokers, "controller": cluster.controllers, "copier": job}

    def one(self):
        kind = self.rng.choice(("broker", "broker", "controller", "copier", "copier"))
        victims = self.kinds[kind] if self.rng.random() < 0.06 else [self.rng.choice(self.kinds[kind])]
        time.sleep(self.rng.uniform(0.5, 3))
        bounce(victims, self.rng.choice((0, 0, 0.2, 1)))
        self.killed[kind] += len(victims)

    def all(self):
        while self.killed.total() < KILLS:
            self.one()
            assert all(p.healthy() for p in self.job)


def copied(cluster):
    """Records behind the committed offsets; None while nobody can tell."""
    c = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": GROUP, "isolation.level": "read_committed", **QUIET})
    try:
        return sum(max(p.offset, 0) for p in c.committed([TopicPartition("in", i) for i in range(PARTITIONS)], 10))
    except KafkaException:
        return None
    finally:
        c.close()


def read_journal(cluster):
    """Returns the copiers' events. Each batch gets its `outcome`: committed, aborted or unknown."""
    events, batches = [json.loads(line) for line in (cluster.dir / "journal.txt").read_text().splitlines()], {}
    for e in events:
        if e["event"] == "batch":
            e["outcome"], batches[e["pid"]] = "unknown", e
        elif e["event"] in ("committed", "aborted"):
            batches[e["pid"]]["outcome"] = e["event"]
    return events


def explain(events, partition, number):
    """Describes, from the journal, the transactions that copied a record and its predecessor."""
    def has_copied(e, n):
        return any(first <= n <= last for first, last in e.get("ranges", {}).get(str(partition), ()))
    outcomes = Counter(e["outcome"] for e in events if has_copied(e, number))
    near = [e["time"] for e in events if has_copied(e, number - 1) or has_copied(e, number)] or [events[-1]["time"]]
    lines = [json.dumps(e) for e in events if has_copied(e, number - 1) or has_copied(e, number) or
             (e["event"] not in ("batch", "committed", "aborted") and any(abs(e["time"] - t) < 5 for t in near))]
    return "\n".join([f"transactions with record {number} of partition {partition}: {dict(outcomes)}", *lines])


def find_copier_faults(events):
    """Committed batches whose offsets do not match their records. The consumer is at fault there, not the transaction."""
    return [f"the offsets of a batch do not match its records: {json.dumps(e)}"
            for e in events if e.get("outcome") == "committed" and
            any(len(ranges) != 1 or e["offsets"].get(p) != ranges[0][1] + 1 for p, ranges in e["ranges"].items())]


def read_values(consumer, count, seconds):
    messages = consumer.consume(count, seconds)
    for m in messages:
        if m.error():
            assert m.error().code() not in DATA_ERRORS, f"{m.topic()}-{m.partition()}: {m.error()}"
            print(f"reading {m.topic()}-{m.partition()}: {m.error()}")
    return [m.value() for m in messages if not m.error()]


def numbers(cluster, topic, partition, seconds):
    """Batches of values of a partition, up to EACH of them, and then for a moment whatever there is too much."""
    c = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "check", "isolation.level": "read_committed",
                  "auto.offset.reset": "error", "enable.auto.commit": False, "check.crcs": True, **QUIET})
    c.assign([TopicPartition(topic, partition, 0)])
    n, deadline = 0, time.monotonic() + seconds
    while n < EACH and time.monotonic() < deadline:
        batch = read_values(c, 10000, 0.5)
        n += len(batch)
        yield batch
    yield read_values(c, 10, 1)
    c.close()


def check(cluster, topic, value, events):
    """Every number once, in order, and no more. Returns the first failure of each partition."""
    failures = []
    for partition in range(PARTITIONS):
        n = 0
        for batch in numbers(cluster, topic, partition, 60 + EACH / 5000):
            want = [value(i) for i in range(n, min(n + len(batch), EACH))]
            if batch != want:
                at = next((i for i, (a, b) in enumerate(zip(batch, want)) if a != b), len(want))
                failures.append(f"{topic}-{partition} at {n + at}: {batch[at:at + 4]}, not {want[at:at + 4]}")
                failures += [explain(events, partition, i) for i in sorted({n + at, int(batch[at].split()[0])})]
                break
            n += len(batch)
        else:
            if n != EACH:
                failures += [f"{topic}-{partition}: {n} of {EACH}", explain(events, partition, n)]
    return failures


def check_all(cluster, events):
    with ThreadPoolExecutor() as pool:
        checks = [pool.submit(check, cluster, topic, value, events) for topic, value in
                  (("in", lambda i: b"%d" % i), ("out", lambda i: transform(b"%d" % i)))]
    failures = [failure for done in checks for failure in done.result()]
    assert not failures, "\n".join([*failures, *find_copier_faults(events), f"KLAMM_SEED={SEED}"])


@long
def a_job_copies_exactly_once_though_it_and_its_cluster_are_killed():
    with Cluster(SETTINGS, ("klamm",) * 3) as c:
        for name in ("in", "out"):
            c.topic(name, PARTITIONS, {"min.insync.replicas": "2"})
        commit_first_offsets(c)
        feeder = Process(c.dir, "feeder", "feed", c.bootstrap(), EACH * PARTITIONS, KILLS * SECONDS_A_KILL, PARTITIONS)
        job = copiers(c)
        killer = Killer(c, job)
        try:
            killer.all()
            until(lambda: feeder.healthy() and all(p.healthy() for p in job) and copied(c) == EACH * PARTITIONS,
                  60 + RECORDS / 5000, f"{RECORDS} records are copied", 0.1)
        except AssertionError as e:
            last = "\n".join((c.dir / "journal.txt").read_text().splitlines()[-40:])
            raise AssertionError(f"{e} ({copied(c)} copied, {killer.killed}, KLAMM_SEED={SEED})\n{last}") from e
        finally:
            for p in (feeder, *job):
                p.kill()
        events = read_journal(c)
        check_all(c, events)
        ends = Counter(e["event"] for e in events)
        return (f"{EACH * PARTITIONS} records, {ends['committed']} transactions committed, {ends['aborted']} aborted, "
                f"{ends['consumer error']} consumer errors; killed: "
                f"{', '.join(f'{n} {kind}s' for kind, n in sorted(killer.killed.items()))}; KLAMM_SEED={SEED}")


if __name__ == "__main__":
    run([a_job_copies_exactly_once_though_it_and_its_cluster_are_killed])
