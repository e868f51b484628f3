#!/bin/sh
# What each released version has stored is opened by the programs of KLAMM_BUILD (default build/debug).
set -eu
cd "$(dirname "$0")"
python=$(../integration/venv.sh)
bad=0
while read -r number commit; do
    case $number in '#' | '') continue ;; esac
    [ "$commit" != current ] || continue
    build=$(./released.sh "$commit")
    echo "format version $number, written by $commit"
    export KLAMM_RELEASED="$build" PYTHONDONTWRITEBYTECODE=1
    files="upgrade_test.py rolling_test.py"
    [ "$number" != 4 ] || files="$files access_test.py pki_test.py" # the only version with all the gaps that it checks
    for tests in $files; do
        "$python" $tests </dev/null || bad=1
    done
done <versions.txt
exit $bad
