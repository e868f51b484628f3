"""Several klammds share their state through etcd: setup, failover, and what etcd's limits do to them."""
import base64
import json
import random
import shutil
import signal
import socket
import sqlite3
import ssl
import subprocess
import threading
import time
import unittest
import urllib.error
import urllib.request
from contextlib import closing
from pathlib import Path

from botocore.exceptions import BotoCoreError, ClientError
from etcd_servers import encode
from harness import ROOT, SEED, check_speed, long, pids_of, run, state_of, until
from replicated import FIRST, Replicated

LONG_LEASE_S = 60  # for tests in which no lease may expire by accident
NAMES = (FIRST, "second", "third")
assert_raises = unittest.TestCase().assertRaises


def read_rows(path):
    """Returns every replicated row, in the order in which klammd loads it."""
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as db:
        db.execute("BEGIN")
        tables = db.execute("SELECT name FROM sqlite_schema WHERE type = 'table' AND name != 'replica'").fetchall()
        return {name: db.execute(f"SELECT * FROM {name} NOT INDEXED").fetchall() for (name,) in tables}


def await_equal_databases(parts, *names):
    until(lambda: all(read_rows(parts.database(name)) == read_rows(parts.database(names[0])) for name in names[1:]),
          30, f"the databases of {names} are equal")


def read_head(parts):
    return json.loads(parts.etcd.read_all("etcd1", "/klamm/control/")["/klamm/control/head"])


def create_configuration(client, name):
    return client.create_configuration(Name=name, ServerProperties=b"num.partitions=2")["Arn"]


def list_configurations(client):
    return [k["Name"] for page in client.get_paginator("list_configurations").paginate()
            for k in page["Configurations"]]


def refusal(call, *arguments):
    """Returns the status and the message, or None if the call succeeds or gets no response."""
    try:
        call(*arguments)
    except ClientError as e:
        return e.response["ResponseMetadata"]["HTTPStatusCode"], e.response["Error"]["Message"]
    except BotoCoreError:
        pass
    return None


def await_change(parts, name):
    """Returns the seconds until the klammd accepts a change."""
    began, client = time.monotonic(), parts.sdk(name, "iam")

    def is_accepted():
        try:
            return client.create_user(UserName=f"probe-{time.monotonic_ns()}")
        except (BotoCoreError, ClientError):
            return None
    until(is_accepted, 30, f"{name} accepts a change", 0.02)
    return time.monotonic() - began


def the_gateway_supports_tls_leases_and_watches():
    with Replicated() as parts:
        parts.start_etcd()
        etcd = parts.etcd
        with assert_raises((urllib.error.URLError, OSError)):
            anonymous = ssl.create_default_context(cafile=etcd.client / "ca.crt")
            urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(
                context=anonymous)).open(f"{etcd.urls['etcd1']}/v3/maintenance/status", b"{}", 10)
        with etcd.open("etcd1", "watch", {"create_request": {"key": encode("key")}}, 60) as watch:
            assert json.loads(watch.readline())["result"]["created"]
            lease = etcd.call("etcd1", "lease/grant", {"TTL": 60})["ID"]
            etcd.call("etcd1", "kv/put", {"key": encode("key"), "value": encode("value"), "lease": lease})
            assert json.loads(watch.readline())["result"]["events"][0]["kv"]["value"] == encode("value")
            assert etcd.call("etcd1", "lease/keepalive", {"ID": lease})["result"]["TTL"] == "60"
            etcd.call("etcd1", "kv/lease/revoke", {"ID": lease})
            assert json.loads(watch.readline())["result"]["events"][0]["type"] == "DELETE"
        return f"etcd {etcd.status('etcd1')['version']}"


def the_journal_keeps_its_contract():
    with Replicated() as parts:
        parts.start_etcd()
        files = {"ca_file": "ca.crt", "cert_file": "client.crt", "key_file": "client.key"}
        section = {"endpoints": parts.etcd.urls["etcd1"], "name": "test",
                   **{key: str(parts.etcd.client / name) for key, name in files.items()}}
        done = subprocess.run([parts.build / "tests/etcd/journal_contract"], capture_output=True, text=True,
                              env=parts.env() | {"KLAMM_TEST_ETCD": json.dumps(section)}, check=False)
        assert done.returncode == 0, done.stdout + done.stderr


