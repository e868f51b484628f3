#!/bin/sh
# A report, not a check: the assertions (INVARIANT, MUST, _Static_assert) per 1,000 lines of each core. Aim at 15.
set -eu
cd "$(dirname "$0")/.."

tell() { # name, sources
    name=$1
    shift
    cat "$@" | awk -v name="$name" '/(INVARIANT|MUST|_Static_assert)\(/ { n++ }
        END { printf "%-10s %6d lines %4d assertions %5.1f\n", name, NR, n, 1000 * n / NR }'
}

core() { # folder
    # shellcheck disable=SC2046 # files are words
    tell "$1" $(git ls-files "broker/$1/*.c" | grep -v '_test\.c$')
}

decides="acls brokers cluster config_checks configs core decide elect_leaders election features
         leaving partitions placement quotas reassign scram topics"
books="append cut files/epochs files/index files/segment flush log lookup read retain"
core raft
# shellcheck disable=SC2046,SC2086 # files are words
tell controller $(printf 'broker/controller/core/%s.c ' $decides)
core group
core txn
core share
# shellcheck disable=SC2046,SC2086 # files are words
tell log $(printf 'broker/log/%s.c ' $books)
core replica
