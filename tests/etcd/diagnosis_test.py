"""Backups of replicated klammds, and what health and doctor say when etcd is down."""
import fcntl
import json
import os
import re
import shlex
import shutil
import subprocess
import threading
import time

from harness import long, run, until
from replicated import FIRST, Replicated

LONG_LEASE_S = 60
PASSPHRASE = "correct horse battery"


def back_up(parts, name, *options, ok=True):
    (parts.dir / "passphrase").write_text(PASSPHRASE)
    done = parts.command(name, "backup", parts.dir / "backup", "--passphrase-file", parts.dir / "passphrase", *options,
                         ok=ok)
    return done.stdout + done.stderr


def find_record(parts, name):
    return parts.database(name).with_name("last-backup")


def commit_change(parts):
    parts.sdk(FIRST, "iam", attempts=10).create_user(UserName=f"user-{time.monotonic_ns()}")


def start_pair(parts, lease_s=LONG_LEASE_S):
    parts.start_etcd()
    parts.start_klammd()
    parts.convert(lease_s=lease_s)
    joined = parts.join("second")
    parts.await_standbys(1)
    return joined


def check_only_force_backs_up(parts, name, reason):
    before = (parts.dir / "backup").read_bytes(), find_record(parts, name).stat().st_mtime_ns
    said = back_up(parts, name, ok=False)
    assert reason in said and "--force" in said, said
    assert (parts.dir / "backup").read_bytes() == before[0]
    said = back_up(parts, name, "--force")
    assert "may be outdated" in said and reason in said, said
    assert (parts.dir / "backup").read_bytes() != before[0]
    assert find_record(parts, name).stat().st_mtime_ns == before[1]


def diagnose(parts, *options):
    return json.loads(parts.klamm("doctor", *options, "-o", "json", ok=False).stdout)


def a_standby_is_backed_up_while_commits_arrive_and_another_member_writes_the_file():
    with Replicated() as parts:
        start_pair(parts)
        done = threading.Event()

        def commit_until_done():
            while not done.is_set():
                commit_change(parts)
        writer = threading.Thread(target=commit_until_done)
        writer.start()
        try:
            with (parts.dir / f"backup.{FIRST}.draft").open("w") as draft:
                fcntl.flock(draft, fcntl.LOCK_EX)
                assert "warning" not in back_up(parts, "second")
                assert "another backup is being written" in back_up(parts, FIRST, ok=False)
            assert writer.is_alive()
        finally:
            done.set()
            writer.join()
        assert find_record(parts, "second").exists() and not find_record(parts, FIRST).exists()
        find_record(parts, FIRST).mkdir()
        assert "will not report this backup" in back_up(parts, FIRST)


def doctor_reports_the_age_of_the_newest_backup_without_failing():
    def list_notices():
        return [n["problem"] for n in diagnose(parts)["notices"] if n["check"] == "backup"]

    with Replicated() as parts:
        parts.start_klammd()
        findings = diagnose(parts)["findings"]
        assert list_notices() == ["no backup is on record"]
        back_up(parts, FIRST)
        assert not list_notices()
        assert "backup   the newest backup of klammd is" in parts.klamm("doctor", ok=False).stdout
        os.utime(find_record(parts, FIRST), (time.time() - 3 * 86400 - 60,) * 2)
        assert list_notices() == ["the newest backup is 3 days old"]
        assert diagnose(parts)["findings"] == findings and all(f["check"] != "backup" for f in findings)


@long
def a_copy_that_is_behind_unconfirmed_or_ahead_is_backed_up_only_by_force():
    with Replicated() as parts:
        start_pair(parts, lease_s=3)
        data, saved = parts.etcd.home / "etcd1/var", parts.dir / "saved"
        parts.kill("second")
        for name in (FIRST, "second"):
            back_up(parts, name)  # a stopped klammd's copy is current until the next commit
        parts.kill("etcd1")
        shutil.copytree(data, saved)
        check_only_force_backs_up(parts, FIRST, "Connection refused")
        parts.start_etcd()
        until(lambda: parts.status().get("leader") == FIRST, 30, "it leads again")
        commit_change(parts)
        check_only_force_backs_up(parts, "second", "stopped following")
        parts.kill(FIRST)
        parts.kill("etcd1")
        shutil.rmtree(data)
        shutil.copytree(saved, data)
        parts.start_etcd()
        check_only_force_backs_up(parts, FIRST, "commits that etcd lacks")