def a_commit_that_etcd_delays_takes_effect_once():
    """The request is repeated while etcd is frozen, and etcd then receives every copy."""
    with Replicated() as parts:
        parts.start_etcd()
        parts.start_klammd()
        parts.convert(lease_s=9)  # an attempt ends after 1.5 s
        kafka = parts.client()
        arn = create_configuration(kafka, "counted")
        for revision in (2, 3):
            parts.children["etcd1"].send_signal(signal.SIGSTOP)
            threading.Timer(1.8, parts.children["etcd1"].send_signal, [signal.SIGCONT]).start()
            assert kafka.update_configuration(Arn=arn, ServerProperties=b"")["LatestRevision"]["Revision"] == revision
        assert parts.log(FIRST).count("klammd_restarting") == 1  # for the conversion


def the_head_and_the_body_of_a_response_share_a_tls_record():
    """boto3 takes a response for a success with no fields if klammd dies between the two."""
    with Replicated() as parts:
        parts.start_klammd()
        tls = ssl.create_default_context(cafile=parts.dir / "klammd/pki/ca.crt")
        with tls.wrap_socket(socket.create_connection(("127.0.0.1", parts.port + 1)), server_hostname="localhost") as s:
            s.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
            assert s.recv(1 << 16).endswith(b'{"status":"ok"}')


def a_running_installation_converts_hands_over_and_reverts_without_restarting_a_broker():
    with Replicated() as parts:
        parts.start_etcd()
        arn = parts.start().create_cluster("confidential-name")
        brokers = sorted(pids_of(parts.dir, "klamm-broker"))
        assert parts.status().get("mode") == "SINGLE"
        assert "klammd klammd is the leader" in parts.convert(lease_s=LONG_LEASE_S)
        parts.join("second")
        parts.join("third")
        parts.await_standbys()
        for name in NAMES:
            create_configuration(parts.sdk(name), f"at-{name}")
            assert state_of(parts.sdk(name), arn) == "ACTIVE"
        assert "klammd leads; 2 of 2 standbys are ready; 1 of 1 etcd" in parts.at("third").klamm("health").stdout
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{parts.endpoint}/metrics") as page:
            assert b'klamm_control_plane_member_state{member="third",state="STANDBY"} 1' in page.read()

        assert "second is the leader" in parts.klamm("control", "handover", "second").stdout
        parts.await_agents()
        parts.klamm("topic", "create", "confidential-name", "after-handover")
        assert len(parts.command("third", "token", "create").stdout.strip()) == 48
        await_equal_databases(parts, *NAMES)
        parts.command("second", "etcd", "token")
        stored = b"".join(key.encode() + value for key, value in parts.etcd.read_all("etcd1").items())
        key_line = (parts.dir / "klammd/pki/ca.key").read_bytes().splitlines()[1]
        for secret in (b"confidential-name", b"PRIVATE KEY", key_line, (parts.dir / "secret").read_bytes()):
            assert secret not in stored and base64.b64encode(secret)[:-4] not in stored

        assert "stop and disable the other" in parts.command("third", "etcd", "revert", ok=False).stderr
        for name in (FIRST, "second"):
            parts.children[name].terminate()
            assert parts.children[name].wait() == 0
        until(lambda: parts.status().get("leader") == "third", 30, "a leader that stops gives its lease up")
        parts.await_agents()
        parts.command("third", "etcd", "revert")
        until(lambda: parts.status().get("mode") == "SINGLE", 30, "the last klammd runs alone")
        assert not parts.etcd.read_all("etcd1", "/klamm/data/")
        parts.kill("etcd1")
        parts.kill("agent-a")  # its --server is the first klammd
        parts.start_agent("a")
        parts.await_agents()
        assert list_configurations(parts.client()) == [f"at-{name}" for name in NAMES]
        assert "after-handover" in parts.klamm("topic", "list", "confidential-name").stdout
        assert sorted(pids_of(parts.dir, "klamm-broker")) == brokers


