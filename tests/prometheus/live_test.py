"""The shipped dashboard and alert rules, against a real Prometheus that discovers a real cluster."""
import json
import re
import signal
import socket
import subprocess
import time
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from harness import ROOT, ZONES, cluster_request, kill_and_wait, processes_of, run, state_of, until
from managed import Managed
from managed_objects import CAPACITY
from object_stores import use_directory
from replicator_agent_test import Replicated
from server import SHIPPED, Prometheus

HERE = Path(__file__).parent
DASHBOARD = json.loads((SHIPPED / "klamm-dashboard.json").read_text())


class Watched(Managed):
    def create(self, name):
        request = cluster_request(name)
        request["BrokerNodeGroupInfo"]["StorageInfo"]["EbsStorageInfo"]["VolumeSize"] = 1
        self.arn = self.create_watched(request)
        return self.client().get_bootstrap_brokers(ClusterArn=self.arn)["BootstrapBrokerString"]

    def create_watched(self, request):
        on = {"EnabledInBroker": True}
        client = self.client()
        exporters = {"Prometheus": {"JmxExporter": on, "NodeExporter": on}}
        arn = client.create_cluster(**request, EnhancedMonitoring="PER_BROKER", OpenMonitoring=exporters)["ClusterArn"]
        until(lambda: state_of(client, arn) == "ACTIVE", 40, "the cluster is active")
        return arn

    def add_topic(self, name, replicas, **config):
        admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})
        admin.create_topics([NewTopic(name, 1, replica_assignment=[replicas], config=config)])[name].result()
        self.wait_in_sync(name)

    def produce(self, topic, count, size=100, **options):
        producer = Producer({"bootstrap.servers": self.bootstrap, "log_level": 0, "client.id": "writer",
                             "message.timeout.ms": 20000})
        for _ in range(count):
            producer.produce(topic, b"x" * size, partition=0, **options)
        producer.flush()

    def consumer(self, group, topic):
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": group, "log_level": 0,
                             "auto.offset.reset": "earliest", "enable.auto.commit": False})
        consumer.subscribe([topic])
        until(lambda: consumer.poll(1), 30, "the first record")
        return consumer

    def lose_node(self, name):
        self.kill(name)
        kill_and_wait(processes_of(self.dir / "agents" / name), 10)


def promtool(*words, **options):
    done = subprocess.run(["promtool", *words], check=False, capture_output=True, text=True, **options)
    assert done.returncode == 0, done.stdout + done.stderr


def promtool_accepts_the_files_and_every_alert_has_a_runbook_entry():
    promtool("check", "config", "--syntax-only", SHIPPED / "prometheus.yml")
    promtool("check", "rules", "--lint-fatal", SHIPPED / "klamm-alerts.yml")
    promtool("test", "rules", HERE / "rules_test.yml")
    rules = (SHIPPED / "klamm-alerts.yml").read_text()
    alerts = re.findall(r"- alert: (\w+)", rules)
    assert re.findall(r"runbook: runbook.md#(\w+)", rules) == [name.lower() for name in alerts]
    assert re.findall(r"^### (\w+)", (ROOT / "docs/guides/runbook.md").read_text(), re.MULTILINE) == alerts
    tested = Path(__file__).read_text() + (HERE / "rules_test.yml").read_text()
    assert not [name for name in alerts if name not in tested]


class WatchedExpress(Watched):
    def prepare(self):
        use_directory(self.dir / "klammd.yaml")

    def start(self):
        self.start_klammd()
        for zone in ZONES:
            self.start_agent(zone, f"agent-{zone}", CAPACITY)

    def create(self, name):
        request = cluster_request(name)
        request["BrokerNodeGroupInfo"]["InstanceType"] = "express.m7g.large"
        del request["BrokerNodeGroupInfo"]["StorageInfo"]
        self.arn = self.create_watched(request)
        return self.client().get_bootstrap_brokers(ClusterArn=self.arn)["BootstrapBrokerString"]


