#!/bin/sh
# Simulators over ranges of seeds, some of them twice, as many at once as there are processors; one seed
# alone: with its trace.
#   tests/sim/run.sh BUILD_DIR raft|cluster|group|txn|share|compaction|append|fleet|replicator|election=FROM-TO|SEED...
set -u
if [ "${1:-}" = --one ]; then
    sim=$2/tests/sim/${3%%=*}_sim
    seeds=${3#*=}
    from=${seeds%-*}
    to=${seeds#*-}
    if [ "$from" = "$to" ]; then
        exec "$sim" "$from"
    fi
    # Twice: a sixth of them, or a hundred.
    "$sim" "$from" $((to + 1)) && exec "$sim" "$from" $((from + (to - from < 600 ? (to - from) / 6 + 1 : 100))) --twice
    exit 1
fi
build=$1
shift
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
# shellcheck disable=SC2016 # the inner shell's words
printf '%s\n' "$@" | xargs -P "$(nproc)" -I WHAT sh -c '"$0" --one "$1" "$2" >"$3/$2.out" 2>&1; echo $? >"$3/$2.status"' \
    "$0" "$build" WHAT "$out"
passed=0
failed=0
for what in "$@"; do
    cat "$out/$what.out"
    if [ "$(cat "$out/$what.status")" = 0 ]; then passed=$((passed + 1)); else failed=$((failed + 1)); fi
done
echo "$passed passed, $failed failed"
[ $failed = 0 ]