def make_replicator_request(iam):
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "kafka.amazonaws.com"}}
    role = iam.create_role(RoleName="copy", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17",
                                                                                 "Statement": [trust]}))
    sides = [{"ApacheKafkaCluster": {"ApacheKafkaClusterId": name, "BootstrapBrokerString": "broker.invalid:9092"}}
             for name in ("old", "new")]
    flow = {"SourceKafkaClusterId": "old", "TargetKafkaClusterId": "new", "TargetCompressionType": "NONE",
            "TopicReplication": {"TopicsToReplicate": ["t"]},
            "ConsumerGroupReplication": {"ConsumerGroupsToReplicate": []}}
    return {"ReplicatorName": "once", "ServiceExecutionRoleArn": role["Role"]["Arn"], "KafkaClusters": sides,
            "ReplicationInfoList": [flow]}


def a_retry_gets_the_first_result_from_the_next_leader():
    def call_twice(service, call):
        results = []
        for name in ("second", "third"):
            client = parts.sdk(name, service)
            client.meta.events.register("before-send", lambda request, **_: request.headers.update(
                {"amz-sdk-invocation-id": "the-same-call"}))
            results.append({k: v for k, v in call(client).items() if k != "ResponseMetadata"})
            parts.at(name).klamm("control", "handover")
            parts.await_standbys()
        assert results[0] == results[1], results
    with Replicated().start_all(agents=False, lease_s=LONG_LEASE_S) as parts:
        parts.sdk(FIRST, "iam").create_user(UserName="alice")
        call_twice("iam", lambda iam: iam.create_access_key(UserName="alice"))
        call_twice("kafka", lambda kafka: kafka.create_configuration(Name="once", ServerProperties=b"num.partitions=2"))
        request = make_replicator_request(parts.sdk(FIRST, "iam"))
        call_twice("kafka", lambda kafka: kafka.create_replicator(**request))
        assert len(parts.sdk(FIRST).list_replicators()["Replicators"]) == 1
        assert len(parts.sdk(FIRST, "iam").list_access_keys(UserName="alice")["AccessKeyMetadata"]) == 1
        assert refusal(create_configuration, parts.sdk(FIRST), "once")[0] == 409  # another call is no retry


def a_frozen_leader_is_replaced_and_commits_nothing_when_it_wakes():
    """The test ends the lease in etcd, so the old leader still believes in it, and only the fence stops it."""
    with Replicated().start_all(lease_s=LONG_LEASE_S) as parts:
        arn = parts.create_cluster("kept")
        parts.children[FIRST].send_signal(signal.SIGSTOP)
        late = threading.Thread(target=refusal, args=(create_configuration, parts.sdk(FIRST), "late"))
        late.start()
        lease = parts.etcd.call("etcd1", "kv/range", {"key": encode("/klamm/control/leader")})["kvs"][0]["lease"]
        parts.etcd.call("etcd1", "kv/lease/revoke", {"ID": lease})
        await_change(parts.at("second"), "second")
        parts.await_agents()
        parts.klamm("cluster", "reboot", "kept", "1")
        until(lambda: state_of(parts.client(), arn) == "ACTIVE", 40, "ACTIVE after a reboot")
        assert parts.states()[FIRST] == "DOWN"
        assert "klammd klammd" in parts.klamm("doctor", ok=False).stdout
        kept = create_configuration(parts.client(), "late")
        parts.children[FIRST].send_signal(signal.SIGCONT)
        late.join()
        parts.await_standbys()
        await_equal_databases(parts, *NAMES)
        assert [k["Arn"] for k in parts.sdk(FIRST).list_configurations()["Configurations"]] == [kept]


def a_standby_that_lacks_the_newest_commit_is_behind():
    with Replicated().start_all(agents=False, lease_s=LONG_LEASE_S) as parts:
        client = parts.sdk(FIRST)
        parts.await_standbys()
        parts.children["second"].send_signal(signal.SIGSTOP)
        try:
            for n in range(1, 6):
                create_configuration(client, f"missed-{n}")
                assert {m["name"]: m for m in parts.status()["members"]}["second"]["commitsBehind"] >= n
        finally:
            parts.children["second"].send_signal(signal.SIGCONT)


