"""A managed Express cluster on MinIO loses its brokers' volumes, or a topic. Part of the slow suite object-stores."""
import os
import shutil
import signal
import time

from confluent_kafka.admin import AdminClient
from express import PARTITIONS, Transactor, check_transactions
from harness import PATIENCE, SEED, kill_and_wait, run, until
from managed_objects import Stored, count_records, create_topic, produce
from managed_restore_test import Clients, wait_for_new_point
from object_store_health_test import read_health
from object_stores import run_minio, use_server

LOSS_SECONDS_MAX = 30


def start_cluster(k, server, properties=b"num.partitions=1"):
    k.config.write_text(k.config.read_text() + "read_records: true\n")
    use_server(k.config, server)
    k.start_klammd()
    k.start_nodes()
    configuration = k.kafka.create_configuration(Name="settings", ServerProperties=properties)["Arn"]
    arn = k.create_express("orders", ConfigurationInfo={"Arn": configuration, "Revision": 1})
    k.wait_state(arn)
    create_topic(k.servers(arn), "events", PARTITIONS)
    create_topic(k.servers(arn), "state", PARTITIONS, cleanup_policy="compact")
    return arn, Clients(k.servers(arn))


def start_load(clients, histories):
    workers = [Transactor(clients, name, SEED + i, history) for i, (name, history) in enumerate(histories.items())]
    for w in workers:
        w.start()
    until(lambda: all(w.count_commits() for w in workers), 60, "each producer has committed")
    return workers


def stop_load(workers):
    for w in workers:
        w.is_stopping = True
    for w in workers:
        w.join(20 * PATIENCE)


def erase_brokers(k, arn):
    """The agents are paused, so that no broker restarts with some of its files."""
    agents = [child for name, child in k.children.items() if name != "klammd" and child.poll() is None]
    for agent in agents:
        os.kill(agent.pid, signal.SIGSTOP)
    kill_and_wait(k.pids(arn, "broker"), 10)
    for folder in k.process_dirs(arn, "broker"):
        for path in (folder / "data").iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    for agent in agents:
        os.kill(agent.pid, signal.SIGCONT)


def erased_volumes_are_recovered_without_a_command():
    with run_minio() as server, Stored() as k:
        arn, clients = start_cluster(k, server)
        create_topic(clients.servers, "bulk")
        produce(clients.servers, "bulk", 2000)
        histories = {f"p{i}": {} for i in range(4)}
        workers = start_load(clients, histories)
        wait_for_new_point(k)
        wait_for_new_point(k)
        time.sleep(7)  # most of an interval is lost
        erased_time = time.time()
        erase_brokers(k, arn)
        probe = Transactor(clients, "probe", SEED, histories.setdefault("probe", {}))
        probe.start()
        until(probe.count_commits, 60, "a new producer commits", 0.02)
        seconds = time.time() - erased_time
        stop_load([probe, *workers])

        committed = {(name, number): at for name in histories for number, at in histories[name].items() if at}
        kept = check_transactions(clients, histories, erased_time - LOSS_SECONDS_MAX)
        lost = [at for (name, number), at in committed.items() if number not in histories[name]]
        assert count_records(clients.servers, "bulk") == 2000
        assert len(k.run_json("topic", "read", "orders", "bulk", "--max", "3")["records"]) == 3
        until(lambda: read_health(k)["severity"] == "OK", 60, "health is OK again", 1)
        events = k.klamm("events", "orders").stdout
        assert "is empty or has been replaced" in events and "new records begin at offset" in events, events
        return (f"a transaction committed {seconds:.1f} s after the loss; {kept} are whole, and {len(lost)} of the "
                f"last {erased_time - min(lost, default=erased_time):.1f} s are lost")


def a_topic_that_was_deleted_long_ago_is_restored_beside_running_clients():
    """Two seconds stand for an hour."""
    schedule = b"klamm.express.history.interval.ms=2000\nklamm.express.history.retention.ms=600000"
    with run_minio() as server, Stored() as k:
        _, clients = start_cluster(k, server, schedule)
        create_topic(clients.servers, "payments")
        produce(clients.servers, "payments", 500)
        histories = {f"p{i}": {} for i in range(2)}
        workers = start_load(clients, histories)
        wait_for_new_point(k)
        admin = AdminClient({"bootstrap.servers": clients.servers, "log_level": 0})
        admin.delete_topics(["payments"])["payments"].result()
        for _ in range(8):  # the cleanup and the sweep have run by then
            wait_for_new_point(k)
        began = time.time()
        k.klamm("topic", "restore", "orders", "payments", "payments-again")
        seconds = time.time() - began
        assert count_records(clients.servers, "payments-again") == 500
        assert all(w.is_alive() for w in workers)
        stop_load(workers)
        return f"50 MB in {seconds:.1f} s; {check_transactions(clients, histories, time.time())} transactions are whole"


if __name__ == "__main__":
    run([erased_volumes_are_recovered_without_a_command,
         a_topic_that_was_deleted_long_ago_is_restored_beside_running_clients])
