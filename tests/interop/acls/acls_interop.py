"""Who may do what, judged by Apache Kafka's StandardAuthorizer and by klamm's: random ACLs, random requests of all APIs,
the same errors.

Clients have no name (User:ANONYMOUS) and differ in the addresses that they come from. With listeners of SASL_PLAINTEXT each
client would be a connection of Acls.java that has logged in, and its principal one more of those in randomAcl."""
import json
import os
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "tools"))
from pair import Pair  # noqa: E402
from harness import random_subnet, run  # noqa: E402 (pair.py finds it)

SECONDS = int(os.environ.get("KLAMM_SECONDS", "45"))
SEED = int(os.environ.get("KLAMM_SEED", "7"))
LEAST = 40 * SECONDS  # answers, on a machine that has much else to do
ONE = {f"{topic}.{key}": 1 for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
       for key in ("replication.factor", "num.partitions")}
CONFIG = {**ONE, "transaction.state.log.min.isr": 1, "share.coordinator.state.topic.min.isr": 1, "default.replication.factor": 1,
          "group.initial.rebalance.delay.ms": 0, "auto.create.topics.enable": "true",
          "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}
ADMIN = "127.0.0.1"  # where the nodes' own connections come from too


def who_may_do_what_is_the_same() -> str:
    subnet = random_subnet()
    clients = ",".join(f"{subnet}.{i}" for i in (201, 202, 203))
    with Pair(1, 1, CONFIG) as pair:
        where = [f"{c.net.address[node.host]}:{port}" for c in (pair.clusters["apache"], pair.clusters["klamm"])
                 for node, port in ((c.brokers[0], 9092), (c.controllers[0], 9093))]
        jars = subprocess.run([HERE.parent / "apache.sh"], capture_output=True, text=True, check=True).stdout.strip()
        java = subprocess.run(["java", "-Xmx256m", "-XX:+UseSerialGC", "-cp", f"{jars}/*", HERE / "Acls.java", str(SEED), str(SECONDS),
                               ADMIN, clients, *where], capture_output=True, text=True, timeout=SECONDS + 120)
    assert java.returncode == 0, java.stderr[-4000:]
    told = json.loads(java.stdout.splitlines()[-1])
    if os.environ.get("KLAMM_TELL"):
        print(json.dumps(told["apis"], indent=0))
    for d in told.get("differences", ()):
        print("\n".join(f"  {key}: {value}" for key, value in d.items()))
    assert not told["different"], f"KLAMM_SEED={SEED}: {told['different']}"
    assert not told["never"] or "KLAMM_ONLY" in os.environ, f"never asked: {told['never']}"
    assert told["answers"] >= LEAST, f"{told['answers']} answers in {SECONDS} s"
    return f"{told['answers']} answers under {told['rounds']} sets of ACLs, KLAMM_SEED={SEED}"


if __name__ == "__main__":
    run([who_may_do_what_is_the_same])
