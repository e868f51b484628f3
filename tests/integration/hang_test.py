"""A device that hangs for seconds: who needs nothing of it is answered as always, and its broker is not fenced."""
import os
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import records
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
)
from damage_test import BreakableCluster
from harness import PATIENCE, check_speed, long, run, until
from moving_test import alter, is_in
from nodes import BROKER_PORT
from replication_test import LONG, WHOLE_SECONDS, read, write
from txn_test import producer, send
from txn_test import read as read_values

DURABLE, FLUSHED = "durable", "flushed"
TOPIC, PARTITIONS, HANG_SECONDS, COLD_RECORDS = "hang", 8, 5, 4000
ACTS = "hrs"  # reads and syncs, as broken.c says,
NAMES = "hrsn"  # and files that are made, renamed, cut or removed
RENAMES = "hm"  # nothing but those that are renamed,
DIRECTORIES = "hd"  # or directories alone
# Half of all answers, and the slowest one, in seconds.
USUAL, WORST = 0.05, 0.5
OFTEN = {"replica.high.watermark.checkpoint.interval.ms": 200, "log.retention.check.interval.ms": 300,
         "log.initial.task.delay.ms": 300, "log.segment.bytes": 1048576, "min.insync.replicas": 1}


def forget(directory):
    """The files leave memory, as after hours without a reader."""
    for path in directory.iterdir():
        fd = os.open(path, os.O_RDONLY)
        os.fsync(fd)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
        os.close(fd)


class Client:
    """One that is connected: what it measures is the answer alone."""

    def __init__(self, cluster, partition):
        self.at = TopicPartition(TOPIC, partition)
        common = {"bootstrap.servers": cluster.bootstrap(), "log_level": 0}
        self.producer = Producer({**common, "acks": "all", "linger.ms": 0, "message.timeout.ms": 60000})
        self.consumer = Consumer({**common, "group.id": "hang", "enable.auto.commit": False, "fetch.wait.max.ms": 100})
        self.written = 0
        self.offset = None
        self.write()
        self.consumer.assign([TopicPartition(TOPIC, partition, self.offset)])
        self.read()

    def delivered(self, error, message):
        assert not error, error
        self.offset = message.offset()

    def write(self):
        self.offset = None
        self.written += 1
        self.producer.produce(TOPIC, b"%d" % self.written, partition=self.at.partition, on_delivery=self.delivered)
        while self.offset is None:
            self.producer.poll(1)

    def read(self):
        def has_arrived():
            m = self.consumer.poll(1)
            return m and not m.error() and m.offset() == self.offset
        until(has_arrived, 20, f"offset {self.offset} of partition {self.at.partition} is read", 0)

    def ask(self):
        self.producer.list_topics(timeout=10 * PATIENCE)


def timed(act):
    began = time.monotonic()
    act()
    return time.monotonic() - began


def changes(cluster, partition):
    """What an administrator does meanwhile. All of DURABLE is being flushed when it is deleted."""
    admin = cluster.admin()
    for i in range(PARTITIONS):
        write(cluster, DURABLE, 1, acks="0", partition=i)
    admin.delete_topics([DURABLE])[DURABLE].result(10 * PATIENCE)
    at = TopicPartition(TOPIC, partition, 1)
    admin.create_topics([NewTopic("meanwhile", 4, replica_assignment=[[1]] * 4)])["meanwhile"].result(10 * PATIENCE)
    records.delete_before(admin, at)
    admin.delete_topics(["meanwhile"])["meanwhile"].result(10 * PATIENCE)


def measure(clients, seconds, is_done=lambda: True):
    """{request: durations} of at least one round, for `seconds` and until `is_done()`.

    Callers release the device only afterwards, so a request that waits for the device never gets its answer."""
    times = {"metadata": [], "write": [], "read": []}
    end = time.monotonic() + seconds
    while not times["read"] or time.monotonic() < end or not is_done():
        for client in clients:
            times["metadata"].append(timed(client.ask))
            times["write"].append(timed(client.write))
            times["read"].append(timed(client.read))
        time.sleep(0.02)
    return times


