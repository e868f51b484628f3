"""Replicated klammds on bad days: a restored or lost etcd, wrong clocks, hung and damaged disks, and removals."""
import http.client
import json
import shutil
import signal
import sqlite3
import ssl
import subprocess
import time
import urllib.error
import urllib.request
from contextlib import closing
from pathlib import Path

import boto3
from botocore.config import Config
from harness import ROOT, cluster_request, kill_and_wait, long, pids_of, run, state_of, until
from object_stores import use_directory
from replicated import FIRST, Replicated
from replicated_test import (
    LONG_LEASE_S,
    NAMES,
    await_change,
    await_equal_databases,
    create_configuration,
    list_configurations,
    read_head,
    read_rows,
    refusal,
)


def get_readiness(parts, name):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://127.0.0.1:{parts.ports[name]}/ready", timeout=30) as response:
            return response.status
    except urllib.error.HTTPError as e:
        return e.code
    except OSError:
        return None


def find_member(parts, name):
    return next((m for m in parts.status().get("members", []) if m["name"] == name), {})


def create_user(parts, name, at=FIRST):
    """Returns the ID of the user's access key, and a function that makes clients with it."""
    iam = parts.sdk(at, "iam", attempts=10)
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="all", PolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return key["AccessKeyId"], lambda at, service="kafka": boto3.session.Session().client(
        service, endpoint_url=f"http://127.0.0.1:{parts.ports[at]}", region_name="us-east-1",
        aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"],
        config=Config(retries={"total_max_attempts": 1}, proxies={}))


def save_etcd(parts):
    parts.children["etcd1"].send_signal(signal.SIGSTOP)
    shutil.copytree(parts.etcd.home / "etcd1/var", parts.dir / "etcd-backup")
    parts.children["etcd1"].send_signal(signal.SIGCONT)


def replace_etcd(parts, is_empty=False):
    parts.kill("etcd1")
    shutil.rmtree(parts.etcd.home / "etcd1/var")
    if not is_empty:
        shutil.copytree(parts.dir / "etcd-backup", parts.etcd.home / "etcd1/var")
    parts.start_etcd()


def a_removed_klammd_stays_out_but_its_replacement_joins():
    with Replicated() as parts:
        parts.start_etcd()
        parts.start_klammd()
        assert get_readiness(parts, FIRST) == 200
        parts.convert(lease_s=LONG_LEASE_S)
        parts.join("second")
        parts.await_standbys(1)
        assert get_readiness(parts, FIRST) == get_readiness(parts, "second") == 200
        parts.children["second"].terminate()
        parts.children["second"].wait()
        parts.command(FIRST, "etcd", "remove", "second")
        parts.configs["second"].write_text(parts.configs["second"].read_text().replace("name: second", "name: other"))
        parts.start_member("second")
        until(lambda: "klammd_removed" in parts.log("second") and parts.listens("second"), 30, "it has noticed")
        assert "was removed" in refusal(list_configurations, parts.sdk("second"))[1]
        assert get_readiness(parts, "second") == 503 and parts.states() == {FIRST: "LEADER"}
        parts.kill("second")
        shutil.rmtree(parts.dir / "second")
        parts.join("second")
        parts.await_standbys(1)


