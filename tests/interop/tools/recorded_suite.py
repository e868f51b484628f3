"""Runs a list of tests that share one cluster, in the mode that run.sh puts in KLAMM_INTEROP_MODE.

    replay  (default) klamm's cluster only; its answers are compared with the recording
    record  Apache Kafka's cluster only; its answers replace the recording if every test passes
    live    both clusters; their answers are compared with each other
"""
import functools
import os
import sys
from pathlib import Path

from harness import run
from recording import Recorder, Replay

MODE = os.environ.get("KLAMM_INTEROP_MODE", "replay")
ENGINES = {"replay": ("klamm",), "record": ("apache",), "live": ("apache", "klamm")}[MODE]
RECORDINGS = Path(__file__).resolve().parent / "recorded"


def _selected(names):
    """A recorded answer depends on the state that the earlier tests leave, so they run before a named test."""
    named = [name for name in names if name in sys.argv[1:]] if sys.argv[1:] else names
    if not named or MODE == "live":
        return named
    return names if MODE == "record" else names[:names.index(named[-1]) + 1]


def _with_recording(test, recording):
    @functools.wraps(test)
    def wrapped():
        recording.begin(test.__name__)
        note = test()
        recording.end()
        return note
    return wrapped


def run_suite(name, pair, tests):
    """Starts `pair`, which was created with ENGINES, runs the tests and exits."""
    names = [test.__name__ for test in tests]
    sys.argv[1:] = _selected(names)
    if not sys.argv[1:]:
        run([])
    if MODE != "live":
        path = RECORDINGS / f"{name}.txt"
        pair.recording = Recorder(path) if MODE == "record" else Replay(path, names)
        tests = [_with_recording(test, pair.recording) for test in tests]
    with pair:
        try:
            run(tests)
        except SystemExit as end:
            if MODE == "record" and not end.code:
                pair.recording.save()
            raise
