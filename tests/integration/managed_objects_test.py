"""How klammd gives clusters their object store, and deletes their objects."""
import json
import re
import shutil
import subprocess

from harness import cluster_request, kill_and_wait, long, run, until
from managed_objects import MARKER, Stored, count_records, create_topic, produce
from object_stores import Proxy, find_folder, run_minio, set_object_store, use_directory, use_server, write_credentials


def list_files(folder):
    return [path for path in folder.rglob("*") if path.is_file()]


def refusal_of_start(k):
    done = subprocess.run([k.build / "klammd", "--config", k.config], capture_output=True, text=True, timeout=120,
                          check=False)
    assert done.returncode == 1, done
    return done.stderr


def read_data_key(k, arn):
    with open(f"/proc/{k.pids(arn, 'broker')[0]}/fd/5", "rb") as f:
        return f.read()


def test_an_encrypted_cluster_uses_a_directory_and_leaves_nothing():
    with Stored() as k:
        root = use_directory(k.config)
        k.config.write_text(k.config.read_text() + "encryption_at_rest: on\n")
        k.start_klammd()
        k.start_nodes()
        arn = k.create_express("orders")
        k.wait_state(arn)
        folder, servers = root / find_folder(arn), k.servers(arn)
        create_topic(servers, "t")
        produce(servers, "t", 100)
        until(lambda: list(folder.rglob("*.segment")), 30, "an upload")
        assert all(MARKER not in path.read_bytes() for path in folder.rglob("*.segment"))
        key = read_data_key(k, arn)
        assert re.fullmatch(b"[0-9a-f]{64}", key)
        on_disk = subprocess.run(["grep", "-rlF", "-D", "skip", "--exclude=*.img", key, k.dir], capture_output=True,
                                 check=False)
        assert not on_disk.stdout, on_disk

        # A new agent takes the key from its running broker, so it can restart that broker without klammd.
        k.kill("klammd")
        k.kill("agent-a")
        k.start_agent("a")
        until(lambda: k.log("agent-a").count("process_adopted") >= 2, 10, "the agent has adopted its processes")
        before = k.pids(arn, "broker")
        ready = k.log("agent-a").count("process_launched")
        kill_and_wait([int((d / "pid").read_text().split()[0]) for d in k.process_dirs(arn, "broker")], 10)
        until(lambda: k.log("agent-a").count("process_launched") > ready and len(k.pids(arn, "broker")) == 3, 30,
              "all brokers run again")
        assert not set(before) & set(k.pids(arn, "broker"))
        assert count_records(servers, "t") == 100

        set_object_store(k.config)
        assert f"cluster orders has its objects in file://{root};" in refusal_of_start(k)
        set_object_store(k.config, endpoint=f"file://{root}", prefix="other")
        assert "object_store.moved_from" in refusal_of_start(k)
        set_object_store(k.config, endpoint=f"file://{root}", prefix="other", moved_from=f"file://{root}")
        assert "cannot find the objects of cluster orders at the new location" in refusal_of_start(k)
        use_directory(k.config)
        k.start_klammd()

        neighbor = root / f"{find_folder(arn)}0/v1/object"
        neighbor.parent.mkdir(parents=True)
        neighbor.write_text("kept")
        k.kafka.delete_cluster(ClusterArn=arn)
        until(lambda: "objects_deleted" in k.log("klammd"), 30, "the objects are deleted")
        assert list_files(root) == [neighbor]
        k.kill("klammd")
        (folder / "v1").mkdir(parents=True)
        (folder / "v1/late.segment").write_text("an upload that landed late")
        k.start_klammd()
        until(lambda: not folder.exists(), 20, "the late upload is deleted")
        assert list_files(root) == [neighbor]


