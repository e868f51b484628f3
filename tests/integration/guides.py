"""Runs the commands of a guide section by section, against an installation of the integration harness."""
import re
import sys
from pathlib import Path

from harness import BUILD, ROOT

sys.path.append(str(ROOT / "tests/docs"))
from pages import parse_blocks
from shell import Reader, Shell


class Guide:
    """`values` maps the page's example values to real ones. Commands run in the installation's directory."""

    def __init__(self, page, installation, values=None):
        self.page, self.text = page, (ROOT / page).read_text()
        self.unread = {block.where for block in parse_blocks(page, self.text) if block.value("on")}
        environment = {**installation.env(), "AWS_EC2_METADATA_DISABLED": "true"}
        environment["PATH"] = f"{BUILD.resolve()}:{Path(sys.executable).parent}:{environment['PATH']}"
        self.reader = Reader(lambda _: Shell([], installation.dir, environment))
        self.reader.saved.update(values or {})

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for shell in self.reader.shells.values():
            if kind and shell.process.poll() is None:
                shell.interrupt()
        self.reader.close()
        assert kind or not self.unread, f"the test did not run {sorted(self.unread)}"

    def follow(self, heading):
        """Runs the marked blocks up to the next heading, and returns the output of the last one."""
        section = re.search(rf"^##+ {re.escape(heading)}\n.*?(?=^##+ |\Z)", self.text, re.M | re.S)
        assert section, f"{self.page} has no section {heading}"
        padding = "\n" * self.text.count("\n", 0, section.start())  # keeps the line numbers
        blocks = [block for block in parse_blocks(self.page, padding + section[0]) if block.value("on")]
        self.reader.follow(blocks)
        self.unread -= {block.where for block in blocks}
        return self.reader.shells[blocks[-1].value("on")].output()
