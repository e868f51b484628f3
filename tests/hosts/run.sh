#!/bin/sh
# klamm on several hosts, which lab.py makes on this machine. Needs root.
#
#   tests/hosts/run.sh                       programs of KLAMM_BUILD, default build/debug
#   tests/hosts/run.sh upgrade               the last released version (tests/upgrade/versions.txt) becomes them
#   tests/hosts/run.sh FILE [TEST...]
set -eu
cd "$(dirname "$0")"
python=$(../integration/venv.sh)
export PYTHONDONTWRITEBYTECODE=1
if [ "${1:-}" = upgrade ]; then
    KLAMM_RELEASED=$(../upgrade/released.sh "$(awk '/^[0-9]/ && $3 != "-" { last = $3 } END { print last }' \
        ../upgrade/versions.txt)")
    export KLAMM_RELEASED
    exec "$python" upgrade_test.py
fi
if [ $# != 0 ]; then
    exec "$python" "$@"
fi
bad=0
for tests in lab_test.py hosts_test.py security_groups_test.py health_test.py maintenance_test.py drain_test.py \
    silent_cut_test.py encryption_test.py address_test.py; do
    "$python" "$tests" || bad=1
done
"$python" address_test.py --no-domain || bad=1
"$python" address_test.py --subnets || bad=1
exit $bad
