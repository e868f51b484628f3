"""The agent's side of encryption at rest, on loop devices: what reaches the disk, restarts, growth, power cuts and
conversion."""
import fcntl
import hmac
import json
import os
import random
import re
import struct
import subprocess
import threading
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

import backing_test
import records
from confluent_kafka import Producer
from harness import broker_pids, kill_and_wait, long, mounts_of, run, state_of, until
from managed import Managed
from operations_test import SEED, Load
from volumes_test import GIB, MIB, nothing_is_left, on_loop_devices

PARTITIONS = 6
SHUT_DOWN, WITHOUT_FLUSH = 0x8004587D, struct.pack("I", 2)  # FS_IOC_SHUTDOWN


class Plain(Managed):
    mode = "off"

    def prepare(self) -> None:
        self.volume_driver = "loop"
        with open(self.dir / "klammd.yaml", "a") as config:
            config.write(f"encryption_at_rest: {self.mode}\n")

    def folders(self) -> list[Path]:
        return sorted(self.dir.glob("agents/*/processes/*/*"))

    def pids(self) -> dict[str, str]:
        return {folder.name: (folder / "pid").read_text() for folder in self.folders()}

    def encryption(self) -> dict:
        return json.loads(self.klamm("cluster", "encrypt", "orders", "--status", "-o", "json").stdout)

    def info(self) -> dict:
        return self.client().list_clusters()["ClusterInfoList"][0]

    def wait_until_active(self, seconds: int = 120) -> None:
        until(lambda: self.info()["State"] == "ACTIVE", seconds, "the cluster is active", 0.1)

    def count_in_agent_logs(self, text: str) -> int:
        return sum(self.log(f"agent-{zone}").count(text) for zone in "abc")

    def switch_off(self) -> None:
        """Ends all agents and their processes, and unmounts the volumes, which drops their keys."""
        for zone in "abc":
            self.kill(f"agent-{zone}")
        until(lambda: kill_and_wait(broker_pids(self.dir), 10) or not broker_pids(self.dir), 10, "no process runs")
        for path in mounts_of(self.dir):
            until(lambda p=path: not subprocess.run(["umount", p], capture_output=True, check=False).returncode, 10,
                  f"{path} is unmounted")
        nothing_is_left(self.dir)

    def switch_on(self) -> None:
        for zone in "abc":
            self.start_agent(zone)

    def delete(self) -> None:
        client, arn = self.client(), self.info()["ClusterArn"]
        client.delete_cluster(ClusterArn=arn)
        until(lambda: state_of(client, arn) == "GONE", 60, "the cluster is deleted")
        nothing_is_left(self.dir)
        assert not self.folders()


class Encrypted(Plain):
    mode = "required"


def read_extents(path: Path) -> Iterator[bytes]:
    """The allocated parts of a sparse file, in pieces that overlap."""
    with open(path, "rb", buffering=0) as file:
        end = 0
        while True:
            try:
                start = os.lseek(file.fileno(), end, os.SEEK_DATA)
            except OSError:  # there is no more data
                return
            end = os.lseek(file.fileno(), start, os.SEEK_HOLE)
            for at in range(start, end, 8 * MIB):
                yield os.pread(file.fileno(), min(8 * MIB + 4096, end - at), at)


def find_on_disk(c: Plain, text: bytes) -> set[str]:
    """The processes that have `text` in a raw image or in another file on the node's own file system."""
    for path in mounts_of(c.dir):
        subprocess.run(["sync", "--file-system", path], check=True)
    found = set()
    for folder in c.folders():
        for parent, children, names in os.walk(folder):
            children[:] = [child for child in children if not os.path.ismount(Path(parent, child))]
            for path in (Path(parent, name) for name in names if name != "log.txt" and not name.endswith(".tmp")):
                if path.is_file() and any(text in piece for piece in read_extents(path)):
                    found.add(folder.name)
    return found


