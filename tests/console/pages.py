"""Helpers for browser tests: signed-in pages, forms, and the check that every screen must pass."""
import json
import os
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import accessible
from browser import Browser, Page

MARKUP = "<img src=x onerror=document.title='hacked'>"


@contextmanager
def open_console(browser: Browser, link: str, where: str = "") -> Iterator[Page]:
    """Signs in with a link of `klamm console`. An error in the page fails the test."""
    page = browser.page(link)
    try:
        page.until("!!document.querySelector('.frame')")
        if where:
            page.go(where)
        yield page
        assert not page.errors, page.errors
        assert page.value("document.querySelectorAll('img').length") == 0, "a user's text became markup"
    finally:
        page.close()


def make_link(dev: Any, user: str = "", actions: tuple[str, ...] = ()) -> str:
    """Returns a sign-in link for the administrator, or for a new IAM user who may perform only `actions`."""
    if not user:
        return str(dev.klamm("console").stdout.strip())
    iam = dev.client("iam")
    iam.create_user(UserName=user)
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": list(actions), "Resource": "*"}]}
    iam.put_user_policy(UserName=user, PolicyName="test", PolicyDocument=json.dumps(policy))
    key = iam.create_access_key(UserName=user)["AccessKey"]
    file = dev.dir / f"{user}.credentials"
    file.write_text(f"[default]\naws_access_key_id = {key['AccessKeyId']}\n"
                    f"aws_secret_access_key = {key['SecretAccessKey']}\n")
    return str(dev.klamm("console", "--credentials", file).stdout.strip())


def choose(page: Page, selector: str, text: str) -> None:
    """Selects the option that starts with `text`."""
    select = f"document.querySelector({json.dumps(selector)})"
    option = f"[...{select}?.options || []].find((o) => o.text.startsWith({json.dumps(text)}))"
    page.until(f"!!{option}")
    page.value(f"{option}.selected = true, {select}.dispatchEvent(new Event('change', {{bubbles: true}}))")


def reload(page: Page) -> None:
    page.value("window.old = true")
    page.call("Page.reload")
    page.until("!window.old && !!document.querySelector('main')")


def check_appearance(page: Page, name: str) -> None:
    """Checks width and accessibility in both themes, wide and narrow. KLAMM_PICTURES=DIR keeps screenshots."""
    dialog = page.value("!!document.querySelector('dialog[open]')")
    for theme, width in (("dark", 390), ("light", 390), ("dark", 1280), ("light", 1280)):
        page.theme(theme)
        page.size(width, 1300 if dialog else 900)
        if "KLAMM_PICTURES" in os.environ:
            folder = Path(os.environ["KLAMM_PICTURES"])
            folder.mkdir(exist_ok=True)
            page.picture(folder / f"{name}-{theme}-{width}.png", whole=not dialog)
        assert page.value("document.documentElement.scrollWidth <= innerWidth"), (name, width)
        if dialog:
            assert page.value("(d => d.scrollWidth <= d.clientWidth)(document.querySelector('dialog'))"), (name, width)
            faults = accessible.Tree(page).nameless() + page.value(accessible.CONTRAST)
        else:
            faults = accessible.faults(page)
        assert not faults, (name, theme, width, faults)
    page.size(1280, 900)


def confirm(page: Page, verb: str) -> list[str]:
    """Previews and confirms the open dialog. Returns the equivalent command."""
    page.click("dialog button", "Preview changes")
    page.says("Equivalent command:")
    command = shlex.split(page.value("[...document.querySelectorAll('dialog code')].pop().innerText"))
    page.click("dialog button", verb)
    page.until("!document.querySelector('dialog[open]')")
    return command


def list_buttons(page: Page) -> list[str]:
    return page.value("[...document.querySelectorAll('main button')].map((b) => b.innerText)")