def judge(cluster, broker, times):
    """Nobody but those of the hanging device has noticed."""
    told = broker.log_text()
    assert "first_thread_waits" not in told, told[told.index("first_thread_waits"):][:3000]
    for what, seconds in times.items():
        seconds.sort()
        check_speed(seconds[len(seconds) // 2] < USUAL * PATIENCE and seconds[-1] < WORST * PATIENCE,
                    (what, seconds[-5:]))
    return ", ".join(f"{what} {s[len(s) // 2] * 1000:.1f} ms, at most {s[-1] * 1000:.0f}" for what, s in times.items())


def not_fenced(cluster):
    for node in cluster.nodes():
        log = (node.dir / "log.txt").read_text()
        assert "fenced" not in log, node.host
        # A session lasts 1.5 s here, so a busy machine can also let one expire.
        check_speed("broker_session_expired" not in log, f"{node.host} fenced a broker")


def a_device_that_hangs_holds_up_its_own_readers_alone():
    """Hot data on it is served too: reading, writing and the heartbeat need no device."""
    with BreakableCluster(OFTEN, brokers=("klamm",), log_dirs=("data", "more")) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        c.topic(DURABLE, PARTITIONS, {"klamm.durable.acks": "true"}, [[1]] * PARTITIONS)
        slow = [i for i in range(PARTITIONS) if (broker.dir / f"more/{TOPIC}-{i}").exists()]
        well = next(i for i in range(PARTITIONS) if i not in slow)
        cold, hot = slow[0], slow[1]
        assert not write(c, TOPIC, COLD_RECORDS, 1000, partition=cold)
        clients = [Client(c, well), Client(c, hot)]
        forget(broker.dir / f"more/{TOPIC}-{cold}")
        found = []
        reader = threading.Thread(target=lambda: found.append(len(read(c, TOPIC, cold, least=COLD_RECORDS))), daemon=True)
        broker.breaks(ACTS, "more")
        reader.start()
        began = time.monotonic()
        try:
            changes(c, hot)
            times = measure(clients, began + HANG_SECONDS - time.monotonic())
            assert not found, "the cold records were in memory"
        finally:
            (broker.dir / "broken").unlink()
        reader.join(WHOLE_SECONDS)
        assert found == [COLD_RECORDS], found
        not_fenced(c)
        return judge(c, broker, times)


def segments(broker, partition):
    return len(list((broker.dir / f"more/{TOPIC}-{partition}").glob("*.log")))


def in_background(act):
    """[] until `act` has ended, then [what it returned]."""
    ended = []
    threading.Thread(target=lambda: ended.append(act()), daemon=True).start()
    return ended


def a_roll_and_a_flush_hold_up_their_own_writers_alone():
    """One log begins a segment while its device hangs, others are to be flushed before they answer."""
    with BreakableCluster(OFTEN, brokers=("klamm",), log_dirs=("data", "more")) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        c.topic(FLUSHED, PARTITIONS, {"flush.messages": "1"}, [[1]] * PARTITIONS)
        slow = [i for i in range(PARTITIONS) if (broker.dir / f"more/{TOPIC}-{i}").exists()]
        well = next(i for i in range(PARTITIONS) if i not in slow)
        flushed = [i for i in range(PARTITIONS) if (broker.dir / f"more/{FLUSHED}-{i}").exists()]
        assert not write(c, TOPIC, 700, 1000, acks="1", partition=slow[0])
        clients = [Client(c, well), Client(c, slow[1])]
        broker.breaks(NAMES, "more")
        rolled = in_background(lambda: write(c, TOPIC, 700, 1000, acks="1", partition=slow[0]))
        waits = [in_background(lambda i=i: write(c, FLUSHED, 1, acks="1", partition=i)) for i in flushed]
        try:
            times = measure(clients, HANG_SECONDS)
            assert segments(broker, slow[0]) == 1 and not rolled and not any(waits), (rolled, waits)
        finally:
            (broker.dir / "broken").unlink()
        until(lambda: rolled and all(waits), WHOLE_SECONDS, "all are answered", 0.1)
        assert rolled == [[]] and waits == [[[]]] * len(flushed), (rolled, waits)
        assert segments(broker, slow[0]) == 2
        not_fenced(c)
        broker.kill()
        broker.start()
        assert len(read(c, TOPIC, slow[0], least=1400)) == 1400
        return judge(c, broker, times)


def segment_sizes(broker, partition):
    return [path.stat().st_size for path in sorted((broker.dir / f"data/{TOPIC}-{partition}").glob("*.log"))]


def a_burst_does_not_exceed_the_segment_size():
    """With batches of 0.9 MB, each append needs a file that only the append before it has requested."""
    with BreakableCluster(OFTEN, brokers=("klamm",)) as c:
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        for i in range(PARTITIONS):
            assert not write(c, TOPIC, 6, 900000, acks="1", partition=i, **{"linger.ms": 0})
            sizes = segment_sizes(c.brokers[0], i)
            assert len(sizes) == 6 and max(sizes) <= OFTEN["log.segment.bytes"], sizes


def a_burst_without_acks_is_appended_though_its_producer_has_closed():
    """The connection is closed while the second record waits for the next segment's file."""
    with BreakableCluster(OFTEN, brokers=("klamm",)) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, replicas=[[1]])
        assert not write(c, TOPIC, 1, 500000, acks="1")
        broker.breaks(NAMES, "data")
        try:
            subprocess.run(["kcat", "-P", "-b", c.bootstrap(), "-t", TOPIC, "-p", "0", "-X", "acks=0"],
                           input=b"x" * 600000 + b"\n", check=True)
            until(lambda: records.watermarks(c.bootstrap(), TOPIC, 0, 3) == (0, 2), 10, "it is appended", 0.1)
        finally:
            (broker.dir / "broken").unlink()


