"""klamm on several hosts, as docs/getting-started/install.md has it: klammd on one, an agent on each node, clients on another."""
import json
import re
import secrets
import subprocess
import sys
from pathlib import Path
from typing import Any, Self

import service
from lab import BUILD, NETWORK, ROOT, ZONES, Host, Lab, until

YAML, CA = "/etc/klamm/klammd.yaml", "/etc/klamm/ca.crt"
AGENTS = 8444
DOMAIN = "kafka.lab"
# What the nodes say they have: all of them are this one machine.
NODE = "--cpus 8 --memory-gib 32 --storage-gib 1000"


class Installation:
    """`with Installation(lab) as klamm`: all nodes have joined but those that are to do it `later`.

    `others` are hosts that klammd may run on one day: agents know them.
    """

    def __init__(self, lab: Lab, build: Path = BUILD, later: tuple[str, ...] = (), others: tuple[str, ...] = ()) -> None:
        self.lab, self.later, self.others = lab, later, others
        self.control, self.client = lab["klammd"], lab["client"]
        self.environment: dict[str, str] = {}
        self.agent_variables = {"KLAMM_AGENT": NODE}
        for host in lab.hosts.values():
            install(host, build)

    def __enter__(self) -> Self:
        self.begin()
        nodes = [host for host in self.lab.hosts.values() if host.zone and host.name not in self.later]
        for host in nodes:
            self.join(host)
        until(lambda: self.klamm("node", "list").count("CONNECTED") == len(nodes), 60, "all nodes have joined")
        return self

    def __exit__(self, _: type[BaseException] | None, error: BaseException | None, __: object) -> None:
        if error and not (isinstance(error, SystemExit) and error.code == 0):
            for log in sorted(self.lab.dir.glob("*/*.log")):
                print(f"--- the end of {log}:\n" + "\n".join(log.read_text(errors="replace").splitlines()[-12:]))

    def configure(self) -> None:
        """klammd's configuration, and beside it the first administrator's environment."""
        subnets = [word for zone, n in ZONES.items() for word in ("--subnet", f"{zone}={NETWORK}.{n}.0/24")]
        self.control.run("klammd", "init", "--listen", self.control.address, *subnets, "--no-start")
        yaml = self.control.path(YAML)
        urls = ", ".join(f"https://{self.lab[name].address}:{AGENTS}" for name in ("klammd", *self.others))
        listen = f"  listen: {self.control.address}:{AGENTS}\n"
        text = yaml.read_text().replace(listen, f"{listen}  urls: [{urls}]\n")
        yaml.write_text(f"{text}brokers: {{domain: {DOMAIN}}}\n")

    def begin(self) -> None:
        """klammd runs, and the client's host has the first administrator's environment."""
        self.configure()
        service.start(self.control, "klammd")
        authority = self.control.path("/var/lib/klammd/pki/ca.crt")
        until(authority.exists, 30, "klammd has its authority")
        self.client.write(CA, authority.read_text())
        exported = re.findall(r"(\w+)=(\S+)", self.control.path("/etc/klamm/admin.env").read_text())
        self.environment = {**dict(exported), "AWS_CA_BUNDLE": CA, "PYTHONDONTWRITEBYTECODE": "1"}
        until(lambda: self.client.run("klamm", "versions", env=self.environment, ok=False).returncode == 0, 30, "klammd answers")
        if "\nenforce_security_groups: true" in self.control.path(YAML).read_text():
            self.klamm("firewall", "allow", "sg-1", "--from", f"{NETWORK}.0.0/16", "--ports", "all")

    def join(self, host: Host) -> None:
        host.write("/etc/default/klamm-agent", "".join(f'{k}="{v}"\n' for k, v in self.agent_variables.items()))
        host.run("klamm-agent", "join", self.klamm("node", "token").strip(), "--zone", str(host.zone), "--no-start")
        service.start(host, "klamm-agent")

    def move_klammd(self, to: Host, backup: bytes, passphrase: str) -> None:
        """docs/guides/backup.md's steps, on a host that has klamm's programs."""
        old = self.control
        to.write("/root/passphrase", passphrase, 0o600)
        to.path("/root/backup").write_bytes(backup)
        to.run("klammd", "restore", "/root/backup", "--config", YAML, "--passphrase-file", "/root/passphrase",
               "--listen", to.address)
        service.start(to, "klammd")
        self.control = to
        self.environment = {name: value.replace(old.address, to.address) for name, value in self.environment.items()}
        until(lambda: self.client.run("klamm", "versions", env=self.environment, ok=False).returncode == 0, 30, "klammd answers")

    def remove_node(self, name: str) -> None:
        """As soon as klammd has missed its agent for long enough."""
        def removed() -> bool:
            return self.client.run("klamm", "node", "remove", name, "--data-is-lost", env=self.environment, ok=False).returncode == 0
        until(removed, 60, f"{name} is removed", 0.5)

    def learn_names(self) -> None:
        """The client's host knows brokers by the file that klammd writes for it."""
        names = self.control.path("/var/lib/klammd/names/hosts")
        self.client.write("/etc/hosts", self.lab.names + (names.read_text() if names.exists() else ""))

    def klamm(self, *words: str) -> str:
        """The command on the client's host."""
        return self.client.run("klamm", *words, env=self.environment).stdout

    def aws(self, *words: str) -> Any:
        """AWS's own client on the client's host."""
        program = Path(sys.executable).parent / "aws"
        text = self.client.run(program, *words, "--output", "json", env=self.environment).stdout
        return json.loads(text) if text.strip() else None


