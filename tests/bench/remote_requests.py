"""The S3 requests of a whole cluster while it writes, reads and idles, counted by a proxy in front of MinIO.

The intervals of uploads and restore points have their defaults, except in a smoke test."""
import re
import time
from collections import Counter
from urllib.parse import unquote

from remote_cluster import MIB, RemoteCluster, consume_records, describe_store, object_servers, produce_batch

# isort: split
from batches import make_batch
from harness import until

OPERATIONS = ("put", "get", "list", "delete")
WRITE_MIB_PER_SECOND, BUSY_PARTITIONS, SEGMENT_MIB, IDLE_SECONDS = 56, 8, 128, 60
SWEEP = re.compile(r"prefix=[^& ]*/topics/[& ]")


def name_operation(line):
    method = line.split()[0]
    if method in ("POST", "DELETE"):
        return "delete"
    return "put" if method == "PUT" else "list" if "list-type=" in line else "get"


def print_counts(title, lines, scale):
    counts = Counter(map(name_operation, lines))
    print(f"{title:58}" + "".join(f"{counts[name] * scale:9.1f}" for name in OPERATIONS), flush=True)


def select_requests(lines, topic_id):
    """A deletion names its objects only in its body, so it is never selected. No record expires in this benchmark."""
    return [line for line in lines if topic_id in unquote(line)]


def prepare_idle_topic(cluster, partitions):
    """Each partition has one closed segment and an active one. A roll by time can be one batch late."""
    topic_id = cluster.create_tiered_topic("idle", partitions, {"segment.ms": "3600000"})
    with cluster.connect() as connection:
        for age_ms in (7200_000, 0, 0):
            batch = make_batch([bytes(100)], int(time.time() * 1000) - age_ms)
            assert not any(produce_batch(connection, "idle", range(partitions), batch))
            time.sleep(1)
    return topic_id


def measure_requests(args):
    lines, idle_seconds = [], 3 if args.quick else IDLE_SECONDS
    intervals = {"remote.log.manager.task.interval.ms": 1000, "klamm.express.backup.interval.ms": 1000} \
        if args.quick else {}
    with object_servers.run_minio() as server, object_servers.Proxy(server.port) as proxy, \
            RemoteCluster({**describe_store(server, proxy.endpoint), **intervals}, args.express) as cluster:
        proxy.observer = lambda _, line: lines.append(line)
        idle_id = prepare_idle_topic(cluster, args.partitions)
        busy_id = cluster.create_tiered_topic("busy", BUSY_PARTITIONS, {"segment.bytes": str(SEGMENT_MIB * MIB)})
        print(f"{args.mib} MiB at {WRITE_MIB_PER_SECOND} MiB/s to {BUSY_PARTITIONS} partitions with three replicas and "
              f"segments of {SEGMENT_MIB} MiB\n{'':58}" + "".join(f"{name:>9}" for name in OPERATIONS), flush=True)
        size = cluster.write_records("busy", BUSY_PARTITIONS, args.mib, WRITE_MIB_PER_SECOND)
        ends = cluster.evict_records("busy", BUSY_PARTITIONS)
        print_counts("per GB written", select_requests(lines, busy_id), 1e9 / size)
        until(lambda: sum(name_operation(line) == "put" for line in select_requests(lines, idle_id)) >= args.partitions,
              60, "the idle partitions have remote records", 0.5)

        lines.clear()
        assert consume_records(cluster.host, "busy", ends) == size
        print_counts("per GB read", select_requests(lines, busy_id), 1e9 / size)

        lines.clear()
        time.sleep(idle_seconds)
        window, per_hour = [line for line in lines if not SWEEP.search(unquote(line))], 3600 / idle_seconds
        own = select_requests(window, idle_id)
        print_counts(f"per idle partition and hour ({args.partitions} for {idle_seconds} s)", own,
                     per_hour / args.partitions)
        print_counts("for the rest of the idle cluster, per hour", [r for r in window if r not in own], per_hour)
    print("Not included: one listing of each partition every six hours, and the hourly sweep of the cluster.")
