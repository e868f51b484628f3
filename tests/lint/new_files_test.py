#!/usr/bin/env python3
"""Tests new_files.py on scratch git repositories. Closes with `N passed, N failed`."""
import os
import re
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path

from added_files import find_added_files

SCRIPT = Path(__file__).resolve().with_name("new_files.py")
BAD_C = "int compare(int a)\n{\n    return a == a;\n}\n"
BAD_SHELL = "#!/bin/sh\necho $1\n"
BAD_PYTHON = "import os\n"
UNTYPED_PYTHON = "def identity(value):\n    return value\n"


class Scratch:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.base = ""
        self.run_git("init", "-q", "-b", "main")

    def run_git(self, *arguments: str) -> str:
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments],
                              cwd=self.root, check=True, capture_output=True, text=True).stdout.strip()

    def write_files(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def commit_files(self, files: dict[str, str]) -> None:
        """The first commit becomes the base."""
        self.write_files(files)
        self.run_git("add", "-A")
        self.run_git("commit", "-q", "--allow-empty", "-m", "change")
        self.base = self.base or self.run_git("rev-parse", "HEAD")

    def run_linters(self, *options: str, **env: str) -> tuple[set[str], str]:
        """Returns the names of the failures and the whole output."""
        done = subprocess.run([sys.executable, SCRIPT, "--repository", self.root, "--base", self.base,
                               "--analyzed", self.base, *options],
                              env=os.environ | env, check=False, capture_output=True, text=True)
        failures = set(re.findall(r"^FAIL  (.*)", done.stdout, re.MULTILINE))
        assert done.stdout.endswith(f" passed, {len(failures)} failed\n"), done.stdout + done.stderr
        assert done.returncode == (1 if failures else 0), done.returncode
        return failures, done.stdout

    def expect_added(self, *paths: str) -> None:
        added = find_added_files(self.root, self.base)
        assert added == sorted(paths), added


def generate_text(name: str) -> str:
    return "".join(f"{name} line {number}\n" for number in range(20))


def test_findings_in_new_files_fail(scratch: Scratch) -> None:
    scratch.commit_files({".gitignore": "/build/\n"})
    scratch.commit_files({"a.c": BAD_C, "a.h": BAD_C, "tests/a.py": BAD_PYTHON, "broken.c": '#include "absent.h"\n'})
    scratch.write_files({"staged.sh": BAD_SHELL})
    scratch.run_git("add", "staged.sh")
    scratch.write_files({"no suffix": BAD_SHELL, "tool.py": UNTYPED_PYTHON, "build/ignored.sh": BAD_SHELL})
    failures, output = scratch.run_linters()
    assert failures == {"clang-tidy a.c", "clang-tidy a.h", "clang-tidy broken.c", "ruff tests/a.py", "mypy tool.py",
                        "shellcheck staged.sh", "shellcheck no suffix"}, output
    for finding in ("misc-redundant-expression", "SC2086", "F401", "no-untyped-def"):
        assert finding in output, output


def test_findings_in_old_files_pass(scratch: Scratch) -> None:
    scratch.commit_files({"old.c": BAD_C, "old.sh": BAD_SHELL, "old.py": BAD_PYTHON + UNTYPED_PYTHON,
                          "old.h": "static inline int divide(int a, int b)\n{\n    return a / b;\n}\n"})
    scratch.run_git("mv", "old.c", "moved.c")
    scratch.commit_files({"new.c": '#include "old.h"\nint main(void)\n{\n    return divide(1, 0);\n}\n',
                          "new.py": "import old\n\nprint(old)\n",
                          "tests/helper.py": UNTYPED_PYTHON, "tool_test.py": UNTYPED_PYTHON})
    _, output = scratch.run_linters()
    assert output == "5 passed, 0 failed\n", output


def test_the_analyzer_checks_changed_files_or_all(scratch: Scratch) -> None:
    division = "int divide(int a)\n{\n    int b = 0;\n\n    return a / b;\n}\n"
    scratch.commit_files({})
    include = '#include "shared.h"\n'
    scratch.commit_files({"kept.c": include + division, "changed.c": division, "redundant.c": include + BAD_C,
                          "shared.h": ""})
    scratch.write_files({"changed.c": "\n" + division, "untracked.c": division, "shared.h": "\n"})
    expected = {"clang-tidy changed.c", "clang-tidy untracked.c", "clang-tidy redundant.c"}
    assert scratch.run_linters("--analyzed", "HEAD")[0] == expected
    assert scratch.run_linters("--analyzed", "HEAD", "--deep")[0] == expected | {"clang-tidy kept.c"}


def test_clang_tidy_checks_the_files_that_a_change_affects(scratch: Scratch) -> None:
    scratch.commit_files({"lib/old.h": '#include "inner.h"\n', "lib/inner.h": "", "removed.h": ""})
    scratch.commit_files({"indirect.c": '#include "lib/old.h"\n' + BAD_C, "orphan.c": '#include "removed.h"\n',
                          "unaffected.c": BAD_C})
    scratch.write_files({"lib/inner.h": "\n"})
    scratch.run_git("rm", "removed.h")
    expected = {"clang-tidy indirect.c", "clang-tidy orphan.c"}
    assert scratch.run_linters("--analyzed", "HEAD")[0] == expected
    assert scratch.run_linters("--analyzed", "HEAD", "--deep")[0] == expected | {"clang-tidy unaffected.c"}
    scratch.write_files({".clang-tidy": ""})
    assert scratch.run_linters("--analyzed", "HEAD")[0] == expected | {"clang-tidy unaffected.c"}


def test_move_survives_a_rewrite_and_a_merge(scratch: Scratch) -> None:
    scratch.commit_files({"old": generate_text("old")})
    scratch.run_git("switch", "-c", "side")
    scratch.run_git("mv", "old", "moved")
    scratch.commit_files({})
    scratch.commit_files({"moved": generate_text("rewritten")})
    scratch.run_git("switch", "main")
    scratch.commit_files({"new": "new\n"})
    scratch.run_git("merge", "--no-edit", "side")
    scratch.expect_added("new")


def test_uncommitted_moves_are_exempt(scratch: Scratch) -> None:
    scratch.commit_files({"a": generate_text("first"), "b": generate_text("second")})
    scratch.commit_files({"b": generate_text("changed")})
    scratch.run_git("mv", "a", "staged")
    scratch.write_files({"staged": generate_text("rewritten")})
    (scratch.root / "b").rename(scratch.root / "untracked")
    status = scratch.run_git("status", "--porcelain")
    scratch.expect_added()
    assert scratch.run_git("status", "--porcelain") == status


def test_rename_limit_is_ignored(scratch: Scratch) -> None:
    scratch.run_git("config", "diff.renameLimit", "1")
    names = ["first", "second", "third"]
    scratch.commit_files({name: generate_text(name) for name in names})
    scratch.run_git("rm", *names)
    scratch.commit_files({f"moved_{name}": generate_text(name) + "edit\n" for name in names})
    scratch.expect_added()


def test_copy_and_reused_path_are_new(scratch: Scratch) -> None:
    scratch.commit_files({"a": generate_text("first"), "b": generate_text("second")})
    scratch.run_git("mv", "a", "moved")
    scratch.commit_files({})
    scratch.commit_files({"a": generate_text("unrelated"), "copy": generate_text("second")})
    scratch.expect_added("a", "copy")


def test_shallow_clone_fails(scratch: Scratch) -> None:
    scratch.commit_files({"a": "a\n"})
    scratch.commit_files({"b": "b\n"})
    scratch.run_git("clone", "--depth=1", scratch.root.as_uri(), "shallow")
    scratch.root /= "shallow"
    failures, output = scratch.run_linters()
    assert failures == {"setup"} and "git fetch --unshallow" in output, output


def test_missing_tool_fails(scratch: Scratch) -> None:
    scratch.commit_files({})
    failures, output = scratch.run_linters(PATH=str(scratch.root))
    assert failures == {"setup"} and re.search("apt-get install .*clang-tidy shellcheck", output), output


def main() -> int:
    # Keep the user's git configuration, and the repository of a calling hook, out of the tests.
    for name in [name for name in os.environ if name.startswith("GIT_")]:
        del os.environ[name]
    os.environ.update(GIT_CONFIG_GLOBAL=os.devnull, GIT_CONFIG_NOSYSTEM="1")
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    failed = 0
    for test in tests:
        with tempfile.TemporaryDirectory(prefix="klamm-lint-test-") as directory:
            try:
                test(Scratch(Path(directory)))
            except Exception:
                failed += 1
                # Indented, so that the linters' own summary is not counted as this suite's.
                print(f"FAIL  {test.__name__}", *traceback.format_exc().splitlines(), sep="\n    ")
    print(f"{len(tests) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