def a_segment_grows_while_the_next_file_cannot_be_created():
    with BreakableCluster(OFTEN, brokers=("klamm",)) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, replicas=[[1]])
        assert not write(c, TOPIC, 1, acks="1")
        broker.breaks(NAMES, "data")
        try:
            began = time.monotonic()
            assert not write(c, TOPIC, 3000, 1000, acks="1")
            waited, sizes = time.monotonic() - began, segment_sizes(broker, 0)
        finally:
            (broker.dir / "broken").unlink()
        assert waited >= 2 and len(sizes) == 1 and sizes[0] > 3000 * 1000, (waited, sizes)
        assert len(read(c, TOPIC, least=3001)) == 3001

        def rolls():
            assert not write(c, TOPIC, 1, acks="1")
            return len(segment_sizes(broker, 0)) == 2
        until(rolls, WHOLE_SECONDS, "the log rolls", 0.05)


def a_follower_waits_for_the_next_file_but_not_for_ever():
    """The first record leaves the segment less than half full, so nothing has requested the next file yet."""
    with BreakableCluster({**OFTEN, **LONG}, brokers=("klamm",) * 2) as c:
        follower = c.broker(2)
        c.topic(TOPIC, 2, replicas=[[1, 2]] * 2, config={"min.insync.replicas": "2"})
        c.wait_whole(TOPIC)
        for i in range(2):
            assert not write(c, TOPIC, 1, 400000, partition=i)
        assert not write(c, TOPIC, 4, 900000, **{"linger.ms": 0})
        sizes = segment_sizes(follower, 0)
        assert len(sizes) == 5 and max(sizes) <= OFTEN["log.segment.bytes"], sizes
        follower.breaks(NAMES, "data")
        try:
            assert not write(c, TOPIC, 1, 900000, partition=1)
            sizes = segment_sizes(follower, 1)
        finally:
            (follower.dir / "broken").unlink()
        assert len(sizes) == 1 and sizes[0] > 1300000, sizes


@long
def a_follower_whose_log_is_cut_holds_up_nobody_else():
    """Records that no other replica has are cut when their leader has lost the lead, and its device hangs."""
    # Who stands still is in sync all the while: else nobody could lead after the old leader.
    with BreakableCluster({**OFTEN, **LONG}, brokers=("klamm",) * 2, log_dirs=("data", "more")) as c:
        first, second = c.broker(1), c.broker(2)
        c.topic(TOPIC, PARTITIONS, replicas=[[1, 2]] * PARTITIONS)
        c.topic("here", PARTITIONS, replicas=[[1]] * PARTITIONS)
        c.wait_whole(TOPIC)
        slow = next(i for i in range(PARTITIONS) if (first.dir / f"more/{TOPIC}-{i}").exists())
        assert not write(c, TOPIC, 100, partition=slow)
        second.signal(signal.SIGSTOP)
        # What the parked fetch is answered with waits in the other's socket; nothing behind it does.
        for _ in range(3):
            assert not write(c, TOPIC, 100, acks="1", partition=slow)
        first.signal(signal.SIGSTOP)
        second.signal(signal.SIGCONT)
        until(lambda: c.leader(TOPIC, slow) is second, WHOLE_SECONDS, "the other one leads", 0.1)
        assert not write(c, TOPIC, 5, partition=slow, acks="1")
        first.breaks(NAMES, "more")
        first.signal(signal.SIGCONT)
        try:
            until(lambda: f"log_truncated topic={TOPIC} partition={slow}" in first.log_text(), WHOLE_SECONDS, "the cut", 0.05)
            times = {"metadata": []}
            end = time.monotonic() + HANG_SECONDS
            client = AdminClient({"bootstrap.servers": f"{c.net.address[first.host]}:{BROKER_PORT}", "log_level": 0})
            client.list_topics(timeout=10 * PATIENCE)
            while not times["metadata"] or time.monotonic() < end:
                times["metadata"].append(timed(lambda: client.list_topics(timeout=10 * PATIENCE)))
                time.sleep(0.02)
        finally:
            (first.dir / "broken").unlink()
        c.wait_whole(TOPIC)
        assert len(read(c, TOPIC, slow, least=105)) < 400
        return judge(c, first, times)


