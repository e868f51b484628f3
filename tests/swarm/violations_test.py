#!/usr/bin/env python3
"""Shows on synthetic histories that the checker finds each kind of violation, and accepts what Kafka allows."""
import sys
from pathlib import Path

from violations import HEALTH_DELAY_SECONDS, RECOVERY_SECONDS, find_violations

sys.path.append(str(Path(__file__).resolve().parents[1] / "integration"))
from harness import run

PLACE = {"topic": "t", "partition": 0}


class Story:
    """A history of one partition. Each event takes a second. `log` is what the final scan finds."""

    def __init__(self, compacted=False, retention=None):
        self.events, self.now, self.log, self.end = [], 0, [], 0
        self.add("topic", topic="t", partitions=1, compacted=compacted, retention=retention)

    def add(self, kind, **fields):
        self.now += 1
        self.events.append({"type": kind, "t": self.now, **fields})

    def send(self, record, txn=None, key="k"):
        self.add("send", client="writer", id=record, key=key, txn=txn, **PLACE)

    def append(self, record):
        self.log.append([self.end, record])
        self.end += 1

    def write(self, *records, txn=None, key="k"):
        for record in records:
            self.send(record, txn, key)
            self.add("ack", client="writer", id=record, offset=self.end)
            self.append(record)
        return self

    def transact(self, number, *steps):
        """Writes two records. They stay in the log, whatever the outcome."""
        txn = f"x/{number}"
        self.write(f"x:{2 * number}", f"x:{2 * number + 1}", txn=txn)
        for step in steps:
            self.add(step, client="x", txn=txn, number=number)
        return self

    def remove(self, *offsets):
        self.log = [entry for entry in self.log if entry[0] not in offsets]
        return self

    def read(self, start, *offsets, kind="read", **fields):
        self.add(kind, client="reader", start=start, records=[[n, dict(self.log)[n]] for n in offsets], **PLACE,
                 **fields)
        return self

    def scan(self, **fields):
        self.add("scan", **{"name": "final", "start": None, "records": self.log, "complete": True, **PLACE, **fields})
        return self

    def expect(self, *kinds):
        if not any(event["type"] == "scan" for event in self.events):
            self.scan()
        found = find_violations(self.events)
        assert {violation.kind for violation in found} == set(kinds), found


def write_three(**options):
    return Story(**options).write("p:0", "p:1", "p:2")


def test_a_correct_history_passes():
    story = write_three().transact(0, "commit", "committed").transact(1, "aborted").remove(5, 6)
    story.add("offset", client="x", number=0)
    story.read(0, 0, 1).read(2, 2, 3, 4).expect()


def test_a_history_without_a_scan_does_not_pass():
    assert [violation.kind for violation in find_violations(write_three().events)] == ["unchecked"]
    write_three().scan(complete=False).expect("unavailable")


def test_an_acknowledged_record_must_last():
    for offset in range(3):
        write_three().remove(offset).expect("lost")
    write_three().scan().remove(2).scan(name="restored").expect("lost")


def test_a_record_that_was_acknowledged_without_an_offset_must_last():
    story = Story()
    story.send("p:0")
    story.add("ack", client="writer", id="p:0", offset=None)
    story.write("p:1").expect("lost")


def test_an_unacknowledged_record_may_be_missing_until_it_is_read():
    for is_read in (False, True):
        story = write_three()
        story.send("p:3")
        story.append("p:3")
        story.read(0, *range(3 + is_read)).remove(3).expect(*["lost"] * is_read)


def test_an_offset_holds_one_record():
    story = write_three()
    story.send("q:0")
    story.add("ack", client="writer", id="q:0", offset=1)
    story.expect("changed", "lost")
    story = write_three().read(0, 0, 1, 2)
    story.send("q:0")
    story.add("read", client="reader", start=1, records=[[1, "q:0"]], **PLACE)
    story.expect("changed")


def test_a_record_that_nobody_sent_is_found():
    story = write_three()
    story.append("damaged p:1")
    story.expect("invented")


def test_a_record_may_be_repeated_only_across_a_new_epoch():
    for steps, kinds in ((("ack",), ["repeated"]), (("ack", "epoch"), ["repeated"]), (("epoch", "ack"), [])):
        story = Story()
        story.send("p:0")
        for step in steps:
            story.add(step, client="writer", producer="p", id="p:0", offset=1)
        story.append("p:0")
        story.append("p:0")
        story.expect(*kinds)


def test_the_records_of_one_producer_keep_their_order():
    Story().write("p:0", "p:2", "p:1").expect("reordered")
    Story().write("p:1", "q:0", "p:2").expect()


