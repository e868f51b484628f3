"""A first configuration by `klammd init`, and nodes by two commands: `klamm node token`, `klamm-agent join`."""
import re
import socket
import subprocess

from harness import Parts, run, until
from nodes_test import Clocked, connected


def joins(parts: Parts, token: str, name: str, zone: str = "us-east-1a", **more: str) -> subprocess.CompletedProcess[str]:
    options = [word for key, value in more.items() for word in ("--" + key.replace("_", "-"), value)]
    environment = getattr(parts, "environment", None)
    return subprocess.run([parts.build / "klamm-agent", "join", token, "--zone", zone, "--name", name,
                           "--data-dir", parts.dir / "agents" / name, *options],
                          capture_output=True, text=True, check=False, timeout=60, env=environment)


def refused(parts: Parts, *words: str, **more: str) -> str:
    done = joins(parts, *words, **more)
    assert done.returncode == 1 and not done.stdout, done
    return done.stderr


def token_of(parts: Parts) -> str:
    word = parts.klamm("node", "token").stdout
    assert re.fullmatch(r"klamm://127\.0\.0\.1:\d+/[0-9a-f]{64}/[0-9a-f]{48}\n", word), word
    return word.strip()


def a_node_joins_by_a_token_and_starts_with_its_directory_alone() -> None:
    with Parts() as parts:
        parts.start_klammd()
        token = token_of(parts)
        assert token.rpartition("/")[2] not in "".join(
            p.read_bytes().decode("latin-1") for p in (parts.dir / "klammd").glob("klammd.db*")), "the store has the secret"
        done = joins(parts, f"  {token}\n", "one")
        assert done.returncode == 0 and "node one has joined klammd at https://127.0.0.1:" in done.stdout, done
        assert "to start the agent, run: klamm-agent --data-dir" in done.stdout, done
        parts.spawn("one", parts.build / "klamm-agent", "--data-dir", parts.dir / "agents/one")
        until(lambda: connected(parts, "one"), 15, "one is connected")
        assert joins(parts, token_of(parts), "one").returncode == 0, "a node may join again"
        parts.kill("one")
        parts.spawn("one", parts.build / "klamm-agent", "--data-dir", parts.dir / "agents/one")
        until(lambda: connected(parts, "one"), 15, "one is connected again")


def a_refusal_names_the_cause() -> None:
    with Parts() as parts, Parts() as other:
        parts.start_klammd()
        other.start_klammd()
        token = token_of(parts)
        assert "use one of: us-east-1a, us-east-1b, us-east-1c" in refused(parts, token, "one", "us-east-1x")
        assert "use one of: us-east-1a" in refused(parts, token, "one", "")
        assert "1 to 64 characters, using only letters" in refused(parts, token, "o e")
        assert joins(parts, token, "one").returncode == 0, "what was refused has not used the token up"
        assert "already used by node one" in refused(parts, token, "two")
        assert "klammd does not recognize this token" in refused(parts, token[:-4] + "0000", "two")
        assert "the token is incomplete" in refused(parts, token[:-1], "two")
        assert "klamm node token" in refused(parts, parts.token(), "two")
        theirs = token_of(other).replace(f":{other.port + 2}/", f":{parts.port + 2}/")
        assert "certificate authority does not match the token" in refused(parts, theirs, "two")
        assert "is the data directory of node 'one'" in refused(parts, token_of(parts), "two",
                                                                data_dir=str(parts.dir / "agents/one"))
        with socket.socket() as nobody:
            nobody.bind(("127.0.0.1", 0))
            closed = token.replace(f":{parts.port + 2}/", f":{nobody.getsockname()[1]}/")
            assert "Connection refused" in refused(parts, closed, "two")
        first, rest = closed.replace("klamm://", "").split("/", 1)
        both = f"klamm://{first},127.0.0.1:{parts.port + 2}/{rest.rpartition('/')[0]}/{token_of(parts).rpartition('/')[2]}"
        assert joins(parts, both, "two").returncode == 0, "the second address was not tried"


def a_node_that_changes_its_klammd_forgets_what_the_other_one_told() -> None:
    with Parts() as parts, Parts() as other:
        parts.start_klammd()
        other.start_klammd()
        told = parts.dir / "agents/one/identity/klammd.json"
        assert joins(parts, token_of(parts), "one").returncode == 0
        told.write_text("{}")
        assert joins(parts, token_of(parts), "one").returncode == 0 and told.exists()
        assert joins(parts, token_of(other), "one").returncode == 0 and not told.exists()


def a_token_is_good_for_an_hour_and_a_wrong_clock_is_named() -> None:
    with Clocked() as parts:
        parts.start_klammd()
        token, late = token_of(parts), token_of(parts)
        parts.set_clock(3600 + 5 * 60 + 1)
        assert "token: expired 5 minutes ago" in refused(parts, late, "late")
        parts.set_clock(0)
        ahead = parts.dir / "ahead"
        ahead.write_text(str(600 * 86400))
        parts.environment = dict(parts.environment, KLAMM_WALL_CLOCK=str(ahead))
        assert "clock is 864000 minutes ahead of klammd's clock; synchronize the clocks" in refused(parts, token, "one")


