"""The table of operations. Each must succeed, even while a fault overlaps with it."""
import json
import re
import time
from contextlib import ExitStack
from typing import Any

import service
from campaign import Campaign
from control_plane import MEMBERS
from deployment import CLUSTER, Deployment, wait_for
from disk_faults import erase_files
from features import TIERED, count_encrypted
from installation import install
from plan import NoEffect, Row, Step
from process_faults import pause_agent
from store_faults import STORE_USERS, hold_request
from violations import RECOVERY_SECONDS
from workload import MAIN_TOPIC

OPERATION_SECONDS = 3 * RECOVERY_SECONDS
RESTORED_TOPIC = f"{MAIN_TOPIC}-restored"


def run_operation(klamm: Deployment, *words: str) -> None:
    """Does not rely on the command's own wait, because klammd can be down for a while."""
    arn = re.search(r"arn:\S+cluster-operation/[\w/-]+", klamm.change(*words, "--no-wait"))[0]

    def find_result() -> dict[str, Any] | None:
        operation = klamm.query("operation", "describe", arn)
        return operation if operation and "endTime" in operation else None
    operation = wait_for(find_result, f"`klamm {' '.join(words)}` ends", OPERATION_SECONDS, 1)
    assert operation["operationState"].endswith("_COMPLETE"), f"`klamm {' '.join(words)}` failed: {operation}"


def request_when_safe(klamm: Deployment, *words: str) -> None:
    """klammd refuses to stop a node while an overlapping fault makes that unsafe."""
    refusals = []

    def is_accepted() -> bool:
        with klamm.api_lock:
            done = klamm.try_command(*words, "--no-wait")
        refusals[:] = [done.stderr]
        return not done.returncode
    try:
        wait_for(is_accepted, f"`klamm {' '.join(words)}` is accepted", every=1)
    except AssertionError as e:
        raise AssertionError(f"{e}: {refusals[0]}") from e


def scale_cluster(run: Campaign, step: Step) -> str:
    sizes = step.rng.choice(([6], [6, 3]))
    for size in sizes:
        run_operation(run.klamm, "cluster", "scale", CLUSTER, "--brokers", str(size))
    return f"scaled to {' and '.join(map(str, sizes))} brokers"


def drain_node(run: Campaign, step: Step) -> str:
    klamm, old, new = run.klamm, f"{step.zones[0]}-1", f"{step.zones[0]}-2"
    klamm.add_node(new)
    request_when_safe(klamm, "node", "drain", old)

    def find_result() -> dict[str, Any] | None:
        drain = (klamm.query("node", "drain", old, "--status", "--no-wait") or {}).get("drain")
        return drain if drain and drain["state"] != "running" else None
    drain = wait_for(find_result, f"the drain of {old} ends", OPERATION_SECONDS, 1)
    assert drain["state"] == "done", f"the drain of {old} failed: {drain}"
    return f"moved {drain['movesDone']} processes from {old} to {new}"


def maintain_node(run: Campaign, step: Step) -> str:
    klamm = run.klamm
    node = klamm.list_processes("broker", step.zones[0])[0].host.name
    request_when_safe(klamm, "node", "maintenance", "start", node)
    wait_for(lambda: klamm.describe_node(node).get("adminState") == "IN_MAINTENANCE", f"{node} is in maintenance",
             OPERATION_SECONDS, 1)
    time.sleep(step.seconds)
    klamm.change("node", "maintenance", "end", node, "--no-wait")
    wait_for(lambda: klamm.describe_node(node).get("adminState") == "IN_SERVICE", f"{node} is in service",
             OPERATION_SECONDS, 1)
    return f"{node} was in maintenance for {step.seconds} s"


def restart_cluster(run: Campaign, _: Step) -> str:
    run_operation(run.klamm, "cluster", "restart", CLUSTER)
    return "restarted all brokers and controllers"


def upgrade_programs(run: Campaign, _: Step) -> str:
    """Follows docs/guides/upgrade.md."""
    klamm = run.klamm
    for host in run.lab.hosts.values():
        unit = "klamm-agent" if host.zone else "klammd"
        if host.name == "client" or host.name in klamm.later:
            install(host, run.tools.programs)
            continue
        service.stop(host, unit)
        install(host, run.tools.programs)
        service.start(host, unit)
        klamm.wait_for_api()
    wait_for(lambda: all(node["state"] == "CONNECTED" for node in klamm.query("node", "list")), "all agents connect")
    for cluster in klamm.query("cluster", "list"):
        run_operation(klamm, "cluster", "restart", cluster["clusterName"])
    old = [str(process) for process in klamm.list_processes()
           if "deleted" in process.host.path(f"/proc/{process.find_pid()}/exe").readlink().name]
    assert not old, f"{old} still run the released program"
    return "all processes run the new programs"


def enable_tiering(run: Campaign, _: Step) -> str:
    run_operation(run.klamm, "cluster", "tier", CLUSTER)
    for topic, config in run.setup.topics.items():
        if "cleanup.policy" not in config:
            run.configure("topic", topic, TIERED)
    run.is_tiered = True
    return "the cluster and its topics are tiered"


def encrypt_volumes(run: Campaign, _: Step) -> str:
    run_operation(run.klamm, "cluster", "encrypt", CLUSTER)
    with run.klamm.api_lock:
        return count_encrypted(run)


def hand_over(run: Campaign, step: Step) -> str:
    leader, _ = run.control_plane.await_health()
    successor = step.rng.choice([name for name in MEMBERS if name != leader])
    with run.klamm.api_lock:
        run.klamm.klamm("control", "handover", successor)
        run.klamm.wait_for_api()
    return f"from {leader} to {successor}"


