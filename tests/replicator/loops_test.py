"""Which records with an origin header a replicator copies back."""
from by_hand import IDENTICAL, Replicator
from cutover_test import run_sites
from harness import long, run
from site_groups import ENHANCED, WAY_BACK, commit, consume
from site_records import Writer, make_records, read, wait_for_records, write
from verification_test import check, run_move


def a_republished_record_is_copied_once():
    with run_move() as (old, new, forward, back):
        expected = write(old, "t", make_records(10))
        copies = forward.wait_for_copy("t")
        check(forward, "READY")
        expected += write(new, "t", copies[:2])
        with Writer(new, transactional=True) as writer:
            expected += writer.write("t", copies[2:4])
            writer.commit()
        expected += write(old, "t", wait_for_records(old, "t", expected)[-1:])
        wait_for_records(new, "t", expected)
        assert check(back, "READY", full=True)["recordsCompared"] == len(read(old, "t")) == 15


def check_failback(is_forward_resolved_first):
    with run_sites() as (east, west), Replicator(east, west, IDENTICAL, ENHANCED) as forward, \
            Replicator(west, east, IDENTICAL, ENHANCED) as back:
        expected = write(east, "t", make_records(500))
        back.wait_for(lambda status: status["totals"]["loopRecords"] == 500, "the copies are left out")
        east.delete_topic("t")
        problems = [(back, back.wait_for_problem("ReplicationError.TargetTopicRecreated")),
                    (forward, forward.wait_for_problem("ReplicationError.SourceTopicRecreated"))]
        expected += write(west, "t", make_records(1, 500))
        commit(west, "g", "t", read(west, "t")[300].offset)
        for replicator, problem in reversed(problems) if is_forward_resolved_first else problems:
            replicator.resolve(problem)
            replicator.wait_for_no_problem(problem["code"])
        check(back, "READY", full=True)
        assert consume(east, "g", "t", 1) == [300]
        expected += write(east, "t", make_records(1, 501))
        check(forward, "READY", full=True)
        for site in (east, west):
            wait_for_records(site, "t", expected)


@long
def a_failback_restores_a_recreated_topic():
    check_failback(False)
    check_failback(True)


@long
def a_way_back_does_not_return_copies_that_it_cannot_trace():
    with run_sites() as (old, new):
        expected = write(old, "t", make_records(10))
        with Replicator(old, new, IDENTICAL) as forward:
            forward.wait_for_copy("t")
        new.delete_topic(f"__klamm_replicator_{forward.spec['id']}")
        expected += write(new, "t", make_records(1, 10))
        with Replicator(new, old, IDENTICAL, WAY_BACK, {"copyEarlyRecords": True}) as back:
            assert "delete it" not in str(check(back, "FAILED", "cannot verify"))
            wait_for_records(old, "t", expected)


@long
def a_second_move_copies_what_the_first_one_returned():
    for keeps_state in (True, False):
        with run_move() as (old, new, forward, back):
            expected = write(old, "t", make_records(5))
            commit(old, "g", "t", 1)
            check(forward, "READY")
            expected += write(new, "t", make_records(5, 5))
            consume(new, "g", "t", 7)
            check(back, "READY")
            for replicator in (forward, back):
                replicator.stop()
                if not keeps_state:
                    replicator.target.delete_topic(f"__klamm_replicator_{replicator.spec['id']}")
            new.delete_topic("t")
            with Replicator(old, new, IDENTICAL, ENHANCED) as again:
                check(again, "READY")
                wait_for_records(new, "t", expected)
                assert consume(new, "g", "t", 1) == [8]


if __name__ == "__main__":
    run([a_republished_record_is_copied_once, a_failback_restores_a_recreated_topic,
         a_way_back_does_not_return_copies_that_it_cannot_trace,
         a_second_move_copies_what_the_first_one_returned], together=4)
