"""Tests scripts/deps.sh with fake systems and package tools, and tests when the build treats warnings as errors."""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))

from harness import run  # noqa: E402

PACKAGE_TOOLS = {"dpkg-query": "exit 1", "apt-get": 'echo "apt-get $*" >&2', "id": "echo 0"}
JAMMY = "ID=ubuntu\nID_LIKE=debian\nUBUNTU_CODENAME=jammy"
NOBLE = "ID=ubuntu\nID_LIKE=debian\nUBUNTU_CODENAME=noble"
FEDORA = "ID=fedora"


def run_with_fakes(command: str, tools: dict[str, str], os_release: str = "") -> subprocess.CompletedProcess[str]:
    with tempfile.TemporaryDirectory() as scratch:
        for name, script in (PACKAGE_TOOLS | tools).items():
            Path(scratch, name).write_text(f"#!/bin/sh\n{script}\n")
            Path(scratch, name).chmod(0o755)
        if os_release:
            Path(scratch, "os-release").write_text(os_release)
        environment = {"PATH": f"{scratch}:{os.environ['PATH']}", "SCRATCH": scratch,
                       "KLAMM_OS_RELEASE": f"{scratch}/os-release"}
        return subprocess.run(["sh", "-c", command], cwd=ROOT, env=environment, capture_output=True, text=True,
                              check=False)


def each_release_gets_its_package_names() -> None:
    for system, expected in (("ID=debian\nVERSION_CODENAME=bookworm", {"chromium", "libclang-rt-14-dev"}),
                             ("ID=debian\nVERSION_CODENAME=trixie", {"chromium", "libclang-rt-dev"}),
                             (JAMMY, {"chromium-browser"}), (NOBLE, {"chromium-browser", "libclang-rt-dev"}),
                             ("ID=linuxmint\nID_LIKE=ubuntu\nUBUNTU_CODENAME=jammy", {"chromium-browser"})):
        done = run_with_fakes("scripts/deps.sh interop", {}, system)
        assert done.returncode == 0 and "libssl-dev" in done.stderr, done
        assert {name for name in done.stderr.split() if name.startswith(("chromium", "libclang"))} == expected, done


def complete_systems_need_nothing() -> None:
    for system, tools in ((NOBLE, {"dpkg-query": "echo installed; echo installed"}), (FEDORA, {}), ("", {})):
        done = run_with_fakes("scripts/deps.sh && scripts/deps.sh test", tools, system)
        assert (done.returncode, done.stdout, done.stderr) == (0, "", ""), done


def other_systems_get_a_list_of_what_is_missing() -> None:
    tools = {"pkg-config": 'case "$*" in *cbor*) exit 1 ;; esac', "cc": "! grep -q snappy"}
    done = run_with_fakes("scripts/deps.sh build", tools, FEDORA)
    assert done.returncode == 1 and done.stderr.splitlines()[1:] == [
        "  the library libcbor 0.8 or newer, with its headers",
        "  the library snappy, with the header snappy-c.h"], done
    assert "the program absent-cc" in run_with_fakes("CC=absent-cc scripts/deps.sh build", {}, FEDORA).stderr


def an_old_python_stops_only_the_tests() -> None:
    assert run_with_fakes("scripts/deps.sh build", {"python3": "exit 1"}, JAMMY).returncode == 0
    done = run_with_fakes("scripts/deps.sh test", {"python3": "exit 1"}, JAMMY)
    assert done.returncode == 1 and "Python 3.11" in done.stderr, done


def only_container_suites_install_engines() -> None:
    for suites, expected in (("", True), ("containers", True), ("arm kubernetes", True), ("arm", False)):
        done = run_with_fakes(f"make slow MAKE=true B=$SCRATCH SUITES='{suites}'", {}, NOBLE)
        assert done.returncode == 0 and ("podman" in done.stderr) == expected, done


def a_newer_compilers_warning_fails_only_the_gate() -> None:
    tools = {"cc": f'[ "$1" != --version ] || exec echo "cc (GCC) 99.1.0"\nexec {shutil.which("cc")} -DX=1 -DX=2 "$@"',
             "make": f'exec {shutil.which("make")} B="$SCRATCH" "$SCRATCH/common/hex.o"'}
    user, gate = run_with_fakes("make", tools), run_with_fakes(".ci/run", tools)
    assert user.returncode == 0 and "warning:" in user.stderr, user
    assert gate.returncode != 0 and "-Werror" in gate.stderr, gate


if __name__ == "__main__":
    run([each_release_gets_its_package_names, complete_systems_need_nothing,
         other_systems_get_a_list_of_what_is_missing, an_old_python_stops_only_the_tests,
         only_container_suites_install_engines, a_newer_compilers_warning_fails_only_the_gate])