def read_group_offsets(run: Campaign) -> dict[str, dict[int, int]]:
    groups = run.list_clients(("transactions", "classic-group", "consumer-group"))
    return {group: run.read_offsets(group) for group in groups}


def await_point(run: Campaign) -> None:
    pattern, now_ms = re.compile(rf"{run.klamm.folder}/.*/points/\d+_(\d+)"), time.time() * 1000
    wait_for(lambda: any(int(found[1]) > now_ms for key in list(run.store.objects) if (found := pattern.search(key))),
             "a new restore point")


def empty_volumes(run: Campaign, step: Step) -> str:
    """No client runs any more, so nothing may be lost. The store fails meanwhile, and a recovering broker dies."""
    offsets, brokers = read_group_offsets(run), run.klamm.list_processes("broker")
    await_point(run)
    run.find_crashes()
    with ExitStack() as stack:
        for host in {broker.host.name: broker.host for broker in brokers}.values():
            stack.enter_context(pause_agent(host))
        pids = [broker.send_signal("KILL") for broker in brokers]
        wait_for(lambda: not any(b.find_pid() == pid for b, pid in zip(brokers, pids, strict=True)), "the brokers end")
        for broker in brokers:
            erase_files(broker, keeps_identity=False)
    share = step.rng.choice((0, 0.3))
    run.store.choose_error = lambda: "SlowDown" if step.rng.random() < share else None
    with hold_request(run, "pack-read", RECOVERY_SECONDS) as victim:
        time.sleep(step.rng.random())
    time.sleep(step.rng.uniform(0, 0.2))
    victim.send_signal("KILL")
    time.sleep(step.seconds)
    run.store.choose_error = lambda: None
    run.reconnect()
    run.scan_topics("recovered")
    assert (after := read_group_offsets(run)) == offsets, f"the recovery changed the offsets {offsets} to {after}"
    await_point(run)
    return f"{len(brokers)} brokers lost every file, and {victim} was killed during the recovery"


def restore_topic(run: Campaign, _: Step) -> str:
    """No client runs any more, so the copy must have the same records at the same offsets."""
    await_point(run)
    run.klamm.change("topic", "restore", CLUSTER, MAIN_TOPIC, RESTORED_TOPIC, "--timeout", str(OPERATION_SECONDS))
    copies = run.read_topics(dict(run.connection), [RESTORED_TOPIC])
    for copy, source in zip(copies, run.read_topics(dict(run.connection), [MAIN_TOPIC]), strict=True):
        assert copy["complete"] and copy["records"] == source["records"], f"partition {copy['partition']} differs"
    return f"{sum(len(copy['records']) for copy in copies)} records of {MAIN_TOPIC} were restored"


def restore_cluster(run: Campaign, _: Step) -> str:
    """No client runs any more, so the restored cluster must have everything."""
    klamm, offsets = run.klamm, read_group_offsets(run)
    await_point(run)
    run.find_crashes()
    for host in klamm.list_nodes():
        if host.name[-1] != "3":
            host.off()
    for zone in "abc":
        klamm.add_node(f"{zone}-3")
    wait_for(lambda: any(point["clusterName"] == CLUSTER and point["restorable"]
                         for point in klamm.query("cluster", "restorable")), "the cluster is restorable", every=2)
    restored = klamm.klamm("cluster", "restore", CLUSTER, "restored", "--timeout", str(OPERATION_SECONDS), "-o", "json")
    run.connect("restored", json.loads(restored)["clusterArn"])
    run.scan_topics("restored")
    assert (after := read_group_offsets(run)) == offsets, f"the restore changed the offsets {offsets} to {after}"
    return f"restored on new nodes, with the offsets of {len(offsets)} groups"


def delete_topics(run: Campaign, _: Step) -> str:
    """Kills the broker that deletes the objects. Another broker, or its next run, must finish the work."""
    topics = [topic for topic, config in run.setup.topics.items() if "cleanup.policy" not in config]
    ids = [run.topic_ids[topic] for topic in topics]

    def list_keys() -> list[str]:
        return [key for key in list(run.store.objects) if any(f"/topics/{topic}." in key for topic in ids)]

    def request_deletion() -> None:
        for future in run.admin.delete_topics(topics, request_timeout=RECOVERY_SECONDS).values():
            future.result()
    if not (before := len(list_keys())):
        raise NoEffect("the topics had no objects")
    run.reconnect()  # an idle connection to a host that has rebooted fails at its next use
    with hold_request(run, "deletion", RECOVERY_SECONDS, request_deletion) as broker:
        broker.send_signal("KILL")
    wait_for(lambda: not list_keys(), "the objects of the deleted topics are gone")
    return f"{before} objects were deleted, although {broker} was killed meanwhile"


OPERATIONS = [
    Row("upgrade", 0.1, upgrade_programs, phase="first"),
    Row("enable-tiering", 0.7, enable_tiering, excludes=("tiering", "express")),
    Row("scale", 0.2, scale_cluster),
    Row("drain", 0.15, drain_node),
    Row("maintenance", 0.2, maintain_node, seconds=(0, 4)),
    Row("restart", 0.2, restart_cluster),
    Row("encrypt", 0.3, encrypt_volumes, excludes=("encryption", *STORE_USERS)),
    Row("handover", 0.5, hand_over, needs=("standbys",)),
    Row("emptied-volumes", 0.4, empty_volumes, needs=("express",), seconds=(0, 5), phase="last"),
    Row("restore", 0.5, restore_cluster, needs=("express",), excludes=("emptied-volumes",), phase="last"),
    Row("delete-topics", 0.3, delete_topics, needs=("tiering", "enable-tiering", "short-history"),
        excludes=("emptied-volumes", "restore"), phase="last"),
    Row("restore-topic", 0.4, restore_topic, needs=("express",), excludes=("restore", "delete-topics"), phase="last"),
]
