"""Faults of disks. Only one broker of a seed loses data, so every record keeps two good copies."""
import os
import random
import shutil
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from campaign import Campaign
from deployment import PRELOADS, Process
from plan import NoEffect, Row, Step
from process_faults import keep_stopped

INDEXES = (".index", ".timeindex", ".txnindex")


def evict_files(broker: Process) -> None:
    for path in broker.data.glob("*/0*"):
        with suppress(OSError), path.open("rb") as file:  # the broker deletes files meanwhile
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextmanager
def slow_disk(run: Campaign, step: Step) -> Iterator[str]:
    """The page cache is under pressure too, so that reads reach the disk."""
    broker, ms = run.klamm.find_process("broker", step.zones[0]), step.rng.choice((50, 150, 400))
    ending = threading.Event()

    def evict_repeatedly() -> None:
        while not ending.wait(0.5):
            with suppress(OSError):
                evict_files(broker)
    thread = threading.Thread(target=evict_repeatedly, daemon=True)
    thread.start()
    for name in ("slow-reads", "slow-syncs"):
        broker.host.write(f"{PRELOADS}/{name}", str(ms))
    yield f"reads and syncs take {ms} ms on {broker.host.name}"
    for name in ("slow-reads", "slow-syncs"):
        broker.host.write(f"{PRELOADS}/{name}", "")
    ending.set()
    thread.join()


@contextmanager
def fill_disk(run: Campaign, step: Step) -> Iterator[str]:
    """Allocates the free space without writing it, so the volume's sparse image does not grow."""
    broker = run.klamm.find_process("broker", step.zones[0])
    if not any(broker.folder.glob("*.img")) or broker.data.stat().st_dev == broker.folder.stat().st_dev:
        raise NoEffect(f"{broker} has no file system of its own")
    with tempfile.TemporaryFile(dir=broker.data) as filler:
        size, piece = 0, 1 << 30
        while piece >= 4096:
            try:
                os.posix_fallocate(filler.fileno(), size, piece)
                size += piece
            except OSError:
                piece //= 2
        yield f"the volume of {broker} is full"


def flip_byte(path: Path, rng: random.Random) -> None:
    """The first fields of a batch have no checksum, so only a comparison of replicas would find a change there."""
    with path.open("r+b") as file:
        data = file.read()
        position = len(data) - 1 - rng.randrange(min(len(data), 8))
        file.seek(position)
        file.write(bytes([data[position] ^ 0x55]))


def remove_segment(path: Path, _: random.Random) -> None:
    for file in path.parent.glob(f"{path.stem}.*"):
        file.unlink()


DAMAGES: dict[str, Callable[[Path, random.Random], None]] = {
    "deleted": lambda path, _: path.unlink(),
    "deleted with its siblings": remove_segment,
    "emptied": lambda path, _: os.truncate(path, 0),
    "truncated": lambda path, rng: os.truncate(path, rng.randrange(path.stat().st_size)),
    "altered": flip_byte,
}


def find_victim(run: Campaign) -> Process:
    return run.klamm.find_process("broker", run.plan.damaged_zone)


@contextmanager
def damage_files(run: Campaign, step: Step, suffixes: tuple[str, ...]) -> Iterator[str]:
    """Damages a file of one closed segment in each partition, while the broker is stopped."""
    broker, damaged = find_victim(run), []
    with keep_stopped(broker, step.rng.choice(("TERM", "TERM", "KILL"))):
        for folder in sorted(path for topic in run.setup.topics for path in broker.data.glob(f"{topic}-*[0-9]")):
            rng = random.Random(step.rng.random())
            files = [file for segment in sorted(folder.glob("*.log"))[:-1] for suffix in suffixes
                     if (file := segment.with_suffix(suffix)).exists() and file.stat().st_size]
            if files:
                file, damage = rng.choice(files), rng.choice([name for name in DAMAGES
                                                              if suffixes != INDEXES or "siblings" not in name])
                DAMAGES[damage](file, rng)
                damaged.append(f"{folder.name}/{int(file.stem)}{file.suffix} {damage}")
        if not damaged:
            raise NoEffect(f"{broker} had no closed segment")
        yield f"{broker}: {', '.join(damaged)}"


def erase_files(broker: Process, keeps_identity: bool) -> None:
    for path in broker.data.iterdir():
        if path.is_dir() and not (keeps_identity and path.name.startswith("__cluster_metadata")):
            shutil.rmtree(path)
        elif path.is_file() and not keeps_identity:
            path.unlink()


@contextmanager
def empty_volume(run: Campaign, step: Step) -> Iterator[str]:
    broker, keeps_identity = find_victim(run), step.rng.random() < 0.5
    with keep_stopped(broker, "KILL"):
        erase_files(broker, keeps_identity)
        yield f"{broker} loses {'all its replicas' if keeps_identity else 'every file'}"


DISK_FAULTS = [
    Row("slow-disk", 0.25, slow_disk, seconds=(6, 12)),
    Row("full-disk", 0.12, fill_disk, seconds=(1, 6)),
    # Another fault could leave the damaged replica as the only one with the newest records.
    Row("damaged-segment", 0.35, partial(damage_files, suffixes=(".log",)), alone=True),
    Row("damaged-index", 0.2, partial(damage_files, suffixes=INDEXES), alone=True),
    Row("emptied-volume", 0.12, empty_volume, alone=True),
]
