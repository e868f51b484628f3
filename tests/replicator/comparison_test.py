"""The campaign's checker accepts a correct copy, and finds each kind of defect."""
from concurrent.futures import ThreadPoolExecutor

from comparison import Defect, compare
from harness import run
from site_records import ORIGIN_HEADER, Writer, make_records
from sites import Site

# Records 0 to 4 are superseded by records 10 to 14.
RECORDS = [record._replace(key=b"key-%d" % (i % 10), partition=1) for i, record in enumerate(make_records(15))]


def pick(*ranges):
    return [RECORDS[i] for indexes in ranges for i in indexes]


def alter(index, **changes):
    return [record._replace(**changes) if i == index else record for i, record in enumerate(RECORDS)]


def check_verdicts(rule, cases):
    """Each case is the start of the expected verdict, and a copy of RECORDS. All copies also have aborted records."""
    with Site() as site, Writer(site, True) as writer:
        def write_topic(topic, records):
            writer.write(site.create_topic(topic, 2), RECORDS[:2])
            writer.abort()
            writer.write(topic, records)
            writer.commit()

        def judge(number):
            try:
                return f"ok {compare(rule, 2, (site, 'original'), (site, f'copy-{number}'))}"
            except Defect as defect:
                return str(defect)
        write_topic("original", RECORDS)
        for number, (_, records) in enumerate(cases):
            write_topic(f"copy-{number}", records)
        site.wait_until_stable([f"copy-{len(cases) - 1}"])
        with ThreadPoolExecutor(len(cases)) as pool:
            for number, verdict in enumerate(pool.map(judge, range(len(cases)))):
                assert verdict.startswith(cases[number][0]), f"case {number}: {verdict}"


def the_rule_equal_finds_every_difference():
    check_verdicts("equal", [
        ("ok (15, 15)", RECORDS),
        ("ok (15, 15)", alter(3, headers=(*RECORDS[3].headers, (ORIGIN_HEADER, b"cluster:topic")))),
        ("duplicate in partition 1", pick(range(8), range(7, 15))),
        ("duplicate", pick(range(15), [14])),
        ("gap in partition 1", pick(range(2), range(3, 15))),
        ("gap", pick(range(1, 15))),
        ("gap", pick(range(14))),
        ("swap in partition 1", pick(range(6), [7, 6], range(8, 15))),
        ("foreign", alter(3, value=b"other")),
        ("foreign", alter(3, key=None)),
        ("foreign", alter(3, timestamp=RECORDS[3].timestamp + 1)),
        ("foreign", alter(3, headers=())),
        ("foreign record in partition 0", alter(3, partition=0)),
    ])


def the_rule_compacted_allows_only_superseded_records_to_be_missing():
    check_verdicts("compacted", [
        ("ok (15, 15)", RECORDS),
        ("ok (15, 11)", pick([2], range(5, 15))),
        ("duplicate", pick([2, 2], range(5, 15))),
        ("duplicate", pick(range(15), [0])),
        ("gap", pick(range(6), range(7, 15))),
        ("gap", pick(range(12), [13, 14])),
        ("swap", pick([3, 2], range(5, 15))),
        ("swap", pick(range(5), [6, 5], range(7, 15))),
    ])


if __name__ == "__main__":
    run([the_rule_equal_finds_every_difference, the_rule_compacted_allows_only_superseded_records_to_be_missing])
