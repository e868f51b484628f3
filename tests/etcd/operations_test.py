"""The commands that maintain etcd itself, its set-up files, and node maintenance on machines that also run etcd."""
import base64
import configparser
import hashlib
import http.server
import json
import re
import shutil
import subprocess
import tarfile
import tempfile
import threading
import unittest
import urllib.error
from pathlib import Path

from etcd_servers import ETCD_FILES, EtcdFiles, encode
from harness import BUILD, ZONES, Parts, long, random_subnet, run, until
from replicated import FIRST, Replicated

MIB = 1 << 20
assert_raises = unittest.TestCase().assertRaises


def start_etcd_alone(parts):
    """Configures a klammd that never runs."""
    parts.start_etcd()
    with parts.configs[FIRST].open("a") as config:
        config.write(f"etcd:\n  name: {FIRST}\n  endpoints: {json.dumps(list(parts.etcd.urls.values()))}\n"
                     f"  ca_file: {parts.etcd.client}/ca.crt\n  cert_file: {parts.etcd.client}/client.crt\n"
                     f"  key_file: {parts.etcd.client}/client.key\n")


def run_etcd(parts, *words, ok=True, at=FIRST):
    done = parts.command(at, "etcd", *words, ok=ok)
    return done.stdout + done.stderr


def read_status(parts, ok=True, at=FIRST):
    return json.loads(parts.command(at, "etcd", "status", "-o", "json", ok=ok).stdout)


def put_ballast(parts, times, key=lambda _: "ballast"):
    for i in range(times):
        parts.etcd.call("etcd1", "kv/put", {"key": encode(key(i)), "value": encode("x" * MIB)})


def list_member_ids(parts):
    return sorted(member["ID"] for member in parts.etcd.call("etcd1", "cluster/member/list", {})["members"])


def lose_member(parts, name):
    parts.kill(name)
    until(lambda: parts.etcd.find_leader(), 30, "the others have a leader")


def follow_instructions(parts, output, name, address):
    """Does what replace-member has printed, below the member's folder."""
    words = re.search(r"^  /usr/share/klamm/etcd-files (.*)$", output, re.M)[1].split()
    subprocess.run([ETCD_FILES, *(parts.etcd.home if word == "/root/etcd" else word for word in words)], check=True,
                   stdout=subprocess.DEVNULL)
    shutil.rmtree(parts.etcd.home / name / re.search(r"rm -rf /(\S+)", output)[1])
    parts.etcd.unpack(name)
    parts.etcd.urls[name] = f"https://{address}:2379"
    parts.start_etcd(name)


def the_files_restart_etcd_and_never_replace_its_ca():
    def refuse(*words):
        done = subprocess.run([ETCD_FILES, *words], capture_output=True, text=True, check=False)
        assert done.returncode == 2, done
        return done.stderr
    with tempfile.TemporaryDirectory() as directory:
        home = Path(directory)
        assert "ca.key is missing" in refuse("--replace", "a", home, "a=127.0.0.1")
        EtcdFiles(home, {"a": "127.0.0.1"})
        with tarfile.open(home / "a.tar") as archive:
            [entry] = [entry for entry in archive if entry.name.startswith("etc/systemd")]
        unit = configparser.ConfigParser()
        unit.read(home / "a" / entry.name)
        assert (entry.name, entry.mode) == ("etc/systemd/system/etcd.service.d/klamm.conf", 0o644)
        assert unit["Unit"]["After"] == "network-online.target" and unit["Unit"]["StartLimitIntervalSec"] == "0"
        assert unit["Service"]["Restart"] == "always" and unit["Service"]["Type"] == "exec"
        assert "not one of the hosts" in refuse("--replace", "b", home, "a=127.0.0.1")
        printed = subprocess.check_output([ETCD_FILES, "--replace", "a", home, "a=127.0.0.1"], text=True)
        assert "on a only" in printed and "each host" not in printed, printed
        (home / "ca.crt").rename(home / "kept")
        assert "ca.crt is missing" in refuse(home, "a=127.0.0.1")
        (home / "kept").rename(home / "ca.crt")
        (home / "ca.key").unlink()
        assert "ca.key is missing" in refuse(home, "a=127.0.0.1")


