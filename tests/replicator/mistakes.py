"""Moves applications from Apache Kafka to klamm while an operator makes random mistakes.

    tests/replicator/run.sh mistakes.py FIRST-LAST [--engine klamm]

Each seed has a topic, two groups and replicators of its own. Whenever a check says READY, the groups must read exactly
the records that they have not read yet. After any other verdict, the documented remedies must lead to READY. The old
cluster's records, configurations, ACLs and offsets must be as its own clients left them.
"""
import argparse
import contextlib
import itertools
import random
import sys
import traceback
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from by_hand import IDENTICAL, Replicator
from cutover_test import ask_cutover
from site_groups import ENHANCED, WAY_BACK, commit, delete_group, read_offset
from site_records import Record, Writer, read
from sites import ENGINES, Site
from topic_admin import AUTHORIZER, Acl, create_acls, read_acls, read_overrides

PARTITIONS, ALL = 2, 9999
PROPERTIES = {**AUTHORIZER, "super.users": "User:ANONYMOUS", "auto.create.topics.enable": "false"}


class Move:
    def __init__(self, seed, old, new, stack):
        self.random, self.old, self.new, self.stack = random.Random(seed), old, new, stack
        self.topic, self.numbers, self.story = f"t{seed}", itertools.count(), []
        self.offsets = {f"{self.topic}-{name}": {} for name in "ab"}  # of the real consumers, at their cluster
        self.consumed = {group: set() for group in self.offsets}
        self.kept, self.deleted = [], set()  # the old cluster's own records, and the values that it has deleted
        self.early = set()
        self.forward = self.back = None
        self.config = self.random.choice([{}, {"retention.ms": "-1"}, {"message.timestamp.type": "LogAppendTime"}])
        self.acls = self.random.choice([set(), {Acl(self.topic, "shop", "Allow", "All")}])

    def start_replicator(self, source, target, *changes):
        replicator = Replicator(source, target, IDENTICAL, ENHANCED, *changes, {
            "topicReplication": {"topicsToReplicate": [self.topic]},
            "consumerGroupReplication": {"consumerGroupsToReplicate": list(self.offsets)}})
        self.stack.callback(target.delete_topic, f"__klamm_replicator_{replicator.spec['id']}")
        self.stack.enter_context(replicator).wait_until_running()
        return replicator

    def produce(self, site, headers=()):
        records = [Record(b"k%d" % n, b"v%d" % n, headers, partition=self.random.randrange(PARTITIONS))
                   for n in itertools.islice(self.numbers, self.random.choice([1, 20, 500]))]
        with Writer(site, self.random.random() < 0.4, config={"linger.ms": 5}) as writer:
            records = writer.write(self.topic, records)
            if writer.is_open:
                writer.commit()
                writer.write(self.topic, [Record(b"aborted", b"aborted")])
                writer.abort()
        site.wait_until_stable([self.topic])
        if site is self.old:
            self.kept += [(r.partition, r.offset, r.value) for r in records]
        return {r.value for r in records}

    def read_from(self, site, offsets):
        return [r for r in read(site, self.topic) if r.offset >= offsets.get(r.partition, 0)]

    def read_offsets(self, site, group):
        return {p: offset for p in range(PARTITIONS) if (offset := read_offset(site, group, self.topic, p)) >= 0}

    def consume_some(self, site, group, offsets, counts=(0, 3, 150, ALL)):
        unread, taken = self.read_from(site, offsets), []
        for p in range(PARTITIONS):
            records = [r for r in unread if r.partition == p][:self.random.choice(counts)]
            if records:
                offsets[p] = records[-1].offset + 1
                commit(site, group, self.topic, offsets[p], p)
            taken += records
        return {r.value for r in taken}

    def work(self, site):
        self.produce(site)
        for group, offsets in self.offsets.items():
            self.consumed[group] |= self.consume_some(site, group, offsets)

    def pick_group(self):
        return self.random.choice(list(self.offsets))

    def create_target_topic_first(self):
        self.new.create_topic(self.topic, self.random.choice([1, 2, 2, 4]), self.random.choice(
            [{}, {"retention.ms": 3_600_000}, {"cleanup.policy": "compact"}]))

    def start_producer_early(self):
        origin = ("__mskmr", f"{self.old.id}:{self.topic}".encode())
        self.early |= self.produce(self.new, self.random.choice([(), (origin,)]))

    def try_a_consumer(self):
        group = self.pick_group()
        self.consume_some(self.new, group, self.random.choice([{}, self.read_offsets(self.new, group)]))

    def delete_group_at_old(self):
        group = self.pick_group()
        delete_group(self.old, group)
        self.offsets[group], self.consumed[group] = {}, set()

    def recreate_target_topic(self):
        self.new.delete_topic(self.topic)
        self.new.wait_for_topic(self.topic, PARTITIONS)

    def recreate_source_topic(self):
        self.old.delete_topic(self.topic)
        self.old.create_topic(self.topic, PARTITIONS, self.config)
        self.kept = []
        for group in self.offsets:
            delete_group(self.old, group)
            self.offsets[group] = {}

    def expire_at_new(self):
        if "cleanup.policy" not in read_overrides(self.new, self.topic):
            self.new.delete_records(self.topic, 0, self.new.query_offset(self.topic, committed=True) // 2)

    def expire_at_old(self):
        start = min(offsets.get(0, 0) for offsets in self.offsets.values())
        self.deleted |= {r.value for r in read(self.old, self.topic, [0]) if r.offset < start}
        self.old.delete_records(self.topic, 0, start)

    def attempt_again(self):
        self.forward.stop()
        self.forward = self.start_replicator(self.old, self.new)

    def kill_replicator(self):
        replicator = self.random.choice([self.forward, self.back or self.forward])
        replicator.kill()
        replicator.start()

    def reconfigure_new(self):
        self.new.configure_topic(self.topic, {"retention.ms": 7_200_000})
        create_acls(self.new, Acl(self.topic, "other", "Allow", "Read"), Acl(self.topic, "shop", "Deny", "Write"))

    def add_partition_at_new(self):
        self.new.add_partitions(self.topic, self.new.count_partitions(self.topic) + 1)

    def make_mistakes(self):
        mistakes = [self.start_producer_early, self.try_a_consumer] * 2 + [
            self.delete_group_at_old, self.recreate_target_topic, self.recreate_source_topic, self.expire_at_new,
            self.expire_at_old, self.attempt_again, self.kill_replicator, self.reconfigure_new,
            self.add_partition_at_new]
        for mistake in self.random.choices(mistakes, k=self.random.randint(1, 3)):
            for _ in range(self.random.choice([0, 3])):
                self.forward.wait_for_next_status()
            self.story.append(mistake.__name__)
            mistake()
            if self.random.random() < 0.7:
                self.work(self.old)

    def accept_recreations(self):
        """The operator resolves recreated topics and expired records, but approves no withheld change."""
        for replicator in filter(None, (self.forward, self.back)):
            problems = [p for p in replicator.read_status()["problems"]
                        if p["code"].endswith(("TopicRecreated", "SourceRecordsDeleted"))]
            if problems:
                replicator.resolve(*problems)

    def is_ready(self, replicator):
        number = replicator.spec["revision"]
        replicator.update(ask_cutover(number, full=self.random.random() < 0.3))

        def find_verdict(status):
            self.accept_recreations()
            cutover = status.get("cutover", {})
            if "resolve this problem" in str(cutover.get("findings")):
                return None
            return cutover.get("id") == number and cutover["phase"] in ("READY", "FAILED") and cutover
        self.verdict = replicator.wait_for(find_verdict, "a verdict", 60)
        replicator.update({"cutover": None})
        self.story.append(self.verdict["phase"])
        return self.verdict["phase"] == "READY"

    def switch(self, source, target):
        assert source.count_partitions(self.topic) == target.count_partitions(self.topic)
        known = {r.value for r in read(source, self.topic)} | self.deleted
        only_there = [r for r in read(target, self.topic) if r.value not in known and target is self.new]
        for group, offsets in self.offsets.items():
            expected = Counter((r.partition, r.value) for r in self.read_from(source, offsets) + only_there)
            self.offsets[group] = self.read_offsets(target, group)
            found = Counter((r.partition, r.value) for r in self.read_from(target, self.offsets[group]))
            repeated = [v for _, v in found - expected if v in self.consumed[group] or v in known - self.deleted]
            assert not expected - found and not repeated, \
                f"{group} misses {len(expected - found)} records and repeats {len(repeated)}"

    def check_old_cluster(self):
        found = {(r.partition, r.offset, r.value) for r in read(self.old, self.topic)}
        assert {record for record in self.kept if record[2] not in self.deleted} <= found, "records are gone"
        assert len({value for _, _, value in found}) == len(found), "a record is there twice"
        assert self.old.count_partitions(self.topic) == PARTITIONS
        assert read_overrides(self.old, self.topic) == self.config
        assert {acl for acl in read_acls(self.old) if acl.name == self.topic} == self.acls

    def apply_remedies(self):
        self.recreate_target_topic()
        for group in self.offsets:
            delete_group(self.new, group)
            self.consumed[group] |= self.consume_some(self.old, group, self.offsets[group])

    def run(self):
        self.old.create_topic(self.topic, PARTITIONS, self.config)
        if self.acls:
            create_acls(self.old, *self.acls)
        self.work(self.old)
        if self.random.random() < 0.3:
            self.story.append("create_target_topic_first")
            self.create_target_topic_first()
        self.forward = self.start_replicator(self.old, self.new)
        self.new.wait_for_topic(self.topic, PARTITIONS)
        if self.random.random() < 0.7:
            # Even a way back that is asked to copy settings must leave those of the old cluster's topics alone.
            self.story.append("way_back")
            self.back = self.start_replicator(self.new, self.old, self.random.choice([WAY_BACK, {"wayBack": True}]),
                                              {"copyEarlyRecords": self.random.random() < 0.3})
        self.make_mistakes()
        assert all(self.read_offsets(self.old, group) == offsets for group, offsets in self.offsets.items())
        is_ready = self.is_ready(self.forward)
        if not is_ready and self.back and not self.back.spec["copyEarlyRecords"]:
            assert not self.early & {r.value for r in read(self.old, self.topic)}, "early records were copied back"
        if not is_ready:
            self.check_old_cluster()
            self.apply_remedies()
            assert self.is_ready(self.forward), self.verdict
        self.switch(self.old, self.new)
        self.work(self.new)
        if self.back:
            if not self.is_ready(self.back):
                assert "start_producer_early" in self.story and "read to the end" in str(self.verdict), self.verdict
                for group, offsets in self.offsets.items():
                    self.consumed[group] |= self.consume_some(self.new, group, offsets, [ALL])
                assert self.is_ready(self.back), self.verdict
            self.switch(self.new, self.old)
        self.check_old_cluster()


def run_seed(seed, old, new):
    """Returns the story, or None after a failure."""
    stack = contextlib.ExitStack()
    move = Move(seed, old, new, stack)
    try:
        with stack:
            move.run()
    except AssertionError:
        print(f"FAIL  seed {seed}: {' '.join(move.story)}\n{traceback.format_exc()}", flush=True)
        return None
    print(f"ok    seed {seed}: {' '.join(move.story)}", flush=True)
    return move.story


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seeds")
    parser.add_argument("--engine", choices=ENGINES, default="apache")
    options = parser.parse_args()
    first, _, last = options.seeds.partition("-")
    with Site("old", engine=options.engine, properties=PROPERTIES) as old, Site("new", properties=PROPERTIES) as new, \
            ThreadPoolExecutor(6) as pool:
        stories = list(pool.map(lambda seed: run_seed(seed, old, new), range(int(first), int(last or first) + 1)))
    passed = [story for story in stories if story]
    print(f"{sum(story.count('READY') for story in passed)} switches, "
          f"{sum(story.count('FAILED') for story in passed)} refusals")
    print(f"{len(passed)} passed, {len(stories) - len(passed)} failed")
    return len(passed) != len(stories)


if __name__ == "__main__":
    sys.exit(main())
