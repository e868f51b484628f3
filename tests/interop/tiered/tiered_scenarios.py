"""Operations on tiered topics. Each scenario yields (label, observation) pairs, which must be the same on both brokers.

A scenario waits only for a lower bound on background work, and then observes the exact state."""
import itertools
import time

from tiered_broker import (
    BASE_TIME,
    EARLIEST,
    EARLIEST_LOCAL,
    LATEST,
    LATEST_TIERED,
    SEGMENT_BYTES,
    SEGMENT_RECORDS,
    TIERED,
    Transaction,
    build_batch,
)

ENABLE, COPY_DISABLE, DELETE_ON_DISABLE = ("remote.storage.enable", "remote.log.copy.disable",
                                           "remote.log.delete.on.disable")


def observe_offsets(topic, state, timestamps=range(-1, -7, -1)):
    for timestamp, isolation in itertools.product(timestamps, (0, 1)):
        yield f"{state}: ListOffsets {timestamp}, isolation {isolation}", topic.list_offset(timestamp, isolation)


def observe_log(topic, state):
    yield from observe_offsets(topic, state)
    start, local, end = (topic.find_offset(t) for t in (EARLIEST, EARLIEST_LOCAL, LATEST))
    places = {"below the start": start - 1, "at the start": start, "below the local start": local - 1,
              "at the local start": local, "at the end": end, "after the end": end + 1}
    for place, offset in places.items():
        yield f"{state}: fetch {place}", topic.fetch(offset, max_bytes=1)
        yield f"{state}: time {place}", topic.list_offset(BASE_TIME + 10 * offset)
    yield f"{state}: records", topic.consume(start)
    yield f"{state}: objects", topic.list_uploads()


def create_tiered_topic(broker, name, segments=3, config=None):
    """The closed segments are only remote, and the active one has two batches."""
    topic = broker.create_topic(name, {**TIERED, **(config or {})})
    topic.append_batches(5 * segments + 2)
    topic.wait_for_offset(EARLIEST_LOCAL, segments * SEGMENT_RECORDS)
    return topic


def wait_for_background_work(broker, name):
    """A topic that goes through upload and local retention shows that both have had their turn."""
    create_tiered_topic(broker, f"{name}-witness", 1)


def list_configurations():
    for policy in ("delete", "compact", "compact,delete", "delete,delete", ""):
        yield {"cleanup.policy": policy}
    limits = list(itertools.product((-1, 0, 1000), (-3, -2, -1, 0, 999, 1000, 1001), ("false", "true")))
    for unit, (total, local, is_disabled) in itertools.product(("ms", "bytes"), limits):
        yield {f"retention.{unit}": total, f"local.retention.{unit}": local, COPY_DISABLE: is_disabled}
    too_long = {"retention.ms": 1, "local.retention.ms": 2}
    yield {**too_long, "retention.bytes": 1, "local.retention.bytes": 2}
    yield {**too_long, "cleanup.policy": "compact"}
    yield {"local.retention.ms": 10**12}
    yield {COPY_DISABLE: "true", "local.retention.ms": 1, "local.retention.bytes": 1}
    yield from ({name: value} for name in (ENABLE, COPY_DISABLE, DELETE_ON_DISABLE) for value in ("TRUE", "yes"))


def topic_configurations(broker):
    topics = {"plain": broker.create_topic("plain", {}), "tiered": broker.create_topic("tiered", {ENABLE: "true"})}
    for enable, config in itertools.product(("true", "false"), list_configurations()):
        config = {ENABLE: enable, **config}
        yield f"create {config}", broker.request_topic("new", config)
        for name, topic in topics.items():
            yield f"alter {name} {config}", topic.request_change(config, validate_only=True)
    for change in ({ENABLE: None}, {ENABLE: None, DELETE_ON_DISABLE: "true"}, {"cleanup.policy": "compact"},
                   {ENABLE: "false", DELETE_ON_DISABLE: "true", "cleanup.policy": "compact"}):
        yield f"alter tiered {change}", topics["tiered"].request_change(change, validate_only=True)
    for name, topic in topics.items():
        yield f"describe {name}", {k: v for k, v in topic.describe_config().items() if "remote" in k or "local" in k}