def the_commands_work_without_klammd_while_etcd_loses_its_members():
    with Replicated(3) as parts:
        start_etcd_alone(parts)
        put_ballast(parts, 3)
        status, snapshot = read_status(parts), parts.dir / "snapshot"
        assert (status["state"], status["leader"], status["alarms"]) == ("HEALTHY", parts.etcd.find_leader(), [])
        assert int(status["clusterId"], 16) == int(parts.etcd.status("etcd1")["header"]["cluster_id"])
        assert {m["name"]: m["url"] for m in status["members"]} == parts.etcd.urls
        one_endpoint = ["--endpoints", parts.etcd.urls["etcd2"], *parts.etcd.klammd_options()[2:]]
        assert all(url in run_etcd(parts, "status", *one_endpoint) for url in parts.etcd.urls.values())
        assert "certificate" in run_etcd(parts, "status", *one_endpoint[:2], ok=False)

        assert run_etcd(parts, "defragment").count("defragmented") == 3
        after = read_status(parts)
        assert after["leader"] != status["leader"], "the leader hands over before its turn"
        assert all(MIB < m["databaseBytes"] < 2 * MIB for m in after["members"]), after

        followers = [name for name in parts.etcd.urls if name != after["leader"]]
        parts.kill(followers[0])
        assert read_status(parts, ok=False)["state"] == "DEGRADED"
        assert re.search(rf"^{followers[0]} .* Connection refused$", run_etcd(parts, "status", ok=False), re.M)
        assert "would interrupt the quorum" in run_etcd(parts, "defragment", ok=False)
        assert f"skipped {followers[0]}" in run_etcd(parts, "defragment", "--force")

        parts.kill(followers[1])
        until(lambda: not any(map(parts.etcd.status, parts.etcd.urls)), 30, "etcd has no leader")
        status = read_status(parts, ok=False)
        assert status["state"] == "UNAVAILABLE" and "leader" not in status and len(status["members"]) == 3
        assert "etcdserver: no leader" in [m["problem"] for m in status["members"]]
        for words in (["defragment", "--force"], ["replace-member", f"{followers[0]}=127.0.0.9"]):
            assert "no member of etcd has a quorum" in run_etcd(parts, *words, ok=False)
        snapshot.write_text("older")
        assert "may lack the newest changes" in run_etcd(parts, "snapshot", snapshot)
        data = snapshot.read_bytes()
        assert hashlib.sha256(data[:-32]).digest() == data[-32:] and b"x" * MIB in data
        assert snapshot.stat().st_mode & 0o777 == 0o600
        for path in (parts.dir, "-"):
            assert "not a regular file" in run_etcd(parts, "snapshot", path, ok=False)


def a_damaged_snapshot_replaces_nothing():
    class Gateway(http.server.BaseHTTPRequestHandler):
        def do_POST(self):  # noqa: N802
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(200)
            self.end_headers()
            status = {"header": {"cluster_id": "1", "member_id": "2"}, "leader": "2"}
            for message in messages if self.path.endswith("snapshot") else [status]:
                self.wfile.write(json.dumps(message).encode() + b"\n")

        def log_message(self, *_):
            pass

    def make_piece(data):
        return {"result": {"blob": base64.b64encode(data).decode()}}

    database = make_piece(bytes(4096))
    cases = [([database], "checksum"), ([database, make_piece(hashlib.sha256(b"other").digest())], "checksum"),
             ([database, {"error": {"code": 13, "message": "disk failed"}}], "disk failed"), ([], "empty")]
    with tempfile.TemporaryDirectory() as directory, http.server.HTTPServer(("127.0.0.1", 0), Gateway) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        snapshot = Path(directory) / "snapshot"
        snapshot.write_text("older")
        for messages, expected in cases:
            done = subprocess.run([BUILD / "klammd", "etcd", "snapshot", snapshot, "--endpoints",
                                   f"http://127.0.0.1:{server.server_port}"], capture_output=True, text=True,
                                  check=False)
            assert done.returncode == 1 and expected in done.stderr, (messages, done)
            assert snapshot.read_text() == "older" and list(snapshot.parent.iterdir()) == [snapshot]
        server.shutdown()


