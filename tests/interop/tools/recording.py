"""A text file of Apache Kafka's normalized answers, in the order in which the tests ask for them.

    == name of a test
    $ a command
    | a line of its answer
"""
import difflib
import hashlib

HOW_TO_RECORD = "If the test has changed, record Apache Kafka's answers again: tests/interop/tools/run.sh --record"
HEADER = "# Normalized answers of Apache Kafka 4.3.0. Do not edit: tests/interop/tools/run.sh --record writes this.\n"
LINES_MAX, LINES_KEPT = 1000, 20


def difference(command, apache, klamm):
    return f"{command}\n" + "\n".join(difflib.unified_diff(apache, klamm, "apache", "klamm", lineterm="", n=2))


def abridged(lines):
    """A very long answer is stored as its first lines and a digest of all lines."""
    if len(lines) <= LINES_MAX:
        return lines
    digest = hashlib.sha256("\n".join(lines).encode()).hexdigest()
    return [*lines[:LINES_KEPT], f"... {len(lines)} lines in total, SHA-256 {digest}"]


class Recorder:
    """Collects answers and writes the file."""

    def __init__(self, path):
        self.path, self.text = path, [HEADER]

    def begin(self, test):
        self.text.append(f"\n== {test}\n")

    def answer(self, command, lines):
        self.text.append(f"$ {command}\n")
        self.text += [f"| {line}\n" if line else "|\n" for line in abridged(lines)]

    def end(self):
        pass

    def save(self):
        self.path.parent.mkdir(exist_ok=True)
        self.path.write_text("".join(self.text), encoding="utf-8")


class Replay:
    """Compares answers with the file. A missing, changed or unused entry raises AssertionError."""

    def __init__(self, path, tests):
        self.name, self.entries, self.pending = path.name, {}, []
        self._require(path.exists(), "the file is missing")
        for line in path.read_text(encoding="utf-8").splitlines():
            if line.startswith("== "):
                entries = self.entries[line[3:]] = []
            elif line.startswith("$ "):
                entries.append((line[2:], []))
            elif line.startswith("|"):
                entries[-1][1].append(line[2:])
        self._require(list(self.entries) == tests, "the recorded tests differ from the suite's:\n"
                      + "\n".join(difflib.unified_diff(list(self.entries), tests, "recorded", "suite", lineterm="")))

    def _require(self, condition, problem):
        if not condition:
            raise AssertionError(f"recording {self.name}: {problem}\n{HOW_TO_RECORD}")

    def begin(self, test):
        self.pending = list(self.entries[test])

    def answer(self, command, lines):
        self._require(self.pending, f"no answer is recorded for: {command}")
        recorded_command, recorded = self.pending.pop(0)
        self._require(command == recorded_command, f"the test runs\n  {command}\nin place of\n  {recorded_command}")
        lines = abridged(lines)
        self._require(lines == recorded, f"klamm's answer differs: {difference(command, recorded, lines)}")

    def end(self):
        self._require(not self.pending, f"unused answers: {[command for command, _ in self.pending]}")
