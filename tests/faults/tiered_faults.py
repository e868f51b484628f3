#!/usr/bin/env python3
"""The fault campaign of faults.py on tiered topics, with MinIO on a host of its own.

Each fault of store_faults.py occurs at least once. Records leave the disks within seconds, so the final check reads
them from the store. At the end the topics are deleted, the broker that removes their objects is killed, and no object
may remain. With --express, all nodes are destroyed before that, and the cluster is restored from the store.
Closes with `N passed, N failed`. Needs root, iproute2, nftables and micromamba."""
import argparse
import ctypes
import os
import random
import sys
import tempfile
import traceback
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("objects", "integration")]
import faults
import forced_threads
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic
from faults import PARTITIONS, TOPIC, WHOLE_SECONDS
from messages import Connection
from network import Network
from nodes import BROKER_PORT, Cluster, wait_until
from restoring import check_restore
from servers import MINIO, Proxy, install_program, run_minio
from store_faults import Store, StoreKinds, count_events
from tiered_clients import ExpiringWriter, HistoryReader, TransactionWriter
from volumes import VolumeCluster

LATEST, EARLIEST_LOCAL, CLONE_NEWNET = -1, -4, 0x40000000
PROPERTIES = {"remote.log.storage.system.enable": "true", "remote.log.manager.task.interval.ms": 250,
              "remote.log.manager.task.retry.backoff.ms": 100, "remote.log.manager.task.retry.backoff.max.ms": 1000,
              "klamm.remote.timeout.ms": 2000, "log.retention.check.interval.ms": 250,
              "log.initial.task.delay.ms": 100, "log.segment.delete.delay.ms": 100,
              "transaction.state.log.num.partitions": 3, "offsets.topic.num.partitions": 3}
# Several uploads of each active segment, and frequent restore points.
EXPRESS = {"klamm.express": "true", "klamm.express.upload.ms": 700, "klamm.express.upload.bytes": 300_000,
           "klamm.express.backup.interval.ms": 1000}
# The jitter makes the replicas roll at different offsets.
SHORT_LIVED = {"segment.ms": "2000", "segment.jitter.ms": "1000", "local.retention.ms": "1000", "retention.ms": "-1"}
TOPICS = {TOPIC: (PARTITIONS, SHORT_LIVED), "transactions": (1, SHORT_LIVED),
          "expiring": (1, {"segment.bytes": str(1 << 20), "local.retention.bytes": "1",
                           "retention.bytes": str(ExpiringWriter.RETENTION_BYTES)})}


def enter_host(net, host):
    """Moves this thread to the host. Threads and processes that it starts afterwards run there too."""
    with open(f"/run/netns/{net.namespace(host)}") as namespace:
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "setns")


def report_claim(name, problems, note):
    print(f"{'FAIL' if problems else 'ok  '}  {name}: {note}", *problems[:10], sep="\n", flush=True)
    return not problems


class Campaign:
    def __init__(self, cluster, store):
        self.cluster, self.store, self.workers = cluster, store, []

    def create_admin(self):
        return AdminClient({"bootstrap.servers": self.cluster.bootstrap(), "log_level": 0})

    def count_brokers(self):
        try:
            return len(self.create_admin().list_topics(timeout=3).brokers)
        except KafkaException:
            return 0

    def create_topics(self, is_express):
        wait_until(lambda: self.count_brokers() == len(self.cluster.brokers), WHOLE_SECONDS, "all brokers are up")
        enable = {} if is_express else {"remote.storage.enable": "true"}
        admin = self.create_admin()
        topics = [NewTopic(name, count, 3, config={**enable, **config}) for name, (count, config) in TOPICS.items()]
        for future in admin.create_topics(topics, request_timeout=60).values():
            future.result()

    def list_offsets(self, topic, timestamp):
        """The answer of each partition's leader, or 0."""
        partitions = [{"partition_index": i, "timestamp": timestamp} for i in range(TOPICS[topic][0])]
        offsets = [0] * len(partitions)
        for broker in self.cluster.brokers:
            with Connection(self.cluster.net.address[broker.host], BROKER_PORT) as connection:
                request = {"replica_id": -1, "topics": [{"name": topic, "partitions": partitions}]}
                for result in connection.call("ListOffsets", request)["topics"][0]["partitions"]:
                    if not result["error_code"]:
                        offsets[result["partition_index"]] = result["offset"]
        return offsets

    def wait_until_remote(self, topic, offsets):
        def is_remote():
            starts = self.list_offsets(topic, EARLIEST_LOCAL)
            return all(start > offset for start, offset in zip(starts, offsets, strict=True))
        wait_until(is_remote, WHOLE_SECONDS, f"the local logs of {topic} begin after {offsets}", 0.2)

    def inject_faults(self, args, cluster, client, rng):
        """Replaces faults.run_faults."""
        bootstrap, injector, longest = cluster.bootstrap(), faults.Faults(cluster, rng), 0.0
        injector.kinds = StoreKinds(cluster, rng, injector.watch, self.store, lambda: injector.is_whole(client))
        self.workers = [HistoryReader(bootstrap, TOPIC, PARTITIONS), ExpiringWriter(bootstrap, "expiring"),
                        TransactionWriter(bootstrap, "transactions")]
        for worker in self.workers:
            worker.start()
        self.wait_until_remote(TOPIC, [0] * PARTITIONS)
        kinds = [kind for name in args.kinds.split(",") for kind in getattr(StoreKinds, name.upper())]
        schedule = [*StoreKinds.STORE, *rng.choices(kinds, k=args.faults - len(StoreKinds.STORE))]
        rng.shuffle(schedule)
        for number, kind in enumerate(schedule, 1):
            seconds = injector.run_one([kind])
            if rng.random() < 0.6 or number == len(schedule):
                wait_until(lambda: injector.is_whole(client), WHOLE_SECONDS, "the cluster is whole again", 0.2)
                injector.watch.whole = True
            totals = client.ask("totals")
            longest = max(longest, totals["gap"])
            if totals["gap"] > seconds + faults.EXPLAINED_SECONDS:
                print(f"         LONG: gap {totals['gap']} s", flush=True)
            wrong = totals["wrong"] + [line for worker in self.workers for line in worker.wrong]
            assert not wrong, "\n".join(wrong)
        # Everything that was written during the faults must leave the disks before the final check reads it.
        for topic in (TOPIC, "transactions"):
            self.wait_until_remote(topic, self.list_offsets(topic, LATEST))
        for worker in self.workers:
            worker.stop()
        return injector, longest

    def check_workers(self):
        notes = [worker.check_result() for worker in self.workers]
        return [report_claim(type(w).__name__, w.wrong, note) for w, note in zip(self.workers, notes, strict=True)]

    def check_activity(self):
        counts = {kind: self.store.counts[kind] for kind in ("upload", "read", "marker", "deletion")}
        counts |= {event: count_events(self.cluster.brokers, event)
                   for event in ("replica_bootstrapped", "remote_task_failed", "remote_task_recovered")}
        losses = [f"a broker logged {event}" for event in ("remote_records_missing", "remote_producers_lost")
                  if count_events(self.cluster.brokers, event)]
        return report_claim("the store was used", [f"no {k}" for k, n in counts.items() if not n] + losses, counts)

    def check_topic_deletion(self):
        data = self.cluster.brokers[0].dir / self.cluster.log_dirs[0]
        ids = [(data / f"{topic}-0/partition.metadata").read_text().split()[-1] for topic in TOPICS]
        admin = self.create_admin()

        def list_keys():
            return [key for key in self.store.server.list_objects() if any(f"/{i}." in key for i in ids)]

        def delete_topics():
            for future in admin.delete_topics(list(TOPICS), request_timeout=60).values():
                future.result()
        before = len(list_keys())
        with self.store.hold_request("deletion", delete_topics) as address:
            node = next(b for b in self.cluster.brokers if self.cluster.net.address[b.host] == address)
            node.kill()
        node.start()
        wait_until(lambda: not list_keys(), WHOLE_SECONDS, "the objects of the deleted topics are gone", 0.5)
        return report_claim("no orphans remain", [] if before else ["there were no objects"], f"{before} deleted")


