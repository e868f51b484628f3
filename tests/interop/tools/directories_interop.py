"""Replicas in several log directories: moves between them, and what Apache Kafka's tools and requests are told."""
import json

from pair import Pair
from tools_interop import B, STEADY, wait_for_reassignments
from harness import until  # noqa: E402 (pair.py finds it)
from moving_test import alter, described, place  # noqa: E402
from recorded_suite import ENGINES, run_suite  # noqa: E402
from replication_test import set_on_brokers, write  # noqa: E402

DIRS = ("data", "more")
RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
pair = None


def move(broker, directory, topic, p):
    """AlterReplicaLogDirs; the error that both clusters return."""
    return pair.same_value(f"AlterReplicaLogDirs at broker {broker}: {topic}-{p} to {directory}",
                           lambda engine: alter(pair.clusters[engine].broker(broker), directory, topic, [p]))


def copies(engine):
    """(directory, lag, is future) for each copy of m-0 on broker 1."""
    return sorted((d, lag, future) for (d, topic, p), (_, lag, future)
                  in described(pair.clusters[engine].broker(1)).items() if (topic, p) == ("m", 0))


def wait_for_directory_moves():
    pair.wait("no broker has a future replica", lambda engine: not any(
        future for broker in pair.clusters[engine].brokers for _, _, future in described(broker).values()))


def same(tool, line, *words, **options):
    return pair.same(tool, line, *words, **options)


def complete(moves):
    """--verify also removes the throttles, so it runs once, after the waits."""
    wait_for_reassignments(pair)
    wait_for_directory_moves()
    text = same("reassign", f"{B} --verify {moves}")
    assert "in progress" not in text, text


def plan(name, *moves):
    """A file for each cluster, whose directories have paths of their own; what the words of a command name it by."""
    for engine, cluster in pair.clusters.items():
        partitions = [{"topic": topic, "partition": p, "replicas": replicas,
                       "log_dirs": [d if d in ("any", "/nowhere") else str(cluster.broker(b).dir / d)
                                    for b, d in zip(replicas, dirs)]}
                      for topic, p, replicas, dirs in moves]
        (cluster.dir / name).write_text(json.dumps({"partitions": partitions, "version": 1}))
    return f"--reassignment-json-file $D/{name}"


def lies(topic, p, where):
    """{broker: directory} on both clusters, in the end."""
    def there(cluster):
        return all(place(cluster.broker(b), topic, p) == d for b, d in where.items())

    def quiet(cluster):
        try:
            return there(cluster)
        except AssertionError:
            return False
    for engine, cluster in pair.clusters.items():
        until(lambda: quiet(cluster), 30, f"{topic}-{p} of {engine} is in {where}", 0.1)


def topics(name, assignment):
    same("topics", f"{B} --create --topic {name} --replica-assignment {assignment}")


def told(which="--topic-list m"):
    """What kafka-log-dirs says, in one order."""
    def one(engine):
        text = pair.one(engine, "log-dirs", *f"{B} --describe {which}".split())
        found = json.loads(text[text.index("{"):text.rindex("}") + 1])
        out = []
        for broker in found["brokers"]:
            for d in broker["logDirs"]:
                for p in d["partitions"]:
                    out.append((broker["broker"], d["logDir"], d["error"], p["partition"], p["offsetLag"], p["isFuture"]))
        return sorted(out, key=str)
    return pair.same_value(f"log-dirs {B} --describe {which}", one)


def a_wish_for_what_does_not_exist_yet_is_kept():
    for cluster in pair.clusters.values():
        until(lambda: described(cluster.broker(1)) is not None, 20, "it answers")
    for p, d in ((0, "data"), (1, "more")):
        assert move(1, d, "m", p) == "UNKNOWN_TOPIC_OR_PARTITION"
        assert move(2, d, "m", p) == "UNKNOWN_TOPIC_OR_PARTITION"
    topics("m", "1:2,2:1")
    lies("m", 0, {1: "data", 2: "data"})
    lies("m", 1, {1: "more", 2: "more"})
    assert len(told()) == 4


def refusals():
    topics("there", "2")
    for directory, topic, p in (("/nowhere", "m", 0), ("more", "nope", 0), ("more", "m", 9), ("more", "there", 0),
                                ("more", "x" * 230, 0), ("data", "m", 0)):
        move(1, directory, topic, p)


def directories_of_a_reassignment():
    for cluster in pair.clusters.values():
        assert not write(cluster, "m", 3000, 1000)
    moves = plan("moves", ("m", 0, [1, 2], ["more", "any"]), ("m", 1, [2, 1], ["data", "data"]))
    assert "Successfully started" in same("reassign", f"{B} --execute {moves}")
    lies("m", 0, {1: "more", 2: "data"})
    lies("m", 1, {1: "data", 2: "data"})
    complete(moves)
    told()
    same("reassign", f"{B} --execute {plan('nowhere', ('m', 0, [1, 2], ['/nowhere', 'any']))}")
    same("reassign", f"{B} --verify {plan('back', ('m', 0, [1, 2], ['data', 'more']))}")


def a_replica_comes_to_where_it_is_wanted():
    wider = plan("wider", ("m", 0, [1, 2, 3], ["more", "data", "more"]))
    assert "Successfully started" in same("reassign", f"{B} --execute {wider}")
    lies("m", 0, {1: "more", 2: "data", 3: "more"})
    complete(wider)


def future_replicas_are_told_of_and_called_off():
    for cluster in pair.clusters.values():
        set_on_brokers(cluster, RATE, "1000")
    assert move(1, "data", "m", 0) == "NONE"
    pair.wait("the future replica exists", lambda engine: any(future for _, _, future in copies(engine)))
    futures = pair.same_value("DescribeLogDirs at broker 1: m-0 while it moves", lambda engine: [
        (d, future) for d, lag, future in copies(engine) if not future or lag > 0])
    assert futures == [("data", True), ("more", False)], futures
    same("reassign", f"{B} --verify {plan('slow', ('m', 0, [1, 2, 3], ['data', 'any', 'any']))}")
    assert move(1, "more", "m", 0) == "NONE"
    pair.same_value("DescribeLogDirs at broker 1: m-0 after the move is cancelled",
                    lambda engine: [(d, future) for d, _, future in copies(engine)])
    for cluster in pair.clusters.values():
        set_on_brokers(cluster, RATE, "100000000")


def cordoned_directories():
    for node in (1, 2):
        for engine, cluster in pair.clusters.items():
            pair.one(engine, "configs", *f"{B} --alter --entity-type brokers --entity-name {node} --add-config".split(),
                     f"cordoned.log.dirs={cluster.broker(node).dir / 'data'}")
    assert move(1, "data", "m", 0) == "INVALID_REPLICA_ASSIGNMENT"
    move(2, "data", "m", 0)  # where it is
    move(2, "more", "m", 0)
    lies("m", 0, {2: "more"})
    wait_for_directory_moves()
    told()


if __name__ == "__main__":
    pair = Pair(1, 4, {**STEADY, "min.insync.replicas": 1}, DIRS, ENGINES)
    run_suite("directories", pair, [
        a_wish_for_what_does_not_exist_yet_is_kept, refusals, directories_of_a_reassignment,
        a_replica_comes_to_where_it_is_wanted, future_replicas_are_told_of_and_called_off, cordoned_directories])