def partitions_in(broker, directory, topic):
    return {int(p.name.rsplit("-", 1)[1]) for p in (broker.dir / directory).glob(f"{topic}-*") if not p.suffix}


def write_keys(cluster, topic, partition, count):
    p = Producer({"bootstrap.servers": cluster.bootstrap(), "log_level": 0})
    for n in range(count):
        p.produce(topic, b"%d" % n + b"." * 1000, key=b"%d" % (n % 10), partition=partition)
    assert p.flush(100) == 0


def hung(c, broker, clients, acts, begin=lambda: None, what="more", then="", while_hung=lambda: None):
    """Hangs the device and reports the latencies that `clients` saw meanwhile.

    `while_hung` runs first, and the device is held until it returns. `begin` runs next and may outlast the hang."""
    broker.breaks(acts, what, then=then)
    with ThreadPoolExecutor(1) as pool:
        try:
            first, second = pool.submit(while_hung), pool.submit(begin)
            times = measure(clients, HANG_SECONDS, first.done)
        finally:
            (broker.dir / "broken").unlink()
    first.result()
    second.result()
    not_fenced(c)
    return judge(c, broker, times)


def topics_come_and_go_on_a_device_that_hangs():
    """Partitions in the other directory can be written to at once, those on the device when it goes on."""
    with BreakableCluster({**OFTEN, "log.cleaner.backoff.ms": 100}, brokers=("klamm",), log_dirs=("data", "more")) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        c.topic("old", PARTITIONS, {"cleanup.policy": "compact"}, replicas=[[1]] * PARTITIONS)
        slow = min(partitions_in(broker, "more", TOPIC))
        for i in partitions_in(broker, "more", "old"):
            write_keys(c, "old", i, 10)
        clients = [Client(c, min(partitions_in(broker, "data", TOPIC))), Client(c, slow)]

        def topics_change():
            admin = c.admin()
            admin.create_topics([NewTopic(f"new{n}", PARTITIONS, replica_assignment=[[1]] * PARTITIONS) for n in range(50)])[
                "new0"].result(10 * PATIENCE)
            admin.delete_topics(["old"])["old"].result(10 * PATIENCE)
            here = until(lambda: partitions_in(broker, "data", "new0"), WHOLE_SECONDS, "partitions on the other device")
            assert not any(write(c, "new0", 10, partition=i) for i in here)
            assert not partitions_in(broker, "more", "new0"), "the device did not hang"

        def write_to_all_partitions():
            for i in range(PARTITIONS):
                write(c, "new0", 10, partition=i)
        said = hung(c, broker, clients, NAMES, write_to_all_partitions, while_hung=topics_change)
        until(lambda: not partitions_in(broker, "more", "old"), WHOLE_SECONDS, "the deleted ones are gone", 0.1)
        assert all(len(read(c, "new0", i, least=10)) >= 10 for i in range(PARTITIONS))
        return said


def the_first_abort_in_a_segment_waits_for_no_device():
    """Whoever reads what is committed knows of it before its file is there."""
    with BreakableCluster({**OFTEN, "transaction.state.log.num.partitions": 1, "transaction.state.log.replication.factor": 1,
                           "transaction.state.log.min.isr": 1}, brokers=("klamm",), log_dirs=("data", "more")) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        first, second = sorted(partitions_in(broker, "more", TOPIC))[:2]
        clients = [Client(c, min(partitions_in(broker, "data", TOPIC))), Client(c, second)]
        p = producer(c, "aborts")
        p.begin_transaction()
        send(p, TOPIC, [b"good"], first)
        p.commit_transaction(100)

        def one_is_aborted():
            p.begin_transaction()
            send(p, TOPIC, [b"evil"], first)
            p.abort_transaction(100)
            assert read_values(c, TOPIC, first) == [b"good"]
            assert not list((broker.dir / f"more/{TOPIC}-{first}").glob("*.txnindex")), "the device did not hang"
        said = hung(c, broker, clients, NAMES, while_hung=one_is_aborted)
        until(lambda: list((broker.dir / f"more/{TOPIC}-{first}").glob("*.txnindex")), WHOLE_SECONDS, "the index is there", 0.1)
        broker.kill()
        broker.start()
        assert read_values(c, TOPIC, first) == [b"good"]
        return said


