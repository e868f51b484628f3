"""The tables of features and clients. A row's action returns evidence that it had an effect; make_setup applies it."""
from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from deployment import PASSWORD, Setup
from installation import CA
from plan import NoEffect, Plan, Row
from workload import COMPACTED_TOPIC, EXPIRING_TOPIC, IDLE_TOPIC, MAIN_TOPIC

if TYPE_CHECKING:
    from campaign import Campaign

COPY_CLUSTER = "standby"
WRITERS = ("steady", "short-lived", "transactions")
# The jitter makes the replicas roll at different offsets.
SMALL_SEGMENTS = {"segment.ms": 2000, "segment.jitter.ms": 1000}
TIERED = {"remote.storage.enable": "true", "local.retention.ms": 2000}


def count_partitions(topic: str) -> int:
    return 12 if topic == IDLE_TOPIC else 3


def enable_express(setup: Setup) -> None:
    setup.request["brokerNodeGroupInfo"]["instanceType"] = "express.m7g.large"
    del setup.request["brokerNodeGroupInfo"]["storageInfo"]
    setup.broker |= {"klamm.express.upload.ms": 700, "klamm.express.backup.interval.ms": 1000}


def enable_tls(setup: Setup) -> None:
    setup.request["encryptionInfo"]["encryptionInTransit"]["clientBroker"] = "TLS"
    setup.listener = "bootstrapBrokerStringTls"
    setup.librdkafka |= {"security.protocol": "SSL", "ssl.ca.location": CA}
    setup.java |= {"security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": CA}


