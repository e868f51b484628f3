"""Three klammds, their etcd and their agents as processes on this machine."""
import json
import re
import socket
import subprocess
from pathlib import Path
from typing import Any, Self

import boto3
from botocore.config import Config
from etcd_servers import EtcdFiles
from harness import Parts, cluster_request, free_port_block, random_subnet, state_of, until

FIRST = "klammd"


class Replicated(Parts):
    """The first klammd is that of Parts. The others are `second` and `third`."""

    def __init__(self, etcd_members: int = 1, etcd_options: tuple[str, ...] = ()) -> None:
        super().__init__()
        subnet = random_subnet()
        self.etcd = EtcdFiles(self.dir / "etcd", {f"etcd{i}": f"{subnet}.{i}" for i in range(1, etcd_members + 1)})
        self.etcd_options = etcd_options
        self.ports = {FIRST: self.port}
        self.configs = {FIRST: self.dir / "klammd.yaml"}

    def start_etcd(self, *names: str) -> None:
        for name in names or self.etcd.addresses:
            self.spawn(name, *self.etcd.command(name, *self.etcd_options))
        until(lambda: all(self.etcd.status(name) for name in names or self.etcd.addresses), 30, "etcd has a leader")

    def command(self, name: str, *words: str | Path, ok: bool = True) -> subprocess.CompletedProcess[str]:
        """Runs `klammd WORDS` on the machine of a klammd."""
        done = subprocess.run([self.build / "klammd", *words, "--config", self.configs[name]], capture_output=True,
                              text=True, stdin=subprocess.DEVNULL, timeout=300, check=False)
        assert (done.returncode == 0) == ok, f"klammd {words}: {done.returncode} {done.stdout} {done.stderr}"
        return done

    def convert(self, *options: str, lease_s: int = 0) -> str:
        """A long lease keeps a test that does not wait for one from depending on the machine's speed."""
        if lease_s:
            with self.configs[FIRST].open("a") as config:
                config.write(f"etcd:\n  lease: {lease_s}s\n")  # incomplete until the command ends
        return self.command(FIRST, "etcd", "convert", "--name", FIRST, *self.etcd.klammd_options(), *options).stdout

    def join(self, name: str, token: str = "", ok: bool = True) -> subprocess.CompletedProcess[str]:
        token = token or self.command(FIRST, "etcd", "token").stdout
        port = self.ports[name] = self.ports.get(name) or free_port_block()
        config = self.configs[name] = self.dir / name / "klammd.yaml"
        done = self.command(name, "etcd", "join", token, "--name", name, "--listen", f"127.0.0.1:{port + 1}", ok=ok)
        if ok:
            config.write_text(re.sub(r"loopback_http: .*", f"loopback_http: 127.0.0.1:{port}", config.read_text()))
            self.start_member(name)
        return done

    def start_member(self, name: str) -> None:
        self.spawn(name, self.build / "klammd", "--config", self.configs[name])
        until(lambda: self.listens(name), 15, f"{name} listens")

    def listens(self, name: str) -> bool:
        assert self.children[name].poll() is None, f"{name} has ended: {self.log(name)[-1000:]}"
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.ports[name])) == 0

    def start_all(self, agents: bool = True, lease_s: int = 0) -> Self:
        self.start_etcd()
        if agents:
            self.start()
        else:
            self.start_klammd()
        self.convert(lease_s=lease_s)
        self.join("second")
        self.join("third")
        self.await_standbys()
        return self

    def at(self, name: str) -> Self:
        """`klamm` and client() call this klammd from now on."""
        self.port, self.endpoint = self.ports[name], f"http://127.0.0.1:{self.ports[name]}"
        return self

    def sdk(self, name: str, service: str = "kafka", attempts: int = 1) -> Any:
        return boto3.session.Session().client(
            service, endpoint_url=f"http://127.0.0.1:{self.ports[name]}", region_name="us-east-1",
            aws_access_key_id="AKIATEST", aws_secret_access_key=(self.dir / "secret").read_text(),
            config=Config(retries={"mode": "standard", "total_max_attempts": attempts}, proxies={}))

    def status(self) -> Any:
        """Returns {} while the klammd that is called does not respond."""
        done = self.klamm("control", "status", "-o", "json", ok=False)
        return {} if done.returncode else json.loads(done.stdout)

    def states(self) -> dict[str, str]:
        return {member["name"]: member["state"] for member in self.status().get("members", [])}

    def await_leader(self) -> str:
        return str(until(lambda: self.status().get("leader"), 30, "there is a leader"))

    def await_standbys(self, n: int = 2) -> None:
        def are_ready() -> bool:
            members = self.status().get("members", [])
            return sum(m["state"] == "STANDBY" and not m["commitsBehind"] for m in members) == n
        until(are_ready, 30, f"{n} standbys are up to date")

    def await_agents(self) -> None:
        until(lambda: len(re.findall(r"\bCONNECTED\b", self.klamm("node", "list", ok=False).stdout)) == 3, 30,
              "all agents are connected")

    def create_cluster(self, name: str) -> str:
        client = self.client()
        arn = str(client.create_cluster(**cluster_request(name))["ClusterArn"])
        until(lambda: state_of(client, arn) == "ACTIVE", 40, "ACTIVE")
        return arn

    def database(self, name: str) -> Path:
        return self.configs[name].parent / "klammd/klammd.db"