def write_markers(c: Plain) -> tuple[bytes, bytes]:
    """Returns a record's value, which brokers store, and its topic's name, which controllers store too."""
    value, topic = uuid.uuid4().hex.encode(), f"topic-{uuid.uuid4().hex}"
    records.create_topic(c.bootstrap, topic, 1, replicas=3)
    c.wait_in_sync(topic)
    results = []
    producer = Producer({"bootstrap.servers": c.bootstrap, "acks": "all", "compression.type": "none"})
    producer.produce(topic, value, on_delivery=lambda error, _: results.append(error))
    producer.flush(60)
    assert results == [None], results
    return value, topic.encode()


def compute_fingerprint(key: bytes) -> str:
    return hmac.digest(hmac.digest(bytes(64), key, "sha512"), b"fscrypt\0\1\1", "sha512")[:16].hex()


def read_heap(pid: int) -> Iterator[bytes]:
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
            start, end = (int(address, 16) for address in line.split()[0].split("-"))
            if line.split()[1] == "rw-p" and end - start <= 64 * MIB:
                yield os.pread(memory.fileno(), end - start, start)


def check_keys_are_forgotten(c: Plain) -> None:
    """Keys arrive in hexadecimal. Each can be recognized by the fingerprint in its volume's marker."""
    fingerprints = {json.loads((f / "volume.json").read_text())["encryption"]["fingerprint"] for f in c.folders()}
    files = [*c.dir.glob("logs/*"), *c.dir.glob("agents/*/processes/*/*/*.json")]
    texts = [path.read_bytes() for path in files]
    for zone in "abc":
        texts += [piece.replace(bytes(4096), b"") for piece in read_heap(c.children[f"agent-{zone}"].pid)]
    candidates = {match for text in texts for match in re.findall(rb"[0-9a-f]{128}", text)}
    assert not fingerprints & {compute_fingerprint(bytes.fromhex(text.decode())) for text in candidates}


@on_loop_devices
def markers_reach_the_disk_only_in_encrypted_form_and_only_a_reboot_needs_klammd() -> None:
    with Encrypted() as c:
        value, topic = write_markers(c)
        assert c.encryption()["state"] == "ENCRYPTED", c.encryption()
        assert all(value in c.segments(broker, f"{topic.decode()}-0")[0].read_bytes() for broker in (1, 2, 3))
        assert not find_on_disk(c, value) and not find_on_disk(c, topic)
        check_keys_are_forgotten(c)

        c.kill("klammd")
        pid, agent = c.pid(1), c.agent_of(1)
        c.kill(agent)
        kill_and_wait([pid], 10)
        c.start_agent(agent[-1])
        until(lambda: c.pid(1) != pid and f"pid={c.pid(1)}\n" in c.log(agent).rpartition("process_ready")[2], 30,
              "the broker restarts without klammd")

        c.switch_off()
        waits, launches = c.count_in_agent_logs("volume_needs_key"), c.count_in_agent_logs("process_launched")
        c.switch_on()
        until(lambda: c.count_in_agent_logs("volume_needs_key") == waits + len(c.folders()), 30, "all are locked")
        assert c.count_in_agent_logs("process_launched") == launches and not c.count_in_agent_logs("spawn_failed")
        c.start_klammd()
        assert list(records.consume(c.bootstrap, topic.decode(), 1, least=1).values()) == [value]
        c.delete()


def check_converted(c: Plain) -> None:
    assert c.encryption()["state"] == "ENCRYPTED", c.encryption()
    assert not [path for f in c.folders() for path in (f / "volume.img", f / "unencrypted") if path.exists()]


@long
@on_loop_devices
def a_conversion_under_load_removes_the_markers_from_the_disk() -> None:
    with Plain() as c:
        value, topic = write_markers(c)
        assert find_on_disk(c, value) == {"broker-1", "broker-2", "broker-3"}
        until(lambda: find_on_disk(c, topic) == {folder.name for folder in c.folders()}, 10, "all have the topic")
        with Load(c.bootstrap) as load:
            until(lambda: load.count >= 600, 30, "records flow")
            c.klamm("cluster", "encrypt", "orders")
            c.wait_until_active()
        check_converted(c)
        assert not find_on_disk(c, value) and not find_on_disk(c, topic)
        assert list(records.consume(c.bootstrap, topic.decode(), 1).values()) == [value]
        assert c.verify()["state"] == "ok"
        c.delete()


