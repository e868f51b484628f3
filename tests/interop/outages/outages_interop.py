"""While controllers and brokers are lost, klamm refuses what Apache Kafka serves only if the answer could be wrong.

Both clusters have three brokers and three of klamm's controllers. Broker 1 leads every partition and is asked for
everything. A lost broker is paused, which avoids restarting a JVM."""
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "integration"))
import probes  # noqa: E402
from harness import PATIENCE, run, until  # noqa: E402
from messages import Connection  # noqa: E402
from nodes import BROKER_PORT  # noqa: E402
from probes import PROBES  # noqa: E402
from replication_test import WHOLE_SECONDS, Cluster  # noqa: E402

SESSION_SECONDS, PROBE_SECONDS, TOPIC_RESOURCE = 5, 4, 2
PROPERTIES = {"broker.session.timeout.ms": SESSION_SECONDS * 1000, "broker.heartbeat.interval.ms": 500,
              "replica.lag.time.max.ms": 30000, "auto.leader.rebalance.enable": "false",
              "group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1,
              "transaction.state.log.num.partitions": 1}
OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
TOPICS = {probes.TOPIC: (4, {}), probes.LENIENT_TOPIC: (1, {"min.insync.replicas": "1"}),
          OFFSETS: (1, {"cleanup.policy": "compact"}), TRANSACTIONS: (1, {"cleanup.policy": "compact"})}
# Each is an order of losses, from a healthy cluster: b is a broker and c a controller. Together they reach every
# combination.
ORDERS = ("bccb", "bbcc", "cbb", "ccbb")
# A successor could give another answer to these. The whole ISR takes no part in them.
DEPEND_ON_LEADERSHIP = {"acks=1", "earliest", "latest", "committed"}


@dataclass(frozen=True, order=True)
class Outage:
    controllers: int
    brokers_before: int  # were lost before the last of the controllers
    brokers_after: int

    @classmethod
    def after_losses(cls, losses):
        before, _, after = losses.rpartition("c") if "c" in losses else (losses, "", "")
        return cls(losses.count("c"), before.count("b"), after.count("b"))

    def has_quorum(self):
        return self.controllers < 2

    def is_fully_available(self):
        return self.brokers_before + self.brokers_after < 2 and (self.has_quorum() or not self.brokers_after)

    def may_hide_election(self):
        """A silent broker is in the ISR or the ELR, and broker 1 cannot learn whether it has been elected."""
        return not self.has_quorum() and not self.is_fully_available()