@long
def compaction_ends_on_a_device_that_hangs():
    """It hangs when the new segments are to take the place of the old ones."""
    with BreakableCluster({**OFTEN, "log.cleaner.backoff.ms": 100}, brokers=("klamm",), log_dirs=("data", "more")) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        c.topic("keys", PARTITIONS, {"min.cleanable.dirty.ratio": "0.01"}, replicas=[[1]] * PARTITIONS)
        clients = [Client(c, min(partitions_in(broker, directory, TOPIC))) for directory in ("data", "more")]
        slow = min(partitions_in(broker, "more", "keys"))
        write_keys(c, "keys", slow, COLD_RECORDS)
        entry = ConfigEntry("cleanup.policy", "compact", incremental_operation=AlterConfigOpType.SET)
        wanted = ConfigResource(ConfigResource.Type.TOPIC, "keys", incremental_configs=[entry])

        def it_is_compacted():
            admin = c.admin()
            admin.incremental_alter_configs([wanted])[wanted].result(10 * PATIENCE)
            until(lambda: f"log_cleaned log={broker.dir}/more/keys-{slow}" in broker.log_text(), WHOLE_SECONDS, "the end", 0.1)
            assert not (broker.dir / "broken").exists(), "the device did not hang"
        said = hung(c, broker, clients, RENAMES, it_is_compacted)
        found = read(c, "keys", slow, least=COLD_RECORDS)
        assert len(found) < COLD_RECORDS // 2 and max(found) == COLD_RECORDS - 1, len(found)
        return said


@long
def a_directory_that_fails_is_closed_though_its_device_hangs():
    """One log is being flushed and does not come back; another one's write fails, so all are to be closed."""
    with BreakableCluster(OFTEN, brokers=("klamm",), log_dirs=("data", "more")) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        c.topic(DURABLE, PARTITIONS, {"klamm.durable.acks": "true"}, [[1]] * PARTITIONS)
        flushed, fails = min(partitions_in(broker, "more", DURABLE)), min(partitions_in(broker, "more", TOPIC))
        clients = [Client(c, min(partitions_in(broker, "data", TOPIC)))]

        def the_directory_goes():
            write(c, DURABLE, 1, acks="0", partition=flushed)
            time.sleep(0.3)
            write(c, TOPIC, 1, acks="0", partition=fails, seconds=2)
            until(lambda: "directory_offline" in broker.log_text(), WHOLE_SECONDS, "it is offline", 0.05)
        return hung(c, broker, clients, ACTS, the_directory_goes, f"more/{DURABLE}-{flushed}", then="w")


def commits(cluster):
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "g", "log_level": 0})
    try:
        return consumer.commit(offsets=[TopicPartition(TOPIC, 0, 1)], asynchronous=False)
    except KafkaException:
        return None


def a_broker_whose_only_disk_hangs_serves_what_is_in_memory():
    """The metadata log is on that disk too, and the kernel has evicted its last page."""
    with BreakableCluster({**OFTEN, "offsets.topic.replication.factor": 1}, brokers=("klamm",)) as c:
        c.topic(TOPIC, 2, replicas=[[1]] * 2)
        clients = [Client(c, 0), Client(c, 1)]

        def much_happens():
            admin = c.admin()
            for n in range(20):
                admin.create_topics([NewTopic(f"new{n}", 1, replica_assignment=[[1]])])[f"new{n}"].result(10 * PATIENCE)
            admin.delete_topics(["new0"])["new0"].result(10 * PATIENCE)
            c.controllers[0].kill()  # the next one has a new epoch
            c.controllers[0].start()
            until(lambda: c.brokers_up() == 1, WHOLE_SECONDS, "the controller is back", 0.1)
            until(lambda: commits(c), WHOLE_SECONDS, "an offset is committed, whose log was new", 0.1)
        forget(c.brokers[0].dir / "data/__cluster_metadata-0")
        return hung(c, c.brokers[0], clients, NAMES, much_happens, "data")