@long
def an_agent_reveals_that_the_leader_has_older_data():
    with Replicated().start_all(lease_s=5) as parts:
        key, make_client = create_user(parts, "leaver")
        await_equal_databases(parts, *NAMES)
        parts.kill("third")
        save_etcd(parts)
        create_configuration(parts.sdk(FIRST, attempts=10), "newer")
        parts.sdk(FIRST, "iam", attempts=10).delete_access_key(UserName="leaver", AccessKeyId=key)
        parts.create_cluster("newer")
        await_equal_databases(parts, FIRST, "second")
        for name in (FIRST, "second", "agent-a", "agent-b", "agent-c"):
            parts.kill(name)
        replace_etcd(parts)
        parts.start_member("third")
        parts.at("third").await_leader()
        make_client("third").list_clusters()  # nothing shows the loss yet
        other_key, make_other_client = create_user(parts, "other", "third")
        parts.sdk("third", "iam").delete_access_key(UserName="other", AccessKeyId=other_key)
        for zone in "abc":
            parts.start_agent(zone)
        until(lambda: "an agent has seen" in parts.status().get("rollback", {}).get("reason", ""), 60, "the loss shows")
        parts.await_agents()
        for client in (make_client("third"), make_other_client("third")):
            assert refusal(client.list_clusters)[0] == 403
        assert "continues from older data" in parts.klamm("doctor", ok=False).stdout

        # The newer data is still there, and the operator returns to it.
        parts.start_member(FIRST)
        until(lambda: "commits that etcd lacks" in find_member(parts, FIRST).get("reason", ""), 30, "it is blocked")
        assert "stop the other klammds" in parts.command(FIRST, "etcd", "convert", "--replace", ok=False).stderr
        parts.children["third"].terminate()
        parts.children["third"].wait()
        parts.command(FIRST, "etcd", "convert", "--replace")
        parts.start_member("third")
        parts.at(FIRST).await_standbys(1)
        parts.await_agents()
        assert list_configurations(parts.client()) == ["newer"] and "rollback" not in parts.status()
        parts.klamm("topic", "create", "newer", "works")
        assert b"other" in parts.database("third").with_suffix(".db.replaced").read_bytes()


@long
def a_lost_etcd_is_rebuilt_from_the_newest_copy():
    with Replicated().start_all(agents=False) as parts:
        parts.children["third"].terminate()
        parts.children["third"].wait()
        parts.command(FIRST, "etcd", "remove", "third")
        term = read_head(parts)["term"]
        for n in range(2):
            parts.kill("second")
            create_configuration(parts.sdk(FIRST, attempts=10), f"newer-{n}")
            replace_etcd(parts, is_empty=True)
            parts.start_member("second")
            until(lambda: parts.states() == {FIRST: "BLOCKED", "second": "BLOCKED"}, 30, "both have registered")
            assert find_member(parts, FIRST)["position"]["commit"] > find_member(parts, "second")["position"]["commit"]
            assert "klammd klammd has newer" in parts.command("second", "etcd", "convert", "--replace", ok=False).stderr
            assert "safeguards of a restore" in parts.command(FIRST, "etcd", "convert", "--replace").stdout
            parts.await_standbys(1)
        assert term < read_head(parts)["term"] < term + 20
        assert len(list(parts.database("second").parent.glob("klammd.db.replaced*"))) == 2
        parts.start_member("third")
        until(lambda: "klammd_removed" in parts.log("third"), 30, "the removal has outlasted etcd")
        assert list_configurations(parts.sdk("second", attempts=10)) == ["newer-0", "newer-1"]


@long
def newer_data_that_was_down_during_a_conversion_is_kept():
    with Replicated().start_all(agents=False) as parts:
        await_equal_databases(parts, *NAMES)
        parts.kill("third")
        create_configuration(parts.sdk(FIRST, attempts=10), "newer")
        await_equal_databases(parts, FIRST, "second")
        parts.kill(FIRST)
        parts.kill("second")
        replace_etcd(parts, is_empty=True)
        parts.start_member("third")
        until(lambda: parts.at("third").states() == {"third": "BLOCKED", FIRST: "DOWN", "second": "DOWN"}, 30,
              "it lists the absent klammds")
        assert "position of klammd second is unknown" in parts.command("third", "etcd", "convert", "--replace").stdout
        parts.start_member("second")
        until(lambda: "commits that etcd lacks" in find_member(parts, "second").get("reason", ""), 30, "it is blocked")
        assert parts.await_leader() == "third" and len(read_rows(parts.database("second"))["configuration"]) == 1
        parts.command("third", "etcd", "convert", "--replace")
        parts.await_standbys(1)
        assert len(read_rows(parts.database("second").with_suffix(".db.replaced"))["configuration"]) == 1