def offsets_and_fetches(broker):
    plain = broker.create_topic("untiered", {"segment.bytes": SEGMENT_BYTES})
    plain.append_batches(7)
    yield from observe_log(plain, "not tiered")
    topic = broker.create_topic("offsets", {**TIERED, "local.retention.bytes": -2})
    wait_for_background_work(broker, "empty")
    yield from observe_log(topic, "empty")
    topic.append_batches(2)
    yield from observe_log(topic, "nothing uploaded")
    topic.append_batches(15)
    topic.wait_for_offset(LATEST_TIERED, 29)
    yield from observe_log(topic, "in both tiers")
    topic.change_config({"local.retention.bytes": 1})
    topic.wait_for_offset(EARLIEST_LOCAL, 30)
    yield from observe_log(topic, "only remote")
    for offset in range(35):
        yield f"fetch {offset}", topic.fetch(offset, max_bytes=1)
        yield f"time of {offset}", topic.list_offset(BASE_TIME + 10 * offset - 1)
    for version, timestamp in itertools.product(range(6, 12), range(-3, -8, -1)):
        yield f"ListOffsets {timestamp}, version {version}", topic.list_offset(timestamp, version=version)


def unordered_timestamps(broker):
    topic = broker.create_topic("unordered", TIERED)
    times = (50, 10, 900, 20, 30, 40, 60, 55, 70, 15, 80, 75, 85, 5, 90, 95, 65)
    for moment in times:
        topic.produce_batch(build_batch(BASE_TIME + moment))
    topic.wait_for_offset(EARLIEST_LOCAL, 30)
    yield "largest timestamp", topic.list_offset(-3)
    for moment in (0, *times, 901):
        yield f"time {moment}", topic.list_offset(BASE_TIME + moment)
    topic.delete_records(6)
    for moment in (0, 56, 86, 91, 96):
        yield f"time {moment} after DeleteRecords", topic.list_offset(BASE_TIME + moment)


def aborted_transactions(broker):
    topic = broker.create_topic("transactions", TIERED)
    long, committed, short = (Transaction(topic, name) for name in ("long", "committed", "short"))
    for transaction, count in ((long, 1), (committed, 2), (short, 1)):
        transaction.append_batches(count)
    short.end(False)
    for transaction, count in ((committed, 4), (long, 2)):
        transaction.append_batches(count)
    committed.end(True)
    topic.append_batches(6)
    wait_for_background_work(broker, "open")
    yield from observe_offsets(topic, "open", (-1, -2, -4, -5, -6))  # -3 would return the time of a marker
    yield "open: objects", topic.list_uploads()
    long.end(False)
    last = Transaction(topic, "last")  # begins in an object, and its marker stays local
    last.append_batches(6)
    last.end(False)
    topic.wait_for_offset(EARLIEST_LOCAL, 43)
    for offset, isolation in itertools.product(range(topic.find_offset(LATEST)), (0, 1)):
        yield f"records from {offset}, isolation {isolation}", topic.consume(offset, isolation)
    yield "one batch per fetch", topic.consume(0, 1, max_bytes=1)
    assert len(topic.consume(0, 1)) == 12 and len(topic.consume(0, 0)) == 22


def deleted_records(broker):
    topic = create_tiered_topic(broker, "deleted")
    for offset, bases in ((3, [0, 10, 20]), (10, [10, 20]), (25, [20]), (32, []), (-1, [])):
        yield f"DeleteRecords {offset}", topic.delete_records(offset)
        topic.wait_for_uploads(bases)
        yield from observe_log(topic, f"deleted to {offset}")
    yield "DeleteRecords after the end", topic.delete_records(1000)


def retention_by_size(broker):
    topic = create_tiered_topic(broker, "sized", 5)
    for limit, start in ((4_000_000, 10), (2_000_000, 30), (1, 50)):
        topic.change_config({"retention.bytes": limit})
        topic.wait_for_offset(EARLIEST, start)
        topic.wait_for_uploads(list(range(start, 50, SEGMENT_RECORDS)))
        yield from observe_log(topic, f"retention.bytes={limit}")
    topic = create_tiered_topic(broker, "sized-locally", 0, {"local.retention.bytes": 2_000_000})
    topic.append_batches(25)
    topic.wait_for_offset(LATEST_TIERED, 49)
    topic.wait_for_offset(EARLIEST_LOCAL, 30)
    yield from observe_log(topic, "local.retention.bytes=2000000")