class ProbedCluster(Cluster):
    def __init__(self, engine):
        super().__init__(PROPERTIES, ("klamm",) * 3, (engine,) * 3)
        self.address = self.net.address["broker-1"]

    def call(self, api, message, version=None):
        with Connection(self.address, BROKER_PORT) as connection:
            return connection.call(api, message, version)

    def try_probe(self, probe, seconds):
        """Returns None if it succeeds within the time, or else the last reason."""
        deadline = time.monotonic() + seconds
        while True:
            try:
                with Connection(self.address, BROKER_PORT, PROBE_SECONDS) as connection:
                    probe(connection)
                return None
            except (AssertionError, OSError) as error:
                if time.monotonic() > deadline:
                    return str(error)
            time.sleep(0.3)

    def create_topics(self):
        until(lambda: self.brokers_up() == 3, 2 * WHOLE_SECONDS, "all brokers are up", 1)
        for name, (partitions, config) in TOPICS.items():
            self.topic(name, partitions, config, [[1, 2, 3]] * partitions)
        for probe in (lambda c: probes.produce(c, -1, index=probes.FOR_READS),
                      lambda c: probes.commit_offset(c, probes.GROUP)):
            reason = self.try_probe(probe, WHOLE_SECONDS * PATIENCE)
            assert reason is None, reason

    def set_unclean_election(self, is_enabled):
        """The transaction log always disables it."""
        config = {"name": "unclean.leader.election.enable", "value": str(is_enabled).lower()}
        resources = [{"resource_type": TOPIC_RESOURCE, "resource_name": name, "configs": [config]}
                     for name in TOPICS if name != TRANSACTIONS]
        for answer in self.call("IncrementalAlterConfigs", {"resources": resources})["responses"]:
            probes.require_success(answer)

    def wait_for_isr(self, members):
        def is_reached():
            topics = self.call("Metadata", {"topics": [{"name": name} for name in TOPICS]}, 9)["topics"]
            partitions = [p for t in topics for p in t["partitions"]]
            if any(p["leader_id"] != 1 for p in partitions):
                self.call("ElectLeaders", {"topic_partitions": None, "timeout_ms": 5000})
            return all(p["leader_id"] == 1 and sorted(p["isr_nodes"]) == members for p in partitions)
        until(is_reached, WHOLE_SECONDS, f"broker 1 leads, with the ISR {members}", 0.3)

    def find_active_controller(self):
        asked = {"topics": [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]}
        topics = self.call("DescribeQuorum", asked, 1)["topics"]
        leader = topics and topics[0]["partitions"][0]["leader_id"]
        return next((c for c in self.controllers if c.id == leader and c.running()), None)

    def apply_last_loss(self, losses):
        outage, brokers_left = Outage.after_losses(losses), 3 - losses.count("b")
        if losses[-1] == "b":
            self.broker(brokers_left + 1).signal(signal.SIGSTOP)
        else:
            until(self.find_active_controller, WHOLE_SECONDS, "an active controller", 0.2).kill()
        if losses[-1] == "c" or not outage.has_quorum():
            time.sleep(SESSION_SECONDS + 3 if losses[-1] == "c" else 2)  # sessions end, and fetches become old
        if outage.has_quorum():
            self.wait_for_isr(list(range(1, brokers_left + 1)))

    def recover(self):
        for broker in self.brokers:
            broker.signal(signal.SIGCONT)
        self.ensure_running()
        until(self.find_active_controller, WHOLE_SECONDS, "an active controller", 0.2)
        self.wait_for_isr([1, 2, 3])
        failures = {name: reason for name, reason in self.run_probes(Outage(0, 0, 0)).items() if reason}
        assert not failures, f"after the recovery: {failures}"

    def run_probes(self, outage):
        """Reads come first, because an unreplicated write makes later reads of a coordinator wait."""
        seconds = WHOLE_SECONDS if outage.is_fully_available() else PROBE_SECONDS
        results = {"committed": self.try_probe(PROBES["committed"], seconds)}
        names = [name for name in PROBES if name not in results]
        with ThreadPoolExecutor(len(names)) as pool:
            reasons = pool.map(lambda name: self.try_probe(PROBES[name], seconds), names)
            return {**results, **dict(zip(names, reasons, strict=True))}


def measure_engine(engine):
    """Returns {(unclean election, Outage): {probe: None, or why it was not served}}."""
    results = {}
    with ProbedCluster(engine) as c:
        c.create_topics()
        for is_unclean in False, True:
            c.set_unclean_election(is_unclean)
            for order in ORDERS:
                for n in range(len(order) + 1):
                    if n:
                        c.apply_last_loss(order[:n])
                    key = is_unclean, Outage.after_losses(order[:n])
                    if key not in results:
                        results[key] = c.run_probes(key[1])
                c.recover()
    return results


def compare_results(klamm, apache):
    """Prints the table, and returns the unjustified results."""
    marks = {(True, True): "both", (True, False): "klamm", (False, True): "Apache", (False, False): "-"}
    headings = ["unclean", "controllers", "before", "after", *PROBES]
    failures = []

    def print_row(cells):
        print("  ".join(str(cell).ljust(max(len(h), 6)) for cell, h in zip(cells, headings, strict=True)))

    print("Served by, with so many controllers lost, and so many brokers lost before and after them:")
    print_row(headings)
    for key in sorted(klamm):
        is_unclean, outage = key
        served = {name: marks[klamm[key][name] is None, apache[key][name] is None] for name in PROBES}
        print_row([is_unclean, outage.controllers, outage.brokers_before, outage.brokers_after, *served.values()])
        for name, mark in served.items():
            is_justified = outage.may_hide_election() and name in DEPEND_ON_LEADERSHIP
            if (mark == "Apache" and not is_justified) or (mark != "both" and outage.is_fully_available()):
                failures.append(f"{key} {name}: klamm {klamm[key][name]}, Apache Kafka {apache[key][name]}")
    return failures


def klamm_refuses_only_what_could_be_wrong():
    with ThreadPoolExecutor(2) as pool:
        failures = compare_results(*pool.map(measure_engine, ("klamm", "apache")))
    assert not failures, "\n".join(failures)


if __name__ == "__main__":
    run([klamm_refuses_only_what_could_be_wrong])
