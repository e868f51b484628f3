"""Tiered storage against MinIO and SeaweedFS. Part of the slow suite object-stores."""
import sys

from harness import ROOT, run, until
from tiered import TieredCluster
from tiered_test import UNKNOWN_SERVER_ERROR, consume, fill, log_of, number, start_topic

sys.path.insert(0, str(ROOT / "tests/objects"))
from servers import Proxy, run_minio, run_seaweedfs, write_credentials  # noqa: E402


def make_cluster(server, endpoint=None):
    return TieredCluster({"klamm.remote.endpoint": endpoint or server.endpoint, "klamm.remote.bucket": server.bucket,
                          "klamm.remote.prefix": "tiered", "klamm.remote.ca.file": server.ca_file or "",
                          "klamm.remote.credentials.file": server.credentials_file})


def check_life_of_a_topic(server):
    with make_cluster(server) as c:
        start_topic(c, {"segment.bytes": "10000000"}, 25000)
        assert len(server.list_objects("tiered/")) == 2
        assert number(consume(c, 25000)) == list(range(25000))
        admin = c.admin()
        admin.delete_topics(["t"])["t"].result()
        until(lambda: not server.list_objects("tiered/"), 30, "the bucket is empty", 0.1)


def a_topic_is_tiered_to_minio_with_tls():
    with run_minio(tls=True) as server:
        check_life_of_a_topic(server)


def a_topic_is_tiered_to_seaweedfs():
    with run_seaweedfs() as server:
        check_life_of_a_topic(server)


def a_store_that_hangs_delays_neither_clients_nor_a_shutdown():
    with run_minio() as server, Proxy(server.port) as proxy, make_cluster(server, proxy.endpoint) as c:
        local, leader = start_topic(c), c.leader("t")
        proxy.hang()
        fill(c, "t")
        assert c.read_batches(leader, "t", local, 7000)
        waited = c.fetch(leader, "t", 0)
        assert (waited["error_code"], waited["records"]) == (0, b""), waited
        assert all((b.dir / f"data/t-0/{local:020d}.log").exists() for b in c.brokers)
        assert leader.terminate() and leader.process.returncode == 0
        leader.start()
        proxy.forward()
        c.wait_whole("t")
        assert c.wait_tiered("t") > local
        assert number(consume(c, 7000)) == 2 * list(range(3500))


def refused_credentials_are_reported_and_can_be_replaced():
    with run_minio() as server, make_cluster(server) as c:
        local, leader = start_topic(c), c.leader("t")
        write_credentials(server.credentials_file, secret_key="not-the-secret")
        fill(c, "t")
        until(lambda: "task=upload error=UNAUTHENTICATED" in log_of(leader), 30, "the refusal is logged")
        assert until(lambda: c.fetch(leader, "t", 0)["error_code"], 20, "the read fails") == UNKNOWN_SERVER_ERROR
        assert "not-the-secret" not in log_of(leader)
        write_credentials(server.credentials_file)
        assert c.wait_tiered("t") > local


if __name__ == "__main__":
    run([a_topic_is_tiered_to_minio_with_tls, a_topic_is_tiered_to_seaweedfs,
         a_store_that_hangs_delays_neither_clients_nor_a_shutdown,
         refused_credentials_are_reported_and_can_be_replaced], together=2)