def kill_agents_in_each_phase(c: Plain, rng: random.Random) -> int:
    """Each phase of each volume is interrupted once. Every other time, the agent's processes are killed too."""
    interrupted, deadline = set(), time.monotonic() + 600
    while c.info()["State"] != "ACTIVE":
        assert time.monotonic() < deadline, c.encryption()
        for _ in range(50):
            for zone in "abc":
                events = re.findall(r"volume_conver\w+ id=\S+ ?\S*", c.log(f"agent-{zone}"))
                if not events or events[-1] in interrupted:
                    continue
                interrupted.add(events[-1])
                time.sleep(rng.uniform(0, 0.03))
                c.kill(f"agent-{zone}")
                if rng.random() < 0.5:
                    kill_and_wait(broker_pids(c.dir / f"agents/agent-{zone}"), 10)
                c.start_agent(zone)
            time.sleep(0.005)
    return len(interrupted)


@long
@on_loop_devices
def a_conversion_with_kills_keeps_single_replica_partitions() -> str:
    with Plain() as c:
        records.create_topic(c.bootstrap, "single", PARTITIONS, config={"segment.bytes": str(MIB)})
        acked: set[int] = set()
        stop = threading.Event()

        def produce() -> None:
            while not stop.is_set():
                numbers = range(len(acked), len(acked) + 3000)
                acked.update(records.produce(c.bootstrap, "single", PARTITIONS, numbers,
                                             **{"enable.idempotence": True, "log_level": 0}))
                stop.wait(0.3)

        thread = threading.Thread(target=produce)
        thread.start()
        try:
            until(lambda: len(acked) >= 12000, 60, "records flow")
            c.klamm("cluster", "encrypt", "orders", "--no-wait")
            kills = kill_agents_in_each_phase(c, random.Random(SEED))
        finally:
            stop.set()
            thread.join()
        check_converted(c)
        assert kills >= 2 * len(c.folders())
        records.check_equal(c.bootstrap, "single", PARTITIONS, len(acked))
        c.delete()
    return f"{kills} kills, {len(acked)} records, KLAMM_SEED={SEED}"


@long
@on_loop_devices
def a_conversion_that_fails_leaves_the_broker_running_on_its_volume() -> None:
    with Plain() as c:
        value, topic = write_markers(c)
        link = c.folder(2) / "data/link"
        link.symlink_to("meta.properties")
        done = c.klamm("cluster", "encrypt", "orders", ok=False)
        assert done.returncode and "only regular files" in done.stdout + done.stderr, done
        c.wait_until_active()
        assert (c.folder(2) / "volume.img").exists() and not (c.folder(2) / "encrypted.img").exists()
        link.unlink()
        c.klamm("cluster", "encrypt", "orders")
        check_converted(c)
        assert list(records.consume(c.bootstrap, topic.decode(), 1).values()) == [value]


@long
@on_loop_devices
def volumes_grow_under_load_and_return_deleted_blocks() -> None:
    with Encrypted() as c:
        pids = c.pids()
        with Load(c.bootstrap) as load:
            until(lambda: load.count >= 600, 30, "records flow")
            c.client().update_broker_storage(
                ClusterArn=c.info()["ClusterArn"], CurrentVersion=c.info()["CurrentVersion"],
                TargetBrokerEBSVolumeInfo=[{"KafkaBrokerNodeId": "All", "VolumeSizeGB": 20}])
            c.wait_until_active()
            count = load.count
            until(lambda: load.count > count + 300, 30, "records flow on")
        for broker in (1, 2, 3):
            space = os.statvfs(c.folder(broker) / "data")
            assert space.f_blocks * space.f_frsize > 19 * GIB
            assert (c.folder(broker) / "volume.limit").read_text() == f"{20 * GIB}\n"
        assert c.pids() == pids

        image, ballast = c.folder(1) / "encrypted.img", c.folder(1) / "data/ballast"
        ballast.write_bytes(bytes(64 * MIB))
        subprocess.run(["sync", "--file-system", ballast], check=True)
        allocated = image.stat().st_blocks * 512
        ballast.unlink()
        until(lambda: image.stat().st_blocks * 512 < allocated - 48 * MIB, 30, "the image has a hole again")


