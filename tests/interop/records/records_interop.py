"""Thousands of random record batches, good and bad, sent to a broker of klamm's and one of Apache Kafka's: the same
error, the same records at fault, the same offsets by time, the same records for consumers.

What may differ says `allowed`; broker/replica/client_batch.h has the reasons."""
import os
import random
import re
import socket
import struct
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests/integration"))
sys.path.insert(0, str(ROOT / "tests/interop/tools"))
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition  # noqa: E402
from confluent_kafka.admin import AdminClient, NewTopic  # noqa: E402
from harness import BUILD, PATIENCE, run, until  # noqa: E402
from pair import Pair  # noqa: E402
from raw import Reader, text  # noqa: E402

COUNT = int(os.environ.get("KLAMM_BATCHES", "4000"))
SEED = int(os.environ.get("KLAMM_SEED", "7"))
TOOL = BUILD / "tests/interop/records/records_tool"
TOPICS = {
    "plain": {},
    "compacted": {"cleanup.policy": "compact"},
    "stamped": {"message.timestamp.type": "LogAppendTime"},
    "bounded": {"message.timestamp.before.max.ms": "3600000", "message.timestamp.after.max.ms": "3600000"},
    "small": {"max.message.bytes": "2000", "compression.type": "uncompressed"},
    **{codec: {"compression.type": codec} for codec in ("gzip", "snappy", "lz4", "zstd")},
}
FRAMES = "frames"    # legal forms of the codecs, which Java's clients read and librdkafka does not
DAMAGED = "damaged"  # what one of the two may take and the other not, or store otherwise
PLACES = {"several_frames": FRAMES, "behind_packed": FRAMES, "delta": DAMAGED, "producer_epoch": DAMAGED,
          "null_length": DAMAGED, "packed_byte": DAMAGED, "plain_byte": DAMAGED}
CORRUPT, INVALID_RECORD, UNKNOWN = 2, 87, -1
ERRORS = {0, CORRUPT, 10, 32, 76, INVALID_RECORD, UNKNOWN}  # each is met
LATEST, EARLIEST, LARGEST = -1, -2, -3
VERSIONS = (3, 6, 7, 8, 8, 8)


class Wire:
    """One connection; requests may be sent before the answers of others are read."""

    def __init__(self, bootstrap):
        host, port = bootstrap.split(":")
        self.socket = socket.create_connection((host, int(port)), 30)
        self.file = self.socket.makefile("rb")

    def send(self, api, version, body):
        message = struct.pack(">hhih", api, version, 7, 1) + b"t" + body
        self.socket.sendall(struct.pack(">i", len(message)) + message)

    def answer(self):
        answer = Reader(self.file.read(struct.unpack(">i", self.file.read(4))[0]))
        assert answer.take("i") == 7
        return answer


def batches(now):
    kinds = subprocess.run([TOOL, "kinds"], capture_output=True, text=True, check=True).stdout.split()
    out = Reader(subprocess.run([TOOL, str(SEED), str(COUNT), str(now)], capture_output=True, check=True).stdout)
    while out.at < len(out.data):
        yield kinds[out.take("B")], out.bytes(out.take("i"))


def produce(wire, version, topic, records):
    wire.send(0, version, struct.pack(">hhii", -1, 1, 5000, 1) + text(topic) + struct.pack(">iii", 1, 0, len(records)) + records)


def nullable(answer):
    size = answer.take("h")
    return None if size < 0 else answer.bytes(size).decode()


def produced(wire, version):
    """(error, base offset, whether stamped, records at fault, message)"""
    answer = wire.answer()
    answer.take("i"), answer.text(), answer.take("i"), answer.take("i")
    error, offset, stamp = answer.take("h"), answer.take("q"), answer.take("q")
    if version >= 5:
        answer.take("q")
    faults, message = [], None
    if version >= 8:
        faults = [(answer.take("i"), nullable(answer)) for _ in range(answer.take("i"))]
        message = nullable(answer)
    now = re.compile(r"within \[-?\d+, -?\d+\]")  # the clock of each
    return error, offset, stamp > 0, [(i, now.sub("", m)) for i, m in faults], now.sub("", message) if faults else None


def at_time(wire, topic, timestamp):
    """ListOffsets, version 1: (error, timestamp, offset)."""
    wire.send(2, 1, struct.pack(">ii", -1, 1) + text(topic) + struct.pack(">iiq", 1, 0, timestamp))
    answer = wire.answer()
    answer.take("i"), answer.text(), answer.take("i"), answer.take("i")
    return answer.take("h"), answer.take("q"), answer.take("q")