@long
def without_a_quorum_changes_are_refused_and_reads_are_answered():
    with Replicated(etcd_members=3).start_all(agents=False) as parts:
        create_configuration(parts.sdk("second", attempts=10), "before")
        parts.await_standbys()
        parts.kill("etcd2")
        await_change(parts, "third")
        parts.kill("etcd3")
        for name in NAMES:
            until(lambda name=name: "cannot reach a quorum" in parts.at(name).status().get("reason", ""), 30,
                  f"{name} has lost etcd")
            status, message = refusal(create_configuration, parts.sdk(name), "during")
            assert status == 503 and f"klammd {name} cannot reach a quorum of etcd" in message, message
            assert list_configurations(parts.sdk(name)) == ["before"]
            assert set(parts.states().values()) <= {"UNKNOWN"}  # one that has restarted knows no members
        assert "only reads are possible" in parts.klamm("health").stdout
        parts.start_etcd("etcd2")
        await_change(parts, FIRST)
        parts.await_standbys()
        assert list_configurations(parts.sdk("third", attempts=10)) == ["before"]


@long
def a_leader_with_a_full_disk_hands_over():
    with Replicated() as parts:
        data_dir = parts.dir / "klammd"
        data_dir.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=32m,mode=700", "tmpfs", data_dir], check=True)
        parts.start_all(agents=False, lease_s=LONG_LEASE_S)
        create_configuration(parts.sdk(FIRST), "before")
        (data_dir / "filler").write_bytes(bytes(shutil.disk_usage(data_dir).free - (512 << 10)))
        until(lambda: parts.at("second").status().get("leader") in NAMES[1:], 30, "a standby leads")
        until(lambda: parts.states().get(FIRST) == "BLOCKED" and "disk" in str(parts.status()), 30, "it is blocked")
        create_configuration(parts.sdk(FIRST, attempts=10), "during")
        (data_dir / "filler").unlink()
        parts.await_standbys()
        await_equal_databases(parts, *NAMES)
        assert list_configurations(parts.sdk(FIRST)) == ["before", "during"]


@long
def a_standby_continues_alone_when_etcd_and_the_leader_are_lost():
    with Replicated().start_all(lease_s=LONG_LEASE_S) as parts:
        arn = parts.create_cluster("kept")
        parts.await_standbys()
        for name in ("etcd1", FIRST, "third"):
            parts.kill(name)
        assert "etcd" in parts.command("second", "etcd", "revert", ok=False).stderr
        parts.command("second", "etcd", "revert", "--force")
        until(lambda: parts.at("second").status().get("mode") == "SINGLE", 30, "the standby runs alone")
        parts.await_agents()
        parts.klamm("topic", "create", "kept", "afterwards")
        assert state_of(parts.client(), arn) == "ACTIVE"


def a_klammd_that_differs_does_not_lead():
    def reason_of(name):
        return next((m.get("reason", "") for m in parts.status().get("members", []) if m["name"] == name), "")

    def restart(name):
        parts.children[name].terminate()
        parts.children[name].wait()
        parts.start_member(name)
    with Replicated().start_all(agents=False, lease_s=LONG_LEASE_S) as parts:
        for name in ("second", "third"):
            with parts.configs[name].open("a") as config:
                config.write("read_records: true\n")
        restart("second")
        until(lambda: "klammd.yaml or its credentials differ" in reason_of("second"), 30, "second is blocked")
        assert "cannot lead" in parts.klamm("control", "handover", "second", ok=False).stderr
        assert "No klammd is named" in parts.klamm("control", "handover", "fourth", ok=False).stderr
        restart("third")
        parts.await_standbys()  # most klammds now have the new configuration
        parts.klamm("control", "handover", "second")
        until(lambda: "differ" in reason_of(FIRST), 30, "the first klammd is blocked")

        # A newer release has led, and is gone.
        parts.kill("second")
        head = read_head(parts) | {"schema": 1000}
        parts.etcd.call("etcd1", "kv/put", {"key": encode("/klamm/control/head"), "value": encode(json.dumps(head))})
        parts.etcd.call("etcd1", "kv/deleterange", {"key": encode("/klamm/control/leader")})
        until(lambda: parts.log("third").count("schema version 1000"), 30, "the older klammd is blocked")
        assert "/klamm/control/leader" not in parts.etcd.read_all("etcd1", "/klamm/control/")