@long
def a_klammd_without_etcd_denies_nothing_and_gives_no_secret_to_users():
    with Replicated().start_all(agents=False) as parts:
        _, make_client = create_user(parts, "reader")
        parts.sdk(FIRST, "secretsmanager", attempts=10).create_secret(Name="password", SecretString="text")
        arn = create_configuration(parts.sdk(FIRST, attempts=10), "kept")
        await_equal_databases(parts, *NAMES)
        parts.kill("etcd1")
        until(lambda: all(get_readiness(parts, name) == 503 for name in NAMES), 30, "no klammd is ready")
        described = make_client("second").describe_configuration(Arn=arn)
        assert described["ResponseMetadata"]["HTTPHeaders"]["x-klamm-stale"] == "true"
        assert "out of date" in parts.at("second").klamm("config", "list").stderr
        assert parts.klamm("cluster", "describe", "gone", ok=False).returncode == 3
        for call in (lambda: parts.sdk("second").describe_configuration(Arn=arn.replace("kept", "gone")),
                     lambda: parts.sdk("second", "iam").get_user(UserName="gone"),
                     lambda: parts.sdk("second", "ec2").describe_vpcs(VpcIds=["vpc-0"]),
                     lambda: parts.sdk("second", "secretsmanager").describe_secret(SecretId="gone"),
                     lambda: make_client("second", "secretsmanager").get_secret_value(SecretId="password"),
                     make_client("second", "sts").get_session_token):
            status, message = refusal(call)
            assert status == 503 and "may be out of date" in message, message
        assert parts.sdk("second", "secretsmanager").get_secret_value(SecretId="password")["SecretString"] == "text"
        assert find_member(parts, "second")["position"]["commit"] > 0


@long
def without_etcd_a_node_gets_only_its_own_keys_that_are_not_revoked():
    def find_keys():
        """Returns {(node, cluster's UUID): request} for the brokers."""
        documents = [json.loads(text) for _, text in read_rows(parts.database("second"))["resource"]]
        return {(name.split()[1], name.split("/")[0]): {"id": name.split()[0], "keyId": entries[0]["id"]}
                for d in documents if isinstance(d, dict) and d.get("managed")
                for name, entries in d["volumes"].items() if "/broker-" in name}

    def count_keys(node, request):
        data = parts.dir / "agents" / node
        tls = ssl.create_default_context(cafile=data / "identity/ca.crt")
        tls.load_cert_chain(data / "identity/agent.crt", data / "identity/agent.key")
        body = {"installation": (data / "installation").read_text().strip(), "processes": [request]}
        with closing(http.client.HTTPSConnection("127.0.0.1", parts.ports["second"] + 2, context=tls)) as connection:
            connection.request("POST", "/agent/v1/unlock", json.dumps(body))
            response = connection.getresponse()
            return response.status, len(json.load(response).get("keys", []))
    with Replicated().start_all() as parts:
        parts.await_agents()
        kms, uuids = parts.sdk(FIRST, "kms", attempts=10), {}
        for name in ("enabled", "disabled"):
            key, request = kms.create_key()["KeyMetadata"]["Arn"], cluster_request(name)
            request["EncryptionInfo"]["EncryptionAtRest"] = {"DataVolumeKMSKeyId": key}
            uuids[name] = parts.sdk(FIRST, attempts=10).create_cluster(**request)["ClusterArn"].split("/")[-1]
        keys = until(lambda: len(found := find_keys()) == 6 and found, 30, "the standby has the keys")
        kms.disable_key(KeyId=key)
        parts.kill("agent-c")
        until(lambda: not parts.klamm("node", "remove", "agent-c", "--data-is-lost", ok=False).returncode, 60,
              "the node is removed")
        await_equal_databases(parts, *NAMES)
        parts.kill("etcd1")
        until(lambda: get_readiness(parts, "second") == 503, 30, "it has lost etcd")
        assert count_keys("agent-a", keys["agent-a", uuids["enabled"]]) == (200, 1)
        assert count_keys("agent-a", keys["agent-a", uuids["disabled"]]) == (200, 0)
        assert count_keys("agent-a", keys["agent-b", uuids["enabled"]]) == (200, 0)
        assert count_keys("agent-c", keys["agent-c", uuids["enabled"]]) == (410, 0)