@long
def test_replaced_credentials_reach_isolated_brokers_over_tls():
    with run_minio(tls=True) as server, Stored() as k:
        credentials = write_credentials(k.dir / "s3", secret_key="a-wrong-secret")
        use_server(k.config, server, credentials_file=credentials, prefix="site/one")
        k.start_klammd()
        k.start_nodes()
        arn = k.create_express("orders")
        k.wait_state(arn)
        servers, pids = k.servers(arn), k.pids(arn)
        create_topic(servers, "t")
        produce(servers, "t", 100)
        until(lambda: "cluster_description_not_stored" in k.log("klammd"), 30, "klammd reports the wrong key")
        assert not server.list_objects("site/")
        shutil.copy(server.credentials_file, credentials)
        prefix = f"site/one/{find_folder(arn)}/"
        until(lambda: {".segment", ".json"} <= {key[key.rfind("."):] for key in server.list_objects(prefix)}, 60,
              "uploads", 0.2)
        assert k.pids(arn) == pids
        secret = re.search(r"aws_secret_access_key *= *(\S+)", credentials.read_text())[1]
        searched = [k.dir / name for name in ("agents", "logs", "klammd")]
        holders = subprocess.run(["grep", "-rlF", "-D", "skip", secret, *searched],
                                 capture_output=True, text=True, check=True).stdout.split()
        assert {path.rsplit("/", 1)[1] for path in holders} == {"wanted.json", "object-store-credentials"}, holders
        assert all((k.dir / path).stat().st_mode & 0o007 == 0 for path in holders)
        assert secret not in json.dumps(k.describe(arn), default=str)


@long
def test_a_deletion_outlasts_an_outage_and_a_crash():
    with run_minio() as server, Stored() as k:
        with Proxy(server.port) as proxy:
            former = f"{proxy.endpoint}/{server.bucket}"
            use_server(k.config, server, endpoint=proxy.endpoint)
            k.start_klammd()
            k.start_nodes()
            arn = k.create_express("orders")
            k.wait_state(arn)
            create_topic(k.servers(arn), "t")
            produce(k.servers(arn), "t", 100)
            until(lambda: any(key.endswith(".segment") for key in server.list_objects("clusters/")), 30,
                  "an upload", 0.2)
        k.kafka.delete_cluster(ClusterArn=arn)
        k.wait_state(arn, "GONE")
        until(lambda: "objects_not_deleted" in k.log("klammd"), 60, "klammd reports the outage")
        k.kill("klammd")
        use_server(k.config, server, moved_from=former)
        k.start_klammd()
        until(lambda: not server.list_objects("clusters/"), 30, "the objects are deleted", 0.2)


@long
def test_a_data_key_that_is_newer_than_the_backup_is_recovered():
    with Stored() as k:
        use_directory(k.config)
        k.start_klammd()
        k.start_nodes()
        kms = k.client("kms")
        kms_key = kms.create_key()["KeyMetadata"]["Arn"]
        request = cluster_request("orders")
        request["EncryptionInfo"]["EncryptionAtRest"] = {"DataVolumeKMSKeyId": kms_key}
        arn = k.kafka.create_cluster(**request)["ClusterArn"]
        plain = k.create_express("plain")
        k.wait_state(arn)
        k.wait_state(plain)
        assert "would stay unencrypted" in k.klamm("cluster", "encrypt", "plain", ok=False).stderr
        k.run_klammd("backup", "local")
        k.klamm("cluster", "tier", "orders")
        key = read_data_key(k, arn)

        k.go_back_to("local")
        until(lambda: all("klamm.remote" not in (d / "server.properties").read_text() for d in k.process_dirs(arn)), 60,
              "the brokers return to the backup's settings", 0.2)
        k.wait_state(arn)
        k.klamm("cluster", "tier", "orders")
        assert read_data_key(k, arn) == key

        kms.disable_key(KeyId=kms_key)
        k.kill_nodes()
        k.start_nodes()
        until(lambda: len(k.pids(plain)) == 6, 30, "the unencrypted cluster runs again")
        assert not k.pids(arn, "broker")
        kms.enable_key(KeyId=kms_key)
        until(lambda: len(k.pids(arn, "broker")) == 3, 30, "the brokers get their key")


if __name__ == "__main__":
    run([test for name, test in list(globals().items()) if name.startswith("test_")])
