"""The records of the published workloads: JSON events that compress well but not trivially."""
import json
import random
from pathlib import Path

LINES = 4096
LINE_BYTES = 1024
ACTIONS = ("view", "click", "scroll", "search", "purchase")


def make_line(generator: random.Random, pages: list[str]) -> str:
    """A session with as many events as fit, and a random token that fills the line."""
    events: list[dict[str, object]] = []
    session = {"user": generator.randrange(10**9), "events": events, "token": ""}
    while len(json.dumps(session)) < LINE_BYTES - 64:
        events.append({"action": generator.choice(ACTIONS), "page": generator.choice(pages),
                       "ms": generator.randrange(100_000)})
    session["token"] = generator.randbytes(64).hex()[:LINE_BYTES - len(json.dumps(session))]
    return json.dumps(session)


def write_payload(path: Path) -> None:
    """Writes the same lines on every run, each LINE_BYTES long without its newline."""
    generator = random.Random(0)
    pages = [f"/{generator.randbytes(4).hex()}" for _ in range(2000)]
    path.write_text("".join(make_line(generator, pages) + "\n" for _ in range(LINES)))