@long
def express_brokers_get_the_key_of_the_object_store_without_etcd():
    with Replicated() as parts:
        use_directory(parts.configs[FIRST])
        with parts.configs[FIRST].open("a") as config:
            config.write("encryption_at_rest: on\n")
        parts.start_all().await_agents()
        request, kafka = cluster_request("express"), parts.sdk(FIRST, attempts=10)
        del request["BrokerNodeGroupInfo"]["StorageInfo"]
        request["BrokerNodeGroupInfo"]["InstanceType"] = "express.m7g.large"
        arn = kafka.create_cluster(**request)["ClusterArn"]
        until(lambda: state_of(kafka, arn) == "ACTIVE", 60, "ACTIVE")
        await_equal_databases(parts, *NAMES)
        for name in ("etcd1", *NAMES, "agent-a", "agent-b", "agent-c"):
            parts.kill(name)
        kill_and_wait(pids_of(parts.dir, "klamm-broker"), 10)
        for zone in "abc":
            parts.start_agent(zone)
        until(lambda: len(pids_of(parts.dir, "klamm-broker")) == 3, 30, "the controllers run")
        time.sleep(2)
        assert len(pids_of(parts.dir, "klamm-broker")) == 3, "the brokers need no key"
        parts.start_member("third")
        until(lambda: len(pids_of(parts.dir, "klamm-broker")) == 6, 60, "the brokers run")


@long
def a_leader_whose_clock_jumps_is_replaced():
    with Replicated().start_all(agents=False) as parts:
        library, clock = parts.dir / "wall_clock.so", parts.dir / "off_by"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, ROOT / "tests/integration/wall_clock.c"], check=True)
        clock.write_text("120")
        parts.kill("second")
        parts.spawn("second", "env", f"LD_PRELOAD={library}", f"KLAMM_WALL_CLOCK={clock}", parts.build / "klammd",
                    "--config", parts.configs["second"])
        until(lambda: get_readiness(parts, "second") == 200, 30, "it runs")
        until(lambda: not parts.klamm("control", "handover", "second", ok=False).returncode, 30, "2 minutes are fine")
        parts.await_standbys()
        clock.write_text(str(1200 * 86400))  # the certificates of the others have expired
        until(lambda: "minutes ahead of" in find_member(parts, "second").get("reason", ""), 30, "it is blocked")
        assert parts.await_leader() != "second" and read_head(parts)["term"] < 20
        assert "its clock" in parts.klamm("doctor", ok=False).stdout
        clock.write_text("0")
        parts.await_standbys()


@long
def a_leader_whose_disk_hangs_is_replaced():
    with Replicated() as parts:
        data_dir, image = parts.dir / "klammd", parts.dir / "disk.img"
        data_dir.mkdir()
        for command in (["truncate", "-s", "256M", image], ["mkfs.ext4", "-q", image], ["mount", image, data_dir]):
            subprocess.run(command, check=True)
        parts.start_all(agents=False)
        parts.klamm("control", "handover", FIRST)
        subprocess.run(["fsfreeze", "-f", data_dir], check=True)
        try:
            seconds = await_change(parts, "second")
        finally:
            subprocess.run(["fsfreeze", "-u", data_dir], check=True)
        parts.at("second").await_standbys()
        await_equal_databases(parts, *NAMES)
        return f"{seconds:.0f} s"