def enable_sasl(setup: Setup) -> None:
    setup.request["clientAuthentication"]["sasl"] = {"scram": {"enabled": True}}
    setup.listener = "bootstrapBrokerStringSaslScram"
    common = {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512"}
    setup.librdkafka |= {**common, "sasl.username": "swarm", "sasl.password": PASSWORD}
    setup.java |= {**common, "sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required "
                                                 f'username="swarm" password="{PASSWORD}";'}


def enable_rack(setup: Setup) -> None:
    for properties in (setup.librdkafka, setup.java):
        properties["client.rack"] = "b"


SETUPS = {
    "tiering": lambda setup: setup.request.update(storageMode="TIERED"),
    "express": enable_express,
    "short-history": lambda setup: setup.broker.update({"klamm.express.history.interval.ms": 3000,
                                                        "klamm.express.history.retention.ms": 9000}),
    "compaction": lambda setup: setup.topics.update({COMPACTED_TOPIC: {
        **SMALL_SEGMENTS, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01}}),
    "retention": lambda setup: setup.topics.update({EXPIRING_TOPIC: {**SMALL_SEGMENTS, "retention.ms": 10_000}}),
    "encryption": lambda setup: setattr(setup, "encrypts", True),
    "isolation": lambda setup: setup.agent.update(KLAMM_ISOLATION="on"),
    "tls": enable_tls,
    "sasl": enable_sasl,
    "threads": lambda setup: setup.broker.update(KLAMM_TEST_THREADS="random"),
    # This stands for a full disk, whose first scrub takes days.
    "slow-scrub": lambda setup: setup.broker.update({"klamm.scrub.bytes.per.second": 1}),
    "follower-reads": enable_rack,
    "share-group": lambda setup: setup.broker.update({
        "share.coordinator.state.topic.num.partitions": 3, "group.share.delivery.count.limit": 10,
        "group.share.min.session.timeout.ms": 6000, "group.share.session.timeout.ms": 6000,
        "group.share.min.heartbeat.interval.ms": 500, "group.share.heartbeat.interval.ms": 500,
        "group.share.min.record.lock.duration.ms": 5000, "group.share.record.lock.duration.ms": 5000}),
}


def make_setup(plan: Plan) -> Setup:
    # A broker closes the files of an idle log only when they are flushed.
    setup = Setup(topics={MAIN_TOPIC: SMALL_SEGMENTS, IDLE_TOPIC: {"flush.ms": 100}})
    for name, apply in SETUPS.items():
        if name in plan:
            apply(setup)
    return setup


def require_count(count: int, things: str) -> str:
    if not count:
        raise NoEffect(f"no {things}")
    return f"{count} {things}"


def count_objects(run: Campaign, suffix: str) -> str:
    return require_count(sum(key.endswith(suffix) for key in list(run.store.objects)), f"{suffix} objects")


def count_deleted(run: Campaign, topic: str) -> str:
    seen = {kind: {record for read in run.history.select(kind) if read["topic"] == topic
                   for _, record in read["records"]} for kind in ("read", "scan")}
    return require_count(len(seen["read"] - seen["scan"]), "records deleted")


def count_encrypted(run: Campaign) -> str:
    status = run.klamm.query("cluster", "encrypt", run.klamm.cluster, "--status")
    return require_count(len(status["volumes"]) if status["state"] == "ENCRYPTED" else 0, "encrypted volumes")


def count_isolated(run: Campaign) -> str:
    states = [process.get("isolation", {}).get("state") for node in run.klamm.query("node", "list")
              for process in node["processes"]]
    return require_count(states.count("full"), "fully isolated processes")


def count_log_events(run: Campaign, name: str) -> str:
    return require_count(run.klamm.count_log_events(name), f"{name} events")


def count_events(run: Campaign, kind: str, prefix: str = "") -> str:
    events = [event for event in run.history.select(kind) if event.get("client", "").startswith(prefix)]
    return require_count(len(events), f"{kind} events")


def count_brokers_with(run: Campaign, setting: str) -> str:
    brokers = run.klamm.list_processes("broker")
    return require_count(sum(setting in b.host.path(f"/proc/{b.find_pid()}/cmdline").read_text() for b in brokers),
                         f"brokers with {setting}")


def count_copied(run: Campaign) -> str:
    return require_count(sum(len(scan["records"]) for scan in run.history.select("scan") if scan.get("copy")),
                         "records copied")


def count_standbys(run: Campaign) -> str:
    members = run.klamm.query("control", "status")["members"]
    return require_count(sum(member["state"] == "STANDBY" for member in members), "standbys")


FEATURES = [
    Row("tiering", 0.25, partial(count_objects, suffix=".segment")),
    Row("express", 0.3, partial(count_objects, suffix=".point"), excludes=("tiering",)),
    Row("short-history", 0.6, partial(count_objects, suffix=".keep"), needs=("express",)),
    Row("compaction", 0.5, partial(count_deleted, topic=COMPACTED_TOPIC)),
    Row("retention", 0.5, partial(count_deleted, topic=EXPIRING_TOPIC)),
    Row("encryption", 0.3, count_encrypted),
    Row("isolation", 0.6, count_isolated),
    # With these three, the cluster's clients have no other properties to connect with.
    Row("tls", 0.4, partial(count_events, kind="ack")),
    Row("sasl", 0.5, partial(count_events, kind="ack"), needs=("tls",)),
    Row("follower-reads", 0.25, partial(count_events, kind="read")),
    Row("threads", 0.3, partial(count_log_events, name="test_threads")),
    Row("slow-scrub", 0.75, partial(count_brokers_with, setting="klamm.scrub.bytes.per.second")),
    Row("standbys", 0.12, count_standbys),
    Row("replicator", 0.15, count_copied),
]

# A steady producer and a reader that follows it always run. With `java`, Java clients run beside librdkafka's.
CLIENTS = [
    Row("short-lived", 0.7, partial(count_events, kind="ack", prefix="short-lived")),
    Row("transactions", 0.7, partial(count_events, kind="aborted", prefix="transactions")),
    Row("rereader", 0.5, partial(count_events, kind="read", prefix="rereader")),
    Row("classic-group", 0.4, partial(count_events, kind="read", prefix="classic-group")),
    Row("consumer-group", 0.4, partial(count_events, kind="read", prefix="consumer-group")),
    Row("share-group", 0.25, partial(count_events, kind="accepted")),
    Row("java", 0.25, partial(count_events, kind="ack", prefix="java")),
]