def a_loopback_address_is_refused_among_members_on_other_machines():
    class Gateway(http.server.BaseHTTPRequestHandler):
        def do_POST(self):  # noqa: N802
            self.rfile.read(int(self.headers["Content-Length"]))
            paths.append(self.path)
            self.send_response(200)
            self.end_headers()
            member = {"ID": "2", "name": "a", "peerURLs": ["https://192.0.2.1:2380"], "clientURLs": [url]}
            self.wfile.write(json.dumps({"header": {"cluster_id": "1", "member_id": "2"}, "leader": "2",
                                         "members": [member]}).encode())

        def log_message(self, *_):
            pass

    paths = []
    with Parts() as parts, http.server.HTTPServer(("127.0.0.1", 0), Gateway) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        url, config = f"http://127.0.0.1:{server.server_port}", parts.dir / "klammd.yaml"
        config.write_text(f"{config.read_text()}etcd:\n  name: a\n  endpoints: [\"{url}\"]\n")
        done = subprocess.run([BUILD / "klammd", "etcd", "replace-member", "a=127.0.0.1", "--config", config],
                              capture_output=True, text=True, check=False)
        server.shutdown()
    assert done.returncode == 1 and "cannot reach the loopback address" in done.stderr, done
    assert not any(path.endswith(("/add", "/remove")) for path in paths), paths


@long
def an_endpoint_of_another_cluster_is_named_and_left_alone():
    with Replicated(2) as parts:
        start_etcd_alone(parts)
        address = f"{random_subnet()}.9"
        subprocess.run([ETCD_FILES, parts.etcd.home, f"stray={address}"], check=True, stdout=subprocess.DEVNULL)
        parts.etcd.unpack("stray")
        parts.etcd.urls = {"stray": f"https://{address}:2379", **parts.etcd.urls}
        parts.start_etcd("stray")
        assert "belongs to another etcd cluster" in run_etcd(parts, "status", *parts.etcd.klammd_options(), ok=False)
        output = run_etcd(parts, "defragment", *parts.etcd.klammd_options())
        assert sorted(re.findall(r"defragmented (\w+)", output)) == ["etcd1", "etcd2"], output


@long
def defragmenting_keeps_the_leading_klammd_and_clears_the_alarm():
    with Replicated(3, ("--quota-backend-bytes", str(16 * MIB))).start_all(agents=False) as parts:
        put_ballast(parts, 5)
        term = parts.status()["term"]
        run_etcd(parts, "defragment")
        parts.klamm("node", "token")
        assert parts.status()["term"] == term

        with assert_raises(urllib.error.HTTPError):
            put_ballast(parts, 100)
        status = read_status(parts, ok=False)
        assert (status["state"], status["alarms"]) == ("UNAVAILABLE", ["NOSPACE"])
        assert "cleared the NOSPACE alarm" in run_etcd(parts, "defragment")
        assert read_status(parts)["alarms"] == []
        until(lambda: not parts.klamm("node", "token", ok=False).returncode, 30, "klammd accepts a change")


@long
def defragmenting_fails_if_the_data_exceeds_the_quota():
    with Replicated() as parts:
        start_etcd_alone(parts)
        put_ballast(parts, 4, key=str)
        parts.kill("etcd1")
        parts.etcd_options = ("--quota-backend-bytes", str(2 * MIB))
        parts.start_etcd()
        assert "still exceeds its quota" in run_etcd(parts, "defragment", ok=False)


@long
def a_lost_member_is_replaced_at_its_address_and_at_a_new_one():
    with Replicated(3).start_all(agents=False) as parts:
        old, new = parts.etcd.addresses["etcd3"], f"{random_subnet()}.9"
        members = list_member_ids(parts)
        for operand, expected in ((f"etcd3={new}", "is running"), (f"typo={new}", "no member named"),
                                  ("etcd3", "must be NAME=ADDRESS"), ("etcd3=host", "must be NAME=ADDRESS")):
            assert expected in run_etcd(parts, "replace-member", operand, ok=False)
        assert "was not replaced" in run_etcd(parts, "replace-member", f"etcd3={old}")
        lose_member(parts, "etcd3")
        for operand, expected in ((f"etcd2={new}", "is running"), (f"etcd2={old}", "address of the member etcd3")):
            assert expected in run_etcd(parts, "replace-member", operand, ok=False)
        assert list_member_ids(parts) == members

        run_etcd(parts, "replace-member", f"etcd3={old}")
        members = list_member_ids(parts)
        assert "has not started yet" in run_etcd(parts, "status", ok=False)
        follow_instructions(parts, run_etcd(parts, "replace-member", f"etcd3={old}"), "etcd3", old)
        assert list_member_ids(parts) == members and read_status(parts)["state"] == "HEALTHY"

        lose_member(parts, "etcd3")
        run_etcd(parts, "replace-member", f"etcd3={new}0")  # a mistyped address
        follow_instructions(parts, run_etcd(parts, "replace-member", f"etcd3={new}"), "etcd3", new)
        assert "is not a member" in run_etcd(parts, "status", ok=False, at="second")
        for name in parts.configs:
            assert "was not replaced" in run_etcd(parts, "replace-member", f"etcd3={new}", at=name)
            assert {m["name"]: m["url"] for m in read_status(parts, at=name)["members"]} == parts.etcd.urls
        lose_member(parts, "etcd1")
        parts.kill("second")
        parts.start_member("second")
        parts.at("second").await_leader()  # the quorum now needs the new member