@long
def a_joining_klammd_gets_the_settings_of_the_hourly_backup():
    with Replicated() as parts:
        assert "hourly" not in start_pair(parts).stdout
        etc = parts.configs["second"].parent
        (etc / "backup.passphrase").write_text(PASSPHRASE + "\n")
        defaults = parts.dir / "default/klammd"
        defaults.parent.mkdir()
        defaults.write_text('KLAMMD_BACKUP_DIR=/old\nKLAMMD_BACKUP_DIR="/mnt/a b"\n#KLAMMD_BACKUP_DIR=/unused\n')
        tokens = [parts.command("second", "etcd", "token").stdout for _ in range(2)]
        defaults.write_text("KLAMM_LOG=json")  # now that of the new machine
        assert "systemctl enable --now klammd-backup.timer" in parts.join("third", tokens[0]).stdout
        assert defaults.read_text() == 'KLAMM_LOG=json\nKLAMMD_BACKUP_DIR="/mnt/a b"\n'
        copy = parts.dir / "third/backup.passphrase"
        assert copy.read_text() == PASSPHRASE + "\n" and copy.stat().st_mode & 0o777 == 0o600
        other = parts.dir / "fourth/backup.passphrase"
        other.parent.mkdir()
        other.write_text("another passphrase")
        assert "differs from the passphrase" in parts.join("fourth", tokens[1]).stderr
        assert other.read_text() == "another passphrase"


@long
def the_command_that_a_restore_prints_replicates_the_klammd_again():
    with Replicated() as parts:
        start_pair(parts, lease_s=3)
        back_up(parts, "second")
        parts.kill(FIRST)
        parts.kill("second")
        parts.configs["new"] = parts.dir / "it's new/klammd.yaml"
        parts.ports["new"] = parts.ports["second"]
        backup = (parts.dir / "backup", "--passphrase-file", parts.dir / "passphrase")
        said = parts.command("new", "restore", *backup).stdout
        words = shlex.split(re.search(r"^ +klammd (etcd convert .*)", said, re.MULTILINE)[1])
        assert "--name" not in words and words[words.index("--lease") + 1] == "3s", words
        until(lambda: "/klamm/control/leader" not in parts.etcd.read_all("etcd1", "/klamm/control/"), 30,
              "the old leader's lease has ended")
        subprocess.run([parts.build / "klammd", *words], check=True, capture_output=True)
        parts.start_member("new")
        parts.at("new").await_leader()


@long
def without_etcd_health_is_critical_and_doctor_claims_nothing_about_brokers():
    with Replicated() as parts:
        parts.start_etcd()
        parts.start().create_cluster("orders")
        parts.convert()
        parts.await_agents()
        parts.kill("etcd1")
        until(lambda: parts.status().get("reason"), 30, "klammd has lost etcd")
        health = parts.klamm("health").stdout
        assert "CRITICAL" in health and "cannot tell whether the cluster is serving" in health, health
        on_host = ("--host", "--config", parts.configs[FIRST], "--data-dir", parts.dir / "agents/agent-a")
        for options, expected in (((), {("error", "control-plane"), ("warning", "etcd"), ("unknown", "agent")}),
                                  (on_host, {("error", "etcd"), ("error", "klammd")})):
            findings = diagnose(parts, *options)["findings"]
            assert {(f["severity"], f["check"]) for f in findings if "refused" in f["problem"]} == expected, findings
            assert not re.search("keep serving|remove|replace-member|is not klammd", json.dumps(findings)), findings


if __name__ == "__main__":
    run([a_standby_is_backed_up_while_commits_arrive_and_another_member_writes_the_file,
         doctor_reports_the_age_of_the_newest_backup_without_failing,
         a_copy_that_is_behind_unconfirmed_or_ahead_is_backed_up_only_by_force,
         a_joining_klammd_gets_the_settings_of_the_hourly_backup,
         the_command_that_a_restore_prints_replicates_the_klammd_again,
         without_etcd_health_is_critical_and_doctor_claims_nothing_about_brokers], together=2)
