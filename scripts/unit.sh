#!/bin/sh
# Runs the unit test programs given, all of them and two for each processor at a time, and prints what fails.

# These tests flush files thousands of times and simulate their disk faults, so a real device only slows them down.
select_tmpdir() {
    case $1 in
    */controlplane/* | */broker/log/dir/log_dir_future_test)
        free_kib=$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print $4 }')
        if [ -w /dev/shm ] && [ "${free_kib:-0}" -gt 1048576 ]; then
            export TMPDIR="${TMPDIR:-/dev/shm}"
        fi
        ;;
    esac
}

# A new mount namespace keeps a copy of every mount, and with it the loop device below. Suites that create one would
# thus prevent a volume test from releasing its disk. That test gets its own namespace, without other tests' mounts.
run_test() {
    case $1 in
    */agent/volume/*)
        if unshare --mount true 2>/dev/null; then
            exec unshare --mount --propagation private "$0" --in-namespace "$1"
        fi
        ;;
    esac
    exec timeout 300 "$1"
}
if [ "${1:-}" = --in-namespace ]; then
    findmnt -rn -o TARGET | grep -E "^${TMPDIR:-/tmp}/klamm-(it|test)-" | sort -r | xargs -r umount --lazy
    exec timeout 300 "$2"
fi

one() {
    select_tmpdir "$1"
    if (run_test "$1") >"$1.log" 2>&1; then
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