@long
def two_lost_members_of_five_are_replaced_after_an_interruption():
    with Replicated(5) as parts:
        start_etcd_alone(parts)
        fourth, fifth = (f"{name}={parts.etcd.addresses[name]}" for name in ("etcd4", "etcd5"))
        parts.kill("etcd4")
        lose_member(parts, "etcd5")
        assert "while etcd5 is down" in run_etcd(parts, "replace-member", fourth, ok=False)
        assert len(list_member_ids(parts)) == 4
        output = run_etcd(parts, "replace-member", fifth)
        assert "is down" in run_etcd(parts, "replace-member", fourth, ok=False)
        follow_instructions(parts, output, *fifth.split("="))
        follow_instructions(parts, run_etcd(parts, "replace-member", fourth), *fourth.split("="))
        assert [m["name"] for m in read_status(parts)["members"]] == list(parts.etcd.addresses)


@long
def a_joining_node_is_shown_why_klammd_is_unavailable():
    with Replicated() as parts:
        parts.start_etcd()
        parts.start_klammd()
        parts.convert()
        token = until(lambda: parts.klamm("node", "token", ok=False).stdout.strip(), 30, "klammd leads")
        parts.kill("etcd1")
        until(lambda: parts.status().get("reason"), 30, "klammd has lost etcd")
        done = subprocess.run([BUILD / "klamm-agent", "join", token, "--zone", "us-east-1a", "--no-start",
                               "--data-dir", parts.dir / "node"], capture_output=True, text=True, check=False)
        assert done.returncode == 1 and "etcd" in done.stderr and "not klammd" not in done.stderr, done


@long
def maintenance_keeps_the_quorum_of_etcd():
    def start_maintenance(zone, *options, ok=True):
        done = parts.klamm("node", "maintenance", "start", f"agent-{zone}", *options, ok=ok)
        assert ok or done.returncode, done
        return done.stdout + done.stderr

    def await_healthy_members(n):
        until(lambda: sum(e["healthy"] for e in parts.status().get("etcd", {}).get("endpoints", [])) == n and
              parts.status().get("leader"), 30, f"klammd sees {n} healthy members")

    with Replicated(3) as parts:
        with parts.configs[FIRST].open("a") as config:
            config.write("brokers:\n  network: host\n")
        parts.start_etcd()
        parts.start_klammd()
        for zone, address in zip(ZONES, parts.etcd.addresses.values(), strict=True):
            parts.start_agent(zone, options=("--address", address))
        parts.await_agents()
        parts.convert(lease_s=10)
        await_healthy_members(3)
        start_maintenance("a")
        for options in ((), ("--dry-run",)):
            assert re.search("would have 1 of 3 members.* Node agent-a, .* is in maintenance",
                             start_maintenance("b", *options, ok=False))
        for options in (("--dry-run",), ()):
            assert "would have 1 of 3" in start_maintenance("b", "--accept-unavailable", "@etcd", *options)
        for zone in "ab":
            parts.klamm("node", "maintenance", "end", f"agent-{zone}")

        lose_member(parts, "etcd3")
        await_healthy_members(2)
        assert f"{parts.etcd.urls['etcd3']} is not healthy" in start_maintenance("a", ok=False)
        start_maintenance("c")
        parts.await_agents()
        assert "replace-member" in parts.klamm("node", "drain", "agent-a").stderr


if __name__ == "__main__":
    run([the_commands_work_without_klammd_while_etcd_loses_its_members, a_damaged_snapshot_replaces_nothing,
         the_files_restart_etcd_and_never_replace_its_ca, an_endpoint_of_another_cluster_is_named_and_left_alone,
         defragmenting_keeps_the_leading_klammd_and_clears_the_alarm, defragmenting_fails_if_the_data_exceeds_the_quota,
         a_lost_member_is_replaced_at_its_address_and_at_a_new_one,
         two_lost_members_of_five_are_replaced_after_an_interruption, maintenance_keeps_the_quorum_of_etcd,
         a_joining_node_is_shown_why_klammd_is_unavailable,
         a_loopback_address_is_refused_among_members_on_other_machines], together=2)
