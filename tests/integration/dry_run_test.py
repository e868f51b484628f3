"""A dry run never appears as a completed action: not in events, operations, the stored state or the audit log."""

import json
import re
import sqlite3
from contextlib import closing

import records
from confluent_kafka import Consumer, TopicPartition
from harness import long, run, until
from managed import Managed

POLICY = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "kafka:*", "Resource": "*"}],
}
COMMANDS = """
cluster create second
cluster scale orders --brokers 6
cluster grow orders --volume-gib 50
cluster autoscale orders --target 60 --max-gib 100
cluster retype orders kafka.m5.large
cluster configure orders existing
cluster update orders --type kafka.m5.large --configuration existing
cluster reboot orders 1
cluster restart orders
cluster monitor orders --jmx-exporter on
cluster secure orders --client-broker TLS_PLAINTEXT
cluster verify orders
cluster delete orders
rebalance orders
rebalance orders --drain 3
topic create orders new
topic update orders t --partitions 4
topic update orders t --config retention.ms=1000
topic update orders t --replicas 2 --rate-mib 1
group reset orders readers --to latest
group delete orders readers
config create another --file DIR/server.properties
config update existing --file DIR/server.properties
config delete existing
quota set orders producer_byte_rate=1000 --user bob
quota remove orders --user alice
policy put orders --file DIR/policy.json
tags set orders team=b
tags remove orders team
firewall allow sg-test --from 10.0.0.0/8 --ports 9092
firewall join sg-test 10.0.0.1
ca rotate
console
node token
node cordon agent-a
node maintenance start agent-a --accept-unavailable orders/t
node drain agent-a
node remove spare
"""
QUERIES = """
events orders
node events agent-a
node events spare
operations orders
cluster list
topic list orders
topic describe orders t
group describe orders readers
quota list orders
config list
tags list orders
firewall list
ca bundle
"""


class Audited(Managed):
    def prepare(self) -> None:
        with (self.dir / "klammd.yaml").open("a") as config:
            config.write("audit_log: audit.log\n")

    def populate(self) -> None:
        (self.dir / "server.properties").write_text("num.partitions=2\n")
        (self.dir / "policy.json").write_text(json.dumps(POLICY))
        self.klamm("config", "create", "existing", "--file", str(self.dir / "server.properties"))
        self.klamm("tags", "set", "orders", "team=a")
        self.klamm("quota", "set", "orders", "producer_byte_rate=1000", "--user", "alice")
        records.create_topic(self.bootstrap, "t", 3)
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": "readers"})
        consumer.commit(offsets=[TopicPartition("t", 0, 0)], asynchronous=False)
        consumer.close()
        self.start_agent("a", "other")
        self.start_agent("b", "spare")
        until(lambda: self.klamm("node", "list").stdout.count("CONNECTED") == 5, 20, "all agents are connected")
        self.kill("spare")

    def read_state(self) -> dict[str, str]:
        state = {query: self.klamm(*query.split()).stdout for query in QUERIES.strip().splitlines()}
        with closing(sqlite3.connect(f"file:{self.dir}/klammd/klammd.db?mode=ro", uri=True)) as db:
            state["resources"] = str(sorted(row[0] for row in db.execute("SELECT id FROM resource")))
        return state

    def read_audit_log(self) -> list[dict]:
        return [json.loads(line) for line in (self.dir / "audit.log").read_text().splitlines()]


@long
def dry_runs_leave_no_trace_of_an_action() -> None:
    with Audited() as c:
        c.populate()
        before = c.read_state()
        for command in COMMANDS.strip().splitlines():
            logged = len(c.read_audit_log())
            done = c.klamm(*command.replace("DIR", str(c.dir)).split(), "--dry-run")
            assert done.stdout.splitlines()[-1].startswith("dry run: nothing was "), done
            calls = [call for call in c.read_audit_log()[logged:] if not re.search("List|Describe", call["action"])]
            assert [call.get("dryRun") for call in calls] == [True], (command, calls)
        assert "does not support dry runs" in c.klamm("topic", "delete", "orders", "t", "--dry-run", ok=False).stderr
        after = c.read_state()
        assert after == before, [(before[key], after[key]) for key in before if before[key] != after[key]]


if __name__ == "__main__":
    run([dry_runs_leave_no_trace_of_an_action])
