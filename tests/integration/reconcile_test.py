"""klammd's work follows the change: heartbeats at rest, and steps only for the clusters that a change affects."""
import json
import re
import signal
import socket
import sqlite3
import subprocess
import time
import urllib.request

from harness import Parts, run, state_of, until
from managed import Managed

CLUSTERS = 150
SPEC = json.dumps({
    "kafkaVersion": "4.3.0", "numberOfBrokerNodes": 1, "enhancedMonitoring": "DEFAULT", "storageMode": "LOCAL",
    "encryptionInfo": {"encryptionInTransit": {"clientBroker": "TLS", "inCluster": True}},
    "clientAuthentication": {"sasl": {"iam": {"enabled": True}}},
    "brokerNodeGroupInfo": {"clientSubnets": ["subnet-a"], "brokerAZDistribution": "DEFAULT",
                            "instanceType": "kafka.t3.small", "storageInfo": {"ebsStorageInfo": {"volumeSize": 10}}}})


def read_counters(parts):
    with urllib.request.urlopen(f"http://127.0.0.1:{parts.port}/metrics", timeout=60) as response:
        page = response.read().decode()
    counters = re.findall(r"^klamm_(?:agent|reconcile)_(\w+)_total (\d+)$", page, re.M)
    return {name: int(value) for name, value in counters}


def list_agent_connections(parts):
    lines = subprocess.run(["ss", "-Htn", "state", "established", f"dport = :{parts.port + 2}"], capture_output=True,
                           text=True, check=True).stdout.splitlines()
    return sorted(line.split()[2] for line in lines)


def await_rest(c, heartbeats):
    """Waits until the agents have sent that many heartbeats and nothing else, on one connection each."""
    start = {}

    def is_quiet():
        now = read_counters(c)
        state = (now["polls"], now["reports"], list_agent_connections(c))
        if state != start.get("state"):
            start.update(state=state, heartbeats=now["heartbeats"])
        return len(state[2]) == 3 and now["heartbeats"] - start["heartbeats"] >= heartbeats
    until(is_quiet, 90, "only heartbeats", 0.5)


def unchanged_nodes_send_heartbeats_and_changes_still_arrive():
    with Managed() as c:
        await_rest(c, 12)  # longer than a broker's view of its cluster stays current
        assert c.health()["severity"] == "OK", c.health()
        kafka = c.client()
        cluster = kafka.list_clusters()["ClusterInfoList"][0]
        c.klamm("topic", "create", "orders", "t", "--partitions", "1")
        kafka.update_broker_storage(
            ClusterArn=cluster["ClusterArn"], CurrentVersion=cluster["CurrentVersion"],
            TargetBrokerEBSVolumeInfo=[{"KafkaBrokerNodeId": "All", "VolumeSizeGB": 20}])
        until(lambda: state_of(kafka, cluster["ClusterArn"]) == "ACTIVE", 30, "the update has ended")
        assert read_counters(c)["missed"] == 0

        c.kill("klammd")
        c.start_klammd()
        await_rest(c, 3)
        assert c.health()["severity"] == "OK" and not c.events("NODE_LOST"), c.health()
        c.children["agent-a"].send_signal(signal.SIGSTOP)
        until(lambda: c.events("NODE_LOST"), 40, "the frozen agent is noticed", 0.5)
        c.children["agent-a"].send_signal(signal.SIGCONT)
        until(lambda: c.health()["severity"] == "OK", 40, "the agent is back", 0.5)


def insert_row(db, table, **row):
    db.execute(f"INSERT INTO {table} ({','.join(row)}) VALUES ({','.join('?' * len(row))})", list(row.values()))


def store_clusters(parts):
    """Returns the ARNs of clusters that each have one broker on a node of their own, whose agent never connects."""
    parts.token()  # creates the schema
    arns = []
    with sqlite3.connect(parts.dir / "klammd/klammd.db") as db:
        for n in range(CLUSTERS):
            uuid = f"00000000-0000-4000-a000-{n:012d}-1"
            arns.append(f"arn:aws:kafka:us-east-1:123456789012:cluster/c{n}/{uuid}")
            insert_row(db, "node", name=f"n{n}", zone="us-east-1a", cpus=64, memory_bytes=256 << 30,
                       disk_bytes=1 << 44, joined_ms=1, revision=1)
            insert_row(db, "cluster", arn=arns[-1], name=f"c{n}", uuid=uuid, kafka_id=f"{n:022d}",
                       current_version="K1", state=1, created_ms=n, brokers=1, spec=SPEC, tags="{}")
            insert_row(db, "process", cluster_arn=arns[-1], kind=1, node_id=1, host=f"n{n}", zone="us-east-1a",
                       subnet_id="subnet-a", address=f"{parts.network}.1.{n + 10}", wanted=0, revision=1, seen=2,
                       added_ms=1)
    db.close()
    return arns


def read_file_revisions(parts):
    with sqlite3.connect(parts.dir / "klammd/klammd.db") as db:
        rows = db.execute("SELECT document FROM resource WHERE id LIKE 'identities/%'").fetchall()
    db.close()
    return [json.loads(document)["revision"] for document, in rows]


def a_change_steps_only_its_clusters_and_a_revocation_waits_for_all_of_them():
    with Parts(lost_after="never") as parts:
        arns = store_clusters(parts)
        parts.start_klammd()
        iam, kafka = parts.client("iam"), parts.client()
        iam.create_user(UserName="u")
        key = iam.create_access_key(UserName="u")["AccessKey"]["AccessKeyId"]
        until(lambda: "ACCESS_UNCONFIRMED" in parts.klamm("events", f"c{CLUSTERS - 1}", "-o", "json").stdout, 60,
              "klammd has stopped waiting for the agents", 0.5)

        def count_steps_of_a_change():
            before = read_counters(parts)["cluster_steps"]
            kafka.tag_resource(ResourceArn=arns[0], Tags={"at": str(time.time())})
            return read_counters(parts)["cluster_steps"] - before
        until(lambda: count_steps_of_a_change() < CLUSTERS // 5, 30, "a change steps few clusters", 0.2)

        newest = max(read_file_revisions(parts))
        iam.delete_access_key(UserName="u", AccessKeyId=key)
        revisions = read_file_revisions(parts)
        assert len(revisions) == CLUSTERS and min(revisions) > newest, sum(r > newest for r in revisions)
        assert read_counters(parts)["missed"] == 0


def peers_that_stall_or_fail_their_handshakes_do_not_keep_an_agent_out():
    with Parts() as parts:
        parts.start_klammd()
        peers = [socket.create_connection(("127.0.0.1", parts.port + 2)) for _ in range(200)]
        for stalled, wrong in zip(peers[::2], peers[1::2], strict=True):
            stalled.sendall(b"\x16\x03\x01\x02\x00\x01")
            wrong.sendall(b"POST /agent/v1/poll HTTP/1.1\r\n\r\n")
        parts.start_agent("a")
        until(lambda: "CONNECTED" in parts.klamm("node", "list").stdout, 30, "the agent is connected")
        parts.children["klammd"].terminate()  # with the stalled handshakes open
        assert parts.children["klammd"].wait(30) == 0
        for peer in peers:
            peer.close()


if __name__ == "__main__":
    run([unchanged_nodes_send_heartbeats_and_changes_still_arrive,
         a_change_steps_only_its_clusters_and_a_revocation_waits_for_all_of_them,
         peers_that_stall_or_fail_their_handshakes_do_not_keep_an_agent_out], together=3)
