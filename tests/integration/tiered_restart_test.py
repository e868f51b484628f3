"""New replicas of tiered topics when the newest object is damaged or missing."""
import shutil

from exposition import answers, scrape
from express import ExpressCluster
from harness import long, run, until
from tiered import EARLIEST_LOCAL, LATEST_TIERED, TIERED, TieredCluster
from tiered_limits_test import EXPORTER_PORT, make_monitored_cluster
from tiered_test import fill, log_of, start_topic

INDEX_POSITION, STATE_POSITION = 10, -20


def damage(path, position=STATE_POSITION):
    content = bytearray(path.read_bytes())
    content[position] ^= 1
    path.write_bytes(content)


def empty_follower(c):
    follower = next(b for b in c.brokers if b is not c.leader("t"))
    assert follower.terminate()
    shutil.rmtree(follower.dir)
    follower.format()
    follower.start()
    return follower


def replace_follower(c):
    follower = empty_follower(c)
    until(lambda: "replica_bootstrapped" in log_of(follower), 30, "the bootstrap")
    c.wait_whole("t")
    return follower


def check_replacement(c, spoil):
    fill(c, "t", 3000)
    active = int(max(c.leader("t").dir.glob("data/t-0/*.log")).stem)
    until(lambda: c.offset("t", LATEST_TIERED) == active - 1, 30, "the uploads")
    replace_follower(c)  # a Standard leader has now compared the objects, so it must notice later damage
    expected, newest = c.read_batches(c.leader("t"), "t", 0, 3000), c.objects()[-1]
    spoil(newest)
    follower = replace_follower(c)
    assert not newest.exists()
    assert "remote_producers_lost" not in log_of(follower)
    assert c.read_batches(follower, "t", 0, 3000) == expected


def an_express_leader_replaces_a_damaged_object_for_a_new_replica():
    with ExpressCluster({"klamm.express.upload.bytes": 1}) as c:
        c.topic("t")
        fill(c, "t", 3000)
        until(lambda: c.offset("t", LATEST_TIERED) == 2999, 30, "the uploads")
        expected, newest = c.read_batches(c.leader("t"), "t", 0, 3000), c.objects()[-1]
        damage(newest)
        follower = empty_follower(c)  # if it fetches during the replacement, it replicates instead of restarting
        c.wait_whole("t")
        until(lambda: not newest.exists(), 30, "the damaged object is deleted")
        assert "remote_producers_lost" not in log_of(follower)
        assert c.read_batches(follower, "t", 0, 3000) == expected

        follower = replace_follower(c)  # the replacement object must supply the state
        assert "remote_producers_lost" not in log_of(follower)
        assert c.read_batches(follower, "t", 0, 3000) == expected


@long
def a_leader_replaces_an_object_that_was_lost_after_its_comparison():
    for spoil in (damage, lambda path: path.unlink()):
        with TieredCluster({"follower.fetch.last.tiered.offset.enable": "true"}) as c:
            c.topic("t", config={**TIERED, "local.retention.bytes": "-1"})
            check_replacement(c, spoil)


def read_epochs(node):
    return (node.dir / "data/t-0/leader-epoch-checkpoint").read_text()


def check_restart_without_object(spoil):
    with TieredCluster() as c:
        c.topic("t", config=TIERED)
        for _ in range(2):
            fill(c, "t", 1500)
            leader = c.leader("t")
            assert leader.terminate()
            leader.start()
            c.wait_whole("t")
        fill(c, "t", 3000)
        c.wait_tiered("t")
        leader, newest = c.leader("t"), c.objects()[-1]
        lost_base = int(newest.name.split("_")[1])
        expected = c.read_batches(leader, "t", 0, lost_base)
        spoil(newest)
        follower = replace_follower(c)
        assert "remote_producers_lost" in log_of(follower)
        assert int(read_epochs(leader).split()[1]) >= 3
        until(lambda: read_epochs(follower) == read_epochs(leader), 10, "the follower has the leader's epochs")
        assert c.read_batches(follower, "t", 0, lost_base) == expected
        assert c.read_batches(follower, "t", c.offset("t", EARLIEST_LOCAL), 6000)


def a_new_replica_asks_for_the_epochs_if_only_a_damaged_object_has_them():
    check_restart_without_object(damage)


@long
def a_new_replica_asks_for_the_epochs_if_their_object_is_missing():
    check_restart_without_object(lambda path: path.unlink())


def count_failed_bootstraps(c, node):
    address = f"{c.net.address[node.host]}:{EXPORTER_PORT}"
    until(lambda: answers(address), 10, "the exporter listens")
    page = scrape(address)
    return page.value("kafka_server_BrokerTopicMetrics_Count", name="BuildRemoteLogAuxStateErrorsPerSec") or 0


@long
def a_wrong_key_is_not_mistaken_for_damage():
    c = make_monitored_cluster()
    key = c.extra["klamm.remote.key.file"] = c.dir / "key"
    key.write_text("11" * 32)
    with c:
        start_topic(c)
        key.write_text("22" * 32)
        follower = empty_follower(c)
        until(lambda: count_failed_bootstraps(c, follower) >= 3, 30, "three failed bootstraps")
        assert "replica_bootstrapped" not in log_of(follower)
        key.write_text("11" * 32)
        damage(c.objects()[-1], INDEX_POSITION)
        assert "remote_producers_lost" in log_of(replace_follower(c))


if __name__ == "__main__":
    run([an_express_leader_replaces_a_damaged_object_for_a_new_replica,
         a_leader_replaces_an_object_that_was_lost_after_its_comparison,
         a_new_replica_asks_for_the_epochs_if_only_a_damaged_object_has_them,
         a_new_replica_asks_for_the_epochs_if_their_object_is_missing,
         a_wrong_key_is_not_mistaken_for_damage], together=2)