def install(host: Host, build: Path) -> None:
    """What `make install` brings, by the script of the source that was built."""
    source = next((d for d in build.parents if (d / "scripts/install.sh").exists()), ROOT)
    host.run(source / "scripts/install.sh", build, "", "/usr/local")


class Cluster:
    """Made by MSK's calls: a broker in each zone, TLS everywhere, a user of SCRAM, and clients without a name."""

    def __init__(self, klamm: Installation, name: str) -> None:
        self.klamm, self.name = klamm, name
        request = {"ClusterName": name, "KafkaVersion": "4.3.0", "NumberOfBrokerNodes": 3,
                   "BrokerNodeGroupInfo": {"InstanceType": "kafka.m7g.large", "ClientSubnets": [f"subnet-{z}" for z in ZONES],
                                           "StorageInfo": {"EbsStorageInfo": {"VolumeSize": 10}}},
                   "ClientAuthentication": {"Sasl": {"Scram": {"Enabled": True}}, "Unauthenticated": {"Enabled": True}}}
        self.arn = klamm.aws("kafka", "create-cluster", "--cli-input-json", json.dumps(request))["ClusterArn"]
        klamm.klamm("wait", name)
        password = secrets.token_hex(8)
        self.associate("lab", password)
        klamm.learn_names()
        ways = klamm.aws("kafka", "get-bootstrap-brokers", "--cluster-arn", self.arn)
        self.bootstrap = {"scram": ways["BootstrapBrokerStringSaslScram"], "tls": ways["BootstrapBrokerStringTls"]}
        klamm.client.write("/root/tls", f"security.protocol=ssl\nssl.ca.location={CA}\n")
        klamm.client.write("/root/scram", f"security.protocol=sasl_ssl\nssl.ca.location={CA}\nsasl.mechanism=SCRAM-SHA-512\n"
                                          f"sasl.username=lab\nsasl.password={password}\n")

    def associate(self, name: str, password: str) -> None:
        aws = self.klamm.aws
        key = aws("kms", "create-key")["KeyMetadata"]["Arn"]
        value = json.dumps({"username": name, "password": password})
        secret = aws("secretsmanager", "create-secret", "--name", f"AmazonMSK_{name}", "--kms-key-id", key,
                     "--secret-string", value)["ARN"]
        told = aws("kafka", "batch-associate-scram-secret", "--cluster-arn", self.arn, "--secret-arn-list", secret)
        assert not told.get("UnprocessedScramSecrets"), told

    def client(self, way: str, *argv: str | Path, log: str) -> subprocess.Popen[str]:
        """A Kafka client on the client's host, with pipes: a command in, an answer out. Its configuration for the
        way `scram` or `tls` is the file $CLIENT."""
        return self.klamm.client.start(*argv, env={**self.klamm.environment, "CLIENT": f"/root/{way}"}, log=log,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