def shut_down(path: Path) -> None:
    """From now on, nothing reaches the disk: neither dirty pages nor the journal."""
    fd = os.open(path, os.O_RDONLY)
    fcntl.ioctl(fd, SHUT_DOWN, WITHOUT_FLUSH)
    os.close(fd)


def forge_boot_id(path: Path) -> None:
    """After a real power cut, the machine's boot ID would differ from the one on the volume."""
    with open(path, "r+") as file:
        file.write(str(uuid.uuid4()))
        file.flush()
        os.fsync(file.fileno())


@long
@on_loop_devices
def power_cuts_on_all_nodes_lose_no_acknowledged_record() -> str:
    with Encrypted() as c:
        config = {"klamm.durable.acks": "true", "min.insync.replicas": "2", "segment.bytes": str(MIB)}
        records.create_topic(c.bootstrap, "durable", PARTITIONS, replicas=3, config=config)
        acked: list[int] = []
        sent = 0
        for _ in range(3):
            c.wait_in_sync("durable", PARTITIONS)
            producer = Producer({"bootstrap.servers": c.bootstrap, "acks": "all", "log_level": 0})
            goal, deadline = len(acked) + 3000, time.monotonic() + 120
            while len(acked) < goal:
                assert time.monotonic() < deadline
                while len(producer) < 500:
                    producer.produce("durable", records.value(SEED, sent), partition=sent % PARTITIONS,
                                     on_delivery=lambda error, _, i=sent: error or acked.append(i))
                    sent += 1
                producer.poll(0.01)
            for path in c.dir.glob("agents/*/processes/*/*/data/.boot_id"):
                forge_boot_id(path)
            for zone in "abc":
                c.kill(f"agent-{zone}")
            for folder in c.folders():
                shut_down(folder / "data")
            c.switch_off()
            producer.poll(0)
            producer.purge()
            c.switch_on()
            records.wait_for_leaders(c.bootstrap, "durable", PARTITIONS, 90)
        c.wait_in_sync("durable", PARTITIONS)
        found = set(records.consume(c.bootstrap, "durable", PARTITIONS, least=len(acked)).values())
        assert all(records.value(SEED, i) in found for i in acked)
        assert c.verify()["state"] == "ok"
    return f"{len(acked)} acknowledged records"


@long
@on_loop_devices
def file_systems_that_shut_down_are_mounted_again_without_klammd() -> None:
    with Encrypted() as c:
        records.create_topic(c.bootstrap, "kept", PARTITIONS, replicas=3)
        assert len(records.produce(c.bootstrap, "kept", PARTITIONS, range(2000))) == 2000
        c.kill("klammd")
        pids, ready = c.pids(), c.count_in_agent_logs("process_ready")
        victims = [folder for folder in c.folders() if folder.parent == c.folder(3).parent]
        for folder in victims:
            shut_down(folder / "data")
        until(lambda: c.count_in_agent_logs("process_ready") >= ready + len(victims), 60, "they run again")
        assert all(c.pids()[f.name] != pids[f.name] and not (f / "volume.unclean").exists() for f in victims)
        c.wait_in_sync("kept", PARTITIONS)
        records.check_equal(c.bootstrap, "kept", PARTITIONS, 2000)


