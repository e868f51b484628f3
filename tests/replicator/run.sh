#!/bin/sh
# Tests klamm-replicator against the programs of KLAMM_BUILD (default build/debug).
#
#   tests/replicator/run.sh                   every *_test.py, without the tests marked @long
#   tests/replicator/run.sh --full            the same with those tests, some of which start Apache Kafka
#   tests/replicator/run.sh FILE [ARG...]     one file; the arguments of a *_test.py are names of tests
set -u
cd "$(dirname "$0")" || exit 1
python=$(../integration/venv.sh) || exit 1
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$PWD:$PWD/../integration:$PWD/../faults"
if [ "${1:-}" = --full ]; then
    export KLAMM_FULL=1
    shift
fi
[ $# = 0 ] || exec "$python" "$@"

out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
# The short tests mostly wait, so their files run side by side.
for file in *_test.py; do
    "$python" "$file" >"$out/$file" 2>&1 &
    [ -z "${KLAMM_FULL:-}" ] || wait
done
wait
status=0
for file in *_test.py; do
    grep -q '^[0-9]* passed, [0-9]* failed' "$out/$file" || printf 'FAIL  %s\n0 passed, 1 failed\n' "$file" >>"$out/$file"
    grep -q '^[0-9]* passed, 0 failed' "$out/$file" || status=1
    cat "$out/$file"
done
exit $status