def setup_mistakes_are_named_and_change_nothing():
    with Replicated() as parts:
        parts.start_etcd()
        parts.start_klammd()
        config = parts.configs[FIRST]
        before = config.read_text()
        for words, message in ((("convert",), "--endpoints is required"), (("token",), "has no etcd section"),
                               (("convert", "--endpoints", "http://192.0.2.1:2379"), "must use https"),
                               (("convert", *parts.etcd.klammd_options(), "--key-file", "/missing"), "/missing")):
            assert message in parts.command(FIRST, "etcd", *words, ok=False).stderr
            assert config.read_text() == before and not config.with_suffix(".yaml.new").exists()
        assert "runs alone" in parts.klamm("control", "handover", ok=False).stderr
        parts.convert(lease_s=LONG_LEASE_S)
        assert config.read_text().startswith(before)
        assert "already has this database" in parts.convert()

        token = parts.command(FIRST, "etcd", "token").stdout
        assert "token is incomplete" in parts.join("second", token[:-20], ok=False).stderr
        taken = parts.command("second", "etcd", "join", token, "--name", FIRST, "--listen", "127.0.0.1:1", ok=False)
        assert "running under the same etcd.name" in taken.stderr
        assert not [path for path in (parts.dir / "second").rglob("*") if path.is_file()]
        parts.join("second", f" {token}\r\n")
        assert "has expired or was used" in parts.join("third", token, ok=False).stderr
        parts.await_standbys(1)
        assert "is running" in parts.command(FIRST, "etcd", "remove", "second", ok=False).stderr
        parts.children["second"].terminate()
        parts.children["second"].wait()
        parts.command(FIRST, "etcd", "remove", "second")
        until(lambda: parts.states() == {FIRST: "LEADER"}, 30, "the member is gone")

        # Without its section, a replica must not run beside the others.
        parts.configs["second"].write_text(parts.configs["second"].read_text().split("etcd:")[0])
        assert "shared with other klammds" in parts.command("second", ok=False).stderr


@long
def a_late_standby_loads_the_rows_after_checkpoints_and_compaction():
    with Replicated().start_all(agents=False, lease_s=LONG_LEASE_S) as parts:
        parts.kill("third")
        rng, kafka, iam = random.Random(SEED), parts.sdk(FIRST), parts.sdk(FIRST, "iam")
        create_configuration(kafka, "early")
        users = []
        for i in range(2300):
            if users and rng.random() < 0.4:
                iam.delete_user(UserName=users.pop(rng.randrange(len(users))))
            else:
                users.append(iam.create_user(UserName=f"user{i}")["User"]["UserName"])
        first = f"/klamm/data/{read_head(parts)['dataset']:016x}/log/0000000000000"
        until(lambda: not parts.etcd.read_all("etcd1", first + "1"), 30, "the log is trimmed")
        revision = parts.etcd.status("etcd1")["header"]["revision"]
        parts.etcd.call("etcd1", "kv/compaction", {"revision": revision, "physical": True})
        parts.start_member("third")
        await_equal_databases(parts, *NAMES)
        assert "replica_loaded" in parts.log("third").split("klammd_ready")[-1]
        parts.await_standbys()
        parts.klamm("control", "handover", "third")
        assert list_configurations(parts.sdk("third")) == ["early"]


@long
def a_full_etcd_refuses_changes_until_its_alarm_is_disarmed():
    with Replicated(etcd_options=("--quota-backend-bytes", str(8 << 20))).start_all(agents=False) as parts:
        create_configuration(parts.sdk("second"), "before")
        with assert_raises(urllib.error.HTTPError):
            for _ in range(100):
                parts.etcd.call("etcd1", "kv/put", {"key": encode("ballast"), "value": encode("x" * (1 << 20))})
        status, message = until(lambda: (r := refusal(create_configuration, parts.sdk("second"), "during")) and
                                r[0] == 503 and "space exceeded" in r[1] and r, 30, "a refusal with the reason")
        assert list_configurations(parts.sdk("second")) == ["before"]
        until(lambda: "size quota" in parts.at("second").klamm("doctor", ok=False).stdout, 30, "the doctor's finding")
        revision = parts.etcd.call("etcd1", "kv/deleterange", {"key": encode("ballast")})["header"]["revision"]
        parts.etcd.call("etcd1", "kv/compaction", {"revision": revision, "physical": True})
        parts.etcd.call("etcd1", "maintenance/defragment", {})
        for alarm in parts.etcd.call("etcd1", "maintenance/alarm", {"action": "GET"})["alarms"]:
            parts.etcd.call("etcd1", "maintenance/alarm", alarm | {"action": "DEACTIVATE"})
        await_change(parts, "second")
        parts.await_standbys()
        assert list_configurations(parts.sdk("third")) == ["before"]


