"""Faults of the object store, and of brokers during their requests to it."""
import queue
import re
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from campaign import Campaign
from deployment import CLUSTER, Process, wait_for
from plan import NoEffect, Row, Step
from process_faults import keep_paused, keep_stopped
from violations import RECOVERY_SECONDS
from workload import MAIN_TOPIC

STORE_USERS = ("tiering", "express", "enable-tiering")
REQUESTS = {"upload": re.compile(r"PUT \S+\.segment "), "marker": re.compile(r"PUT \S+\.start "),
            "deletion": re.compile(r"POST \S+\?delete|DELETE "), "pack-read": re.compile(r"GET \S+\.pack ")}
DAMAGES = ("missing", "truncated", "altered")
trap_lock = threading.Lock()


@contextmanager
def expect_requests(run: Campaign) -> Iterator[None]:
    before = run.proxy.requests
    yield
    if run.proxy.requests == before:
        raise NoEffect("the store got no request")


@contextmanager
def hold_request(run: Campaign, kind: str, seconds: float,
                 cause: Callable[[], None] = lambda: None) -> Iterator[Process]:
    """Yields the broker that sends the next request of this kind. The request reaches the store after the block."""
    caught: queue.Queue[str] = queue.Queue()
    first, released = threading.Lock(), threading.Event()

    def observe_request(address: str, line: str) -> None:
        if REQUESTS[kind].match(line) and first.acquire(blocking=False):
            caught.put(address)
            released.wait()
    with trap_lock:
        run.proxy.observer = observe_request
        try:
            cause()
            try:
                address = caught.get(timeout=seconds)
            except queue.Empty:
                raise NoEffect(f"no broker sent a request for the next {kind}") from None
            # If the host has several brokers, this can be another one.
            brokers = [broker for broker in run.klamm.list_processes("broker") if broker.host.address == address]
            if not brokers:
                raise NoEffect(f"the {kind} did not come from a broker")
            yield brokers[0]
        finally:
            run.proxy.observer = lambda address, line: None
            released.set()


@contextmanager
def interrupt_request(run: Campaign, step: Step, pauses: bool) -> Iterator[str]:
    """The request arrives late, possibly when another broker leads."""
    kind = step.rng.choice(["upload", "marker", "deletion"] if "retention" in run.plan else ["upload"])
    with hold_request(run, kind, 15) as broker, keep_paused(broker) if pauses else keep_stopped(broker, "KILL"):
        yield f"{'SIGSTOP' if pauses else 'SIGKILL'} to {broker} during its {kind}"


@contextmanager
def stop_store(run: Campaign, step: Step) -> Iterator[str]:
    """Requests that time out while the store hangs still take effect afterwards."""
    hangs = step.rng.random() < 0.5
    (run.proxy.hang if hangs else run.proxy.refuse)()
    yield "the store hangs" if hangs else "the store closes all connections"
    run.proxy.forward()


@contextmanager
def slow_store(run: Campaign, step: Step) -> Iterator[str]:
    with expect_requests(run):
        run.proxy.delay = step.rng.choice((0.1, 0.5, 1.5))
        yield f"the store delays each request by {run.proxy.delay} s"
        run.proxy.delay = 0


@contextmanager
def fail_requests(run: Campaign, step: Step, codes: tuple[str, ...]) -> Iterator[str]:
    code, share = step.rng.choice(codes), step.rng.choice((0.3, 0.7, 1))
    with expect_requests(run):
        run.store.choose_error = lambda: code if step.rng.random() < share else None
        yield f"the store answers {share:.0%} of the requests with {code}"
        run.store.choose_error = lambda: None


def damage_data(data: bytes, damage: str, position: float) -> bytes | None:
    at = int(len(data) * position)
    return {"missing": None, "truncated": data[:at],
            "altered": data[:at] + bytes([data[at] ^ 0x55]) + data[at + 1:]}[damage]


