#!/bin/sh
# What each released version has stored is opened by the programs of KLAMM_BUILD (default build/debug).
#
#   tests/upgrade/run.sh         every release in versions.txt
#   tests/upgrade/run.sh --all   also the versions between releases, and the longer tests
set -eu
cd "$(dirname "$0")"
python=$(../integration/venv.sh)
all=${1:-}
bad=0
while read -r number commit release; do
    case $number in '#' | '') continue ;; esac
    [ "$commit" != current ] || continue
    if [ "$release" = - ] && [ -z "$all" ]; then
        echo "format version $number of $commit: left to the suite upgrade-all"
        continue
    fi
    build=$(./released.sh "$commit")
    echo "format version $number, written by $commit (release $release)"
    export KLAMM_RELEASED="$build" KLAMM_RELEASED_FORMAT="$number" PYTHONDONTWRITEBYTECODE=1
    files="upgrade_test.py rolling_test.py"
    # These need the access control of version 4.
    [ "$number" != 4 ] || files="$files access_test.py ${all:+pki_test.py}"
    [ "$number" != 9 ] || files="$files objects_test.py"
    [ "$number" != 12 ] || files="$files express_test.py ${all:+old_agent_s3_test.py old_agent_restore_test.py}"
    [ "$number" -lt 12 ] || files="$files replicator_test.py replicator_state_test.py"
    for tests in $files; do
        "$python" "$tests" </dev/null || bad=1
    done
done <versions.txt
exit $bad