def consumed(bootstrap, topic):
    """Every record, as librdkafka reads them."""
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "g", "enable.auto.commit": False,
                         "enable.partition.eof": True, "log_level": 0})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    found, deadline = [], time.monotonic() + 30 * PATIENCE
    while time.monotonic() < deadline:
        for m in consumer.consume(1000, 0.5):
            if m.error() and m.error().code() == KafkaError._PARTITION_EOF:
                consumer.close()
                return found
            assert not m.error(), f"{topic} behind offset {found[-1:]}: {m.error()}"
            found.append((m.offset(), m.key(), m.value(), m.headers(), m.timestamp() if topic != "stamped" else None))
    raise AssertionError(f"no consumer of {topic} gets past {found[-1:]}")


def create(bootstrap):
    admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})
    for made in admin.create_topics([NewTopic(t, 1, 1, config=c) for t, c in {**TOPICS, FRAMES: {}, DAMAGED: {}}.items()]).values():
        made.result(60)
    for topic in (*TOPICS, FRAMES, DAMAGED):
        until(lambda: at_time(Wire(bootstrap), topic, -1)[0] == 0, 30, f"{topic} has a leader", 0.1)


def allowed(kind, apache, klamm):
    """Why klamm may say something else; None when it may not."""
    if kind == "producer_epoch" and klamm == INVALID_RECORD:
        return "a producer id needs an epoch"
    if kind == "length" and (apache, klamm) == (UNKNOWN, CORRUPT):
        return "Apache reads beyond a batch that is shorter than its header"
    if kind not in ("packed_byte", "plain_byte"):
        return None
    if apache == 0 and klamm == INVALID_RECORD:
        return "Apache does not look at the length of a compressed record"
    if {apache, klamm} == {INVALID_RECORD, UNKNOWN}:
        return "what is wrong first depends on how much is unpacked at once"
    return None


def judge(wires, now):
    """Sends every batch to both; what came of them, and the differences that have no reason."""
    rng = random.Random(SEED)
    seen, reasons, different = Counter(), Counter(), []
    for kind, records in batches(now):
        topic, version = PLACES.get(kind) or rng.choice(list(TOPICS)), rng.choice(VERSIONS)
        for wire in wires:
            produce(wire, version, topic, records)
        apache, klamm = (produced(wire, version) for wire in wires)
        if kind == "producer" and topic != "stamped":  # a batch that is there already: Apache tells its largest timestamp
            apache, klamm = (a[:2] + (None,) + a[3:] for a in (apache, klamm))
        seen[apache[0]] += 1
        if apache[0] != klamm[0] and allowed(kind, apache[0], klamm[0]):
            reasons[allowed(kind, apache[0], klamm[0])] += 1
        elif apache[:1] + apache[2:] != klamm[:1] + klamm[2:] or (topic != DAMAGED and apache != klamm):
            different.append(f"{kind} to {topic}, Produce {version}\n  apache {apache}\n  klamm  {klamm}\n  {records[:200].hex()}")
    return seen, reasons, different


def same_by_time(wires, now):
    rng = random.Random(SEED)
    for topic in (*TOPICS, FRAMES):
        times = [LATEST, EARLIEST, LARGEST, 0] + [now + rng.randrange(-1000, 1000) for _ in range(100)]
        for t in times[:4] if topic == "stamped" else times:
            apache, klamm = (at_time(w, topic, t) for w in wires)
            if topic == "stamped":  # by the clock of each
                apache, klamm = apache[::2], klamm[::2]
            assert apache == klamm, f"{topic} at {t - now}: apache {apache}, klamm {klamm}"


def same_for_consumers(bootstraps):
    read = 0
    for topic in TOPICS:
        apache, klamm = (consumed(b, topic) for b in bootstraps)
        for one, other in zip(apache, klamm):
            assert one == other, f"{topic}: apache {one}, klamm {other}"
        assert len(apache) == len(klamm) and [m[0] for m in klamm] == list(range(len(klamm))), topic
        read += len(klamm)
    return read


def compare(bootstraps):
    now = int(time.time() * 1000)
    print(f"    seed {SEED}", flush=True)
    for bootstrap in bootstraps:
        create(bootstrap)
    wires = [Wire(b) for b in bootstraps]
    seen, reasons, different = judge(wires, now)
    assert not different, f"{len(different)} differ\n" + "\n".join(different[:10])
    assert seen.keys() >= ERRORS, seen
    same_by_time(wires, now)
    read = same_for_consumers(bootstraps)
    return f"{sum(seen.values())} batches, {seen[0]} taken, {read} records read, {sum(reasons.values())} explained"


def both_brokers_judge_every_batch_alike():
    with Pair(1, 1) as pair:
        return compare([pair.clusters[engine].bootstrap() for engine in ("apache", "klamm")])


if __name__ == "__main__":
    run([both_brokers_judge_every_batch_alike])
