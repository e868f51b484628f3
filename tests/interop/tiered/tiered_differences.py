"""The accepted differences from Apache Kafka. Each must occur in each of its scenarios."""
import re
from collections.abc import Callable
from typing import Any, NamedTuple

from tiered_broker import BASE_TIME

INVALID_CONFIG = 40


class Difference(NamedTuple):
    scenarios: tuple[str, ...]
    label: str  # a regular expression
    holds: Callable[[Any, Any], bool]  # given the observations of Apache Kafka and of klamm
    guide: str  # words that the guide's list of differences must contain


def is_same_refusal(apache, klamm):
    """The code is the same, and klamm names no property that Apache Kafka does not."""
    theirs, ours = (set(re.findall(r"[a-z]+(?:\.[a-z]+)+", message)) for _, message in (apache, klamm))
    return apache[0] == klamm[0] == INVALID_CONFIG and bool(ours) and ours <= theirs


def has_no_offset(apache, klamm):
    return apache["offset"] >= 0 and klamm == {**apache, "offset": -1, "timestamp": -1, "leader_epoch": -1}


def accept_search(moment, offset, found):
    expected = {"offset": offset, "timestamp": BASE_TIME + found}
    return Difference(("unordered_timestamps",), f"time {moment} after DeleteRecords",
                      lambda apache, klamm: apache["offset"] == 30 and klamm == {**apache, **expected},
                      "continues in the next object")


def accept_missing_metrics(pattern, guide):
    return Difference(("metrics",), f"metrics: .*{pattern}.*", lambda apache, klamm: apache and not klamm, guide)


DIFFERENCES = (
    # Clients act on the error code; the messages are for people.
    Difference(("topic_configurations",), "(create|alter) .*", is_same_refusal, "messages are worded differently"),
    # Apache Kafka keeps returning an offset below the log start, whose object no longer exists.
    Difference(("deleted_records", "retention_by_size", "retention_by_time"),
               "(deleted to (32|-1)|retention.bytes=1|retention.ms of 2 hours): ListOffsets -5, .*", has_no_offset,
               "never returns an offset below the log start"),
    # Apache Kafka returns a deleted record that is still in the active segment.
    Difference(("deleted_records",), "deleted to -1: ListOffsets -3, .*", has_no_offset,
               "never returns an offset below the log start"),
    # The first object matches only by a deleted record. Apache Kafka then skips all other remote records.
    accept_search(56, 12, 60),
    accept_search(86, 28, 90),
    # An object holds the records of one epoch, which is what selects it after an unclean election.
    Difference(("leader_epochs",), "three epochs: objects", lambda apache, klamm: klamm == sorted([*apache, 14]),
               "An object ends at each change of the leader epoch"),
    # These describe Apache Kafka's implementation.
    accept_missing_metrics("(AvgIdlePercent|RemoteLogReader|Delayed|RemoteLogSizeComputationTime)",
                           "thread pools, queues and timers"),
    # klamm does not compute this.
    accept_missing_metrics("RetentionSizeInPercent", "RetentionSizeInPercent"),
)
