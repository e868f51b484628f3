"""Runs real etcd clusters for tests, with the certificates and settings that the guide's script creates.

KLAMM_ETCD chooses the program: `debian` (the default) unpacks Debian's package into build/tools without installing
its service, and `new` builds a newer release there, with Go."""
import base64
import fcntl
import json
import os
import shutil
import ssl
import subprocess
import sys
import tarfile
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/objects"))
from servers import TOOLS, ServerError  # noqa: E402

ETCD_FILES = ROOT / "scripts/etcd-files.sh"
NEW_ETCD = "v3.6.17"
NEW_ETCD_MAIN = """package main

import (
    "os"

    "go.etcd.io/etcd/server/v3/etcdmain"
)

func main() { etcdmain.Main(os.Args) }
"""


def unpack_debian_package() -> Path:
    home = TOOLS / "etcd-debian"
    program = home / "root/usr/bin/etcd"
    TOOLS.mkdir(parents=True, exist_ok=True)
    with (TOOLS / "etcd.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not program.exists():
            shutil.rmtree(home, ignore_errors=True)
            home.mkdir()
            done = subprocess.run(["apt-get", "download", "etcd-server"], cwd=home, check=False, capture_output=True,
                                  text=True)
            if done.returncode:
                raise ServerError(f"cannot download Debian's etcd-server; run `apt-get update`:\n{done.stderr}")
            subprocess.run(["dpkg", "-x", next(home.glob("*.deb")), home / "unpacked"], check=True)
            (home / "unpacked").rename(home / "root")
    return program


def build_new_etcd() -> Path:
    """Neither Debian 12 nor conda-forge has a release after 3.4, and `go install` refuses etcd's own module."""
    home = TOOLS / f"etcd-{NEW_ETCD}"
    home.mkdir(parents=True, exist_ok=True)
    with (TOOLS / "etcd.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (home / "etcd").exists():
            (home / "main.go").write_text(NEW_ETCD_MAIN)
            (home / "go.mod").write_text(f"module etcd\n\nrequire go.etcd.io/etcd/server/v3 {NEW_ETCD}\n")
            done = subprocess.run([ROOT / "scripts/go.sh", "build", "-mod=mod", "-buildvcs=false", "-o", "etcd"],
                                  cwd=home, check=False, capture_output=True, text=True)
            if done.returncode:
                raise ServerError(f"cannot build etcd {NEW_ETCD}:\n{done.stderr}")
    return home / "etcd"


def find_program() -> Path:
    if os.environ.get("KLAMM_ETCD", "debian") == "new":
        return build_new_etcd()
    return unpack_debian_package()


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class EtcdFiles:
    """The files of each member, unpacked below `home`/NAME instead of /."""

    def __init__(self, home: Path, addresses: dict[str, str]) -> None:
        self.home, self.addresses = home, addresses
        self.program = find_program()
        self.urls = {name: f"https://{address}:2379" for name, address in addresses.items()}
        subprocess.run([ETCD_FILES, home, *(f"{name}={at}" for name, at in addresses.items())],
                       check=True, stdout=subprocess.DEVNULL)
        for name in addresses:
            self.unpack(name)
        self.client = home / next(iter(addresses)) / "etc/klamm/etcd"
        self.tls = ssl.create_default_context(cafile=self.client / "ca.crt")
        self.tls.load_cert_chain(self.client / "client.crt", self.client / "client.key")

    def unpack(self, name: str) -> None:
        with tarfile.open(self.home / f"{name}.tar") as archive:
            archive.extractall(self.home / name)

    def command(self, name: str, *options: str) -> list[str]:
        lines = (self.home / name / "etc/default/etcd").read_text().splitlines()
        settings = [line.replace("=/", f"={self.home / name}/") for line in lines if not line.startswith("#")]
        data = next(line for line in settings if line.startswith("ETCD_DATA_DIR="))
        settings.remove(data)  # the harness finds its processes by their command lines
        return ["env", *settings, str(self.program), "--data-dir", data.partition("=")[2], *options]

    def klammd_options(self) -> list[str]:
        return ["--endpoints", ",".join(self.urls.values()), "--ca-file", f"{self.client}/ca.crt",
                "--cert-file", f"{self.client}/client.crt", "--key-file", f"{self.client}/client.key"]

    def open(self, name: str, path: str, body: dict[str, Any], seconds: float = 10) -> Any:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=self.tls))
        return opener.open(f"{self.urls[name]}/v3/{path}", json.dumps(body).encode(), seconds)

    def call(self, name: str, path: str, body: dict[str, Any], seconds: float = 10) -> Any:
        with self.open(name, path, body, seconds) as response:
            return json.load(response)

    def status(self, name: str) -> Any:
        """Returns None unless the member responds and has a leader."""
        try:
            status = self.call(name, "maintenance/status", {}, 1)
        except (urllib.error.URLError, OSError):
            return None
        return status if status.get("leader") else None

    def find_leader(self) -> str | None:
        for name in self.addresses:
            status = self.status(name)
            if status and status["leader"] == status["header"]["member_id"]:
                return name
        return None

    def read_all(self, name: str, prefix: str = "/klamm/") -> dict[str, bytes]:
        end = prefix[:-1] + chr(ord(prefix[-1]) + 1)
        found = self.call(name, "kv/range", {"key": encode(prefix), "range_end": encode(end)})
        return {base64.b64decode(kv["key"]).decode(): base64.b64decode(kv.get("value", ""))
                for kv in found.get("kvs", [])}