@long
def a_restored_etcd_does_not_roll_the_klammds_back():
    with Replicated().start_all(agents=False) as parts:
        data = parts.etcd.home / "etcd1/var"
        parts.kill("etcd1")
        shutil.copytree(data, parts.dir / "etcd-backup")
        parts.start_etcd()
        await_change(parts, FIRST)
        create_configuration(parts.sdk(FIRST, attempts=10), "newer")
        await_equal_databases(parts, *NAMES)
        parts.kill("etcd1")
        shutil.rmtree(data)
        shutil.copytree(parts.dir / "etcd-backup", data)
        parts.start_etcd()
        until(lambda: set(parts.states().values()) == {"BLOCKED"}, 30, "no klammd leads")
        assert "commits that etcd lacks" in parts.klamm("control", "status").stdout
        assert "is the leader" in parts.command("second", "etcd", "convert", "--replace").stdout
        parts.await_standbys()
        assert list_configurations(parts.sdk("third", attempts=10)) == ["newer"]
        assert parts.database("third").with_suffix(".db.replaced").exists()


@long
def standbys_follow_a_rotation_of_the_ca():
    def call_with_tls(name):
        subprocess.run([parts.build / "klamm", "cluster", "list", "--ca-file", bundle, "--endpoint",
                        f"https://127.0.0.1:{parts.ports[name] + 1}"], env=parts.env(), check=True, capture_output=True)
    with Replicated().start_all(lease_s=LONG_LEASE_S) as parts:
        parts.await_agents()
        parts.kill("third")
        parts.klamm("ca", "rotate")
        bundle = parts.dir / "new-ca.crt"
        bundle.write_text("-----BEGIN" + parts.klamm("ca", "bundle").stdout.split("-----BEGIN")[2])
        parts.await_standbys(1)
        parts.klamm("control", "handover", "second")
        parts.at("second").await_agents()
        until(lambda: "OVERLAP" in parts.klamm("ca", "status").stdout, 30, "the new leader continues the rotation")
        parts.klamm("ca", "retire")
        parts.start_member("third")
        until(lambda: len({(parts.database(name).parent / "pki/ca.crt").read_text() for name in NAMES}) == 1, 30,
              "all klammds have the new CA")
        parts.await_standbys()
        for name in NAMES:
            call_with_tls(name)
        parts.klamm("control", "handover", "third")
        parts.at("third").await_agents()


@long
def a_store_of_the_last_release_converts_whole():
    """The agents and brokers of that release keep running, and follow a handover."""
    with Replicated() as parts:
        current = parts.build
        parts.build = Path(subprocess.run([ROOT / "tests/upgrade/released.sh", "0.2.0"], check=True, text=True,
                                          stdout=subprocess.PIPE).stdout.strip())
        parts.broker_program = parts.build / "klamm-broker"
        parts.start_etcd()
        arn = parts.start().create_cluster("old")
        create_configuration(parts.client(), "old")
        parts.client("iam").create_user(UserName="old")
        parts.kill(FIRST)
        before = read_rows(parts.database(FIRST))
        parts.build = current
        assert "start klammd to continue" in parts.convert(lease_s=LONG_LEASE_S)
        converted = read_rows(parts.database(FIRST))
        converted["counter"] = [row for row in converted["counter"] if row[0] not in ("term", "term_id")]
        assert {table: converted[table] for table in before} == before
        parts.join("second")  # it has nothing but what etcd has
        parts.at("second").await_leader()
        assert read_rows(parts.database("second"))["cluster"] == before["cluster"]
        parts.start_member(FIRST)
        await_equal_databases(parts, FIRST, "second")
        parts.await_standbys(1)
        parts.klamm("control", "handover", FIRST)  # those agents learn the other address only from a leader
        until(lambda: sum(f":{parts.ports['second'] + 2}" in path.read_text()
                          for path in parts.dir.glob("agents/*/*/klammd.json")) == 3, 30, "the agents know both")
        parts.await_standbys(1)
        parts.klamm("control", "handover", "second")
        parts.await_agents()
        parts.klamm("topic", "create", "old", "new")
        assert state_of(parts.client(), arn) == "ACTIVE" and parts.client("iam").get_user(UserName="old")