def a_first_configuration_is_one_command() -> None:
    with Parts() as parts:
        etc, port = parts.dir / "etc", parts.port
        init = [parts.build / "klammd", "init", "--listen", f"127.0.0.1:{port}", "--subnet", f"a={parts.network}.1.0/24",
                "--config", etc / "klammd.yaml", "--data-dir", parts.dir / "data"]
        wrong = subprocess.run([*init, "--subnet", f"b={parts.network}.1.128/25"], capture_output=True, text=True, check=False)
        assert wrong.returncode == 1 and "overlaps" in wrong.stderr and not (etc / "klammd.yaml").exists(), wrong
        done = subprocess.run([*init, "--subnet", f"b={parts.network}.2.0/24", "--subnet", f"b={parts.network}.3.0/24"],
                              capture_output=True, text=True, check=True)
        assert f". {etc}/admin.env" in done.stdout, done
        again = subprocess.run([*init], capture_output=True, text=True, check=False)
        assert again.returncode == 1 and "already exists" in again.stderr, again
        for name, mode in (("klammd.yaml", 0o644), ("admin.env", 0o600), ("secrets", 0o700)):
            assert (etc / name).stat().st_mode & 0o777 == mode, name
        assert [s.stat().st_mode & 0o777 for s in (etc / "secrets").iterdir()] == [0o600], "one secret, of the one configuration"
        parts.spawn("klammd", parts.build / "klammd", "--config", etc / "klammd.yaml")
        until(parts.answers, 15, "klammd answers")
        shell = f". {etc}/admin.env; {parts.build}/klamm "
        zones = subprocess.run(["sh", "-c", shell + "node token -o json"], capture_output=True, text=True, check=True)
        assert f"127.0.0.1:{port + 1}" in zones.stdout, zones
        taken = subprocess.run([*init[:-4], "--config", parts.dir / "other/klammd.yaml"], capture_output=True, text=True,
                               check=False)
        assert taken.returncode == 1 and "Address already in use" in taken.stderr, taken


def zones_alone_are_enough_for_a_cluster() -> None:
    with Parts() as parts:
        etc = parts.dir / "etc"
        subprocess.run([parts.build / "klammd", "init", "--listen", f"127.0.0.1:{parts.port}", "--zone", "a", "--zone", "b",
                        "--config", etc / "klammd.yaml", "--data-dir", parts.dir / "data"], capture_output=True, check=True)
        written = (etc / "klammd.yaml").read_text()
        assert "network: host\n" in written, written
        own_ports = written.replace("network: host\n", "network: host\n  ports: 30000-30999\n")
        (etc / "klammd.yaml").write_text(own_ports + "placement: {cpu_overcommit: 9, memory_overcommit: 9, storage_overcommit: 9}\n")
        parts.spawn("klammd", parts.build / "klammd", "--config", etc / "klammd.yaml")
        until(parts.answers, 15, "klammd answers")

        def shell(command: str) -> str:
            return subprocess.run(["sh", "-ec", f". {etc}/admin.env; unset https_proxy; PATH={parts.build}:$PATH; {command}"],
                                  capture_output=True, text=True, check=True).stdout

        for zone in ("a", "b"):
            shell(f"klamm-agent join $(klamm node token) --zone {zone} --name {zone} --data-dir {parts.dir}/agents/{zone}")
            parts.spawn(zone, parts.build / "klamm-agent", "--data-dir", parts.dir / "agents" / zone, "--volume-driver", "directory")
        until(lambda: shell("klamm node list").count("CONNECTED") == 2, 15, "both are connected")
        shell("klamm cluster create c --instance-type kafka.t3.small --volume-gib 1")
        assert len(re.findall(r"127\.0\.0\.1:30\d\d\d", shell("klamm bootstrap c"))) >= 2


def agents_find_a_klammd_that_is_restored_behind_its_name() -> None:
    """The name is localhost, so it leads to the second machine, 127.0.0.1."""
    with Parts() as parts:
        def shell(machine: str, command: str) -> str:
            script = f". {parts.dir}/{machine}/admin.env; unset https_proxy; PATH={parts.build}:$PATH; {command}"
            return subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=False).stdout

        def klammd(machine: str, *words: str) -> None:
            subprocess.run([parts.build / "klammd", *words, "--config", f"{machine}/klammd.yaml"], cwd=parts.dir,
                           capture_output=True, check=True)

        klammd("first", "init", "--listen", f"{parts.network}.0.2:{parts.port}", "--name", "localhost", "--zone", "a",
               "--data-dir", f"{parts.dir}/data")
        parts.spawn("first", parts.build / "klammd", "--config", parts.dir / "first/klammd.yaml")
        until(lambda: "NAME" in shell("first", "klamm node list && echo NAME"), 15, "klammd answers")
        shell("first", f"klamm-agent join $(klamm node token) --zone a --name a --data-dir {parts.dir}/agent")
        parts.spawn("a", parts.build / "klamm-agent", "--data-dir", parts.dir / "agent", "--volume-driver", "directory")
        until(lambda: "CONNECTED" in shell("first", "klamm node list").split(), 15, "the agent is connected")
        (parts.dir / "passphrase").write_text("correct horse battery")
        klammd("first", "backup", "backup", "--passphrase-file", "passphrase")
        parts.kill("first")
        (parts.dir / "data").rename(parts.dir / "lost")
        klammd("second", "restore", "backup", "--passphrase-file", "passphrase", "--listen", "127.0.0.1")
        parts.spawn("second", parts.build / "klammd", "--config", parts.dir / "second/klammd.yaml")
        until(lambda: "CONNECTED" in shell("second", "klamm node list").split(), 30, "the agent has found it")


if __name__ == "__main__":
    run([a_node_joins_by_a_token_and_starts_with_its_directory_alone, a_refusal_names_the_cause,
         a_node_that_changes_its_klammd_forgets_what_the_other_one_told,
         a_token_is_good_for_an_hour_and_a_wrong_clock_is_named, a_first_configuration_is_one_command,
         zones_alone_are_enough_for_a_cluster, agents_find_a_klammd_that_is_restored_behind_its_name], together=2)