@long
def a_standby_replaces_its_damaged_database():
    with Replicated().start_all(agents=False, lease_s=LONG_LEASE_S) as parts:
        create_configuration(parts.client(), "kept")
        await_equal_databases(parts, *NAMES)
        with closing(sqlite3.connect(parts.database("second"))) as db:
            db.execute("PRAGMA wal_checkpoint(TRUNCATE)")
            (page,) = db.execute("SELECT rootpage FROM sqlite_schema WHERE name = 'configuration'").fetchone()
        with parts.database("second").open("r+b") as file:
            file.seek((page - 1) * 4096)
            file.write(bytes(4096))
        parts.database("third").unlink()
        until(lambda: all("database_set_aside" in parts.log(name) for name in NAMES[1:]), 60, "both have noticed")
        assert parts.database("second").with_suffix(".db.damaged").exists()
        for name in NAMES[1:]:
            until(lambda name=name: "replica_loaded" in parts.log(name).split("database_set_aside")[-1], 30, "a reload")
        parts.await_standbys()
        parts.klamm("control", "handover", "second")
        assert list_configurations(parts.sdk("second")) == ["kept"]


@long
def agents_stay_with_a_klammd_that_is_restored_on_a_standby():
    with Replicated().start_all(lease_s=LONG_LEASE_S) as parts:
        parts.klamm("control", "handover", "second")
        parts.at("second").await_agents()
        (parts.dir / "passphrase").write_text("correct horse battery")
        backup = (parts.dir / "backup", "--passphrase-file", parts.dir / "passphrase")
        parts.command("second", "backup", *backup)
        for name in NAMES:
            parts.kill(name)
        shutil.rmtree(parts.database("second").parent)
        parts.command("second", "restore", *backup)
        parts.start_member("second")
        until(lambda: sum("generation" in path.read_text() for path in parts.dir.glob("agents/*/*/klammd.json")) == 3,
              60, "the agents have reached it")
        parts.kill("agent-a")
        parts.start_agent("a")
        parts.await_agents()


@long
def klammds_of_the_last_release_are_upgraded_one_at_a_time():
    def upgrade(name):
        parts.children[name].terminate()
        parts.children[name].wait()
        parts.start_member(name)
        until(lambda: find_member(parts.at(name), name).get("version", old) != old, 30, f"{name} is new")
        parts.at(name).await_standbys()

    def hand_over(name):
        parts.klamm("control", "handover", name)
        parts.at(name).await_standbys()
        parts.await_agents()
        create_configuration(parts.client(), f"change-{len(list_configurations(parts.client()))}")
        await_equal_databases(parts, *NAMES)
    with Replicated() as parts:
        current = parts.build
        parts.build = Path(subprocess.run([ROOT / "tests/upgrade/released.sh", "0.3.0"], check=True, text=True,
                                          stdout=subprocess.PIPE).stdout.strip())
        parts.broker_program = parts.build / "klamm-broker"
        parts.start_all(lease_s=LONG_LEASE_S).create_cluster("old")
        term, old = read_head(parts)["term"], find_member(parts, FIRST)["version"]
        parts.build = current
        upgrade("second")
        hand_over("second")
        assert read_head(parts)["term"] == term + 1
        parts.kill("agent-a")
        parts.start_agent("a")
        hand_over("third")  # the release drops what it does not know from the head
        hand_over("second")
        upgrade("third")
        upgrade(FIRST)
        hand_over(FIRST)
        parts.klamm("topic", "create", "old", "new")
        assert read_head(parts)["generation"] == 0
        assert not [path for name in NAMES for path in parts.database(name).parent.glob("klammd.db.*")]


if __name__ == "__main__":
    run([a_removed_klammd_stays_out_but_its_replacement_joins, an_agent_reveals_that_the_leader_has_older_data,
         a_lost_etcd_is_rebuilt_from_the_newest_copy, a_klammd_without_etcd_denies_nothing_and_gives_no_secret_to_users,
         a_leader_whose_clock_jumps_is_replaced, a_leader_whose_disk_hangs_is_replaced,
         a_standby_replaces_its_damaged_database, agents_stay_with_a_klammd_that_is_restored_on_a_standby,
         klammds_of_the_last_release_are_upgraded_one_at_a_time,
         without_etcd_a_node_gets_only_its_own_keys_that_are_not_revoked,
         newer_data_that_was_down_during_a_conversion_is_kept,
         express_brokers_get_the_key_of_the_object_store_without_etcd], together=2)