@long
def the_first_record_after_a_start_waits_alone():
    """Retention has not yet closed the segment that the start opened."""
    return a_record_after_a_long_silence_waits_alone({**OFTEN, "log.initial.task.delay.ms": 600000})


@long
def a_record_after_a_long_silence_waits_alone(settings=OFTEN):
    """What an append needs of its log has left memory."""
    with BreakableCluster(settings, brokers=("klamm",), log_dirs=("data", "more")) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        silent, second = sorted(partitions_in(broker, "more", TOPIC))[:2]
        assert not write(c, TOPIC, 700, 1000, partition=silent)
        broker.terminate()
        broker.start()
        clients = [Client(c, min(partitions_in(broker, "data", TOPIC))), Client(c, second)]
        forget(broker.dir / f"more/{TOPIC}-{silent}")

        def one_comes():
            assert not write(c, TOPIC, 1, partition=silent)
            assert not (broker.dir / "broken").exists(), "the device did not hang"
        said = hung(c, broker, clients, ACTS, one_comes)
        assert len(read(c, TOPIC, silent, least=701)) == 701
        return said


@long
def a_replica_changes_its_directory_while_the_device_hangs():
    """It hangs when the copy is to take the replica's name."""
    with BreakableCluster(OFTEN, brokers=("klamm",), log_dirs=("data", "more")) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, PARTITIONS, replicas=[[1]] * PARTITIONS)
        moves = min(partitions_in(broker, "data", TOPIC))
        clients = [Client(c, min(partitions_in(broker, directory, TOPIC) - {moves})) for directory in ("data", "more")]
        assert not write(c, TOPIC, COLD_RECORDS, 500, partition=moves)

        def it_moves():
            assert alter(broker, "more", TOPIC, [moves]) == "NONE"
            until(lambda: is_in(broker, "more", TOPIC, moves), WHOLE_SECONDS, "it has moved", 0.1)
            assert not (broker.dir / "broken").exists(), "the device did not hang"
        said = hung(c, broker, clients, DIRECTORIES, it_moves)
        assert len(read(c, TOPIC, moves, least=COLD_RECORDS)) == COLD_RECORDS
        return said


def old_segments_go_though_their_indexes_have_left_memory():
    with BreakableCluster(OFTEN, brokers=("klamm",)) as c:
        broker = c.brokers[0]
        c.topic(TOPIC, replicas=[[1]])
        assert not write(c, TOPIC, COLD_RECORDS, 1000)
        broker.terminate()
        forget(broker.dir / f"data/{TOPIC}-0")
        broker.start()
        until(lambda: c.brokers_up() == 1, WHOLE_SECONDS, "it is back", 0.1)
        entry = ConfigEntry("retention.ms", "1000", incremental_operation=AlterConfigOpType.SET)
        wanted = ConfigResource(ConfigResource.Type.TOPIC, TOPIC, incremental_configs=[entry])
        admin = c.admin()  # an operation ends with the client that nobody holds
        admin.incremental_alter_configs([wanted])[wanted].result(10 * PATIENCE)
        until(lambda: records.watermarks(c.bootstrap(), TOPIC, 0, 3) == (COLD_RECORDS, COLD_RECORDS), WHOLE_SECONDS,
              "all records are gone", 0.1)


if __name__ == "__main__":
    run([a_device_that_hangs_holds_up_its_own_readers_alone, a_roll_and_a_flush_hold_up_their_own_writers_alone,
         a_burst_does_not_exceed_the_segment_size, a_follower_waits_for_the_next_file_but_not_for_ever,
         a_segment_grows_while_the_next_file_cannot_be_created,
         a_burst_without_acks_is_appended_though_its_producer_has_closed,
         a_follower_whose_log_is_cut_holds_up_nobody_else, topics_come_and_go_on_a_device_that_hangs,
         the_first_abort_in_a_segment_waits_for_no_device, compaction_ends_on_a_device_that_hangs,
         a_directory_that_fails_is_closed_though_its_device_hangs,
         a_broker_whose_only_disk_hangs_serves_what_is_in_memory, the_first_record_after_a_start_waits_alone,
         a_record_after_a_long_silence_waits_alone,
         a_replica_changes_its_directory_while_the_device_hangs, old_segments_go_though_their_indexes_have_left_memory])