def a_backup_of_a_standby_is_restored_as_a_single_klammd():
    with Replicated().start_all(agents=False, lease_s=LONG_LEASE_S) as parts:
        create_configuration(parts.client(), "saved")
        await_equal_databases(parts, *NAMES)
        (parts.dir / "passphrase").write_text("correct horse battery")
        backup = (parts.dir / "backup", "--passphrase-file", parts.dir / "passphrase")
        parts.command("second", "backup", *backup)
        port = parts.ports["new"] = parts.ports["second"]
        config = parts.configs["new"] = parts.dir / "it's new/klammd.yaml"
        assert "already in use" in parts.command("new", "restore", *backup, "--listen", "127.0.0.1", ok=False).stderr
        assert not config.exists()
        parts.kill("second")
        said = parts.command("new", "restore", *backup, "--listen", f"127.0.0.2:{port + 1}").stdout
        assert "removed the etcd section" in said and f"listen: 127.0.0.2:{port + 2}" in config.read_text()
        parts.start_member("new")
        script = '. "$1" && "$2" control status && "$2" config list && echo "$KLAMM_ENDPOINT"'
        shown = subprocess.run(["sh", "-c", script, "sh", config.parent / "admin.env", parts.build / "klamm"],
                               capture_output=True, text=True, check=True).stdout
        assert "runs alone" in shown and "saved" in shown and f"https://127.0.0.2:{port + 1}" in shown


@long
def agents_at_rest_cause_no_writes_and_a_failover_is_quick():
    with Replicated(etcd_members=3).start_all() as parts:
        parts.create_cluster("idle")
        time.sleep(5)
        before = parts.etcd.status("etcd1")["header"]["revision"]
        time.sleep(70)  # longer than any period of an agent or of klammd
        assert parts.etcd.status("etcd1")["header"]["revision"] == before
        handovers, crashes = [], []
        for _ in range(5):
            leader = parts.await_leader()
            other = next(name for name in NAMES if name != leader)
            began = time.monotonic()
            parts.at(other).klamm("control", "handover")
            await_change(parts, other)
            handovers.append(time.monotonic() - began)
            parts.await_standbys()
            leader = parts.await_leader()
            parts.at(other := next(name for name in NAMES if name != leader)).kill(leader)
            crashes.append(await_change(parts, other))
            parts.start_member(leader)
            parts.await_standbys()
        check_speed(max(handovers) < 1 and max(crashes) < 5, f"handovers {handovers}, crashes {crashes}")
        return f"slowest handover {max(handovers):.2f} s, slowest crash {max(crashes):.2f} s"


if __name__ == "__main__":
    run([a_running_installation_converts_hands_over_and_reverts_without_restarting_a_broker,
         a_frozen_leader_is_replaced_and_commits_nothing_when_it_wakes, the_gateway_supports_tls_leases_and_watches,
         a_retry_gets_the_first_result_from_the_next_leader, the_journal_keeps_its_contract,
         a_commit_that_etcd_delays_takes_effect_once, a_store_of_the_last_release_converts_whole,
         a_backup_of_a_standby_is_restored_as_a_single_klammd, the_head_and_the_body_of_a_response_share_a_tls_record,
         a_standby_that_lacks_the_newest_commit_is_behind,
         without_a_quorum_changes_are_refused_and_reads_are_answered, a_klammd_that_differs_does_not_lead,
         setup_mistakes_are_named_and_change_nothing, a_late_standby_loads_the_rows_after_checkpoints_and_compaction,
         a_full_etcd_refuses_changes_until_its_alarm_is_disarmed, a_restored_etcd_does_not_roll_the_klammds_back,
         a_leader_with_a_full_disk_hands_over, a_standby_continues_alone_when_etcd_and_the_leader_are_lost,
         standbys_follow_a_rotation_of_the_ca, agents_at_rest_cause_no_writes_and_a_failover_is_quick], together=2)