def list_queries(are_tiered):
    """The last two rows are those for tiered storage and for replicators."""
    titles = [panel["title"] for panel in DASHBOARD["panels"]]
    start, end = titles.index("Tiered storage and Express"), titles.index("Replicators (all clusters)")
    panels = DASHBOARD["panels"][start:end] if are_tiered else DASHBOARD["panels"][:start]
    return [target["expr"].replace("$cluster", "orders").replace("$__rate_interval", "1m")
            for panel in panels for target in panel.get("targets", [])]


def every_query_for_tiered_storage_returns_data():
    with WatchedExpress() as parts:
        prometheus = Prometheus(parts)
        parts.add_topic("events", [1, 2, 3])
        parts.produce("events", 1000)
        for query in list_queries(True):
            until(lambda query=query: prometheus.query(query), 30, f"data for {query}", 0.5)


def every_query_for_replicators_returns_data_and_silence_alerts():
    panels = DASHBOARD["panels"][[p["title"] for p in DASHBOARD["panels"]].index("Replicators (all clusters)"):]
    with Replicated() as parts:
        prometheus = Prometheus(parts)
        parts.copy_records(100)
        for query in [target["expr"].replace("$__rate_interval", "1m")
                      for panel in panels for target in panel.get("targets", [])]:
            until(lambda query=query: prometheus.query(query), 30, f"data for {query}", 0.5)
        parts.kill(parts.replicator_agent())
        prometheus.wait_firing("KlammReplicatorNotReporting", replicator="dr")


def every_dashboard_query_returns_data():
    queries = list_queries(False)
    with Watched() as parts:
        prometheus = Prometheus(parts)
        parts.add_topic("events", [1, 2, 3])
        parts.produce("events", 1000)
        consumer = parts.consumer("readers", "events")
        consumer.commit(asynchronous=False)
        missing = set(queries)

        def all_have_data():
            parts.produce("events", 10)
            consumer.poll(0)
            missing.difference_update([query for query in missing if prometheus.query(query)])
            return not missing
        try:
            until(all_have_data, 20, "data for every query", 1)
        finally:
            consumer.close()
            print(*missing, sep="\n", end="")
        prometheus.wait_quiet()
        assert prometheus.call("label/cluster/values", **{"match[]": "klamm_cluster_health"}) == ["orders"]
        jobs = {row["metric"]["job"]: row["value"][1] for row in prometheus.query("count by (job) (up)")}
        assert jobs == {"klammd": "1", "klamm-kafka": "6", "klamm-nodes": "3"}, jobs
    return f"{len(queries)} queries"


def a_stuck_consumer_alerts_and_clears():
    with Watched() as parts:
        prometheus = Prometheus(parts)
        parts.add_topic("events", [1, 2, 3])
        parts.produce("events", 1000, timestamp=int(time.time() - 900) * 1000)
        consumer = parts.consumer("stuck", "events")
        prometheus.wait_firing("KlammConsumerStuck", cluster="orders", groupId="stuck", topic="events")
        consumer.commit(offsets=[TopicPartition("events", 0, 1000)], asynchronous=False)
        prometheus.wait_quiet()
        consumer.close()


def a_dead_broker_lost_nodes_and_a_lost_klammd_alert_and_clear():
    with Watched() as parts:
        prometheus = Prometheus(parts)
        parts.add_topic("single", [1])
        parts.add_topic("strict", [1, 2, 3], **{"min.insync.replicas": "3"})
        prometheus.wait_quiet()

        # The agent restarts a broker that dies, so this one also finds its port taken.
        host = parts.client().list_nodes(ClusterArn=parts.arn)["NodeInfoList"]
        host = next(n["BrokerNodeInfo"]["ClientVpcIpAddress"] for n in host
                    if n.get("BrokerNodeInfo", {}).get("BrokerId") == 1)
        agent = parts.children[parts.agent_of(1)]
        agent.send_signal(signal.SIGSTOP)
        kill_and_wait([parts.pid(1)], 10)
        with socket.create_server((host, 9092)):
            agent.send_signal(signal.SIGCONT)
            prometheus.wait_firing("KlammProcessDown", cluster="orders", code="BrokersDown")
            prometheus.wait_firing("KlammExporterDown", instance="orders/broker-1")
            for name in ("KlammPartitionsOffline", "KlammPartitionsUnderMinIsr", "KlammPartitionsUnderReplicated"):
                prometheus.wait_firing(name, cluster="orders")
        prometheus.wait_quiet()

        parts.lose_node("agent-a")
        prometheus.wait_firing("KlammNodeLost", node="agent-a")
        parts.lose_node("agent-b")
        prometheus.wait_firing("KlammQuorumLost", cluster="orders")
        parts.start_agent("a")
        parts.start_agent("b")
        prometheus.wait_quiet()

        parts.kill("klammd")
        prometheus.wait_firing("KlammControlPlaneDown")
        assert len(prometheus.query('up{job="klamm-kafka"} == 1')) == 6, "the targets outlive klammd"
        parts.start_klammd()
        prometheus.wait_quiet()