@long
@on_loop_devices
def verification_finds_damage_that_the_page_cache_hides() -> None:
    with Encrypted() as c:
        records.create_topic(c.bootstrap, "cached", 1, replicas=3)
        assert len(records.produce(c.bootstrap, "cached", 1, range(2000))) == 2000
        assert c.verify()["state"] == "ok"
        segment = c.segments(1, "cached-0")[0]
        subprocess.run(["sync", segment], check=True)
        good = segment.read_bytes()
        with open(segment, "rb") as file:
            block = struct.unpack("i", fcntl.ioctl(file, 1, struct.pack("i", 20)))[0]  # FIBMAP
        with open(c.folder(1) / "encrypted.img", "r+b") as image:
            os.pwrite(image.fileno(), bytes(4096), block * 4096)
            os.fsync(image.fileno())
        assert segment.read_bytes() == good
        assert c.verify()["state"] == "ok"
        until(lambda: c.events("REPLICA_"), 30, "the damage is reported")
        records.check_equal(c.bootstrap, "cached", 1, 2000)


class SmallEncryptedDisk(backing_test.SmallDisk):
    def prepare(self) -> None:
        super().prepare()
        with open(self.dir / "klammd.yaml", "a") as config:
            config.write("encryption_at_rest: required\n")


@long
def writes_stop_before_the_disk_is_full() -> str:
    return backing_test.writes_stop_before_a_shared_disk_is_full_and_resume(SmallEncryptedDisk)


@long
def writes_resume_when_a_topic_is_deleted() -> None:
    backing_test.deleting_a_topic_returns_its_blocks_and_writes_resume(SmallEncryptedDisk)


@long
def a_disk_that_fills_completely_leaves_identical_replicas() -> str:
    return backing_test.a_disk_that_fills_before_the_agent_reacts_leaves_identical_replicas(SmallEncryptedDisk)


@long
@on_loop_devices
def a_conversion_is_refused_on_a_node_without_room() -> None:
    with backing_test.SmallDisk() as c:
        done = c.klamm("cluster", "encrypt", "orders", ok=False)
        assert done.returncode and re.search(r"the node's disk has \d+ MiB free", done.stdout + done.stderr), done
        assert not list(c.disk.glob("processes/*/*/encrypted*"))


@long
@on_loop_devices
def an_agent_that_starts_on_a_full_disk_encrypts_once_there_is_space() -> None:
    with SmallEncryptedDisk() as c:
        c.klamm("cluster", "delete", "orders")
        c.kill("agent-c")
        assert subprocess.run(["fallocate", "-l", "2G", c.ballast], capture_output=True, check=False).returncode
        c.volume_driver = "auto"
        c.start_agent("c")

        def try_creation() -> str:
            return str(c.klamm("cluster", "create", "orders", "--dry-run", ok=False).stderr)

        until(lambda: "its disk is too full" in try_creation(), 30, "the node cannot encrypt", 0.2)
        assert "driver=directory chosen=auto" in c.log("agent-c")
        c.ballast.unlink()
        until(lambda: "its disk is too full" not in try_creation(), 60, "the node can encrypt", 0.2)
        c.create("orders")
        assert len(list(c.disk.glob("processes/*/*/encrypted.img"))) == 2


if __name__ == "__main__":
    run([
        markers_reach_the_disk_only_in_encrypted_form_and_only_a_reboot_needs_klammd,
        a_conversion_under_load_removes_the_markers_from_the_disk,
        a_conversion_with_kills_keeps_single_replica_partitions,
        a_conversion_that_fails_leaves_the_broker_running_on_its_volume,
        volumes_grow_under_load_and_return_deleted_blocks,
        power_cuts_on_all_nodes_lose_no_acknowledged_record,
        file_systems_that_shut_down_are_mounted_again_without_klammd,
        verification_finds_damage_that_the_page_cache_hides,
        writes_stop_before_the_disk_is_full,
        writes_resume_when_a_topic_is_deleted,
        a_disk_that_fills_completely_leaves_identical_replicas,
        a_conversion_is_refused_on_a_node_without_room,
        an_agent_that_starts_on_a_full_disk_encrypts_once_there_is_space,
    ])
