#!/usr/bin/env python3
"""Runs clang-tidy, shellcheck, ruff and mypy on the files added after the base commit.

Older files are exempt, also when moved. mypy skips tests. Closes with `N passed, N failed`, counting each linter
once per file. clang-tidy takes most of the time, so without --deep it checks only the files that have changed since it
last passed on all of them, and the files that include those. Its static analyzer checks only the changed files."""
import argparse
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from added_files import MissingHistory, find_added_files, find_changed_files
from includes import find_affected_files

ROOT = Path(__file__).resolve().parents[2]
BASE = "17ef051"
# The suite lint-deep passed on this commit. tests/terraform/checks.sh reads this line too.
ANALYZED = "6b9d307c"
LANGUAGES = {".c": "c", ".h": "c", ".sh": "shell", ".bash": "shell", ".py": "python"}
# The first line of a clang-tidy finding. Notes and source excerpts follow it.
FINDING = re.compile(r"^(?=\S.*:\d+:\d+: (?:warning|error): )", re.MULTILINE)
# The static analyzer's effort for each function: that of Clang's shallow mode, which is a third of the default.
ANALYZER_BUDGET = ["-Xclang", "-analyzer-config", "-Xclang", "max-nodes=75000"]


class MissingTool(Exception):
    pass


def detect_language(path: Path) -> str | None:
    if path.suffix in LANGUAGES:
        return LANGUAGES[path.suffix]
    with path.open("rb") as file:
        first_line = file.readline(200)
    if re.match(rb"#!.*[/ ](ba|da)?sh\b", first_line):
        return "shell"
    return "python" if re.match(rb"#!.*[/ ]python", first_line) else None


def select_linters(repository: Path, path: str) -> list[str]:
    language = detect_language(repository / path)
    if language == "python":
        is_test = path.startswith("tests/") or path.endswith("_test.py")
        return ["ruff"] if is_test else ["ruff", "mypy"]
    return {"c": ["clang-tidy"], "shell": ["shellcheck"], None: []}[language]


def list_checks(repository: Path, added: list[str], changed: set[str]) -> list[tuple[str, str]]:
    """Returns pairs of linter and file, without the runs of clang-tidy whose input has not changed."""
    checks = [(linter, path) for path in added for linter in select_linters(repository, path)]
    if ".clang-tidy" in changed:
        return checks
    affected = find_affected_files(repository, [path for linter, path in checks if linter == "clang-tidy"], changed)
    return [(linter, path) for linter, path in checks if linter != "clang-tidy" or path in affected]


def require_programs(*programs: str) -> None:
    missing = " ".join(program for program in programs if not shutil.which(program))
    if missing:
        raise MissingTool(f"not on PATH: {missing}. On Debian, run `apt-get install {missing}`.")


def install_python_linters() -> Path:
    """Returns the directory that contains ruff and mypy."""
    done = subprocess.run([ROOT / "tests/integration/venv.sh", ROOT / "tests/lint/requirements.txt",
                           ROOT / "build/lint-venv"], check=False, stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        raise MissingTool("cannot install ruff and mypy. This needs Debian's python3-venv and access to PyPI.")
    return Path(done.stdout.strip()).parent


def read_compiler_flags() -> list[str]:
    """Returns the Makefile's language and preprocessor flags. Warnings are left to the compiler."""
    env = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS"))}
    rule = "print-flags: ; @echo $(filter -std=% -D% -I% -pthread,$(KLAMM_CFLAGS))"
    return subprocess.run(["make", "-s", "MODE=debug", "--eval", rule, "print-flags"], cwd=ROOT, env=env, check=True,
                          stdout=subprocess.PIPE, text=True).stdout.split()


class Linters:
    def __init__(self, repository: Path, added: list[str], analyzed: set[str], deep: bool) -> None:
        self.repository = repository
        self.added = {repository / path for path in added}
        self.analyzed = {f"./{path}" for path in analyzed}
        self.python_tools = install_python_linters()
        self.compiler_flags = read_compiler_flags() + ([] if deep else ANALYZER_BUDGET)

    def build_command(self, linter: str, path: str) -> list[str | Path]:
        if linter == "clang-tidy":
            checks = [] if path in self.analyzed else ["--checks=-clang-analyzer-*"]
            return [linter, "--quiet", f"--config-file={ROOT / '.clang-tidy'}", *checks, path, "--", "-xc",
                    *self.compiler_flags]
        if linter == "shellcheck":
            return [linter, "--norc", "--external-sources", "--source-path=SCRIPTDIR", "--format=gcc", path]
        if linter == "ruff":
            return [self.python_tools / linter, "check", "--no-cache", "--output-format=concise",
                    "--config", ROOT / "ruff.toml", path]
        return [self.python_tools / linter, "--config-file", ROOT / "mypy.ini", "--cache-dir", os.devnull, path]

    def is_reportable(self, finding: str) -> bool:
        """Returns False for a finding in an exempt header. A compile error counts anywhere: it stops the analysis."""
        location = finding.split(":", 1)[0]
        return "[clang-diagnostic-error]" in finding or (self.repository / location).resolve() in self.added

    def check_file(self, linter: str, path: str) -> str | None:
        """Returns the linter's findings, or None if the file passes."""
        done = subprocess.run(self.build_command(linter, f"./{path}"), cwd=self.repository, check=False,
                              capture_output=True, text=True, errors="replace")
        if done.returncode == 0:
            return None
        if linter == "clang-tidy" and done.returncode > 0:
            preamble, *findings = FINDING.split(done.stdout)
            if findings and not preamble:
                return "".join(filter(self.is_reportable, findings)) or None
        return f"{done.stdout}{done.stderr}exit status {done.returncode}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repository", type=Path, default=ROOT, help="root of the work tree (default: this one)")
    parser.add_argument("--base", default=BASE, help="the commit whose files are exempt (default: %(default)s)")
    parser.add_argument("--analyzed", default=ANALYZED,
                        help="run clang-tidy on files changed after this commit (default: %(default)s)")
    parser.add_argument("--deep", action="store_true",
                        help="run clang-tidy on all new files, and let its analyzer explore three times as many paths")
    options = parser.parse_args()
    repository = options.repository.resolve()
    try:
        require_programs("git", "make", "clang-tidy", "shellcheck")
        added = find_added_files(repository, options.base)
        analyzed = set(added) if options.deep else find_changed_files(repository, options.analyzed)
        linters = Linters(repository, added, analyzed, options.deep)
    except (MissingHistory, MissingTool) as error:
        print(f"FAIL  setup\n{error}\n0 passed, 1 failed")
        return 1

    checks = list_checks(repository, added, analyzed)
    failed = 0
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = pool.map(lambda check: linters.check_file(*check), checks)
        for (linter, path), findings in zip(checks, results, strict=True):
            if findings is not None:
                failed += 1
                print(f"FAIL  {linter} {path}\n{findings.rstrip()}", flush=True)
    print(f"{len(checks) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