def match_main_objects(run: Campaign) -> re.Pattern[str]:
    return re.compile(rf"/topics/{run.topic_ids[MAIN_TOPIC]}\..*\.segment$")


@contextmanager
def damage_objects(run: Campaign, step: Step) -> Iterator[str]:
    """An object can be the only copy. Readers must get errors instead of a gap, until an operator restores it."""
    damage, objects = step.rng.choice(DAMAGES), run.store.objects
    deadline = time.monotonic() + 10
    while not (keys := sorted(filter(match_main_objects(run).search, list(objects)))) and time.monotonic() < deadline:
        time.sleep(0.2)
    saved = {key: data for key in keys[step.rng.randrange(2)::2] if (data := objects.get(key))}
    if not saved:
        raise NoEffect("the store had no object")
    for key, data in saved.items():
        if (damaged := damage_data(data, damage, step.rng.random())) is None:
            objects.pop(key, None)
        else:
            objects[key] = damaged
    yield f"{len(saved)} objects are {damage}"
    objects.update(saved)


@contextmanager
def damage_uploads(run: Campaign, step: Step) -> Iterator[str]:
    """The store confirms objects that it has not stored intact. The replicas still have the records."""
    damage, pattern, keys = step.rng.choice(DAMAGES), match_main_objects(run), []

    def alter_upload(key: str, data: bytes) -> bytes | None:
        if not pattern.search(key) or step.rng.random() < 0.5:
            return data
        keys.append(key)
        return damage_data(data, damage, step.rng.random())
    run.store.alter_upload = alter_upload
    yield f"half of the new objects of {MAIN_TOPIC} are {damage}"
    run.store.alter_upload = lambda key, data: data
    if not keys:
        raise NoEffect("no object was uploaded")


@contextmanager
def lose_backup(run: Campaign, step: Step) -> Iterator[str]:
    """Damages for good what the brokers also have on disk. Kept points stay damaged until they expire."""
    tiered = [run.topic_ids[topic] for topic, config in run.setup.topics.items() if "cleanup.policy" not in config]
    damage, objects, count = step.rng.choice(DAMAGES), run.store.objects, 0
    for key, data in objects.copy().items():
        if key.endswith((".pack", ".segment")) and not any(topic in key for topic in tiered) and data:
            count += 1
            if (damaged := damage_data(data, damage, step.rng.random())) is None:
                objects.pop(key, None)
            else:
                objects[key] = damaged
    if not count:
        raise NoEffect("the store had no pack")
    yield f"{count} packs and copies are {damage}"

    def is_repaired() -> bool:
        result = run.klamm.query("cluster", "verify", CLUSTER, "--timeout", str(RECOVERY_SECONDS))
        return bool(result) and not result["lostObjects"]
    wait_for(is_repaired, "the objects are replaced, and the damaged points have expired", every=3)


STORE_FAULTS = [
    Row("store-down", 0.25, stop_store, needs=STORE_USERS, seconds=(1, 8)),
    Row("slow-store", 0.15, slow_store, needs=STORE_USERS, seconds=(3, 8)),
    Row("throttled-store", 0.2, partial(fail_requests, codes=("SlowDown",)), needs=STORE_USERS, seconds=(3, 8)),
    Row("store-errors", 0.12, partial(fail_requests, codes=("InternalError", "SignatureDoesNotMatch")),
        needs=STORE_USERS, seconds=(2, 6)),
    Row("kill-in-request", 0.25, partial(interrupt_request, pauses=False), needs=STORE_USERS, seconds=(0, 4),
        repeats=2),
    Row("pause-in-request", 0.2, partial(interrupt_request, pauses=True), needs=STORE_USERS, seconds=(2, 6)),
    Row("damaged-objects", 0.15, damage_objects, needs=STORE_USERS, seconds=(3, 8)),
    Row("damaged-uploads", 0.15, damage_uploads, needs=STORE_USERS, seconds=(3, 6), alone=True),
    Row("lost-backup", 0.4, lose_backup, needs=("short-history",), alone=True),
]