def run_campaign(args, net, store):
    properties = {**PROPERTIES, **(EXPRESS if args.express else {}), "klamm.remote.endpoint": store.proxy.endpoint,
                  "klamm.remote.bucket": store.server.bucket,
                  "klamm.remote.credentials.file": store.server.credentials_file}
    cluster_class = VolumeCluster if "disk" in args.kinds else Cluster
    cluster = cluster_class(net, tempfile.mkdtemp(prefix="klamm-faults-"), ["klamm"] * 3, ["klamm"] * 3, properties)
    campaign, held = Campaign(cluster, store), [False]
    try:
        cluster.start()
        campaign.create_topics(args.express)
        results = faults.claims(args, cluster, random.Random(args.seed), campaign.inject_faults)
        results += [*campaign.check_workers(), campaign.check_activity()]
        if args.express:
            partitions = {topic: count for topic, (count, _) in TOPICS.items()}
            results.append(report_claim("the cluster is restored", *check_restore(cluster, store.server, partitions)))
        results.append(campaign.check_topic_deletion())
        held = results + forced_threads.check_cluster(cluster)
    except Exception:
        traceback.print_exc(file=sys.stdout)
        print(cluster.log_ends())
    finally:
        for worker in campaign.workers:
            worker.stopping.set()
        cluster.stop()
        if args.keep or not all(held):
            cluster.keep()
            (cluster.dir / "objects.txt").write_text("".join(f"{key}\n" for key in store.server.list_objects()))
            print(f"kept {cluster.dir}")
        else:
            cluster.remove()
    return held


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--faults", type=int, default=30, help=f"at least {len(StoreKinds.STORE)}")
    parser.add_argument("--kinds", default="process,network,disk,store", help="of the remaining faults")
    parser.add_argument("--express", action="store_true", help="run Express brokers")
    parser.add_argument("--seed", type=int, default=os.environ.get("KLAMM_SEED", "7"))
    parser.add_argument("--rate", type=int, default=300, help="records per second of each producer")
    parser.add_argument("--keep", action="store_true", help="keep the nodes' directories")
    args = parser.parse_args()
    if args.faults < len(StoreKinds.STORE):
        parser.error(f"--faults must be at least {len(StoreKinds.STORE)}")
    if faults.missing():
        return 1
    print(f"seed {args.seed}", flush=True)
    os.environ["KLAMM_STORE_FAULTS"] = "1"  # for group.py
    install_program(MINIO, "minio")  # the hosts cannot download it
    with Network([*Cluster.hosts(3, 3), "store"]) as net:
        enter_host(net, "store")
        with run_minio() as server, Proxy(server.port, host=net.address["store"]) as proxy:
            held = run_campaign(args, net, Store(server, proxy))
    print(f"{sum(held)} passed, {len(held) - sum(held)} failed")
    return 0 if all(held) else 1


if __name__ == "__main__":
    sys.exit(main())
