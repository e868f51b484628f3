"""Runs klamm-replicator without klammd, from a spec (api/replicator/spec.h).

    with Replicator(source, target, {"topicReplication": {"topicsToReplicate": ["orders"]}}) as replicator:
        replicator.wait_until_running()
        replicator.wait_for_copy("orders")
        replicator.resolve(replicator.wait_for_problem("ReplicationError.RecordTooLarge", topic="orders"))
"""
import copy
import hashlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import uuid
from pathlib import Path

import site_records
from harness import BUILD, PATIENCE, until

IDENTICAL = {"topicReplication": {"topicNameConfiguration": {"type": "IDENTICAL"}}}
PREFIXED = "PREFIXED_WITH_SOURCE_CLUSTER_ALIAS"


def merge(document, changes):
    """Applies a JSON merge patch: objects are merged, and None removes a member."""
    for name, value in changes.items():
        if value is None:
            document.pop(name, None)
        elif isinstance(value, dict):
            merge(document.setdefault(name, {}), value)
        else:
            document[name] = copy.deepcopy(value)
    return document


def make_alias(site):
    """The alias that klammd would give to the site (replicator_alias in api/replicator/names.h)."""
    return f"{site.name}-{hashlib.sha256(site.id.encode()).hexdigest()[:8]}"


def make_spec(source, target):
    """Copies all topics from the earliest offset, with prefixed names, and synchronizes all groups."""
    sides = {side: {"alias": make_alias(site), "clusterId": site.id, "bootstrap": site.bootstrap()}
             for side, site in (("source", source), ("target", target))}
    return {
        "id": str(uuid.uuid4()), "name": f"{source.name}-to-{target.name}", "generation": 1, "revision": 1, **sides,
        "targetCompressionType": "NONE",
        "topicReplication": {"topicsToReplicate": [".*"], "startingPosition": {"type": "EARLIEST"},
                             "topicNameConfiguration": {"type": PREFIXED}, "detectAndCopyNewTopics": True,
                             "copyTopicConfigurations": True, "copyAccessControlListsForTopics": True},
        "consumerGroupReplication": {"consumerGroupsToReplicate": [".*"], "detectAndCopyNewConsumerGroups": True,
                                     "synchroniseConsumerGroupOffsets": True}}


class Replicator:
    """Each of `changes` is merged into the spec of make_spec. `with` starts the process, and at the end requires it
    to be alive, unless the test stopped it, and to exit with status 0 on SIGTERM."""
    program = BUILD / "klamm-replicator"

    def __init__(self, source, target, *changes):
        self.source, self.target = source, target
        self.spec = make_spec(source, target)
        for change in changes:
            merge(self.spec, change)
        self.dir = Path(tempfile.mkdtemp(prefix="klamm-replicator-"))
        (self.dir / "data").mkdir()
        self.process = None
        self.write_spec()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        try:
            if not kind and self.process:
                self.stop()
        except AssertionError:
            kind = AssertionError
            raise
        finally:
            if kind:
                print(f"--- replicator {self.spec['name']}\n{self.read_status_file()}\n{self.read_log()[-3000:]}")
            if self.process:
                self.process.kill()
                self.process.wait()
            if not os.environ.get("KLAMM_KEEP"):
                shutil.rmtree(self.dir)

    def write_spec(self):
        (self.dir / "spec.part").write_text(json.dumps(self.spec))
        (self.dir / "spec.part").replace(self.dir / "spec.json")

    def make_command(self):
        return [self.program, "--config", self.dir / "spec.json", "--data-dir", self.dir / "data"]

    def start(self):
        assert not self.process
        (self.dir / "data/status.json").unlink(missing_ok=True)
        with open(self.dir / "log.txt", "ab") as log:
            self.process = subprocess.Popen(self.make_command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def check_alive(self):
        assert self.process.poll() is None, f"the replicator exited with status {self.process.returncode}"

    def stop(self):
        self.check_alive()
        self.process.terminate()
        self.process.send_signal(signal.SIGCONT)
        until(lambda: self.process.poll() is not None, 30, "the replicator exits after SIGTERM")
        status, self.process = self.process.returncode, None
        assert status == 0, f"the replicator exited with status {status} after SIGTERM"

    def kill(self):
        self.check_alive()
        self.process.kill()
        self.process.wait(30 * PATIENCE)
        self.process = None

    def update(self, *changes, wait=True):
        """Writes the next revision of the spec. If the process is running, waits until it reports that revision."""
        for change in changes:
            merge(self.spec, change)
        self.spec["revision"] += 1
        self.write_spec()
        if wait and self.process:
            self.wait_for(lambda status: status["revision"] == self.spec["revision"], "the new revision")

    def resolve(self, *problems):
        self.update({"resolutions": [*self.spec.get("resolutions", ()), *(problem["token"] for problem in problems)]})

    def read_log(self):
        return (self.dir / "log.txt").read_text(errors="replace")

    def read_status_file(self):
        try:
            return json.loads((self.dir / "data/status.json").read_text())
        except FileNotFoundError:
            return None

    def read_status(self):
        return self.wait_for(lambda status: status, "a status")

    def read_peak_memory(self):
        """In bytes."""
        fields = dict(line.split(":", 1) for line in Path(f"/proc/{self.process.pid}/status").read_text().splitlines())
        return int(fields["VmHWM"].split()[0]) << 10

    def wait_for(self, condition, what, seconds=30):
        """Returns the first true value of `condition(status)`."""
        def evaluate():
            self.check_alive()
            status = self.read_status_file()
            return status and condition(status)
        return until(evaluate, seconds, f"{self.spec['name']}: {what}", 0.05)

    def wait_for_next_status(self):
        previous = self.read_status()["atMs"]
        return self.wait_for(lambda status: status["atMs"] > previous and status, "the next status")

    def wait_until_running(self):
        self.wait_for(lambda status: status["state"] == "RUNNING", "the state RUNNING")

    def wait_for_problem(self, code, seconds=30, **members):
        """Returns the first problem with that code and those members, such as topic and partition."""
        return self.wait_for(lambda status: find_problems(status, code, **members), f"{code} {members}", seconds)[0]

    def wait_for_no_problem(self, code=None, seconds=30, **members):
        self.wait_for(lambda status: not find_problems(status, code, **members),
                      f"the end of {code or 'all problems'} {members}", seconds)

    def name_at_target(self, topic):
        naming = self.spec["topicReplication"].get("topicNameConfiguration", {}).get("type", PREFIXED)
        return f"{self.spec['source']['alias']}.{topic}" if naming == PREFIXED else topic

    def wait_for_copy(self, topic, partitions=None, seconds=30):
        """Waits until the target has exactly the committed records of the source, and returns the target's records."""
        return site_records.wait_for_copy(self.source, topic, self.target, self.name_at_target(topic), partitions,
                                          seconds)

    def wait_for_records(self, topic, expected, partitions=None, seconds=30):
        return site_records.wait_for_records(self.target, self.name_at_target(topic), expected, partitions, seconds)


def find_problems(status, code=None, **members):
    return [problem for problem in status["problems"]
            if code in (None, problem["code"]) and all(problem.get(name) == value for name, value in members.items())]
