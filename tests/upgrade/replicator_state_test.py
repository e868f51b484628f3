"""A released replicator and the current one read each other's state topics, as successors and as opposites.
KLAMM_RELEASED is the directory of the programs of a release that has replicators."""
import os
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / name) for name in ("replicator", "integration", "faults")]
from by_hand import IDENTICAL, Replicator
from cutover_test import run_sites
from harness import run
from site_groups import ENHANCED, commit, wait_for_offset
from site_records import make_records, read, write
from verification_test import check


class ReleasedReplicator(Replicator):
    program = Path(os.environ["KLAMM_RELEASED"]) / "klamm-replicator"


def test_each_release_continues_from_the_other():
    with run_sites() as (east, west), ReleasedReplicator(east, west, IDENTICAL, ENHANCED) as forward, \
            ReleasedReplicator(west, east, IDENTICAL, ENHANCED) as back:
        for turn, program in enumerate((Replicator.program, ReleasedReplicator.program, Replicator.program)):
            write(east, "t", make_records(10, 20 * turn))
            forward.wait_for_copy("t")
            write(west, "t", make_records(10, 20 * turn + 10))
            back.wait_for_copy("t")
            forward.stop()
            forward.program = program
            forward.start()
        assert check(forward, "READY", full=True)["recordsCompared"] == 60
        commit(west, "g", "t", read(west, "t")[25].offset)
        wait_for_offset(back, "g", "t", read(east, "t")[25].offset)


if __name__ == "__main__":
    run([test_each_release_continues_from_the_other])
