"""The state of replicated klammds, in Chromium through a standby."""
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / name) for name in ("etcd", "integration")]

from browser import Browser
from harness import run
from pages import check_appearance, make_link, open_console
from replicated import Replicated


def the_nodes_screen_shows_the_klammds_and_etcd() -> None:
    with Replicated(etcd_members=3).start_all(lease_s=60) as parts, Browser() as browser:
        parts.kill("etcd3")
        parts.children["third"].terminate()
        with open_console(browser, make_link(parts.at("second"))) as page:
            page.go("#/nodes")
            for row in ("klammd\\\\s+leader", "second\\\\s+standby", "third\\\\s+down", ":2379\\\\s+unreachable"):
                page.until(f"new RegExp('{row}').test(document.querySelector('main').innerText)", 60)
            assert "undefined" not in page.value("document.querySelector('main').textContent")
            check_appearance(page, "control-plane")


if __name__ == "__main__":
    run([the_nodes_screen_shows_the_klammds_and_etcd])