def retention_by_time(broker):
    topic = broker.create_topic("aged", {**TIERED, "local.retention.bytes": -2})
    hour = 3600_000
    for age, count in ((9 * hour, 5), (7 * hour, 5), (5 * hour, 5), (3 * hour, 2)):
        for _ in range(count):
            topic.produce_batch(build_batch(BASE_TIME + hour - age))
    topic.wait_for_offset(LATEST_TIERED, 29)
    for name, hours, timestamp, offset, bases in (
            ("local.retention.ms", 6, EARLIEST_LOCAL, 20, [0, 10, 20]), ("retention.ms", 8, EARLIEST, 10, [10, 20]),
            ("local.retention.ms", 2, EARLIEST_LOCAL, 34, [10, 20, 30]), ("retention.ms", 2, EARLIEST, 34, [])):
        topic.change_config({name: hours * hour})
        topic.wait_for_offset(timestamp, offset)
        topic.wait_for_uploads(bases)
        yield from observe_log(topic, f"{name} of {hours} hours")


def disabled_copying(broker):
    topic = create_tiered_topic(broker, "frozen")
    topic.change_config({COPY_DISABLE: "true", "local.retention.bytes": -2})
    wait_for_background_work(broker, "freezing")
    topic.append_batches(10)
    wait_for_background_work(broker, "frozen")
    yield from observe_log(topic, "copying disabled")
    topic.change_config({"retention.bytes": 4_000_000})
    topic.wait_for_uploads([10, 20])
    yield from observe_log(topic, "expired while disabled")
    topic.change_config({COPY_DISABLE: "false", "local.retention.bytes": 1, "retention.bytes": -1})
    topic.wait_for_offset(EARLIEST_LOCAL, 50)
    yield from observe_log(topic, "copying resumed")


def disabling_and_enabling(broker):
    topic = create_tiered_topic(broker, "switched")
    topic.change_config({ENABLE: "false", DELETE_ON_DISABLE: "true"})
    topic.wait_for_offset(EARLIEST, 30)
    topic.wait_for_uploads([])
    yield from observe_log(topic, "disabled")
    topic.append_batches(10)
    topic.change_config({ENABLE: "true"})
    topic.wait_for_offset(EARLIEST_LOCAL, 50)
    yield from observe_log(topic, "enabled again")
    yield "DeleteTopics", broker.call("DeleteTopics", {"topic_names": [topic.name], "timeout_ms": 30000}, 5)
    topic.wait_for_uploads([])


def leader_epochs(broker):
    """Each restart begins an epoch: the first within a segment, the second at a segment's end."""
    topic = create_tiered_topic(broker, "epochs", 1)
    for batches, local in ((8, 20), (7, 40)):
        broker.restart()
        broker.wait_for_leader(topic.name)
        topic.append_batches(batches)
        topic.wait_for_offset(EARLIEST_LOCAL, local)
    yield from observe_log(topic, "three epochs")
    for offset in range(0, 44, 2):
        yield f"time of {offset}", topic.list_offset(BASE_TIME + 10 * offset)
    for epoch in range(topic.list_offset(LATEST)["leader_epoch"] + 2):
        yield f"end of epoch {epoch}", topic.find_epoch_end(epoch)


def metrics(broker):
    topic = create_tiered_topic(broker, "measured")
    topic.consume(0)
    topic.delete_records(10)
    topic.wait_for_uploads([10, 20])
    time.sleep(1)  # klamm's exporter serves a page for up to a second
    found = broker.read_metrics()
    yield "metrics", {(family, name, bool(label)) for family, name, label in found}
    for name in ("RemoteCopyBytesPerSec", "RemoteCopyRequestsPerSec", "RemoteCopyErrorsPerSec",
                 "RemoteFetchErrorsPerSec", "RemoteDeleteRequestsPerSec", "RemoteDeleteErrorsPerSec"):
        yield f"count of {name}", found.get(("kafka_server_BrokerTopicMetrics_Count", name, topic.name), 0)


def missing_store(broker):
    topic = broker.create_topic("plain", {})
    for config in ({ENABLE: "true"}, {ENABLE: "true", "cleanup.policy": "compact"}, {"local.retention.ms": 1},
                   {COPY_DISABLE: "true"}):
        yield f"create {config}", broker.request_topic("new", config)
        yield f"alter {config}", topic.request_change(config, validate_only=True)
    yield from observe_offsets(topic, "empty")


# The restarts come last, because they change the epochs of all topics.
SCENARIOS = (topic_configurations, offsets_and_fetches, unordered_timestamps, aborted_transactions, deleted_records,
             retention_by_size, retention_by_time, disabled_copying, disabling_and_enabling, metrics, leader_epochs)