def a_filling_disk_and_a_damaged_replica_alert_and_clear():
    with Watched() as parts:
        prometheus = Prometheus(parts)
        parts.add_topic("large", [1], **{"min.insync.replicas": "1"})
        parts.produce("large", 1000, 900_000)
        prometheus.wait_firing("KlammVolumeNearlyFull", cluster="orders", broker="1")
        parts.produce("large", 250, 900_000)
        prometheus.wait_firing("KlammWritesRejected", cluster="orders", code="VolumeFull")
        parts.client().delete_topic(ClusterArn=parts.arn, TopicName="large")
        prometheus.wait_quiet()

        parts.add_topic("single", [2], **{"min.insync.replicas": "1"})
        parts.produce("single", 1000)
        with parts.segments(2, "single-0")[0].open("r+b") as segment:
            segment.seek(100)
            segment.write(b"damage")
        assert parts.verify()["state"] != "ok"
        prometheus.wait_firing("KlammReplicasDamaged", cluster="orders")
        parts.client().delete_topic(ClusterArn=parts.arn, TopicName="single")
        prometheus.wait_quiet()


def an_expiring_certificate_and_failing_logins_alert_and_clear():
    with Watched() as parts:
        prometheus = Prometheus(parts)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-days", "20", "-subj", "/CN=clients", "-keyout", parts.dir / "clients.key",
                        "-out", parts.dir / "clients.crt"], check=True, capture_output=True)
        authority = parts.klamm("ca", "import", parts.dir / "clients.crt").stdout.strip()
        arn = parts.create_watched(cluster_request("secured") | {
            "EncryptionInfo": {"EncryptionInTransit": {"ClientBroker": "TLS", "InCluster": True}},
            "ClientAuthentication": {"Sasl": {"Scram": {"Enabled": True}},
                                     "Tls": {"Enabled": True, "CertificateAuthorityArnList": [authority]}}})
        prometheus.wait_firing("KlammCertificateExpiring", ca=authority)

        intruder = Producer({
            "bootstrap.servers": parts.client().get_bootstrap_brokers(ClusterArn=arn)["BootstrapBrokerStringSaslScram"],
            "security.protocol": "SASL_SSL", "ssl.ca.location": str(parts.dir / "klammd/pki/ca.crt"),
            "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "nobody", "sasl.password": "wrong", "log_level": 0,
            "enable.sparse.connections": False, "reconnect.backoff.max.ms": 200})
        prometheus.wait_firing("KlammLoginsFailing", cluster="secured")
        del intruder
        until(lambda: all(a["labels"]["alertname"] != "KlammLoginsFailing" for a in prometheus.alerts()), 130,
              "KlammLoginsFailing clears", 1)

        parts.client().delete_cluster(ClusterArn=arn)
        prometheus.wait_quiet()


if __name__ == "__main__":
    run([an_expiring_certificate_and_failing_logins_alert_and_clear,
         a_dead_broker_lost_nodes_and_a_lost_klammd_alert_and_clear,
         a_filling_disk_and_a_damaged_replica_alert_and_clear, a_stuck_consumer_alerts_and_clears,
         every_dashboard_query_returns_data, every_query_for_tiered_storage_returns_data,
         every_query_for_replicators_returns_data_and_silence_alerts,
         promtool_accepts_the_files_and_every_alert_has_a_runbook_entry],
        together=2)
