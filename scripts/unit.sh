#!/bin/sh
# Runs the unit test programs given, all of them and two for each processor at a time, and prints what fails.
one() {
    if timeout 300 "$1" >"$1.log" 2>&1; then
        grep -hE '^\[  (PASSED |SKIPPED) \]' "$1.log"
        return 0
    fi
    {
        echo "--- $1 failed:"
        cat "$1.log"
        grep -q '^\[  FAILED  \]' "$1.log" || echo "[  FAILED  ] 1 test(s): $1 died"
    } | flock "$0" cat
    return 1
}
if [ "${1:-}" = --one ]; then
    one "$2"
    exit
fi
printf '%s\n' "$@" | xargs -P $((2 * $(nproc))) -n 1 "$0" --one