def test_a_reader_gets_every_record_once_and_in_order():
    write_three().read(0, 0, 2).expect("skipped")
    write_three().read(0, 1, 2).expect("skipped")
    write_three().read(0, 0, 1, 1).expect("reordered")
    write_three().read(2, 1, 2).expect("reordered")


def test_records_are_invisible_without_a_commit():
    Story().transact(0, "aborted").expect("aborted")
    Story().transact(0, "commit", "aborted").expect("aborted")
    Story().transact(0).expect("aborted")
    story = Story().transact(0).read(0, 0)
    story.add("commit", client="x", txn="x/0", number=0)
    story.expect("aborted")


def test_a_transaction_is_whole():
    Story().transact(0, "commit", "committed").remove(0).expect("torn")
    Story().transact(0, "commit", "committed").remove(0, 1).expect("torn")
    Story().transact(0, "commit").remove(0).expect("torn")
    Story().transact(0, "commit").remove(0, 1).expect()
    Story().transact(0, "commit").expect()


def test_a_transaction_includes_its_offset():
    for steps, hidden, right in ((("commit", "committed"), (), 1), (("aborted",), (2, 3), 0), (("commit",), (), 1),
                                 (("commit",), (2, 3), 0)):
        for number in (-1, 0, 1):
            story = Story().transact(0, "commit", "committed").transact(1, *steps).remove(*hidden)
            story.add("offset", client="x", number=number)
            story.expect(*["torn"] * (number != right))


def test_compaction_keeps_the_last_record_of_each_key():
    write_three(compacted=True).remove(0, 1).expect()
    write_three(compacted=True).remove(2).expect("lost")
    write_three(compacted=True).write("p:3", key="other").remove(2).expect("lost")
    write_three(compacted=True).transact(0, "aborted").remove(2, 3, 4).expect("lost")


def test_retention_deletes_only_the_old_beginning():
    write_three(retention=3).remove(0, 1).expect()
    write_three(retention=3).remove(0, 1, 2).expect("lost")
    write_three(retention=3).read(0, 0, 1, 2).remove(1).expect("skipped")


def test_a_group_reads_everything_and_resumes_at_its_offset():
    for resumed, kinds in (((1, 2), []), ((0, 1, 2), ["repeated"]), ((2,), ["skipped"])):
        story = write_three()
        story.add("subscribed", group="g", topic="t")
        story.read(None, 0, group="g", assigned=0)
        story.add("position", group="g", offset=1, **PLACE)
        story.read(None, *resumed, group="g", assigned=story.now + 0.5).expect(*kinds)


def test_a_share_group_never_delivers_an_accepted_record_again():
    for accepted, kinds in (([], []), ([[1, "p:1"]], ["repeated"])):
        story = write_three().read(None, 0, 1, 2, kind="delivered", group="g", polled=0)
        story.add("accepted", group="g", records=accepted, **PLACE)
        story.read(None, 1, kind="delivered", group="g", polled=story.now + 0.5).expect(*kinds)


def test_a_copy_has_the_same_records():
    for copied, kinds in (("012", []), ("01", ["miscopied"]), ("0112", ["miscopied"]), ("021", ["miscopied"])):
        records = [[10 + i, f"p:{n}"] for i, n in enumerate(copied)]
        write_three().scan().scan(name="copy", copy=True, records=records).expect(*kinds)


def test_the_cluster_serves_again_within_the_deadline():
    steps = {"write": lambda s: s.write("p:3"), "read": lambda s: s.read(0, 0), "whole": lambda s: s.add("whole"),
             "client": lambda s: s.add("committed", client="x", txn="x/0")}
    for late in (None, *steps):
        story = write_three()
        story.add("healed", step="a fault", clients=["x"])
        for name in sorted(steps, key=lambda name, late=late: name == late):
            story.now += RECOVERY_SECONDS * (name == late)
            steps[name](story)
        story.expect(*["unavailable"] * bool(late))


def test_health_is_not_ok_while_data_is_unreadable():
    for seconds, severity, kinds in ((HEALTH_DELAY_SECONDS, "OK", ["health"]), (HEALTH_DELAY_SECONDS, "WARNING", []),
                                     (HEALTH_DELAY_SECONDS - 2, "OK", [])):
        story = write_three()
        since = story.now
        story.now += seconds
        story.add("health", severity=severity)
        story.add("unreadable", since=since, **PLACE)
        story.add("health", severity="OK")
        story.expect(*kinds)


def test_a_failure_is_reported():
    story = write_three()
    story.add("failure", what="a broker crashed")
    story.expect("failure")


if __name__ == "__main__":
    run([test for name, test in list(globals().items()) if name.startswith("test_")])
